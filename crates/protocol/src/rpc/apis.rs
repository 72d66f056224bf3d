//! The APIs that a controller serves or sends to ZooKeeper-mode brokers. One table drives header parsing,
//! body decoding, routing, forwarding, error responses and ApiVersions responses.
//!
//! After adding a row, `required_permission` in the `network` crate does not compile, and a test of the row's
//! [`Handler`] fails, until they cover the new API.
//!
//! Source: Kafka's `ApiKeys`; the list of each tested release is in `fixtures/rpc`.

use std::ops::RangeInclusive;

use bytes::Bytes;

use super::*;
use crate::messages::EncodeError;
use crate::wire::{Reader, WireError};

/// An API that controllers advertise, or that only controllers send to ZooKeeper-mode brokers.
#[derive(Debug)]
pub struct Api {
    /// The API key.
    pub key: u32,
    /// The API name, as Kafka prints it.
    pub name: &'static str,
    /// The component that handles requests; `None` if the API is not implemented.
    pub handler: Option<Handler>,
    /// True if a broker may forward a client's request in an envelope (KIP-590).
    pub is_forwardable: bool,
    /// First flexible version (KIP-482), or [`i16::MAX`] if there is none.
    pub flexible_since: i16,
    /// Versions that this module can encode and decode; `None` if the API is not implemented.
    pub known: Option<RangeInclusive<i16>>,
}

/// The component that handles an API's requests.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Handler {
    /// The listener, which also accepts these requests before authentication.
    Listener,
    /// The Raft state machine.
    Raft,
    /// The active controller's state machine.
    Controller,
    /// The controller process on any node, outside both state machines.
    Server,
    /// A ZooKeeper-mode broker. Controllers only send these requests.
    Broker,
}

impl Api {
    /// Looks up an API by key.
    pub fn from_key(api_key: i16) -> Option<&'static Api> {
        APIS.iter().find(|api| i64::from(api.key) == i64::from(api_key))
    }

    /// Returns the ApiVersions entry for this API, or `None` if the API is not implemented.
    pub fn versions(&self) -> Option<ApiVersion> {
        let known = self.known.as_ref()?;
        Some(ApiVersion {
            api_key: i16::try_from(self.key).expect("API keys fit in an i16"),
            min_version: *known.start(),
            max_version: *known.end(),
            ..Default::default()
        })
    }
}

