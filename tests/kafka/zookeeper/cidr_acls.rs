//! Runs the `kafka-acls` commands that `preflight` prints for ACLs with a CIDR range.

use std::process::Command;

use kraft_bridge_harness::versions::KAFKA_3_9;
use kraft_bridge_harness::{Call, Tool, Tools};
use serde_json::Value;

use super::common::start_newest;
use crate::PROGRAM;

const ACLS: [&str; 7] = [
    "--allow-principal User:a --allow-host 10.0.0.1 --allow-host 10.0.0.0/8 --operation Read --topic t",
    "--deny-principal User:a --deny-host ::1/128 --operation All --topic t --resource-pattern-type prefixed",
    "--deny-principal User:a --deny-host 10.0.0.0/255.0.0.0 --operation Read --group g",
    "--allow-principal User:a --allow-host 10.0.0.0/8 --operation DescribeConfigs --cluster",
    "--allow-principal User:a --allow-host 10.0.0.0/8 --operation Write --transactional-id x",
    "--allow-principal User:a --allow-host 10.0.0.0/8 --operation Describe --delegation-token d",
    "--allow-principal User:a --allow-host 10.0.0.0/8 --operation CreateTokens --user-principal User:b",
];

/// Returns the number of ACLs, and the arguments of each printed command after its connection.
fn preflight(address: &str) -> (u64, Vec<String>) {
    let arguments = ["preflight", "--json", "--from", &format!("zk://{address}")];
    let output = Command::new(PROGRAM).args(arguments).output().unwrap();
    let report: Value = serde_json::from_slice(&output.stdout).unwrap();
    let commands = report["findings"]
        .as_array()
        .unwrap()
        .iter()
        .filter_map(|finding| {
            let (_, rest) = finding["action"].as_str()?.split_once(
                "kafka-acls.sh --bootstrap-server BROKER:9092 --command-config ADMIN.properties",
            )?;
            Some(rest.split_once('`')?.0.to_owned())
        });
    (report["totals"]["acls"].as_u64().unwrap(), commands.collect())
}

#[test]
fn printed_commands_remove_exactly_the_acls_with_a_slash() {
    let server = start_newest();
    let address = &server.zookeeper.address;
    let tools = Tools::new(KAFKA_3_9).unwrap();
    let call = |arguments: &str| {
        let connection = format!("--authorizer-properties zookeeper.connect={address}");
        Call::new(Tool::Acls, &format!("{connection} --force {arguments}"))
    };
    tools.run(&ACLS.map(|acl| call(&format!("--add {acl}")))).unwrap();
    let (acls, commands) = preflight(address);
    assert_eq!((acls, commands.len()), (8, 7));

    let calls: Vec<Call> = commands.iter().map(|arguments| call(arguments)).collect();
    tools.run(&calls).unwrap();

    assert_eq!(preflight(address), (1, Vec::new()));
}
