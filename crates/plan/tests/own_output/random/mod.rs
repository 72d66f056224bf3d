//! Plans for random clusters that work in their source release.

mod settings;

use std::collections::BTreeMap;
use std::fs;
use std::path::Path;

use fastrand::Rng;
use itertools::Itertools;
use kraft_bridge_config::{View, environment};
use kraft_bridge_diagnostics::Finding;
use kraft_bridge_metadata::release::Release;
use kraft_bridge_metadata::version::KafkaVersion;
use kraft_bridge_migration::legacy::{LegacyCluster, ScramCredential, ScramMechanism};
use kraft_bridge_plan::generate::{
    BrokerFile, DEFAULT_METRICS, GenerateError, Generated, Generator, Options, ReportedVersions,
};
use kraft_bridge_plan::{ControllerKind, Form, Method, Plan};
use kraft_bridge_protocol::{NodeId, Secret};

use self::settings::Settings;

/// A plan directory, and the cluster that it is for.
pub(crate) struct RandomPlan {
    pub(crate) plan: Plan,
    pub(crate) cluster: LegacyCluster,
    /// The brokers' Kafka version.
    pub(crate) source: &'static str,
    /// The findings of the generator.
    pub(crate) findings: Vec<Finding>,
}

impl RandomPlan {
    /// Writes the brokers' files and their plan, from one of `sources` to one of `targets`.
    pub(crate) fn write(
        directory: &Path,
        seed: u64,
        sources: &[&'static str],
        targets: &[Release],
    ) -> Result<RandomPlan, GenerateError> {
        let mut rng = Rng::with_seed(seed);
        let source = *rng.choice(sources).unwrap();
        let (version, brokers) = (source.parse().unwrap(), rng.i32(1..=2));
        let mut options = options(&mut rng, version, targets, brokers);
        let form = rng.choice([Form::Properties, Form::Environment]).unwrap();
        options.has_dynamic_quorum &= form == Form::Properties || options.keeps_controllers;
        let settings = Settings::random(rng.fork(), version, form, &options);
        let text = render(&mut rng, &settings, form);
        let files = (1..=brokers).map(|id| {
            let path = directory.join(format!("broker-{id}"));
            write(&path, text.replace("{id}", &id.to_string()).as_bytes());
            BrokerFile::load(&path, None, &View::LOCAL)
        });
        let cluster = cluster();
        let generator = Generator::new(files.try_collect()?, &cluster)?;
        let versions = ReportedVersions {
            release: Some(version),
            ..ReportedVersions::default()
        };
        let reported = (1..=brokers).map(|id| (NodeId(id), versions.clone())).collect();
        let generated = generator.generate(&options, &reported, [7; 32])?;
        Ok(RandomPlan {
            plan: write_plan(directory, &generated),
            findings: generated.findings,
            cluster,
            source,
        })
    }
}

fn cluster() -> LegacyCluster {
    let credential = ScramCredential {
        salt: vec![1],
        stored_key: Secret(vec![2]),
        server_key: Secret(vec![3]),
        iterations: 4096,
    };
    LegacyCluster {
        cluster_id: Some("Qf3k0Z5s9xEQRN2TTuHPKg".to_owned()),
        scram: [(("user".to_owned(), ScramMechanism::Sha512), credential)].into(),
        ..LegacyCluster::default()
    }
}

fn options(rng: &mut Rng, source: KafkaVersion, targets: &[Release], brokers: i32) -> Options {
    let method = rng.choice([Method::Offline, Method::Online]).unwrap();
    let oldest = match method {
        Method::Offline => KafkaVersion(source.0, source.1, 0),
        Method::Online => Release::V3_9.into(),
    };
    let targets = targets
        .iter()
        .filter(|target| KafkaVersion::from(**target) >= oldest);
    let release = *rng.choice(targets.collect_vec()).unwrap();
    let keeps_controllers = rng.u8(..5) == 0;
    let is_combined = method == Method::Offline && !keeps_controllers && rng.bool();
    let mut controllers = BTreeMap::new();
    for number in 1..=rng.choice([1, 3]).unwrap() {
        let (id, host) = if is_combined && number <= brokers {
            (number, "broker")
        } else {
            (3000 + number, rng.choice(["broker", "controller"]).unwrap())
        };
        controllers.insert(NodeId(id), format!("{host}-{number}:9190").parse().unwrap());
    }
    Options {
        can_hand_over: false,
        upgrades_after_finalize: false,
        controllers,
        controller_log_dir: "/var/lib/kafka-controller".to_owned(),
        method,
        release,
        has_dynamic_quorum: release >= Release::V3_9 && rng.bool(),
        controller_kind: Some(
            if method == Method::Online && !keeps_controllers && release >= Release::V4_1 && rng.bool() {
                ControllerKind::Apache
            } else {
                ControllerKind::KraftBridge
            },
        ),
        keeps_controllers,
        metrics: DEFAULT_METRICS,
        has_command_config: false,
        accepted: Vec::new(),
    }
}

/// Returns a file with the settings in random order and style.
fn render(rng: &mut Rng, settings: &Settings, form: Form) -> String {
    let is_exported = rng.bool();
    let line = |(key, value): (&String, &String)| {
        if form == Form::Properties {
            let separator = rng.choice(["=", "=", " = ", ": "]).unwrap();
            // Kafka does not trim the settings of config providers.
            let is_padded = rng.bool() && !key.starts_with("config.providers");
            return Some(format!(
                "{key}{separator}{value}{}",
                if is_padded { " " } else { "" }
            ));
        }
        let name = environment::variable(key)?;
        Some(if is_exported {
            format!("export {name}='{value}'")
        } else {
            format!("{name}={value}")
        })
    };
    let mut lines = settings.values.iter().filter_map(line).collect_vec();
    rng.shuffle(&mut lines);
    lines.join(rng.choice(["\n", "\r\n", "\n\n# A comment\n"]).unwrap())
}

fn write_plan(directory: &Path, generated: &Generated) -> Plan {
    let plan = Plan {
        view: Default::default(),
        path: directory.join("plan"),
        manifest: generated.manifest.clone(),
    };
    for ((id, stage), document) in &generated.configs {
        write(
            &plan.config(plan.manifest.node(*id).unwrap(), *stage),
            &document.to_bytes(),
        );
    }
    write(&plan.broker_client(), &generated.broker_client.to_bytes());
    write(&plan.controller_client(), &generated.controller_client.to_bytes());
    plan
}

fn write(path: &Path, content: &[u8]) {
    fs::create_dir_all(path.parent().unwrap()).unwrap();
    fs::write(path, content).unwrap();
}
