//! kraft-bridge's tables, with the row and column names of `Tables.java`.

use itertools::{Itertools, chain};
use kraft_bridge_controller::config_definitions;
use kraft_bridge_guard::clients::REMOVED;
use kraft_bridge_metadata::image::METADATA_VERSION;
use kraft_bridge_metadata::records::{ConfigResource, MetadataRecord};
use kraft_bridge_metadata::release::{FEATURE_DEPENDENCIES, MetadataVersion, Release};
use kraft_bridge_protocol::features::KRAFT_VERSIONS;
use kraft_bridge_protocol::rpc::{APIS, ErrorCode, Handler};

use super::{Row, Rows, row};

/// APIs that the controllers of Kafka 4 do not have, apart from the requests to ZooKeeper-mode brokers.
const NOT_IN_KAFKA_4: [&str; 2] = ["ControlledShutdown", "OnlineMigration"];

/// Returns the rows of all tables, for the newest release.
pub(super) fn rows() -> Rows {
    let records = MetadataRecord::kinds().map(|(name, versions)| {
        let cells = [
            ("lowest version", versions.start()),
            ("highest version", versions.end()),
        ];
        (format!("record {name}"), row(cells))
    });
    let errors = ErrorCode::ALL.iter();
    let errors = errors.map(|error| (format!("error {}", error.code()), row([("name", error)])));
    let removed = REMOVED.iter().map(|it| {
        (
            format!("client request {}", it.request),
            row([("key", it.key), ("lowest version", it.lowest)]),
        )
    });
    chain!(
        metadata_versions(),
        features(),
        records,
        apis(),
        errors,
        removed,
        configs("topic", ConfigResource::Topic),
        configs("group", ConfigResource::Group),
        configs("client metrics", ConfigResource::ClientMetrics),
        configs("broker", ConfigResource::Broker),
    )
    .collect()
}

fn metadata_versions() -> impl Iterator<Item = (String, Row)> {
    let (lowest, highest) = Release::NEWEST.accepted_metadata_versions();
    (lowest.0..=highest.0).map(|level| {
        let version = MetadataVersion(level);
        let did_change = version.is_lossy_downgrade(MetadataVersion(level - 1));
        let cells = [
            ("name", version.to_string()),
            ("didMetadataChange", did_change.to_string()),
        ];
        (format!("metadata version {level}"), row(cells))
    })
}

fn features() -> impl Iterator<Item = (String, Row)> {
    let mut features = Release::NEWEST.supported_features();
    features.remove(METADATA_VERSION);
    let levels = features.into_iter().flat_map(|(name, (_, highest))| {
        (1..=highest).map(move |level| (format!("feature {name} level {level}"), feature(name, level)))
    });
    // The kind of quorum decides this level, not the release.
    let kraft =
        (1..=KRAFT_VERSIONS.1).map(|level| (format!("feature kraft.version level {level}"), Row::new()));
    levels.chain(kraft)
}

fn feature(name: &str, level: i16) -> Row {
    let mut releases = Release::ALL.into_iter();
    let since = releases.find(|release| release.default_features().get(name) >= Some(&level));
    let dependencies = FEATURE_DEPENDENCIES
        .iter()
        .filter(|(feature, dependent, _)| (*feature, *dependent) == (name, level))
        .map(|(_, _, required)| format!("{METADATA_VERSION}={}", required.0))
        .join(", ");
    row([
        ("default since", since.map_or("never", Release::name)),
        ("dependencies", &format!("{{{dependencies}}}")),
    ])
}

/// The lowest versions are not compared, because kraft-bridge also serves Kafka 3.
fn apis() -> impl Iterator<Item = (String, Row)> {
    let apis = APIS.iter();
    let apis = apis.filter(|api| api.handler != Some(Handler::Broker) && !NOT_IN_KAFKA_4.contains(&api.name));
    apis.map(|api| {
        let highest = api
            .known
            .as_ref()
            .map(|known| ("highest version", known.end().to_string()));
        (
            format!("API {}", api.key),
            row(chain!([("name", api.name.to_owned())], highest)),
        )
    })
}

fn configs(table: &str, resource: ConfigResource) -> impl Iterator<Item = (String, Row)> {
    config_definitions(resource).into_iter().map(move |config| {
        let update_mode = config
            .is_dynamic
            .map(|is_dynamic| if is_dynamic { "dynamic" } else { "static" });
        let cells = [
            ("type", Some(config.config_type.name().to_uppercase())),
            ("valid values", config.valid_values),
            ("default", config.default.map(str::to_owned)),
            ("update mode", update_mode.map(str::to_owned)),
            ("synonyms", config.synonyms.map(|names| names.join(","))),
        ];
        let cells = cells
            .into_iter()
            .filter_map(|(column, value)| Some((column, value?)));
        (format!("{table} config {}", config.name), row(cells))
    })
}
