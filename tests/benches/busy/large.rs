//! The requests of a run, against simulated brokers. The tests include this file too.

use std::collections::BTreeMap;
use std::time::Duration;

use anyhow::{Context, ensure};
use kraft_bridge_guard::activity::{SampleRequest, Sampler};
use kraft_bridge_guard::data::{DataCheckOptions, Listing, PlanInputs, Restart};
use kraft_bridge_harness::simulated::{PARTITIONS, SimulatedCluster};
use kraft_bridge_harness::timed;
use kraft_bridge_migration::legacy::{LegacyCluster, Partition, Topic};
use kraft_bridge_migration::parity::DataCheck;
use kraft_bridge_migration::znode::Zxid;
use kraft_bridge_protocol::{NodeId, PartitionId};

/// Runs each check, which must be complete. Returns the result of the last one, and the duration of each.
pub(crate) fn check(
    cluster: &SimulatedCluster,
) -> anyhow::Result<(DataCheck, [(&'static str, Duration); 5])> {
    let mut options = DataCheckOptions {
        offsets: Vec::new(),
        bootstrap_servers: vec![cluster.bootstrap_server().parse()?],
        command_config: None,
        plan: PlanInputs::default(),
    };
    let (recording, recorded) = timed(|| options.prepare()?.record(|| Ok(metadata(cluster))));
    let recording = recording?;
    let (error, tried) = timed(|| options.prepare()?.try_requests(recording.clone()));
    error?.map_or(Ok(()), |error| Err(anyhow::Error::msg(error)))?;
    ensure!(recording.is_complete(), "the recording is incomplete");

    let (result, restarted) = timed(|| restart(&options));
    result.context("restart")?;
    let mut sampler = Sampler::new(options.prepare()?);
    let (sample, sampled) = timed(|| sampler.sample(&SampleRequest::default()));
    ensure!(sample.problem.is_none(), "{:?}", sample.problem);

    options.plan.online = Some(recording);
    let (result, compared) = timed(|| options.prepare()?.run_online(false));
    let result = result?;
    ensure!(
        result.gaps.is_empty() && result.check.problems.is_empty(),
        "{result:?}"
    );
    let durations = [
        ("recording", recorded),
        ("trial of the data check", tried),
        ("checks of one restart", restarted),
        ("sample of all clients", sampled),
        ("data check", compared),
    ];
    Ok((result.check, durations))
}

fn restart(options: &DataCheckOptions) -> anyhow::Result<()> {
    let before = Restart {
        brokers: &[NodeId(0)],
        listing: &Listing::default(),
        records: &BTreeMap::new(),
    };
    let (records, mut findings) = options.prepare()?.record_replicas(&before)?;
    let changes = options.prepare()?.compare_replicas(&Restart {
        records: &records,
        ..before
    })?;
    findings.extend(changes.findings);
    ensure!(findings.is_empty(), "{findings:?}");
    Ok(())
}

fn metadata(cluster: &SimulatedCluster) -> LegacyCluster {
    let partition = |id| {
        (
            id,
            Partition {
                replicas: cluster.replicas(id).into_iter().collect(),
                reassignment: None,
                state: None,
            },
        )
    };
    let topic = Topic {
        id: None,
        czxid: Zxid(1),
        partitions: (0..PARTITIONS).map(PartitionId).map(partition).collect(),
    };
    LegacyCluster {
        topics: cluster
            .topics
            .iter()
            .map(|name| (name.clone(), topic.clone()))
            .collect(),
        ..LegacyCluster::default()
    }
}
