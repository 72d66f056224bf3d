//! Delivery of requests and responses between hosts, as encoded frames.

use std::time::Duration;

use kraft_bridge_protocol::endpoint::Endpoint;
use kraft_bridge_protocol::features::KRAFT_VERSIONS;
use kraft_bridge_protocol::messages::EncodeError;
use kraft_bridge_protocol::rpc::{
    AnyRequest, AnyResponse, ApiVersionsResponse, RequestHeader, SupportedFeature,
};
use kraft_bridge_protocol::wire::Reader;
use kraft_bridge_raft::quorum::{CallId, Input, RequestFailure, RequestId};

use crate::describe::{describe_request, describe_response};
use crate::host::{LISTENER, OutstandingRequest, Peer, PendingCall, Process, endpoint};
use crate::invariants::{Observation, Violation};
use crate::network::Delivery;
use crate::release::decode_response_to;
use crate::world::{Event, InFlightFrame, World};

/// Size of a frame's length prefix in bytes.
const LENGTH_PREFIX: usize = 4;

impl World {
    /// Sends a node's request.
    pub(crate) fn send(
        &mut self,
        index: usize,
        id: RequestId,
        to: usize,
        request: AnyRequest,
    ) -> Result<(), Violation> {
        self.observe(index, &Observation::RequestSent { request: &request })?;
        let releases = [index, to].map(|host| self.hosts[host].release);
        let version = releases[0].version_between(releases[1], &request);
        let frame = version.map(|version| {
            (
                version,
                request.frame(version, correlation_id(id), Some("simulation")),
            )
        });
        self.record(index, "send", || {
            format!(
                "sends to host{to}, version {version:?}: {}",
                describe_request(&request)
            )
        });
        let incarnation = self.hosts[index].incarnation;
        if let Some(process) = &mut self.hosts[index].process {
            process.outstanding.insert(id, OutstandingRequest { to, request });
        }
        let (version, frame) = match frame {
            Some((version, Ok(frame))) => (version, frame),
            None | Some((_, Err(EncodeError::FieldNotInVersion { .. }))) => {
                let delay = self.random.skewed_millis(2);
                self.schedule_request_failure(index, incarnation, id, RequestFailure::Unsupported, delay);
                return Ok(());
            }
            Some((_, Err(error))) => return Err(Violation::new("codec", error.to_string())),
        };
        let message = InFlightFrame {
            requester: index,
            incarnation,
            id,
            server: to,
            version,
            connection: self.network.connection(index, to),
            frame: frame.into(),
        };
        self.dispatch_request(message);
        Ok(())
    }

    fn dispatch_request(&mut self, message: InFlightFrame) {
        let (from, to) = (message.requester, message.server);
        if self.network.duplicates(&mut self.random)
            && let Delivery::Arrives(delay) = self.network.delivery(&mut self.random, from, to)
        {
            self.schedule(delay, Event::Request(message.clone()));
        }
        match self.network.delivery(&mut self.random, from, to) {
            Delivery::Arrives(delay) => self.schedule(delay, Event::Request(message)),
            Delivery::Lost(noticed) => self.report_loss(&message, noticed),
        }
    }

    /// Notifies the requester that its request and connection were lost, if it notices.
    fn report_loss(&mut self, message: &InFlightFrame, noticed: Option<Duration>) {
        let Some(delay) = noticed else { return };
        let InFlightFrame {
            requester: index,
            incarnation,
            id,
            server: to,
            ..
        } = *message;
        self.schedule_request_failure(index, incarnation, id, RequestFailure::Disconnected, delay);
        self.schedule(
            delay,
            Event::ConnectionLost {
                index,
                incarnation,
                to,
            },
        );
    }

    fn schedule_request_failure(
        &mut self,
        index: usize,
        incarnation: u32,
        id: RequestId,
        reason: RequestFailure,
        delay: Duration,
    ) {
        let event = Event::RequestFailed {
            index,
            incarnation,
            id,
            reason,
        };
        self.schedule(delay, event);
    }

