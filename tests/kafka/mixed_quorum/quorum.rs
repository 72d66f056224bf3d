//! A quorum of three kraft-bridge and Apache Kafka controllers, formatted by `kraft-bridge format`.

use std::path::PathBuf;

use kraft_bridge_harness::versions::{KAFKA_3_9, KAFKA_NEWEST, NEWEST_RELEASE};
use kraft_bridge_harness::{Properties, QuorumConfig, Tool, Tools, Voters, free_port};
use tempfile::TempDir;

use super::fault_scan;
use super::member::{Implementation, Member};
use crate::format_storage;

/// Node id of the broker, if the test has one.
pub(crate) const BROKER: i32 = 11;

/// A Kafka release.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Release {
    /// Version of the jars.
    pub(crate) version: &'static str,
    /// `--release-version`
    pub(crate) name: &'static str,
}

/// The last release that supports ZooKeeper.
pub(crate) const V3_9: Release = Release {
    version: KAFKA_3_9,
    name: "3.9",
};
/// The newest release.
pub(crate) const NEWEST: Release = Release {
    version: KAFKA_NEWEST,
    name: NEWEST_RELEASE,
};

/// Composition and configuration of a quorum.
#[derive(Clone, Debug)]
pub(crate) struct Case {
    /// Release of the Kafka nodes and tools.
    pub(crate) release: Release,
    pub(crate) voters: Voters,
    /// Implementations of nodes 1, 2 and 3.
    pub(crate) kinds: [Implementation; 3],
    /// Settings for every node.
    pub(crate) settings: Properties,
    /// Security protocol of the controller listener.
    pub(crate) protocol: &'static str,
    /// Settings for clients of the controllers.
    pub(crate) client: Properties,
}

impl Case {
    /// Creates a case with `bridge_nodes` kraft-bridge nodes that resign when elected; the rest run Kafka.
    pub(crate) fn new(release: Release, voters: Voters, bridge_nodes: usize) -> Case {
        let kind = |index| {
            if index < bridge_nodes {
                Implementation::Bridge {
                    keeps_leadership: false,
                }
            } else {
                Implementation::Kafka(release.version)
            }
        };
        Case {
            release,
            voters,
            kinds: std::array::from_fn(kind),
            settings: Properties::new(),
            protocol: "PLAINTEXT",
            client: Properties::new(),
        }
    }

    /// Lets the kraft-bridge nodes stay leader.
    pub(crate) fn keep_leadership(mut self) -> Case {
        for kind in &mut self.kinds {
            if let Implementation::Bridge {
                keeps_leadership: keeps,
            } = kind
            {
                *keeps = true;
            }
        }
        self
    }

    /// Adds a setting for every node.
    pub(crate) fn with(mut self, key: &str, value: impl std::fmt::Display) -> Case {
        self.settings = self.settings.with(key, value);
        self
    }
}

/// Controllers 1, 2 and 3, plus any that are added later.
pub(crate) struct Quorum {
    pub(crate) case: Case,
    pub(crate) dir: TempDir,
    pub(crate) members: Vec<Member>,
    pub(crate) tools: Tools,
}

impl Quorum {
    /// Formats the three controllers without starting them.
    pub(crate) fn format(case: Case) -> Quorum {
        let dir = tempfile::tempdir().unwrap();
        let tools = Tools::new(case.release.version).unwrap();
        let mut quorum = Quorum {
            case,
            dir,
            members: Vec::new(),
            tools,
        };
        for (id, kind) in (1..).zip(quorum.case.kinds) {
            quorum.add_member(id, kind);
        }
        let initial = quorum.config().initial_controllers();
        for member in &quorum.members {
            quorum.write_config(member);
            quorum.format_member(member, Some(&initial));
        }
        quorum
    }

    /// Formats and starts the controllers. Kafka's start first, since one must write the log's first records.
    pub(crate) fn start(case: Case) -> Quorum {
        let mut quorum = Quorum::format(case);
        let (bridge_nodes, kafka_nodes): (Vec<i32>, Vec<i32>) =
            quorum.ids().into_iter().partition(|id| quorum.is_bridge(*id));
        quorum.start_together(&kafka_nodes);
        if kafka_nodes.len() > bridge_nodes.len() {
            quorum.leader();
        }
        quorum.start_together(&bridge_nodes);
        quorum.leader();
        quorum
    }

    fn add_member(&mut self, id: i32, kind: Implementation) {
        let config = self.dir.path().join(format!("{id}.properties"));
        let dir = self.dir.path().join(format!("node-{id}"));
        let member = Member::new(id, kind, free_port().unwrap(), config, dir);
        self.members.push(member);
    }

    /// Adds and formats a controller that is not a voter yet.
    pub(crate) fn add_observer(&mut self, id: i32, kind: Implementation) {
        self.add_member(id, kind);
        let member = self.member(id);
        self.write_config(member);
        self.format_member(member, None);
    }

