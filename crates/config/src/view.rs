//! The files, environment variables and network that a configuration refers to.
//!
//! A configuration keeps a container's paths, and so do generated files and messages. Only the code that opens a file
//! calls [`View::path`].

use std::collections::BTreeMap;
use std::env;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use kraft_bridge_protocol::Secret;
use kraft_bridge_tunnel::Route;

/// This host, or a container as seen from it. Everything that is decoded from a file keeps the file's view.
#[derive(Clone, Debug, Default)]
pub struct View {
    container: Option<Arc<Container>>,
    /// The route to the hosts that the configuration names.
    pub route: Route,
}

#[derive(Debug)]
struct Container {
    roots: Vec<PathBuf>,
    environment: Secret<BTreeMap<String, String>>,
}

impl View {
    /// The files, variables and network of this process.
    pub const LOCAL: View = View {
        container: None,
        route: Route::DIRECT,
    };

    /// Creates a view that prefers the copies of a container's files below the first of `roots` that has each, and the
    /// variables in `environment`. Connections fail until [`View::route`] is set.
    pub fn container(roots: Vec<PathBuf>, environment: BTreeMap<String, String>) -> View {
        let environment = Secret(environment);
        View {
            container: Some(Arc::new(Container { roots, environment })),
            route: Route::closed(),
        }
    }

    /// Returns the location of a file that a configuration names: its copy if there is one, else `named`.
    pub fn path(&self, named: &Path) -> PathBuf {
        let roots = self.container.iter().flat_map(|it| &it.roots);
        let mut copies = roots.filter_map(|root| Some(root.join(named.strip_prefix("/").ok()?)));
        // An inaccessible copy must cause an error, since this host may have an unrelated file of that name.
        let copy = copies.find(|copy| copy.try_exists().unwrap_or(true));
        copy.unwrap_or_else(|| named.to_owned())
    }

    /// Returns the container's value of an environment variable, else that of this process.
    pub fn variable(&self, name: &str) -> Option<String> {
        let own = self.container.as_ref().and_then(|it| it.environment.0.get(name));
        own.cloned().or_else(|| env::var(name).ok())
    }

    /// Returns the value of `-Dname=value` in `KAFKA_OPTS`. As in the JVM, the last occurrence applies.
    pub fn system_property(&self, name: &str) -> Option<String> {
        let (options, prefix) = (self.variable("KAFKA_OPTS")?, format!("-D{name}="));
        let mut options = options.split_whitespace().rev();
        options.find_map(|option| option.strip_prefix(&prefix).map(str::to_owned))
    }
}

#[cfg(test)]
mod tests {
    use std::fs;

    use super::*;
    use crate::{ClientConfig, Properties, jaas};

    const FILE: &str = "config.providers=dir,env\n\
        config.providers.dir.class=org.apache.kafka.common.config.provider.DirectoryConfigProvider\n\
        config.providers.env.class=org.apache.kafka.common.config.provider.EnvVarConfigProvider\n\
        key=${dir:/view-test:password} ${env:HOME}\n";

    #[test]
    fn copies_and_variables_apply_only_in_their_view() {
        let (root, jaas_file) = (tempfile::tempdir().unwrap(), Path::new("/view-test/jaas.conf"));
        let copies = root.path().join("view-test");
        fs::create_dir(&copies).unwrap();
        fs::write(copies.join("password"), "made-up").unwrap();
        fs::write(copies.join("jaas.conf"), "Client { a.Module required; };").unwrap();
        let variables = [("HOME", "/container"), ("KAFKA_OPTS", "-Dview.test=1")];
        let variables = variables.map(|(name, value)| (name.to_owned(), value.to_owned()));

        let view = View::container(
            vec![root.path().join("empty"), root.path().to_owned()],
            variables.into(),
        );

        let file = Properties::decode(Path::new("file"), FILE.as_bytes()).unwrap();
        assert_eq!(file.resolved(&view).get("key"), Some("made-up /container"));
        assert_eq!(view.system_property("view.test").as_deref(), Some("1"));
        assert!(jaas::read_section(jaas_file, &["Client"], &view).is_ok());
        let error = jaas::read_section(jaas_file, &["Other"], &view)
            .err()
            .unwrap()
            .to_string();
        assert!(!error.contains(root.path().to_str().unwrap()), "{error}");
        for unchanged in ["/view-test/absent", "view-test/password"].map(Path::new) {
            assert_eq!(view.path(unchanged), unchanged);
        }

        assert_eq!(View::LOCAL.path(jaas_file), jaas_file);
        assert_eq!(View::LOCAL.system_property("view.test"), None);
        assert!(!format!("{view:?}").contains("view.test"));
    }

    #[test]
    fn client_keeps_the_view_of_its_file() {
        let view = View::container(vec!["/copies".into()], BTreeMap::new());
        let file = Properties::default().resolved(&view);
        let keys = [
            ("security.protocol", "SSL"),
            ("ssl.truststore.location", "/trust.jks"),
        ];
        for file in [file.for_listener("INTERNAL"), file.nested("key", BTreeMap::new())] {
            let client = ClientConfig::decode(&file.with_overrides(keys)).unwrap();
            assert!(!client.route.is_direct());
            assert!(client.tls.unwrap().trust.unwrap().view.container.is_some());
        }
        assert!(
            !ClientConfig::load_or_default(None, &view)
                .unwrap()
                .route
                .is_direct()
        );
    }
}
