//! Generates the documentation of the schedule.

use itertools::Itertools;

use super::{Moment, Per, Row, SCHEDULE, Validity};

const HEADER: &str = "# Checks during a run

<!-- Generated from crates/plan/src/sequencer/schedule by `UPDATE_DOCS=1 cargo test`. Do not edit. -->

`apply`, `finalize`, `rollback` and `revert` run these checks in addition to the steps of the runbook. The checks of one moment run in
this order. A run repeats a check only once its result is no longer valid, and a resumed run repeats all of them.

| moment | check | what must hold | valid until |
|---|---|---|---|";

fn line(row: &Row) -> String {
    let moment = match row.moment {
        Moment::AfterPause => "after a pause",
        Moment::Beginning => "at the beginning of a run",
        Moment::BeforeStep => "before a step",
        Moment::BeforeCheckStep => "before a step that only checks",
        Moment::BeforeChange => "before any change",
        Moment::BeforeStop => "before a stop",
        Moment::BeforeStart => "before a start",
        Moment::Serving => "once a broker responds",
        Moment::InSync => "once a node is ready",
        Moment::BetweenRestarts => "between two restarts",
        Moment::AfterWait => "after a wait",
        Moment::BeforeQuestion => "before a question",
    };
    let until = match row.until {
        Validity::NextAction => "the next action or wait",
        Validity::NextStart => "the next start or step",
        Validity::NextRestart => "the next restart",
        Validity::NextRoll => "the next rolling restart",
        Validity::NextStep => "the next step",
        Validity::NextPause => "the next interval, or a question that is not answered at once",
        Validity::NextQuestion => "the next question",
        Validity::NextReplan => "the remaining steps change",
    };
    let per = match row.per {
        Per::Cluster => "",
        Per::Node => ", for each node",
    };
    format!(
        "| {moment} | {:?} |{} | {until}{per} |",
        row.kind, row.description
    )
}

#[test]
fn reference_page_is_current() {
    let page = format!("{HEADER}\n{}\n", SCHEDULE.iter().map(line).join("\n"));
    kraft_bridge_harness::assert_snapshot("docs/reference/checks.md", &page);
}
