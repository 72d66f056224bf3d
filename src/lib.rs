//! kraft-bridge: migrates an Apache Kafka cluster from ZooKeeper to KRaft.
//!
//! The library offers three workflows, which the commands of the same names call: [`preflight`] checks a
//! cluster for blockers, [`migrate`] performs an offline migration, and [`verify()`] compares the result with
//! ZooKeeper. To run a controller, as an online migration does, use `kraft_bridge_server`.
//!
//! The functions block, so do not call them from async code. They log through `tracing`, and draw progress
//! bars if stderr is a terminal. Blockers and differences are returned as data; an error means that the
//! workflow could not run.
//!
//! # Example
//!
//! Migrate a capture of a Kafka 3.9 cluster, and verify the result:
//!
//! ```
//! use kraft_bridge::{Destination, MigrateOptions, MigrationMethod, Source, Verdict, VerifyOptions, View};
//!
//! # let temporary = tempfile::tempdir()?;
//! # let directory = temporary.path().join("kraft");
//! let source = Source {
//!     old_config: Some("fixtures/captures/kafka-3.9.2.properties".into()),
//!     ..Source::new("fixtures/captures/kafka-3.9.2.capture", &View::LOCAL)
//! };
//! let options = MigrateOptions::default();
//!
//! let checked = kraft_bridge::preflight(&source, &MigrationMethod::Offline(options.release), &[])?;
//! assert!(checked.is_clear(), "{:?}", checked.report.findings);
//!
//! let migrated = kraft_bridge::migrate(&source, &Destination::Directory(directory.clone()), &options)?;
//! assert_eq!(migrated.controllers.len(), 1);
//!
//! let report = kraft_bridge::verify(&source, &VerifyOptions::new(directory.to_string_lossy()))?;
//! assert_eq!(report.verdict, Verdict::Equal);
//! # anyhow::Ok(())
//! ```

mod apply;
pub mod cli;
mod report;
mod workflows;

pub use kraft_bridge_admin::{QuorumUri, QuorumUriError};
pub use kraft_bridge_config::View;
pub use kraft_bridge_diagnostics::{Acceptance, AcceptanceError};
pub use kraft_bridge_guard::data::{DataCheckOptions, PlanInputs};
pub use kraft_bridge_metadata::release::Release;
pub use kraft_bridge_migration::parity::{ParityReport, Verdict};
pub use kraft_bridge_node::migrate::{
    Destination, MigrateOptions, MigrateOutput, RecordSummary, WrittenController, migrate,
};
pub use kraft_bridge_observe::source::Source;

pub use self::workflows::{MigrationMethod, PreflightOutput, ShadowStatus, VerifyOptions, preflight, verify};
