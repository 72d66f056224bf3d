//! The authorizer's class, and the access that its settings grant.

use itertools::Itertools;
use kraft_bridge_config::{AUTHORIZER_CLASS, super_users};
use kraft_bridge_metadata::authorizer::STANDARD_AUTHORIZER;
use kraft_bridge_migration::config::{ALLOW_EVERYONE, ZkBrokerConfig};
use kraft_bridge_migration::finding::{Code, Finding};
use kraft_bridge_migration::preflight::ZOOKEEPER_AUTHORIZERS;

use crate::check::context::{Context, Scope};
use crate::check::file::File;
use crate::controller_keys::SUPER_USERS;

/// Reports another authorizer, and access that all of `originals` grant and the file does not. `security` and
/// `connections` report access that is added.
pub(super) fn of_authorizer(
    file: &File<'_>,
    originals: &[&ZkBrokerConfig],
    context: &Context<'_>,
) -> Vec<Finding> {
    let Some(first) = originals.first() else {
        return Vec::new();
    };
    let mut findings = Vec::new();
    let mut add = |key, problem: String| findings.push(file.at(Code::SettingChanged, key, problem));
    let translated = |class| {
        if ZOOKEEPER_AUTHORIZERS.contains(&class) {
            STANDARD_AUTHORIZER
        } else {
            class
        }
    };
    let (was, now) = (
        first.authorizer.as_deref(),
        file.properties.non_empty(AUTHORIZER_CLASS),
    );
    let is_kept = if file.is_zookeeper_mode() {
        was.map(translated) == now.map(translated) && now != Some(STANDARD_AUTHORIZER)
    } else {
        was.map(translated) == now.map(translated)
    };
    // A hand-written file may add or remove the authorizer deliberately.
    if !is_kept && context.scope == Scope::Plan {
        let [was, now] = [was, now].map(|class| class.unwrap_or("no authorizer"));
        add(AUTHORIZER_CLASS, format!("{was} would become {now}"));
    }
    if was.is_none() || now.is_none() {
        return findings;
    }
    let options = originals.iter().map(|old| old.decision_options()).collect_vec();
    let kept = super_users(file.properties.get(SUPER_USERS).unwrap_or_default());
    let lost = options[0].super_users.difference(&kept);
    let lost = lost
        .filter(|user| options.iter().all(|old| old.super_users.contains(*user)))
        .join(";");
    if !lost.is_empty() {
        add(
            SUPER_USERS,
            format!("{SUPER_USERS} would no longer contain {lost}"),
        );
    }
    let allows = file.properties.flag(ALLOW_EVERYONE).is_ok_and(|allows| allows);
    if !allows && options.iter().all(|old| old.allow_everyone == Some(true)) {
        add(
            ALLOW_EVERYONE,
            format!("{ALLOW_EVERYONE}=true would become false"),
        );
    }
    findings
}
