//! `finalize` and `rollback`, asked of a controller that does not speak to ZooKeeper.

use std::path::{Path, PathBuf};
use std::process::Command;
use std::time::Duration;

use kraft_bridge_harness::{Process, free_port};
use kraft_bridge_metadata::image::{METADATA_VERSION, MetadataImage};
use kraft_bridge_metadata::records::{FeatureLevelRecord, MigrationState, ZkMigrationStateRecord};
use kraft_bridge_protocol::{NodeId, Timestamp, Uuid};
use kraft_bridge_raft::format::{NodeFormat, VoterSet, format_with_snapshot};

use crate::support::{PROGRAM, controller, kraft_bridge};

/// Longest wait for the node to lead itself.
const START: Duration = Duration::from_secs(30);

/// A controller whose log says that the cluster is copied, and its migration not ended.
fn migrating(dir: &Path, own: u16) -> PathBuf {
    let mut image = MetadataImage::default();
    let level = FeatureLevelRecord {
        name: METADATA_VERSION.to_owned(),
        feature_level: 21,
        ..Default::default()
    };
    image.replay(level.into()).unwrap();
    let records = |image: &MetadataImage| -> Vec<Vec<u8>> {
        let records: Result<_, _> = image.encoded_records().collect();
        records.unwrap()
    };
    let bootstrap = records(&image);
    let copied = ZkMigrationStateRecord {
        zk_migration_state: MigrationState::Migration,
        ..Default::default()
    };
    image.replay(copied.into()).unwrap();
    let log_dir = dir.join(own.to_string());
    let node = NodeFormat {
        node_id: NodeId(own.into()),
        cluster_id: "cluster".to_owned(),
        metadata_log_dir: log_dir.clone(),
        log_dirs: vec![(log_dir, Uuid::from_u128(0x4000_8000_0000_0000_0007))],
        beside_topics: false,
        voters: VoterSet::Static(vec![NodeId(own.into())]),
        timestamp: Timestamp(0),
        bootstrap,
    };
    format_with_snapshot(&node, &mut records(&image).into_iter()).unwrap();
    controller(dir, own, &[own])
}

#[test]
fn a_migration_whose_zookeeper_is_gone_is_ended_by_controllers_that_do_not_speak_to_it() {
    let dir = tempfile::tempdir().unwrap();
    let own = free_port().unwrap();
    let mut serve = Command::new(PROGRAM);
    serve
        .args(["serve", "--json", "--config"])
        .arg(migrating(dir.path(), own));
    serve.env("RUST_LOG", "info");
    let mut node = Process::start("serve", serve, &dir.path().join("out")).unwrap();
    let leads = |output: &str| Ok(output.contains("decides for brokers"));
    node.wait_until(START, leads).unwrap();
    let quorum = format!("kafka://localhost:{own}");
    let ask = |arguments: &[&str], status: i32| {
        let asked = kraft_bridge()
            .arg(arguments[0])
            .arg(&quorum)
            .args(&arguments[1..])
            .assert();
        String::from_utf8(asked.code(status).get_output().stdout.clone()).unwrap()
    };

    for order in [&["rollback"][..], &["rollback", "--apply"]] {
        let refused = ask(order, 1);
        let missing = "set zookeeper.metadata.migration.enable=true";
        assert!(refused.contains(missing), "{refused}");
    }

    let told = ask(&["finalize"], 0);
    let word = told.trim_end().rsplit(' ').next().unwrap();
    ask(&["finalize", "--apply", "--confirm", "another"], 1);
    let ended = ask(&["finalize", "--apply", "--confirm", word], 0);
    assert!(
        ended.starts_with("state                      PostMigration\n"),
        "{ended}"
    );
    assert!(ended.contains("\nThe migration is finalized"), "{ended}");
    let tells_of_it = |output: &str| Ok(output.contains(r#""event":"finalized""#));
    node.wait_until(START, tells_of_it).unwrap();
}
