//! Client quotas.

use std::collections::BTreeMap;
use std::sync::Arc;

use super::ReplayError;
use crate::records::{ClientQuotaRecord, MetadataRecord, QuotaEntityPart};

/// The entity of a quota: maps entity type (`user`, `client-id`, `ip`) to name, or `None` for the default.
pub type QuotaEntity = BTreeMap<String, Option<String>>;

/// Quotas by entity, then by key. No inner map is empty.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct ClientQuotas(
    /// Quota values by entity, then by key.
    pub Arc<BTreeMap<QuotaEntity, BTreeMap<String, f64>>>,
);

impl ClientQuotas {
    /// Returns the record that sets a quota, or removes it if `value` is `None`.
    pub fn record(entity: &QuotaEntity, key: &str, value: Option<f64>) -> MetadataRecord {
        let parts = entity.iter().map(|(entity_type, entity_name)| QuotaEntityPart {
            entity_type: entity_type.clone(),
            entity_name: entity_name.clone(),
            ..Default::default()
        });
        MetadataRecord::from(ClientQuotaRecord {
            entity: parts.collect(),
            key: key.to_owned(),
            value: value.unwrap_or_default(),
            remove: value.is_none(),
            ..Default::default()
        })
    }

    pub(super) fn records(&self) -> impl Iterator<Item = MetadataRecord> {
        self.0.iter().flat_map(|(entity, quotas)| {
            let quotas = quotas.iter();
            quotas.map(|(key, value)| ClientQuotas::record(entity, key, Some(*value)))
        })
    }

    pub(super) fn replay(&mut self, record: ClientQuotaRecord) -> Result<(), ReplayError> {
        let entity = entity(record.entity)?;
        let entities = Arc::make_mut(&mut self.0);
        if record.remove {
            if let Some(quotas) = entities.get_mut(&entity) {
                quotas.remove(&record.key);
                if quotas.is_empty() {
                    entities.remove(&entity);
                }
            }
        } else {
            entities
                .entry(entity)
                .or_default()
                .insert(record.key, record.value);
        }
        Ok(())
    }
}

/// Builds an entity from its parts, whose order in the record is irrelevant.
fn entity(parts: Vec<QuotaEntityPart>) -> Result<QuotaEntity, ReplayError> {
    let types: Vec<&str> = parts.iter().map(|part| part.entity_type.as_str()).collect();
    let is_valid = matches!(
        types.as_slice(),
        ["user" | "client-id" | "ip"] | ["user", "client-id"] | ["client-id", "user"]
    );
    if !is_valid {
        return Err(ReplayError::QuotaEntity {
            entity: types.join(", "),
        });
    }
    Ok(parts
        .into_iter()
        .map(|part| (part.entity_type, part.entity_name))
        .collect())
}
