//! Reads only the znodes that describe the health of brokers and partitions, through a session that stays open.

use super::connect::ensemble_error;
use super::options::ConnectOptions;
use super::session::{Session, await_response};
use super::walk::ReadResult;
use crate::capture::CaptureError;
use crate::legacy::paths::{state_path, topic_config_path};
use crate::legacy::{Decoder, Origin};

/// A session for polling a cluster's health. The reads are current, but not atomic. Every method is cancel safe.
pub struct HealthReader {
    session: Session,
}

impl HealthReader {
    /// Opens a session.
    ///
    /// # Errors
    ///
    /// [`CaptureError`] if no server is reachable within the connection timeout, or authentication fails.
    pub async fn open(options: ConnectOptions) -> Result<HealthReader, CaptureError> {
        let session = Session::open(options).await?;
        Ok(HealthReader { session })
    }

    /// Reads the cluster id, the controller, `/migration` and the brokers' registrations.
    ///
    /// # Errors
    ///
    /// [`CaptureError`] if the connection is lost or a znode is unreadable.
    pub async fn read_nodes(&mut self, decoder: &mut Decoder) -> Result<(), CaptureError> {
        self.session.sync().await?;
        let mut paths = self.children("/brokers/ids").await?;
        paths.extend(Origin::paths().chain(["/controller"]).map(str::to_owned));
        self.read(&paths, decoder).await?;
        if decoder.cluster().cluster_id.is_none() {
            // An id is derived only for a cluster that has a topic.
            let mut topics = self.children("/brokers/topics").await?;
            topics.truncate(1);
            self.read(&topics, decoder).await?;
        }
        Ok(())
    }

    /// Reads the partitions, and the configs of topics and brokers. Call [`HealthReader::read_nodes`] first.
    ///
    /// # Errors
    ///
    /// Same as [`HealthReader::read_nodes`].
    pub async fn read_partitions(&mut self, decoder: &mut Decoder) -> Result<(), CaptureError> {
        let topics = self.children("/brokers/topics").await?;
        self.read(&topics, decoder).await?;
        let mut paths = self.children("/admin/delete_topics").await?;
        paths.extend(self.children("/config/brokers").await?);
        for (name, topic) in &decoder.cluster().topics {
            paths.push(topic_config_path(name));
            paths.extend(topic.partitions.keys().map(|index| state_path(name, *index)));
        }
        self.read(&paths, decoder).await
    }

    /// Closes the session, so that the servers need not wait for it to expire.
    pub async fn close(self) {
        self.session.close().await;
    }

    /// Returns the paths of a znode's children; none if it does not exist.
    async fn children(&self, path: &str) -> Result<Vec<String>, CaptureError> {
        let client = self.session.client();
        match await_response(client, client.list_children(path)).await {
            Ok(names) => Ok(names.iter().map(|name| format!("{path}/{name}")).collect()),
            Err(zookeeper_client::Error::NoNode) => Ok(Vec::new()),
            Err(error) => Err(self.unreadable(path, error)),
        }
    }

    async fn read(&mut self, paths: &[String], decoder: &mut Decoder) -> Result<(), CaptureError> {
        for (path, result) in paths.iter().zip(self.session.read(paths).await?) {
            match result {
                ReadResult::Read { .. } => result.deliver(path, decoder)?,
                ReadResult::Missing => {}
                ReadResult::Unreadable(reason) => return Err(self.unreadable(path, reason)),
            }
        }
        Ok(())
    }

    fn unreadable(&self, path: &str, reason: impl std::fmt::Display) -> CaptureError {
        ensemble_error(&self.session.options, format!("cannot read {path}: {reason}"))
    }
}
