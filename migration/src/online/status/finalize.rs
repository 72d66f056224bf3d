//! Whether a migration can be ended, and what is final then.

use kraft_bridge_protocol::Offset;
use kraft_bridge_protocol::rpc::{MigrationPhase, OnlineMigrationResponse};

use super::list;

/// What an operator does once nothing speaks to ZooKeeper any more.
const AFTERWARDS: [&str; 2] = [
    "take zookeeper.*, password.encoder.* and all that names the brokers' listener out of the controllers' files at their \
     next restart: stock controllers would not start with it",
    "if ZooKeeper serves others as well, delete what the cluster has left there with `kraft-bridge cleanup`",
];

/// What an operator does whose brokers can do without ZooKeeper, and who has lost it.
const WITHOUT_ZOOKEEPER: &str = "if ZooKeeper is gone for good: take zookeeper.metadata.migration.enable out of the \
                                 controllers' files, restart them, and ask again";

/// What has to be done before the migration can be ended, what ends it, and what comes then.
pub(super) fn judge(response: &OnlineMigrationResponse) -> (Vec<String>, Vec<String>) {
    let mut obstacles = response.obstacles.clone();
    match response.phase {
        MigrationPhase::None => {
            obstacles.push("this cluster is not being migrated from ZooKeeper".to_owned())
        }
        MigrationPhase::PreMigration => obstacles.push("the cluster has not been copied yet".to_owned()),
        MigrationPhase::Migration => obstacles.extend(unfinished(response)),
        MigrationPhase::PostMigration => {}
        MigrationPhase::GoingBack | MigrationPhase::GoneBack => {
            obstacles.push("the cluster was given back to ZooKeeper: see `kraft-bridge rollback`".to_owned());
        }
    }
    let next = match (response.phase, &response.confirmation) {
        (MigrationPhase::Migration, Some(word)) if obstacles.is_empty() => vec![
            format!(
                "if you end it, there is no way back: the log counts alone, as it is at {} now; ZooKeeper is written no more, \
                 and brokers {} stay in KRaft mode",
                response.log_end,
                list(&response.kraft_brokers)
            ),
            format!("end it with --apply --confirm {word}"),
        ],
        (MigrationPhase::Migration, _) if !response.obstacles.is_empty() && is_theirs_alone(response) => {
            vec![WITHOUT_ZOOKEEPER.to_owned()]
        }
        (MigrationPhase::PostMigration, _) => AFTERWARDS.map(str::to_owned).into(),
        _ => Vec::new(),
    };
    (obstacles, next)
}

/// Whether nobody but the controllers has to do with ZooKeeper any more.
fn is_theirs_alone(response: &OnlineMigrationResponse) -> bool {
    response.speaks_to_zookeeper && response.zookeeper_brokers.is_empty()
}

/// What is missing while both stores are written.
fn unfinished(response: &OnlineMigrationResponse) -> impl Iterator<Item = String> {
    let left = &response.zookeeper_brokers;
    let left = (!left.is_empty()).then(|| {
        format!(
            "brokers {} have to be restarted in KRaft mode, or unregistered if they are gone for good",
            list(left)
        )
    });
    // Nobody knows whether it can serve in KRaft mode, and afterwards it has no other.
    let mut fenced = response.kraft_brokers.clone();
    fenced.retain(|id| response.fenced_brokers.contains(id));
    let fenced = (!fenced.is_empty()).then(|| {
        format!(
            "brokers {} are out of service: start them in KRaft mode, or unregister them if they are gone for good",
            list(&fenced)
        )
    });
    let is_behind = response.speaks_to_zookeeper && response.zookeeper_end < Offset(0);
    let behind = is_behind.then(|| "ZooKeeper has not got what the log holds: ask again".to_owned());
    [left, fenced, behind, response.unequal.clone()]
        .into_iter()
        .flatten()
}

#[cfg(test)]
mod tests {
    use kraft_bridge_protocol::NodeId;

    use super::*;

