//! Decodes the lines of `kafka.request.logger`: JSON from Kafka 2.8 on, and text before.

use serde_json::{Deserializer, Value};

use super::metrics::Software;
use super::{REMOVED, normalized};

/// A completed request.
pub(super) struct Logged {
    /// The normalized name.
    pub(super) request: String,
    pub(super) version: i16,
    pub(super) client_id: String,
    /// `LOCAL:PORT-REMOTE:PORT-INDEX`
    connection: String,
    principal: String,
    has_zero_timeout: bool,
    pub(super) software: Option<Software>,
}

impl Logged {
    /// Returns `None` if the line is not a complete entry.
    pub(super) fn decode(line: &str) -> Option<Logged> {
        let entry = line.split_once("Completed request:")?.1;
        Logged::from_json(entry).or_else(|| Logged::from_text(entry))
    }

    fn from_json(entry: &str) -> Option<Logged> {
        let entry: Value = Deserializer::from_str(entry).into_iter().next()?.ok()?;
        let text = |value: &Value| value.as_str().unwrap_or_default().to_owned();
        let (header, body) = (&entry["requestHeader"], &entry["request"]);
        Some(Logged {
            request: normalized(header["requestApiKeyName"].as_str()?),
            version: header["requestApiVersion"].as_i64()?.try_into().ok()?,
            client_id: text(&header["clientId"]),
            connection: text(&entry["connection"]),
            principal: text(&entry["principal"]),
            has_zero_timeout: body["timeoutMs"] == 0 && body["validateOnly"] != true,
            software: entry.get("clientInformation").map(|client| Software {
                name: text(&client["softwareName"]),
                version: text(&client["softwareVersion"]),
                listener: text(&entry["listener"]),
            }),
        })
    }

    fn from_text(entry: &str) -> Option<Logged> {
        let between = |start: &str, end: &str| Some(entry.split_once(start)?.1.split_once(end)?.0);
        // Before Kafka 1.0, the header has other field names, and the number of the API.
        let request = between("apiKey=", ",").or_else(|| {
            let key: i16 = between("api_key=", ",")?.parse().ok()?;
            Some(
                REMOVED
                    .iter()
                    .find(|row| row.key == key)
                    .map_or("", |row| row.request),
            )
        });
        let has = |fields: &[&str]| fields.iter().any(|field| entry.contains(field));
        Some(Logged {
            request: normalized(request?),
            version: between("apiVersion=", ",")
                .or_else(|| between("api_version=", ","))?
                .parse()
                .ok()?,
            client_id: between("clientId=", ", correlationId")
                .or_else(|| between("client_id=", "}"))?
                .to_owned(),
            connection: between(" from connection ", ";")?.to_owned(),
            principal: between(",principal:", ",listener:")
                .or_else(|| between(",principal:", " ("))?
                .to_owned(),
            has_zero_timeout: has(&["timeout=0", "timeout_ms=0", "timeoutMs=0"])
                && !has(&["validate_only=true", "validateOnly=true"]),
            software: None,
        })
    }

    /// Returns true if a follower or kraft-bridge sent the request.
    pub(super) fn is_internal(&self) -> bool {
        let id = &self.client_id;
        id == "kraft-bridge"
            || id.starts_with("ReplicaFetcherThread-")
            || id.starts_with("broker-") && id.contains("-fetcher-")
    }

    pub(super) fn is_topic_request_without_timeout(&self) -> bool {
        self.has_zero_timeout
            && ["createtopics", "deletetopics", "createpartitions"].contains(&self.request.as_str())
    }

    /// Describes the client without its port, which differs for each connection.
    pub(super) fn sender(&self) -> String {
        let remote = self
            .connection
            .split('-')
            .nth(1)
            .and_then(|it| it.rsplit_once(':'));
        let address = remote.map_or(self.connection.as_str(), |(host, _)| host);
        format!(
            "client id {:?} at {address} as {}",
            self.client_id, self.principal
        )
    }
}