    pub(crate) fn deliver_request(&mut self, message: &InFlightFrame) -> Result<(), Violation> {
        let index = message.server;
        if self.hosts[index].process.is_none() {
            let noticed = self.network.detection_delay(&mut self.random);
            self.report_loss(message, noticed);
            return Ok(());
        }
        let request = decode_request(&message.frame).map_err(|problem| Violation::new("codec", problem))?;
        let peer = Peer {
            from: message.requester,
            incarnation: message.incarnation,
            id: message.id,
            version: message.version,
            connection: message.connection,
        };
        self.record(index, "request", || {
            format!("receives from host{}: {}", peer.from, describe_request(&request))
        });
        if matches!(request, AnyRequest::ApiVersions(_)) {
            return self.respond_to_peer(index, peer, &supported_versions());
        }
        self.call(index, request, Some(peer))
    }

    /// Passes a request to a node.
    pub(crate) fn call(
        &mut self,
        index: usize,
        request: AnyRequest,
        peer: Option<Peer>,
    ) -> Result<(), Violation> {
        self.observe(index, &Observation::RequestReceived { request: &request })?;
        let call = self.next_call();
        let pending = PendingCall {
            request: request.clone(),
            peer,
        };
        if let Some(process) = &mut self.hosts[index].process {
            process.calls.insert(call, pending);
        }
        let listener = LISTENER.to_owned();
        self.step(
            index,
            Input::Request {
                call,
                listener,
                request,
            },
        )
    }

    /// Sends a node's response.
    pub(crate) fn respond(
        &mut self,
        index: usize,
        call: CallId,
        response: &AnyResponse,
    ) -> Result<(), Violation> {
        let process = self.hosts[index].process.as_mut();
        let Some(pending) = process.and_then(|process| process.calls.remove(&call)) else {
            let problem = format!("host{index} responds to a call that is not pending: {response:?}");
            return Err(Violation::new("each request gets at most one response", problem));
        };
        let request = &pending.request;
        self.observe(index, &Observation::ResponseSent { request, response })?;
        match pending.peer {
            Some(peer) => self.respond_to_peer(index, peer, response),
            None => {
                self.record(index, "respond", || {
                    format!("responds to an operator: {response:?}")
                });
                Ok(())
            }
        }
    }

    fn respond_to_peer(&mut self, index: usize, peer: Peer, response: &AnyResponse) -> Result<(), Violation> {
        let to = peer.from;
        self.record(index, "respond", || {
            format!("responds to host{to}: {}", describe_response(response))
        });
        let frame = response.frame(peer.version, correlation_id(peer.id));
        let message = InFlightFrame {
            requester: to,
            incarnation: peer.incarnation,
            id: peer.id,
            server: index,
            version: peer.version,
            connection: peer.connection,
            frame: frame
                .map_err(|error| Violation::new("codec", error.to_string()))?
                .into(),
        };
        match self.network.delivery(&mut self.random, index, to) {
            Delivery::Arrives(delay) => self.schedule(delay, Event::Response(message)),
            Delivery::Lost(noticed) => self.report_loss(&message, noticed),
        }
        Ok(())
    }

    pub(crate) fn deliver_response(&mut self, message: &InFlightFrame) -> Result<(), Violation> {
        let (index, from) = (message.requester, message.server);
        if message.connection != self.network.connection(index, from) {
            return Ok(());
        }
        let Some(process) = self.process(index, message.incarnation) else {
            return Ok(());
        };
        // Responses to abandoned requests are still delivered; the node must ignore them.
        let outstanding = process.outstanding.remove(&message.id);
        let abandoned = process.abandoned.get(&message.id).cloned();
        let Some(request) = outstanding.clone().or(abandoned).map(|pending| pending.request) else {
            return Ok(());
        };
        let content = message.frame.slice(LENGTH_PREFIX..);
        let response = decode_response_to(&request, &content, message.version, correlation_id(message.id));
        let response = response.map_err(|error| Violation::new("codec", error.to_string()))?;
        self.record(index, "response", || {
            format!(
                "gets a response from host{from}: {}",
                describe_response(&response)
            )
        });
        if outstanding.is_some() {
            self.observe(
                index,
                &Observation::ResponseReceived {
                    from,
                    request: &request,
                    response: &response,
                },
            )?;
        }
        let outcome = Ok(response);
        self.step(
            index,
            Input::Response {
                id: message.id,
                outcome,
            },
        )
    }

