//! Plots time and memory against partitions as SVG, on logarithmic axes.

use itertools::Itertools;

use crate::process::Cost;
use crate::results::{Measurement, size_label};
use crate::row::Row;

/// The plotted rows and their colours, from the Okabe-Ito palette. The other rows would overlap them.
const SERIES: [(Row, &str); 4] = [
    (Row::MigrateDataDir, "#0072b2"),
    (Row::VerifyDataDir, "#009e73"),
    (Row::MigrateLive, "#e69f00"),
    (Row::Kafka, "#cc79a7"),
];
/// Size of a panel, in pixels.
const WIDTH: f64 = 340.0;
const HEIGHT: f64 = 280.0;

/// A logarithmic axis, with the decimal logarithms of its ends.
struct Axis {
    low: f64,
    high: f64,
}

impl Axis {
    /// Returns an axis that covers `values` with a margin.
    fn covering(values: impl Iterator<Item = f64>) -> Axis {
        let (low, high) = values.map(f64::log10).minmax().into_option().unwrap_or_default();
        Axis {
            low: low - 0.15,
            high: high + 0.15,
        }
    }

    /// Returns the position of `value`, from 0 to 1.
    fn fraction(&self, value: f64) -> f64 {
        (value.log10() - self.low) / (self.high - self.low)
    }

    fn powers_of_ten(&self) -> impl Iterator<Item = f64> {
        let powers = (-3..7).map(|exponent| 10_f64.powi(exponent));
        powers.filter(|&power| (0.0..=1.0).contains(&self.fraction(power)))
    }
}

/// Returns the SVG document.
pub(crate) fn render(results: &[Measurement]) -> String {
    let elements = [
        r#"<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 840 410" font-family="sans-serif" font-size="11">"#.to_owned(),
        r#"<rect width="840" height="410" fill="white"/>"#.to_owned(),
        panel(results, 60, "wall time, s", |cost| cost.seconds),
        panel(results, 480, "peak memory, MiB", |cost| cost.mebibytes),
        legend(),
        "</svg>\n".to_owned(),
    ];
    elements.join("\n")
}

fn panel(results: &[Measurement], left: u32, title: &str, get: fn(&Cost) -> f64) -> String {
    let runs = results.iter().flat_map(|result| &result.runs);
    let sizes = results.iter().map(|result| result.partitions).sorted().dedup();
    let x_axis = Axis::covering(sizes.clone().map(f64::from));
    let y_axis = Axis::covering(runs.map(get));
    let x = |partitions: u32| (WIDTH * x_axis.fraction(partitions.into())).round();
    let y = |value: f64| (HEIGHT * (1.0 - y_axis.fraction(value))).round();
    let mut elements = vec![
        format!(r#"<g transform="translate({left} 35)">"#),
        format!(r#"<rect width="{WIDTH}" height="{HEIGHT}" fill="none" stroke="gray"/>"#),
        text(WIDTH / 2.0, -12.0, "middle", title),
        text(WIDTH / 2.0, HEIGHT + 35.0, "middle", "partitions"),
    ];
    elements.extend(sizes.map(|size| text(x(size), HEIGHT + 17.0, "middle", &size_label(size))));
    for power in y_axis.powers_of_ten() {
        elements.push(format!(
            r#"<path d="M0 {}h{WIDTH}" stroke="lightgray"/>"#,
            y(power)
        ));
        elements.push(text(-6.0, y(power) + 4.0, "end", &power.to_string()));
    }
    for (row, colour) in SERIES {
        let series = results.iter().filter(|result| result.row == row);
        let points = series.map(|result| (x(result.partitions), y(get(&Cost::median(&result.runs)))));
        elements.push(line(&points.collect_vec(), colour));
    }
    elements.join("\n") + "\n</g>"
}

fn legend() -> String {
    let mut entries = SERIES.into_iter().zip(0..).map(|((row, colour), index)| {
        let label = row.label().replace('`', "");
        let left = 60.0 + 200.0 * f64::from(index);
        line(&[(left, 388.0), (left + 22.0, 388.0)], colour) + &text(left + 28.0, 392.0, "start", &label)
    });
    entries.join("\n")
}

fn line(points: &[(f64, f64)], colour: &str) -> String {
    let path = points.iter().map(|(x, y)| format!("{x},{y}")).join(" ");
    let dot = |(x, y): &(f64, f64)| format!(r#"<circle cx="{x}" cy="{y}" r="2.5" fill="{colour}"/>"#);
    let dots = points.iter().map(dot).join("");
    format!(r#"<polyline points="{path}" fill="none" stroke="{colour}" stroke-width="2"/>{dots}"#)
}

fn text(x: f64, y: f64, anchor: &str, content: &str) -> String {
    format!(r#"<text x="{x}" y="{y}" text-anchor="{anchor}">{content}</text>"#)
}