macro_rules! apis {
    (
        known { $( $name:ident ($request:ident) $handler:ident, $is_forwardable:literal, $error:ident; )* }
        unknown { $( $other:ident, key $key:literal, flexible since $since:literal; )* }
    ) => {
        /// All APIs.
        pub const APIS: &[Api] = &[
            $( Api {
                key: $request::KEY,
                name: stringify!($name),
                handler: Some(Handler::$handler),
                is_forwardable: $is_forwardable,
                flexible_since: $request::FLEXIBLE_SINCE,
                known: Some($request::VERSIONS),
            }, )*
            $( Api {
                key: $key,
                name: stringify!($other),
                handler: None,
                is_forwardable: false,
                flexible_since: $since,
                known: None,
            }, )*
        ];

        /// A request of any API.
        #[derive(Clone, Debug, PartialEq)]
        #[expect(missing_docs, reason = "each variant wraps the request of the same name")]
        pub enum AnyRequest { $( $name($request), )* }

        impl AnyRequest {
            /// Returns one request of each implemented API, with default values.
            pub fn defaults() -> Vec<AnyRequest> {
                vec![$( AnyRequest::$name($request::default()), )*]
            }

            /// Returns the request's API.
            pub fn api(&self) -> &'static Api {
                let key = match self { $( AnyRequest::$name(_) => $request::KEY, )* };
                APIS.iter().find(|api| api.key == key).expect("the table contains every API")
            }

            /// Decodes the response to this request from a frame's content.
            ///
            /// # Errors
            ///
            /// See [`decode_response`].
            pub fn decode_response(
                &self,
                bytes: &Bytes,
                version: i16,
                correlation_id: i32,
            ) -> Result<AnyResponse, ResponseError> {
                Ok(match self {
                    $( AnyRequest::$name(_) => {
                        AnyResponse::$name(decode_response::<$request>(bytes, version, correlation_id)?)
                    } )*
                })
            }

            /// Decodes the request body that follows `header`, consuming the rest of the frame.
            ///
            /// # Errors
            ///
            /// Returns [`WireError`] if the API or version is unsupported or the body is malformed.
            pub fn decode(header: &RequestHeader, reader: &mut Reader<'_>) -> Result<AnyRequest, WireError> {
                let version = header.api_version;
                let request = match u32::try_from(header.api_key) {
                    $( Ok($request::KEY) => AnyRequest::$name($request::decode(version, reader)?), )*
                    _ => return Err(reader.out_of_range("api_key", header.api_key)),
                };
                reader.finish()?;
                Ok(request)
            }

            /// Encodes the request as a complete frame.
            ///
            /// # Errors
            ///
            /// See [`request_frame`].
            pub fn frame(
                &self,
                version: i16,
                correlation_id: i32,
                client_id: Option<&str>,
            ) -> Result<Vec<u8>, EncodeError> {
                match self {
                    $( AnyRequest::$name(request) => request_frame(request, version, correlation_id, client_id), )*
                }
            }
        }

        /// A response of any API.
        #[derive(Clone, Debug, PartialEq)]
        #[expect(missing_docs, reason = "each variant wraps the response of the same name")]
        pub enum AnyResponse { $( $name(<$request as Request>::Response), )* }

        impl AnyResponse {
            /// Decodes a response body, consuming the rest of the frame.
            ///
            /// # Errors
            ///
            /// See [`AnyRequest::decode`].
            pub fn decode(api_key: i16, version: i16, reader: &mut Reader<'_>) -> Result<AnyResponse, WireError> {
                let response = match u32::try_from(api_key) {
                    $( Ok($request::KEY) => AnyResponse::$name(Message::decode(version, reader)?), )*
                    _ => return Err(reader.out_of_range("api_key", api_key)),
                };
                reader.finish()?;
                Ok(response)
            }

            /// Encodes the response as a complete frame, at the request's version.
            ///
            /// # Errors
            ///
            /// See [`response_frame`].
            pub fn frame(&self, version: i16, correlation_id: i32) -> Result<Vec<u8>, EncodeError> {
                match self {
                    $( AnyResponse::$name(response) => response_frame::<$request>(response, version, correlation_id), )*
                }
            }
        }

        /// Like [`error_response()`], with an error message for the APIs whose clients show one.
        pub fn error_response_with_message(
            request: &AnyRequest,
            error_code: ErrorCode,
            message: Option<&str>,
        ) -> AnyResponse {
            let error = ApiError { code: error_code, message: message.map(str::to_owned) };
            match request {
                $( AnyRequest::$name(_body) => {
                    AnyResponse::$name(apis!(@error $error, $request, _body, error))
                } )*
            }
        }
    };

    (@error code, $request:ident, $body:ident, $error:ident) => {{
        type Response = <$request as Request>::Response;
        Response { error_code: $error.code, ..Default::default() }
    }};
    (@error code_and_message, $request:ident, $body:ident, $error:ident) => {{
        type Response = <$request as Request>::Response;
        Response { error_code: $error.code, error_message: $error.message, ..Default::default() }
    }};
    (@error per_resource, $request:ident, $body:ident, $error:ident) => {
        $body.error_response(&$error)
    };
}

