//! Access to a live ensemble: connecting, reading, and the migration controller's writes.
//!
//! Everything that needs an async runtime, TLS or SASL requires the `live` feature.

#[cfg(any(feature = "live", test))]
mod chunked_read;
#[cfg(feature = "live")]
mod clients;
#[cfg(feature = "live")]
mod connect;
mod controller;
#[cfg(feature = "live")]
mod digest_failure;
#[cfg(any(feature = "live", test))]
mod estimate;
#[cfg(feature = "live")]
mod forward;
#[cfg(feature = "live")]
mod four_letter;
#[cfg(feature = "live")]
mod health_reader;
#[cfg(feature = "kerberos")]
mod kerberos;
#[cfg(feature = "live")]
mod live;
mod options;
mod outage;
#[cfg(any(feature = "live", test))]
mod outline;
mod own_writes;
#[cfg(any(feature = "live", test))]
mod passes;
#[cfg(feature = "live")]
mod probe;
#[cfg(feature = "live")]
mod reads;
#[cfg(feature = "live")]
mod session;
#[cfg(feature = "live")]
mod throttle;
#[cfg(feature = "live")]
mod tls;
mod uri;
#[cfg(any(feature = "live", test))]
mod walk;
#[cfg(feature = "live")]
mod watched;
#[cfg(feature = "live")]
mod watcher;

#[cfg(feature = "live")]
pub use clients::Clients;
#[cfg(feature = "live")]
pub use connect::open_sessions;
#[cfg(feature = "live")]
pub use controller::EnsembleClient;
pub use controller::{
    ControllerSession, Ensemble, FailureCause, LeadershipClaim, MultiOp, MultiOutcome, QuorumLeader,
    ReadFailure, STOP_CONTROLLER, StopClaim, VersionedData, WriteError, WriteFailure, ZnodeConflict,
};
#[cfg(feature = "live")]
pub use health_reader::HealthReader;
#[cfg(feature = "live")]
pub use live::LiveEnsemble;
pub use options::{ConnectOptions, JUTE_MAXBUFFER};
pub use outage::{Outage, OutageGuard};
pub use own_writes::OwnWrites;
pub use uri::{EnsembleUri, EnsembleUriError, SCHEME};
#[cfg(feature = "live")]
pub use watched::WatchedEnsemble;
#[cfg(feature = "live")]
pub use watcher::ZkWatcher;
