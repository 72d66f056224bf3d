//! Plants secrets wherever a controller accepts one, and checks that none leaks into the trace log, metrics,
//! responses, errors or dumps.

use std::fs;
use std::io::{Read, Write};
use std::net::{Ipv4Addr, SocketAddr, TcpStream};
use std::path::Path;
use std::process::Command;
use std::time::Duration;

use kraft_bridge_harness::{Process, free_port};
use kraft_bridge_protocol::rpc::{
    AlterUserScramCredentialsRequest, AlterableConfig, AlterableResource, AnyRequest, AnyResponse,
    CreateDelegationTokenRequest, DescribeConfigsRequest, DescribeConfigsResource, ErrorCode,
    IncrementalAlterConfigsRequest, RenewDelegationTokenRequest, ScramUpsertion,
};
use kraft_bridge_protocol::wire::Blob;

use crate::support::{PROGRAM, get, kraft_bridge, tree};

const STORES: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/fixtures/tls");
const CLUSTER_ID: &str = "-Yk3vWq1xTLa0hM6tPz8sg";
const START_TIMEOUT: Duration = Duration::from_secs(60);
/// Prefix of every secret.
const CANARY: &str = "canary";
/// Encodings of the canary: plain, hex, Base64 at each alignment, and a list of bytes.
const ENCODINGS: [&str; 6] = [
    CANARY,
    "63616e617279",
    "Y2FuYXJ5",
    "NhbmFye",
    "jYW5hcn",
    "99, 97, 110, 97, 114, 121",
];
const BROKER: i8 = 4;
const SCRAM_SHA_256: i8 = 1;

/// A controller with a PLAINTEXT listener and a SASL_SSL listener.
struct Node {
    plain: SocketAddr,
    secure: SocketAddr,
    metrics: SocketAddr,
    process: Process,
}

/// Starts a controller whose configuration file is full of secrets.
fn start(dir: &Path) -> Node {
    let [plain, secure, metrics] =
        [(); 3].map(|()| SocketAddr::from((Ipv4Addr::LOCALHOST, free_port().unwrap())));
    let store = Path::new(STORES).join("controller.p12");
    let config = dir.join("controller.properties");
    let text = format!(
        "process.roles=controller\nnode.id=1\ncontroller.listener.names=CONTROLLER,CLIENTS\nlisteners=CONTROLLER://{plain},CLIENTS://{secure}\nlog.dirs={}\ncontroller.quorum.voters=1@{plain}\nlistener.security.protocol.map=CONTROLLER:PLAINTEXT,CLIENTS:SASL_SSL\nssl.keystore.location={}\nssl.keystore.type=PKCS12\nssl.keystore.password=canary-store\nsasl.enabled.mechanisms=PLAIN,SCRAM-SHA-256\nlistener.name.clients.plain.sasl.jaas.config=org.apache.kafka.common.security.plain.PlainLoginModule \
         required \
         user_alice=\"canary-alice\";\ndelegation.token.secret.key=canary-tokens\nsome.password=canary-unknown\n",
        dir.join("data").display(),
        store.display(),
    );
    fs::write(&config, text).unwrap();
    let mut format = kraft_bridge();
    format.args(["format", "--cluster-id", CLUSTER_ID, "--config"]);
    format.arg(&config).assert().success();

    let mut serve = Command::new(PROGRAM);
    serve.args(["serve", "--metrics", &metrics.to_string(), "--config"]);
    serve.arg(&config).env("RUST_LOG", "trace");
    let mut process = Process::start("serve", serve, &dir.join("out")).unwrap();
    let is_active = |output: &str| Ok(output.contains("Became active controller"));
    process.wait_until(START_TIMEOUT, is_active).unwrap();
    Node {
        plain,
        secure,
        metrics,
        process,
    }
}

impl Node {
    /// Sends bytes to the plaintext listener. Returns the response payload, or `None` if there is none.
    fn exchange(&self, bytes: &[u8]) -> Option<Vec<u8>> {
        let mut stream = TcpStream::connect(self.plain).unwrap();
        stream.set_read_timeout(Some(START_TIMEOUT)).unwrap();
        stream.write_all(bytes).unwrap();
        let mut length = [0; 4];
        stream.read_exact(&mut length).ok()?;
        let mut content = vec![0; usize::try_from(i32::from_be_bytes(length)).unwrap()];
        stream.read_exact(&mut content).unwrap();
        Some(content)
    }

    fn call(&self, version: i16, request: &AnyRequest) -> AnyResponse {
        let frame = request.frame(version, 1, Some("test")).unwrap();
        let content = self.exchange(&frame).unwrap();
        request.decode_response(&content.into(), version, 1).unwrap()
    }

    /// Runs `status` with this password. Returns its output and exit code.
    fn status(&self, dir: &Path, password: &str) -> (String, Option<i32>) {
        let client = dir.join("client.properties");
        let text = format!(
            "security.protocol=SASL_SSL\nsasl.mechanism=PLAIN\n\
             sasl.jaas.config=org.apache.kafka.common.security.plain.PlainLoginModule required \
             username=\"alice\" password=\"{password}\";\n\
             ssl.truststore.location={}\nssl.truststore.type=PKCS12\nssl.truststore.password=canary-store\n",
            Path::new(STORES).join("trusts-controller.p12").display()
        );
        fs::write(&client, text).unwrap();
        let mut status = kraft_bridge();
        status.arg("status").arg(format!("kafka://{}", self.secure));
        status
            .arg("--command-config")
            .arg(&client)
            .env("RUST_LOG", "trace");
        let output = status.output().unwrap();
        (output_text(&output), output.status.code())
    }
}

