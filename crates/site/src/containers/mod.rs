//! Clusters that run in Docker Compose or in a Kubernetes StatefulSet.
//!
//! kraft-bridge stays on the operator's host, and calls `docker` or `kubectl`. It reaches the cluster through a
//! temporary gateway container, and reads the brokers' stores from copies in the plan.

mod attach;
mod backup;
mod bundle;
mod check;
pub mod compose;
pub mod deployment;
mod exec;
mod hand_over;
pub mod images;
pub mod inspect;
mod json;
pub mod kubernetes;
mod model;
mod platform;
mod preflight;
pub mod rehearse;
mod site;
mod template;
mod transfer;
mod users;
mod variables;
mod workload;
mod yaml;

pub use attach::{Gateway, attach};
use exec::Exec;
pub use images::Images;
use kraft_bridge_node::kafka::references;
use model::User;
pub use model::{Broker, CONTROLLER_VOLUME, Cluster, Deployment, Location, Workload};
pub use platform::{Candidate, Platform, TaskContainer};
pub use preflight::running_brokers;
pub(crate) use site::Containers;

use crate::Deliverables;
