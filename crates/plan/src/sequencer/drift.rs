//! Derives the setup that each node really runs, which can differ from its last launch in the journal.

use kraft_bridge_health::{BrokerMode, LiveBroker, Phase};
use kraft_bridge_metadata::version::release_line;
use kraft_bridge_protocol::NodeId;

use super::history::History;
use super::step::Setup;
use super::{Launch, Observation};
use crate::{Manifest, Method, Node, Program, Stage, Upgrade};

/// A journal and an observation to compare.
pub(super) struct Drift<'a> {
    pub(super) manifest: &'a Manifest,
    pub(super) history: &'a History,
    pub(super) observation: &'a Observation,
}

impl Drift<'_> {
    /// Returns the launches that the observation shows and the journal does not.
    pub(super) fn launches(&self) -> Vec<Launch> {
        let changed = |node: &Node| {
            let setup = self.setup(node)?;
            (!self.history.has_launch(node.id, setup)).then(|| setup.launch(node.id))
        };
        self.manifest.nodes.iter().filter_map(changed).collect()
    }

    /// Returns the setup that a node runs; `None` if it is down, or if the observation is incomplete.
    pub(super) fn setup(&self, node: &Node) -> Option<Setup> {
        let (manifest, seen) = (self.manifest, self.observation);
        let is_finalized = seen.phase? == Phase::Finalized;
        if !seen.listening.contains(&node.id) || (manifest.method == Method::Offline && !is_finalized) {
            return None;
        }
        if node.broker.is_none() {
            return self.controller_setup(node.id, is_finalized);
        }
        // A znode can outlive its broker, and a broker that the controllers reject has only a znode.
        let live = seen.health.as_ref()?.brokers.get(&node.id);
        let in_kraft_mode = live.filter(|broker| broker.mode == BrokerMode::Kraft);
        let broker = in_kraft_mode.or(seen.zookeeper_processes.get(&node.id))?;
        match (manifest.method, broker.mode) {
            (Method::Offline, mode) => (mode == BrokerMode::Kraft).then_some(Setup::FINAL),
            (_, BrokerMode::Zookeeper) => Some(self.zookeeper_setup(node.id, broker)),
            (_, BrokerMode::Migration) => Some(Setup::online_broker(manifest, Stage::Migration)),
            (_, BrokerMode::Kraft)
                if (is_finalized || manifest.upgrades_in_dual_write) && self.is_final(node.id, broker) =>
            {
                Some(Setup::FINAL)
            }
            (_, BrokerMode::Kraft) => Some(Setup::online_broker(manifest, Stage::Kraft)),
        }
    }

    fn controller_setup(&self, node: NodeId, is_finalized: bool) -> Option<Setup> {
        let (manifest, state) = (self.manifest, self.observation.controllers.as_ref()?.get(&node)?);
        let apache = state.apache.filter(|_| manifest.method == Method::Online);
        if let Some(setup) = apache.and_then(|process| self.apache_setup(node, process)) {
            return Some(setup);
        }
        let last = Setup::controller(self.manifest, Stage::Final);
        match (state.is_kraft_bridge?, self.manifest.keeps_controllers) {
            (false, false) if is_finalized => Some(last),
            (true, true) if self.history.has_launch(node, last) => Some(last),
            (true, _) if self.manifest.method == Method::Online => {
                Some(Setup::new(Program::KraftBridge, Stage::Migration))
            }
            _ => None,
        }
    }

    fn zookeeper_setup(&self, node: NodeId, broker: &LiveBroker) -> Setup {
        let manifest = self.manifest;
        let recorded = self.history.launches.get(&node).map(Setup::from);
        let recorded = recorded.filter(|setup| setup.stage.mode() == BrokerMode::Zookeeper);
        let stage = match manifest.upgrade {
            Upgrade::None => return recorded.unwrap_or(Setup::ORIGINAL),
            Upgrade::Reversible => Stage::Original,
            Upgrade::Permanent => Stage::Rollback,
            // Its protocol version may still be the old one, so a rollback restarts it.
            Upgrade::Separate => Stage::Upgrade,
        };
        let upgraded = Setup {
            program: Program::KafkaBridge,
            stage,
        };
        let seen = self
            .is_upgraded(broker, Setup::ORIGINAL, upgraded)
            .map(|is_upgraded| if is_upgraded { upgraded } else { Setup::ORIGINAL });
        let recorded = recorded.filter(|setup| seen.is_none_or(|seen| seen.program == setup.program));
        recorded.or(seen).unwrap_or(Setup::ORIGINAL)
    }

    /// Returns true if a broker in KRaft mode has had its last restart. In doubt, it restarts again.
    fn is_final(&self, node: NodeId, broker: &LiveBroker) -> bool {
        self.runs_target_release(broker)
            .unwrap_or_else(|| self.history.has_launch(node, Setup::FINAL) || self.is_past_last_restart())
    }

    /// Returns whether a broker of an online migration runs the target release; `None` if that is unknown.
    pub(super) fn runs_target_release(&self, broker: &LiveBroker) -> Option<bool> {
        self.is_upgraded(
            broker,
            Setup::online_broker(self.manifest, Stage::Kraft),
            Setup::FINAL,
        )
    }

    /// Returns whether a broker has been upgraded from `old` to `new`; `None` if the release does not show that.
    fn is_upgraded(&self, broker: &LiveBroker, old: Setup, new: Setup) -> Option<bool> {
        let [old, new] = [old, new].map(|setup| setup.program.newest_release(self.manifest));
        let running = release_line(broker.version.as_ref()?)?;
        (old < new).then_some(running >= new)
    }

    /// Returns true if Apache Kafka has replaced a kraft-bridge controller, which follows the last restart of the brokers.
    pub(super) fn is_past_last_restart(&self) -> bool {
        let mut controllers = self.observation.controllers.iter().flatten();
        !self.manifest.controller_behavior().finalizes_by_election
            && controllers.any(|(_, state)| state.apache.is_some_and(|it| !it.is_migrating))
    }
}
