//! Directs the names in a node's settings to the plan's copies, because Kafka would resolve them on this host.

use std::env;
use std::path::Path;

use itertools::Itertools;
use kraft_bridge_config::keys::CONFIG_PROVIDERS;
use kraft_bridge_config::providers::has_reference;
use kraft_bridge_config::{Properties, View};
use kraft_bridge_node::kafka::references::relocate;
use kraft_bridge_plan::{Plan, Stage};
use kraft_bridge_protocol::properties::list_elements;

use crate::nodes::{Settings, is_store};

/// The package of Kafka's config providers, which read only files and variables.
pub(super) const LOCAL_PROVIDERS: &str = "org.apache.kafka.common.config.provider.";
const CLASS_PATH: &str = "CLASSPATH";
/// The ending of the keys that give a plugin a class path of its own.
const CLASS_PATH_KEY: &str = ".class.path";

/// Returns the entries of the class paths whose code a rehearsal would take from the nodes' hosts.
///
/// # Errors
///
/// Fails if a node's final file is unreadable or malformed.
pub fn node_plugins(plan: &Plan) -> anyhow::Result<Vec<String>> {
    if plan.view.is_local() {
        return Ok(Vec::new());
    }
    let mut paths = Vec::from_iter(plan.view.variable(CLASS_PATH));
    for node in &plan.manifest.nodes {
        let file = plan.load_config(node, Stage::Final)?;
        let own = file
            .with_prefix("")
            .filter(|(key, _)| key.ends_with(CLASS_PATH_KEY));
        paths.extend(own.map(|(_, path)| path.to_owned()));
    }
    let entries = paths.iter().flat_map(|path| entries(path));
    Ok(entries.unique().map(str::to_owned).collect())
}

/// Returns the class path of the nodes, followed by the operator's own.
pub(super) fn class_path(view: &View) -> String {
    let of_nodes = view.variable(CLASS_PATH).filter(|_| !view.is_local());
    let of_nodes = of_nodes.map(|path| relocate_class_path(&path, view));
    of_nodes.into_iter().chain(env::var(CLASS_PATH).ok()).join(":")
}

/// Replaces the names of files in a node's settings with the paths of their copies.
pub(super) fn relocate_settings(settings: &mut Settings, view: &View) {
    for (key, value) in settings
        .iter_mut()
        .filter(|(_, value)| !value.is_empty() && !view.is_local())
    {
        *value = if key.ends_with(CLASS_PATH_KEY) {
            relocate_class_path(value, view)
        } else if is_store(key) && !value.contains("${") {
            location(value, view)
        } else {
            relocate_words(value, view)
        };
    }
}

/// Like [`relocate_settings`], for the dynamic configs of the broker with this `file`. Also resolves their references.
pub(super) fn relocate_dynamic(configs: &mut Settings, file: &Properties) {
    let view = file.view();
    if view.is_local() {
        return;
    }
    let entries = configs.iter().map(|(key, value)| (key.as_str(), value.as_str()));
    let resolved = file.with_overrides(entries).resolved(view);
    for (key, value) in configs.iter_mut().filter(|(_, value)| has_reference(value)) {
        *value = resolved.get(key).unwrap_or(value).to_owned();
    }
    relocate_settings(configs, view);
}

/// Replaces each word that names a copy, or a file of this host. Any other that looks like a path may be a password.
pub(super) fn relocate_words(value: &str, view: &View) -> String {
    relocate(&value.replace("file://localhost/", "file:/"), |path| {
        let file = view.file(path);
        let copy = file.location().filter(|copy| copy.is_file() || path.is_file());
        copy.map(Path::to_owned)
    })
}

/// Returns the path at which the copy of a file is, or would be.
pub(super) fn location(name: &str, view: &View) -> String {
    let file = view.file(name);
    file.location()
        .map(|path| path.display().to_string())
        .unwrap_or_default()
}

/// Removes Kafka's own config providers. Their references were already resolved in the node's copies.
pub(super) fn remove_local_providers(settings: &mut Settings) {
    let names = settings.remove(CONFIG_PROVIDERS).unwrap_or_default();
    let is_plugin = |name: &&str| {
        let class = settings.get(&format!("{CONFIG_PROVIDERS}.{name}.class"));
        class.is_some_and(|class| !class.contains(LOCAL_PROVIDERS))
    };
    let plugins = list_elements(&names).filter(is_plugin).join(",");
    if !plugins.is_empty() {
        settings.insert(CONFIG_PROVIDERS.to_owned(), plugins);
    }
}

fn relocate_class_path(path: &str, view: &View) -> String {
    entries(path).map(|entry| location(entry, view)).join(":")
}

fn entries(class_path: &str) -> impl Iterator<Item = &str> {
    class_path.split(':').filter(|entry| !entry.is_empty())
}

#[cfg(test)]
pub(super) mod testing {
    use kraft_bridge_config::{NodeCopies, OperatorFiles};
    use kraft_bridge_protocol::{NodeId, Secret};

    use super::*;

    /// Returns the view of a node with one variable, whose copies are in `/copies`.
    pub(crate) fn view(name: &str, value: &str) -> View {
        let node = NodeCopies {
            id: NodeId(1),
            root: "/copies".into(),
            variables: Secret([(name.to_owned(), value.to_owned())].into()),
        };
        View::cluster(vec![node], OperatorFiles::default(), View::LOCAL.route)
    }
}

#[cfg(test)]
mod tests {
    use super::testing::view;
    use super::*;

    fn settings(pairs: &[(&str, &str)]) -> Settings {
        let pairs = pairs.iter();
        pairs
            .map(|(key, value)| (key.to_string(), value.to_string()))
            .collect()
    }

    #[test]
    fn no_name_of_a_node_leads_to_a_file_of_this_host() {
        let view = view(CLASS_PATH, "/opt/a/*:b.jar");
        let mut file = settings(&[
            ("ssl.keystore.location", "Cargo.toml"),
            ("plugin.url", "file:/etc/passwd"),
            ("remote.log.storage.manager.class.path", "/usr/../opt/*"),
            ("ssl.key.password", "/made-up"),
        ]);

        relocate_settings(&mut file, &view);

        let expected = [
            "file:/copies/etc/passwd",
            "/copies/opt/*",
            "/made-up",
            "/copies/Cargo.toml",
        ];
        assert_eq!(file.values().collect_vec(), expected);
        assert!(class_path(&view).starts_with("/copies/opt/a/*:/copies/b.jar"));
    }

    #[test]
    fn dynamic_reference_is_resolved_in_the_nodes_variables() {
        let text =
            format!("config.providers=e\nconfig.providers.e.class={LOCAL_PROVIDERS}EnvVarConfigProvider");
        let file = Properties::decode("file".as_ref(), text.as_bytes()).unwrap();
        let mut configs = settings(&[("a", "${e:THREADS}"), ("b", "${e:PATH}")]);
        relocate_dynamic(&mut configs, &file.resolved(&view("THREADS", "4")));
        assert_eq!(configs.values().collect_vec(), ["4", "${e:PATH}"]);
    }

    #[test]
    fn kafka_gets_no_provider_that_reads_this_host() {
        let class = format!("{LOCAL_PROVIDERS}EnvVarConfigProvider");
        let mut file = settings(&[
            (CONFIG_PROVIDERS, "env, vault,undeclared"),
            ("config.providers.env.class", &class),
            ("config.providers.vault.class", "example.Vault"),
        ]);
        remove_local_providers(&mut file);
        assert_eq!(file[CONFIG_PROVIDERS], "vault");
    }
}
