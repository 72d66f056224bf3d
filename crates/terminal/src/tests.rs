//! Tests of diagnostics, wrapping and tables.

use super::{Column, Diagnostic, Level, Terminal};

const NARROW: Terminal = Terminal {
    width: Some(40),
    color: false,
};

fn lines(text: &str) -> Vec<&str> {
    text.lines().collect()
}

#[test]
fn diagnostic_wraps_but_keeps_paths_and_commands_whole() {
    let diagnostic = Diagnostic::new(Level::Error, "2 topics set segment.bytes below the minimum")
        .code("too-small")
        .line("at", "/config/topics/a-topic-with-a-very-long-name")
        .line("", "/config/topics/b")
        .line("impact", "brokers do not start after the migration")
        .line("fix", "run `kafka-configs.sh --alter --topic audit` first");

    assert_eq!(
        lines(&diagnostic.render(NARROW)),
        [
            "error[too-small]: 2 topics set",
            "    segment.bytes below the minimum",
            "  at:     /config/topics/a-topic-with-a-very-long-name",
            "          /config/topics/b",
            "  impact: brokers do not start after the",
            "          migration",
            "  fix:    run",
            "          `kafka-configs.sh --alter --topic audit`",
            "          first",
        ]
    );
    assert_eq!(diagnostic.render(Terminal::PLAIN).lines().count(), 5);
}

#[test]
fn diagnostic_is_colored_and_untrusted_text_is_escaped() {
    let colored = Terminal {
        color: true,
        ..NARROW
    };
    let diagnostic = Diagnostic::new(Level::Warning, "a\u{1b}[2J").line("at", "b\nc");

    assert_eq!(
        diagnostic.render(colored),
        "\u{1b}[1m\u{1b}[33mwarning\u{1b}[0m: \u{1b}[1ma\\u{1b}[2J\u{1b}[0m\n  \u{1b}[1mat\u{1b}[0m: b\\nc\n"
    );
}

#[test]
fn table_aligns_columns_and_wraps_the_last() {
    let rows = [
        ["1", "leader"],
        ["3000", "observer that has not fetched for two minutes"],
    ];

    let table = NARROW.table(
        [Column::Right("ID"), Column::Left("STATE")],
        rows.map(|row| row.map(String::from)),
    );

    assert_eq!(
        lines(&table),
        [
            "  ID  STATE",
            "   1  leader",
            "3000  observer that has not fetched for",
            "      two minutes"
        ]
    );
}

#[test]
fn table_that_is_too_wide_becomes_blocks() {
    let rows = [
        ["controller-1.kafka.example.com:9093", "leader"],
        ["b:9093", "voter"],
    ];

    let table = NARROW.table(
        [Column::Left("AT"), Column::Left("ROLE")],
        rows.map(|row| row.map(String::from)),
    );

    assert_eq!(
        lines(&table),
        [
            "AT    controller-1.kafka.example.com:9093",
            "ROLE  leader",
            "",
            "AT    b:9093",
            "ROLE  voter"
        ]
    );
}
