use proptest::prelude::*;

use super::*;

fn parse(text: &str) -> Document {
    Document::parse(Path::new("file"), text.as_bytes()).unwrap()
}

fn text(document: &Document) -> String {
    String::from_utf8(document.to_bytes()).unwrap()
}

#[test]
fn edits_keep_comments_order_and_continuation_lines() {
    let mut document =
        parse("# id \\\nbroker.id : 1\na.b=x \\\n  ${file:/s:k}\nz.k=1\\\n 2\n! end\nu.v=1\nu.v=2");

    document.replace("broker.id", "node.id", "1");
    document.remove(|key| key == "z.k");
    document.set("a.b", "x ${file:/s:k}");
    document.heading("Unused");
    document.heading("New");
    document.set("n.m", "A://h:1");
    document.push("u.v", ',', "3");

    assert_eq!(
        text(&document),
        "# id \\\nnode.id=1\na.b=x \\\n  ${file:/s:k}\n! end\nu.v=2,3\n\n# New\nn.m=A://h:1\n"
    );
}

#[test]
fn new_variables_have_the_style_of_the_file() {
    for (before, added) in [
        ("KAFKA_A=1\n", "KAFKA_B___C=x \"y\";\n"),
        ("KAFKA_A=\"1\"\r\n", "KAFKA_B___C='x \"y\";'\r\n"),
        ("export KAFKA_A=1\n", "export KAFKA_B___C='x \"y\";'\n"),
    ] {
        let mut document = parse(before);
        document.set("b-c", "x \"y\";");
        assert_eq!(text(&document), format!("{before}{added}"));
    }
}

#[test]
fn new_variables_are_safe_from_interpolation() {
    for (before, added) in [
        ("KAFKA_A=1\n", "KAFKA_B=\\u0024{file:/s:k}\n"),
        ("KAFKA_A='1'\n", "KAFKA_B='${file:/s:k}'\n"),
    ] {
        let mut document = parse(before);
        document.set("b", "${file:/s:k}");
        assert_eq!(text(&document), format!("{before}{added}"));
        assert_eq!(document.values().get("b"), Some("${file:/s:k}"));
    }
}

#[test]
fn key_without_a_variable_is_reported() {
    let mut document = parse("KAFKA_A=1\n");

    document.set("a.b", "2");
    assert_eq!(document.ineffective_key(), None);
    document.set("a.B", "2");
    assert_eq!(document.ineffective_key(), Some("a.B"));
}

#[test]
fn secrets_are_redacted() {
    let document = parse(
        "KAFKA_SSL_KEY_PASSWORD=hush\nKAFKA_A_SASL_JAAS_CONFIG=hush\nKAFKA_SSL_KEYSTORE_KEY=hush\nKAFKA_NODE_ID=1",
    );

    let shown: Vec<String> = document.lines().iter().map(Line::redacted).collect();
    assert!(
        !shown.concat().contains("hush") && shown[3] == "KAFKA_NODE_ID=1",
        "{shown:?}"
    );
}

#[test]
fn secrets_of_plugins_and_of_the_jvm_are_redacted() {
    for text in [
        "plugin.api.key=hush",
        "plugin.passphrase=hush",
        "#ssl.key.password=hush",
        "plugin.url=https://a:hush@b",
        "KAFKA_OPTS=-Djavax.net.ssl.keyStorePassword=hush",
    ] {
        assert!(
            parse(text).lines()[0].redacted().ends_with("=[redacted]"),
            "{text}"
        );
    }
}

fn any_file() -> impl Strategy<Value = String> {
    prop_oneof![
        "(([ab]\\.[ab])?[ =:#!\\\\é]{0,3}[x\\\\]{0,2}(\n|\r|\r\n)?){0,8}",
        "KAFKA_Z=1\n((export )?KAFKA_[AB]_[AB]=(x|'x\ny'|\"\\\\\"\"|)\r?\n|#x\n|\n){0,6}(KAFKA_A_A=y)?",
    ]
}

proptest! {
    #[test]
    fn edit_changes_only_its_key(file in any_file(), key in "[ab]\\.[ab]", value in proptest::option::of("(?s).{0,8}|['\"\\\\$` a]{0,6}")) {
        let before = parse(&file);
        prop_assert_eq!(text(&before), file);

        let mut after = before.clone();
        match &value {
            Some(value) => after.set(&key, value),
            None => after.remove(|other| other == key),
        }

        let read = Properties::decode(Path::new("file"), &after.to_bytes()).unwrap();
        prop_assert_eq!(read.get(&key), value.as_deref().map(|value| value.trim_matches(|char| char <= ' ')));
        for other in before.values().keys().chain(read.keys()).filter(|other| *other != key) {
            prop_assert_eq!(read.get(other), before.values().get(other));
        }
        let others = |document: &Document| -> Vec<Vec<u8>> {
            let lines = document.lines().iter().filter(|line| line.key() != Some(&key));
            lines.map(|line| line.bytes.trim_ascii_end().to_vec()).collect()
        };
        prop_assert_eq!(others(&after), others(&before));
    }
}
