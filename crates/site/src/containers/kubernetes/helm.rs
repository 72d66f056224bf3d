//! The Helm release of the brokers, and the way out of it.

use anyhow::Context;
use base64::prelude::{BASE64_STANDARD, Engine};
use flate2::read::GzDecoder;
use serde_json::Value;

use super::StatefulSet;
use super::kubectl::Kubectl;
use super::manifests::is_of_zookeeper;
use super::object::reference;
use crate::containers::json::text;
use crate::containers::yaml;

/// The last revision of a release.
pub(super) struct Release {
    name: String,
    /// The path of the chart with the brokers, such as `shop/charts/kafka`; `None` if that also has an application.
    chart: Option<String>,
    /// The rendered objects, each after the path of its chart.
    objects: Vec<(String, Value)>,
}

impl StatefulSet {
    /// Reads the release; `None` if there is none, or it no longer has the brokers.
    pub(super) fn helm_release(&self) -> anyhow::Result<Option<Release>> {
        let Some(name) = self.original["metadata"]["annotations"]["meta.helm.sh/release-name"].as_str()
        else {
            return Ok(None);
        };
        let selector = format!("--selector=owner=helm,name={name}");
        let Some(record) = self
            .kubectl
            .list(&["secrets", &selector])?
            .into_iter()
            .max_by_key(|it| text(&it["metadata"]["labels"]["version"]).parse::<u64>().ok())
        else {
            return Ok(None);
        };
        let decode = || {
            // The Secret encodes what Helm has already encoded.
            let compressed =
                BASE64_STANDARD.decode(BASE64_STANDARD.decode(text(&record["data"]["release"]))?)?;
            anyhow::Ok(serde_json::from_reader::<_, Value>(GzDecoder::new(
                compressed.as_slice(),
            ))?)
        };
        let release = decode().with_context(|| format!("cannot decode {}", reference(&record)))?;
        Ok(Release::parse(
            name,
            text(&release["manifest"]),
            &reference(&self.original),
        ))
    }
}

impl Release {
    fn parse(name: &str, manifest: &str, brokers: &str) -> Option<Release> {
        // Helm accepts duplicate keys. The labels still find such an object.
        let object = |document: &str| {
            let (source, text) = document.split_once('\n')?;
            Some((
                source.split_once("/templates/")?.0.to_owned(),
                yaml::decode(text).ok().filter(Value::is_object)?,
            ))
        };
        let objects = Vec::from_iter(manifest.split("---\n# Source: ").filter_map(object));
        let (chart, _) = objects.iter().find(|it| reference(&it.1) == brokers)?;
        let is_kafka = chart.rsplit('/').next()?.contains("kafka");
        Some(Release {
            name: name.to_owned(),
            chart: is_kafka.then(|| chart.clone()),
            objects,
        })
    }

    /// Returns the objects of the brokers' chart, other than ZooKeeper's and its Jobs.
    pub(super) fn kafka_objects(&self) -> impl Iterator<Item = &Value> {
        let own = self
            .objects
            .iter()
            .filter(|(chart, _)| Some(chart) == self.chart.as_ref());
        own.map(|it| &it.1)
            .filter(|it| !is_of_zookeeper(it) && it["kind"] != "Job")
    }

    /// Returns the instructions that leave the objects in `manifests` running, and outside of the release.
    pub(super) fn instructions(&self, kubectl: &Kubectl, manifests: &str) -> Vec<String> {
        let name = &self.name;
        let is_alone = self.objects.iter().all(|(chart, _)| {
            Some(chart) == self.chart.as_ref() || (self.chart.is_some() && chart.ends_with("zookeeper"))
        });
        let warning = "`helm uninstall` would delete the brokers";
        if is_alone {
            let command = kubectl.advice(&format!("delete secret --selector owner=helm,name={name}"));
            return vec![format!(
                "the Helm release {name} has only Kafka and ZooKeeper. Remove its record with {command}; {warning}"
            )];
        }
        vec![
            format!(
                "to take Kafka out of the Helm release {name}, first run {}",
                kubectl.advice(&format!(
                    "annotate --overwrite -f {manifests} helm.sh/resource-policy=keep"
                ))
            ),
            format!(
                "then disable Kafka in the chart, point the application at the same Service, and run `helm upgrade`. \
                 That also removes Kafka's ZooKeeper, which `revert` needs. Until then, {warning}"
            ),
        ]
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::containers::kubernetes::tests::platform;

    #[test]
    fn record_is_deleted_only_if_the_release_has_no_application() {
        let object = |chart: &str, name| {
            format!("---\n# Source: {chart}/templates/a.yaml\nkind: Set\nmetadata: {{name: {name}}}\n")
        };
        for (kafka, other, exported, command) in [
            ("kafka", "kafka/charts/zookeeper", 1, "delete secret"),
            ("shop/charts/kafka", "shop", 1, "annotate"),
            ("shop", "shop", 0, "annotate"),
        ] {
            let release = Release::parse("r", &(object(kafka, "a") + &object(other, "b")), "set/a").unwrap();
            assert_eq!(release.kafka_objects().count(), exported);
            assert!(
                release.instructions(&platform().kubectl, "m")[0].contains(command),
                "{kafka}"
            );
        }
    }
}
