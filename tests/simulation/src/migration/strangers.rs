//! Whoever else writes to ZooKeeper: the broker that is controller until the role is claimed, and people with a shell.

use std::borrow::Cow;

use kraft_bridge_migration::legacy::ControllerZnode;
use kraft_bridge_migration::testing::ZooKeeper;
use kraft_bridge_migration::zk::Write;
use kraft_bridge_migration::znode::Operation;
use kraft_bridge_protocol::{Timestamp, Uuid};

use super::cluster::broker;
use crate::random::Random;

/// Names that the old controller gives to topics.
const TOPICS: [&str; 4] = ["zk-1", "zk-2", "old-0", "old-1"];
const CONTROLLER_EPOCH: &str = "/controller_epoch";

/// What comes in together.
type Request = Vec<Write<'static>>;

fn write(operation: Operation) -> Write<'static> {
    Write::Planned(Cow::Owned(operation))
}

fn create(path: impl Into<String>, data: impl Into<Vec<u8>>) -> Write<'static> {
    write(Operation::Create {
        path: path.into(),
        data: data.into(),
    })
}

pub(super) fn delete(path: &str) -> Write<'static> {
    write(Operation::Delete {
        path: path.to_owned(),
    })
}

/// What the controller of ZooKeeper mode does next, if a broker is it: each request with proof of its role.
pub(super) fn rule(random: &mut Random, tree: &ZooKeeper) -> Vec<Request> {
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
    let doomed = format!("/admin/delete_topics/{topic}");
    let proven = |write| vec![Write::Check(CONTROLLER_EPOCH, version), write];
    if tree.get(&doomed).is_some() {
        let mut steps: Vec<Request> = remains(tree, topic).map(|path| proven(delete(&path))).collect();
        steps.push(proven(delete(&doomed)));
        steps.truncate(1 + random.index(2 * steps.len()));
        return steps;
    }
    if tree.get(&path).is_some() {
        return vec![proven(create(doomed, ""))];
    }
    let id = Uuid::from_u128(u128::from(random.number()) << 64 | u128::from(random.number()));
    let payload = format!(
        r#"{{"version":3,"topic_id":"{id}","partitions":{{"0":[11]}},"adding_replicas":{{}},"removing_replicas":{{}}}}"#
    );
    let state = r#"{"controller_epoch":31,"leader":11,"version":1,"leader_epoch":0,"isr":[11]}"#;
    let mut steps = vec![
        proven(create(
            format!("/config/topics/{topic}"),
            r#"{"version":1,"config":{}}"#,
        )),
        proven(create(path.clone(), payload)),
        proven(create(format!("{path}/partitions"), "")),
        proven(create(format!("{path}/partitions/0"), "")),
        proven(create(format!("{path}/partitions/0/state"), state)),
    ];
    // It may be deposed in the middle of it.
    steps.truncate(1 + random.index(2 * steps.len()));
    steps
}

/// What there is of a topic, what lies below a znode before it.
fn remains(tree: &ZooKeeper, topic: &str) -> impl Iterator<Item = String> {
    let (path, configs) = (
        format!("/brokers/topics/{topic}"),
        format!("/config/topics/{topic}"),
    );
    let below = format!("{path}/");
    let paths = tree.iter().map(|(path, _)| path.to_owned());
    let mut remains: Vec<String> = paths
        .filter(|other| *other == path || *other == configs || other.starts_with(&below))
        .collect();
    remains.reverse();
    remains.into_iter()
}

/// A broker becomes controller.
fn elect(epoch: &[u8], version: i32) -> Request {
    let epoch: i32 = String::from_utf8_lossy(epoch).parse().expect("it is a number");
    let next = (epoch + 1).to_string().into_bytes();
    let controller = ControllerZnode {
        node: broker(0),
        kraft_epoch: None,
    };
    vec![
        Write::Replace(CONTROLLER_EPOCH, version, Cow::Owned(next)),
        create("/controller", controller.encode(Timestamp(1))),
    ]
}

/// What somebody with a shell does: one znode, whatever belongs to it.
pub(super) fn meddle(random: &mut Random, tree: &ZooKeeper) -> Request {
    const KINDS: [&str; 4] = [
        "/config/topics/",
        "/config/clients/",
        "/config/users/",
        "/brokers/topics/",
    ];
    let kind = random.pick(&KINDS);
    let there = tree.iter().map(|(path, _)| path);
    let there: Vec<&str> = there.filter(|path| path.starts_with(kind)).collect();
    let path = match there.is_empty() {
        true => format!("{kind}stray"),
        false => random.pick(&there).to_owned(),
    };
    let config = match kind {
        "/config/topics/" => format!(
            r#"{{"version":1,"config":{{"segment.ms":"{}"}}}}"#,
            random.between(1, 9)
        ),
        _ => r#"{"version":1,"config":{"producer_byte_rate":"77"}}"#.to_owned(),
    };
    let operation = match random.between(0, 2) {
        0 if kind.starts_with("/config") => Operation::Set {
            path,
            data: config.into_bytes(),
        },
        1 if kind.starts_with("/config") => Operation::Create {
            path: format!("{kind}stray-{}", random.between(1, 3)),
            data: config.into_bytes(),
        },
        _ => Operation::Delete { path },
    };
    vec![write(operation)]
}
