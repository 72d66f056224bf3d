//! Decides whether the clients that could use a listener before a restart can still use it.

use std::collections::BTreeMap;

use kraft_bridge_config::keystore::common_name::matches_host;
use kraft_bridge_diagnostics::{Code, Finding};
use kraft_bridge_migration::znode::rfc3339;
use kraft_bridge_network::client::{Handshake, Reach};
use kraft_bridge_network::tls::CertificateSummary;
use kraft_bridge_protocol::{NodeId, Timestamp};

use super::{Listener, Listeners};
use crate::{Expected, Origin, Verdict};

/// Compares the listeners of `brokers` before their stops with those after their starts, in every direction.
pub(crate) fn verdict(
    expected: Expected<'_>,
    brokers: &[NodeId],
    [before, after]: [&BTreeMap<NodeId, Listeners>; 2],
    now: Timestamp,
) -> Verdict {
    let mut verdict = Verdict::default();
    for id in brokers {
        let gap = |problem| vec![Code::ListenerNotChecked.at(format!("broker {id}"), problem)];
        let findings = match (before.get(id), after.get(id)) {
            (None, _) => gap("its listeners were not recorded before its stop"),
            (_, None) => gap("its registration could not be read"),
            // The comparison of the settings reports a listener that was added or removed.
            (Some(before), Some(after)) => {
                let compare = |(name, listener)| finding(*id, name, before.get(name)?, listener, now);
                after.iter().filter_map(compare).collect()
            }
        };
        verdict.add(expected.verdict(Origin::Check(format!("listeners of broker {id}")), findings));
    }
    verdict
}

/// Returns true if a handshake has ended earlier than before the stop, which waiting can change.
pub(super) fn has_failed_connection(
    before: &BTreeMap<NodeId, Listeners>,
    after: &BTreeMap<NodeId, Listeners>,
) -> bool {
    before.iter().any(|(id, listeners)| {
        listeners.iter().any(|(name, earlier)| {
            let current = after.get(id).and_then(|listeners| listeners.get(name));
            current.is_some_and(|current| current.handshake.reach < earlier.handshake.reach)
        })
    })
}

fn finding(
    id: NodeId,
    name: &String,
    before: &Listener,
    after: &Listener,
    now: Timestamp,
) -> Option<Finding> {
    let (key, address) = (format!("{name}/{id}"), &after.address);
    if let Some(change) = change(&before.handshake, &after.handshake, now) {
        // An operator may have replaced the key store since then, and the clients' trust stores with it.
        let (code, since) = if before.is_outdated {
            (
                Code::ListenerNotChecked,
                "the broker was already down; since an earlier restart",
            )
        } else {
            (Code::ListenerChanged, "since the restart")
        };
        return Some(code.at_key("listener", &key, format!("{since}, {address} {change}")));
    }
    let problem = before
        .handshake
        .problem
        .as_ref()
        .filter(|_| before.handshake.reach < Reach::Signed)?;
    Some(Code::ListenerNotChecked.at_key(
        "listener",
        &key,
        format!("before the stop, {} {problem}", before.address),
    ))
}

/// Describes a difference that can keep clients from connecting, as a predicate.
fn change(before: &Handshake, after: &Handshake, now: Timestamp) -> Option<String> {
    if after.reach < before.reach {
        return after.problem.clone();
    }
    let removed = before
        .mechanisms
        .iter()
        .find(|mechanism| !after.mechanisms.contains(mechanism));
    match removed {
        Some(mechanism) => Some(format!("no longer offers the SASL mechanism {mechanism}")),
        None if before.chain.is_empty() || before.chain == after.chain => None,
        None => chain_change(&before.chain, &after.chain, now),
    }
}

/// Describes why a client may reject another chain. A renewal by the same CA, for the same hosts, is no reason.
fn chain_change(
    before: &[CertificateSummary],
    after: &[CertificateSummary],
    now: Timestamp,
) -> Option<String> {
    let (Some(old), Some(new)) = (before.first(), after.first()) else {
        return Some("no longer uses TLS".to_owned());
    };
    let is_covered = |host: &&String| {
        new.hosts
            .iter()
            .any(|name| name == *host || matches_host(name, host))
    };
    let mut added = after.iter().filter(|certificate| !before.contains(certificate));
    let problem = if !has_same_anchor(before, after) {
        let [old, new] = [before, after].map(|chain| top(chain).map_or("", |top| &top.issuer));
        if old == new {
            format!("whose root is still named \"{new}\", but is not known to have the same key")
        } else {
            format!("whose root is \"{new}\" instead of \"{old}\"")
        }
    } else if let Some(host) = old.hosts.iter().find(|host| !is_covered(host)) {
        format!("that is not valid for {host}")
    } else if let Some(invalid) =
        added.find(|certificate| !(certificate.not_before..=certificate.not_after).contains(&now))
    {
        format!(
            "that is valid only from {} to {}",
            rfc3339(invalid.not_before),
            rfc3339(invalid.not_after)
        )
    } else if !new.is_for_servers {
        "whose extended key usage excludes servers".to_owned()
    } else {
        return None;
    };
    Some(format!("presents another certificate chain {problem}"))
}

