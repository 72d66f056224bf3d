//! Creates keystores for the brokers' TLS listener with the JDK's `keytool`.

use std::path::Path;
use std::process::Command;

use anyhow::{Context, ensure};

/// Creates a PKCS12 keystore with a self-signed certificate for `CN=broker`.
///
/// # Errors
///
/// Fails if `keytool` is missing or fails.
pub fn create(path: &Path, password: &str) -> anyhow::Result<()> {
    keytool(
        path,
        password,
        "-genkeypair -alias broker -dname CN=broker -keyalg EC -validity 3650 -ext san=ip:127.0.0.1",
    )
}

/// Creates a truststore that contains only the certificate of `keystore`.
///
/// # Errors
///
/// See [`create`].
pub fn create_truststore(path: &Path, keystore: &Path, password: &str) -> anyhow::Result<()> {
    let certificate = path.with_extension("pem");
    let certificate = certificate.display();
    keytool(
        keystore,
        password,
        &format!("-exportcert -rfc -alias broker -file {certificate}"),
    )?;
    keytool(
        path,
        password,
        &format!("-importcert -noprompt -alias broker -file {certificate}"),
    )
}

fn keytool(keystore: &Path, password: &str, arguments: &str) -> anyhow::Result<()> {
    let output = Command::new("keytool")
        .args(arguments.split_whitespace())
        .args(["-storetype", "PKCS12", "-storepass", password, "-keystore"])
        .arg(keystore)
        .output()
        .context("cannot start keytool; run `apt-get install openjdk-17-jre-headless`")?;
    ensure!(
        output.status.success(),
        "keytool failed: {}",
        String::from_utf8_lossy(&output.stdout)
    );
    Ok(())
}
