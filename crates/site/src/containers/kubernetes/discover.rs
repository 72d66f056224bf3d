//! Finds the set, the brokers' containers and the controllers' addresses.

use std::collections::BTreeMap;
use std::path::PathBuf;

use anyhow::{Context, bail};
use base64::prelude::{BASE64_STANDARD, Engine};
use itertools::Itertools;
use kraft_bridge_protocol::NodeId;
use kraft_bridge_protocol::endpoint::Endpoint;
use serde_json::Value;

use super::kubectl::Kubectl;
use super::object::{is_placement_variable, name, named, placement, pod_spec, reference};
use super::pods::is_running;
use super::state::{Assignment, State};
use super::template::FILES_VOLUME;
use super::{Role, StatefulSet};
use crate::containers::json::{entries, items, text};
use crate::containers::template::is_recorded;
use crate::containers::users::DeclaredUser;
use crate::containers::variables::{Variables, exported};
use crate::containers::workload::FIND_KAFKA;
use crate::containers::{Broker, Candidate};
use crate::process::concurrently;

impl StatefulSet {
    /// Reads a set, by default in kubectl's current context and namespace.
    ///
    /// # Errors
    ///
    /// Fails if the set does not exist, or if none of its containers runs Kafka.
    pub fn open(name: &str, namespace: Option<&str>, context: Option<&str>) -> anyhow::Result<StatefulSet> {
        let mut kubectl = Kubectl {
            context: context.unwrap_or_default().to_owned(),
            namespace: namespace.unwrap_or_default().to_owned(),
        };
        if context.is_none() {
            kubectl.context = kubectl.run(&["config", "view", "-o=jsonpath={.current-context}"])?;
        }
        let original = kubectl.get(&format!("statefulset/{name}"))?.with_context(|| {
            let list = kubectl.advice("get statefulsets");
            format!("statefulset/{name} does not exist; check --namespace and --context, and see {list}")
        })?;
        kubectl.namespace = text(&original["metadata"]["namespace"]).to_owned();
        let mut set = StatefulSet {
            kubectl,
            original,
            service: None,
            container: String::new(),
        };
        set.service = set.governing_service()?;
        set.container = set.find_container()?;
        Ok(set)
    }

    /// Reads the original definitions again, unless this plan has changed them.
    ///
    /// # Errors
    ///
    /// As for [`StatefulSet::open`].
    pub fn refresh(&mut self) -> anyhow::Result<()> {
        let snapshot = self.snapshot(Role::Broker)?;
        if snapshot.set.is_some()
            && !snapshot.is_handed_over()
            && snapshot.state()? == State::of(&self.original["spec"]["template"])?
        {
            let Kubectl { context, namespace } = &self.kubectl;
            *self = StatefulSet::open(name(&self.original), Some(namespace), Some(context))?;
        }
        Ok(())
    }

    fn find_container(&self) -> anyhow::Result<String> {
        let containers = &pod_spec(&self.original)["containers"];
        if items(containers).count() == 1 || State::of(&self.original["spec"]["template"])?.is_some() {
            return Ok(text(&containers[0]["name"]).to_owned());
        }
        let script = format!("{FIND_KAFKA}; [ $kafka ] || {{ echo 'no Kafka process' >&2; exit 1; }}");
        let mut errors = String::new();
        for pod in self.snapshot(Role::Broker)?.pods {
            for container in items(containers).map(|container| text(&container["name"])) {
                let exec = self.kubectl.exec(name(&pod), container, &[]);
                match exec.run(&["sh", "-c", &script]) {
                    Ok(_) => return Ok(container.to_owned()),
                    Err(error) => errors += &format!("\n{}, {container}: {error:#}", name(&pod)),
                }
            }
        }
        bail!(
            "no container of {} runs Kafka; start the brokers{errors}",
            reference(&self.original)
        )
    }

