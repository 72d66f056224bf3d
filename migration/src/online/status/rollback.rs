//! Whether a cluster can go back to ZooKeeper, and what is left to do then.

use kraft_bridge_protocol::NodeId;
use kraft_bridge_protocol::rpc::{MigrationPhase, OnlineMigrationResponse};

use super::list;

/// Only a controller that speaks to ZooKeeper can give it the cluster back, or let brokers in that need it.
const MUTE: &str = "the active controller does not speak to ZooKeeper: set zookeeper.metadata.migration.enable=true in the \
                    files of all controllers, and restart them";

/// Next step in the shadow phase, in which the brokers still have their own controller.
const ABANDON: &str = "abandon the migration with --apply: ZooKeeper remains the source of truth, and the copy in the metadata \
                       log becomes unusable";

/// What has to be done before the cluster can go back, and what comes then.
pub(super) fn judge(response: &OnlineMigrationResponse) -> (Vec<String>, Vec<String>) {
    let apply =
        "give the cluster back with --apply: its brokers choose a controller among themselves within seconds";
    match response.phase {
        MigrationPhase::None => {
            let never = "this cluster is not being migrated from ZooKeeper";
            (vec![never.to_owned()], Vec::new())
        }
        MigrationPhase::PostMigration => {
            let ended = "the migration was ended for good: ZooKeeper holds nothing of what was changed since";
            (vec![ended.to_owned()], Vec::new())
        }
        MigrationPhase::PreMigration | MigrationPhase::Migration | MigrationPhase::GoingBack
            if !response.speaks_to_zookeeper =>
        {
            (vec![MUTE.to_owned()], Vec::new())
        }
        // What is waited for before the copy does not matter any more.
        MigrationPhase::PreMigration => match &response.refusal {
            Some(refusal) => (vec![refusal.clone()], Vec::new()),
            None => (Vec::new(), vec![ABANDON.to_owned()]),
        },
        MigrationPhase::Migration => {
            let mut obstacles = response.obstacles.clone();
            if !response.kraft_brokers.is_empty() {
                obstacles.push(format!(
                    "brokers {} run in KRaft mode: restart them in migration mode first, one after the other, with the \
                     server.properties that they had there (no process.roles, broker.id for node.id, zookeeper.*, \
                     zookeeper.metadata.migration.enable=true). Unregister one that is gone for good before, by way of a broker that still runs \
                     in KRaft mode: if there is none, restart one so, and back afterwards",
                    list(&response.kraft_brokers)
                ));
            }
            let is_away = |id: &NodeId| response.fenced_brokers.contains(id);
            let untold = response.untold_brokers.iter().copied();
            let untold: Vec<NodeId> = untold.filter(|id| !is_away(id)).collect();
            if !untold.is_empty() {
                obstacles.push(format!(
                    "brokers {} have not acknowledged yet what they host, and nobody tells them later which topics were deleted: ask \
                     again in a moment, and stop one with which that lasts",
                    list(&untold)
                ));
            }
            if !obstacles.is_empty() {
                return (obstacles, Vec::new());
            }
            let unequal = response.unequal.iter();
            let lost = unequal.map(|unequal| {
                format!("look at what is lost with `kraft-bridge verify`, for ZooKeeper lacks it: {unequal}")
            });
            let away = response.fenced_brokers.iter().copied();
            let away: Vec<NodeId> = away
                .filter(|id| response.zookeeper_brokers.contains(id))
                .collect();
            let come_back = (!away.is_empty()).then(|| {
                format!(
                    "start brokers {} in migration mode first: nobody tells them later which topics were deleted meanwhile, and new ones of the \
                     same name get no replicas there",
                    list(&away)
                )
            });
            (
                obstacles,
                lost.chain(come_back).chain([apply.to_owned()]).collect(),
            )
        }
        MigrationPhase::GoingBack => {
            let mut obstacles = response.obstacles.clone();
            obstacles.push(
                "the cluster goes back, and ZooKeeper has not got everything yet: ask again".to_owned(),
            );
            (obstacles, Vec::new())
        }
        MigrationPhase::GoneBack => (Vec::new(), afterwards(response)),
    }
}

/// What an operator does once the brokers have a controller of their own.
fn afterwards(response: &OnlineMigrationResponse) -> Vec<String> {
    let brokers = match &response.zookeeper_brokers[..] {
        [] => "each broker that runs in migration mode".to_owned(),
        known => format!("brokers {}", list(known)),
    };
    vec![
        format!(
            "restart {brokers}, one after the other, without zookeeper.metadata.migration.enable, \
             controller.quorum.voters, controller.quorum.bootstrap.servers and controller.listener.names"
        ),
        "stop the controllers, after the brokers: one that still knows them waits for their leave to stop"
            .to_owned(),
        "for another attempt, format the directories of all controllers anew, and delete __cluster_metadata-0 on brokers of 3.6 \
         and 3.7.0 while they are stopped"
            .to_owned(),
    ]
}

