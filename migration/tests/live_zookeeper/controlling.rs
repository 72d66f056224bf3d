//! What the tests of the writing controller share: servers of a cluster in ZooKeeper mode, and leaders of a quorum.

use kraft_bridge_harness::{Product, ZookeeperOptions};
use kraft_bridge_migration::zk::{
    Claim, ConnectOptions, ControllerSession, EnsembleClient, Leader, WriteError,
};
use kraft_bridge_migration::znode::{Operation, Unit};
use kraft_bridge_protocol::{Epoch, NodeId, Offset, OffsetAndEpoch, Timestamp};
use tokio::runtime::Runtime;
use zookeeper_client::{Acls, CreateMode};

use crate::common::{Server, Tree, Writer, options, start};
use crate::witness;

/// ZooKeeper 3.5, which knows neither multi-reads nor recursive watches, and the newest.
pub(crate) fn on_each_server(test: impl Fn(&Server, &Writer)) {
    for (product, version) in [(Product::Kafka, "2.8.2"), (Product::Zookeeper, "3.9.4")] {
        let server = start(product, version, &ZookeeperOptions::default());
        let broker = Writer::open(&server.zookeeper.address);
        elect(&broker);
        test(&server, &broker);
    }
}

/// Has `broker` elected controller, in epoch 7: the znode goes with its session.
pub(crate) fn elect(broker: &Writer) {
    broker.create([("/controller_epoch", b"7".as_slice())]);
    let payload = br#"{"version":2,"brokerid":1,"timestamp":"1719000123456","kraftControllerEpoch":-1}"#;
    broker.create_with(
        CreateMode::Ephemeral,
        Acls::anyone_all(),
        [("/controller", payload.as_slice())],
    );
}

/// A node of the quorum that leads in an epoch.
pub(crate) struct Controller {
    runtime: Runtime,
    session: ControllerSession<EnsembleClient>,
    leader: Leader,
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
            leader: Leader {
                node: NodeId(3000 + epoch),
                epoch: Epoch(epoch),
            },
        })
    }

    pub(crate) fn claim(&mut self) -> Result<Claim, WriteError> {
        let now = Timestamp(1_719_000_999_000);
        self.runtime
            .block_on(of_a_task(self.session.claim(self.leader, now, still_leads)))
    }

    pub(crate) fn resume(&mut self) -> Result<Claim, WriteError> {
        let now = Timestamp(1_719_000_999_000);
        self.runtime
            .block_on(of_a_task(self.session.resume(self.leader, now, still_leads)))
    }

    pub(crate) fn apply(
        &mut self,
        units: &[Unit],
        log_end: Option<OffsetAndEpoch>,
    ) -> Result<(), WriteError> {
        self.runtime
            .block_on(of_a_task(self.session.apply(units, log_end)))
    }

    pub(crate) fn release(&mut self, forget: bool) -> Result<(), WriteError> {
        self.runtime
            .block_on(of_a_task(self.session.release(self.leader, forget, still_leads)))
    }

    pub(crate) fn give_back(&mut self, log_end: OffsetAndEpoch) -> Result<(), WriteError> {
        self.runtime.block_on(of_a_task(self.session.give_back(
            self.leader,
            Some(log_end),
            still_leads,
        )))
    }

    pub(crate) fn reclaim(&mut self) -> Result<(), WriteError> {
        self.runtime.block_on(of_a_task(self.session.reclaim(
            self.leader,
            &[],
            true,
            still_leads,
        )))
    }
}

/// As far as each of them knows.
async fn still_leads() -> bool {
    true
}

/// A node may wait for it in a task, on whatever thread.
fn of_a_task<F: Future + Send>(future: F) -> F {
    future
}

pub(crate) fn log_end(epoch: i32, offset: i64) -> OffsetAndEpoch {
    OffsetAndEpoch {
        epoch: Epoch(epoch),
        offset: Offset(offset),
    }
}

pub(crate) fn create(path: impl Into<String>, data: &[u8]) -> Operation {
    Operation::Create {
        path: path.into(),
        data: data.to_vec(),
    }
}

pub(crate) fn set(path: &str, data: &[u8]) -> Operation {
    Operation::Set {
        path: path.to_owned(),
        data: data.to_vec(),
    }
}

pub(crate) fn notify(data: &[u8]) -> Operation {
    Operation::Notify {
        prefix: "/config/changes/config_change_".to_owned(),
        data: data.to_vec(),
    }
}

/// A topic with its config and a partition, as it appears: whole.
pub(crate) fn topic(name: &str) -> Unit {
    let path = format!("/brokers/topics/{name}");
    vec![
        create(path.clone(), b"{}"),
        create(format!("/config/topics/{name}"), b"{}"),
        create(format!("{path}/partitions"), b""),
        create(format!("{path}/partitions/0"), b""),
        create(format!("{path}/partitions/0/state"), b"{}"),
    ]
}

/// Everything that the server has, read by an independent client.
pub(crate) fn znodes(server: &Server) -> Tree {
    witness::dump(&server.zookeeper.address)
}

pub(crate) fn text(znodes: &Tree, path: &str) -> String {
    String::from_utf8(znodes[path].0.clone()).unwrap()
}
