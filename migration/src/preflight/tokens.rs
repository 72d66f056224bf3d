//! Delegation token checks: the secret key, and expired tokens.

use super::Preflight;
use super::findings::Findings;

const ROOT: &str = "/delegation_token/tokens";

pub(super) fn check(preflight: &Preflight<'_>, findings: &mut Findings) {
    let mut valid = 0;
    for (id, token) in &preflight.cluster.tokens {
        if token.has_expired(preflight.last_modified) {
            findings.info(
                "token-expired",
                format!("{ROOT}/{id}"),
                format!("a token owned by {} has expired", token.owner),
                "not migrated",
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
    let code = "tokens-need-their-key";
    match preflight.broker {
        Some(broker) if !broker.delegation_tokens => findings.warning(
            code,
            ROOT,
            format!(
                "the cluster has {count} delegation tokens, but {} sets neither delegation.token.secret.key \
                 nor delegation.token.master.key",
                broker.file
            ),
            "migrated; set delegation.token.secret.key on all controllers and brokers to the key that the \
             other brokers use, or to any value until these tokens expire. Without a key, Kafka logs an \
             error on every metadata change and never removes the tokens",
        ),
        _ => findings.info(
            code,
            ROOT,
            format!(
                "the cluster has {count} delegation tokens, which are valid only with the brokers' secret \
                 key"
            ),
            "migrated; set delegation.token.secret.key to the existing key on all controllers and brokers, \
             or all tokens become invalid",
        ),
    }
}
