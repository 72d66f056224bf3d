//! Shared test helpers: a recording sink, connection options and a writing client.

use std::collections::BTreeMap;
use std::time::Duration;

use kraft_bridge_harness::versions::ZOOKEEPER_NEWEST;
use kraft_bridge_harness::{Product, Zookeeper, ZookeeperOptions};
use kraft_bridge_migration::capture::{Capture, CaptureError, CaptureSummary};
use kraft_bridge_migration::zk::{Clients, ConnectOptions, JUTE_MAXBUFFER, LiveEnsemble, Outage};
use kraft_bridge_migration::znode::{SinkError, Stat, Znode, ZnodeSink};
use tokio::runtime::Runtime;
use zookeeper_client::{Acl, Acls, AuthId, Client, CreateMode, Error, Permission};

/// Data and stats by path.
pub(crate) type Tree = BTreeMap<String, (Vec<u8>, Stat)>;

/// A sink that records the final state by path, and the order of delivery.
#[derive(Debug, Default)]
pub(crate) struct RecordingSink {
    pub(crate) order: Vec<String>,
    pub(crate) znodes: Tree,
    pub(crate) unreadable: BTreeMap<String, String>,
    pub(crate) deleted: Vec<String>,
}

impl ZnodeSink for RecordingSink {
    fn znode(&mut self, znode: &Znode<'_>) -> Result<(), SinkError> {
        self.order.push(znode.path.to_owned());
        let known = (znode.data.to_vec(), znode.stat);
        self.znodes.insert(znode.path.to_owned(), known);
        Ok(())
    }

    fn deleted(&mut self, path: &str) -> Result<(), SinkError> {
        self.deleted.push(path.to_owned());
        let below = format!("{path}/");
        self.znodes
            .retain(|other, _| other != path && !other.starts_with(&below));
        Ok(())
    }

    fn unreadable(&mut self, path: &str, reason: &str) -> Result<(), SinkError> {
        self.unreadable.insert(path.to_owned(), reason.to_owned());
        Ok(())
    }
}

/// Returns plaintext connection options for `servers`.
pub(crate) fn options(servers: &str) -> ConnectOptions {
    ConnectOptions {
        route: Default::default(),
        servers: servers.to_owned(),
        chroot: "/".to_owned(),
        tls: None,
        credentials: None,
        session_timeout: Duration::from_secs(6),
        connection_timeout: Duration::from_secs(20),
        jute_maxbuffer: JUTE_MAXBUFFER,
        znodes_per_second: None,
        outage: Outage::default(),
    }
}

/// Returns the codes of the findings about other sessions.
pub(crate) fn session_codes(options: &ConnectOptions) -> Vec<&'static str> {
    let findings = Clients::read(options).unwrap().findings(&[], false);
    println!("{findings:#?}");
    findings.iter().map(|finding| finding.code.name()).collect()
}

pub(crate) fn capture(options: ConnectOptions) -> Result<(RecordingSink, CaptureSummary), CaptureError> {
    let mut captured = RecordingSink::default();
    let summary = LiveEnsemble::new(options).read(&mut captured)?;
    Ok((captured, summary))
}

/// Captures the tree, and runs `action` once `znodes` znodes have been delivered.
pub(crate) fn capture_while(
    options: ConnectOptions,
    znodes: usize,
    action: impl FnOnce() + Send,
) -> Result<(RecordingSink, CaptureSummary), CaptureError> {
    read_while(znodes, action, |sink| LiveEnsemble::new(options).read(sink))
}

/// Runs `read`, and runs `action` once `znodes` znodes have been delivered.
pub(crate) fn read_while(
    znodes: usize,
    action: impl FnOnce() + Send,
    read: impl FnOnce(&mut dyn ZnodeSink) -> Result<CaptureSummary, CaptureError>,
) -> Result<(RecordingSink, CaptureSummary), CaptureError> {
    let mut sink = InterruptingSink {
        captured: RecordingSink::default(),
        remaining: znodes,
        action: Some(action),
    };
    let summary = read(&mut sink)?;
    assert!(sink.action.is_none(), "fewer than {znodes} znodes");
    Ok((sink.captured, summary))
}

struct InterruptingSink<F> {
    captured: RecordingSink,
    remaining: usize,
    action: Option<F>,
}

impl<F: FnOnce() + Send> ZnodeSink for InterruptingSink<F> {
    fn znode(&mut self, znode: &Znode<'_>) -> Result<(), SinkError> {
        self.remaining = self.remaining.saturating_sub(1);
        if self.remaining == 0
            && let Some(action) = self.action.take()
        {
            // Use another thread, because this one belongs to the capture's runtime.
            std::thread::scope(|scope| scope.spawn(action).join()).unwrap();
        }
        self.captured.znode(znode)
    }

    fn deleted(&mut self, path: &str) -> Result<(), SinkError> {
        self.captured.deleted(path)
    }

    fn unreadable(&mut self, path: &str, reason: &str) -> Result<(), SinkError> {
        self.captured.unreadable(path, reason)
    }
}

/// A server with a temporary directory that is deleted on drop.
pub(crate) struct Server {
    pub(crate) zookeeper: Zookeeper,
    pub(crate) dir: tempfile::TempDir,
}