    /// Everything is ready.
    fn ready() -> OnlineMigrationResponse {
        OnlineMigrationResponse {
            phase: MigrationPhase::Migration,
            log_end: Offset(420),
            zookeeper_end: Offset(420),
            kraft_brokers: vec![NodeId(1), NodeId(2), NodeId(3)],
            parity_age_ms: 40_000,
            confirmation: Some("lusabi".to_owned()),
            speaks_to_zookeeper: true,
            ..Default::default()
        }
    }

    #[test]
    fn whoever_may_end_it_hears_what_is_final_then_and_the_word_that_it_takes() {
        let (obstacles, next) = judge(&ready());
        assert!(obstacles.is_empty(), "{obstacles:?}");
        assert!(next[0].contains("brokers 1, 2, 3 stay in KRaft mode"), "{next:?}");
        assert!(next[1].ends_with("--apply --confirm lusabi"), "{next:?}");
    }

    #[test]
    fn brokers_in_zookeeper_mode_are_in_the_way() {
        let response = OnlineMigrationResponse {
            zookeeper_brokers: vec![NodeId(2), NodeId(3)],
            kraft_brokers: vec![NodeId(1)],
            ..ready()
        };
        assert_eq!(
            judge(&response),
            (
                vec![
                    "brokers 2, 3 have to be restarted in KRaft mode, or unregistered if they are gone for good"
                        .to_owned()
                ],
                Vec::new()
            )
        );
    }

    #[test]
    fn a_broker_in_kraft_mode_that_is_fenced_is_in_the_way() {
        let response = OnlineMigrationResponse {
            fenced_brokers: vec![NodeId(2)],
            ..ready()
        };
        let expected = "brokers 2 are out of service: start them in KRaft mode, or unregister them if they are gone for good";
        assert_eq!(judge(&response), (vec![expected.to_owned()], Vec::new()));
    }

    #[test]
    fn both_stores_must_have_been_found_equal_and_zookeeper_be_written() {
        let unequal = OnlineMigrationResponse {
            unequal: Some("they differ".to_owned()),
            ..ready()
        };
        assert_eq!(judge(&unequal), (vec!["they differ".to_owned()], Vec::new()));
        let unwritten = OnlineMigrationResponse {
            zookeeper_end: Offset(-1),
            ..ready()
        };
        assert_eq!(judge(&unwritten).0.len(), 1);
    }

    #[test]
    fn controllers_that_do_not_speak_to_zookeeper_end_it_without() {
        let mute = OnlineMigrationResponse {
            zookeeper_end: Offset(-1),
            parity_age_ms: -1,
            speaks_to_zookeeper: false,
            ..ready()
        };
        let (obstacles, next) = judge(&mute);
        assert!(obstacles.is_empty(), "{obstacles:?}");
        assert!(next[1].ends_with("--apply --confirm lusabi"), "{next:?}");
    }

    #[test]
    fn whoever_has_lost_zookeeper_hears_how_it_ends_without_once_no_broker_needs_it() {
        let lost = OnlineMigrationResponse {
            obstacles: vec!["zk1:2181: connection refused".to_owned()],
            ..ready()
        };
        assert_eq!(judge(&lost).1, [WITHOUT_ZOOKEEPER]);
        let needed = OnlineMigrationResponse {
            zookeeper_brokers: vec![NodeId(3)],
            ..lost
        };
        assert!(judge(&needed).1.is_empty());
    }

    #[test]
    fn only_a_migration_that_is_under_way_can_be_ended_and_one_that_is_final_is_done() {
        let at = |phase| judge(&OnlineMigrationResponse { phase, ..ready() });
        for phase in [
            MigrationPhase::None,
            MigrationPhase::PreMigration,
            MigrationPhase::GoingBack,
            MigrationPhase::GoneBack,
        ] {
            assert_eq!((at(phase).0.len(), at(phase).1.len()), (1, 0), "{phase:?}");
        }
        let (obstacles, next) = at(MigrationPhase::PostMigration);
        assert!(obstacles.is_empty(), "{obstacles:?}");
        assert!(next[1].contains("`kraft-bridge cleanup`"), "{next:?}");
    }
}
