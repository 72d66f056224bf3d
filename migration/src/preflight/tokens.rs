//! Delegation token checks: the secret key, and expired tokens.

use kraft_bridge_protocol::text::counted;

use super::Preflight;
use super::findings::Findings;
use crate::finding::{Code, Severity};

const ROOT: &str = "/delegation_token/tokens";

pub(super) fn check(preflight: &Preflight<'_>, findings: &mut Findings) {
    let mut valid = 0;
    for (id, token) in &preflight.cluster.tokens {
        if token.has_expired(preflight.last_modified) {
            findings.add(
                Code::TokenExpired,
                format!("{ROOT}/{id}"),
                format!("a token owned by {} has expired", token.owner),
            );
        } else {
            valid += 1;
        }
    }
    if valid > 0 {
        secret_key(preflight, valid, findings);
    }
}

/// Token HMACs are derived from the key, so a different key invalidates every token. Without a key, Kafka
/// fails to load the tokens on every metadata change and never removes them.
fn secret_key(preflight: &Preflight<'_>, count: usize, findings: &mut Findings) {
    let tokens = counted(count, "delegation token", "delegation tokens");
    findings.push(match preflight.broker {
        Some(broker) if !broker.delegation_tokens => Code::TokenSecretRequired.at(
            ROOT,
            format!(
                "the cluster has {tokens}, but {} sets neither delegation.token.secret.key nor \
                 delegation.token.master.key",
                broker.file
            ),
        ),
        _ => Code::TokenSecretRequired
            .at(ROOT, format!("the cluster has {tokens}"))
            .with_severity(Severity::Info),
    });
}
