//! The znodes of users, clients and IP addresses. Several of them can decode to one entity.
//!
//! The *canonical* path of an entity is the one that brokers expect. Any other spelling (`CN=a` for `CN%3Da`,
//! lower-case escapes, `+` for `%20`) is an *alias*. ZooKeeper-mode brokers treat an alias as follows:
//!
//! | alias in | holds | effect |
//! |---|---|---|
//! | user name | quotas, also those of the user's clients | none: brokers look quotas up by the escaped name |
//! | user name | SCRAM credentials | effective: brokers unescape the name |
//! | client id | quotas | effective: brokers unescape the name |
//!
//! If two effective znodes differ, each broker uses the one that it read last, so no value is the correct
//! one.
//!
//! Source: `UserConfigHandler`, `QuotaConfigHandler` and `ClientQuotaManager` of Kafka 3.9.

use std::collections::BTreeMap;

use kraft_bridge_diagnostics::{Code, Finding};

use super::decoder::put;
use super::finding_sink::FindingSink;
use super::paths::{quota_path, user_path};
use super::{LegacyCluster, QuotaEntity, QuotaName, ScramCredential, ScramMechanism, configs, quotas, scram};
use crate::znode::descendant_range;

/// The decoded znodes, by path. Keeps the quotas, credentials and aliases of a [`LegacyCluster`] up to date.
#[derive(Debug, Default)]
pub(super) struct EntityZnodes(BTreeMap<String, EntityZnode>);

/// The effective content of one znode.
#[derive(Debug)]
struct EntityZnode {
    entity: QuotaEntity,
    // Both are sorted by key. As maps they would take more than a kilobyte per user.
    quotas: Vec<(String, f64)>,
    credentials: Vec<(ScramMechanism, ScramCredential)>,
}

impl EntityZnodes {
    /// Decodes a znode of `entity`, replacing what was decoded at the same path before.
    pub(super) fn decode(
        &mut self,
        cluster: &mut LegacyCluster,
        entity: QuotaEntity,
        data: &[u8],
        sink: &mut FindingSink<'_>,
    ) {
        let path = sink.path().to_owned();
        let canonical = quota_path(&entity);
        let mut znode = EntityZnode::decode(entity.clone(), data, sink);
        let has_user_alias = has_user_alias(&entity, &path);
        if has_user_alias && !std::mem::take(&mut znode.quotas).is_empty() {
            let problem = format!(
                "brokers ignore the quotas of {entity} here because they look them up at {canonical}"
            );
            sink.add(Code::IgnoredQuota, problem);
        }
        if has_user_alias && matches!(entity, QuotaEntity::UserClient(..)) {
            return;
        }
        if path != canonical {
            if znode.has_content() && !matches!(entity, QuotaEntity::Ip(_)) {
                let problem =
                    format!("brokers apply this znode to {entity}, but Kafka's tools use {canonical}");
                sink.add(Code::NoncanonicalName, problem);
            }
            cluster
                .aliases
                .entry(entity.clone())
                .or_default()
                .insert(path.clone());
        }
        // A user's znode without data is only the parent of the user's clients.
        if data.is_empty() && path == canonical {
            self.0.remove(&path);
        } else {
            self.0.insert(path, znode);
        }
        self.resolve(cluster, &entity);
    }

    /// Removes the znode at `path` and all znodes below it.
    pub(super) fn remove(&mut self, cluster: &mut LegacyCluster, path: &str) {
        let below = self.0.range(descendant_range(path));
        let below: Vec<String> = below.map(|(path, _)| path.clone()).collect();
        for path in below.iter().map(String::as_str).chain([path]) {
            let Some(EntityZnode { entity, .. }) = self.0.remove(path) else {
                continue;
            };
            if let Some(aliases) = cluster.aliases.get_mut(&entity)
                && aliases.remove(path)
                && aliases.is_empty()
            {
                cluster.aliases.remove(&entity);
            }
            self.resolve(cluster, &entity);
        }
    }

    /// Returns a blocker for each alias whose values differ from those in the model.
    pub(super) fn conflicts(&self, cluster: &LegacyCluster) -> Vec<Finding> {
        let mut findings = Vec::new();
        for entity in cluster.aliases.keys() {
            let quotas = self.values(cluster, entity, |znode| &znode.quotas);
            findings.extend(conflicts(entity, "quotas", &quotas));
            let credentials = self.values(cluster, entity, |znode| &znode.credentials);
            findings.extend(conflicts(entity, "SCRAM credentials", &credentials));
        }
        findings
    }

