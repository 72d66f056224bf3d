//! Creates, renews and expires delegation tokens as authorized and unauthorized principals, through forwarded
//! requests.
//!
//! Controllers do not serve DescribeDelegationToken in either release. Brokers respond from the metadata, so
//! that is compared.

use kraft_bridge_harness::pause;
use kraft_bridge_protocol::Timestamp;
use kraft_bridge_protocol::messages::Message;
use kraft_bridge_protocol::rpc::{
    AnyRequest, AnyResponse, CreateDelegationTokenRequest, EnvelopeRequest, ErrorCode,
    ExpireDelegationTokenRequest, ForwardedPrincipal, RenewDelegationTokenRequest, TokenRenewer,
};
use kraft_bridge_protocol::wire::Blob;

use super::metadata;
use super::side::{POLL_INTERVAL, Release, Side, versions};

const HOUR_MS: i64 = 3_600_000;
const LENGTH_BYTES: usize = 4;
const CORRELATION_ID: i32 = 9;
/// Maximum retries against Kafka, whose token cache is updated shortly after it responds.
const RETRIES_MAX: u32 = 600;

/// The principal that sends a request.
#[derive(Clone, Copy, Debug)]
enum Principal {
    /// A user without ACLs.
    User(&'static str),
    /// A user without ACLs who authenticated with a token.
    ByToken(&'static str),
    /// A super user.
    SuperUser,
}

use Principal::{ByToken, SuperUser, User};

/// A token operation. Tokens are indexed in order of creation.
#[derive(Clone, Copy, Debug)]
enum Step {
    Create {
        owner: Option<(&'static str, &'static str)>,
        renewer: (&'static str, &'static str),
        lifetime_ms: i64,
    },
    Renew(usize, i64),
    Expire(usize, i64),
}

use Step::{Expire, Renew};

/// A token created on one side.
struct Token {
    hmac: Blob,
    issued: Timestamp,
}

/// Index of a token that does not exist.
const UNKNOWN_TOKEN: usize = usize::MAX;

const fn create(lifetime_ms: i64) -> Step {
    create_for(None, ("User", "bob"), lifetime_ms)
}

const fn create_for(
    owner: Option<(&'static str, &'static str)>,
    renewer: (&'static str, &'static str),
    lifetime_ms: i64,
) -> Step {
    Step::Create {
        owner,
        renewer,
        lifetime_ms,
    }
}

const STEPS: &[(Principal, Step)] = &[
    (User("alice"), create(-1)),
    (User("alice"), create(HOUR_MS)),
    // Expires immediately.
    (User("alice"), create(1)),
    (User("alice"), create(0)),
    (User("alice"), create(i64::MAX)),
    (ByToken("alice"), create(-1)),
    (User("alice"), create_for(None, ("Group", "bob"), -1)),
    (
        User("alice"),
        create_for(Some(("User", "bob")), ("User", "carol"), -1),
    ),
    (
        SuperUser,
        create_for(Some(("User", "bob")), ("User", "carol"), -1),
    ),
    (
        SuperUser,
        create_for(Some(("Group", "bob")), ("User", "carol"), -1),
    ),
    (SuperUser, create_for(Some(("User", "")), ("User", "carol"), -1)),
    (User("alice"), Renew(0, -1)),
    (User("bob"), Renew(0, HOUR_MS)),
    (User("bob"), Renew(1, i64::MAX)),
    (User("alice"), Renew(0, 0)),
    (User("mallory"), Renew(0, -1)),
    (SuperUser, Renew(0, -1)),
    (ByToken("alice"), Renew(0, -1)),
    (User("alice"), Renew(UNKNOWN_TOKEN, -1)),
    (User("alice"), Renew(2, -1)),
    (User("mallory"), Renew(2, -1)),
    (User("bob"), Expire(0, 2 * HOUR_MS)),
    // A much longer period overflows in 3.9.2, and the token expires immediately.
    (User("alice"), Expire(0, 10_000 * HOUR_MS)),
    (User("mallory"), Expire(0, HOUR_MS)),
    (SuperUser, Expire(0, HOUR_MS)),
    (ByToken("alice"), Expire(0, HOUR_MS)),
    (User("alice"), Expire(UNKNOWN_TOKEN, HOUR_MS)),
    (User("alice"), Expire(2, HOUR_MS)),
    (User("mallory"), Expire(2, HOUR_MS)),
    (User("mallory"), Expire(1, -1)),
    (User("alice"), Expire(1, -1)),
    // Changes nothing, whether or not the token is still cached.
    (User("mallory"), Renew(1, -1)),
];

/// Runs every step on both controllers, kraft-bridge first, and compares the results.
pub(crate) fn compare(release: &Release, sides: &mut [Side; 2]) {
    let mut tokens = [Vec::new(), Vec::new()];
    let mut mismatches = Vec::new();
    for (sender, step) in STEPS {
        let [bridge, kafka] = &mut *sides;
        let [bridge_tokens, kafka_tokens] = &mut tokens;
        let bridge_result = run_step(release, bridge, bridge_tokens, *sender, *step);
        let mut kafka_result = run_step(release, kafka, kafka_tokens, *sender, *step);
        for _ in 0..RETRIES_MAX {
            if kafka_result == bridge_result || matches!(step, Step::Create { .. }) {
                break;
            }
            pause(POLL_INTERVAL);
            kafka_result = run_step(release, kafka, kafka_tokens, *sender, *step);
        }
        let differences = metadata::differences(bridge.image(), kafka.image());
        if kafka_result != bridge_result || !differences.is_empty() {
            mismatches.push(format!(
                "{sender:?} {step:?}\n  kraft-bridge: {bridge_result}\n  Kafka:        {kafka_result}\n  {}",
                differences.join("\n  ")
            ));
        }
    }
    assert!(
        mismatches.is_empty(),
        "Kafka {}:\n{}",
        release.version,
        mismatches.join("\n")
    );
}

/// Runs a step and summarizes the response. Times are in hours since the token was issued.
fn run_step(
    release: &Release,
    side: &mut Side,
    tokens: &mut Vec<Token>,
    sender: Principal,
    step: Step,
) -> String {
    let request = request(tokens, step);
    let response = forward(release, side, sender, &request);
    let hours = |issued: Timestamp, end: Timestamp| (end.0 - issued.0) / HOUR_MS;
    let changed = |token: usize, error: ErrorCode, end: Timestamp| match error {
        ErrorCode::None => format!("expires after {} h", hours(tokens[token].issued, end)),
        error => error.to_string(),
    };
    match (response, step) {
        (AnyResponse::CreateDelegationToken(response), _) => {
            let owner = (response.principal_type, response.principal_name);
            let requester = (
                response.token_requester_principal_type,
                response.token_requester_principal_name,
            );
            let issued = response.issue_timestamp;
            let times = [response.expiry_timestamp, response.max_timestamp].map(|end| hours(issued, end));
            if response.error_code == ErrorCode::None {
                tokens.push(Token {
                    hmac: response.hmac,
                    issued,
                });
            }
            format!(
                "{} of {owner:?} by {requester:?}, {times:?} h",
                response.error_code
            )
        }
        (AnyResponse::RenewDelegationToken(response), Renew(token, _)) => {
            changed(token, response.error_code, response.expiry_timestamp)
        }
        (AnyResponse::ExpireDelegationToken(response), Expire(token, _)) => {
            changed(token, response.error_code, response.expiry_timestamp)
        }
        (response, _) => panic!("{response:?}"),
    }
}

fn request(tokens: &[Token], step: Step) -> AnyRequest {
    let hmac = |token: usize| match tokens.get(token) {
        Some(token) => token.hmac.clone(),
        None => Blob(vec![7; 64]),
    };
    match step {
        Step::Create {
            owner,
            renewer: (kind, name),
            lifetime_ms,
        } => AnyRequest::CreateDelegationToken(CreateDelegationTokenRequest {
            owner_principal_type: owner.map(|(kind, _)| kind.to_owned()),
            owner_principal_name: owner.map(|(_, name)| name.to_owned()),
            renewers: vec![TokenRenewer {
                principal_type: kind.to_owned(),
                principal_name: name.to_owned(),
                ..Default::default()
            }],
            max_lifetime_ms: lifetime_ms,
            ..Default::default()
        }),
        Renew(token, renew_period_ms) => AnyRequest::RenewDelegationToken(RenewDelegationTokenRequest {
            hmac: hmac(token),
            renew_period_ms,
            ..Default::default()
        }),
        Expire(token, expiry_time_period_ms) => {
            AnyRequest::ExpireDelegationToken(ExpireDelegationTokenRequest {
                hmac: hmac(token),
                expiry_time_period_ms,
                ..Default::default()
            })
        }
    }
}

/// Sends the request in an envelope, like a broker. Token requests are rejected on unauthenticated
/// connections.
fn forward(release: &Release, side: &mut Side, sender: Principal, request: &AnyRequest) -> AnyResponse {
    let version = *versions(release, request.api()).end();
    let frame = request.frame(version, CORRELATION_ID, Some("client")).unwrap();
    let (name, token_authenticated) = match sender {
        User(name) => (name, false),
        ByToken(name) => (name, true),
        SuperUser => ("ANONYMOUS", false),
    };
    let principal = ForwardedPrincipal {
        principal_type: "User".to_owned(),
        name: name.to_owned(),
        token_authenticated,
        ..Default::default()
    };
    // The principal is prefixed with its schema version.
    let mut data = vec![0, 0];
    principal.encode(0, &mut data).unwrap();
    let envelope = AnyRequest::Envelope(EnvelopeRequest {
        request_data: Blob(frame[LENGTH_BYTES..].to_vec()),
        request_principal: Some(Blob(data)),
        client_host_address: Blob(vec![127, 0, 0, 1]),
        ..Default::default()
    });
    let AnyResponse::Envelope(response) = side.call(0, &envelope) else {
        unreachable!("a response has the API of its request");
    };
    assert_eq!(response.error_code, ErrorCode::None);
    let content = response.response_data.unwrap();
    request
        .decode_response(&content.0.into(), version, CORRELATION_ID)
        .unwrap()
}
