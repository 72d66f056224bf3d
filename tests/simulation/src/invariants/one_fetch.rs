//! A node has at most one Fetch or FetchSnapshot in flight, so a response always matches the current log.
//!
//! Source: KIP-595.

use kraft_bridge_protocol::rpc::AnyRequest;

use super::{CheckContext, Invariant, Observation};

#[derive(Debug)]
pub(super) struct OneFetch;

fn is_fetch(request: &AnyRequest) -> bool {
    matches!(request, AnyRequest::Fetch(_) | AnyRequest::FetchSnapshot(_))
}

impl Invariant for OneFetch {
    fn description(&self) -> &'static str {
        "at most one fetch is in flight"
    }

    fn observe(&mut self, context: &CheckContext<'_>, event: &Observation<'_>) -> Result<(), String> {
        let Observation::RequestSent { request } = event else {
            return Ok(());
        };
        let mut others = context.process().outstanding.values();
        match others.find(|pending| is_fetch(request) && is_fetch(&pending.request)) {
            Some(other) => Err(format!(
                "sends {request:?} while {:?} is in flight",
                other.request
            )),
            None => Ok(()),
        }
    }
}
