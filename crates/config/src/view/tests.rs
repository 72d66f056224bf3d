use std::fs;

use tempfile::TempDir;

use super::*;
use crate::kerberos::CredentialSource;
use crate::oauth::{OAuthCredentials, OAuthLocation, TokenSource};
use crate::{ClientConfig, Properties, SaslCredentials, ZookeeperCredentials, zookeeper_credentials};

const PROVIDERS: &str = "config.providers=dir,env\n\
    config.providers.dir.class=org.apache.kafka.common.config.provider.DirectoryConfigProvider\n\
    config.providers.env.class=org.apache.kafka.common.config.provider.EnvVarConfigProvider\n";

/// A host with the file `own` of its operator, and the copies of `/etc/first` from node 1 and `/etc/second` from node 2.
struct Host(TempDir);

impl Host {
    fn new() -> Host {
        let host = Host(tempfile::tempdir().unwrap());
        for (name, content) in [("own", "mine"), ("1/etc/first", "one"), ("2/etc/second", "two")] {
            host.write(name, content);
        }
        host
    }

    /// Writes a file, in which `~` stands for the host's directory.
    fn write(&self, name: &str, content: &str) -> PathBuf {
        let path = self.0.path().join(name);
        fs::create_dir_all(path.parent().unwrap()).unwrap();
        fs::write(&path, content.replace('~', self.0.path().to_str().unwrap())).unwrap();
        path
    }

    fn view(&self, operator: OperatorFiles) -> View {
        let node = |id: i32| NodeCopies {
            id: NodeId(id),
            root: self.0.path().join(id.to_string()),
            variables: Secret([(format!("OF_{id}"), "made-up".to_owned())].into()),
        };
        View::cluster(vec![node(1), node(2)], operator, Route::closed())
    }

    /// Returns the value that `reference` has in a node's file; `None` if it stays unresolved.
    fn resolve(&self, reference: &str, view: &View) -> Option<String> {
        let file = self.write("server.properties", &format!("{PROVIDERS}key={reference}"));
        let file = Properties::load(&file, view).unwrap();
        file.string("key").ok()?.map(str::to_owned)
    }
}

fn text(file: &FileRef) -> Option<String> {
    file.read_text().ok()
}

#[test]
fn reference_of_a_node_is_resolved_only_in_its_copies() {
    let host = Host::new();
    let view = host.view(OperatorFiles::default());
    for (reference, expected) in [
        ("${dir:/etc:first}", Some("one")),
        ("${dir:/bin/../etc:first}", Some("one")),
        ("${env:OF_1}", Some("made-up")),
        ("${dir:~:own}", None),
        ("${dir:/..:own}", None),
        ("${dir:~/1/..:own}", None),
        ("${dir:.:Cargo.toml}", None),
        ("${env:PATH}", None),
        ("${dir:/etc:second}", None),
        ("${env:OF_2}", None),
    ] {
        assert_eq!(host.resolve(reference, &view).as_deref(), expected, "{reference}");
    }
    let second = view.of_node(NodeId(2)).unwrap();
    assert_eq!(host.resolve("${dir:/etc:second}", &second).unwrap(), "two");
    assert_eq!(host.resolve("${dir:~:own}", &View::LOCAL).unwrap(), "mine");
    assert!(!format!("{view:?}").contains("made-up"));
}

#[test]
fn file_that_was_only_decoded_opens_nothing() {
    let file = Properties::decode(Path::new("file"), b"").unwrap();
    assert_eq!(text(&file.view().file("Cargo.toml")), None);
    assert_eq!(file.view().variable("PATH"), None);
}

