//! Compares the permissions of kubectl's user with the documented Role.

use itertools::Itertools;
use kraft_bridge_diagnostics::{Code, Finding};
use serde_json::{Value, json};

use super::StatefulSet;
use crate::containers::json::{items, text};
use crate::containers::yaml;

const ROLE: &str = include_str!("../../../../../packaging/kubernetes/role.yaml");

impl StatefulSet {
    /// Reports the verbs and resources that the user lacks, such as `create jobs`.
    pub(super) fn missing_permissions(&self) -> anyhow::Result<Option<Finding>> {
        compare(&self.kubectl.namespace, |kind, spec| {
            let path = format!("/apis/authorization.k8s.io/v1/{}s", kind.to_lowercase());
            let request = json!({"apiVersion": "authorization.k8s.io/v1", "kind": kind, "spec": spec});
            self.kubectl.send(&["create", "--raw", &path], &request)
        })
    }
}

/// Compares the Role with the API server's responses, which `review` returns for a kind and a specification.
fn compare(
    namespace: &str,
    review: impl Fn(&str, Value) -> anyhow::Result<Value>,
) -> anyhow::Result<Option<Finding>> {
    let granted = review("SelfSubjectRulesReview", json!({"namespace": namespace}))?;
    let mut missing = Vec::new();
    for rule in items(&yaml::decode(ROLE)?["rules"]) {
        let group = text(&rule["apiGroups"][0]);
        for (path, verb) in items(&rule["resources"])
            .map(text)
            .cartesian_product(items(&rule["verbs"]).map(text))
        {
            let grants = |rule: &Value| {
                let has = |key: &str, wanted: &str| items(&rule[key]).any(|it| it == wanted || it == "*");
                has("apiGroups", group)
                    && has("resources", path)
                    && has("verbs", verb)
                    && rule["resourceNames"].is_null()
            };
            let (resource, subresource) = path.split_once('/').unwrap_or((path, ""));
            let access = json!({"resourceAttributes": {
                "namespace": namespace, "group": group, "resource": resource, "subresource": subresource, "verb": verb,
            }});
            // Not every authorizer lists its rules.
            if !items(&granted["status"]["resourceRules"]).any(grants)
                && review("SelfSubjectAccessReview", access)?["status"]["allowed"] != true
            {
                missing.push(format!("{verb} {path}"));
            }
        }
    }
    let problem = format!("kubectl's user cannot {}", missing.join(", "));
    Ok((!missing.is_empty())
        .then(|| Code::KubernetesPermissionMissing.at(format!("namespace/{namespace}"), problem)))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn permission_is_missing_unless_listed_or_allowed_on_request() {
        let rules = json!([
            {"apiGroups": ["", "apps", "policy"], "resources": ["*"], "verbs": ["*"]},
            {"apiGroups": ["batch"], "resources": ["jobs"], "verbs": ["*"], "resourceNames": ["other"]},
        ]);
        let finding = |denied: &str| {
            compare("default", |_, spec| {
                let is_allowed = spec["resourceAttributes"]["verb"] != denied;
                Ok(json!({"status": {"resourceRules": rules, "allowed": is_allowed}}))
            })
            .unwrap()
        };

        assert_eq!(
            finding("delete").unwrap().problem,
            "kubectl's user cannot delete jobs"
        );
        assert_eq!(finding("update"), None);
    }
}
