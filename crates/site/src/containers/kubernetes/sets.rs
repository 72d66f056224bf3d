//! The definitions of the brokers' and the controllers' sets.

use itertools::Itertools;
use kraft_bridge_diagnostics::{Code, Finding};
use serde_json::{Value, json};

use super::hand_over::{OWN_TEMPLATE, own_template};
use super::object::{manifest, pick, pod_spec, reference, retain};
use super::state::{ANNOTATION, State};
use super::template::Base;
use super::{Role, StatefulSet};
use crate::containers::CONTROLLER_VOLUME;
use crate::containers::json::{items, push, text};

pub(super) const RETENTION: &str = "persistentVolumeClaimRetentionPolicy";
pub(super) const CONTROLLER_CLAIM: &str = "kraft-metadata";
/// The metadata of the first claim template, which is immutable. An annotation there makes the API server reject the
/// original definition, with which `kubectl apply` or `helm upgrade` would restart the brokers in ZooKeeper mode.
const CLAIM_METADATA: &str = "/spec/volumeClaimTemplates/0/metadata";
/// The immutable fields that a migration changes.
const IMMUTABLE: [&str; 2] = ["/spec/podManagementPolicy", CLAIM_METADATA];
const CONTROLLER_CLAIM_SIZE: &str = "5Gi";

impl StatefulSet {
    /// Returns the definition of a set in `state`. It keeps the fields of the `live` set that a migration ignores.
    pub(super) fn definition(
        &self,
        role: Role,
        state: &State,
        live: Option<&Value>,
    ) -> anyhow::Result<Value> {
        let mut set = match role {
            Role::Broker => self.restored(live),
            Role::Controller => self.controller_set(state, live),
        };
        if let Some(own) = own_template(live.unwrap_or(&Value::Null))? {
            set["metadata"]["annotations"][OWN_TEMPLATE] = own.to_string().into();
        }
        if role == Role::Broker
            && let Some(claim) = set.pointer_mut(CLAIM_METADATA)
        {
            claim["annotations"]["kraft-bridge/guard"] =
                "rejects the definition from before the migration".into();
        }
        let spec = &mut set["spec"];
        spec["template"]["spec"] = self.base(role, state, live).render(state);
        spec["template"]["metadata"]["annotations"][ANNOTATION] = serde_json::to_string(state)?.into();
        spec["updateStrategy"] = json!({"type": "OnDelete"});
        // With OrderedReady, one held pod would keep the following ones from being created.
        spec["podManagementPolicy"] = "Parallel".into();
        if let Some(policy) = spec.get_mut(RETENTION) {
            policy["whenDeleted"] = "Retain".into();
        }
        Ok(set)
    }

    /// Returns the pod of a set with its probes.
    pub(super) fn base(&self, role: Role, state: &State, live: Option<&Value>) -> Base {
        let mut base = match role {
            Role::Broker => self.broker_base(),
            Role::Controller => self.controller_base(state, live),
        };
        self.add_probes(role, state, &mut base.container);
        base
    }

    /// Returns the brokers' set with its original pods, but without automatic restarts.
    pub(super) fn restored(&self, live: Option<&Value>) -> Value {
        let mut set = with_immutable_fields(&manifest(live.unwrap_or(&self.original)), &self.original);
        for key in ["template", RETENTION] {
            if let Some(value) = self.original["spec"].get(key) {
                set["spec"][key] = value.clone();
            }
        }
        set["spec"]["updateStrategy"] = json!({"type": "OnDelete"});
        set
    }

    /// Returns the controllers' headless Service. Voters must resolve each other before they are ready.
    pub(super) fn controller_service(&self) -> Value {
        let labels = self.labels("controller");
        json!({
            "apiVersion": "v1",
            "kind": "Service",
            "metadata": {"name": self.set_name(Role::Controller), "labels": labels},
            "spec": {"clusterIP": "None", "publishNotReadyAddresses": true, "selector": labels},
        })
    }

    /// Returns the pod of a controller, without its own claim.
    pub(super) fn claimless_base(&self) -> Base {
        let mut base = self.lone_base();
        let claims = self.claim_templates();
        retain(&mut base.container["volumeMounts"], |mount| {
            !claims.contains(&text(&mount["name"]))
        });
        push(
            &mut base.container["volumeMounts"],
            json!({"name": CONTROLLER_CLAIM, "mountPath": CONTROLLER_VOLUME}),
        );
        base
    }

