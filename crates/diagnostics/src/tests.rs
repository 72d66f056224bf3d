//! Checks the table of codes, and generates `docs/reference/findings.md` from it.

use super::*;

const INTRODUCTION: &str = "\
# Finding codes

<!-- Generated from crates/diagnostics/src/table/ by `UPDATE_DOCS=1 cargo test`. Do not edit. -->

`preflight`, `migrate`, `prepare-broker` and `verify` report each problem with a code in brackets, such as
`error[no-cluster-id]`. Search this page for the code, or run `kraft-bridge explain CODE`.

| Severity | Printed as | Meaning |
|---|---|---|
| Blocker | `error` | Nothing is changed, and the exit status is not 0. |
| Warning | `warning` | Something is changed or not migrated. Review it before you continue. |
| Info | `info` | Nothing is lost. |

`--accept CODE` turns a blocker into a warning, and `--accept CODE@PATH` does so for one znode. The problem
remains. Pass the same `--accept` options to `preflight`, `migrate` and `prepare-broker`.
";

const ONLINE_INTRODUCTION: &str = r#"
`finalize`, `rollback` and `cleanup` exit with 1 and print each blocker as `error[CODE]`. None can be accepted.
With `--json`, and in `status --json` and a controller's `/status`, `blockers` is a list of objects:

```json
{"code": "fenced-brokers", "message": "broker 2 is fenced", "brokers": [2], "fix": "start each broker…"}
```

Codes are stable; messages may change. A blocker has no `fix` field if the fix depends on the case:
its message then has the details.

| Code | Meaning | Impact | Fix |
|---|---|---|---|
"#;

/// Returns `text` as a sentence, with Markdown's special characters escaped outside backticks.
fn sentence(text: &str) -> String {
    let first_word = text.split(' ').next().unwrap();
    let is_identifier = first_word.trim_end_matches([';', ',']).contains(['.', '-', '=']);
    let (first, rest) = text.split_at(usize::from(!is_identifier));
    let text = first.to_uppercase() + rest + ".";
    let escape = |(index, part): (usize, &str)| match index % 2 {
        0 => part
            .replace('*', "\\*")
            .replace('<', "\\<")
            .replace("__", "\\_\\_"),
        _ => part.to_owned(),
    };
    text.split('`')
        .enumerate()
        .map(escape)
        .collect::<Vec<_>>()
        .join("`")
}

fn entry(info: &CodeInfo) -> String {
    let mut text = format!("\n### {}\n\n{}\n\n", info.name, sentence(info.summary));
    for (label, value) in info.explanation() {
        text += &format!(
            "- **{}** {}\n",
            sentence(label).replace('.', ":"),
            sentence(&value)
        );
    }
    text
}

#[test]
fn reference_page_is_current() {
    let (mut contents, mut entries) = (String::from("\n"), String::new());
    let mut add = |section: &str, text: String| {
        contents += &format!(
            "- [{section}](#{})\n",
            section.to_lowercase().replace(' ', "-").replace(':', "")
        );
        entries += &format!("\n## {section}\n{text}");
    };
    for codes in Code::ALL.chunk_by(|a, b| a.info().section == b.info().section) {
        let text = codes.iter().map(|code| entry(code.info())).collect();
        add(codes[0].info().section, text);
    }
    let mut table = ONLINE_INTRODUCTION.to_owned();
    for info in BlockerCode::ALL.iter().map(|code| code.info()) {
        let cells = [info.summary, info.impact, &info.full_fix()].map(sentence);
        table += &format!("| `{}` | {} |\n", info.name, cells.join(" | "));
    }
    add(BlockerCode::Unknown.info().section, table);
    kraft_bridge_harness::assert_snapshot(
        "docs/reference/findings.md",
        &format!("{INTRODUCTION}{contents}{entries}"),
    );
}

#[test]
fn names_are_unique() {
    for &code in Code::ALL {
        assert_eq!(Code::from_name(code.name()), Some(code));
    }
}

/// Returns the rows of all findings and of all blockers of an online migration.
fn rows() -> impl Iterator<Item = &'static CodeInfo> {
    let findings = Code::ALL.iter().map(|code| code.info());
    findings.chain(BlockerCode::ALL.iter().map(|code| code.info()))
}

fn explained(info: &CodeInfo, label: &str) -> Option<String> {
    let line = info.explanation().find(|line| line.0 == label);
    line.map(|(_, text)| text)
}

#[test]
fn every_code_is_explained_with_an_impact_and_a_fix() {
    for info in rows() {
        let impact = explained(info, "impact").unwrap_or_default();
        let is_vague = ["not checked", "not compared", "not migrated"].contains(&&*impact);
        assert!(!info.impact.is_empty() && !is_vague, "{}", info.name);
        assert!(explained(info, "fix").is_some(), "{}", info.name);
    }
}

#[test]
fn blocking_findings_are_printed_with_a_fix() {
    for info in Code::ALL.iter().map(|code| code.info()) {
        let is_blocker = matches!(info.class, Class::Blocker(_));
        assert!(!is_blocker || !info.fix.is_empty(), "{}", info.name);
    }
}

#[test]
fn only_an_info_needs_no_action_by_default() {
    let fix = |class| {
        explained(
            &CodeInfo {
                class,
                ..CodeInfo::DEFAULT
            },
            "fix",
        )
    };

    assert_eq!(fix(Class::Info).as_deref(), Some("no action is needed"));
    assert_eq!(fix(Class::Warning), None);
    assert_eq!(fix(Class::Blocker(Accept::ByCode)), None);
}

#[test]
fn finding_survives_its_json_form() {
    let finding = Code::SecretRedacted.at_key("/config/users/a", "password", "redacted");
    let notice = Notice::from(finding.clone());

    assert_eq!(finding.key(), Some("password"));
    assert!(notice.is(Code::SecretRedacted) && !notice.is(Code::Unreadable));
    assert_eq!(Finding::try_from(notice).unwrap(), finding);
}
