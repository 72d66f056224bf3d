//! Diffs delegation tokens.

use std::collections::BTreeSet;

use kraft_bridge_metadata::image;

use super::kind::Kind;
use super::sink::{count, outer_join};
use super::{Diff, DiffItem, DiffSink, DiffValue, Entity, Rule};
use crate::legacy::DelegationToken;

const EXPIRY: &str = "expiry timestamp";

impl Diff<'_> {
    pub(super) fn tokens(&self, sink: &mut dyn DiffSink) {
        let (observed, wanted) = (&self.observed.tokens, &self.wanted.image.tokens);
        sink.count(Kind::Tokens, count(observed.len()), count(wanted.len()));
        for (id, zookeeper, kraft) in outer_join(observed.iter(), wanted.iter()) {
            let entity = || Entity::Token(id.clone());
            match (zookeeper, kraft) {
                (Some(zookeeper), Some(kraft)) => {
                    let expires = kraft.expiration_timestamp;
                    let is_renewed = self.is_copied()
                        && zookeeper.expiry_timestamp < expires
                        && expires <= kraft.max_timestamp;
                    let renewed = is_renewed.then_some(Rule::TokenRenewed);
                    fields(&entity, zookeeper, kraft, renewed, sink);
                }
                (Some(zookeeper), None) => {
                    let expired = zookeeper.has_expired(self.now).then_some(Rule::TokenExpired);
                    let item =
                        DiffItem::missing(entity(), summary(&zookeeper.owner, zookeeper.expiry_timestamp.0));
                    sink.item(item.with_rule(expired));
                }
                (None, Some(kraft)) => {
                    let value = summary(&kraft.owner, kraft.expiration_timestamp.0);
                    sink.item(DiffItem::only_in_kraft(entity(), value));
                }
                (None, None) => {}
            }
        }
    }
}

fn summary(owner: &str, expires: i64) -> DiffValue {
    DiffValue::plain(format_args!("a token owned by {owner} that expires at {expires}"))
}

fn fields(
    entity: &dyn Fn() -> Entity,
    zookeeper: &DelegationToken,
    kraft: &image::DelegationToken,
    renewed: Option<Rule>,
    sink: &mut dyn DiffSink,
) {
    let renewers = |renewers: &[String]| {
        let sorted: BTreeSet<&str> = renewers.iter().map(String::as_str).collect();
        DiffValue::plain(sorted.into_iter().collect::<Vec<_>>().join(", "))
    };
    for (field, old, new) in [
        (
            "owner",
            DiffValue::plain(&zookeeper.owner),
            DiffValue::plain(&kraft.owner),
        ),
        (
            "requester",
            DiffValue::plain(&zookeeper.requester),
            DiffValue::plain(&kraft.requester),
        ),
        (
            "renewers",
            renewers(&zookeeper.renewers),
            renewers(&kraft.renewers),
        ),
        (
            "issue timestamp",
            DiffValue::plain(zookeeper.issue_timestamp),
            DiffValue::plain(kraft.issue_timestamp),
        ),
        (
            "max timestamp",
            DiffValue::plain(zookeeper.max_timestamp),
            DiffValue::plain(kraft.max_timestamp),
        ),
        (
            EXPIRY,
            DiffValue::plain(zookeeper.expiry_timestamp),
            DiffValue::plain(kraft.expiration_timestamp),
        ),
    ] {
        if old != new {
            let rule = renewed.filter(|_| field == EXPIRY);
            sink.item(DiffItem::different(entity(), field, old, new).with_rule(rule));
        }
    }
}