    /// Updates the model's quotas and credentials of one entity.
    fn resolve(&self, cluster: &mut LegacyCluster, entity: &QuotaEntity) {
        let quotas = self.values(cluster, entity, |znode| &znode.quotas);
        let quotas = quotas.first().filter(|(_, first)| !first.is_empty());
        let quotas = quotas.map(|(_, first)| first.iter().cloned().collect());
        put(&mut cluster.quotas, entity.clone(), quotas);
        let QuotaEntity::User(QuotaName::Named(user)) = entity else {
            return;
        };
        let credentials = self.values(cluster, entity, |znode| &znode.credentials);
        let credentials = credentials.first().map_or(&[][..], |(_, first)| *first);
        for mechanism in ScramMechanism::ALL {
            let found = credentials.iter().find(|(other, _)| other == mechanism);
            let credential = found.map(|(_, credential)| credential.clone());
            put(&mut cluster.scram, (user.clone(), *mechanism), credential);
        }
    }

    /// Returns one kind of value from the canonical znode, then from each alias that has any, with the paths.
    fn values<T>(
        &self,
        cluster: &LegacyCluster,
        entity: &QuotaEntity,
        kind: fn(&EntityZnode) -> &[T],
    ) -> Vec<(&str, &[T])> {
        let lookup = |path: &String| {
            self.0
                .get_key_value(path)
                .map(|(path, znode)| (path.as_str(), kind(znode)))
        };
        let aliases = cluster
            .aliases
            .get(entity)
            .into_iter()
            .flatten()
            .filter_map(lookup);
        let canonical = lookup(&quota_path(entity)).into_iter();
        canonical
            .chain(aliases.filter(|(_, values)| !values.is_empty()))
            .collect()
    }
}

/// Returns the entries of a map, without spare capacity.
fn into_vec<K, V>(map: BTreeMap<K, V>) -> Vec<(K, V)> {
    let mut entries = Vec::with_capacity(map.len());
    entries.extend(map);
    entries
}

impl EntityZnode {
    /// Decodes a payload. A user's znode holds both quotas and SCRAM credentials.
    fn decode(entity: QuotaEntity, data: &[u8], sink: &mut FindingSink<'_>) -> EntityZnode {
        let configs = configs::decode(data, sink);
        let mut credentials = match entity {
            QuotaEntity::User(_) => scram::decode(&configs, sink),
            _ => BTreeMap::new(),
        };
        if entity == QuotaEntity::User(QuotaName::Default) && !std::mem::take(&mut credentials).is_empty() {
            let problem = "a SCRAM credential is set for the default user";
            sink.add(Code::DefaultUserScramCredential, problem);
        }
        EntityZnode {
            quotas: into_vec(quotas::decode(&entity, &configs, sink)),
            entity,
            credentials: into_vec(credentials),
        }
    }

    fn has_content(&self) -> bool {
        !self.quotas.is_empty() || !self.credentials.is_empty()
    }
}

/// Returns whether the user name in `path` is not in its canonical spelling.
fn has_user_alias(entity: &QuotaEntity, path: &str) -> bool {
    match entity {
        QuotaEntity::User(user) => path != user_path(user),
        QuotaEntity::UserClient(user, _) => !path.starts_with(&format!("{}/", user_path(user))),
        QuotaEntity::Client(_) | QuotaEntity::Ip(_) => false,
    }
}

/// Returns a blocker for each of `values` that differs from the first.
fn conflicts<T: PartialEq>(entity: &QuotaEntity, noun: &str, values: &[(&str, T)]) -> Vec<Finding> {
    let Some(((first_path, first), others)) = values.split_first() else {
        return Vec::new();
    };
    let conflict = |path: &str| {
        let problem =
            format!("this znode and {first_path} both decode to {entity}, but contain different {noun}");
        let impact = "with --accept, the values of the other znode are migrated";
        let fix = format!(
            "set the correct values at {}, then delete the other spelling with zookeeper-shell.sh",
            quota_path(entity)
        );
        Code::ConflictingZnodes.at(path, problem).with_advice(impact, fix)
    };
    let different = others.iter().filter(|(_, other)| other != first);
    different.map(|(path, _)| conflict(path)).collect()
}

