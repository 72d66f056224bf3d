//! A migration at a glance: what `status` shows of it.

use kraft_bridge_protocol::rpc::{MigrationPhase, OnlineMigrationResponse};
use serde::Serialize;

use super::{Standing, list, rollback};

/// How a migration stands, and whether there is a way back.
#[derive(Serialize)]
pub struct Summary {
    #[serde(flatten)]
    standing: Standing,
    #[serde(flatten)]
    way_back: WayBack,
}

/// Whether the cluster can go back to ZooKeeper now, by what `rollback` would say.
#[derive(Serialize)]
#[serde(rename_all = "camelCase")]
pub struct WayBack {
    can_go_back: bool,
    /// Why, or why not.
    because: String,
}

impl Summary {
    /// Of what the controller that leads has told.
    pub fn of(response: OnlineMigrationResponse) -> Summary {
        Summary {
            way_back: WayBack::of(&response),
            standing: Standing::to_end(response),
        }
    }

    /// For people: names and values.
    pub fn lines(&self) -> [(&'static str, String); 4] {
        let Summary { standing, way_back } = self;
        let brokers = format!(
            "in ZooKeeper mode: {}; in KRaft mode: {}; out of service: {}",
            list(&standing.brokers_in_zookeeper_mode),
            list(&standing.brokers_in_kraft_mode),
            list(&standing.brokers_out_of_service)
        );
        let lag = standing
            .zookeeper_lag
            .map_or_else(|| "-".to_owned(), |lag| lag.to_string());
        let answer = if way_back.can_go_back { "yes" } else { "no" };
        [
            ("migration", standing.in_one_line()),
            ("brokers", brokers),
            ("ZooKeeper's lag", lag),
            (
                "you can go back now",
                format!("{answer}, because {}", way_back.because),
            ),
        ]
    }
}

impl WayBack {
    /// Of what the controller that leads has told.
    pub fn of(response: &OnlineMigrationResponse) -> WayBack {
        let (obstacles, next) = rollback::judge(response);
        let (can_go_back, because) = match &next[..] {
            _ if response.phase == MigrationPhase::GoneBack => {
                (false, "the cluster has gone back already".to_owned())
            }
            _ if !obstacles.is_empty() => (false, obstacles.join("; ")),
            [] | [_] => (true, "nothing is in the way".to_owned()),
            [advice @ .., _apply] => (true, format!("nothing is in the way; but {}", advice.join("; "))),
        };
        WayBack { can_go_back, because }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn answer(phase: MigrationPhase, unequal: Option<&str>) -> String {
        let response = OnlineMigrationResponse {
            phase,
            unequal: unequal.map(str::to_owned),
            speaks_to_zookeeper: true,
            ..Default::default()
        };
        let [.., (_, answer)] = Summary::of(response).lines();
        answer
    }

    #[test]
    fn there_is_a_way_back_until_the_migration_is_ended_or_the_cluster_has_gone_it() {
        for (phase, expected) in [
            (MigrationPhase::PreMigration, "yes, because nothing is in the way"),
            (MigrationPhase::Migration, "yes, because nothing is in the way"),
            (MigrationPhase::GoingBack, "no, because the cluster goes back"),
            (MigrationPhase::GoneBack, "no, because the cluster has gone back"),
            (
                MigrationPhase::PostMigration,
                "no, because the migration was ended",
            ),
        ] {
            let answer = answer(phase, None);
            assert!(answer.starts_with(expected), "{answer}");
        }
    }

    #[test]
    fn whoever_would_lose_something_by_going_back_hears_more_than_yes() {
        let answer = answer(MigrationPhase::Migration, Some("one ACL differs"));
        assert!(
            answer.starts_with("yes") && answer.ends_with("one ACL differs"),
            "{answer}"
        );
    }
}
