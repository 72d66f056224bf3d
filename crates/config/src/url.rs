//! The parts of a URL that can be secret.

/// Returns `text` without the user name, the password and the query, if it contains a URL.
pub fn redacted_url(text: &str) -> String {
    let Some((scheme, rest)) = text.split_once("://") else {
        return text.to_owned();
    };
    let (rest, query) = match rest.split_once('?') {
        // Either the password contains `?`, or the query contains `@`.
        Some((_, query)) if query.contains('@') => ("", "[redacted]"),
        Some((rest, _)) => (rest, "?[redacted]"),
        None => (rest, ""),
    };
    match rest.rsplit_once('@') {
        Some((_, rest)) => format!("{scheme}://[redacted]@{rest}{query}"),
        None => format!("{scheme}://{rest}{query}"),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn credentials_and_queries_are_redacted() {
        for (text, expected) in [
            ("1@c1:9093", "1@c1:9093"),
            ("https://idp/keys", "https://idp/keys"),
            ("https://a:h@u/sh@idp/keys", "https://[redacted]@idp/keys"),
            ("https://idp/keys?token=hush", "https://idp/keys?[redacted]"),
            ("https://a:hu?sh@idp", "https://[redacted]"),
        ] {
            assert_eq!(redacted_url(text), expected);
        }
    }
}
