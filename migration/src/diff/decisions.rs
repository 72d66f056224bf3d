//! What the ACLs decide, as items.

use std::borrow::Cow;

use kraft_bridge_metadata::zookeeper::is_znode_name;

use super::acl_matrix::{Answer, DecisionDifference, compare_decisions};
use super::kind::Kind;
use super::{Diff, Entity, Item, Rule, Sink, Value};

impl Diff<'_> {
    pub(super) fn decisions(&self, sink: &mut dyn Sink) {
        let (observed, mut wanted) = (&self.observed.acls, Cow::Borrowed(self.wanted.acls()));
        // What no znode can hold is told of as an entry.
        if wanted.keys().any(|pattern| !is_znode_name(&pattern.name)) {
            wanted.to_mut().retain(|pattern, _| is_znode_name(&pattern.name));
        }
        let compared = compare_decisions(observed, &wanted, self.decisions);
        sink.count(Kind::AclDecisions, compared.asked, compared.asked);
        // The same entries decide alike but for what the two authorizers themselves do otherwise.
        let rule = (observed == wanted.as_ref()).then_some(Rule::AuthorizerOfMode);
        for difference in &compared.differences {
            sink.item(item(difference).because(rule));
        }
    }
}

fn item(difference: &DecisionDifference) -> Item {
    let request = &difference.request;
    let mut text = format!(
        "{} may {} {}:{} from {}",
        request.principal,
        request.operation.name(),
        request.resource_type.name(),
        request.resource_name,
        request.host
    );
    if let Some(value) = difference.only_if_allow_everyone {
        text.push_str(&format!(" if allow.everyone.if.no.acl.found={value}"));
    }
    if difference.requests > 1 {
        text.push_str(&format!(", and {} requests like it", difference.requests - 1));
    }
    let entity = Entity::Decision(text);
    Item::different(
        entity,
        "decision",
        answer(&difference.zookeeper),
        answer(&difference.kraft),
    )
}

fn answer(answer: &Answer) -> Value {
    let word = if answer.allowed { "yes" } else { "no" };
    Value::shown(format_args!("{word}: {}", answer.cause))
}
