//! Checks of a Kerberos configuration that need no KDC. See also `tests/kafka/kerberos`.

use std::fs;

use crate::support::{data_directory, kraft_bridge};

const HAS_KERBEROS: bool = cfg!(feature = "kerberos");
const JAAS: &str = "Client { com.sun.security.auth.module.Krb5LoginModule required useKeyTab=true \
                    keyTab=\"/no/such.keytab\" principal=\"kafka@R\"; };";

#[test]
fn version_shows_the_commit_and_whether_the_build_has_kerberos() {
    let output = kraft_bridge().arg("--version").output().unwrap();
    let kerberos = if HAS_KERBEROS { "with" } else { "without" };
    let pattern = format!(r"\(commit ([0-9a-f]{{12,}}(-dirty)?|unknown), {kerberos} Kerberos\)\n$");
    assert!(
        regex::bytes::Regex::new(&pattern)
            .unwrap()
            .is_match(&output.stdout),
        "{output:?}"
    );
}

#[test]
fn kerberos_is_required_only_for_a_live_ensemble() {
    let dir = tempfile::tempdir().unwrap();
    fs::write(dir.path().join("jaas.conf"), JAAS).unwrap();
    let capture = || {
        let mut command = kraft_bridge();
        command.current_dir(dir.path());
        command.args([
            "capture",
            "--zookeeper-jaas",
            "jaas.conf",
            "--output",
            "out",
            "--from",
        ]);
        command
    };
    let live = capture().arg("zk://localhost:1").assert().code(2);
    let error = String::from_utf8_lossy(&live.get_output().stderr);
    let cause = if HAS_KERBEROS {
        "cannot read keyTab"
    } else {
        "this build of kraft-bridge does not support Kerberos"
    };
    assert!(
        error.contains(&format!("jaas.conf: section Client: {cause}")),
        "{error}"
    );
    capture().arg(data_directory()).assert().success();
}
