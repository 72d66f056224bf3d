//! Tests that `./test` installs what it needs.

mod soak {
    use std::process::Command;

    fn run(scenario: &str) {
        let script = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/kafka/setup/minimal_debian.sh");
        assert!(Command::new(script).arg(scenario).status().unwrap().success());
    }

    #[test]
    #[ignore = "installs Debian, and needs root"]
    fn setup_suffices_on_a_minimal_debian() {
        run("setup");
    }

    #[test]
    #[ignore = "installs Debian, and needs root"]
    fn readme_commands_pass_with_and_without_root() {
        run("readme");
    }
}
