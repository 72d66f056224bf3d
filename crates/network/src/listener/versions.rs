//! ApiVersions responses, which are the same before and after authentication.
//!
//! | request | response |
//! |---|---|
//! | a supported version | all APIs and features, in that version |
//! | an unsupported version | `UNSUPPORTED_VERSION` in version 0, listing only ApiVersions |
//! | an invalid client software name or version | `INVALID_REQUEST` |
//! | a cluster id without a node id, or the reverse | `INVALID_REQUEST` |
//!
//! Before version 4, features with minimum level 0 are omitted, since older clients fail on them. Like
//! Kafka's controllers, the listener does not compare the cluster id and the node id with its own.
//!
//! Source: KIP-511, KIP-1242; responses of Kafka 3.9.2 and 4.4.0.

use kraft_bridge_protocol::NodeId;
use kraft_bridge_protocol::messages::Message;
use kraft_bridge_protocol::rpc::{
    APIS, AnyResponse, Api, ApiVersion, ApiVersionsRequest, ApiVersionsResponse, ErrorCode, Handler,
    RequestHeader,
};

use super::FeatureInfo;

/// First version with the client software's name and version.
const SOFTWARE_SINCE: i16 = 3;
/// First version whose clients accept features with minimum level 0.
const LEVEL_0_SINCE: i16 = 4;

/// Returns the handler's APIs together with those that the listener handles itself.
pub(super) fn served(handler: Vec<ApiVersion>) -> Vec<ApiVersion> {
    let builtin = APIS.iter().filter(|api| api.handler == Some(Handler::Listener));
    let builtin: Vec<ApiVersion> = builtin.filter_map(Api::versions).collect();
    let mut all = handler;
    all.retain(|api| builtin.iter().all(|builtin| builtin.api_key != api.api_key));
    all.extend(builtin);
    all.sort_by_key(|api| api.api_key);
    all
}

/// Returns the version 0 error response if this is an ApiVersions request of an unsupported version.
pub(super) fn unsupported_version_response(header: &RequestHeader) -> Option<AnyResponse> {
    let is_api_versions = u32::try_from(header.api_key) == Ok(ApiVersionsRequest::KEY);
    if !is_api_versions || ApiVersionsRequest::VERSIONS.contains(&header.api_version) {
        return None;
    }
    let supported = Api::from_key(header.api_key).and_then(Api::versions);
    Some(AnyResponse::ApiVersions(ApiVersionsResponse {
        error_code: ErrorCode::UnsupportedVersion,
        api_keys: supported.into_iter().collect(),
        ..Default::default()
    }))
}

/// Builds the response to an ApiVersions request.
pub(super) fn build_response(
    request: &ApiVersionsRequest,
    version: i16,
    served: &[ApiVersion],
    features: FeatureInfo,
) -> ApiVersionsResponse {
    let is_valid = [&request.client_software_name, &request.client_software_version]
        .into_iter()
        .all(|text| is_software_name(text));
    let has_only_one_id = request.cluster_id.is_some() != (request.node_id != NodeId(-1));
    if (version >= SOFTWARE_SINCE && !is_valid) || has_only_one_id {
        return ApiVersionsResponse {
            error_code: ErrorCode::InvalidRequest,
            ..Default::default()
        };
    }
    let mut response = ApiVersionsResponse {
        api_keys: served.to_vec(),
        ..Default::default()
    };
    if version >= SOFTWARE_SINCE {
        response.supported_features = features.supported;
        response.finalized_features = features.finalized;
        response.finalized_features_epoch = features.finalized_epoch;
    }
    if version < LEVEL_0_SINCE {
        response
            .supported_features
            .retain(|feature| feature.min_version > 0);
    }
    response
}

/// Returns whether the text consists of letters and digits, with `-` and `.` allowed inside.
fn is_software_name(text: &str) -> bool {
    let is_edge = |byte: Option<&u8>| byte.is_some_and(u8::is_ascii_alphanumeric);
    let bytes = text.as_bytes();
    is_edge(bytes.first())
        && is_edge(bytes.last())
        && bytes
            .iter()
            .all(|byte| byte.is_ascii_alphanumeric() || matches!(byte, b'-' | b'.'))
}

