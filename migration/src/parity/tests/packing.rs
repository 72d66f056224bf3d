//! The memory use of a migration depends on partitions staying packed from the decoder to the report.

use kraft_bridge_metadata::image::Replay;
use kraft_bridge_metadata::release::Release;
use kraft_bridge_protocol::{Offset, OffsetAndEpoch, Timestamp};

use crate::capture::{Capture, DataDir};
use crate::legacy::Decoder;
use crate::parity::{self, KraftInput, Verdict, ZookeeperInput};
use crate::preflight::Preflight;
use crate::testing::{ClusterPair, write_synthetic};
use crate::translate::Translation;
use crate::translate::target::Target;

#[test]
fn migration_unpacks_no_topic() {
    let dir = tempfile::tempdir().unwrap();
    write_synthetic(dir.path(), 100).unwrap();
    let mut decoder = Decoder::new();
    let summary = &DataDir::open(dir.path(), None, None)
        .unwrap()
        .read(&mut decoder)
        .unwrap();
    let (cluster, findings) = &decoder.finish();
    let (cluster_id, last_modified) = (cluster.cluster_id.as_deref(), Timestamp(0));
    let target = &Target {
        release: Release::NEWEST,
        min_insync_replicas: Some(1),
    };

    let preflight = Preflight {
        cluster,
        summary,
        findings,
        target,
        broker: None,
        last_modified,
    };
    assert_eq!(preflight.report().totals.partitions, 100);
    let mut replay = Replay::compact();
    for record in Translation::new(cluster, cluster_id.unwrap(), target).records() {
        replay.push(Offset(0), record).unwrap();
    }
    let observed = ZookeeperInput {
        cluster,
        findings,
        summary,
        last_modified,
    };
    let wanted = KraftInput {
        replay: &replay,
        target: "test",
        cluster_id,
        end: OffsetAndEpoch::default(),
        is_live: false,
    };
    let report = parity::compare(observed, wanted, &ClusterPair::options(), None);

    assert_eq!(report.verdict, Verdict::Equal);
    // The last of the ten topics is never packed.
    let zookeeper = cluster
        .topics
        .values()
        .filter(|topic| topic.partitions.is_packed());
    let kraft = replay
        .image()
        .topics
        .iter()
        .filter(|(_, topic)| topic.partitions.is_packed());
    assert_eq!([zookeeper.count(), kraft.count()], [9, 9]);
}
