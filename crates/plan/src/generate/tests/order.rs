use super::*;
use crate::Upgrade;

fn online(release: &str, lines: &str) -> Setup {
    Setup::new(&[&format!("{PLAIN}{lines}")])
        .online()
        .release(release)
}

#[test]
fn upgrade_depends_on_release_protocol_and_directories() {
    const OLD: &str = "inter.broker.protocol.version=2.8";
    for (release, lines, upgrade, protocol, restarts) in [
        ("3.9", "", Upgrade::None, "3.9", 2),
        (
            "3.9",
            "inter.broker.protocol.version=3.7-IV4",
            Upgrade::None,
            "3.7",
            2,
        ),
        ("3.9", OLD, Upgrade::None, "3.9", 2),
        ("3.8", OLD, Upgrade::None, "3.8", 2),
        ("3.7", "log.dirs=/a,/b", Upgrade::None, "3.7", 2),
        ("3.6.2", "", Upgrade::None, "3.6", 2),
        ("3.6.2", "log.dirs=/a,/b", Upgrade::Separate, "3.9", 3),
        ("3.6", "", Upgrade::Reversible, "3.6", 2),
        ("3.5", OLD, Upgrade::Reversible, "3.5", 2),
        ("3.4.1", "", Upgrade::Reversible, "3.4", 2),
        ("3.4", "", Upgrade::Permanent, "3.4", 2),
        ("3.3.2", "", Upgrade::Separate, "3.9", 3),
    ] {
        let generated = online(release, lines).generate();

        let Generated { manifest, cost, .. } = &generated;
        assert_eq!(
            (manifest.upgrade, cost.broker_restarts),
            (upgrade, restarts),
            "{release} {lines}"
        );
        assert_eq!(
            manifest.raises_protocol,
            lines == OLD || restarts == 3,
            "{release} {lines}"
        );
        generated.assert(
            1,
            Stage::Migration,
            &[&format!("inter.broker.protocol.version={protocol}")],
        );
    }
}

#[test]
fn upgrade_follows_the_finalization_unless_its_rollback_is_safe() {
    let [mut chosen, mut untested, mut compacted] = [(); 3].map(|()| online("3.9", ""));
    chosen.options.upgrades_after_finalize = true;
    untested.options.release = Release::V4_3;
    let configs = [
        ("cleanup.policy", "compact"),
        ("message.format.version", "0.10.2-IV0"),
    ];
    let configs = configs.map(|(key, value)| (key.to_owned(), value.to_owned()));
    compacted
        .cluster
        .topic_configs
        .insert("state".to_owned(), configs.into());
    for (setup, reason) in [
        (chosen, "was chosen"),
        (untested, "from Kafka 4.3 to 3.9 is not tested"),
        (compacted, "old message format in state"),
        (online("0.10.2", ""), "in __consumer_offsets"),
        (
            online("2.8", "log.message.format.version=0.10.0"),
            "in __consumer_offsets",
        ),
        (
            online("3.9", "remote.log.storage.system.enable=true"),
            "tiered storage",
        ),
    ] {
        let generated = setup.generate();

        assert!(!generated.manifest.upgrades_in_dual_write);
        assert!(generated.order.unwrap().to_string().ends_with(reason), "{reason}");
    }
}

#[test]
fn release_of_migration_mode_needs_no_restart_after_the_finalization() {
    for (source, restarts) in [("3.9", 2), ("3.5", 2), ("2.8", 3)] {
        let mut setup = online(source, "");
        (setup.options.release, setup.options.upgrades_after_finalize) = (Release::V3_9, true);
        assert_eq!(setup.generate().cost.broker_restarts, restarts, "{source}");
    }
}
