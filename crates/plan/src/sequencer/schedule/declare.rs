//! Derives the type of the checks, and the rows, from the table.

use kraft_bridge_protocol::NodeId;

use super::Extent;
use crate::restart::RestartPoint;
use crate::sequencer::{Launch, Programs, Restart};

macro_rules! schedule {
    ($(
        #[doc = $doc:literal]
        $moment:ident:
        $(check $name:ident $(($argument:ident: $type:ty))? $({ $field:ident: $field_type:ty })?)?
        $(again $repeated:ident $(($other_argument:ident))?)?,
        $per:ident, $until:ident, $condition:ident;
    )*) => {
        /// A check that is not a step. It is never journaled, because its result is valid only within the run.
        #[derive(Clone, Debug, PartialEq, Eq)]
        pub enum Check {
            $($(#[doc = $doc] $name $(($type))? $({
                /// The result of the schedule's method with this name.
                $field: $field_type
            })?,)?)*
        }

        /// A [`Check`] without its argument.
        #[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
        pub(super) enum CheckKind {
            $($($name,)?)*
        }

        impl Check {
            fn argument(&mut self) -> Option<&mut dyn Argument> {
                match self {
                    $($($(Check::$name($argument) => Some($argument),)?)?)*
                    _ => None,
                }
            }
        }

        const SCHEDULE: &[Row] = &[$(Row {
            moment: Moment::$moment,
            kind: $(CheckKind::$name)? $(CheckKind::$repeated)?,
            check: |_point| {
                $(Check::$name $((_point.$argument()))? $({ $field: _point.$field() })?)?
                $(Check::$repeated $((_point.$other_argument()))?)?
            },
            per: Per::$per,
            until: Validity::$until,
            condition: |point| point.$condition(),
            #[cfg(test)]
            description: $doc,
        }),*];
    };
}

/// The argument of a check. By default, it concerns the cluster as a whole.
pub(super) trait Argument {
    /// Keeps the nodes for which `is_kept` returns true, and returns them; `None` if it names no nodes.
    fn retain_nodes(&mut self, _is_kept: &dyn Fn(NodeId) -> bool) -> Option<Vec<NodeId>> {
        None
    }
}

impl Argument for Extent {}
impl Argument for Programs {}
impl Argument for RestartPoint {}

impl Argument for Vec<NodeId> {
    fn retain_nodes(&mut self, is_kept: &dyn Fn(NodeId) -> bool) -> Option<Vec<NodeId>> {
        self.retain(|&node| is_kept(node));
        Some(self.clone())
    }
}

impl Argument for Vec<Launch> {
    fn retain_nodes(&mut self, is_kept: &dyn Fn(NodeId) -> bool) -> Option<Vec<NodeId>> {
        self.retain(|launch| is_kept(launch.node));
        Some(self.iter().map(|launch| launch.node).collect())
    }
}

impl Argument for Vec<Restart> {
    fn retain_nodes(&mut self, is_kept: &dyn Fn(NodeId) -> bool) -> Option<Vec<NodeId>> {
        self.retain(|restart| is_kept(restart.running.node));
        Some(self.iter().map(|restart| restart.running.node).collect())
    }
}