    pub(super) fn running_brokers(&self) -> anyhow::Result<Vec<Candidate>> {
        let (variables, values) = (self.variables()?, self.declared_values()?);
        let mounts = items(&self.original_container()["volumeMounts"]);
        let lasting =
            mounts.filter(|mount| mount["name"] != FILES_VOLUME && !self.is_ephemeral(text(&mount["name"])));
        let volumes: Vec<PathBuf> = lasting.map(|mount| text(&mount["mountPath"]).into()).collect();
        let is_users_template = State::of(&self.original["spec"]["template"])?.is_none();
        let mut candidates = Vec::new();
        for pod in self.snapshot(Role::Broker)?.pods {
            let container = self.active_container(&pod)?;
            if is_running(&pod, &container) {
                let assignment = Assignment::of(&pod)?;
                candidates.push(Candidate {
                    name: name(&pod).to_owned(),
                    image: text(&named(&pod["spec"]["containers"], &container)["image"]).to_owned(),
                    exec: self.kubectl.exec(name(&pod), &container, &[]),
                    user: Some(DeclaredUser::of_pod(
                        &pod["spec"],
                        named(&pod["spec"]["containers"], &container),
                    )),
                    is_rolled_back: is_users_template
                        && assignment.as_ref().is_some_and(|own| own.is_original),
                    variables: match assignment {
                        Some(own) => self.assigned_variables(own)?,
                        None => variables.clone(),
                    },
                    values: values.clone(),
                    volumes: volumes.clone(),
                    anonymous_volumes: Vec::new(),
                    has_host_network: false,
                    placement: placement(&pod),
                });
            }
        }
        Ok(candidates)
    }

    /// Returns the names of a managed pod's variables, including those that the operator has added to its Secret.
    fn assigned_variables(&self, own: Assignment) -> anyhow::Result<Vec<String>> {
        let secret = self
            .kubectl
            .get(&format!("secret/{}", own.secret))?
            .unwrap_or_default();
        let script = BASE64_STANDARD.decode(text(&secret["data"]["environment"]))?;
        Ok([own.variables, exported(&String::from_utf8_lossy(&script))].concat())
    }

    /// Returns the names of the variables that the original template sets, except those that stay in the template.
    pub(super) fn variables(&self) -> anyhow::Result<Vec<String>> {
        let container = self.original_container();
        let mut names: Vec<String> = items(&container["env"])
            .filter(|it| !is_placement_variable(it))
            .map(|it| text(&it["name"]).to_owned())
            .collect();
        for source in items(&container["envFrom"]) {
            let reference = match source["secretRef"]["name"].as_str() {
                Some(name) => format!("secret/{name}"),
                None => format!("configmap/{}", text(&source["configMapRef"]["name"])),
            };
            let object: Value = self.kubectl.get(&reference)?.unwrap_or_default();
            names
                .extend(entries(&object["data"]).map(|(key, _)| format!("{}{key}", text(&source["prefix"]))));
        }
        Ok(names)
    }

    /// Returns the values in the original template that can confirm a broker's report.
    fn declared_values(&self) -> anyhow::Result<Variables> {
        let (container, mut values) = (self.original_container(), Variables::new());
        for source in items(&container["envFrom"]) {
            let data = self
                .data(&source["secretRef"], &source["configMapRef"])?
                .into_iter();
            values.extend(data.map(|(key, value)| (format!("{}{key}", text(&source["prefix"])), value)));
        }
        for variable in items(&container["env"]).filter(|variable| is_recorded(text(&variable["name"]))) {
            let [secret, map] = ["secretKeyRef", "configMapKeyRef"].map(|kind| &variable["valueFrom"][kind]);
            let key = secret["key"].as_str().unwrap_or(text(&map["key"]));
            let value = self.data(secret, map)?.remove(key);
            values.insert(
                text(&variable["name"]).to_owned(),
                value.unwrap_or_else(|| text(&variable["value"]).to_owned()),
            );
        }
        Ok(values)
    }

