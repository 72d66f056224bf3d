//! The commands that are measured.

use clap::ValueEnum;
use serde::{Deserialize, Serialize};

/// A command and its source, in the order of the table.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, ValueEnum, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub(crate) enum Row {
    MigrateDataDir,
    VerifyDataDir,
    MigrateCapture,
    VerifyCapture,
    PrepareBroker,
    MigrateLive,
    Kafka,
}

impl Row {
    /// Returns the row's name in Markdown.
    pub(crate) fn label(self) -> &'static str {
        match self {
            Row::MigrateDataDir => "`migrate`, data directory",
            Row::VerifyDataDir => "`verify`, data directory",
            Row::MigrateCapture => "`migrate`, capture",
            Row::VerifyCapture => "`verify`, capture",
            Row::PrepareBroker => "`prepare-broker`, capture",
            Row::MigrateLive => "`migrate`, live ensemble",
            Row::Kafka => "Kafka's metadata copy",
        }
    }

    /// Returns the largest size at which the row finishes within a few minutes.
    pub(crate) fn max_partitions(self) -> u32 {
        match self {
            Row::Kafka => 100_000,
            Row::PrepareBroker | Row::MigrateLive => 1_000_000,
            _ => u32::MAX,
        }
    }
}
