//! OpenSSL produces and accepts the signature of a parity report.

use std::fs;
use std::path::Path;
use std::process::Command;

use base64::Engine;
use base64::prelude::BASE64_STANDARD;
use kraft_bridge_migration::parity::ParityReport;
use serde_json::Value;
use sha2::{Digest, Sha256};

use crate::PROGRAM;

/// Runs a program in `dir` and returns its stdout.
fn run(dir: &Path, program: &str, arguments: &str) -> Vec<u8> {
    let mut command = Command::new(program);
    let output = command.args(arguments.split(' ')).current_dir(dir).output();
    let output = output.unwrap_or_else(|error| panic!("cannot start {program}: {error}"));
    assert!(output.status.success(), "{output:?}");
    output.stdout
}

/// A unit test checks that `small.signed.json` is the file that kraft-bridge writes.
#[test]
fn signature_and_fingerprint_match_openssl() {
    let dir = tempfile::tempdir().unwrap();
    let dir = dir.path();
    let fixtures = Path::new(env!("CARGO_MANIFEST_DIR")).join("fixtures/reports");
    for name in ["signer.pem", "signer.pub.pem", "small.signed.json"] {
        fs::copy(fixtures.join(name), dir.join(name)).unwrap();
    }
    let document: Value = serde_json::from_slice(&fs::read(dir.join("small.signed.json")).unwrap()).unwrap();
    let signature = document["signature"]["value"].as_str().unwrap();
    let signature = BASE64_STANDARD.decode(signature).unwrap();
    let report: ParityReport =
        serde_json::from_slice(&fs::read(fixtures.join("small.json")).unwrap()).unwrap();
    let text = serde_json::to_string(&report).unwrap();
    fs::write(
        dir.join("signed"),
        format!("kraft-bridge parity report 1\n{text}"),
    )
    .unwrap();
    fs::write(dir.join("value"), &signature).unwrap();

    let openssl = |arguments| run(dir, "openssl", arguments);
    let signed = openssl("pkeyutl -sign -rawin -inkey signer.pem -in signed");
    let verified = openssl("pkeyutl -verify -rawin -pubin -inkey signer.pub.pem -in signed -sigfile value");
    let public_key = openssl("pkey -in signer.pem -pubout -outform DER");
    let output = run(dir, PROGRAM, "verify-report small.signed.json --json");

    assert_eq!(signed, signature);
    assert!(String::from_utf8_lossy(&verified).contains("Signature Verified Successfully"));
    let output: Value = serde_json::from_slice(&output).unwrap();
    let fingerprint = format!("{:x}", Sha256::digest(public_key));
    assert_eq!(output["signature"]["fingerprint"], fingerprint);
}
