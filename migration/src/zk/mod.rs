//! The live ensemble: how to reach it, how it is read, and how the controller of a migration writes to it.
//!
//! Everything that needs a runtime, TLS or SASL is behind the feature `live`.

mod controller;
#[cfg(any(feature = "live", test))]
mod estimate;
#[cfg(feature = "live")]
mod follow;
#[cfg(feature = "live")]
mod followed;
#[cfg(feature = "live")]
mod live;
mod options;
mod outage;
#[cfg(any(feature = "live", test))]
mod outline;
mod own_writes;
#[cfg(any(feature = "live", test))]
mod passes;
#[cfg(any(feature = "live", test))]
mod pieces;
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
pub use controller::EnsembleClient;
pub use controller::{
    Claim, ControllerSession, Ensemble, Found, Leader, Outcome, Payload, Refusal, Unread, Why, Write,
    WriteError,
};
#[cfg(feature = "live")]
pub use follow::Follower;
#[cfg(feature = "live")]
pub use followed::FollowedEnsemble;
#[cfg(feature = "live")]
pub use live::LiveEnsemble;
pub use options::{ConnectOptions, JUTE_MAXBUFFER, TlsOptions};
pub use outage::{Outage, OutageGuard};
pub use own_writes::OwnWrites;
pub use uri::{EnsembleUri, EnsembleUriError, SCHEME};
