//! The table of supported SASL mechanisms. The `network` crate implements them.

macro_rules! mechanisms {
    ($( $(#[$doc:meta])* $mechanism:ident = $name:literal, $login_module:literal, $failure:literal; )*) => {
        /// A supported SASL mechanism.
        #[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
        pub enum SaslMechanism { $( $(#[$doc])* $mechanism, )* }

        impl SaslMechanism {
            /// All supported mechanisms.
            pub const ALL: [SaslMechanism; [$($name),*].len()] = [$(SaslMechanism::$mechanism),*];

            /// Returns the IANA name of the mechanism.
            pub fn name(self) -> &'static str {
                match self { $( SaslMechanism::$mechanism => $name, )* }
            }

            /// Returns the class name of Kafka's login module for the mechanism.
            pub fn login_module(self) -> &'static str {
                match self { $( SaslMechanism::$mechanism => $login_module, )* }
            }

            /// Returns the reason that a listener gives to a client that fails to authenticate. It is the same
            /// for every cause.
            pub fn failure_reason(self) -> &'static str {
                match self { $( SaslMechanism::$mechanism => $failure, )* }
            }
        }
    };
}

mechanisms! {
    /// PLAIN (RFC 4616).
    Plain = "PLAIN", "org.apache.kafka.common.security.plain.PlainLoginModule",
        "invalid username or password";
    /// SCRAM-SHA-256 (RFC 7677).
    ScramSha256 = "SCRAM-SHA-256", "org.apache.kafka.common.security.scram.ScramLoginModule",
        "invalid username or password";
    /// SCRAM-SHA-512.
    ScramSha512 = "SCRAM-SHA-512", "org.apache.kafka.common.security.scram.ScramLoginModule",
        "invalid username or password";
    /// GSSAPI (RFC 4752), which is Kerberos.
    Gssapi = "GSSAPI", "com.sun.security.auth.module.Krb5LoginModule",
        "the Kerberos ticket or principal was rejected; the server's log has the cause";
    /// OAUTHBEARER (RFC 7628).
    OAuthBearer = "OAUTHBEARER", "org.apache.kafka.common.security.oauthbearer.OAuthBearerLoginModule",
        "invalid token; the server's log has the cause";
}

impl SaslMechanism {
    /// The default of every key that selects a mechanism.
    pub const DEFAULT: SaslMechanism = SaslMechanism::Gssapi;

    /// Returns true for SCRAM with either digest.
    pub fn is_scram(self) -> bool {
        matches!(self, SaslMechanism::ScramSha256 | SaslMechanism::ScramSha512)
    }

    /// Looks up a mechanism by its case-sensitive name.
    pub(crate) fn from_name(name: &str) -> Option<SaslMechanism> {
        SaslMechanism::ALL.into_iter().find(|known| known.name() == name)
    }

    /// Returns the prefix of the mechanism's own keys, such as `plain.`. It follows the listener prefix.
    pub(crate) fn key_prefix(self) -> String {
        format!("{}.", self.name().to_lowercase())
    }

    /// Returns the comma-separated names of all mechanisms, for error messages.
    pub(crate) fn names() -> String {
        SaslMechanism::ALL.map(SaslMechanism::name).join(", ")
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The page also names unsupported mechanisms, so the test looks for the whole list.
    #[test]
    fn online_requirements_list_every_mechanism() {
        let list = format!("supports {} and TLS certificates", SaslMechanism::names());
        let page = include_str!("../../../docs/explanations/online-migration.md");
        assert!(
            page.contains(&list),
            "docs/explanations/online-migration.md must contain {list:?}"
        );
    }
}
