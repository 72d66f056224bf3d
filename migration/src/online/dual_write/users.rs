//! Plans writes of user, client and IP quotas, and of the SCRAM credentials in user znodes.

use std::collections::{BTreeMap, BTreeSet};

use super::Planner;
use crate::legacy::paths::{quota_path, user_path};
use crate::legacy::{ConfigMap, QuotaEntity, QuotaName, ScramCredential, ScramMechanism, quotas, scram};
use crate::translate::project;
use crate::znode::ZkTransaction;

impl Planner<'_> {
    /// Rewrites each entity's whole znode, which contains both quotas and credentials.
    ///
    /// An entity without configs keeps an empty znode, because a user may have clients under it.
    pub(super) fn clients(&mut self, entities: &BTreeSet<QuotaEntity>) -> Vec<ZkTransaction> {
        let (observed, wanted) = (self.observed, self.wanted.quotas());
        let credentials = &self.wanted.image.scram;
        let mut txns = Vec::new();
        for entity in entities {
            let old = configs(entity, observed.quotas.get(entity), |key| {
                observed.scram.get(key).cloned()
            });
            let new = configs(entity, wanted.get(entity).copied(), |key| {
                credentials.get(key).map(project::credential)
            });
            // ZooKeeper stores some quotas as integers, so the encoded configs may be equal.
            if old == new || (mutant!(KeepsLastQuotas) && new.is_empty()) {
                continue;
            }
            if let QuotaEntity::User(user) | QuotaEntity::UserClient(user, _) = entity {
                self.assume_user(user);
            }
            let known = observed.quotas.contains_key(entity);
            let mut path = quota_path(entity);
            if mutant!(WritesUnsanitizedNames) {
                path = path.replace("%20", " ");
            }
            let mut txn = self.configs(path, &new, known);
            // After a rollback, brokers would read the old values from an alias.
            for alias in observed.aliases.get(entity).into_iter().flatten() {
                txn.extend(self.configs(alias.clone(), &new, true));
            }
            txns.push(txn);
        }
        txns
    }

    /// Assumes that a user's znode exists if it has configs or clients.
    fn assume_user(&mut self, user: &QuotaName) {
        let observed = self.observed;
        let first_client = QuotaEntity::UserClient(user.clone(), QuotaName::Default);
        let mut from_first = observed.quotas.range(first_client..);
        let next = from_first.next().map(|(entity, _)| entity);
        if matches!(next, Some(QuotaEntity::UserClient(owner, _)) if owner == user) {
            self.assume_present(&format!("{}/clients", user_path(user)));
        }
        let has_credential = |name: &String| {
            let mut mechanisms = ScramMechanism::ALL.iter();
            mechanisms.any(|mechanism| observed.scram.contains_key(&(name.clone(), *mechanism)))
        };
        let has_quotas = observed.quotas.contains_key(&QuotaEntity::User(user.clone()));
        if has_quotas || matches!(user, QuotaName::Named(name) if has_credential(name)) {
            self.assume_present(&user_path(user));
        }
    }
}

/// Returns the configs in an entity's znode. `credential` looks up by user and mechanism.
fn configs(
    entity: &QuotaEntity,
    quotas: Option<&BTreeMap<String, f64>>,
    credential: impl Fn(&(String, ScramMechanism)) -> Option<ScramCredential>,
) -> ConfigMap {
    let mut configs = quotas.map_or_else(ConfigMap::new, quotas::encode);
    if let QuotaEntity::User(QuotaName::Named(user)) = entity {
        for mechanism in ScramMechanism::ALL {
            if let Some(credential) = credential(&(user.clone(), *mechanism)) {
                configs.insert(scram::key(*mechanism).to_owned(), scram::encode(&credential));
            }
        }
    }
    configs
}