/// Returns stdout and stderr of a process.
fn output_text(output: &std::process::Output) -> String {
    [&output.stdout, &output.stderr]
        .map(|bytes| String::from_utf8_lossy(bytes).into_owned())
        .join("\n")
}

/// Builds a request that sets cluster-wide configs that are sensitive by name or by type.
fn alter_configs() -> AnyRequest {
    let configs = [
        "ssl.keystore.password",
        "sasl.jaas.config",
        "listener.name.x.ssl.key.password",
    ];
    let config = |name: &str| AlterableConfig {
        name: name.to_owned(),
        value: Some(format!("canary-{name}")),
        ..Default::default()
    };
    AnyRequest::IncrementalAlterConfigs(IncrementalAlterConfigsRequest {
        resources: vec![AlterableResource {
            resource_type: BROKER,
            configs: configs.map(config).into(),
            ..Default::default()
        }],
        ..Default::default()
    })
}

/// Builds a SCRAM credential upsertion with this iteration count.
fn alter_user(iterations: i32) -> AnyRequest {
    AnyRequest::AlterUserScramCredentials(AlterUserScramCredentialsRequest {
        upsertions: vec![ScramUpsertion {
            name: "bob".to_owned(),
            mechanism: SCRAM_SHA_256,
            iterations,
            salt: Blob(b"canary-salt".to_vec()),
            salted_password: Blob(b"canary-of-thirty-two-bytes-salted".to_vec()),
            ..Default::default()
        }],
        ..Default::default()
    })
}

#[test]
fn secrets_do_not_leak() {
    let dir = tempfile::tempdir().unwrap();
    let node = start(dir.path());
    let mut outputs = Vec::new();

    // Accepted requests.
    let response = node.call(1, &alter_configs());
    let AnyResponse::IncrementalAlterConfigs(altered) = &response else {
        panic!("{response:?}");
    };
    assert_eq!(altered.responses[0].error_code, ErrorCode::None);
    outputs.push(format!("{response:?}"));
    for iterations in [4096, 1] {
        outputs.push(format!("{:?}", node.call(0, &alter_user(iterations))));
    }
    // Rejected and malformed requests.
    let hmac = Blob(b"canary-hmac".to_vec());
    for request in [
        AnyRequest::CreateDelegationToken(CreateDelegationTokenRequest::default()),
        AnyRequest::RenewDelegationToken(RenewDelegationTokenRequest {
            hmac,
            ..Default::default()
        }),
    ] {
        outputs.push(format!("{:?}", node.call(2, &request)));
    }
    let frame = alter_configs().frame(1, 1, Some("test")).unwrap();
    let truncated_len = frame.len() - 8;
    let length = u32::try_from(truncated_len - 4).unwrap().to_be_bytes();
    assert_eq!(node.exchange(&[&length, &frame[4..truncated_len]].concat()), None);
    let (text, code) = node.status(dir.path(), "canary-wrong");
    assert_eq!(code, Some(2), "{text}");
    outputs.push(text);

    // Every output that could contain the secrets.
    let (text, code) = node.status(dir.path(), "canary-alice");
    assert_eq!(code, Some(0), "{text}");
    outputs.push(text);
    let describe = [String::new(), "1".to_owned()].map(|resource_name| DescribeConfigsResource {
        resource_type: BROKER,
        resource_name,
        ..Default::default()
    });
    let described = node.call(
        4,
        &AnyRequest::DescribeConfigs(DescribeConfigsRequest {
            resources: describe.into(),
            include_synonyms: true,
            ..Default::default()
        }),
    );
    outputs.push(format!("{described:?}"));
    outputs.push(get(node.metrics, "/metrics").unwrap());
    let live = kraft_bridge()
        .arg("dump")
        .arg(format!("kafka://{}", node.plain))
        .output()
        .unwrap();
    assert!(live.status.success(), "{live:?}");
    outputs.push(output_text(&live));
    node.process.stop().unwrap();

    let data = dir.path().join("data");
    let files = tree(&data);
    let is_planted = files
        .values()
        .any(|bytes| contains(bytes, b"canary-sasl.jaas.config"));
    assert!(is_planted, "the secret must have reached the metadata log");
    for name in files.keys().filter(|name| {
        name.extension()
            .is_some_and(|extension| extension == "log" || extension == "checkpoint")
    }) {
        let dump = kraft_bridge().arg("dump").arg(data.join(name)).output().unwrap();
        assert!(dump.status.success(), "{dump:?}");
        outputs.push(output_text(&dump));
    }
    outputs.push(fs::read_to_string(dir.path().join("out")).unwrap());
    for text in &outputs {
        let leak = ENCODINGS.iter().find_map(|form| Some((form, text.find(form)?)));
        if let Some((form, position)) = leak {
            let before = text[..position].lines().next_back().unwrap_or_default();
            panic!("{form} after {before:?}");
        }
    }
}

fn contains(bytes: &[u8], part: &[u8]) -> bool {
    bytes.windows(part.len()).any(|window| window == part)
}
