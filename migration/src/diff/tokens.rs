//! Diffs delegation tokens.

use std::iter::zip;

use itertools::Itertools;

use super::kind::Kind;
use super::sink::{count, outer_join};
use super::{Diff, DiffItem, DiffSink, DiffValue, Entity, Rule};
use crate::legacy::DelegationToken;
use crate::translate::project;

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
                    for ((field, old), (_, new)) in zip(fields(zookeeper), fields(&project::token(kraft))) {
                        if old != new {
                            let rule = renewed.filter(|_| field == EXPIRY);
                            sink.item(DiffItem::plain(entity(), field, old, new).with_rule(rule));
                        }
                    }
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

/// Returns the name and the value of each compared field.
fn fields(token: &DelegationToken) -> [(&'static str, String); 6] {
    [
        ("owner", token.owner.clone()),
        ("requester", token.requester.clone()),
        ("renewers", token.renewers.iter().sorted().dedup().join(", ")),
        ("issue timestamp", token.issue_timestamp.to_string()),
        ("max timestamp", token.max_timestamp.to_string()),
        (EXPIRY, token.expiry_timestamp.to_string()),
    ]
}
