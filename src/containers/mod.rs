//! Clusters that run in Docker Compose or in a Kubernetes StatefulSet.
//!
//! kraft-bridge stays on the operator's host, and calls `docker` or `kubectl`. It reaches the cluster through a
//! temporary gateway container, and reads the brokers' stores from copies in the plan.

mod attach;
mod backup;
mod bundle;
pub(crate) mod check;
pub(crate) mod compose;
pub(crate) mod deployment;
pub(crate) mod exec;
pub(crate) mod images;
pub(crate) mod inspect;
mod json;
pub(crate) mod kubernetes;
mod model;
mod platform;
mod preflight;
mod references;
pub(crate) mod rehearse;
mod terminating;
mod threads;
mod transfer;
mod variables;
mod workload;
mod yaml;

pub(crate) use attach::{attach, detach};
use exec::Exec;
pub(crate) use images::Images;
pub(crate) use model::{Broker, CONTROLLER_VOLUME, Cluster, Deployment, Location, User, Workload};
pub(crate) use platform::{Candidate, Deliverables, Platform, TaskContainer};
pub(crate) use preflight::running_brokers;
pub(crate) use threads::concurrently;
