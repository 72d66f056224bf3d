//! Translates delegation tokens. Expired ones are omitted, because controllers remove them only if they have
//! a secret key, which the cluster may no longer have.

use kraft_bridge_metadata::records::{DelegationTokenRecord, MetadataRecord};

use super::Translation;

pub(super) fn records<'a>(translation: &'a Translation<'_>) -> impl Iterator<Item = MetadataRecord> + 'a {
    let tokens = translation.cluster.tokens.iter();
    let valid = tokens.filter(|(_, token)| !token.has_expired(translation.expired_before));
    valid.map(|(id, token)| {
        DelegationTokenRecord {
            owner: token.owner.clone(),
            requester: token.requester.clone(),
            renewers: token.renewers.clone(),
            issue_timestamp: token.issue_timestamp,
            max_timestamp: token.max_timestamp,
            expiration_timestamp: token.expiry_timestamp,
            token_id: id.clone(),
            ..Default::default()
        }
        .into()
    })
}

#[cfg(test)]
mod tests {
    use kraft_bridge_metadata::release::Release;
    use kraft_bridge_protocol::Timestamp;

    use super::*;
    use crate::legacy::{DelegationToken, LegacyCluster};
    use crate::translate::target::Target;

    #[test]
    fn token_expired_before_last_write_is_omitted() {
        let token = DelegationToken {
            owner: "User:a".to_owned(),
            requester: "User:a".to_owned(),
            renewers: Vec::new(),
            issue_timestamp: Timestamp(1),
            max_timestamp: Timestamp(5000),
            expiry_timestamp: Timestamp(2000),
        };
        let cluster = LegacyCluster {
            tokens: [("t".to_owned(), token)].into(),
            ..LegacyCluster::default()
        };
        let target = Target {
            release: Release::V3_9,
            min_insync_replicas: None,
        };
        let migrated = |written| {
            let translation = Translation::new(&cluster, "cluster", &target);
            records(&translation.without_expired(Timestamp(written))).count()
        };
        assert_eq!((migrated(2000), migrated(2001)), (1, 0));
    }
}
