//! Diagnoses a failed DIGEST-MD5 authentication.
//!
//! From 3.9.6 on, a server rejects the mechanism unless `zookeeper.fips-mode` is false (ZOOKEEPER-5043). It
//! responds as it does to a wrong password, so only its version can rule that cause out.

use std::time::Duration;

use itertools::Itertools;
use tokio::task::{JoinSet, spawn_blocking};
use tokio::time::timeout;

use super::options::ConnectOptions;
use super::{four_letter, probe};

/// Major, minor and patch number.
type Version = [u32; 3];

/// The first release whose servers reject DIGEST-MD5 by default.
const REJECTS_BY_DEFAULT: Version = [3, 9, 6];
/// Time that each server has to report its version.
const VERSION_TIMEOUT: Duration = Duration::from_secs(2);

const ALLOW_MECHANISM: &str =
    "restart every ZooKeeper server with the JVM option -Dzookeeper.fips-mode=false";
/// The fix for wrong or missing credentials.
pub(super) const CHECK_PASSWORD: &str =
    "use the username and password from the Client section of the brokers' JAAS file";

/// Returns the error message for a failed authentication of `user`, after querying the servers' versions.
pub(super) async fn diagnose(options: &ConnectOptions, user: &str) -> String {
    // A TLS port does not respond to a plaintext command.
    if options.tls.is_some() {
        return message(user, &[None]);
    }
    let queries = options.servers.split(',').map(|server| {
        let (server, options) = (server.to_owned(), options.clone());
        let query = spawn_blocking(move || query_version(&server, &options));
        async { timeout(VERSION_TIMEOUT, query).await.ok()?.ok()? }
    });
    message(user, &JoinSet::from_iter(queries).join_all().await)
}

/// Returns the error message for servers of these versions; `None` is a server whose version is unknown.
fn message(user: &str, versions: &[Option<Version>]) -> String {
    let failure = format!("authentication failed for user {user:?}");
    let newest = versions.iter().flatten().max();
    let cause = match newest.filter(|version| **version >= REJECTS_BY_DEFAULT) {
        Some(version) => format!(
            "The ensemble runs ZooKeeper {}, which rejects DIGEST-MD5 by default",
            version.iter().join(".")
        ),
        None if versions.contains(&None) => format!(
            "A server's version is unknown. If it is ZooKeeper {} or later, it rejects DIGEST-MD5 by default",
            REJECTS_BY_DEFAULT.iter().join(".")
        ),
        None => return format!("{failure}; {CHECK_PASSWORD}"),
    };
    format!("{failure}. {cause}: {ALLOW_MECHANISM}. Otherwise the credentials are wrong: {CHECK_PASSWORD}")
}

/// Sends `srvr`, the only four-letter command that servers allow by default.
fn query_version(server: &str, options: &ConnectOptions) -> Option<Version> {
    let host = probe::host(server);
    let addresses = options.route.resolve_blocking(host, probe::port(server));
    let mut addresses = addresses.ok()?.into_iter();
    parse_version(&addresses.find_map(|address| four_letter::send(address, host, options, "srvr").ok())?)
}

/// Parses a response that starts like `Zookeeper version: 3.9.6-COMMIT`.
fn parse_version(response: &str) -> Option<Version> {
    let numbers = response.strip_prefix("Zookeeper version: ")?.split(['.', '-']);
    numbers.map_while(|number| number.parse().ok()).next_array()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn version_is_parsed_only_from_a_srvr_response() {
        let response = "Zookeeper version: 3.10.0-4c25d480, built on 2026-03-06 16:18 UTC\n";
        assert_eq!(parse_version(response), Some([3, 10, 0]));
        for response in [
            "",
            "Zookeeper version: 3.9",
            "This ZooKeeper instance is not currently serving",
        ] {
            assert_eq!(parse_version(response), None, "{response}");
        }
    }

    #[test]
    fn mechanism_is_a_cause_unless_every_server_is_older() {
        let (old, new) = (Some([3, 9, 5]), Some([3, 10, 0]));
        for (versions, cause) in [
            (&[old, old][..], None),
            (&[old, new, None], Some("runs ZooKeeper 3.10.0, which rejects")),
            (&[old, None], Some("If it is ZooKeeper 3.9.6 or later")),
        ] {
            let text = message("kafka", versions);
            assert!(text.contains(CHECK_PASSWORD), "{text}");
            assert_eq!(text.contains(ALLOW_MECHANISM), cause.is_some(), "{text}");
            assert!(cause.is_none_or(|cause| text.contains(cause)), "{text}");
        }
    }
}
