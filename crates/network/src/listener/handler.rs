//! The interface between a listener and the code that handles its requests.

use std::sync::Arc;

use kraft_bridge_metadata::authorizer::Authorizer;
use kraft_bridge_metadata::image::ScramCredential;
use kraft_bridge_metadata::records::ScramMechanism;
use kraft_bridge_protocol::Timestamp;
use kraft_bridge_protocol::rpc::{AnyRequest, AnyResponse, ApiVersion, FinalizedFeature, SupportedFeature};
use kraft_bridge_protocol::wire::Blob;

use super::RequestContext;

/// The supported and finalized features, as reported by ApiVersions.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct FeatureInfo {
    /// The level ranges that this node supports, excluding those with maximum 0.
    pub supported: Vec<SupportedFeature>,
    /// The cluster's finalized levels, excluding level 0.
    pub finalized: Vec<FinalizedFeature>,
    /// Offset of the last record in the image that `finalized` comes from, or -1 if there is none.
    pub finalized_epoch: i64,
}

/// The parts of a delegation token that authentication needs (KIP-48).
pub struct TokenCredential {
    /// The principal that the token acts for.
    pub owner: String,
    /// The token's HMAC.
    pub secret: Blob,
    /// Expiry time on the wall clock.
    pub expires: Timestamp,
}

/// Handles requests. The listener itself handles SASL and ApiVersions requests.
pub trait RequestHandler: Send + Sync + 'static {
    /// Returns the supported APIs. Called once, when the listener opens. A request for any other API or
    /// version closes the connection.
    fn apis(&self) -> Vec<ApiVersion>;

    /// Returns the features. Called for each ApiVersions request.
    fn features(&self) -> FeatureInfo;

    /// Returns the authorizer, or `None` if none is configured. It has no ACLs until the image has caught up.
    /// Called for every request, so it must be cheap.
    fn authorizer(&self) -> Option<Arc<Authorizer>>;

    /// Returns whether the image has caught up with the quorum since startup. Until then, it may contain
    /// deleted credentials and tokens.
    fn has_caught_up(&self) -> bool;

    /// Completes once [`RequestHandler::has_caught_up`] returns true.
    fn wait_until_caught_up(&self) -> impl Future<Output = ()> + Send;

    /// Looks up a user's SCRAM credential in the latest image.
    fn scram_credential(&self, mechanism: ScramMechanism, user: &str) -> Option<ScramCredential>;

    /// Looks up a delegation token in the latest image.
    fn token_credential(&self, token_id: &str) -> Option<TokenCredential>;

    /// Handles an authorized request for an API and version in [`RequestHandler::apis`]. The response must be
    /// of the same API.
    ///
    /// The future may be dropped at any await point, when the client disconnects or the listener closes.
    fn handle(
        &self,
        context: &RequestContext,
        version: i16,
        request: AnyRequest,
    ) -> impl Future<Output = AnyResponse> + Send;
}
