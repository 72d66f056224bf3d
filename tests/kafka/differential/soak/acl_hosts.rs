//! Compares the validation of ACL hosts, and the authorization of requests by CIDR range (KIP-1276).

use std::collections::BTreeSet;

use fastrand::Rng;
use kraft_bridge_harness::pause;
use kraft_bridge_protocol::rpc::{AclCreation, AnyRequest, AnyResponse, CreateAclsRequest, ErrorCode};

use crate::differential::rejections::grow;
use crate::differential::side::{NEWEST, POLL_INTERVAL, Permissions, Release, Side, versions};

const TOPIC: i8 = 2;
const ALL: i8 = 2;
const DENY: i8 = 2;
const ALLOW: i8 = 3;

/// Hosts that are sent as they are, and with random edits.
const HOSTS: [&str; 16] = [
    "",
    "*",
    "a/b",
    "127.0.0.9/8",
    "0.0.0.0/0",
    "010.001.2.255/32",
    "10.0.0.0/255.0.0.0",
    "::/0",
    "::1/128",
    "1:2:3:4:5:6:7::/+64",
    "1:2:3:4:5:6:7:8/-0",
    "[2001:DB8::1]/032",
    "fe80::00001%1/10",
    "::ffff:10.0.0.0/104",
    "::ffff:10.0.0.0%1/104",
    "64:ff9b::010.0.0.001/96",
];
const EDITED_HOSTS: usize = 4000;

/// Maximum number of checks whether a controller has loaded new ACLs.
const POLLS_MAX: u32 = 600;

fn hosts() -> BTreeSet<String> {
    let mut rng = Rng::with_seed(1276);
    let edited = (0..EDITED_HOSTS).map(|_| {
        let mut host = rng.choice(HOSTS).unwrap().to_owned();
        for _ in 0..rng.u8(1..=2) {
            let position = rng.usize(..=host.len());
            if position < host.len() && rng.bool() {
                host.remove(position);
            } else {
                host.insert(position, rng.choice(*b"000129f::../[]%+- ").unwrap().into());
            }
        }
        host
    });
    // Whether a zone's name is valid depends on the machine's network interfaces.
    let has_named_zone = |host: &String| {
        let zone = host.split_once('%').and_then(|(_, rest)| rest.split('/').next());
        zone.is_some_and(|zone| zone.parse::<u8>().is_err() || zone.starts_with('+'))
    };
    let edited = edited.filter(|host| !has_named_zone(host));
    edited.chain(HOSTS.map(str::to_owned)).collect()
}

/// Creates ACLs for the test client, given as topic, permission and host. Returns each error and its message.
fn create<'a>(
    side: &mut Side,
    acls: impl IntoIterator<Item = (&'a str, i8, &'a str)>,
) -> Vec<(ErrorCode, Option<String>)> {
    let creations = acls
        .into_iter()
        .map(|(topic, permission_type, host)| AclCreation {
            resource_type: TOPIC,
            resource_name: topic.to_owned(),
            principal: "User:ANONYMOUS".to_owned(),
            host: host.to_owned(),
            operation: ALL,
            permission_type,
            ..Default::default()
        });
    let request = AnyRequest::CreateAcls(CreateAclsRequest {
        creations: creations.collect(),
        ..Default::default()
    });
    let AnyResponse::CreateAcls(response) = call(side, &request) else {
        unreachable!("a response has the API of its request");
    };
    let results = response.results.into_iter();
    let errors = results.map(|result| {
        (
            result.error_code,
            result.error_message.filter(|text| !text.is_empty()),
        )
    });
    errors.collect()
}

fn call(side: &mut Side, request: &AnyRequest) -> AnyResponse {
    side.call(*versions(&NEWEST, request.api()).end(), request)
}

/// Returns true if the client is authorized to add partitions to the topic, which does not exist.
fn may_alter(side: &mut Side, topic: &str) -> bool {
    let AnyResponse::CreatePartitions(response) = call(side, &grow(&[(topic, 2)])) else {
        unreachable!("a response has the API of its request");
    };
    response.results[0].error_code != ErrorCode::TopicAuthorizationFailed
}

/// Starts both controllers and compares their results for each host. Returns the number of accepted ranges.
fn compare_validation(release: &Release) -> ([Side; 2], usize) {
    let mut sides = [true, false].map(|bridge| Side::start(release, bridge, Permissions::ByAcls));
    let hosts = hosts();
    let acls = || hosts.iter().map(|host| ("other", ALLOW, host.as_str()));
    let [bridge, kafka] = sides.each_mut().map(|side| create(side, acls()));
    assert_eq!((bridge.len(), kafka.len()), (hosts.len(), hosts.len()));
    let results = || hosts.iter().zip(bridge.iter().zip(&kafka));
    let different: Vec<_> = results().filter(|(_, (bridge, kafka))| bridge != kafka).collect();
    assert!(different.is_empty(), "{different:?}");
    let ranges = results().filter(|(host, (bridge, _))| host.contains('/') && bridge.0 == ErrorCode::None);
    (sides, ranges.count())
}

#[test]
#[ignore = "soak test"]
fn ranges_are_rejected_as_by_kafka_before_their_metadata_version() {
    let (_, ranges) = compare_validation(&Release {
        name: "4.3",
        ..NEWEST
    });
    assert_eq!(ranges, 0);
}

#[test]
#[ignore = "soak test"]
fn ranges_are_validated_and_enforced_as_by_kafka() {
    let (sides, ranges) = compare_validation(&NEWEST);
    assert!(ranges > 100, "{ranges}");
    for mut side in sides {
        let acls = [
            ("allowed", ALLOW, "127.0.0.0/8"),
            ("allowed-elsewhere", ALLOW, "10.0.0.0/8"),
            ("denied", ALLOW, "*"),
            ("denied", DENY, "127.0.0.0/8"),
            ("denied-elsewhere", ALLOW, "*"),
            ("denied-elsewhere", DENY, "::/0"),
            ("last", DENY, "*"),
        ];
        assert_eq!(create(&mut side, acls), vec![(ErrorCode::None, None); acls.len()]);
        // The authorizer receives new ACLs after the response.
        let is_loaded = (0..POLLS_MAX).any(|_| {
            pause(POLL_INTERVAL);
            !may_alter(&mut side, "last")
        });
        assert!(is_loaded, "{} does not enforce the new ACLs", side.name);
        let topics = ["allowed", "allowed-elsewhere", "denied", "denied-elsewhere"];
        let allowed = topics.map(|topic| may_alter(&mut side, topic));
        assert_eq!(allowed, [true, false, false, true], "{}", side.name);
    }
}
