//! Formats a controller of an online migration, or a node that replaces a lost one.

use anyhow::Context;
use kraft_bridge_config::keys::INTER_BROKER_PROTOCOL_VERSION;
use kraft_bridge_config::{Properties, View};
use kraft_bridge_log_dir::revert::is_reverted;
use kraft_bridge_metadata::release::Release;
use kraft_bridge_plan::{Method, Stage};
use serde::{Deserialize, Serialize};

use super::directories;
use super::inputs::migration_broker_config;
use super::runner::Runner;
use crate::format::{FormatOptions, format_node};

/// The content of a node's directories.
#[derive(PartialEq, Eq, Serialize, Deserialize)]
pub enum Content {
    /// Nothing.
    Empty,
    /// The identity of the node, and any data.
    Formatted,
    /// A broker's data that a revert has converted.
    Reverted,
}

impl Runner<'_> {
    pub(super) fn format(&mut self) -> anyhow::Result<()> {
        self.clear_controller(&self.load(Stage::Migration)?)?;
        let broker = migration_broker_config(self.plan).context("the plan has no broker")?;
        let release = Properties::load(&broker, &View::LOCAL)?
            .non_empty(INTER_BROKER_PROTOCOL_VERSION)
            // Only Kafka 3.9 runs in migration mode with an older protocol version than any release has.
            .map(|protocol| protocol.parse().unwrap_or(Release::V3_9));
        // The file for migration mode can need a JVM's plugins to connect.
        let stage = if self.plan.manifest.controller_behavior().loads_plugins {
            Stage::Kraft
        } else {
            Stage::Migration
        };
        self.log(&format_node(&FormatOptions {
            config: self.config(stage),
            cluster_id: Some(self.plan.manifest.cluster_id.clone()),
            release_version: release,
            zookeeper_jaas: self.plan.existing_zookeeper_jaas(),
            ..FormatOptions::default()
        })?);
        Ok(())
    }

    /// Reports whether the directory is formatted, after formatting an empty one if that is allowed.
    pub(super) fn join(&mut self, may_format: bool) -> anyhow::Result<Content> {
        let (config, manifest) = (self.load(Stage::Final)?, &self.plan.manifest);
        let is_formatted = match self.node.broker {
            Some(_) => directories::first_entry(&config)?.is_some(),
            None => directories::is_formatted(&config, &manifest.cluster_id)?,
        };
        if is_formatted && self.node.broker.is_some() {
            // The operator or a service manager may have tried to start it.
            self.force_recovery()?;
        }
        if !is_formatted && may_format {
            directories::check_access(&config, rustix::process::geteuid())?;
            // A follower ignores its bootstrap records, so the final file, which needs no ZooKeeper, fits every phase.
            self.log(&format_node(&FormatOptions {
                config: self.config(Stage::Final),
                cluster_id: Some(manifest.cluster_id.clone()),
                release_version: Some(
                    manifest
                        .controller_behavior()
                        .release_max
                        .unwrap_or(manifest.release),
                ),
                zookeeper_jaas: self.plan.existing_zookeeper_jaas(),
                no_initial_controllers: config.quorum.is_dynamic(),
                ..FormatOptions::default()
            })?);
            if manifest.method == Method::Online && self.node.broker.is_some() {
                // Every mode accepts a directory that has only version 0 of meta.properties.
                directories::remove_unused_metadata_log(&config, &manifest.cluster_id)?;
                directories::restore_zookeeper_mode(&config, &manifest.cluster_id)?;
            }
        }
        Ok(match (is_formatted, may_format) {
            (true, _) if self.node.broker.is_some() && is_reverted(&directories::scan(&config)?)? => {
                Content::Reverted
            }
            (false, false) => Content::Empty,
            _ => Content::Formatted,
        })
    }
}
