//! The files and environment variables of a Kafka that runs in a container, as seen from its host.
//!
//! A configuration keeps the container's paths, and so do generated files and messages. Only the code that opens
//! a file calls [`path`]. Without [`set`], paths and variables are those of this process.

use std::collections::BTreeMap;
use std::env;
use std::path::{Path, PathBuf};
use std::sync::{PoisonError, RwLock};

static VIEW: RwLock<Option<View>> = RwLock::new(None);

struct View {
    root: PathBuf,
    environment: BTreeMap<String, String>,
}

/// Makes this process prefer the copies of a container's files below `root`, and the variables in `environment`.
/// Replaces any earlier view.
pub fn set(root: PathBuf, environment: BTreeMap<String, String>) {
    *VIEW.write().unwrap_or_else(PoisonError::into_inner) = Some(View { root, environment });
}

/// Returns the location of a file that a configuration names: its copy if there is one, else `named`.
pub fn path(named: &Path) -> PathBuf {
    let copy = lookup(|view| Some(view.root.join(named.strip_prefix("/").ok()?)));
    // An inaccessible copy must cause an error, since this host may have an unrelated file of that name.
    let copy = copy.filter(|copy| copy.try_exists().unwrap_or(true));
    copy.unwrap_or_else(|| named.to_owned())
}

/// Returns the container's value of an environment variable, else that of this process.
pub(crate) fn variable(name: &str) -> Option<String> {
    lookup(|view| view.environment.get(name).cloned()).or_else(|| env::var(name).ok())
}

fn lookup<T>(read: impl FnOnce(&View) -> Option<T>) -> Option<T> {
    let view = VIEW.read().unwrap_or_else(PoisonError::into_inner);
    view.as_ref().and_then(read)
}

#[cfg(test)]
mod tests {
    use std::fs;

    use super::*;
    use crate::{Properties, jaas, system_property};

    const FILE: &str = "config.providers=dir,env\n\
        config.providers.dir.class=org.apache.kafka.common.config.provider.DirectoryConfigProvider\n\
        config.providers.env.class=org.apache.kafka.common.config.provider.EnvVarConfigProvider\n\
        key=${dir:/view-test:password} ${env:HOME}\n";

    // The view is process-wide, so this is the only test that sets it.
    #[test]
    fn copies_and_variables_apply_until_the_view_is_replaced() {
        let (root, jaas_file) = (tempfile::tempdir().unwrap(), Path::new("/view-test/jaas.conf"));
        let copies = root.path().join("view-test");
        fs::create_dir(&copies).unwrap();
        fs::write(copies.join("password"), "made-up").unwrap();
        fs::write(copies.join("jaas.conf"), "Client { a.Module required; };").unwrap();
        let variables = [("HOME", "/container"), ("KAFKA_OPTS", "-Dview.test=1")];
        let variables = variables.map(|(name, value)| (name.to_owned(), value.to_owned()));

        set(root.path().to_owned(), variables.into());

        let file = Properties::decode(Path::new("file"), FILE.as_bytes()).unwrap();
        assert_eq!(file.resolved().get("key"), Some("made-up /container"));
        assert_eq!(system_property("view.test").as_deref(), Some("1"));
        assert!(jaas::read_section(jaas_file, &["Client"]).is_ok());
        let error = jaas::read_section(jaas_file, &["Other"])
            .err()
            .unwrap()
            .to_string();
        assert!(!error.contains(root.path().to_str().unwrap()), "{error}");
        for unchanged in ["/view-test/absent", "view-test/password"].map(Path::new) {
            assert_eq!(path(unchanged), unchanged);
        }

        set(copies, BTreeMap::new());

        assert_eq!(path(jaas_file), jaas_file);
        assert_eq!(system_property("view.test"), None);
    }
}