#[cfg(test)]
mod tests {
    use kraft_bridge_protocol::rpc::SupportedFeature;

    use super::*;

    fn request(name: &str, version: &str) -> ApiVersionsRequest {
        ApiVersionsRequest {
            client_software_name: name.to_owned(),
            client_software_version: version.to_owned(),
            ..Default::default()
        }
    }

    fn features() -> FeatureInfo {
        FeatureInfo {
            supported: vec![
                SupportedFeature::new("kraft.version", 0, 1),
                SupportedFeature::new("metadata.version", 7, 30),
            ],
            finalized: Vec::new(),
            finalized_epoch: 42,
        }
    }

    fn supported(version: i16) -> Vec<String> {
        let response = build_response(&request("a", "1"), version, &served(Vec::new()), features());
        assert_eq!(response.error_code, ErrorCode::None);
        let names = response
            .supported_features
            .into_iter()
            .map(|feature| feature.name);
        names.collect()
    }

    #[test]
    fn features_depend_on_request_version() {
        assert_eq!(supported(4), ["kraft.version", "metadata.version"]);
        assert_eq!(supported(3), ["metadata.version"]);
        assert!(supported(2).is_empty());
    }

    #[test]
    fn response_encodes_in_every_version() {
        for version in ApiVersionsRequest::VERSIONS {
            let response = build_response(&request("a", "1"), version, &served(Vec::new()), features());
            assert!(
                AnyResponse::ApiVersions(response).frame(version, 1).is_ok(),
                "{version}"
            );
        }
    }

    #[test]
    fn invalid_software_name_is_rejected_from_version_3() {
        for (name, version) in [
            ("", "1"),
            ("a", ""),
            ("-a", "1"),
            ("a.", "1"),
            ("a b", "1"),
            ("ä", "1"),
        ] {
            let error = |api_version| {
                build_response(&request(name, version), api_version, &[], features()).error_code
            };
            assert_eq!(error(3), ErrorCode::InvalidRequest, "{name:?} {version:?}");
            assert_eq!(error(2), ErrorCode::None);
        }
        let error = build_response(&request("apache-kafka-java", "4.3.1"), 4, &[], features()).error_code;
        assert_eq!(error, ErrorCode::None);
    }

    #[test]
    fn cluster_id_and_node_id_are_valid_only_together() {
        for (cluster_id, node_id, expected) in [
            (None, -1, ErrorCode::None),
            (Some("c"), 0, ErrorCode::None),
            (Some("c"), -1, ErrorCode::InvalidRequest),
            (None, 0, ErrorCode::InvalidRequest),
        ] {
            let request = ApiVersionsRequest {
                cluster_id: cluster_id.map(str::to_owned),
                node_id: NodeId(node_id),
                ..request("a", "1")
            };
            let error = build_response(&request, 5, &[], features()).error_code;
            assert_eq!(error, expected, "{cluster_id:?} {node_id}");
        }
    }

    #[test]
    fn unsupported_version_gets_the_supported_range() {
        let header = |api_key, api_version| RequestHeader {
            api_key,
            api_version,
            correlation_id: 7,
            client_id: None,
        };
        assert_eq!(unsupported_version_response(&header(18, 5)), None);
        assert_eq!(unsupported_version_response(&header(1, 99)), None);
        let Some(AnyResponse::ApiVersions(response)) = unsupported_version_response(&header(18, 6)) else {
            panic!("expected an error response");
        };
        assert_eq!(response.error_code, ErrorCode::UnsupportedVersion);
        let known = response.api_keys.iter();
        let known: Vec<_> = known
            .map(|api| (api.api_key, api.min_version, api.max_version))
            .collect();
        assert_eq!(known, [(18, 0, 5)]);
    }
}
