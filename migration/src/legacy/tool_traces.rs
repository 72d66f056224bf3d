//! Finds lasting evidence that a tool writes to ZooKeeper directly.
//!
//! Such a tool connects for a second, so the list of sessions misses it. Kafka's own tools leave no trace in a config or
//! an ACL, so no evidence proves nothing.

use super::DIRECT_WRITES;
use crate::znode::Znode;

/// Describes the evidence in a znode whose path has these `segments`; `None` if Kafka's brokers can have written it.
pub(super) fn find(segments: &[&str], znode: &Znode<'_>) -> Option<&'static str> {
    match segments {
        // A broker creates only `delete_topics`. The Admin API needs no znode for a reassignment or an election.
        ["admin"] if znode.stat.cversion > 1 => Some(
            "at some time since the cluster was created, a tool has requested a reassignment or an election through ZooKeeper",
        ),
        [_] if znode.path == DIRECT_WRITES => {
            Some("a controller in dual write has reverted the changes of a tool")
        }
        ["topicctl"] => Some("topicctl keeps its locks here, so it is configured with zkAddrs"),
        ["config", _, _, ..] | ["brokers", "topics", _] if has_python_spacing(znode.data) => {
            Some("Kafka does not format JSON like this znode, so another program has written it")
        }
        _ => None,
    }
}

/// Returns true if the first key of a JSON object is followed by a space. Kafka 0.8 also wrote spaces, but after the brace.
fn has_python_spacing(data: &[u8]) -> bool {
    let after_key = data
        .strip_prefix(b"{\"")
        .and_then(|rest| rest.splitn(2, |&byte| byte == b'"').nth(1));
    after_key.is_some_and(|rest| rest.starts_with(b": "))
}

#[cfg(test)]
mod tests {
    use kraft_bridge_diagnostics::Code;

    use crate::legacy::Decoder;
    use crate::znode::{Stat, Znode, ZnodeSink};

    fn is_reported(path: &str, data: &str, cversion: i32) -> bool {
        let (data, mut decoder) = (data.as_bytes(), Decoder::new());
        let stat = Stat {
            cversion,
            ..Stat::default()
        };
        decoder.znode(&Znode { path, data, stat }).unwrap();
        let findings = decoder.findings();
        findings.iter().any(|finding| finding.code == Code::ZookeeperTool)
    }

    #[test]
    fn traces_of_tools_are_reported() {
        assert!(is_reported("/admin", "", 3));
        assert!(is_reported("/topicctl", "", 0));
        assert!(is_reported(
            "/config/users/a",
            r#"{"version": 1, "config": {}}"#,
            0
        ));
    }

    #[test]
    fn znodes_of_brokers_are_not_reported() {
        assert!(!is_reported("/admin", "", 1));
        assert!(!is_reported("/admin/delete_topics", "", 8));
        assert!(!is_reported(
            "/config/topics/a",
            r#"{"version":1,"config":{"a":"b\": c"}}"#,
            0
        ));
        assert!(!is_reported(
            "/brokers/topics/a",
            r#"{ "partitions":{ "0":[ 1 ] }, "version":1 }"#,
            0
        ));
    }
}
