use serde_json::json;

use super::*;

const FILE: &str = "---\n# top\nservices:\n    a: &a # first\n        image: old\n        ports:\n        - ${P}:1 # port\n\n    # second\n    b:\n        restart: no # why\n";

fn with_new_image(text: &str) -> String {
    let mut wanted = yaml::decode(text).unwrap();
    wanted["services"]["a"]["image"] = json!("new");
    let result = rewrite(text, text, &wanted).unwrap();
    assert_eq!(yaml::decode(&result).unwrap(), wanted);
    result
}

#[test]
fn only_the_changed_entry_is_rewritten() {
    assert_eq!(with_new_image(FILE), FILE.replace("old", "new"));
}

#[test]
fn merge_of_a_changed_anchor_keeps_its_old_content() {
    let result = with_new_image(&format!("{FILE}        <<: *a\n"));
    assert!(
        result.contains("restart: no # why\n        <<: *a\n        image: old\n"),
        "{result}"
    );
}

#[test]
fn flow_style_is_encoded_again() {
    with_new_image("{\n\"services\": {\"a\": {\"image\": \"old\"}}}");
}

#[test]
fn restored_entry_returns_to_its_place_and_a_new_one_is_last() {
    let wanted = json!({"a": 3, "b": 2, "c": 1});
    let result = rewrite("\nb: 2\n", "c: 1\n\nb: 2\n", &wanted).unwrap();
    assert_eq!(result, "c: 1\n\nb: 2\n\na: 3\n");
}

#[test]
fn empty_line_goes_and_returns_with_the_first_entry() {
    let original = "services:\n  a: 1\n\n  b: 2\n";
    let removed = rewrite(original, original, &json!({"services": {"b": 2}})).unwrap();
    assert_eq!(removed, "services:\n  b: 2\n");
    assert_eq!(
        rewrite(&removed, original, &yaml::decode(original).unwrap()).unwrap(),
        original
    );
}

#[test]
fn restored_entry_gets_its_comments_back() {
    let removed = rewrite(FILE, FILE, &json!({"services": {"a": {"image": "new"}}})).unwrap();
    assert!(!removed.contains("second"));
    assert_eq!(
        rewrite(&removed, FILE, &yaml::decode(FILE).unwrap()).unwrap(),
        FILE
    );
}

#[test]
fn anchors_and_comments_return_after_a_direct_start() {
    let original = "x-broker: &broker
  image: old # pinned
x-settings: &settings
  KAFKA_ZOOKEEPER_CONNECT: z
  # One day.
  KAFKA_CFG_LOG_RETENTION_HOURS: ${HOURS}
services:
  a:
    <<: *broker
    environment:
      <<: *settings
      KAFKA_BROKER_ID: 1 # first
  b:
    <<: [*broker]
    environment:
      KAFKA_BROKER_ID: 2
      <<: *settings
";
    let mut wanted = yaml::decode(original).unwrap();
    wanted["services"] = json!({"a": {"image": "new"}, "b": {}});
    let mut text = rewrite(original, original, &wanted).unwrap();
    for (name, id) in [("a", 1), ("b", 2)] {
        let mut wanted = yaml::decode(&text).unwrap();
        let variables =
            json!({"KAFKA_LOG_RETENTION_HOURS": "${HOURS}", "KAFKA_NODE_ID": id, "CLUSTER_ID": "c"});
        wanted["services"][name] = json!({"image": "new", "environment": variables});
        text = rewrite(&text, original, &wanted).unwrap();
    }

    let changes = [
        ("old", "new"),
        ("  KAFKA_ZOOKEEPER_CONNECT: z\n", ""),
        ("_CFG", ""),
        ("BROKER_ID", "NODE_ID"),
        ("${HOURS}", "${HOURS}\n  CLUSTER_ID: c"),
    ];
    assert_eq!(
        text,
        changes
            .iter()
            .fold(original.to_owned(), |text, (old, new)| text.replace(old, new))
    );
    let mut reverted = yaml::decode(&text).unwrap();
    reverted["services"] = yaml::decode(original).unwrap()["services"].clone();
    assert_eq!(rewrite(&text, original, &reverted).unwrap(), original);
}

#[test]
fn items_of_a_list_keep_their_comments() {
    let original = "list:\n  # first\n  - 'A=1'\n  - B=2 # gone\n  # third\n  - C=3 # why\n";
    let result = rewrite(original, original, &json!({"list": ["A=1", "C=4", "D=5"]})).unwrap();
    assert_eq!(
        result,
        "list:\n  # first\n  - 'A=1'\n  # third\n  - C=4 # why\n  - D=5\n"
    );
}

#[test]
fn later_anchors_of_the_owner_are_not_expanded() {
    let text = "a: 1\nx-new: &new\n  b: 1\nother:\n  <<: *new\n  'c:d': 2\n";
    let mut wanted = yaml::decode(text).unwrap();
    wanted["a"] = json!(2);
    assert_eq!(
        rewrite(text, "a: 1\nother:\n  b: 1\n", &wanted).unwrap(),
        text.replace("a: 1", "a: 2")
    );
}