    fn controller_set(&self, state: &State, live: Option<&Value>) -> Value {
        let (name, labels) = (self.set_name(Role::Controller), self.labels("controller"));
        let mut claim = pick(
            &self.original["spec"]["volumeClaimTemplates"][0]["spec"],
            &["storageClassName"],
        );
        claim["accessModes"] = json!(["ReadWriteOnce"]);
        claim["resources"] = json!({"requests": {"storage": CONTROLLER_CLAIM_SIZE}});
        let new = json!({
            "apiVersion": "apps/v1",
            "kind": "StatefulSet",
            "metadata": {"name": name, "labels": labels},
            "spec": {
                "serviceName": name,
                "selector": {"matchLabels": labels},
                "template": {"metadata": {"labels": labels}},
                "volumeClaimTemplates": [{"metadata": {"name": CONTROLLER_CLAIM}, "spec": claim}],
            },
        });
        let mut set = live.map_or(new, manifest);
        set["spec"]["replicas"] = state.pods.len().into();
        set
    }

    fn controller_base(&self, state: &State, live: Option<&Value>) -> Base {
        let mut base = self.claimless_base();
        // The operator can give the controllers fewer resources than the brokers.
        if let Some(live) = live {
            base.container["resources"] = pod_spec(live)["containers"][0]["resources"].clone();
        }
        // A new volume belongs to root.
        let group = &mut base.spec["securityContext"]["fsGroup"];
        if group.is_null() {
            *group = state.pods.values().next().map(|pod| pod.user.gid).into();
        }
        let apart = ["kubernetes.io/hostname", "topology.kubernetes.io/zone"].map(|key| {
            let term =
                json!({"topologyKey": key, "labelSelector": {"matchLabels": self.labels("controller")}});
            json!({"weight": 100, "podAffinityTerm": term})
        });
        base.spec["affinity"]["podAntiAffinity"] =
            json!({"preferredDuringSchedulingIgnoredDuringExecution": apart});
        base
    }

    /// Adds TCP probes. Other kinds depend on the old image's tools.
    fn add_probes(&self, role: Role, state: &State, container: &mut Value) {
        let port = state
            .pods
            .values()
            .map(|pod| pod.port)
            .all_equal_value()
            .ok()
            .flatten();
        let default = port.map(|port| json!({"tcpSocket": {"port": port}, "periodSeconds": 5}));
        let original = |kind: &str| {
            self.original_container()
                .get(kind)
                .filter(|_| role == Role::Broker)
        };
        let portable = |kind: &str| {
            original(kind)
                .filter(|probe| probe["tcpSocket"].is_object())
                .cloned()
        };
        if let Some(probe) = portable("readinessProbe").or_else(|| default.clone()) {
            container["readinessProbe"] = probe;
        }
        // A liveness probe would kill a held pod.
        if state.is_finished
            && original("livenessProbe").is_some()
            && let Some(probe) = portable("livenessProbe").or(default)
        {
            // A KRaft broker opens its ports only after log recovery, which gets a day.
            container["startupProbe"] =
                json!({"tcpSocket": probe["tcpSocket"], "periodSeconds": 5, "failureThreshold": 17_280});
            container["livenessProbe"] = probe;
        }
    }

    /// Reports the parts of the original pod that the new one lacks.
    pub(super) fn removed_parts(&self) -> Option<Finding> {
        let (old, base) = (self.original_container(), self.broker_base());
        let fields = ["readinessProbe", "livenessProbe", "startupProbe", "lifecycle"].into_iter();
        let fields = fields.filter(|&field| old[field].is_object() && old[field]["tcpSocket"].is_null());
        let inits = items(&pod_spec(&self.original)["initContainers"]);
        let inits = inits.filter(|init| !items(&base.spec["initContainers"]).contains(init));
        let inits = inits.map(|init| format!("init container {}", text(&init["name"])));
        let removed = fields.map(str::to_owned).chain(inits).join(", ");
        let problem = format!("the new pods do not keep these parts: {removed}");
        (!removed.is_empty()).then(|| Code::PodTemplateReduced.at(reference(&self.original), problem))
    }
}

/// Returns `set` with the immutable fields of `source`.
pub(super) fn with_immutable_fields(set: &Value, source: &Value) -> Value {
    let mut set = set.clone();
    for pointer in IMMUTABLE {
        if let (Some(field), Some(value)) = (set.pointer_mut(pointer), source.pointer(pointer)) {
            field.clone_from(value);
        }
    }
    set
}