/// Returns true if both chains are known to need the same entry in a trust store.
fn has_same_anchor(before: &[CertificateSummary], after: &[CertificateSummary]) -> bool {
    let (Some(old), Some(new)) = (top(before), top(after)) else {
        return false;
    };
    // A trust store has a self-signed leaf itself.
    if old.fingerprint == new.fingerprint || old.subject == old.issuer {
        return old.fingerprint == new.fingerprint;
    }
    let [old_root, new_root] = [before, after].map(|chain| issuer(chain, old).map(|root| &root.key));
    let is_same = |old: Option<&String>, new| old.zip(new).map(|(old, new)| old == new);
    let has_same_key =
        is_same(old_root, new_root).or(is_same(old.issuer_key.as_ref(), new.issuer_key.as_ref()));
    old.issuer == new.issuer && has_same_key == Some(true)
}

/// Follows the issuers from the leaf, and returns the last certificate before the root, which a server need not send.
fn top(chain: &[CertificateSummary]) -> Option<&CertificateSummary> {
    let next = |&certificate: &&CertificateSummary| {
        issuer(chain, certificate).filter(|next| next.subject != next.issuer)
    };
    std::iter::successors(chain.first(), next)
        .take(chain.len())
        .last()
}

fn issuer<'a>(
    chain: &'a [CertificateSummary],
    certificate: &CertificateSummary,
) -> Option<&'a CertificateSummary> {
    chain.iter().find(|other| other.subject == certificate.issuer)
}

#[cfg(test)]
mod tests {
    use super::*;

    const NOW: Timestamp = Timestamp(50);

    /// Returns a certificate. The digit after a name stands for its key.
    fn certificate(subject: &str, issuer: &str) -> CertificateSummary {
        let name = |text: &str| {
            text.trim_end_matches(|last: char| last.is_ascii_digit())
                .to_owned()
        };
        CertificateSummary {
            fingerprint: format!("{subject} by {issuer}"),
            subject: name(subject),
            issuer: name(issuer),
            key: subject.to_owned(),
            issuer_key: Some(issuer.to_owned()),
            hosts: vec!["b1.example.com".to_owned()],
            not_before: Timestamp(0),
            not_after: Timestamp(100),
            is_for_servers: true,
        }
    }

    fn chain(path: &[&str]) -> Vec<CertificateSummary> {
        path.windows(2)
            .map(|pair| certificate(pair[0], pair[1]))
            .collect()
    }

    #[test]
    fn chain_passes_only_with_the_same_trust_anchor() {
        let cases: [(&[&str], &[&str], bool); 8] = [
            (&["b1", "root1"], &["b2", "root1"], true),
            (&["b1", "root1", "root1"], &["b2", "root1"], true),
            (&["b1", "east1", "root1"], &["b2", "west1", "root1"], true),
            (&["b1", "root1"], &["b1", "root2"], false),
            (&["b1", "root1", "root1"], &["b1", "root2", "root2"], false),
            (&["b1", "east1", "root1"], &["b1", "east1"], false),
            (&["b1", "root1"], &["b1", "other1"], false),
            (&["b1", "b1"], &["b2", "b2"], false),
        ];
        for (before, after, passes) in cases {
            let change = chain_change(&chain(before), &chain(after), NOW);
            assert_eq!(change.is_none(), passes, "{before:?} to {after:?}: {change:?}");
        }
    }

    #[test]
    fn renewal_must_be_valid_now_for_the_same_hosts() {
        let passes = |change: fn(&mut CertificateSummary)| {
            let mut renewed = certificate("b2", "root1");
            change(&mut renewed);
            chain_change(&chain(&["b1", "root1"]), &[renewed], NOW).is_none()
        };

        assert!(passes(|renewed| renewed.hosts = vec!["*.example.com".to_owned()]));
        assert!(!passes(
            |renewed| renewed.hosts = vec!["b2.example.com".to_owned()]
        ));
        assert!(!passes(|renewed| renewed.not_before = Timestamp(60)));
        assert!(!passes(|renewed| renewed.is_for_servers = false));
        assert!(!passes(|renewed| renewed.issuer_key = None));
    }

    #[test]
    fn record_of_an_earlier_restart_blocks_nothing() {
        let listener = |certificate| {
            let handshake = Handshake {
                reach: Reach::Responded,
                chain: chain(&[certificate, certificate]),
                ..Handshake::default()
            };
            Listener::new("b1:9093".to_owned(), handshake)
        };
        for (is_outdated, code) in [(false, Code::ListenerChanged), (true, Code::ListenerNotChecked)] {
            let before = Listener {
                is_outdated,
                ..listener("b1")
            };
            let finding = finding(NodeId(1), &"SSL".to_owned(), &before, &listener("b2"), NOW);
            assert_eq!(finding.unwrap().code, code);
        }
    }

    #[test]
    fn listener_is_checked_as_far_as_it_was_reached_before() {
        let code = |before, after| {
            let listener = |reach| Listener {
                is_outdated: false,
                address: "b1:9093".to_owned(),
                handshake: Handshake {
                    reach,
                    problem: (reach != Reach::Responded).then(|| "failed".to_owned()),
                    ..Handshake::default()
                },
            };
            finding(
                NodeId(1),
                &"SSL".to_owned(),
                &listener(before),
                &listener(after),
                NOW,
            )
            .map(|finding| finding.code)
        };

        assert_eq!(code(Reach::Signed, Reach::Signed), None, "mutual TLS");
        assert_eq!(code(Reach::Responded, Reach::Signed), Some(Code::ListenerChanged));
        assert_eq!(
            code(Reach::Unreachable, Reach::Responded),
            Some(Code::ListenerNotChecked)
        );
    }
}