pub(crate) fn start(product: Product, version: &str, options: &ZookeeperOptions) -> Server {
    let dir = tempfile::tempdir().unwrap();
    let zookeeper = Zookeeper::start(product, version, dir.path(), options).unwrap();
    Server { zookeeper, dir }
}

/// Starts a server of the newest version.
pub(crate) fn start_newest() -> Server {
    start(Product::Zookeeper, ZOOKEEPER_NEWEST, &ZookeeperOptions::default())
}

/// A blocking client for test writes.
pub(crate) struct Writer {
    runtime: Runtime,
    pub(crate) client: Client,
}

impl Writer {
    pub(crate) fn open(servers: &str) -> Writer {
        let runtime = Runtime::new().unwrap();
        let connecting = Client::connector().with_server_version(3, 4, 14).connect(servers);
        let client = runtime.block_on(connecting).unwrap();
        Writer { runtime, client }
    }

    /// Creates persistent znodes. List each parent before its children.
    pub(crate) fn create<'a>(&self, znodes: impl IntoIterator<Item = (&'a str, &'a [u8])>) {
        self.create_with(CreateMode::Persistent, Acls::anyone_all(), znodes);
    }

    pub(crate) fn create_with<'a>(
        &self,
        mode: CreateMode,
        acls: Acls<'_>,
        znodes: impl IntoIterator<Item = (&'a str, &'a [u8])>,
    ) {
        let options = mode.with_acls(acls);
        let creations: Vec<_> = znodes
            .into_iter()
            .map(|(path, data)| self.client.create(path, data, &options))
            .collect();
        self.runtime.block_on(async {
            for creation in creations {
                creation.await.unwrap();
            }
        });
    }

    pub(crate) fn set(&self, path: &str, data: &[u8]) {
        self.try_set(path, data).unwrap();
    }

    pub(crate) fn try_set(&self, path: &str, data: &[u8]) -> Result<zookeeper_client::Stat, Error> {
        self.runtime.block_on(self.client.set_data(path, data, None))
    }

    /// Lets everyone do this with a znode, and change its ACL again.
    pub(crate) fn permit(&self, path: &str, permission: Permission) {
        let acl = [Acl::new(permission | Permission::ADMIN, AuthId::anyone())];
        self.runtime
            .block_on(self.client.set_acl(path, &acl, None))
            .unwrap();
    }

    /// Returns a znode's data version.
    pub(crate) fn version(&self, path: &str) -> i32 {
        let stat = self.runtime.block_on(self.client.check_stat(path));
        stat.unwrap().unwrap().version
    }

    pub(crate) fn delete(&self, path: &str) {
        self.runtime.block_on(self.client.delete(path, None)).unwrap();
    }

    /// Creates an ephemeral broker znode owned by this client.
    pub(crate) fn register_broker(&self, chroot: &str) {
        let broker = format!("{chroot}/brokers/ids/1");
        let znode = (broker.as_str(), b"{}".as_slice());
        self.create_with(CreateMode::Ephemeral, Acls::anyone_all(), [znode]);
    }

    /// Creates a tree like that of a small Kafka cluster under `chroot` (empty for none).
    pub(crate) fn fill(&self, chroot: &str, topics: usize) {
        let parents = [
            "/brokers",
            "/brokers/ids",
            "/brokers/topics",
            "/config",
            "/config/topics",
            "/gone",
        ];
        let mut znodes: Vec<(String, Vec<u8>)> = Vec::new();
        for end in chroot
            .match_indices('/')
            .map(|(end, _)| end)
            .skip(1)
            .chain([chroot.len()])
        {
            if end > 0 {
                znodes.push((chroot[..end].to_owned(), Vec::new()));
            }
        }
        znodes.extend(parents.map(|path| (format!("{chroot}{path}"), Vec::new())));
        for topic in 0..topics {
            let path = format!("{chroot}/brokers/topics/topic-{topic}");
            znodes.push((
                path.clone(),
                format!(r#"{{"version":3,"topic":{topic}}}"#).into_bytes(),
            ));
            znodes.push((format!("{path}/partitions"), Vec::new()));
            for partition in 0..3 {
                znodes.push((format!("{path}/partitions/{partition}"), Vec::new()));
                let state = format!(r#"{{"leader":{partition}}}"#).into_bytes();
                znodes.push((format!("{path}/partitions/{partition}/state"), state));
            }
        }
        self.create(znodes.iter().map(|(path, data)| (path.as_str(), data.as_slice())));
        self.set(&format!("{chroot}/config/topics"), b"set later");
        self.delete(&format!("{chroot}/gone"));
    }
}

/// Asserts equal paths, data and stats. Prints only the differing paths, because trees are large.
pub(crate) fn assert_same(actual: &Tree, expected: &Tree) {
    let different: Vec<&String> = actual
        .keys()
        .chain(expected.keys())
        .filter(|path| actual.get(*path) != expected.get(*path))
        .take(5)
        .collect();
    assert!(different.is_empty(), "{different:?} differ");
}

/// Asserts that the paths are in subtree order, without duplicates.
pub(crate) fn assert_in_order(order: &[String]) {
    let names = |path: &str| path.split('/').map(str::to_owned).collect::<Vec<_>>();
    for pair in order.windows(2) {
        assert!(pair[0] == "/" || names(&pair[0]) < names(&pair[1]), "{pair:?}");
    }
}
