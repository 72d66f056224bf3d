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
    pub(super) fn records(&self) -> impl Iterator<Item = MetadataRecord> {
        self.0.iter().flat_map(|(entity, quotas)| {
            quotas.iter().map(|(key, value)| {
                ClientQuotaRecord {
                    entity: parts(entity),
                    key: key.clone(),
                    value: *value,
                    ..Default::default()
                }
                .into()
            })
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

/// Converts an entity to its record representation.
pub(super) fn parts(entity: &QuotaEntity) -> Vec<QuotaEntityPart> {
    let part = |(entity_type, entity_name): (&String, &Option<String>)| QuotaEntityPart {
        entity_type: entity_type.clone(),
        entity_name: entity_name.clone(),
        ..Default::default()
    };
    entity.iter().map(part).collect()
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
