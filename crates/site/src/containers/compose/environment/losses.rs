//! Names each of the owner's variables that an ordinary service lacks, with the reason.

use std::collections::BTreeSet;

use itertools::Itertools;
use kraft_bridge_config::environment;
use kraft_bridge_config::legacy::OLD_ADDRESSES;

use super::expressions::references;
use super::{Environment, OwnVariables};
use crate::containers::hand_over::{is_kafka_config, is_successor, new_name};
use crate::containers::json::text;
use crate::containers::variables::Variables;

/// The ends of the names of variables that make an old image's scripts do something at each start, with the consequence.
const FEATURES: [(&str, &str); 3] = [
    (
        "KAFKA_CREATE_TOPICS",
        "the new image creates no topics, so a new cluster needs `kafka-topics.sh --create`",
    ),
    (
        "_COMMAND",
        "the new image does not run it, so the settings keep its last result",
    ),
    ("CUSTOM_INIT_SCRIPT", "the new image does not run it"),
];
/// The variable from which Bitnami's scripts also create SCRAM credentials.
const CLIENT_PASSWORDS: &str = "KAFKA_CLIENT_PASSWORDS";

/// The parts of the owner's definition that an ordinary service lacks.
pub(in crate::containers::compose) struct Losses {
    /// A description of each one that had an effect.
    pub(in crate::containers::compose) features: Vec<String>,
    /// The other variables, in one line for each reason.
    pub(in crate::containers::compose) variables: Vec<String>,
}

impl OwnVariables {
    /// Returns the variables and the expressions that have no effect in `new`, which results in `wanted`.
    pub(in crate::containers::compose) fn losses(&self, wanted: &Variables, new: &Environment) -> Losses {
        let texts = new.files.iter().flatten().map(|(_, value)| text(value));
        let still_used = BTreeSet::from_iter(texts.flat_map(references));
        let (mut lost, mut removed) = (Vec::new(), Vec::new());
        let names = self.written.iter().flatten().map(|(name, _)| name);
        for name in BTreeSet::from_iter(names.chain(self.resolved.keys())) {
            let successor = wanted.keys().find(|new| is_successor(name, new));
            let feature = FEATURES.iter().find(|(end, _)| name.ends_with(end));
            match (successor, feature) {
                _ if new.origins.contains(name) && successor.is_some() => {}
                _ if new.origins.contains(name) => {
                    let is_moved = self.last(name).is_some() && !new.sets(name);
                    removed
                        .extend(is_moved.then_some(("the settings that used the value now have it", name)));
                }
                (Some(successor), _) if self.in_env_file(name).is_some() && new.sets(successor) => {
                    lost.push(format!(
                        "{successor} in `environment` replaces {name} in `env_file`"
                    ));
                }
                (Some(successor), _) => {
                    let old = self.last(name).map_or("", |(_, (_, value))| text(value));
                    let frozen = references(old).filter(|input| !still_used.contains(input));
                    lost.extend(
                        frozen.map(|input| format!("{successor} has the current value of ${{{input}}}")),
                    );
                }
                (None, Some((_, consequence))) => lost.push(format!("{name} is removed: {consequence}")),
                (None, None) => removed.push((reason(name), name)),
            }
        }
        let has_scram = wanted
            .iter()
            .any(|(name, value)| name.ends_with("ENABLED_MECHANISMS") && value.contains("SCRAM"));
        let mut names = self.resolved.keys();
        if has_scram && names.any(|name| name.starts_with(CLIENT_PASSWORDS)) {
            lost.push(format!(
                "unlike {CLIENT_PASSWORDS}, no variable of the new image sets SCRAM credentials. An old password stays \
                 valid for SCRAM until you change it with `kafka-configs.sh`"
            ));
        }
        let by_reason = removed.into_iter().into_group_map().into_iter().sorted();
        let line = |(reason, names): (_, Vec<_>)| format!("removed {}: {reason}", names.iter().join(", "));
        Losses {
            features: lost,
            variables: by_reason.map(line).collect(),
        }
    }
}

/// Returns the reason that no ordinary service has a variable.
fn reason(name: &str) -> &'static str {
    match environment::key(&new_name(name)) {
        _ if name.contains("ZOOKEEPER") => "only for ZooKeeper",
        Some(key) if OLD_ADDRESSES.contains(&key.as_str()) => "the listeners have the address",
        Some(key) if is_kafka_config(&key) => "not a setting of the new release in KRaft mode",
        _ => "only for the old image",
    }
}
