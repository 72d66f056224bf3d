//! Feeds the parsers of Kerberos files and settings. Their callers add the file name to errors.

use kraft_bridge_config::kerberos::{Keytab, Principal, PrincipalRules};

use super::Outcome;

/// Decodes a keytab and extracts the entries of its first principal.
pub fn keytab(bytes: &[u8]) -> Outcome {
    let keytab = Keytab::decode(bytes).ok_or("not a keytab")?;
    let _entries = keytab
        .principals()
        .next()
        .map(|principal| keytab.entries(principal));
    Ok(())
}

/// Decodes the owner of a ticket cache.
pub fn ticket_cache(bytes: &[u8]) -> Outcome {
    let owner = Principal::from_ticket_cache(bytes).ok_or("not a ticket cache")?;
    let _name = owner.to_string();
    Ok(())
}

/// Parses the first line as `sasl.kerberos.principal.to.local.rules`, and maps the rest as a principal.
pub fn principal_rules(bytes: &[u8]) -> Outcome {
    let text = String::from_utf8_lossy(bytes);
    let (rules, principal) = text.split_once('\n').unwrap_or((&text, "kafka/host@R"));
    let rules = rules.parse::<PrincipalRules>();
    let _user = rules.map_err(|error| error.to_string())?.user(principal, "R");
    Ok(())
}
