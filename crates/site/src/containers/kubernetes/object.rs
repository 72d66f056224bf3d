//! Accessors for Kubernetes objects. The objects stay JSON, so that fields of any release are preserved.

use kraft_bridge_node::kafka::variables::is_exportable;
use serde_json::Value;

use crate::containers::json::{entries, items, remove, text};

pub(super) fn name(object: &Value) -> &str {
    text(&object["metadata"]["name"])
}

/// Returns the name under which kubectl finds an object, such as `statefulset/kafka`.
pub(super) fn reference(object: &Value) -> String {
    format!("{}/{}", text(&object["kind"]).to_lowercase(), name(object))
}

/// Returns the element of a list with this `name`, or null.
pub(super) fn named<'a>(list: &'a Value, name: &str) -> &'a Value {
    items(list)
        .find(|item| item["name"] == name)
        .unwrap_or(&Value::Null)
}

pub(super) fn pod_spec(set: &Value) -> &Value {
    &set["spec"]["template"]["spec"]
}

pub(super) fn is_terminating(object: &Value) -> bool {
    !object["metadata"]["deletionTimestamp"].is_null()
}

/// Returns true if the StatefulSet controller has acted on the set's current definition.
pub(super) fn is_observed(set: &Value) -> bool {
    set["status"]["observedGeneration"] == set["metadata"]["generation"]
}

pub(super) fn retain(list: &mut Value, keep: impl Fn(&Value) -> bool) {
    *list = items(list).filter(|item| keep(item)).cloned().collect();
}

/// Returns a copy of a map with only these `keys`.
pub(super) fn pick(map: &Value, keys: &[&str]) -> Value {
    let kept = entries(map).filter(|(key, _)| keys.contains(&key.as_str()));
    kept.map(|(key, value)| (key.clone(), value.clone())).collect()
}

/// Returns an object without the fields that the API server assigns.
pub(super) fn manifest(object: &Value) -> Value {
    let mut manifest = object.clone();
    remove(&mut manifest, &["status"]);
    manifest["metadata"] = pick(&object["metadata"], &["name", "namespace", "labels"]);
    for (key, value) in entries(&object["metadata"]["annotations"]) {
        if key != "kubectl.kubernetes.io/last-applied-configuration" {
            manifest["metadata"]["annotations"][key] = value.clone();
        }
    }
    if object["kind"] == "Service" && object["spec"]["clusterIP"] != "None" {
        remove(&mut manifest["spec"], &["clusterIP", "clusterIPs"]);
    }
    manifest
}

/// Returns an object as its owner would write it: without the API server's defaults, and without Helm's marks.
pub(super) fn readable(object: &Value) -> Value {
    let mut object = manifest(object);
    let metadata = &mut object["metadata"];
    remove(
        &mut metadata["labels"],
        &["app.kubernetes.io/managed-by", "helm.sh/chart", "heritage"],
    );
    remove(
        &mut metadata["annotations"],
        &[
            "meta.helm.sh/release-name",
            "meta.helm.sh/release-namespace",
            "deployment.kubernetes.io/revision",
        ],
    );
    remove_defaults(metadata);
    if matches!(text(&object["kind"]), "StatefulSet" | "Deployment" | "Service") {
        remove_defaults(&mut object["spec"]);
    }
    object
}

fn remove_defaults(value: &mut Value) {
    value
        .as_array_mut()
        .into_iter()
        .flatten()
        .for_each(remove_defaults);
    if let Some(map) = value.as_object_mut() {
        map.values_mut().for_each(remove_defaults);
        map.retain(|key, value| !value.is_null() && !DEFAULTS.contains(&(key, &value.to_string())));
    }
}

/// The fields that the API server adds, with their values in JSON.
#[rustfmt::skip]
const DEFAULTS: [(&str, &str); 13] = [
    ("annotations", "{}"), ("labels", "{}"), ("resources", "{}"), ("defaultMode", "420"), ("dnsPolicy", r#""ClusterFirst""#),
    ("internalTrafficPolicy", r#""Cluster""#), ("revisionHistoryLimit", "10"), ("schedulerName", r#""default-scheduler""#),
    ("sessionAffinity", r#""None""#), ("status", r#"{"phase":"Pending"}"#), ("successThreshold", "1"),
    ("terminationMessagePath", r#""/dev/termination-log""#), ("terminationMessagePolicy", r#""File""#),
];

/// Returns true if a label selector matches `labels`.
pub(super) fn selects(selector: &Value, labels: &Value) -> bool {
    let holds = |expression: &Value| {
        let label = &labels[text(&expression["key"])];
        let is_listed = items(&expression["values"]).any(|value| value == label);
        match text(&expression["operator"]) {
            "In" => is_listed,
            "NotIn" => !is_listed,
            "Exists" => !label.is_null(),
            _ => label.is_null(),
        }
    };
    entries(&selector["matchLabels"]).all(|(key, value)| labels[key] == *value)
        && items(&selector["matchExpressions"]).all(holds)
}

pub(super) fn mentions_zookeeper(value: &Value) -> bool {
    let content = value.to_string().to_lowercase();
    ["zookeeper", ":2181", " 2181"]
        .iter()
        .any(|word| content.contains(word))
}

/// The downward API's fields that change when a pod moves, each with the JSON pointer to a value.
#[rustfmt::skip]
const PLACEMENT_FIELDS: [(&str, &str); 6] = [
    ("spec.nodeName", "/spec/nodeName"),
    ("status.hostIP", "/status/hostIP"),
    ("status.hostIPs", "/status/hostIPs/1/ip"),
    ("status.podIP", "/status/podIP"),
    ("status.podIPs", "/status/podIPs/1/ip"),
    ("metadata.labels['topology.kubernetes.io/zone']", "/metadata/labels/topology.kubernetes.io~1zone"),
];

/// Returns true if an entry of `env` gets another value when the pod moves.
pub(super) fn is_placement_variable(variable: &Value) -> bool {
    let path = &variable["valueFrom"]["fieldRef"]["fieldPath"];
    PLACEMENT_FIELDS.iter().any(|(field, _)| path == field)
}

/// Returns those of [`PLACEMENT_FIELDS`] that a pod reads, with their values. An init container may pass them on.
pub(super) fn placement(pod: &Value) -> Vec<(&'static str, String)> {
    let spec = pod["spec"].to_string();
    // With the name of its node, a pod can get that node's address from the API server.
    let can_look_up = |field: &str| field.starts_with("status.hostIP") && spec.contains("spec.nodeName");
    let used = PLACEMENT_FIELDS
        .into_iter()
        .filter(|(field, _)| spec.contains(field) || can_look_up(field));
    used.filter_map(|(field, pointer)| Some((field, pod.pointer(pointer)?.as_str()?.to_owned())))
        .collect()
}

/// Returns the entries of a `container`'s `env` that describe its host, each with the value that it has in `pod`.
pub(super) fn host_variables(container: &Value, pod: &Value) -> Vec<(Value, String)> {
    let with_value = |variable: &Value| {
        let path = &variable["valueFrom"]["fieldRef"]["fieldPath"];
        // A trial has the pod's host, but not its address.
        let (_, pointer) = PLACEMENT_FIELDS
            .iter()
            .find(|(field, _)| path == field && !field.starts_with("status.podIP"))?;
        let value = pod.pointer(pointer)?.as_str().filter(|value| !value.is_empty())?;
        is_exportable(text(&variable["name"])).then(|| (variable.clone(), value.to_owned()))
    };
    items(&container["env"]).filter_map(with_value).collect()
}
