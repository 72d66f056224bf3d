//! The durations of the steps of an outage, from the journal of any build.

use std::fs;
use std::path::Path;

use anyhow::{Context, bail};
use itertools::Itertools;
use serde_json::Value;

const CONTROLLER: &str = "start-controllers";
const OVERLAPPED: &str = "prepare, while the controller starts";

/// A selection of steps by name.
type Selection<'a> = &'a dyn Fn(&str) -> bool;

/// The parts of the time between the broker's stop and its start, in milliseconds. A name can be repeated.
#[derive(Debug)]
pub(crate) struct Timings(Vec<(String, u32)>);

impl Timings {
    /// Reads a journal that reaches the start of broker 1.
    pub(crate) fn read(journal: &Path) -> anyhow::Result<Timings> {
        let text = fs::read_to_string(journal)?;
        let entries: Vec<Value> = text.lines().map(serde_json::from_str).try_collect()?;
        let outage = entries.iter().skip_while(|entry| entry["step"] != "stop-brokers");
        let (mut parts, mut elapsed, mut is_starting) = (Vec::new(), 0, false);
        for (previous, entry) in outage.tuple_windows() {
            let time = |entry: &Value| entry["time"].as_i64().context("an entry has no time");
            let duration = u32::try_from(time(entry)? - time(previous)?)?;
            is_starting |= previous["action"]["start"].is_array();
            if is_starting && previous["action"]["run"][0] == "prepare" {
                parts.push((OVERLAPPED.to_owned(), duration));
            } else {
                elapsed += duration;
            }
            if entry["event"] == "finished" {
                parts.push((name(&entry["step"]).to_owned(), std::mem::take(&mut elapsed)));
            } else if entry["action"]["start"][0]["node"] == 1 {
                parts.push(("checks before the start".to_owned(), elapsed));
                return Ok(Timings(parts));
            }
        }
        bail!("the run did not reach the start of the broker")
    }

    fn sum(&self, selects: Selection<'_>) -> u32 {
        self.0
            .iter()
            .filter(|(name, _)| selects(name))
            .map(|(_, duration)| duration)
            .sum()
    }
}

/// Returns the id of a step's task or operation, or else of the step.
fn name(step: &Value) -> &str {
    let id = step.get("cluster").or(step.pointer("/run/0")).unwrap_or(step);
    let key = id.as_object().and_then(|object| object.keys().next());
    id.as_str().or(key.map(String::as_str)).unwrap_or_default()
}

/// Prints the medians of the baseline's and the candidate's runs, with `segments` per partition and with one.
pub(crate) fn print_table(segments: usize, results: &[[Vec<Timings>; 2]; 2]) {
    println!(
        "\n| milliseconds | baseline, {segments} | candidate, {segments} | speedup | baseline, 1 | candidate, 1 | speedup \
         | candidate, {segments} to 1 |\n|---|---|---|---|---|---|---|---|"
    );
    let row = |title: &str, selects: Selection<'_>| {
        let median = |runs: &Vec<Timings>| {
            let mut sums = runs.iter().map(|run| run.sum(selects)).sorted();
            sums.nth(runs.len() / 2).unwrap_or_default()
        };
        let [many, one] = results.each_ref().map(|pair| pair.each_ref().map(median));
        let [left, right] = [many, one].map(|[old, new]| format!("{old} | {new} | {}", ratio(old, new)));
        println!("| {title} | {left} | {right} | {} |", ratio(many[1], one[1]));
    };
    let parts = results.iter().flatten().flatten().rev().flat_map(|run| &run.0);
    for step in parts.map(|(name, _)| name).unique() {
        row(step, &|name| name == step);
    }
    row("**own steps**", &|name| name != CONTROLLER);
    row("**own steps, outside the controller's start**", &|name| {
        name != CONTROLLER && name != OVERLAPPED
    });
    row("**no broker process**", &|_| true);
}

fn ratio(dividend: u32, divisor: u32) -> String {
    if dividend == 0 || divisor == 0 {
        return String::new();
    }
    format!("{:.2}×", f64::from(dividend) / f64::from(divisor))
}
