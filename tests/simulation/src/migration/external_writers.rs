//! Other ZooKeeper writers: the ZooKeeper-mode controller until leadership is claimed, and operators with a
//! shell.

use std::borrow::Cow;

use kraft_bridge_migration::legacy::ControllerZnode;
use kraft_bridge_migration::testing::ZooKeeper;
use kraft_bridge_migration::zk::MultiOp;
use kraft_bridge_migration::znode::ZnodeOp;
use kraft_bridge_protocol::{Timestamp, Uuid};

use super::cluster::broker;
use crate::random::Random;

/// Topic names that the ZooKeeper-mode controller uses.
const TOPICS: [&str; 4] = ["zk-1", "zk-2", "old-0", "old-1"];
const CONTROLLER_EPOCH: &str = "/controller_epoch";

/// An atomic multi-write request.
type Request = Vec<MultiOp<'static>>;

fn write(operation: ZnodeOp) -> MultiOp<'static> {
    MultiOp::Planned(Cow::Owned(operation))
}

fn create(path: impl Into<String>, data: impl Into<Vec<u8>>) -> MultiOp<'static> {
    write(ZnodeOp::Create {
        path: path.into(),
        data: data.into(),
    })
}

pub(super) fn delete(path: &str) -> MultiOp<'static> {
    write(ZnodeOp::Delete {
        path: path.to_owned(),
    })
}

/// Returns the ZooKeeper-mode controller's next requests, each guarded by its controller epoch.
pub(super) fn zk_controller_writes(random: &mut Random, tree: &ZooKeeper) -> Vec<Request> {
    let Some((epoch, stat)) = tree.get(CONTROLLER_EPOCH) else {
        return Vec::new();
    };
    let version = stat.version;
    let Some((data, _)) = tree.get("/controller") else {
        return vec![elect(epoch, version)];
    };
    let is_broker = ControllerZnode::decode(data).is_ok_and(|znode| znode.kraft_epoch.is_none());
    if !is_broker {
        return Vec::new();
    }
    let topic = random.pick(&TOPICS);
    let path = format!("/brokers/topics/{topic}");
    let delete_marker = format!("/admin/delete_topics/{topic}");
    let guarded = |write| vec![MultiOp::Check(CONTROLLER_EPOCH, version), write];
    if tree.get(&delete_marker).is_some() {
        let mut steps: Vec<Request> = topic_znodes(tree, topic)
            .map(|path| guarded(delete(&path)))
            .collect();
        steps.push(guarded(delete(&delete_marker)));
        steps.truncate(1 + random.index(2 * steps.len()));
        return steps;
    }
    if tree.get(&path).is_some() {
        return vec![guarded(create(delete_marker, ""))];
    }
    let id = Uuid::from_u128(u128::from(random.number()) << 64 | u128::from(random.number()));
    let payload = format!(
        r#"{{"version":3,"topic_id":"{id}","partitions":{{"0":[11]}},"adding_replicas":{{}},"removing_replicas":{{}}}}"#
    );
    let state = r#"{"controller_epoch":31,"leader":11,"version":1,"leader_epoch":0,"isr":[11]}"#;
    let mut steps = vec![
        guarded(create(
            format!("/config/topics/{topic}"),
            r#"{"version":1,"config":{}}"#,
        )),
        guarded(create(path.clone(), payload)),
        guarded(create(format!("{path}/partitions"), "")),
        guarded(create(format!("{path}/partitions/0"), "")),
        guarded(create(format!("{path}/partitions/0/state"), state)),
    ];
    // The controller may be deposed partway through.
    steps.truncate(1 + random.index(2 * steps.len()));
    steps
}

/// Returns a topic's znodes, children before parents.
fn topic_znodes(tree: &ZooKeeper, topic: &str) -> impl Iterator<Item = String> {
    let (path, configs) = (
        format!("/brokers/topics/{topic}"),
        format!("/config/topics/{topic}"),
    );
    let prefix = format!("{path}/");
    let paths = tree.iter().map(|(path, _)| path.to_owned());
    let mut znodes: Vec<String> = paths
        .filter(|other| *other == path || *other == configs || other.starts_with(&prefix))
        .collect();
    znodes.reverse();
    znodes.into_iter()
}

/// Builds the request with which a broker becomes controller.
fn elect(epoch: &[u8], version: i32) -> Request {
    let epoch: i32 = String::from_utf8_lossy(epoch)
        .parse()
        .expect("the controller epoch is a number");
    let next = (epoch + 1).to_string().into_bytes();
    let controller = ControllerZnode {
        node: broker(0),
        kraft_epoch: None,
    };
    vec![
        MultiOp::Replace(CONTROLLER_EPOCH, version, Cow::Owned(next)),
        create("/controller", controller.encode(Timestamp(1))),
    ]
}

/// Returns a manual change to a single znode, made without regard to related znodes.
pub(super) fn manual_write(random: &mut Random, tree: &ZooKeeper) -> Request {
    const KINDS: [&str; 4] = [
        "/config/topics/",
        "/config/clients/",
        "/config/users/",
        "/brokers/topics/",
    ];
    let kind = random.pick(&KINDS);
    let existing = tree.iter().map(|(path, _)| path);
    let existing: Vec<&str> = existing.filter(|path| path.starts_with(kind)).collect();
    let path = if existing.is_empty() {
        format!("{kind}stray")
    } else {
        random.pick(&existing).to_owned()
    };
    let config = match kind {
        "/config/topics/" => format!(
            r#"{{"version":1,"config":{{"segment.ms":"{}"}}}}"#,
            random.between(1, 9)
        ),
        _ => r#"{"version":1,"config":{"producer_byte_rate":"77"}}"#.to_owned(),
    };
    let operation = match random.between(0, 2) {
        0 if kind.starts_with("/config") => ZnodeOp::Set {
            path,
            data: config.into_bytes(),
        },
        1 if kind.starts_with("/config") => ZnodeOp::Create {
            path: format!("{kind}stray-{}", random.between(1, 3)),
            data: config.into_bytes(),
        },
        _ => ZnodeOp::Delete { path },
    };
    vec![write(operation)]
}
