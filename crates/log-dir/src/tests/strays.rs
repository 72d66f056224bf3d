//! Restoring the strays of a broker that started in KRaft mode without being prepared.

use super::*;

const STRAY: &str = "a/audit-0.0a1b-stray";
const OTHER_ID: &str = "AAECAwQFBgcICQoLDA0ODw";
const CLEAN_SHUTDOWN: &str = r#"{"version":0,"brokerEpoch":9}"#;

impl Broker {
    /// Returns a broker with a v1 stray in `a`, whose new replica is in `b`, and a replica with a KRaft
    /// leader epoch.
    fn started_unprepared() -> Broker {
        let broker = Broker::empty();
        for (directory, id) in [("a", OTHER_ID), ("b", "EREREREREREREREREREREQ")] {
            broker.write(
                &format!("{directory}/meta.properties"),
                format!("version=0\nbroker.id=1\ndirectory.id={id}\n"),
            );
            broker.write(&format!("{directory}/.kafka_cleanshutdown"), CLEAN_SHUTDOWN);
        }
        broker.write("a/__cluster_metadata-0/00000000000000000000.log", "records");
        broker.write("a/replication-offset-checkpoint", "0\n2\naudit 0 0\naudit 1 2\n");
        broker.write_log(STRAY, 1, 4);
        broker.write_indexes(STRAY, 0);
        broker.write_new_replica("b/audit-0");
        broker.write_log("a/audit-1", 2, 6);
        broker.write_id("a/audit-1", AUDIT_ID);
        broker
    }

    fn write_new_replica(&self, directory: &str) {
        self.write_log(directory, 2, 6);
        self.write(&format!("{directory}/00000000000000000000.log"), "");
        self.write_id(directory, AUDIT_ID);
    }

    /// Writes indexes of two or three entries that consist of this byte.
    fn write_indexes(&self, directory: &str, byte: u8) {
        for extension in ["index", "timeindex"] {
            self.write(
                &format!("{directory}/00000000000000000000.{extension}"),
                [byte; 24],
            );
        }
    }

    fn write_id(&self, directory: &str, id: &str) {
        self.write(
            &format!("{directory}/partition.metadata"),
            format!("version: 0\ntopic_id: {id}"),
        );
    }

    fn read(&self, file: &str) -> Vec<u8> {
        fs::read(self.root.path().join(file)).unwrap()
    }
}

#[test]
fn stray_replaces_the_empty_replica() {
    let broker = Broker::started_unprepared();
    let messages = broker.read(&format!("{STRAY}/00000000000000000000.log"));
    assert!(!broker.plan().is_blocked());
    assert_eq!(codes(&broker.plan(), Severity::Warning), ["stray-restored"]);

    broker.apply(&mut Disk).unwrap();

    assert_eq!(broker.read("a/audit-0/00000000000000000000.log"), messages);
    assert_eq!(
        broker.read("a/audit-0/partition.metadata"),
        broker.read("a/audit-1/partition.metadata")
    );
    assert_eq!(
        broker.read("a/replication-offset-checkpoint"),
        b"0\n2\naudit 0 2\naudit 1 2\n"
    );
    assert_eq!(broker.read("a/.kafka_cleanshutdown"), CLEAN_SHUTDOWN.as_bytes());
    assert!(broker.has("b/audit-0.0a1b-delete") && !broker.has("b/audit-0"));
    for file in [
        "leader-epoch-checkpoint",
        "00000000000000000000.index",
        "00000000000000000000.timeindex",
    ] {
        assert!(!broker.has(&format!("a/audit-0/{file}")), "{file}");
    }
    assert!(broker.plan().is_empty() && !broker.plan().is_blocked());
    assert!(matches!(
        UndoPlan::new(BROKER, &broker.scan()),
        Err(UndoError::RanInKraftMode { .. })
    ));
}

