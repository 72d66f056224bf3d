//! Commands that root runs on the directories of other users. Kafka's user is 4711.

mod soak {
    use std::fs;
    use std::process::Command;

    use crate::{CLUSTER_ID, PROGRAM};

    const CONFIG: &str = "process.roles=controller\nnode.id=1\ncontroller.listener.names=C\n\
                          listeners=C://localhost:1\ncontroller.quorum.voters=1@localhost:1\nlog.dirs=a/log,b/log";
    const BROKER: &str = "mkdir a/log/t-0; touch a/log/t-0/00000000000000000000.log
        printf 'version=0\\nbroker.id=1' | tee a/log/meta.properties >b/log/meta.properties";

    /// Runs a script beside two empty log directories, in its own mount namespace. Returns its output.
    fn run(script: &str) -> String {
        assert!(rustix::process::geteuid().is_root(), "run this test as root");
        let dir = tempfile::tempdir().unwrap();
        fs::write(dir.path().join("config"), CONFIG).unwrap();
        let script = format!(
            "exec 2>&1; umask 022; chmod 755 .; chmod 600 config; mkdir -p a/log b/log
            format() {{ \"$@\" \"$0\" step format --config config --cluster-id {CLUSTER_ID} >/dev/null; }}
            record() {{ \"$0\" step record-offsets --config config --output out >/dev/null && echo recorded; }}
            {script}"
        );
        let mut command = Command::new("unshare");
        command
            .args(["--mount", "sh", "-ec", &script, PROGRAM])
            .env("COLUMNS", "999");
        String::from_utf8(command.current_dir(&dir).output().unwrap().stdout).unwrap()
    }

    #[test]
    #[ignore = "needs root"]
    fn formatted_files_belong_to_the_owner_in_every_layout() {
        for (script, owners) in [
            ("chown 4711 ?/log; format", "4711 4711"),
            ("rmdir ?/log; chown 4711 a b; format", "4711 4711"),
            ("chown 4711 ?/log; chmod 700 a; format", "4711 4711"),
            ("chown 4711 a/log; chown 4712 b/log; format", "4711 4712"),
            (
                "chown 4711 ?/log; format setpriv --bounding-set -setuid",
                "4711 4711",
            ),
            (
                "chown 4711 ?/log; format setpriv --bounding-set -setuid,-setgid",
                "4711 4711",
            ),
            ("chown 4711 ?/log; mount -t tmpfs none /etc; format", "4711 4711"),
            ("chown 4711 a b; format", "0 0"),
        ] {
            let output = run(&format!("{script}; echo $(stat -c %u ?/log/meta.properties)"));
            assert_eq!(output.trim(), owners, "{script}");
        }
    }

    #[test]
    #[ignore = "needs root"]
    fn root_does_not_follow_kafkas_link_to_a_directory_of_root() {
        let output = run(
            "mkdir other; rmdir a/log; ln -s ../other a/log; chown -h 4711 a a/log; format || ls -A other",
        );
        assert!(output.trim().ends_with("on the link"), "{output}");
    }

    #[test]
    #[ignore = "needs root"]
    fn group_of_kafkas_files_grants_no_access_through_a_link() {
        let output = run(&format!(
            "{BROKER}; mkdir -m 770 other; ln -s ../../other a/log/t-1; chown -hR 4711:0 ?/log; record"
        ));
        assert!(output.contains("on the link"), "{output}");
    }

    #[test]
    #[ignore = "needs root"]
    fn broker_that_runs_as_root_may_use_another_users_directory() {
        assert_eq!(
            run(&format!("umask 077; {BROKER}; chown 4711 ?/log; record")),
            "recorded\n"
        );
    }

    #[test]
    #[ignore = "needs root"]
    fn group_writable_directory_is_read_with_kafkas_groups() {
        let setup = format!(
            "{BROKER}; chown -R 4711 ?/log/*; chgrp 4712 ?/log; chmod 2770 ?/log; mount -t tmpfs none /etc
            echo kafka:x:4711:4711::/: >/etc/passwd; echo data:x:4712:kafka >/etc/group"
        );
        for (group, expected) in [(4712, "recorded"), (0, "Permission denied")] {
            let output = run(&format!(
                "{setup}; install -g {group} -m 640 /dev/null a/log/.lock; record"
            ));
            assert!(output.contains(expected), "{output}");
        }
    }
}
