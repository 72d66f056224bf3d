//! Tests of the preflight findings.

mod cluster;
mod partitions;
mod security;
mod topics;
mod vendor;

use kraft_bridge_diagnostics::Severity::{self, Blocker, Info, Warning};
use kraft_bridge_metadata::release::{MetadataVersion, Release};
use kraft_bridge_protocol::NodeId;

use super::*;
use crate::legacy::{Decoder, DeleteTopicEnable};
use crate::znode::{Stat, Znode, ZnodeSink};

const CLUSTER_ID: (&str, &str) = ("/cluster/id", r#"{"version":"1","id":"my-cluster"}"#);
const BROKER: &str = r#"{"version":1,"host":"h","port":9092,"jmx_port":-1,"timestamp":"1"}"#;

/// Preflight inputs, which default to a cluster without findings.
struct Fixture {
    znodes: Vec<(&'static str, String)>,
    /// The session that owns the znodes, 0 if they are persistent.
    ephemeral_owner: i64,
    consistent_cut: bool,
    target: Target,
    broker: Option<BrokerFacts>,
    delete_topic_enable: DeleteTopicEnable,
    last_modified: Timestamp,
}

fn given(znodes: &[(&'static str, &str)]) -> Fixture {
    let znodes = std::iter::once(&CLUSTER_ID).chain(znodes);
    Fixture {
        znodes: znodes.map(|(path, data)| (*path, (*data).to_owned())).collect(),
        ephemeral_owner: 1,
        consistent_cut: true,
        target: Target {
            release: Release::V3_9,
            min_insync_replicas: Some(2),
        },
        broker: None,
        delete_topic_enable: DeleteTopicEnable::Unknown,
        last_modified: Timestamp(1_000),
    }
}

impl Fixture {
    fn release(mut self, release: Release) -> Fixture {
        self.target.release = release;
        self
    }

    fn broker(mut self, broker: BrokerFacts) -> Fixture {
        self.broker = Some(BrokerFacts {
            file: "server.properties".to_owned(),
            ..broker
        });
        self
    }

    fn report(&self) -> PreflightReport {
        let mut decoder = Decoder::new().with_delete_topic_enable(self.delete_topic_enable);
        for (path, data) in &self.znodes {
            let (data, stat) = (
                data.as_bytes(),
                Stat {
                    ephemeral_owner: self.ephemeral_owner,
                    ..crate::testing::Znodes::stat(0)
                },
            );
            decoder.znode(&Znode { path, data, stat }).unwrap();
        }
        let (cluster, findings) = decoder.finish();
        let summary = CaptureSummary {
            source: "test".to_owned(),
            chroot: "/".to_owned(),
            consistent_cut: self.consistent_cut,
            ..CaptureSummary::default()
        };
        Preflight {
            cluster: &cluster,
            summary: &summary,
            findings: &findings,
            target: &self.target,
            broker: self.broker.as_ref(),
            last_modified: self.last_modified,
        }
        .report()
    }

    fn codes(&self) -> Vec<(Severity, &'static str)> {
        let findings = self.report().findings;
        findings
            .iter()
            .map(|finding| (finding.severity, finding.code.name()))
            .collect()
    }
}

fn codes(znodes: &[(&'static str, &str)]) -> Vec<(Severity, &'static str)> {
    given(znodes).codes()
}

/// Returns a cluster with one single-partition topic. An empty `state` omits the state znode.
fn partition(replicas: &str, state: &str) -> Fixture {
    let topic = format!(r#"{{"topic_id":"Yk3vWq1xTLa0hM6tPz8sCg","partitions":{{"0":{replicas}}}}}"#);
    let mut given = given(&[("/brokers/topics/t", &topic)]);
    if !state.is_empty() {
        given
            .znodes
            .push(("/brokers/topics/t/partitions/0/state", state.to_owned()));
    }
    given
}
