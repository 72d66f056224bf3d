//! The files, environment variables and network that a configuration refers to.
//!
//! A name in a node's configuration is data from that node, so it is resolved only in the copies of that node's files
//! and variables. Generated files and messages keep the name. A decoded configuration holds it as a [`FileRef`].

mod file_ref;
mod operator;
#[cfg(test)]
mod tests;

use std::collections::BTreeMap;
use std::env;
use std::path::{Path, PathBuf};
use std::sync::{Arc, OnceLock};

use kraft_bridge_protocol::{NodeId, Secret};
use kraft_bridge_tunnel::Route;

pub use self::file_ref::{FileRef, below};
pub use self::operator::OperatorFiles;
use crate::keys::JAAS_FILE;

/// See [`View::set_service_variables`].
static SERVICE_VARIABLES: OnceLock<BTreeMap<String, String>> = OnceLock::new();

/// This host, or a node as seen from it. Everything that is decoded from a file keeps the file's view.
///
/// The default view has no files and no variables.
#[derive(Clone, Debug, Default)]
pub struct View {
    scope: Scope,
    /// The node whose copies are used.
    node: Option<Arc<NodeCopies>>,
    cluster: Option<Arc<Cluster>>,
    /// The route to the hosts that the configuration names.
    pub route: Route,
}

/// The copies of one node's files and variables.
#[derive(Debug)]
pub struct NodeCopies {
    /// The node.
    pub id: NodeId,
    /// The absolute path of the directory that has the files at their paths on the node.
    pub root: PathBuf,
    /// The variables of its process.
    pub variables: Secret<BTreeMap<String, String>>,
}

#[derive(Debug)]
struct Cluster {
    nodes: Vec<Arc<NodeCopies>>,
    operator: OperatorFiles,
}

/// The places in which a name is looked up.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
enum Scope {
    /// The node's copies.
    #[default]
    Node,
    /// The node's copies, and for a store also those of the other nodes: a plan's client can need one that only a node
    /// with the controller listener has.
    Client,
    /// This host. A file that it lacks can be one of the node's.
    Operator,
    /// The node's copies, and then this host. See [`OperatorFiles::of_version_0_3`].
    NodeThenOperator,
}

impl View {
    /// The files, variables and network of this process, for the files that its operator has passed.
    pub const LOCAL: View = View {
        scope: Scope::Operator,
        node: None,
        cluster: None,
        route: Route::DIRECT,
    };

    /// Creates the view of the first of a cluster's `nodes`. Only the names in the files of the `operator` are resolved
    /// on this host.
    pub fn cluster(nodes: Vec<NodeCopies>, operator: OperatorFiles, route: Route) -> View {
        let nodes = Vec::from_iter(nodes.into_iter().map(Arc::new));
        View {
            scope: Scope::Node,
            node: nodes.first().cloned(),
            cluster: Some(Arc::new(Cluster { nodes, operator })),
            route,
        }
    }

    /// Adds variables to [`View::LOCAL`] for the rest of this process. A task runs on its node, but outside the service
    /// that has them. Only the first call has an effect.
    pub fn set_service_variables(variables: BTreeMap<String, String>) {
        SERVICE_VARIABLES.get_or_init(|| variables);
    }

    /// Creates a view without files and variables, in which every connection fails.
    pub fn disconnected() -> View {
        View {
            route: Route::closed(),
            ..View::default()
        }
    }

    /// Returns the view of one node of the cluster; `None` if the cluster has no copies from that node.
    pub fn of_node(&self, id: NodeId) -> Option<View> {
        let node = self.cluster.as_ref()?.nodes.iter().find(|node| node.id == id)?;
        Some(View {
            node: Some(Arc::clone(node)),
            ..self.clone()
        })
    }

    /// Returns true if names are resolved on this host.
    pub fn is_local(&self) -> bool {
        matches!(self.scope, Scope::Operator | Scope::NodeThenOperator)
    }

