#!/usr/bin/env bash
# The Rust crate jks 0.3.3 cannot open some valid JKS stores that keytool writes and reads.
#
# JKS hashes a password as UTF-16. The crate takes bytes and widens each to 16 bits, so a password outside ASCII works only in
# Latin-1, not in UTF-8, and one outside Latin-1 does not work at all. Java also reads a store's certificates without a password,
# and then skips the integrity check. The crate has no such call, and an empty password fails the check.
#
# Control: keytool lists every store, and the crate opens the one with an ASCII password.
#
# Output seen:
#   ASCII password: ok
#   no password: InvalidDigest
#   Latin-1 password, as Latin-1: ok
#   Latin-1 password, as UTF-8: InvalidDigest
#   Cyrillic password, as UTF-8: InvalidDigest
#   Cyrillic password, as UTF-16: InvalidDigest
#
# Exits 0 while the crate behaves as described. Needs a JDK and Cargo.
set -euo pipefail
export LC_ALL=C.UTF-8

fail() { echo "FAILED: $*" >&2; exit 1; }
command -v keytool >/dev/null || fail "keytool is missing: apt-get install openjdk-17-jdk-headless"
command -v cargo >/dev/null || fail "cargo is missing: install Rust with rustup"

work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
cd "$work"

create() { # store, password
  keytool -genkeypair -storetype JKS -keystore "$1" -storepass "$2" -keypass "$2" -alias a -keyalg EC -dname CN=a 2>/dev/null
  keytool -list -keystore "$1" -storepass "$2" >/dev/null 2>&1 || fail "keytool cannot open $1"
}
create ascii.jks password
create latin-1.jks pässwörd
create cyrillic.jks пароль
keytool -list -keystore ascii.jks </dev/null >/dev/null 2>&1 || fail "keytool cannot open ascii.jks without a password"

mkdir src
cat >Cargo.toml <<'TOML'
[package]
name = "finding"
version = "0.1.0"
edition = "2021"

[dependencies]
jks = { version = "=0.3.3", default-features = false }
TOML
cat >src/main.rs <<'RUST'
fn open(label: &str, file: &str, password: &[u8]) {
    match jks::KeyStore::new().load(std::fs::File::open(file).unwrap(), password) {
        Ok(()) => println!("{label}: ok"),
        Err(error) => println!("{label}: {error:?}"),
    }
}

fn main() {
    let utf_16: Vec<u8> = "пароль".encode_utf16().flat_map(u16::to_be_bytes).collect();
    open("ASCII password", "ascii.jks", b"password");
    open("no password", "ascii.jks", b"");
    open("Latin-1 password, as Latin-1", "latin-1.jks", b"p\xe4ssw\xf6rd");
    open("Latin-1 password, as UTF-8", "latin-1.jks", "pässwörd".as_bytes());
    open("Cyrillic password, as UTF-8", "cyrillic.jks", "пароль".as_bytes());
    open("Cyrillic password, as UTF-16", "cyrillic.jks", &utf_16);
}
RUST

cargo run -q --target-dir target | tee actual
diff - actual <<'EXPECTED' || fail "the crate's behaviour has changed"
ASCII password: ok
no password: InvalidDigest
Latin-1 password, as Latin-1: ok
Latin-1 password, as UTF-8: InvalidDigest
Cyrillic password, as UTF-8: InvalidDigest
Cyrillic password, as UTF-16: InvalidDigest
EXPECTED