/// Such indexes are left if a stray is renamed by hand.
#[test]
fn preallocated_indexes_are_set_aside_after_a_clean_shutdown() {
    for (byte, is_clean, is_kept) in [(0, true, false), (0, false, true), (1, true, true)] {
        let broker = Broker::empty();
        broker.write_log("a/audit-0", 2, 4);
        broker.write_indexes("a/audit-0", byte);
        if is_clean {
            broker.write("a/.kafka_cleanshutdown", "");
        }
        let original = broker.tree();

        broker.apply(&mut Disk).unwrap();
        assert_eq!(broker.has("a/audit-0/00000000000000000000.timeindex"), is_kept);

        broker.undo(&mut Disk).unwrap();
        assert_eq!(broker.tree(), original);
    }
}

#[test]
fn interrupted_restoration_is_completed() {
    let complete = Broker::started_unprepared();
    complete.apply(&mut Disk).unwrap();
    for operations in 0.. {
        let broker = Broker::started_unprepared();
        let killed = broker.apply(&mut CrashingDisk(operations)).is_err();

        assert!(!broker.plan().is_blocked(), "after {operations} operations");
        broker.apply(&mut Disk).unwrap();

        assert_eq!(broker.tree(), complete.tree(), "after {operations} operations");
        if !killed {
            return;
        }
    }
}

#[test]
fn stray_stays_if_restoring_could_lose_or_revive_messages() {
    type Setup = fn(&mut Broker);
    let cases: [(Setup, &str); 6] = [
        (|broker| broker.write_log("b/audit-0", 2, 6), "stray-not-restored"),
        (
            |broker| broker.write("b/audit-0/00000000000000000007.log", ""),
            "stray-not-restored",
        ),
        (
            |broker| broker.write_log("b/audit-0.2c-stray", 2, 4),
            "stray-not-restored",
        ),
        (|broker| broker.write_id(STRAY, OTHER_ID), "stray-left-over"),
        (|broker| broker.write_id("b/audit-0", OTHER_ID), "stray-left-over"),
        (|broker| broker.expected.topics.clear(), "stray-left-over"),
    ];
    for (index, (setup, code)) in cases.into_iter().enumerate() {
        let mut broker = Broker::started_unprepared();
        setup(&mut broker);
        let findings = broker.plan().findings;

        broker.apply(&mut Disk).unwrap();

        assert!(
            findings.iter().any(|finding| finding.code.name() == code),
            "{index}"
        );
        assert!(broker.has(STRAY) && broker.has("b/audit-0"), "{index}");
    }
}

#[test]
fn stray_next_to_a_zookeeper_mode_replica_stays() {
    let broker = Broker::empty();
    broker.write_log(STRAY, 2, 4);
    broker.write("a/audit-0/00000000000000000000.log", "");

    for _ in 0..2 {
        broker.apply(&mut Disk).unwrap();
        assert!(broker.has(STRAY));
    }
}

#[test]
fn stray_with_a_later_epoch_than_the_source_blocks() {
    let broker = Broker::started_unprepared();
    broker.write_log(STRAY, 2, 5);

    assert_eq!(codes(&broker.plan(), Severity::Blocker), ["source-out-of-date"]);
}

#[test]
fn source_is_checked_again_after_the_broker_has_run() {
    let broker = Broker::started_unprepared();
    broker.apply(&mut Disk).unwrap();
    for directory in ["a", "b"] {
        let marker = CLEAN_SHUTDOWN.replace('9', "20");
        broker.write(&format!("{directory}/.kafka_cleanshutdown"), marker);
    }

    assert_eq!(codes(&broker.plan(), Severity::Blocker), ["source-out-of-date"]);
}

#[test]
fn stray_with_a_shortened_topic_name_is_restored() {
    let mut broker = Broker::started_unprepared();
    let name = "t".repeat(249);
    let topic = broker.expected.topics["audit"].clone();
    broker.expected.topics.insert(name.clone(), topic);
    broker.write_log(&format!("a/{}-0.{:032}-stray", &name[..214], 0), 2, 4);
    broker.write_new_replica(&format!("a/{name}-0"));

    broker.apply(&mut Disk).unwrap();

    assert!(
        !broker
            .read(&format!("a/{name}-0/00000000000000000000.log"))
            .is_empty()
    );
}