    /// Returns the file that a configuration names.
    pub fn file(&self, name: impl Into<PathBuf>) -> FileRef {
        let name = name.into();
        FileRef::new(self.locations(&name, &[]), name, self.is_local())
    }

    /// Returns the key store or trust store that a configuration names.
    pub(crate) fn store(&self, name: PathBuf) -> FileRef {
        let others = match &self.cluster {
            Some(cluster) if self.scope != Scope::Node => &cluster.nodes[..],
            _ => &[],
        };
        FileRef::new(self.locations(&name, others), name, self.is_local())
    }

    /// Returns the value of an environment variable.
    pub fn variable(&self, name: &str) -> Option<String> {
        let of_node = || self.node.as_ref()?.variables.0.get(name).cloned();
        match self.scope {
            Scope::Node | Scope::Client => of_node(),
            Scope::Operator => {
                let of_service = SERVICE_VARIABLES.get().and_then(|variables| variables.get(name));
                of_service.cloned().or_else(|| env::var(name).ok())
            }
            Scope::NodeThenOperator => of_node().or_else(|| env::var(name).ok()),
        }
    }

    /// Returns the value of `-Dname=value` in `KAFKA_OPTS`. As in the JVM, the last occurrence applies.
    pub fn system_property(&self, name: &str) -> Option<String> {
        let (options, prefix) = (self.variable("KAFKA_OPTS")?, format!("-D{name}="));
        let mut options = options.split_whitespace().rev();
        options.find_map(|option| option.strip_prefix(&prefix).map(str::to_owned))
    }

    /// Returns the JAAS file that `KAFKA_OPTS` names.
    pub fn jaas_file(&self) -> Option<FileRef> {
        let value = self.system_property(JAAS_FILE)?;
        Some(self.file(value.trim_start_matches('=').trim_start_matches("file:")))
    }

    /// Returns the view of a client's file with these unresolved `values`, and that of each key that the operator wrote.
    pub(crate) fn of_client(&self, values: &BTreeMap<String, String>) -> (View, BTreeMap<String, View>) {
        let Some(cluster) = &self.cluster else {
            return (self.clone(), BTreeMap::new());
        };
        let keys = cluster.operator.client_keys(values).into_iter();
        let views = keys.map(|key| (key, self.of_operator(&cluster.operator)));
        (self.with_scope(Scope::Client), views.collect())
    }

    /// Returns the view of the names in a JAAS file with this text. A plan can have that of any node.
    pub(crate) fn of_jaas_file(&self, text: &str) -> View {
        let Some(cluster) = &self.cluster else {
            return self.clone();
        };
        if cluster.operator.is_jaas_file(text) {
            return self.of_operator(&cluster.operator);
        }
        let nodes = self.node.iter().chain(&cluster.nodes);
        let mut views = nodes.filter_map(|node| self.of_node(node.id));
        let owner = views.find(|view| {
            view.jaas_file()
                .is_some_and(|file| file.read_text().is_ok_and(|own| own == text))
        });
        owner.unwrap_or_else(|| self.clone())
    }

    fn of_operator(&self, files: &OperatorFiles) -> View {
        self.with_scope(if files.may_be_generated {
            Scope::NodeThenOperator
        } else {
            Scope::Operator
        })
    }

    fn with_scope(&self, scope: Scope) -> View {
        View {
            scope,
            ..self.clone()
        }
    }

    /// Returns the paths on this host at which a file may be, in order of precedence.
    fn locations(&self, name: &Path, others: &[Arc<NodeCopies>]) -> Vec<PathBuf> {
        let nodes = self.node.iter().chain(others);
        // A rehearsal replaces a name with the path of its copy.
        let copies = nodes.map(|node| below(&node.root, name.strip_prefix(&node.root).unwrap_or(name)));
        match self.scope {
            Scope::Node | Scope::Client => copies.collect(),
            Scope::Operator => [name.to_owned()].into_iter().chain(copies).collect(),
            Scope::NodeThenOperator => copies.chain([name.to_owned()]).collect(),
        }
    }
}
