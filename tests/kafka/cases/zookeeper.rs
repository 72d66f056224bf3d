//! The ZooKeeper server and the chroot of a case.

use std::collections::BTreeMap;
use std::time::Duration;

use kraft_bridge_harness::versions::ZOOKEEPER_NEWEST;
use kraft_bridge_harness::zookeeper::ALLOW_DIGEST_MD5;
use kraft_bridge_harness::{Product, Zookeeper, ZookeeperOptions};
use serde_json::Value;
use tempfile::TempDir;
use tokio::runtime::Runtime;
use zookeeper_client::{Acl, Acls, AuthId, Client, CreateMode, Permission};

/// Long enough for ephemeral znodes to survive on a loaded host.
const SESSION_TIMEOUT: Duration = Duration::from_secs(30);

const JAAS: &str = r#"Server {
    org.apache.zookeeper.server.auth.DigestLoginModule required
    user_kafka="made-up";
};
"#;

struct Server {
    zookeeper: Zookeeper,
    _dir: TempDir,
}

impl Server {
    fn start() -> Server {
        let dir = tempfile::tempdir().unwrap();
        let jaas = dir.path().join("jaas.conf");
        std::fs::write(&jaas, JAAS).unwrap();
        let options = ZookeeperOptions {
            config: vec![
                "authProvider.1=org.apache.zookeeper.server.auth.SASLAuthenticationProvider".to_owned(),
            ],
            jvm_arguments: vec![
                format!("-Djava.security.auth.login.config={}", jaas.display()),
                ALLOW_DIGEST_MD5.to_owned(),
            ],
            port: None,
        };
        Server {
            zookeeper: Zookeeper::start(Product::Zookeeper, ZOOKEEPER_NEWEST, dir.path(), &options).unwrap(),
            _dir: dir,
        }
    }
}

/// The znodes of one case.
pub(crate) struct Chroot {
    /// `host:port/chroot`.
    pub(crate) connect: String,
    client: Client,
    runtime: Runtime,
    _server: Server,
}

impl Chroot {
    pub(crate) fn create(name: &str) -> Chroot {
        let server = Server::start();
        let address = &server.zookeeper.address;
        let runtime = Runtime::new().unwrap();
        let client = runtime
            .block_on(
                Client::connector()
                    .with_session_timeout(SESSION_TIMEOUT)
                    .connect(address),
            )
            .unwrap();
        let path = format!("/{name}");
        let open = CreateMode::Persistent.with_acls(Acls::anyone_all());
        runtime.block_on(client.mkdir(&path, &open)).unwrap();
        Chroot {
            connect: format!("{address}{path}"),
            client: client.chroot(path.as_str()).unwrap(),
            runtime,
            _server: server,
        }
    }

    /// Writes persistent znodes and creates their parents. `null` is no data, and a string is written without
    /// quotes.
    pub(crate) fn set(&self, znodes: &BTreeMap<String, Value>) {
        let open = CreateMode::Persistent.with_acls(Acls::anyone_all());
        for (path, payload) in znodes {
            self.runtime.block_on(self.client.mkdir(path, &open)).unwrap();
            let data = match payload {
                Value::Null => continue,
                Value::String(text) => text.clone(),
                json => json.to_string(),
            };
            let written = self.client.set_data(path, data.as_bytes(), None);
            self.runtime.block_on(written).unwrap();
        }
    }

    /// Replaces a persistent znode with an ephemeral one, which exists until the case ends.
    pub(crate) fn make_ephemeral(&self, path: &str) {
        let open = CreateMode::Ephemeral.with_acls(Acls::anyone_all());
        self.runtime.block_on(async {
            let (data, _) = self.client.get_data(path).await.unwrap();
            self.client.delete(path, None).await.unwrap();
            self.client.create(path, &data, &open).await.unwrap();
        });
    }

    /// Restricts a znode to the SASL user `kafka`.
    pub(crate) fn protect(&self, path: &str) {
        let acls = [Acl::new(Permission::ALL, AuthId::new("sasl", "kafka"))];
        self.runtime
            .block_on(self.client.set_acl(path, &acls, None))
            .unwrap();
    }

    pub(crate) fn exists(&self, path: &str) -> bool {
        self.runtime
            .block_on(self.client.check_stat(path))
            .unwrap()
            .is_some()
    }
}
