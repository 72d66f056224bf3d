//! Listeners that lose their authentication or encryption.

use kraft_bridge_config::{
    KafkaConfig, Properties, ProtectedListener, Protection, inter_broker_name, legacy_listeners,
};
use kraft_bridge_diagnostics::Code;
use kraft_bridge_migration::config::ZkBrokerConfig;

use super::FileFindings;

pub(super) fn check(config: &KafkaConfig, old: Option<&ZkBrokerConfig>, findings: &mut FileFindings) {
    let (controller_listeners, broker_listeners): (Vec<_>, Vec<_>) = config
        .protected_listeners()
        .into_iter()
        .partition(|listener| config.listeners.is_controller_listener(&listener.name));
    let Some((old, before)) = old.and_then(|old| Some((old, legacy_listeners(&old.properties)?))) else {
        return broker_listeners
            .iter()
            .for_each(|listener| check_against_name(listener, findings));
    };
    for listener in &broker_listeners {
        if let Some(lost) = lost(predecessors(listener, &before), listener.protection) {
            let problem = format!(
                "listener {} on port {} has no {lost}, unlike in {}",
                listener.name,
                listener.port,
                old.path.display()
            );
            findings.add(Code::ListenerSecurityWeakened, problem);
        }
    }
    for listener in &controller_listeners {
        if let Some(lost) = lost(&before, listener.protection) {
            findings.add(
                Code::ControllerListenerUnprotected,
                format!(
                    "controller listener {} has no {lost}, unlike every listener of the old broker",
                    listener.name
                ),
            );
        }
    }
    let was = inter_broker(&old.properties, &before);
    if let Some(now) = inter_broker(&config.properties, &broker_listeners)
        && was.is_some_and(|was| was.name != now.name)
        && let Some(lost) = lost(was, now.protection)
    {
        let problem = format!(
            "brokers would replicate over listener {}, without the {lost} that they had",
            now.name
        );
        let finding = Code::ListenerSecurityWeakened.at(&findings.path, problem);
        findings.all.push(finding.with_advice(
            "replication is less secure than before",
            "set inter.broker.listener.name or security.inter.broker.protocol as in the old configuration",
        ));
    }
}

/// Checks a listener whose old protocol is not known, but is implied by a name such as `SASL_SSL`.
fn check_against_name(listener: &ProtectedListener, findings: &mut FileFindings) {
    let implied = Protection::implied_by_name(&listener.name).map(|protection| ProtectedListener {
        protection,
        ..listener.clone()
    });
    if let Some(lost) = lost(&implied, listener.protection) {
        let problem = format!(
            "listener {} has no {lost}, although its name implies it",
            listener.name
        );
        findings.add(Code::ListenerSecurityWeakened, problem);
    }
}

/// Returns the old listeners that a new one replaces: the one with its name, else with its port, else all of
/// them.
fn predecessors<'a>(new: &ProtectedListener, old: &'a [ProtectedListener]) -> &'a [ProtectedListener] {
    let by_name = old.iter().find(|old| old.name == new.name);
    let same = by_name.or_else(|| old.iter().find(|old| old.port == new.port));
    same.map_or(old, std::slice::from_ref)
}

/// Returns the protection that all old listeners have and the new one does not; `None` if there is none.
fn lost<'a>(old: impl IntoIterator<Item = &'a ProtectedListener>, new: Protection) -> Option<&'static str> {
    let old = old.into_iter().map(|listener| listener.protection);
    let common = old.reduce(|a, b| Protection {
        encrypts: a.encrypts && b.encrypts,
        authenticates: a.authenticates && b.authenticates,
    })?;
    match (
        common.authenticates && !new.authenticates,
        common.encrypts && !new.encrypts,
    ) {
        (true, true) => Some("authentication or encryption"),
        (true, false) => Some("authentication"),
        (false, true) => Some("encryption"),
        (false, false) => None,
    }
}

fn inter_broker<'a>(file: &Properties, listeners: &'a [ProtectedListener]) -> Option<&'a ProtectedListener> {
    let name = inter_broker_name(file);
    listeners
        .iter()
        .find(|listener| listener.name.eq_ignore_ascii_case(&name))
}
