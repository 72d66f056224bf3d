//! Creates key stores and trust stores with the JDK's `keytool`: JKS if the file name ends in `.jks`,
//! otherwise PKCS12.

use std::path::Path;
use std::process::Command;

use anyhow::{Context, ensure};

/// Arguments that create a key with a self-signed certificate for `CN=broker` and `127.0.0.1`.
const GENERATE: &str =
    "-genkeypair -alias broker -dname CN=broker -keyalg EC -validity 3650 -ext san=ip:127.0.0.1";

/// Creates a keystore with a self-signed certificate for `CN=broker`, valid only for `127.0.0.1`.
///
/// # Errors
///
/// Fails if `keytool` is missing or fails.
pub fn create(path: &Path, password: &str) -> anyhow::Result<()> {
    keytool(path, password, &format!("{GENERATE} -keypass {password}"))
}

/// Like [`create`], but also valid for `localhost`, and with a password for the key (`ssl.key.password`). It
/// can differ from `password` only in a JKS store, and ZooKeeper cannot open such a store.
///
/// # Errors
///
/// See [`create`].
pub fn create_for_localhost(path: &Path, password: &str, key_password: &str) -> anyhow::Result<()> {
    create_for(path, password, key_password, "dns:localhost")
}

/// Like [`create_for_localhost`], but for other subject alternative names, such as `ip:192.0.2.1,dns:broker`.
///
/// # Errors
///
/// See [`create`].
pub fn create_for(path: &Path, password: &str, key_password: &str, names: &str) -> anyhow::Result<()> {
    keytool(
        path,
        password,
        &format!("{GENERATE},{names} -keypass {key_password}"),
    )
}

/// Creates a truststore that contains only the certificate of `keystore`.
///
/// # Errors
///
/// See [`create`].
pub fn create_truststore(path: &Path, keystore: &Path, password: &str) -> anyhow::Result<()> {
    add_trusted(path, "broker", keystore, password)
}

/// Adds the certificate of `keystore` to a truststore, which is created if it is missing.
pub(crate) fn add_trusted(path: &Path, alias: &str, keystore: &Path, password: &str) -> anyhow::Result<()> {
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
        &format!("-importcert -noprompt -alias {alias} -file {certificate}"),
    )
}

/// Changes the password of a store. The key in a JKS store keeps its own password.
///
/// # Errors
///
/// See [`create`].
pub fn change_password(path: &Path, old: &str, new: &str) -> anyhow::Result<()> {
    keytool(path, old, &format!("-storepasswd -new {new}"))
}

/// Changes the password of the key `alias` in a JKS store to that of the store, as ZooKeeper requires.
///
/// # Errors
///
/// See [`create`].
pub fn use_store_password(
    path: &Path,
    password: &str,
    alias: &str,
    key_password: &str,
) -> anyhow::Result<()> {
    keytool(
        path,
        password,
        &format!("-keypasswd -alias {alias} -keypass {key_password} -new {password}"),
    )
}

/// Writes the unencrypted keys and the certificates of a PKCS12 store to the PEM file `path`.
///
/// # Errors
///
/// Fails if `openssl` is missing or fails.
pub fn export_pem(path: &Path, store: &Path, password: &str) -> anyhow::Result<()> {
    let output = Command::new("openssl")
        .args(["pkcs12", "-nodes", "-passin", &format!("pass:{password}"), "-in"])
        .arg(store)
        .output()
        .context("cannot start openssl; run `apt-get install openssl`")?;
    let errors = String::from_utf8_lossy(&output.stderr);
    ensure!(output.status.success(), "openssl failed: {errors}");
    Ok(std::fs::write(path, output.stdout)?)
}

fn keytool(keystore: &Path, password: &str, arguments: &str) -> anyhow::Result<()> {
    let is_jks = keystore.extension().is_some_and(|extension| extension == "jks");
    let kind = if is_jks { "JKS" } else { "PKCS12" };
    let output = Command::new("keytool")
        .args(arguments.split_whitespace())
        .args(["-storetype", kind, "-storepass", password, "-keystore"])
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
