//! Compares the user that a broker's container reports with the one in its definition.

use kraft_bridge_diagnostics::{Code, Finding};
use serde::{Deserialize, Serialize};
use serde_json::Value;

use super::json::{strings, text};
use super::{Broker, User};

/// The user of a container according to its platform. Each part is `None` if the image decides it.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub(crate) struct DeclaredUser {
    /// The image that the container runs. With the same image, equal definitions result in equal ids.
    image: String,
    /// The entries of the definition that select the user and the groups.
    definition: Vec<Value>,
    is_non_root: bool,
    uid: Option<u32>,
    gid: Option<u32>,
    /// All supplementary groups.
    groups: Option<Vec<u32>>,
}

impl DeclaredUser {
    /// Reads the output of `docker inspect`. Returns `None` if the container starts as root, and may become any user.
    pub(super) fn of_container(image: &str, config: &Value, host_config: &Value) -> Option<DeclaredUser> {
        let (declared, added) = (&config["User"], &host_config["GroupAdd"]);
        let (user, group) = text(declared).split_once(':').unwrap_or((text(declared), ""));
        let groups: Option<Vec<u32>> = strings(added).map(|group| group.parse().ok()).collect();
        (!matches!(user, "" | "0" | "root")).then(|| DeclaredUser {
            image: image.to_owned(),
            definition: vec![declared.clone(), added.clone()],
            is_non_root: true,
            uid: user.parse().ok(),
            gid: group.parse().ok(),
            // Without a group, Docker adds the user's groups from the image.
            groups: groups.filter(|_| !group.is_empty()),
        })
    }

    /// Reads the specifications of a pod and of its `container`.
    pub(super) fn of_pod(spec: &Value, container: &Value) -> DeclaredUser {
        let contexts = [&container["securityContext"], &spec["securityContext"]];
        let field = |key: &str| {
            contexts
                .into_iter()
                .map(|context| &context[key])
                .find(|value| !value.is_null())
        };
        let id = |key: &str| u32::try_from(field(key)?.as_u64()?).ok();
        let uid = id("runAsUser").filter(|uid| *uid != 0);
        let is_non_root = uid.is_some() || field("runAsNonRoot").and_then(Value::as_bool) == Some(true);
        DeclaredUser {
            image: text(&container["image"]).to_owned(),
            definition: contexts.into_iter().cloned().collect(),
            is_non_root,
            uid,
            gid: id("runAsGroup").filter(|_| is_non_root),
            groups: None,
        }
    }

    fn permits(&self, user: &User) -> bool {
        let has_all = |groups: &Vec<u32>| user.supplementary_groups().all(|group| groups.contains(&group));
        !(self.is_non_root && user.uid == 0)
            && self.uid.is_none_or(|uid| uid == user.uid)
            && self.gid.is_none_or(|gid| gid == user.gid)
            && self.groups.as_ref().is_none_or(has_all)
    }
}

/// Returns a blocker for each broker whose ids contradict its definition, or those of a broker with an equal one.
pub(super) fn unconfirmed<'a>(brokers: impl Iterator<Item = &'a Broker> + Clone) -> Vec<Finding> {
    let finding = |broker: &Broker| {
        let declared = broker.declared_user.as_ref()?;
        let cause = if declared.permits(&broker.user) {
            let mut peers = brokers
                .clone()
                .filter(|peer| peer.declared_user == broker.declared_user);
            let peer = peers.find(|peer| peer.user != broker.user)?;
            format!("{} has the same definition and reports other ids", peer.name)
        } else {
            "its definition specifies other ids".to_owned()
        };
        let (owner, groups) = (broker.user.owner(), &broker.user.groups);
        let problem = format!("it reports the user {owner} with the groups {groups:?}, but {cause}");
        Some(Code::UserNotConfirmed.at(&broker.name, problem))
    };
    brokers.clone().filter_map(finding).collect()
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    fn broker(declared_user: Option<DeclaredUser>, uid: u32, gid: u32, groups: &[u32]) -> Broker {
        Broker {
            user: User {
                uid,
                gid,
                groups: groups.to_vec(),
            },
            declared_user,
            ..Broker::default()
        }
    }

    #[test]
    fn reported_ids_must_match_the_definition() {
        for (declared, uid, gid, groups, is_confirmed) in [
            ("", 1001, 0, &[5][..], true),
            ("appuser", 1000, 1000, &[1000, 5], true),
            ("appuser", 0, 0, &[], false),
            ("1001", 1001, 0, &[0], true),
            ("1001", 1002, 0, &[], false),
            ("1001:7", 1001, 7, &[7, 4], true),
            ("1001:7", 1001, 0, &[], false),
            ("1001:7", 1001, 7, &[5], false),
        ] {
            let user =
                DeclaredUser::of_container("a", &json!({"User": declared}), &json!({"GroupAdd": ["4"]}));
            let findings = unconfirmed([broker(user, uid, gid, groups)].iter());
            assert_eq!(
                findings.is_empty(),
                is_confirmed,
                "{declared} {uid}:{gid} {groups:?}"
            );
        }
    }

    #[test]
    fn pods_with_one_definition_must_report_the_same_ids() {
        let spec = json!({"securityContext": {"runAsUser": 1}});
        let user = DeclaredUser::of_pod(&spec, &json!({"securityContext": {"runAsUser": 1001}}));
        let pod = |uid, groups| broker(Some(user.clone()), uid, 0, groups);

        assert_eq!(unconfirmed([pod(1001, &[4]), pod(1001, &[4])].iter()), []);
        assert_eq!(unconfirmed([pod(1001, &[4]), pod(1001, &[5])].iter()).len(), 2);
        assert_eq!(unconfirmed([pod(1, &[])].iter())[0].code, Code::UserNotConfirmed);
    }
}