    pub(crate) fn deliver_request_failure(
        &mut self,
        index: usize,
        incarnation: u32,
        id: RequestId,
        reason: RequestFailure,
    ) -> Result<(), Violation> {
        let Some(process) = self.process(index, incarnation) else {
            return Ok(());
        };
        if process.outstanding.remove(&id).is_none() {
            return Ok(());
        }
        self.record(index, "request failed", || {
            format!("gets no response to {id:?}: {reason:?}")
        });
        self.step(
            index,
            Input::Response {
                id,
                outcome: Err(reason),
            },
        )
    }

    pub(crate) fn deliver_connection_lost(
        &mut self,
        index: usize,
        incarnation: u32,
        to: usize,
    ) -> Result<(), Violation> {
        if self.process(index, incarnation).is_none() {
            return Ok(());
        }
        self.record(index, "connection lost", || {
            format!("loses its connection to host{to}")
        });
        let endpoint: Endpoint = endpoint(to);
        self.step(index, Input::ConnectionLost { endpoint })
    }

    pub(crate) fn deliver_call_cancelled(
        &mut self,
        index: usize,
        incarnation: u32,
        call: CallId,
    ) -> Result<(), Violation> {
        let Some(process) = self.process(index, incarnation) else {
            return Ok(());
        };
        if process.calls.remove(&call).is_none() {
            return Ok(());
        }
        self.record(index, "call cancelled", || format!("cancels {call:?}"));
        self.step(index, Input::ClientDisconnected { call })
    }

    /// Breaks the connection from one host to another. In-flight messages are lost, and each side may notice.
    pub(crate) fn break_connection(&mut self, from: usize, to: usize) {
        self.network.reconnect(from, to);
        let incarnation = self.hosts[from].incarnation;
        let requests: Vec<RequestId> = match &self.hosts[from].process {
            Some(process) => process.requests_to(to).collect(),
            None => Vec::new(),
        };
        if let Some(delay) = self.network.detection_delay(&mut self.random) {
            for id in requests {
                self.schedule_request_failure(from, incarnation, id, RequestFailure::Disconnected, delay);
            }
            self.schedule(
                delay,
                Event::ConnectionLost {
                    index: from,
                    incarnation,
                    to,
                },
            );
        }
        let incarnation = self.hosts[to].incarnation;
        let calls: Vec<CallId> = match &self.hosts[to].process {
            Some(process) => process.calls_from(from).collect(),
            None => Vec::new(),
        };
        if let Some(delay) = self.network.detection_delay(&mut self.random) {
            for call in calls {
                let event = Event::CallCancelled {
                    index: to,
                    incarnation,
                    call,
                };
                self.schedule(delay, event);
            }
        }
    }

    /// Returns the host's process if it is still the given incarnation.
    fn process(&mut self, index: usize, incarnation: u32) -> Option<&mut Process> {
        let host = &mut self.hosts[index];
        host.process.as_mut().filter(|_| host.incarnation == incarnation)
    }
}

fn correlation_id(id: RequestId) -> i32 {
    i32::try_from(id.0).expect("simulations are short")
}

/// Returns the ApiVersions response that a node's listener would send.
fn supported_versions() -> AnyResponse {
    AnyResponse::ApiVersions(ApiVersionsResponse {
        supported_features: vec![SupportedFeature {
            name: "kraft.version".to_owned(),
            min_version: KRAFT_VERSIONS.0,
            max_version: KRAFT_VERSIONS.1,
            ..Default::default()
        }],
        ..Default::default()
    })
}

fn decode_request(frame: &[u8]) -> Result<AnyRequest, String> {
    let mut reader = Reader::for_frame(&frame[LENGTH_PREFIX..]);
    let header = RequestHeader::decode(&mut reader).map_err(|error| error.to_string())?;
    AnyRequest::decode(&header, &mut reader).map_err(|error| error.to_string())
}
