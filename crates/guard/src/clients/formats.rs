//! Decodes the output of the Prometheus JMX exporter, Jolokia and `JmxTool` into samples.

use std::collections::BTreeMap;

use prometheus_parse::LineInfo;
use serde_json::{Deserializer, Value};

use super::normalized;

/// The reason why a text has no usable metrics.
#[derive(Debug, thiserror::Error)]
pub enum FormatError {
    /// No line is a metric.
    #[error("the content is not output of the Prometheus JMX exporter, Jolokia or JmxTool")]
    Unknown,
    /// The JSON is malformed or truncated.
    #[error("the JSON is invalid ({0})")]
    Json(serde_json::Error),
    /// Jolokia has rejected a request.
    #[error("Jolokia returned status {0}")]
    Jolokia(u64),
    /// The values of `JmxTool`'s default format are missing, or contain commas.
    #[error("JmxTool's values do not match its header; run it with `--report-format properties`")]
    Columns,
    /// The exporter has read only some MBeans.
    #[error("the exporter reports jmx_scrape_error")]
    Scrape,
}

/// A series, or a numeric attribute of an MBean. Its name and the labels' keys are normalized.
pub(super) struct Sample {
    pub(super) name: String,
    labels: BTreeMap<String, String>,
    pub(super) value: u64,
}

impl Sample {
    fn new(name: &str, labels: &str, value: &str) -> Option<Sample> {
        // Splits within quotes too: Bitnami's rules yield `request="Fetch, version=3"`.
        let labels = labels.split(',').filter_map(|pair| pair.split_once('='));
        let value: f64 = value.trim().trim_matches('"').parse().ok()?;
        Some(Sample {
            name: normalized(name),
            labels: labels
                .map(|(key, value)| (normalized(key), value.trim_matches('"').to_owned()))
                .collect(),
            value: value.round().to_string().parse().ok()?,
        })
    }

    /// Names an attribute as the exporter does without rules.
    fn of_mbean(mbean: &str, attribute: &str, value: &str) -> Option<Sample> {
        let (domain, properties) = mbean.split_once(':')?;
        let mut sample = Sample::new(domain, properties, value)?;
        sample.name += &normalized(&format!("{}{attribute}", sample.label("type")?));
        Some(sample)
    }

    pub(super) fn label(&self, key: &str) -> Option<&str> {
        self.labels.get(key).map(String::as_str)
    }
}

/// Detects the format, and returns at least one sample.
pub(super) fn samples(text: &str) -> Result<Vec<Sample>, FormatError> {
    let is_json = text
        .trim_start_matches(['[', ' ', '\t', '\r', '\n'])
        .starts_with('{');
    let samples = if is_json {
        jolokia(text)?
    } else if let Some((_, table)) = text.split_once("\"time\",\"") {
        jmx_table(table).ok_or(FormatError::Columns)?
    } else {
        // Most series are about partitions, and a broker can have hundreds of thousands.
        let lines = text
            .lines()
            .filter(|line| !line.starts_with('#') && !line.contains("partition="));
        lines
            .filter_map(|line| jmx_line(line).or_else(|| series(line)))
            .collect()
    };
    if samples.is_empty() {
        Err(FormatError::Unknown)
    } else {
        Ok(samples)
    }
}

fn series(line: &str) -> Option<Sample> {
    match LineInfo::parse(line) {
        LineInfo::Sample {
            metric_name,
            labels,
            value,
            ..
        } => Sample::new(metric_name, labels.unwrap_or_default(), value),
        _ => None,
    }
}

/// Decodes a line of the formats `properties`, `csv` and `tsv`.
fn jmx_line(line: &str) -> Option<Sample> {
    let (mbean, rest) = line.rsplit_once(':')?;
    let (attribute, value) = rest.split_once(['=', ',', '\t'])?;
    Sample::of_mbean(mbean, attribute, value)
}

/// Decodes the last row of the format `original`. `table` starts with the name of the second column.
fn jmx_table(table: &str) -> Option<Vec<Sample>> {
    let mut lines = table.trim_end().lines();
    let names = Vec::from_iter(lines.next()?.split("\",\""));
    let values = Vec::from_iter(lines.next_back()?.split(',').skip(1));
    let samples = names.iter().zip(&values).filter_map(|(name, value)| {
        let (mbean, attribute) = name.rsplit_once(':')?;
        Sample::of_mbean(mbean, attribute, value)
    });
    (names.len() == values.len() && !table.contains("\"time\",")).then(|| samples.collect())
}

/// Decodes one or more responses to single or bulk reads.
fn jolokia(text: &str) -> Result<Vec<Sample>, FormatError> {
    let mut samples = Vec::new();
    for document in Deserializer::from_str(text).into_iter() {
        let responses = match document.map_err(FormatError::Json)? {
            Value::Array(responses) => responses,
            response => vec![response],
        };
        for response in responses {
            // 404 is the result of a pattern that matches no MBean.
            if let Some(status) = response["status"].as_u64().filter(|it| ![200, 404].contains(it)) {
                return Err(FormatError::Jolokia(status));
            }
            let requested = |key| response["request"][key].as_str().unwrap_or_default();
            flatten(
                requested("mbean"),
                requested("attribute"),
                &response["value"],
                &mut samples,
            );
        }
    }
    Ok(samples)
}

/// Adds a Jolokia value, which is nested by MBean and by attribute unless the request names exactly one.
fn flatten(mbean: &str, attribute: &str, value: &Value, samples: &mut Vec<Sample>) {
    let Value::Object(members) = value else {
        return samples.extend(Sample::of_mbean(mbean, attribute, &value.to_string()));
    };
    for (key, value) in members {
        if key.contains(':') {
            flatten(key, attribute, value, samples);
        } else {
            flatten(mbean, key, value, samples);
        }
    }
}
