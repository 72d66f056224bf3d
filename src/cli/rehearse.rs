//! `kraft-bridge rehearse`

use std::ffi::OsString;

use anyhow::bail;

/// Rejects `rehearse kafka://…`, which is now the dry run of `rollback`. It runs before clap, which would only
/// report the first unknown option.
pub(super) fn reject_quorum(arguments: impl Iterator<Item = OsString>) -> anyhow::Result<()> {
    let words = arguments.map(|word| word.to_string_lossy().into_owned());
    let mut words = words.filter(|word| word != "--json");
    if words.next().as_deref() == Some("rehearse")
        && let Some(quorum) = words.find(|word| word.starts_with("kafka://"))
    {
        bail!(
            "`rehearse` does not take a quorum. To rehearse a rollback, run \
             `kraft-bridge rollback {quorum} --from SOURCE` without --apply"
        );
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn quorum_is_rejected_with_the_new_command() {
        let check = |line: &str| reject_quorum(line.split(' ').map(OsString::from));
        let error = check("--json rehearse --from zk.properties kafka://c1:9093").unwrap_err();
        let command = "`kraft-bridge rollback kafka://c1:9093 --from SOURCE`";
        assert!(error.to_string().contains(command), "{error}");
        check("rollback kafka://c1:9093").unwrap();
    }
}
