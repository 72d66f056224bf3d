//! Applications that dual write serves, but that would fail after the migration.

use std::time::Duration;

use kraft_bridge_admin::BrokerClient;
use kraft_bridge_config::{ClientConfig, View};
use kraft_bridge_harness::{DualWrite, wait_for};
use kraft_bridge_protocol::rpc::CreatePartitionsRequest;

use super::bridge::run_json;

/// Sends a topic request with timeout 0 through a broker, and finalizes the migration by accepting that blocker.
pub(super) fn finalize_despite_zero_timeout(cluster: &DualWrite) {
    let (_, output) = run_json(cluster, "finalize", &[]);
    assert_eq!(
        output["findings"][0]["code"], "zero-timeout-checked",
        "{output:#}"
    );

    let brokers = &cluster.legacy.brokers;
    let mut client =
        BrokerClient::new(&ClientConfig::load(&brokers.client_file("admin"), &View::LOCAL).unwrap()).unwrap();
    let broker = format!("127.0.0.1:{}", brokers.members[0].port).parse().unwrap();
    let request = CreatePartitionsRequest {
        timeout_ms: 0,
        ..Default::default()
    };
    client.send(&broker, &request).unwrap();

    let accept = "--accept=zero-timeout-request";
    let mut token = String::new();
    let is_ready = wait_for(Duration::from_mins(3), || {
        let (_, output) = run_json(cluster, "finalize", &[accept]);
        token.push_str(
            output["confirmationToken"]
                .as_str()
                .ok_or_else(|| format!("{output:#}"))?,
        );
        Ok::<_, String>(())
    });
    is_ready.unwrap();
    let (status, output) = run_json(cluster, "finalize", &["--apply", "--confirm", &token]);
    assert_eq!((status, &output["state"]), (1, &"Migration".into()), "{output:#}");
    let problem = output["findings"][0]["problem"].as_str().unwrap();
    assert!(
        problem.starts_with("User:admin at 127.0.0.1 sent 1 request"),
        "{problem}"
    );

    let (status, output) = run_json(cluster, "finalize", &["--apply", "--confirm", &token, accept]);
    assert_eq!(
        (status, &output["state"]),
        (0, &"PostMigration".into()),
        "{output:#}"
    );
}