    /// Stops and removes an added controller.
    pub(crate) fn remove_member(&mut self, id: i32) {
        self.member_mut(id).stop();
        fault_scan::assert_member_has_no_faults(self.member(id));
        std::fs::remove_dir_all(&self.member(id).dir).unwrap();
        self.members.retain(|member| member.id != id);
    }

    /// Sets a key in every node configuration file that is written from now on.
    pub(crate) fn set(&mut self, key: &str, value: &str) {
        self.case.settings = self.case.settings.clone().with(key, value);
    }

    /// Sets a key in the client configuration.
    pub(crate) fn set_client(&mut self, key: &str, value: &str) {
        self.case.client = self.case.client.clone().with(key, value);
    }

    /// Rewrites a node's configuration file.
    pub(crate) fn write_config(&self, member: &Member) {
        let settings = self
            .settings(member.id, "controller")
            .with("listeners", format!("CONTROLLER://{}", address(member)))
            .with(
                "listener.security.protocol.map",
                format!("CONTROLLER:{}", self.case.protocol),
            )
            .with("log.dirs", member.dir.display());
        settings.write(&member.config).unwrap();
    }

    /// Returns the settings that every node has.
    pub(crate) fn settings(&self, id: i32, role: &str) -> Properties {
        self.config().node(role, id).and(self.case.settings.clone())
    }

    fn config(&self) -> QuorumConfig {
        let voters = self.members.iter().filter(|member| member.id <= 3);
        let ports = voters.map(|voter| (voter.id, voter.port));
        QuorumConfig::new(self.case.voters, "127.0.0.1", ports)
    }

    /// Formats a node's directory.
    pub(crate) fn format_member(&self, member: &Member, initial: Option<&str>) {
        let voters: &[&str] = match (self.case.voters, initial) {
            (Voters::Static, _) => &[],
            (Voters::Dynamic, Some(initial)) => &["--initial-controllers", initial],
            (Voters::Dynamic, None) => &["--no-initial-controllers"],
        };
        format_storage(&member.config, self.case.release.name, voters);
    }

    pub(crate) fn member(&self, id: i32) -> &Member {
        self.members.iter().find(|member| member.id == id).unwrap()
    }

    pub(crate) fn member_mut(&mut self, id: i32) -> &mut Member {
        self.members.iter_mut().find(|member| member.id == id).unwrap()
    }

    pub(crate) fn is_bridge(&self, id: i32) -> bool {
        matches!(self.member(id).kind, Implementation::Bridge { .. })
    }

    fn ids(&self) -> Vec<i32> {
        self.members.iter().map(|member| member.id).collect()
    }

    fn start_together(&mut self, ids: &[i32]) {
        for id in ids {
            self.member_mut(*id).spawn();
        }
        for id in ids {
            self.member_mut(*id).wait_until_listening();
        }
    }

    /// Starts a node and waits until it listens.
    pub(crate) fn start_member(&mut self, id: i32) {
        let member = self.member_mut(id);
        member.spawn();
        member.wait_until_listening();
    }

    /// Stops all running nodes at once.
    pub(crate) fn stop_all(&mut self) {
        let running = || |member: &&mut Member| member.is_started();
        self.members
            .iter_mut()
            .filter(running())
            .for_each(Member::terminate);
        self.members.iter_mut().filter(running()).for_each(Member::stop);
    }

    /// Runs a Kafka tool against the controllers that are up. Returns its output.
    ///
    /// A tool that starts during an election never sends its request (`findings/admin-misses-election.sh`), so it
    /// runs once more.
    pub(crate) fn run_tool(&self, tool: Tool, arguments: &str) -> String {
        let controllers = self.addresses().join(",");
        let arguments = format!("--bootstrap-controller {controllers} {arguments}");
        match self.tools.call(tool, &arguments) {
            Err(error) if format!("{error:#}").contains("Timed out waiting for a node assignment") => {
                self.leader();
                self.tools.call(tool, &arguments).unwrap()
            }
            result => result.unwrap(),
        }
    }

    /// Returns the addresses of the controllers that are up.
    pub(crate) fn addresses(&self) -> Vec<String> {
        self.members
            .iter()
            .filter(|member| member.is_up())
            .map(address)
            .collect()
    }

    /// Returns the metadata log directories of nodes 1, 2 and 3.
    pub(crate) fn log_dirs(&self) -> Vec<PathBuf> {
        self.members
            .iter()
            .filter(|member| member.id <= 3)
            .map(|member| member.dir.join("__cluster_metadata-0"))
            .collect()
    }
}

/// Keeps the files of a failed test.
impl Drop for Quorum {
    fn drop(&mut self) {
        self.dir.disable_cleanup(std::thread::panicking());
    }
}

/// Returns the `host:port` of a node's listener.
pub(crate) fn address(member: &Member) -> String {
    format!("127.0.0.1:{}", member.port)
}
