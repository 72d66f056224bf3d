use super::*;
use crate::containers::hand_over::tests::variables;

fn broker(files: &[Value], resolved: &str) -> OwnVariables {
    OwnVariables {
        written: files.iter().map(decode).collect(),
        resolved: variables(resolved),
        mounted: Texts::new(),
        commands: Vec::new(),
        is_broker: true,
    }
}

fn first_file(environment: &Environment) -> Value {
    encode(environment.files[0].clone(), true)
}

#[test]
fn password_of_an_override_file_is_not_copied_to_the_base() {
    let wanted = variables("KAFKA_SSL_KEY_PASSWORD=p");
    let mut own = broker(&[json!({}), json!(wanted)], "KAFKA_SSL_KEY_PASSWORD=p");
    for is_broker in [true, false] {
        own.is_broker = is_broker;
        let new = own.edit(&wanted);
        assert_eq!(
            (&new.files, &*new.script, new.private.len()),
            (&own.written, "", 0)
        );
    }
}

#[test]
fn expressions_survive_changed_names_and_values() {
    let written = json!([
        "KAFKA_CFG_BROKER_ID",
        "KAFKA_CFG_LISTENERS=A://${HOST}:1",
        "KAFKA_CFG_SUPER_USERS=${ADMIN:-a;b}; User:b",
        "KAFKA_ADVERTISED_HOST_NAME=${IP}",
        "KAFKA_ZOOKEEPER_CONNECT=z"
    ]);
    let own = broker(
        &[written],
        "KAFKA_CFG_BROKER_ID=1\nKAFKA_CFG_LISTENERS=A://h:1\nKAFKA_CFG_SUPER_USERS=User:a; User:b
        KAFKA_ADVERTISED_HOST_NAME=192.0.2.1\nKAFKA_ZOOKEEPER_CONNECT=z\nKAFKA_PORT=1\nKAFKA_NUM_PARTITIONS=3",
    );
    let wanted = "KAFKA_NODE_ID=1\nKAFKA_LISTENERS=A://h:1,C://:2\nKAFKA_SUPER_USERS=User:a;User:b;User:c
        KAFKA_ADVERTISED_LISTENERS=PLAINTEXT://192.0.2.1:1,C://k:2\nKAFKA_NUM_PARTITIONS=3
        KAFKA_BROKER_RACK=${env:RACK}";

    let new = own.edit(&variables(wanted));

    let expected = [
        "KAFKA_NODE_ID=${KAFKA_CFG_BROKER_ID}",
        "KAFKA_LISTENERS=A://${HOST}:1,C://:2",
        "KAFKA_SUPER_USERS=${ADMIN:-a;b};User:b;User:c",
        "KAFKA_ADVERTISED_LISTENERS=PLAINTEXT://${IP}:1,C://k:2",
        "KAFKA_BROKER_RACK=$${env:RACK}",
    ];
    assert_eq!(first_file(&new), json!(expected));
    assert_eq!(new.script, "unset KAFKA_PORT\n");
}

const JAAS: &str = r#"JAAS_CONFIG=M required user_a="one" user_b="two";"#;
const USERS: &str = "KAFKA_CLIENT_USERS=a,b\nKAFKA_CLIENT_PASSWORDS=one,two";

#[test]
fn generated_jaas_has_the_expressions_of_its_passwords() {
    let written = json!({"KAFKA_CLIENT_USERS": "a,${B}", "KAFKA_CLIENT_PASSWORDS": "${ONE:-x,y},two"});

    let new = broker(&[written], USERS).edit(&variables(JAAS));

    let expected = r#"JAAS_CONFIG=M required user_a="${ONE:-x,y}" user_${B}="two";"#;
    assert_eq!((first_file(&new), &*new.script), (json!([expected]), ""));
}

#[test]
fn script_reads_the_passwords_that_compose_cannot_interpolate() {
    for written in [json!([]), json!(["KAFKA_CLIENT_PASSWORDS=${ALL}"])] {
        let new = broker(std::slice::from_ref(&written), USERS).edit(&variables(JAAS));

        assert_eq!((first_file(&new), new.private.len()), (written, 0));
        assert!(new.script.starts_with("export JAAS_CONFIG=") && !new.script.contains("one"));
        assert!(new.script.contains("\nunset KAFKA_CLIENT_"), "{}", new.script);
    }
}

#[test]
fn passwords_in_a_command_stay_in_its_file() {
    let mut own = broker(&[json!({}), json!({})], "");
    own.commands = vec![
        "echo one two".to_owned(),
        json!(format!("echo '{JAAS}' >jaas.conf")).to_string(),
    ];

    let new = own.edit(&variables(JAAS));

    assert_eq!(new.files, [Entries::new(), decode(&json!([JAAS]))]);
}

#[test]
fn controller_password_is_in_no_file() {
    let wanted = r#"KAFKA_SASL_JAAS_CONFIG=M required username="kraft-node-1" password="new" user_kraft-node-1="new";"#;

    let new = broker(&[json!({})], "").edit(&variables(wanted));

    assert_eq!(new.password.as_deref(), Some("new"));
    assert!(new.files[0].is_empty() && new.private.is_empty() && !new.script.contains("\"new"));
}

#[test]
fn secret_without_an_origin_is_private_and_has_an_example() {
    let wanted = variables(&format!("{JAAS}\nKAFKA_SSL_KEY_PASSWORD=p"));

    let new = broker(&[json!({})], "").edit(&wanted);

    assert!(new.files[0].is_empty() && new.private == wanted);
    assert_eq!(
        example(&new.private),
        "JAAS_CONFIG='M required user_a=\"CHANGE-ME\" user_b=\"CHANGE-ME\";'\nKAFKA_SSL_KEY_PASSWORD='CHANGE-ME'\n"
    );
}

#[test]
fn each_variable_is_kept_renamed_or_named() {
    let written = json!({
        "KAFKA_CFG_NUM_PARTITIONS": 3, "KAFKA_CREATE_TOPICS": "a:1:1", "KAFKA_ZOOKEEPER_CONNECT": "z",
        "ALLOW_PLAINTEXT_LISTENER": "yes", "KAFKA_OPTS": "${OPTIONS}", "KAFKA_RESERVED_BROKER_MAX_ID": 9,
    });
    let own = broker(
        &[written],
        "KAFKA_CFG_NUM_PARTITIONS=3\nKAFKA_OPTS=-Da -Db\nKAFKA_CFG_NUM_IO_THREADS=2",
    );
    let wanted = variables("KAFKA_NUM_PARTITIONS=3\nKAFKA_OPTS=-Db\nKAFKA_NUM_IO_THREADS=2");

    let losses = own.losses(&wanted, &own.edit(&wanted));

    let expected = [
        "replaces KAFKA_CFG_NUM_IO_THREADS in `env_file`",
        "KAFKA_CREATE_TOPICS is removed",
        "KAFKA_OPTS has the current value of ${OPTIONS}",
        "KAFKA_RESERVED_BROKER_MAX_ID: not a setting",
        "KAFKA_ZOOKEEPER_CONNECT: only for ZooKeeper",
        "ALLOW_PLAINTEXT_LISTENER: only for the old image",
    ];
    for (line, part) in losses.features.iter().chain(&losses.variables).zip_eq(expected) {
        assert!(line.contains(part), "{line}");
    }
}