    /// Returns the entries of the Secret or the ConfigMap in one of two references. It is empty if both are null.
    fn data(&self, secret: &Value, map: &Value) -> anyhow::Result<Variables> {
        let reference = match (secret["name"].as_str(), map["name"].as_str()) {
            (Some(name), _) => format!("secret/{name}"),
            (_, Some(name)) => format!("configmap/{name}"),
            _ => return Ok(Variables::new()),
        };
        let object = self.kubectl.get(&reference)?.unwrap_or_default();
        let decode = |value: &Value| {
            if secret.is_null() {
                return Some(text(value).to_owned());
            }
            String::from_utf8(BASE64_STANDARD.decode(text(value)).ok()?).ok()
        };
        Ok(entries(&object["data"])
            .filter_map(|(key, value)| Some((key.clone(), decode(value)?)))
            .collect())
    }

    pub(super) fn endpoints(
        &self,
        ids: &[NodeId],
        port: u16,
        brokers: &BTreeMap<NodeId, Broker>,
    ) -> anyhow::Result<BTreeMap<NodeId, Endpoint>> {
        let (domain, set) = (self.domain(brokers.len())?, self.set_name(Role::Controller));
        let mut ordinal = 0;
        let mut endpoints = BTreeMap::new();
        for &id in ids {
            let host = if let Some(broker) = brokers.get(&id) {
                format!(
                    "{}.{}.{domain}",
                    broker.name,
                    text(&self.original["spec"]["serviceName"])
                )
            } else {
                ordinal += 1;
                format!("{set}-{}.{set}.{domain}", ordinal - 1)
            };
            endpoints.insert(id, Endpoint { host, port });
        }
        Ok(endpoints)
    }

    /// Returns the domain of the namespace's Services, such as `default.svc.cluster.local`.
    fn domain(&self, broker_count: usize) -> anyhow::Result<String> {
        let running = self.running_brokers()?;
        let files = concurrently(&running, |broker| broker.exec.run(&["cat", "/etc/resolv.conf"]));
        // A pod may have ended since it was listed.
        let files = files.into_iter().flatten().collect_vec();
        agreed_domain(&self.kubectl.namespace, &files, broker_count).with_context(|| {
            format!(
                "the pods of {} cannot resolve the names of pods; set their dnsPolicy to ClusterFirstWithHostNet",
                reference(&self.original)
            )
        })
    }
}

/// Returns the domain in the brokers' `resolv.conf` files if it is Kubernetes' default, or if there are several
/// brokers and all report it. Otherwise returns a name that a pod's search list completes, so a rollback also works
/// without brokers. Returns `None` if there are files, but none has a domain.
fn agreed_domain(namespace: &str, files: &[String], broker_count: usize) -> Option<String> {
    let prefix = format!("{namespace}.svc.");
    let domains = files.iter().map(|file| {
        let domain = file.split_whitespace().find(|word| word.starts_with(&prefix))?;
        Some(domain.trim_end_matches('.'))
    });
    let is_confirmed =
        |domain: &str| files.len() >= broker_count.max(2) || domain == format!("{prefix}cluster.local");
    match domains.dedup().exactly_one() {
        Ok(None) => None,
        Ok(Some(domain)) if is_confirmed(domain) => Some(domain.to_owned()),
        _ => Some(format!("{namespace}.svc")),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn domain_needs_the_agreement_of_all_brokers() {
        for (domains, broker_count, expected) in [
            (&["a.example", "a.example"][..], 2, "n.svc.a.example"),
            (&["cluster.local"], 1, "n.svc.cluster.local"),
            (&["cluster.local", "a.example"], 2, "n.svc"),
            (&["a.example", "a.example"], 3, "n.svc"),
            (&["a.example"], 1, "n.svc"),
            (&[], 3, "n.svc"),
        ] {
            let files = domains
                .iter()
                .map(|domain| format!("search n.svc.{domain}"))
                .collect_vec();
            assert_eq!(agreed_domain("n", &files, broker_count).unwrap(), expected);
        }
        assert_eq!(agreed_domain("n", &["search a.example".to_owned()], 1), None);
    }
}
