//! Runs an entrypoint up to the start of Kafka, and compares the file that it has rendered.

use std::cmp::Reverse;

use anyhow::{Context, ensure};
use itertools::Itertools;
use kraft_bridge_migration::secrets::{is_shown, shown};
use kraft_bridge_node::kafka::Settings;
use kraft_bridge_node::task::excerpt;
use kraft_bridge_protocol::properties;

use super::shown::{is_shown_option, is_shown_variable};
use super::{Definition, is_kafka_config, is_secret};
use crate::containers::Exec;
use crate::process::quote_end;

/// The length in bytes below which a value also occurs in unrelated output. It is then removed only as a credential.
const HIDDEN_LENGTH_MIN: usize = 4;
/// Separates the entrypoint's output from the file.
const MARKER: &str = "--- rendered file ---\n";
/// Replaces `java` with a script that copies Kafka's file instead of starting Kafka. Should an entrypoint choose its
/// own Java, the cluster rejects the node because of its cluster id.
const INTERCEPT: &str = r#"
export TRIAL=${TMPDIR:-/tmp}/trial TRIAL_JAVA="$(command -v "${JAVA_HOME:+$JAVA_HOME/bin/}java")"
export JAVA_HOME=$TRIAL CLUSTER_ID=dHJpYWwtb2YtaGFuZG92ZQ
mkdir -p $TRIAL/bin && printf '%s\n' '#!/bin/sh' \
  'for word; do [ "$last" != kafka.Kafka ] || exec cp "$word" $TRIAL/file; last=$word; done' \
  'exec "$TRIAL_JAVA" "$@"' >$TRIAL/bin/java && chmod +x $TRIAL/bin/java"#;

impl Definition {
    /// Runs the shell commands `setup` and `start` in a container whose log directories are empty.
    ///
    /// # Errors
    ///
    /// Fails unless `start` would run Kafka with the plan's settings.
    pub(in crate::containers) fn try_start(
        &self,
        exec: &Exec,
        setup: &str,
        start: &str,
    ) -> anyhow::Result<()> {
        let script = format!(
            "{setup}{INTERCEPT}\n({start}) 2>&1\n[ ! -f $TRIAL/file ] || {{ printf %s '{MARKER}'; cat $TRIAL/file; }}"
        );
        let (output, node, image) = (exec.script(&script)?, self.node, &self.image);
        let output = String::from_utf8_lossy(&output);
        let (_, file) = output.split_once(MARKER).with_context(|| {
            format!(
                "the entrypoint of {image} does not start node {node}{}",
                quote_end(excerpt::from_exit(&self.redacted(&output)).as_bytes())
            )
        })?;
        let differences = self.differences(&properties::decode(file.as_bytes())?);
        ensure!(
            differences.is_empty(),
            "the entrypoint of {image} gives node {node} {}",
            differences.join(", ")
        );
        Ok(())
    }

    fn differences(&self, rendered: &Settings) -> Vec<String> {
        // An entrypoint also renders variables that are not Kafka's configs.
        let known = rendered.keys().filter(|key| is_kafka_config(key));
        let difference = |key: &String| {
            let values = [rendered, &self.settings].map(|it| it.get(key).map(|it| it.trim()));
            let [actual, expected] =
                values.map(|it| it.map_or(format!("no {key}"), |it| format!("{key}={}", shown(key, it))));
            (values[0] != values[1]).then(|| format!("{actual} instead of {expected}"))
        };
        self.settings
            .keys()
            .chain(known)
            .unique()
            .filter_map(difference)
            .collect()
    }

    /// Removes the values that are not shown, and the values of the options in them.
    fn redacted(&self, output: &str) -> String {
        let settings = self.settings.iter().filter(|(key, value)| !is_shown(key, value));
        let variables = self
            .variables
            .iter()
            .filter(|(name, value)| !is_shown_variable(name, value));
        let mut hidden = Vec::new();
        for (name, value) in settings.chain(variables) {
            let options = value.split_whitespace().filter(|option| !is_shown_option(option));
            let parts =
                options.filter_map(|option| Some(option.split_once('=')?.1.trim_matches(['"', '\'', ';'])));
            let is_distinct = |text: &&str| text.len() >= HIDDEN_LENGTH_MIN && text.parse::<bool>().is_err();
            hidden.extend(parts.chain([value.as_str()]).filter(is_distinct));
            hidden.extend(is_secret(name, value).then_some(value.as_str()));
        }
        // One value can contain another.
        hidden.sort_by_key(|value| Reverse(value.len()));
        hidden
            .into_iter()
            .fold(output.to_owned(), |text, value| text.replace(value, "[redacted]"))
    }
}
