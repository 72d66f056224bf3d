//! An independent client's view of a live tree.
//!
//! `zookeeper-async` is suitable only for this: it matches responses to requests by arrival order, silently
//! replaces an expired session, and supports no multi-reads, sync, TLS or SASL. Each dump therefore uses its
//! own connection with one request in flight.

use std::time::Duration;

use kraft_bridge_migration::znode::{Stat, Zxid};
use zookeeper_async::{WatchedEvent, Watcher, ZooKeeper};

use super::common::Tree;

struct NoopWatcher;

impl Watcher for NoopWatcher {
    fn handle(&self, _: WatchedEvent) {}
}

/// Reads the whole tree except `/zookeeper`, one znode at a time over a new connection.
pub(crate) fn dump(server: &str) -> Tree {
    tokio::runtime::Runtime::new().unwrap().block_on(async {
        let client = ZooKeeper::connect(server, Duration::from_secs(10), NoopWatcher)
            .await
            .unwrap();
        let (mut znodes, mut next) = (Tree::new(), vec!["/".to_owned()]);
        while let Some(path) = next.pop() {
            let (data, stat) = client.get_data(&path, false).await.unwrap();
            for name in client.get_children(&path, false).await.unwrap() {
                let child = format!("{}/{name}", path.trim_end_matches('/'));
                if child != "/zookeeper" {
                    next.push(child);
                }
            }
            let stat = Stat {
                czxid: Zxid(stat.czxid),
                mzxid: Zxid(stat.mzxid),
                pzxid: Zxid(stat.pzxid),
                ctime: stat.ctime,
                mtime: stat.mtime,
                version: stat.version,
                cversion: stat.cversion,
                aversion: stat.aversion,
                ephemeral_owner: stat.ephemeral_owner,
            };
            znodes.insert(path, (data, stat));
        }
        client.close().await.unwrap();
        znodes
    })
}
