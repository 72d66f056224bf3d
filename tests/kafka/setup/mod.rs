//! Tests that `./test` installs what it needs.

mod soak {
    use std::process::Command;

    #[test]
    #[ignore = "installs Debian, and needs root"]
    fn setup_suffices_on_a_minimal_debian() {
        let script = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/kafka/setup/minimal_debian.sh");
        assert!(Command::new(script).status().unwrap().success());
    }
}
