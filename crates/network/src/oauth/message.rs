//! The client's messages in OAUTHBEARER (RFC 7628, 3.1).

use std::collections::BTreeMap;

const SEPARATOR: char = '\u{1}';
/// The client's response to an error challenge.
pub(crate) const ERROR_ACKNOWLEDGEMENT: &[u8] = &[1];

/// The client's first message. Extensions are ignored, as by Kafka's built-in validator.
pub struct ClientResponse<'a> {
    /// The identity that the client requests to act as, if any.
    pub authorization_id: Option<String>,
    /// The bearer token.
    pub token: &'a str,
}

/// An invalid [`ClientResponse`]. The error contains nothing from the message.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("malformed OAUTHBEARER message: invalid {0}")]
pub struct MalformedMessage(&'static str);

impl ClientResponse<'_> {
    /// Parses `n,[a=ID],^Aauth=Bearer TOKEN^A[KEY=VALUE^A…]^A`.
    ///
    /// # Errors
    ///
    /// [`MalformedMessage`] with the first invalid part.
    pub fn decode(message: &[u8]) -> Result<ClientResponse<'_>, MalformedMessage> {
        let text = std::str::from_utf8(message).map_err(|_| MalformedMessage("UTF-8"))?;
        let text = text.strip_suffix("\u{1}\u{1}").ok_or(MalformedMessage("end"))?;
        let mut fields = text.split(SEPARATOR);
        let header = fields
            .next()
            .and_then(|header| header.strip_prefix("n,")?.strip_suffix(','));
        let authorization_id = match header.map(|id| (id, id.strip_prefix("a="))) {
            Some(("", _)) => None,
            Some((_, Some(id))) => Some(id.replace("=2C", ",").replace("=3D", "=")),
            _ => return Err(MalformedMessage("GS2 header")),
        };
        let auth = fields.find_map(|field| field.strip_prefix("auth=")?.split_once(' '));
        match auth.map(|(scheme, token)| (scheme, token.trim_start_matches(' '))) {
            Some((scheme, token)) if scheme.eq_ignore_ascii_case("bearer") && is_bearer_token(token) => {
                Ok(ClientResponse {
                    authorization_id,
                    token,
                })
            }
            _ => Err(MalformedMessage("auth value")),
        }
    }
}

/// Returns whether `text` consists of the characters of a bearer token (RFC 6750, 2.1).
pub(super) fn is_bearer_token(text: &str) -> bool {
    !text.is_empty()
        && text
            .bytes()
            .all(|byte| byte.is_ascii_alphanumeric() || b"-._~+/=".contains(&byte))
}

/// Returns the client's first message, without an authorization ID.
pub(crate) fn encode_client_response(token: &str, extensions: &BTreeMap<String, String>) -> Vec<u8> {
    let extensions = extensions
        .iter()
        .map(|(name, value)| format!("{name}={value}{SEPARATOR}"));
    let extensions: String = extensions.collect();
    format!("n,,{SEPARATOR}auth=Bearer {token}{SEPARATOR}{extensions}{SEPARATOR}").into_bytes()
}

#[cfg(test)]
mod tests {
    use proptest::collection::btree_map;
    use proptest::prelude::*;

    use super::*;

    #[test]
    fn authorization_id_is_unescaped() {
        let response =
            ClientResponse::decode(b"n,a=a=2Cb=3D2C,\x01host=h\x01auth=bearer  t\x01\x01").unwrap();
        assert_eq!(
            (response.authorization_id.as_deref(), response.token),
            (Some("a,b=2C"), "t")
        );
    }

    #[test]
    fn malformed_message_is_rejected_without_quoting_it() {
        for message in [
            "",
            "\x01",
            "n,,\x01auth=Bearer hush\x01",
            "p=tls-unique,,\x01auth=Bearer hush\x01\x01",
            "n,hush,\x01auth=Bearer hush\x01\x01",
            "n,,\x01auth=Basic hush\x01\x01",
            "n,,\x01auth=Bearer \x01\x01",
            "n,,\x01token=hush\x01\x01",
        ] {
            let error = ClientResponse::decode(message.as_bytes()).err().expect(message);
            assert!(!error.to_string().contains("hush"), "{error}");
        }
    }

    proptest! {
        #[test]
        fn client_response_round_trips(
            token in "[a-zA-Z0-9._-]{1,40}",
            extensions in btree_map("[b-z]{1,8}", "[ -~]{1,20}", 0..4),
        ) {
            let message = encode_client_response(&token, &extensions);
            let response = ClientResponse::decode(&message).unwrap();
            prop_assert_eq!((response.authorization_id, response.token), (None, &*token));
        }
    }
}
