//! Helpers for the controller write tests: servers of a ZooKeeper-mode cluster, and quorum leaders.

use kraft_bridge_harness::versions::ZOOKEEPER_NEWEST;
use kraft_bridge_harness::{Product, ZookeeperOptions};
use kraft_bridge_migration::zk::{
    ConnectOptions, ControllerSession, EnsembleClient, LeadershipClaim, QuorumLeader, WriteError,
};
use kraft_bridge_migration::znode::{ZkTransaction, ZnodeOp};
use kraft_bridge_protocol::{Epoch, NodeId, Offset, OffsetAndEpoch, Timestamp};
use tokio::runtime::Runtime;
use zookeeper_client::{Acls, CreateMode};

use super::common::{Server, Tree, Writer, options, start};
use super::witness;

/// Runs `test` on ZooKeeper 3.5, which has no multi-reads or recursive watches, and on the newest version.
pub(crate) fn on_each_server(test: impl Fn(&Server, &Writer)) {
    for (product, version) in [(Product::Kafka, "2.8.2"), (Product::Zookeeper, ZOOKEEPER_NEWEST)] {
        let server = start(product, version, &ZookeeperOptions::default());
        let broker = Writer::open(&server.zookeeper.address);
        elect(&broker);
        test(&server, &broker);
    }
}

/// Makes `broker` the controller in epoch 7, with an ephemeral `/controller` znode.
pub(crate) fn elect(broker: &Writer) {
    broker.create([("/controller_epoch", b"7".as_slice())]);
    let payload = br#"{"version":2,"brokerid":1,"timestamp":"1719000123456","kraftControllerEpoch":-1}"#;
    broker.create_with(
        CreateMode::Ephemeral,
        Acls::anyone_all(),
        [("/controller", payload.as_slice())],
    );
}

/// A quorum leader in one epoch, with a blocking write session.
pub(crate) struct Controller {
    runtime: Runtime,
    session: ControllerSession<EnsembleClient>,
    leader: QuorumLeader,
}

impl Controller {
    pub(crate) fn open(servers: &str, epoch: i32) -> Controller {
        Controller::open_with(options(servers), false, epoch).unwrap()
    }

    pub(crate) fn open_with(
        options: ConnectOptions,
        set_acl: bool,
        epoch: i32,
    ) -> Result<Controller, WriteError> {
        let runtime = Runtime::new().unwrap();
        let ensemble = runtime.block_on(EnsembleClient::open(options, set_acl))?;
        Ok(Controller {
            session: ControllerSession::new(ensemble),
            runtime,
            leader: QuorumLeader {
                node: NodeId(3000 + epoch),
                epoch: Epoch(epoch),
            },
        })
    }

    pub(crate) fn claim(&mut self) -> Result<LeadershipClaim, WriteError> {
        let now = Timestamp(1_719_000_999_000);
        self.runtime
            .block_on(assert_send(self.session.claim(self.leader, now, still_leads)))
    }

    pub(crate) fn resume(&mut self) -> Result<LeadershipClaim, WriteError> {
        let now = Timestamp(1_719_000_999_000);
        self.runtime
            .block_on(assert_send(self.session.resume(self.leader, now, still_leads)))
    }

    pub(crate) fn apply(
        &mut self,
        txns: &[ZkTransaction],
        log_end: Option<OffsetAndEpoch>,
    ) -> Result<(), WriteError> {
        self.runtime
            .block_on(assert_send(self.session.apply(txns, log_end)))
    }

    pub(crate) fn release(&mut self, delete_marker: bool) -> Result<(), WriteError> {
        self.runtime.block_on(assert_send(self.session.release(
            self.leader,
            delete_marker,
            still_leads,
        )))
    }

    pub(crate) fn roll_back(&mut self, log_end: OffsetAndEpoch) -> Result<(), WriteError> {
        self.runtime.block_on(assert_send(self.session.roll_back(
            self.leader,
            Some(log_end),
            still_leads,
        )))
    }

    pub(crate) fn release_stale(&mut self) -> Result<(), WriteError> {
        self.runtime.block_on(assert_send(self.session.release_stale(
            self.leader,
            &[],
            true,
            still_leads,
        )))
    }
}

/// Every test controller considers itself the leader.
async fn still_leads() -> bool {
    true
}

/// Checks at compile time that the future can run in a spawned task.
fn assert_send<F: Future + Send>(future: F) -> F {
    future
}

pub(crate) fn log_end(epoch: i32, offset: i64) -> OffsetAndEpoch {
    OffsetAndEpoch {
        epoch: Epoch(epoch),
        offset: Offset(offset),
    }
}

pub(crate) fn create(path: impl Into<String>, data: &[u8]) -> ZnodeOp {
    ZnodeOp::Create {
        path: path.into(),
        data: data.to_vec(),
    }
}

pub(crate) fn set(path: &str, data: &[u8]) -> ZnodeOp {
    ZnodeOp::Set {
        path: path.to_owned(),
        data: data.to_vec(),
    }
}

pub(crate) fn notify(data: &[u8]) -> ZnodeOp {
    ZnodeOp::Notify {
        prefix: "/config/changes/config_change_".to_owned(),
        data: data.to_vec(),
    }
}

/// Returns the transaction that creates a topic with its config and one partition.
pub(crate) fn topic(name: &str) -> ZkTransaction {
    let path = format!("/brokers/topics/{name}");
    vec![
        create(path.clone(), b"{}"),
        create(format!("/config/topics/{name}"), b"{}"),
        create(format!("{path}/partitions"), b""),
        create(format!("{path}/partitions/0"), b""),
        create(format!("{path}/partitions/0/state"), b"{}"),
    ]
}

/// Returns the whole tree, read by an independent client.
pub(crate) fn znodes(server: &Server) -> Tree {
    witness::dump(&server.zookeeper.address)
}

pub(crate) fn text(znodes: &Tree, path: &str) -> String {
    String::from_utf8(znodes[path].0.clone()).unwrap()
}
