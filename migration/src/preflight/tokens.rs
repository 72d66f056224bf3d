//! Delegation token checks: the secret key, and expired tokens.

use kraft_bridge_diagnostics::{Code, Severity};
use kraft_bridge_protocol::text::counted;

use super::Preflight;
use super::findings::Findings;

const ROOT: &str = "/delegation_token/tokens";

pub(super) fn check(preflight: &Preflight<'_>, findings: &mut Findings) {
    let mut valid = 0;
    for (id, token) in &preflight.cluster.tokens {
        if token.has_expired(preflight.last_modified) {
            let problem = format!("a token owned by {} has expired", token.owner);
            findings.add(Code::TokenExpired, format!("{ROOT}/{id}"), problem);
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
    let code = Code::TokenSecretRequired;
    if let Some(broker) = preflight.broker.filter(|broker| !broker.delegation_tokens) {
        let problem = format!(
            "the cluster has {tokens}, but {} sets neither delegation.token.secret.key nor \
             delegation.token.master.key",
            broker.file
        );
        findings.add(code, ROOT, problem);
    } else {
        let finding = code.at(ROOT, format!("the cluster has {tokens}"));
        findings.push(finding.with_severity(Severity::Info));
    }
}
