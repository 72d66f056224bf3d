//! Users, clients and addresses: their quotas, and the SCRAM credentials that share a user's znode.

use std::collections::{BTreeMap, BTreeSet};

use super::Planner;
use crate::legacy::paths::{quota_path, user_path};
use crate::legacy::{ConfigMap, QuotaEntity, QuotaName, ScramCredential, ScramMechanism, quotas, scram};
use crate::translate::project;
use crate::znode::Unit;

impl Planner<'_> {
    /// Each entity's znode whole: a write replaces quotas and credentials alike.
    ///
    /// One that has nothing left stays, empty, as below a user there may be clients.
    pub(super) fn clients(&mut self, entities: &BTreeSet<QuotaEntity>) -> Vec<Unit> {
        let (observed, wanted) = (self.observed, self.wanted.quotas());
        let credentials = &self.wanted.image.scram.0;
        let mut units = Vec::new();
        for entity in entities {
            let old = configs(entity, observed.quotas.get(entity), |key| {
                observed.scram.get(key).cloned()
            });
            let new = configs(entity, wanted.get(entity).copied(), |key| {
                credentials.get(key).map(project::credential)
            });
            // ZooKeeper has no fractions of some quotas, and so may hold all that it can.
            if old == new || (mutant!(KeepsLastQuotas) && new.is_empty()) {
                continue;
            }
            if let QuotaEntity::User(user) | QuotaEntity::UserClient(user, _) = entity {
                self.suppose_user(user);
            }
            let known = observed.quotas.contains_key(entity);
            let path = match quota_path(entity) {
                path if mutant!(WritesUnsanitizedNames) => path.replace("%20", " "),
                path => path,
            };
            let mut unit = self.configs(path, &new, known);
            // After a rollback, brokers would read the old values from an alias.
            for alias in observed.aliases.get(entity).into_iter().flatten() {
                unit.extend(self.configs(alias.clone(), &new, true));
            }
            units.push(unit);
        }
        units
    }

    /// A user's znode is there if anything is in it or below it.
    fn suppose_user(&mut self, user: &QuotaName) {
        let observed = self.observed;
        let first_client = QuotaEntity::UserClient(user.clone(), QuotaName::Default);
        let mut from_first = observed.quotas.range(first_client..);
        let next = from_first.next().map(|(entity, _)| entity);
        if matches!(next, Some(QuotaEntity::UserClient(of, _)) if of == user) {
            self.suppose(&format!("{}/clients", user_path(user)));
        }
        let has_credential = |name: &String| {
            let mut mechanisms = ScramMechanism::ALL.iter();
            mechanisms.any(|mechanism| observed.scram.contains_key(&(name.clone(), *mechanism)))
        };
        let has_quotas = observed.quotas.contains_key(&QuotaEntity::User(user.clone()));
        if has_quotas || matches!(user, QuotaName::Named(name) if has_credential(name)) {
            self.suppose(&user_path(user));
        }
    }
}

/// What an entity's znode holds, credentials by user and mechanism.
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
