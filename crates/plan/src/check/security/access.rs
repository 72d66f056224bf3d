//! The authorizer's class, and the access that its settings grant.

use std::collections::BTreeSet;

use itertools::Itertools;
use kraft_bridge_config::keys::{AUTHORIZER_CLASS_NAME, SUPER_USERS};
use kraft_bridge_config::{Properties, super_users};
use kraft_bridge_diagnostics::{Code, Finding};
use kraft_bridge_metadata::authorizer::STANDARD_AUTHORIZER;
use kraft_bridge_migration::config::{ALLOW_EVERYONE, ZkBrokerConfig};
use kraft_bridge_migration::preflight::ZOOKEEPER_AUTHORIZERS;

use crate::check::context::{Context, Scope};
use crate::check::file::File;
use crate::check::settings::not_comparable;
use crate::running::is_opaque;

/// The access that an authorizer grants without an ACL.
pub(in crate::check) struct Access {
    pub(in crate::check) super_users: BTreeSet<String>,
    pub(super) allows_everyone: bool,
}

impl Access {
    /// Returns `None` if there is no authorizer.
    pub(in crate::check) fn new(file: &Properties) -> Option<Access> {
        file.non_empty(AUTHORIZER_CLASS_NAME).map(|_| Access {
            super_users: super_users(file.get(SUPER_USERS).unwrap_or_default()),
            allows_everyone: file.is_true(ALLOW_EVERYONE),
        })
    }

    /// Returns the access that both grant.
    fn common(self, other: &Access) -> Access {
        Access {
            super_users: &self.super_users & &other.super_users,
            allows_everyone: self.allows_everyone && other.allows_everyone,
        }
    }

    /// Returns the key and the description of each difference.
    fn changes(&self, new: &Access, ignored: &[String]) -> Vec<(&'static str, String)> {
        let mut changes = Vec::new();
        for (more, fewer, adverb) in [(self, new, "no longer"), (new, self, "also")] {
            let users = more.super_users.difference(&fewer.super_users);
            let users = users.filter(|user| !ignored.contains(user)).join(";");
            if !users.is_empty() {
                changes.push((
                    SUPER_USERS,
                    format!("{SUPER_USERS} would {adverb} contain {users}"),
                ));
            }
        }
        let (was, now) = (self.allows_everyone, new.allows_everyone);
        if was != now {
            changes.push((
                ALLOW_EVERYONE,
                format!("{ALLOW_EVERYONE}={was} would become {now}"),
            ));
        }
        changes
    }
}

/// Reports another authorizer, and access that all of `originals` grant and the file does not. `authorizer` and
/// `connections` report access that is added.
pub(in crate::check) fn of_authorizer(
    file: &File<'_>,
    originals: &[&ZkBrokerConfig],
    context: &Context<'_>,
) -> Vec<Finding> {
    // A hand-written file may add or remove the authorizer deliberately.
    let first = originals.first().filter(|_| context.scope == Scope::Plan);
    let mut findings = Vec::from_iter(first.and_then(|old| other_class(file, &old.properties)));
    let old = originals.iter().filter_map(|old| Access::new(&old.properties));
    if let (Some(old), Some(new)) = (old.reduce(|a, b| a.common(&b)), Access::new(&file.properties)) {
        let lost = old.changes(&new.common(&old), &[]).into_iter();
        findings.extend(lost.map(|(key, problem)| file.at(Code::SettingChanged, key, problem)));
    }
    findings
}

/// Reports another authorizer, and all access that is added or removed, except for the `ignored` super users.
pub(in crate::check) fn access_changes(
    file: &File<'_>,
    old: &Properties,
    ignored: &[String],
) -> Vec<Finding> {
    let mut findings = Vec::from_iter(other_class(file, old));
    let (Some(was), Some(now)) = (Access::new(old), Access::new(&file.properties)) else {
        return findings;
    };
    let mut changes = was.changes(&now, ignored);
    for key in [SUPER_USERS, ALLOW_EVERYONE] {
        let [was, now] = [old, &file.properties].map(|file| {
            let parts = file.get(key).unwrap_or_default().split(';');
            parts.filter(|part| is_opaque(part)).collect_vec()
        });
        if was != now {
            changes.retain(|(changed, _)| *changed != key);
            findings.push(not_comparable(file, key));
        }
    }
    let changes = changes.into_iter();
    findings.extend(changes.map(|(key, problem)| file.at(Code::SettingChanged, key, problem)));
    findings
}

fn other_class(file: &File<'_>, old: &Properties) -> Option<Finding> {
    let translated = |class| {
        if ZOOKEEPER_AUTHORIZERS.contains(&class) {
            STANDARD_AUTHORIZER
        } else {
            class
        }
    };
    let [was, now] =
        [old, &file.properties].map(|file| file.non_empty(AUTHORIZER_CLASS_NAME).unwrap_or("no authorizer"));
    let is_kept =
        translated(was) == translated(now) && !(file.is_zookeeper_mode() && now == STANDARD_AUTHORIZER);
    (!is_kept).then(|| {
        file.at(
            Code::SettingChanged,
            AUTHORIZER_CLASS_NAME,
            format!("{was} would become {now}"),
        )
    })
}
