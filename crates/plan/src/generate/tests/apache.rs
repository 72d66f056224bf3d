//! The choice of Apache Kafka's controllers, and their files.

use kraft_bridge_diagnostics::Code;

use super::{PLAIN, SECURED, Setup};
use crate::Stage::{Final, Kraft, Migration};
use crate::{ControllerKind, Upgrade};

fn with_kind(mut setup: Setup, kind: ControllerKind) -> Setup {
    setup.options.controller_kind = Some(kind);
    setup
}

#[test]
fn plugin_that_a_controller_needs_selects_apache() {
    let provider = "config.providers=vault\nconfig.providers.vault.class=a.Vault\n";
    for (settings, is_needed) in [
        ("authorizer.class.name=a.Authorizer", true),
        ("alter.config.policy.class.name=a.Policy", true),
        ("listener.name.internal.principal.builder.class=a.Builder", true),
        ("sasl.client.callback.handler.class=a.Handler", true),
        (&format!("{provider}password.encoder.secret=${{vault:a:b}}"), true),
        (&format!("{provider}broker.rack=${{vault:a:b}}"), false),
        ("metric.reporters=a.Reporter", false),
        ("", false),
    ] {
        let setup = Setup::new(&[&format!("{SECURED}{settings}")]).online();
        let chosen = setup.generate();
        assert_eq!(chosen.manifest.migrates_with_apache(), is_needed, "{settings}");
        assert_eq!(chosen.required_plugin.is_some(), is_needed);
        let overruled = with_kind(setup, ControllerKind::KraftBridge).generate();
        assert_eq!(
            overruled.problems(Code::PluginNotLoaded).len(),
            usize::from(is_needed)
        );
    }
}

#[test]
fn tokens_cause_a_warning_only_with_apache() {
    for (setting, kind, warnings) in [
        ("delegation.token.master.key=k", ControllerKind::Apache, 1),
        ("delegation.token.secret.key=k", ControllerKind::Apache, 1),
        ("delegation.token.secret.key=", ControllerKind::Apache, 0),
        ("delegation.token.secret.key=k", ControllerKind::KraftBridge, 0),
    ] {
        let setup = Setup::new(&[&format!("{SECURED}{setting}")]).online();
        let problems = with_kind(setup, kind)
            .generate()
            .problems(Code::NewTokensRejected)
            .len();
        assert_eq!(problems, warnings, "{setting}, {kind:?}");
    }
}

#[test]
fn plugins_are_in_every_file_and_the_flag_only_in_the_first() {
    let plugins = [
        "create.topic.policy.class.name=a.P",
        "principal.builder.class=a.B",
        "a.limit=3",
    ];
    let generated = Setup::new(&[&format!("{SECURED}{}", plugins.join("\n"))])
        .online()
        .generate();
    for stage in [Migration, Kraft, Final] {
        generated.assert(3000, stage, &plugins);
        assert_eq!(
            generated.text(3000, stage).contains("migration.enable"),
            stage == Migration
        );
    }
}

#[test]
fn brokers_before_3_6_are_upgraded_first() {
    let upgrade = |release| {
        with_kind(
            Setup::new(&[PLAIN]).online().release(release),
            ControllerKind::Apache,
        )
        .generate()
        .manifest
        .upgrade
    };
    assert_eq!(
        ["3.5.2", "3.6.1", "3.6.2"].map(upgrade),
        [Upgrade::Separate, Upgrade::Reversible, Upgrade::None]
    );
}

#[test]
fn contradicting_options_are_rejected() {
    let mut setup = with_kind(Setup::new(&[PLAIN]), ControllerKind::Apache);
    assert!(setup.error().contains("requires --method online"));
    setup.options.keeps_controllers = true;
    assert!(setup.online().error().contains("--keep-controllers"));
}
