//! Benchmark results and the table that compares them.

use std::fmt::Write as _;

/// One measured value.
#[derive(Clone, Copy, Debug)]
struct Measurement {
    row: &'static str,
    size: u32,
    value: f64,
    unit: &'static str,
    higher_is_better: bool,
}

/// All measurements of one implementation.
#[derive(Debug, Default)]
pub(crate) struct Results(Vec<Measurement>);

impl Results {
    /// Records a value for which higher is better.
    pub(crate) fn rate(&mut self, row: &'static str, size: u32, value: f64, unit: &'static str) {
        self.push(row, size, value, unit, true);
    }

    /// Records a value for which lower is better.
    pub(crate) fn cost(&mut self, row: &'static str, size: u32, value: f64, unit: &'static str) {
        self.push(row, size, value, unit, false);
    }

    fn push(&mut self, row: &'static str, size: u32, value: f64, unit: &'static str, higher_is_better: bool) {
        println!("{row} ({size}): {value:.2} {unit}");
        self.0.push(Measurement {
            row,
            size,
            value,
            unit,
            higher_is_better,
        });
    }
}

/// Renders both sets of results side by side.
pub(crate) fn table(kafka_results: &Results, bridge_results: &Results) -> String {
    let mut text =
        "| benchmark | size | Apache Kafka | kraft-bridge | improvement |\n|---|---|---|---|---|\n"
            .to_owned();
    for (kafka, bridge) in kafka_results.0.iter().zip(&bridge_results.0) {
        let factor = if kafka.higher_is_better {
            bridge.value / kafka.value
        } else {
            kafka.value / bridge.value
        };
        writeln!(
            text,
            "| {} | {} | {:.2} {unit} | {:.2} {unit} | {factor:.1} |",
            kafka.row,
            kafka.size,
            kafka.value,
            bridge.value,
            unit = kafka.unit
        )
        .expect("writing to a String cannot fail");
    }
    text
}
