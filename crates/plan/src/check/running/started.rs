//! Compares the settings that a node has started with to its file and to the cluster's dynamic configs.

use kraft_bridge_config::Properties;
use kraft_bridge_diagnostics::{Code, Finding};
use kraft_bridge_migration::legacy::ConfigMap;

use super::RunningNode;
use crate::RunningConfig;
use crate::check::definitions::{Key, definition, expected, nearest, normalized};
use crate::check::{entry, settings};
use crate::running::is_opaque;

/// Returns the finding for a setting of the node's `file` that a restart has changed.
fn changed(file: &Properties, key: &str, retains_less: bool, problem: String) -> Finding {
    let code = if retains_less {
        Code::RetentionShortened
    } else {
        Code::ChangedByRestart
    };
    code.at_key(file.path().display(), key, problem)
}

impl RunningNode<'_> {
    /// Reports the settings that the node has started with instead of those in its `file`.
    pub fn overrides(&self, file: &Properties) -> Vec<Finding> {
        let differing = self.config.differing_keys(file);
        let changes = self.changes(file, &self.config.properties_for(file), self.release);
        let finding = |change: &Finding| {
            // If a key was dropped, the change is located at the synonym that now applies.
            let setting = settings::settings_of(Key::parse(change.key()?).name);
            let key = differing
                .iter()
                .find(|key| settings::settings_of(Key::parse(key).name) == setting)?;
            let problem = self.config.describe(self.id, key, file);
            Some(
                changed(file, key, change.code == Code::RetentionReduced, problem)
                    .with_severity(change.severity),
            )
        };
        changes.iter().filter_map(finding).collect()
    }

    /// Reports the config provider references in `file` that have another value than `before` the stop. A provider can
    /// depend on the service's environment, so only the started node knows.
    pub fn changed_references(&self, before: &RunningConfig, file: &Properties) -> Vec<Finding> {
        let (in_effect, earlier) = (&self.config.in_effect, before.resolve(&before.properties()));
        let announced = before.resolve(file);
        let finding = |(key, _): (&str, &str)| {
            let expected = announced
                .get(key)
                .filter(|it| !is_opaque(it))
                .or(earlier.get(key));
            let (expected, actual) = (expected.filter(|it| !is_opaque(it))?, in_effect.get(key)?);
            // A new container has a new address.
            let is_exempt = key.ends_with("listeners") || self.config.dynamic.contains_key(key);
            if is_exempt || normalized(key, expected, 1) == normalized(key, actual, 1) {
                return None;
            }
            let problem = format!(
                "node {} had {}, but its config provider now gives it {}",
                self.id,
                entry(key, expected),
                entry(key, actual)
            );
            Some(changed(file, key, self.retains_less_than(key, expected), problem))
        };
        let references = file.with_prefix("").filter(|(_, value)| is_opaque(value));
        references.filter_map(finding).collect()
    }

    /// Returns true if the settings in effect retain less than `key=value` would.
    fn retains_less_than(&self, key: &str, value: &str) -> bool {
        let in_effect = &self.config.in_effect;
        let get = |key: &str| in_effect.get(key).map(String::as_str).filter(|it| !it.is_empty());
        settings::retains_more(key, value, get, nearest(self.release))
    }

    /// Turns a result of [`RunningNode::compare`] into the finding for a node that has since started with `file`.
    pub fn as_changed(&self, finding: &Finding, file: &Properties) -> Finding {
        let retains_less = self
            .reduced_retention(file)
            .iter()
            .any(|it| it.key() == finding.key());
        let problem = format!("{}, and the node has started with this file", finding.problem);
        changed(file, finding.key().unwrap_or_default(), retains_less, problem)
    }

    /// Reports the cluster's `dynamic` configs that are not in effect, although the broker lists them or applied them
    /// `before` its stop.
    pub fn dropped_dynamic_configs(
        &self,
        dynamic: &ConfigMap,
        before: &RunningConfig,
        file: &Properties,
    ) -> Vec<Finding> {
        let (line, in_effect) = (nearest(self.release), &self.config.in_effect);
        let finding = |(key, value): (&String, &String)| {
            let value = match value.trim() {
                reference if is_opaque(reference) => {
                    before.dynamic.get(key).and(before.in_effect.get(key))?
                }
                value => value,
            };
            let is_equal = |other: &String| normalized(key, other, 1) == normalized(key, value, 1);
            let is_expected =
                self.config.dynamic.contains_key(key) || before.in_effect.get(key).is_some_and(is_equal);
            // `preflight` has announced the values that this release rejects.
            let is_valid = expected(definition(key, line)?, value, true).is_none();
            if !is_expected || !is_valid || is_equal(in_effect.get(key)?) {
                return None;
            }
            let problem = format!(
                "broker {} has not applied the dynamic config {}",
                self.id,
                entry(key, value)
            );
            Some(changed(file, key, self.retains_less_than(key, value), problem).with_fix(
                "search the broker's log for `could not be applied`. `kraft-bridge plan --refresh PLAN` writes dynamic \
                 thread counts and retention into the plan's files; the next run starts a stopped broker with them",
            ))
        };
        dynamic.iter().filter_map(finding).collect()
    }
}