// `fwd` is `Api::is_forwardable`. The error response is `code` (a top-level error code), `code_and_message`,
// or `per_resource` (the request's method in `error_response.rs` sets the error on each resource).
apis! {
    known {
        // API (request)                                                 handler     fwd    error response
        Fetch (FetchRequest)                                             Raft,       false, code;
        SaslHandshake (SaslHandshakeRequest)                             Listener,   false, code;
        ApiVersions (ApiVersionsRequest)                                 Listener,   false, code;
        CreateTopics (CreateTopicsRequest)                               Controller, true,  per_resource;
        DeleteTopics (DeleteTopicsRequest)                               Controller, true,  per_resource;
        DescribeAcls (DescribeAclsRequest)                               Server,     false, code_and_message;
        CreateAcls (CreateAclsRequest)                                   Controller, true,  per_resource;
        DeleteAcls (DeleteAclsRequest)                                   Controller, true,  per_resource;
        DescribeConfigs (DescribeConfigsRequest)                         Server,     false, per_resource;
        AlterConfigs (AlterConfigsRequest)                               Controller, true,  per_resource;
        SaslAuthenticate (SaslAuthenticateRequest)                       Listener,   false, code;
        CreatePartitions (CreatePartitionsRequest)                       Controller, true,  per_resource;
        CreateDelegationToken (CreateDelegationTokenRequest)             Controller, true,  code;
        RenewDelegationToken (RenewDelegationTokenRequest)               Controller, true,  code;
        ExpireDelegationToken (ExpireDelegationTokenRequest)             Controller, true,  code;
        ElectLeaders (ElectLeadersRequest)                               Controller, true,  per_resource;
        IncrementalAlterConfigs (IncrementalAlterConfigsRequest)         Controller, true,  per_resource;
        Vote (VoteRequest)                                               Raft,       false, code;
        BeginQuorumEpoch (BeginQuorumEpochRequest)                       Raft,       false, code;
        EndQuorumEpoch (EndQuorumEpochRequest)                           Raft,       false, code;
        DescribeQuorum (DescribeQuorumRequest)                           Raft,       true,  code;
        AlterClientQuotas (AlterClientQuotasRequest)                     Controller, true,  per_resource;
        AlterUserScramCredentials (AlterUserScramCredentialsRequest)     Controller, true,  per_resource;
        AlterPartitionReassignments (AlterPartitionReassignmentsRequest) Controller, true,  per_resource;
        ListPartitionReassignments (ListPartitionReassignmentsRequest)   Server,     true,  code_and_message;
        AlterPartition (AlterPartitionRequest)                           Controller, false, code;
        UpdateFeatures (UpdateFeaturesRequest)                           Controller, true,  code_and_message;
        Envelope (EnvelopeRequest)                                       Server,     false, code;
        FetchSnapshot (FetchSnapshotRequest)                             Raft,       false, code;
        DescribeCluster (DescribeClusterRequest)                         Server,     false, code_and_message;
        BrokerRegistration (BrokerRegistrationRequest)                   Controller, false, code;
        BrokerHeartbeat (BrokerHeartbeatRequest)                         Controller, false, code;
        UnregisterBroker (UnregisterBrokerRequest)                       Controller, true,  code;
        AllocateProducerIds (AllocateProducerIdsRequest)                 Controller, false, code;
        ControllerRegistration (ControllerRegistrationRequest)           Controller, false, code;
        AssignReplicasToDirs (AssignReplicasToDirsRequest)               Controller, false, code;
        AddRaftVoter (AddRaftVoterRequest)                               Raft,       true,  code;
        RemoveRaftVoter (RemoveRaftVoterRequest)                         Raft,       true,  code;
        UpdateRaftVoter (UpdateRaftVoterRequest)                         Raft,       false, code;
        UnregisterController (UnregisterControllerRequest)               Controller, true,  code_and_message;
        LeaderAndIsr (LeaderAndIsrRequest)                               Broker,     false, code;
        StopReplica (StopReplicaRequest)                                 Broker,     false, code;
        UpdateMetadata (UpdateMetadataRequest)                           Broker,     false, code;
        OnlineMigration (OnlineMigrationRequest)                         Server,     false, code;
    }
    unknown {
        ControlledShutdown, key 7, flexible since 3;
        DescribeDelegationToken, key 41, flexible since 2;
        DescribeUserScramCredentials, key 50, flexible since 0;
    }
}