#[cfg(test)]
mod tests {
    use kraft_bridge_diagnostics::Severity::{self, Blocker, Warning};

    use crate::legacy::{Decoder, LegacyCluster};
    use crate::znode::{Stat, Znode, ZnodeSink};

    const RATE_1: &str = r#"{"config":{"producer_byte_rate":"1"}}"#;
    const RATE_2: &str = r#"{"config":{"producer_byte_rate":"2"}}"#;
    const EMPTY: &str = r#"{"config":{}}"#;
    const ALIAS: (Severity, &str) = (Warning, "noncanonical-name");
    const CONFLICT: (Severity, &str) = (Blocker, "conflicting-znodes");

    fn decoder<'a>(znodes: impl Iterator<Item = &'a (&'a str, &'a str)>) -> Decoder {
        let mut decoder = Decoder::new();
        for (path, data) in znodes {
            let (path, data, stat) = (&format!("/config/{path}"), data.as_bytes(), Stat::default());
            decoder.znode(&Znode { path, data, stat }).unwrap();
        }
        decoder
    }

    /// Decodes znodes below `/config`, and checks that their order does not matter.
    fn decode(znodes: &[(&str, &str)]) -> (LegacyCluster, Vec<(Severity, &'static str)>) {
        let decoded = decoder(znodes.iter()).finish();
        assert_eq!(decoded, decoder(znodes.iter().rev()).finish());
        (
            decoded.0,
            decoded
                .1
                .iter()
                .map(|found| (found.severity, found.code.name()))
                .collect(),
        )
    }

    fn rates(cluster: &LegacyCluster) -> Vec<f64> {
        cluster
            .quotas
            .values()
            .flat_map(|quotas| quotas.values().copied())
            .collect()
    }

    fn scram(iterations: u32) -> String {
        let key = "AAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAA=";
        format!(
            r#"{{"config":{{"SCRAM-SHA-256":"salt=c2FsdA==,stored_key={key},server_key={key},iterations={iterations}"}}}}"#
        )
    }

    #[test]
    fn quotas_under_a_user_alias_are_ignored() {
        for (canonical, alias) in [
            ("users/CN%3Da", "users/CN=a"),
            ("users/CN%3Da", "users/CN%3da"),
            ("users/a%20b", "users/a+b"),
            ("users/a", "users/%61"),
            ("users/%3Cdefault%3E", "users/%3cdefault%3e"),
            ("users/CN%3Da/clients/c", "users/CN=a/clients/c"),
            ("users/CN%3Da/clients/<default>", "users/CN=a/clients/<default>"),
        ] {
            let (both, codes) = decode(&[(canonical, RATE_1), (alias, RATE_2)]);
            assert_eq!(
                (rates(&both), codes),
                (vec![1.0], vec![(Warning, "ignored-quota")]),
                "{alias}"
            );
            assert!(decode(&[(alias, RATE_2)]).0.quotas.is_empty(), "{alias}");
        }
    }

    #[test]
    fn client_alias_is_effective_and_blocks_if_it_differs() {
        for (canonical, alias) in [
            ("clients/a%20b", "clients/a+b"),
            ("clients/a%3Ab", "clients/a:b"),
            ("users/u/clients/a%3Ab", "users/u/clients/a%3ab"),
        ] {
            for (other, rate, codes) in [
                (None, vec![2.0], vec![ALIAS]),
                (Some(RATE_2), vec![2.0], vec![ALIAS]),
                (Some(RATE_1), vec![1.0], vec![ALIAS, CONFLICT]),
                (Some(EMPTY), vec![], vec![ALIAS, CONFLICT]),
            ] {
                let mut znodes = vec![(alias, RATE_2)];
                znodes.extend(other.map(|data| (canonical, data)));
                let (cluster, found) = decode(&znodes);
                assert_eq!((rates(&cluster), found), (rate, codes), "{znodes:?}");
            }
            let (cluster, found) = decode(&[(canonical, RATE_1), (alias, EMPTY)]);
            assert_eq!((rates(&cluster), found), (vec![1.0], vec![]));
        }
    }

    #[test]
    fn ip_alias_blocks_if_it_differs() {
        let rate = |rate: u8| format!(r#"{{"config":{{"connection_creation_rate":"{rate}"}}}}"#);
        let (cluster, codes) = decode(&[("ips/::1", &rate(1)), ("ips/%3A%3A1", &rate(2))]);
        assert_eq!((rates(&cluster), codes), (vec![1.0], vec![CONFLICT]));
    }

    #[test]
    fn default_entity_differs_from_an_entity_named_default() {
        let (cluster, codes) = decode(&[("clients/<default>", RATE_1), ("clients/%3Cdefault%3E", RATE_2)]);
        assert_eq!((rates(&cluster), codes), (vec![1.0, 2.0], vec![]));
    }

    #[test]
    fn credentials_under_a_user_alias_are_effective() {
        let check = |znodes: &[(&str, &str)], iterations: i32, codes: &[(Severity, &str)]| {
            let (cluster, found) = decode(znodes);
            let migrated: Vec<i32> = cluster
                .scram
                .values()
                .map(|credential| credential.iterations)
                .collect();
            assert_eq!(
                (&migrated[..], &found[..]),
                (&[iterations][..], codes),
                "{znodes:?}"
            );
        };
        let (canonical, alias) = ("users/CN%3Da", "users/CN=a");
        check(&[(alias, &scram(5000))], 5000, &[ALIAS]);
        check(&[(canonical, ""), (alias, &scram(5000))], 5000, &[ALIAS]);
        check(
            &[(canonical, &scram(4096)), (alias, &scram(5000))],
            4096,
            &[ALIAS, CONFLICT],
        );
        check(
            &[(canonical, &scram(4096)), (alias, RATE_1)],
            4096,
            &[(Warning, "ignored-quota")],
        );
    }

    #[test]
    fn deleting_one_spelling_leaves_the_other() {
        let znodes = [("clients/a%20b", RATE_1), ("clients/a+b", RATE_2)];
        for (deleted, remaining) in [(znodes[0], znodes[1]), (znodes[1], znodes[0])] {
            let mut both = decoder(znodes.iter());
            both.changed_findings();
            both.deleted(&format!("/config/{}", deleted.0)).unwrap();
            let expected = decoder([remaining].iter()).finish();
            assert_eq!(both.changed_findings().as_ref(), Some(&expected.1));
            assert_eq!(both.finish(), expected);
        }
    }

    #[test]
    fn other_spellings_of_ids_and_acl_types_replace_nothing() {
        let acl = |user: &str| {
            format!(
                r#"{{"version":1,"acls":[{{"principal":"User:{user}","permissionType":"Allow","operation":"All","host":"*"}}]}}"#
            )
        };
        let broker = |port: u16| format!(r#"{{"version":1,"host":"h","port":{port}}}"#);
        for (canonical, alias, first, second, code) in [
            (
                "/kafka-acl/Topic/t",
                "/kafka-acl/topic/t",
                acl("a"),
                acl("b"),
                "unknown-acl-resource-type",
            ),
            (
                "/brokers/ids/1",
                "/brokers/ids/01",
                broker(1),
                broker(2),
                "undecodable",
            ),
            (
                "/config/brokers/1",
                "/config/brokers/01",
                RATE_1.into(),
                RATE_2.into(),
                "invalid-broker-id",
            ),
            (
                "/consumers/g/offsets/t/1",
                "/consumers/g/offsets/t/01",
                "1".into(),
                "2".into(),
                "malformed-consumer-offset",
            ),
        ] {
            let mut decoder = Decoder::new();
            let stat = Stat::default();
            decoder
                .znode(&Znode {
                    path: canonical,
                    data: first.as_bytes(),
                    stat,
                })
                .unwrap();
            let expected = decoder.cluster().clone();
            decoder
                .znode(&Znode {
                    path: alias,
                    data: second.as_bytes(),
                    stat,
                })
                .unwrap();
            assert_eq!(decoder.cluster(), &expected, "{alias}");
            assert_eq!(decoder.findings()[0].code.name(), code);
            decoder.deleted(alias).unwrap();
            assert_eq!(decoder.cluster(), &expected, "{alias}");
        }
    }

    #[test]
    fn scram_iterations_below_the_minimum_warn() {
        let codes = |iterations| decode(&[("users/a", &scram(iterations))]).1;
        assert_eq!(codes(4095), [(Warning, "low-scram-iterations")]);
        assert_eq!(codes(4096), []);
    }

    #[test]
    fn scram_credential_of_the_default_user_warns() {
        let (_, codes) = decode(&[("users/<default>", &scram(4096))]);
        assert_eq!(codes, [(Warning, "default-user-scram-credential")]);
    }
}
