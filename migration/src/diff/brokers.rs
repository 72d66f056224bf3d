//! Diffs the live brokers in ZooKeeper against the brokers registered with KRaft.
//!
//! After the migration, brokers leave `/brokers/ids` and register with KRaft, so all differences are
//! expected. In dual write, each ZooKeeper-mode broker must appear in both.

use kraft_bridge_metadata::image::BrokerRegistration;
use kraft_bridge_protocol::NodeId;

use super::kind::Kind;
use super::sink::{count, outer_join};
use super::{Diff, DiffItem, DiffSink, DiffValue, Entity, Rule};
use crate::legacy::Broker;

impl Diff<'_> {
    pub(super) fn brokers(&self, sink: &mut dyn DiffSink) {
        let (observed, wanted) = (&self.observed.brokers, &self.wanted.image.brokers);
        sink.count(Kind::Brokers, count(observed.len()), count(wanted.len()));
        for (id, zookeeper, kraft) in outer_join(observed.iter(), wanted.iter()) {
            self.broker(*id, zookeeper, kraft, sink);
        }
    }

    fn broker(
        &self,
        id: NodeId,
        zookeeper: Option<&Broker>,
        kraft: Option<&BrokerRegistration>,
        sink: &mut dyn DiffSink,
    ) {
        let entity = Entity::Broker(id);
        match (zookeeper, kraft) {
            (Some(broker), None) => {
                let item = DiffItem::missing(
                    entity,
                    DiffValue::plain(format_args!("alive{}", rack(broker.rack.as_deref()))),
                );
                sink.item(item.with_rule(self.is_translated().then_some(Rule::BrokerRegistration)));
            }
            (None, Some(broker)) => {
                let lost = !self.is_translated() && broker.is_migrating_zk_broker && !broker.fenced;
                let item = DiffItem::only_in_kraft(entity, DiffValue::plain(state(broker)));
                sink.item(item.with_rule((!lost).then_some(Rule::BrokerRegistration)));
            }
            (Some(zookeeper), Some(kraft))
                if !self.is_translated() && kraft.is_migrating_zk_broker && zookeeper.rack != kraft.rack =>
            {
                let [old, new] = [&zookeeper.rack, &kraft.rack].map(|rack| rack.as_deref().unwrap_or("none"));
                sink.item(DiffItem::plain(entity, "rack", old, new));
            }
            _ => {}
        }
    }
}

fn rack(rack: Option<&str>) -> String {
    rack.map_or_else(String::new, |rack| format!(", rack {rack}"))
}

fn state(broker: &BrokerRegistration) -> String {
    let fenced = if broker.fenced { "fenced" } else { "unfenced" };
    format!("a registration, {fenced}{}", rack(broker.rack.as_deref()))
}
