//! Tests that `verify-report` distinguishes signed reports from modified ones.

use std::fs;
use std::path::{Path, PathBuf};

use serde_json::Value;

use crate::apply::{offline_plan, run};
use crate::support::kraft_bridge;

fn fixture(name: &str) -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR"))
        .join("fixtures/reports")
        .join(name)
}

/// Runs `verify-report` on a file. Returns the exit code and the output.
fn verify_report(file: &Path, arguments: &[&str]) -> (i32, String) {
    let output = kraft_bridge()
        .arg("verify-report")
        .arg(file)
        .args(arguments)
        .output()
        .unwrap();
    let bytes = [output.stdout, output.stderr].concat();
    (output.status.code().unwrap(), String::from_utf8(bytes).unwrap())
}

fn public_key() -> String {
    fixture("signer.pub.pem").display().to_string()
}

/// Renders the signed report as HTML.
fn signed_page(dir: &Path) -> PathBuf {
    let page = dir.join("page.html");
    let arguments = ["--html", page.to_str().unwrap()];
    assert_eq!(verify_report(&fixture("small.signed.json"), &arguments).0, 0);
    page
}

#[test]
fn signed_report_is_valid_with_the_signing_key() {
    let (status, output) = verify_report(&fixture("small.signed.json"), &["--key", &public_key()]);
    assert_eq!(status, 0, "{output}");
    assert!(
        output.contains("valid, signed with the given key\n  key: "),
        "{output}"
    );
    assert!(
        output.contains("different: 7 differences need attention"),
        "{output}"
    );
    assert!(output.contains("zxid 0x100000041 to 0x100000052"), "{output}");
}

#[test]
fn fingerprint_is_printed_when_no_key_is_given() {
    let (status, output) = verify_report(&fixture("small.signed.json"), &[]);
    assert_eq!(status, 0, "{output}");
    assert!(output.contains("the signer is unverified"), "{output}");
    let (_, json) = verify_report(&fixture("small.signed.json"), &["--json"]);
    let json: Value = serde_json::from_str(&json).unwrap();
    let fingerprint = json["signature"]["fingerprint"].as_str().unwrap();
    assert!(output.contains(&format!("key: {fingerprint}\n")), "{output}");
    assert_eq!(json["signature"]["result"], "unknown-key");
    assert_eq!(json["report"]["verdict"], "different");
}

#[test]
fn modified_wrong_key_and_unsigned_are_distinguished() {
    let dir = tempfile::tempdir().unwrap();
    let changed = dir.path().join("changed.json");
    let text = fs::read_to_string(fixture("small.signed.json")).unwrap();
    fs::write(
        &changed,
        text.replace("\"verdict\": \"different\"", "\"verdict\": \"equal\""),
    )
    .unwrap();
    let other = dir.path().join("other.pem");
    // The public key of the first test vector of RFC 8032, 7.1.
    let pem = "-----BEGIN PUBLIC KEY-----\nMCowBQYDK2VwAyEA11qYAYKxCrfVS/7TyWQHOg7hcvPapiMlrwIaaPcHURo=\n-----END \
         PUBLIC KEY-----\n";
    fs::write(&other, pem).unwrap();

    for (file, arguments, expected) in [
        (&changed, vec![], "is not valid: the signature does not match"),
        (
            &fixture("small.signed.json"),
            vec!["--key", other.to_str().unwrap()],
            "is not valid: signed with a different key",
        ),
        (&fixture("small.json"), vec![], "is not signed, so its integrity"),
    ] {
        let (status, output) = verify_report(file, &arguments);
        assert_eq!(status, 1, "{output}");
        assert!(output.contains(expected), "{output}");
    }
}

#[test]
fn html_report_carries_a_valid_signature() {
    let dir = tempfile::tempdir().unwrap();
    let page = signed_page(dir.path());
    let (status, output) = verify_report(&page, &["--key", &public_key()]);
    assert_eq!(status, 0, "{output}");
    assert!(output.contains("valid, signed with the given key"), "{output}");
    assert!(output.contains("page: matches its embedded data"), "{output}");
}

#[test]
fn html_report_with_modified_text_is_invalid() {
    let dir = tempfile::tempdir().unwrap();
    let page = signed_page(dir.path());
    let text = fs::read_to_string(&page).unwrap();
    fs::write(
        &page,
        text.replace(
            "ZooKeeper and KRaft differ",
            "ZooKeeper and KRaft have the same metadata",
        ),
    )
    .unwrap();
    let (status, output) = verify_report(&page, &["--key", &public_key()]);
    assert_eq!(status, 1, "{output}");
    assert!(
        output.contains("page: does not match its embedded data"),
        "{output}"
    );
}

#[test]
fn modified_report_is_not_rendered() {
    let dir = tempfile::tempdir().unwrap();
    let (changed, page) = (dir.path().join("changed.json"), dir.path().join("page.html"));
    let text = fs::read_to_string(fixture("small.signed.json")).unwrap();
    fs::write(&changed, text.replace("audit-3", "audit-4")).unwrap();
    assert_eq!(verify_report(&changed, &["--html", page.to_str().unwrap()]).0, 1);
    assert!(!page.exists());
}

#[test]
fn non_report_or_unknown_schema_is_an_error() {
    let dir = tempfile::tempdir().unwrap();
    let file = dir.path().join("file");
    for (content, expected) in [
        ("", "not a parity report"),
        (
            "<!DOCTYPE html><p>hello",
            "the HTML page contains no parity report",
        ),
        (
            r#"{"schemaVersion": 7, "toolVersion": "3.0.0"}"#,
            "use kraft-bridge 3.0.0",
        ),
    ] {
        fs::write(&file, content).unwrap();
        let (status, output) = verify_report(&file, &[]);
        assert_eq!(status, 2, "{output}");
        assert!(output.contains(expected), "{output}");
    }
    let (status, output) = verify_report(&dir.path().join("missing"), &[]);
    assert_eq!((status, output.contains("missing")), (2, true), "{output}");
}

#[test]
fn report_of_a_failed_apply_can_be_signed_afterwards() {
    let dir = tempfile::tempdir().unwrap();
    let plan = offline_plan(dir.path());
    let options = [
        "--hook",
        "/bin/true",
        "--timeout",
        "1s",
        "--accept",
        "settings-not-checked",
    ];
    run("apply", &plan, &options);
    let (_, output) = run("apply", &plan, &options[..4]);
    assert!(output.contains("state/migration-report.html"), "{output}");

    let key = fixture("signer.pem").display().to_string();
    for name in ["migration-report.html", "migration-report.json"] {
        let file = plan.join("state").join(name);
        assert_eq!(verify_report(&file, &[]).0, 1);
        assert_eq!(verify_report(&file, &["--sign", &key]).0, 0);
        let (status, output) = verify_report(&file, &["--key", &public_key()]);
        assert!(
            status == 0 && output.contains("stopped with an error"),
            "{output}"
        );

        let text = fs::read_to_string(&file).unwrap();
        assert!(
            text.contains("settings-not-checked"),
            "the first run's acceptance is missing"
        );
        fs::write(&file, text.replacen("stopped with an error", "is complete", 1)).unwrap();
        assert_eq!(verify_report(&file, &[]).0, 1);
        assert_eq!(verify_report(&file, &["--sign", &key]).0, 2);
    }
}
