//! Migrations of brokers whose passwords come from config providers, and which each have their own encoder secret.

use std::fs;

use kraft_bridge_harness::HookedOptions;
use kraft_bridge_harness::hooked::config::{KEY_PASSWORD, STORE_PASSWORD};
use kraft_bridge_harness::tools::{Tool, Tools, WITNESS};
use kraft_bridge_harness::versions::KAFKA_3_9;

use crate::plan::migration::{APPLY, Migration};

const PACKAGE: &str = "org.apache.kafka.common.config.provider";
const DYNAMIC_KEY: &str = "listener.name.external.ssl.key.password";

#[test]
#[ignore = "soak test"]
fn online_migration_needs_no_secret_of_the_services() {
    let migration = start("plan-secrets-online", "@LOG_DIR@");
    migration.plan("online", "--command-config operator.properties");
    // The variable of the new service differs.
    let launcher = "programs/kafka-new";
    migration.edit(launcher, launcher, ("PARTITIONS=6", "PARTITIONS=3"));
    let output = migration.run(APPLY, 1);
    assert!(output.contains("error[changed-by-restart]") && output.contains("num.partitions=3"));
    migration.run("rollback plan --apply", 0);
    migration.edit(launcher, launcher, ("PARTITIONS=3", "PARTITIONS=6"));
    migration.reach_confirmation("");

    // Dual write encrypts all passwords of the broker again.
    set_dynamic(&migration, 20_000);
    migration.run("verify plan", 0);
    migration.run("plan --refresh plan", 0);
    migration.run("rollback plan", 0);

    migration.apply();
    migration.assert_running(&[1, 2, 3000], Some("kafka-new"));
    assert_has_dynamic_password(&migration);
}

#[test]
#[ignore = "soak test"]
fn offline_migration_and_revert_keep_each_secret() {
    let migration = start("plan-secrets-offline", "@LOG_DIR@-${env:DISK}");
    let (dir, plan) = (
        &migration.cluster.dir,
        migration.cluster.plan_arguments("offline", &[3000]).unwrap(),
    );
    assert!(migration.run(&plan, 2).contains("set the value directly"));
    for broker in &migration.cluster.brokers {
        let copy = broker.properties().replace("${env:DISK}", "a");
        fs::write(dir.join(format!("copy-{}.properties", broker.id)), copy).unwrap();
    }
    let plan = plan.replace(" broker-", " copy-");
    migration.run(&format!("{plan} --command-config operator.properties"), 0);
    let output = migration.run(&migration.cluster.rehearse_arguments().unwrap(), 2);
    assert!(output.contains("export the variable"));

    migration.apply();
    migration.run("verify plan", 0);
    assert_has_dynamic_password(&migration);

    migration.run("revert plan --hook ./hook --apply --yes", 0);
    migration.assert_running(&[1, 2], Some("kafka-old"));
    assert_has_dynamic_password(&migration);
}

/// Starts two brokers whose store passwords are in a variable that only the nodes' programs have.
fn start(name: &str, log_dirs: &str) -> Migration {
    let options = HookedOptions {
        min_isr: 1,
        is_populated: false,
        ..HookedOptions::new(KAFKA_3_9, 2)
    };
    let mut options = options.with_inter_broker_tls();
    options.service_variables = vec![
        format!("STORE_PASSWORD={STORE_PASSWORD}"),
        "DISK=a".to_owned(),
        "PARTITIONS=6".to_owned(),
    ];
    options.additional = options
        .additional
        .with("log.dirs", log_dirs)
        .with("config.providers", "env")
        .with(
            "config.providers.env.class",
            format!("{PACKAGE}.EnvVarConfigProvider"),
        )
        .with("num.partitions", "${env:PARTITIONS}")
        .with("ssl.keystore.password", "${env:STORE_PASSWORD}")
        .with("ssl.truststore.password", "${env:STORE_PASSWORD}")
        .with("password.encoder.secret", "made-up-secret-of-@ID@");
    let migration = Migration::start(name, options, &[3000]);
    let (dir, clients) = (&migration.cluster.dir, &migration.cluster.clients);
    let operator = clients.settings("alice").text().replace("alice", "admin");
    fs::write(dir.join("operator.properties"), operator).unwrap();

    fs::write(dir.join("retention"), "-1").unwrap();
    set_dynamic(&migration, 10_000);
    migration
}

/// Sets all dynamic configs, because the tool of Kafka 3.9 requires the sensitive ones with every change.
fn set_dynamic(migration: &Migration, backoff_millis: u32) {
    let arguments = format!(
        "--alter --add-config {DYNAMIC_KEY}={KEY_PASSWORD},log.cleaner.backoff.ms={backoff_millis},\
         log.retention.ms=${{dir:{}:retention}},config.providers=[env,dir],\
         config.providers.dir.class={PACKAGE}.DirectoryConfigProvider",
        migration.cluster.dir.display()
    );
    configs_of_second_broker(migration, &arguments);
}

/// A broker omits a password that it cannot decrypt.
fn assert_has_dynamic_password(migration: &Migration) {
    let described = configs_of_second_broker(migration, "--describe");
    assert!(
        described.contains(&format!("DYNAMIC_BROKER_CONFIG:{DYNAMIC_KEY}")),
        "{described}"
    );
}

fn configs_of_second_broker(migration: &Migration, arguments: &str) -> String {
    let call = migration
        .cluster
        .clients
        .admin(Tool::Configs, &format!("--broker 2 {arguments}"));
    Tools::new(WITNESS).unwrap().run(&[call]).unwrap().concat()
}
