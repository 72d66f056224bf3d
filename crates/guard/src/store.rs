//! The guards' records in `PLAN/state`.
//!
//! ```text
//! data/offsets.json                the offsets before the first stop; offline, only a rollback uses them
//! data/running.json                the segments before the first stop
//! data/purged.json                 the topics that were purged before the first start in KRaft mode
//! data/stopped.json                offline: the segments during the outage
//! data/latest.json                 the segments at the last check, which `verify PLAN` reads too
//! data/replicas-ID.pending.json    a broker's replicas before its stop, until their comparison has passed
//! data/replicas-ID.passed.json     the last record whose comparison has passed
//! revert-data/                     stopped.json and latest.json for a revert
//! damaged-replicas.json            the offsets at which replicas have differed from their peers
//! node-ID.listeners.json           a broker's listeners before its last stop
//! last-data-check.json             the result of the last data check
//! client-activity.json             the activity of the clients
//! planned-activity.json            the part of it that `plan` or `rehearse` has recorded
//! ```
//!
//! [`Plan::last_settings`] has the settings of a node before its last stop.

use std::collections::BTreeSet;
use std::fs;
use std::marker::PhantomData;
use std::path::{Path, PathBuf};

use kraft_bridge_files::atomic_file::{FileError, parent, rename};
use kraft_bridge_observe::journal::{read_json, write_json};
use kraft_bridge_plan::Plan;
use kraft_bridge_protocol::NodeId;
use kraft_bridge_site::files::remove;
use serde::Serialize;
use serde::de::DeserializeOwned;

use crate::activity::{PlannedActivity, Tracker};
use crate::data::peers::Suspects;
use crate::data::{BrokerRecord, DataResult, Listing, Listings, OnlineRecording};
use crate::listeners::Listeners;
use crate::settings::Reading;

/// The records of one plan.
#[derive(Clone, Copy, Debug)]
pub struct Store<'a> {
    plan: &'a Plan,
}

/// The recordings for the data check of a migration, or of a revert.
#[derive(Clone, Debug)]
pub struct DataDirectory(PathBuf);

/// A JSON file with a value of type `T`, which is replaced as a whole.
#[derive(Debug)]
pub struct Record<T> {
    path: PathBuf,
    content: PhantomData<T>,
}

impl<'a> Store<'a> {
    /// Returns the store of a plan, without reading it.
    pub fn new(plan: &'a Plan) -> Store<'a> {
        Store { plan }
    }

    /// Returns the recordings of the migration, which its rollback uses too.
    pub fn data(self) -> DataDirectory {
        DataDirectory(self.plan.state().join("data"))
    }

    /// Returns the recordings of a revert.
    pub fn revert_data(self) -> DataDirectory {
        DataDirectory(self.plan.state().join("revert-data"))
    }

    /// Returns the result of the last data check.
    pub fn data_result(self) -> Record<DataResult> {
        Record::at(self.plan.state().join("last-data-check.json"))
    }

    pub(crate) fn purged_topics(self) -> Record<BTreeSet<String>> {
        self.data().record("purged.json")
    }

    pub(crate) fn pending_replicas(self, broker: NodeId) -> Record<BrokerRecord> {
        self.data().record(&format!("replicas-{broker}.pending.json"))
    }

    pub(crate) fn passed_replicas(self, broker: NodeId) -> Record<BrokerRecord> {
        self.data().record(&format!("replicas-{broker}.passed.json"))
    }

    /// Notes that the comparison with the pending records of `brokers` has passed.
    pub(crate) fn pass_replicas(self, brokers: &[NodeId]) -> Result<(), FileError> {
        for &broker in brokers.iter().filter(|&&id| self.pending_replicas(id).exists()) {
            rename(
                &self.pending_replicas(broker).path,
                &self.passed_replicas(broker).path,
            )?;
        }
        Ok(())
    }

    pub(crate) fn suspects(self) -> Record<Suspects> {
        Record::at(self.plan.state().join("damaged-replicas.json"))
    }

    pub(crate) fn listeners(self, broker: NodeId) -> Record<Listeners> {
        Record::at(self.plan.state().join(format!("node-{broker}.listeners.json")))
    }

    pub(crate) fn settings(self, node: NodeId) -> Record<Reading> {
        Record::at(self.plan.last_settings(node))
    }

    pub(crate) fn planned_activity(self) -> Record<PlannedActivity> {
        Record::at(self.plan.state().join("planned-activity.json"))
    }

    pub(crate) fn activity(self) -> Record<Tracker> {
        Record::at(self.plan.state().join("client-activity.json"))
    }
}

impl DataDirectory {
    /// Returns the directory, which exists once anything is recorded.
    pub fn path(&self) -> &Path {
        &self.0
    }

    /// Returns the offsets before the first stop.
    pub fn offsets(&self) -> Record<OnlineRecording> {
        self.record("offsets.json")
    }

    pub(crate) fn running(&self) -> Record<Listing> {
        self.record("running.json")
    }

    pub(crate) fn stopped(&self) -> Record<Listing> {
        self.record("stopped.json")
    }

    pub(crate) fn latest(&self) -> Record<Listing> {
        self.record("latest.json")
    }

    /// Reads the three listings. One that is missing is empty.
    pub(crate) fn listings(&self) -> anyhow::Result<Listings> {
        Ok(Listings {
            running: self.running().read()?.unwrap_or_default(),
            stopped: self.stopped().read()?.unwrap_or_default(),
            latest: self.latest().read()?.unwrap_or_default(),
        })
    }

    fn record<T: Serialize + DeserializeOwned>(&self, name: &str) -> Record<T> {
        Record::at(self.0.join(name))
    }
}

impl<T: Serialize + DeserializeOwned> Record<T> {
    fn at(path: PathBuf) -> Record<T> {
        Record {
            path,
            content: PhantomData,
        }
    }

    /// Returns true if the value was written.
    pub fn exists(&self) -> bool {
        self.path.exists()
    }

    /// Reads the value; `None` if it was not written.
    ///
    /// # Errors
    ///
    /// Fails if the file is unreadable or invalid.
    pub fn read(&self) -> anyhow::Result<Option<T>> {
        read_json(&self.path)
    }

    /// Replaces the value atomically.
    ///
    /// # Errors
    ///
    /// Fails if the file or its directory cannot be written.
    pub fn write(&self, value: &T) -> anyhow::Result<()> {
        let directory = parent(&self.path);
        fs::create_dir_all(directory).map_err(FileError::at(directory, "create"))?;
        write_json(&self.path, value)
    }

    pub(crate) fn path(&self) -> &Path {
        &self.path
    }

    pub(crate) fn remove(&self) -> Result<(), FileError> {
        remove(&self.path)
    }
}
