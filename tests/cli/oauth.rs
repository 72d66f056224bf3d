//! OAUTHBEARER settings in the configuration files that `migrate` reads.

use std::fs;

use crate::support::{capture, controller, kraft_bridge};

const KAFKA_3_LISTENER: &str = "
listener.security.protocol.map=CONTROLLER:SASL_PLAINTEXT,PLAINTEXT:PLAINTEXT
sasl.enabled.mechanisms=OAUTHBEARER
sasl.oauthbearer.jwks.endpoint.url=https://idp/keys
listener.name.controller.oauthbearer.sasl.server.callback.handler.class=\
org.apache.kafka.common.security.oauthbearer.secured.OAuthBearerValidatorCallbackHandler
";

#[test]
fn migrate_reports_settings_with_which_the_controller_does_not_start() {
    let dir = tempfile::tempdir().unwrap();
    let (capture, config) = (capture(dir.path(), &[]), controller(dir.path(), 3000, &[3000]));
    fs::write(&config, fs::read_to_string(&config).unwrap() + KAFKA_3_LISTENER).unwrap();
    for (release, is_blocked) in [("3.9", false), ("4.4", true)] {
        let mut migrate = kraft_bridge();
        migrate.args(["migrate", "--dry-run", "--release-version", release, "--from"]);
        let output = migrate
            .arg(&capture)
            .arg("--config")
            .arg(&config)
            .output()
            .unwrap();
        assert_eq!(output.status.code(), Some(is_blocked.into()), "{output:?}");
        let text = String::from_utf8_lossy(&output.stdout);
        for code in [
            "oauth-handler-removed",
            "oauth-claims-unverified",
            "oauth-allowed-urls",
        ] {
            assert_eq!(text.contains(code), is_blocked, "{text}");
        }
    }
}