#[cfg(test)]
mod tests {
    use super::*;

    fn at(phase: MigrationPhase) -> OnlineMigrationResponse {
        OnlineMigrationResponse {
            phase,
            zookeeper_brokers: vec![NodeId(2), NodeId(3)],
            obstacles: vec!["controller 3001 has not registered".to_owned()],
            speaks_to_zookeeper: true,
            ..Default::default()
        }
    }

    #[test]
    fn controllers_that_do_not_speak_to_zookeeper_cannot_give_it_anything() {
        for phase in [
            MigrationPhase::PreMigration,
            MigrationPhase::Migration,
            MigrationPhase::GoingBack,
        ] {
            let mute = OnlineMigrationResponse {
                speaks_to_zookeeper: false,
                ..at(phase)
            };
            assert_eq!(judge(&mute), (vec![MUTE.to_owned()], Vec::new()), "{phase:?}");
        }
    }

    #[test]
    fn a_broker_that_runs_is_told_everything_before() {
        let untold = |fenced_brokers| OnlineMigrationResponse {
            untold_brokers: vec![NodeId(3)],
            fenced_brokers,
            obstacles: Vec::new(),
            ..at(MigrationPhase::Migration)
        };
        let (obstacles, _) = judge(&untold(Vec::new()));
        assert!(
            obstacles[0].starts_with("brokers 3 have not acknowledged"),
            "{obstacles:?}"
        );
        assert!(judge(&untold(vec![NodeId(3)])).0.is_empty());
    }

    /// A controller in ZooKeeper mode would not tell it what was deleted before.
    #[test]
    fn a_broker_that_is_away_is_to_come_back_first() {
        let away = OnlineMigrationResponse {
            fenced_brokers: vec![NodeId(3)],
            obstacles: Vec::new(),
            ..at(MigrationPhase::Migration)
        };
        let (obstacles, next) = judge(&away);
        assert!(obstacles.is_empty(), "{obstacles:?}");
        assert!(
            next[0].starts_with("start brokers 3 in migration mode first"),
            "{next:?}"
        );
        assert!(next[1].contains("--apply"), "{next:?}");
    }

    #[test]
    fn before_the_copy_nothing_is_in_the_way() {
        let (obstacles, next) = judge(&at(MigrationPhase::PreMigration));
        assert!(obstacles.is_empty(), "{obstacles:?}");
        assert!(
            next[0].starts_with("abandon the migration with --apply"),
            "{next:?}"
        );
    }

    #[test]
    fn a_quorum_that_finds_the_cluster_taken_by_another_one_has_nothing_to_give_back() {
        let refused = OnlineMigrationResponse {
            refusal: Some("another quorum did".to_owned()),
            ..at(MigrationPhase::PreMigration)
        };
        assert_eq!(
            judge(&refused),
            (vec!["another quorum did".to_owned()], Vec::new())
        );
    }

    #[test]
    fn whoever_goes_back_while_both_sides_differ_is_told_before() {
        let unequal = OnlineMigrationResponse {
            unequal: Some("one ACL differs".to_owned()),
            obstacles: Vec::new(),
            ..at(MigrationPhase::Migration)
        };
        let (obstacles, next) = judge(&unequal);
        assert!(obstacles.is_empty(), "{obstacles:?}");
        assert!(
            next[0].ends_with("one ACL differs") && next.len() == 2,
            "{next:?}"
        );
    }

    #[test]
    fn brokers_in_kraft_mode_are_restarted_in_migration_mode_first() {
        let moved = OnlineMigrationResponse {
            kraft_brokers: vec![NodeId(1)],
            obstacles: Vec::new(),
            ..at(MigrationPhase::Migration)
        };
        let (obstacles, next) = judge(&moved);
        assert!(
            obstacles[0].starts_with("brokers 1 run in KRaft mode: restart them in migration mode"),
            "{obstacles:?}"
        );
        assert!(next.is_empty(), "{next:?}");
    }

    #[test]
    fn there_is_no_way_back_from_a_migration_that_is_final() {
        for phase in [MigrationPhase::None, MigrationPhase::PostMigration] {
            let (obstacles, next) = judge(&at(phase));
            assert_eq!((obstacles.len(), next.len()), (1, 0), "{phase:?}");
        }
    }

    #[test]
    fn once_it_has_gone_back_the_brokers_are_restarted_and_then_the_controllers_stopped() {
        let (obstacles, next) = judge(&at(MigrationPhase::GoneBack));
        assert!(obstacles.is_empty(), "{obstacles:?}");
        assert!(
            next[0].starts_with("restart brokers 2, 3, one after the other"),
            "{next:?}"
        );
        assert!(next[1].starts_with("stop the controllers"), "{next:?}");
    }
}