#[test]
fn stores_keytabs_and_file_urls_of_a_node_are_copies() {
    let host = Host::new();
    let view = host.view(OperatorFiles::default());
    let load = |lines: &str| ClientConfig::load(&host.write("client.properties", lines), &view);
    for (name, expected) in [("/etc/first", Some("one")), ("~/own", None)] {
        let tls = load(&format!("security.protocol=SSL\nssl.truststore.location={name}"));
        let store = tls.unwrap().tls.unwrap().trust.unwrap();
        assert_eq!(text(&store.file).as_deref(), expected);

        let oauth = load(&format!(
            "security.protocol=SASL_PLAINTEXT\nsasl.mechanism=OAUTHBEARER\n\
             sasl.login.callback.handler.class=org.apache.kafka.common.security.oauthbearer.OAuthBearerLoginCallbackHandler\n\
             sasl.jaas.config=org.apache.kafka.common.security.oauthbearer.OAuthBearerLoginModule required;\n\
             sasl.oauthbearer.token.endpoint.url=file:{name}"
        ));
        let Some(SaslCredentials::OAuth(OAuthCredentials {
            source: TokenSource::Endpoint(token),
            ..
        })) = oauth.unwrap().credentials
        else {
            panic!("the token is not retrieved");
        };
        assert!(
            matches!(&token.endpoint.location, OAuthLocation::File(file) if text(file).as_deref() == expected)
        );

        let jaas = host.write(
            "jaas.conf",
            &kerberos_login(&format!("useKeyTab=true keyTab=\"{name}\"")),
        );
        assert_eq!(keytab(&jaas, &view).as_deref(), expected);
    }
    let jaas = host.write("jaas.conf", &kerberos_login("useTicketCache=true"));
    let error = zookeeper_credentials(&jaas, &view).unwrap_err().to_string();
    assert!(error.contains("--zookeeper-jaas"), "{error}");
}

#[test]
fn only_the_operators_own_settings_are_resolved_on_this_host() {
    let host = Host::new();
    let tls = format!(
        "{PROVIDERS}security.protocol=SSL\nssl.truststore.location=~/own\nclient.id=${{dir:~:own}}\n"
    );
    let given = host.write("given.properties", &tls);
    let jaas = host.write("jaas.conf", &kerberos_login("useKeyTab=true keyTab=\"~/own\""));
    let view = host.view(OperatorFiles::load(Some(&given), Some(&jaas)).unwrap());

    let merged = host.write("client.properties", &format!("{tls}ssl.keystore.location=~/own"));
    let client = ClientConfig::load(&merged, &view).unwrap();

    let stores = client.tls.unwrap();
    let stores = [stores.trust, stores.identity].map(|store| text(&store.unwrap().file));
    assert_eq!(stores, [Some("mine".to_owned()), None]);
    assert_eq!(
        (client.client_id.as_str(), client.route.is_direct()),
        ("mine", false)
    );
    assert_eq!(keytab(&jaas, &view).unwrap(), "mine");
    // The same lines in a node's file are still the node's.
    assert!(
        Properties::load(&given, &view)
            .unwrap()
            .string("client.id")
            .is_err()
    );
}

#[test]
fn sasl_settings_are_the_operators_only_together() {
    let host = Host::new();
    let given = host.write("given.properties", "sasl.a=1\nsasl.b=2\nssl.c=3");
    let operator = OperatorFiles::load(Some(&given), None).unwrap();
    let values = [("sasl.a", "1"), ("sasl.b", "other"), ("ssl.c", "3")];
    let values = values.map(|(key, value)| (key.to_owned(), value.to_owned()));
    assert_eq!(operator.client_keys(&values.into()), ["ssl.c"]);
}

#[test]
fn missing_copy_is_reported_with_its_place() {
    let host = Host::new();
    let error = host.view(OperatorFiles::default()).file("/etc/second").read();
    let error = error.unwrap_err().to_string();
    assert!(error.starts_with("/etc/second: the plan has no copy"), "{error}");
    assert!(error.ends_with("/1/etc/second"), "{error}");
}

fn kerberos_login(options: &str) -> String {
    format!("Client {{ com.sun.security.auth.module.Krb5LoginModule required {options} principal=a; }};")
}

fn keytab(jaas: &Path, view: &View) -> Option<String> {
    match zookeeper_credentials(jaas, view).unwrap() {
        ZookeeperCredentials::Kerberos(credentials) => match credentials.login.source {
            CredentialSource::Keytab { file, .. } => text(&file),
            other => panic!("{other:?}"),
        },
        other => panic!("{other:?}"),
    }
}
