//! Serves one client connection: TLS handshake, SASL authentication, then requests.

mod authentication;
mod session;

use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use kraft_bridge_config::ListenerConfig;
use kraft_bridge_config::keystore::subject;
use kraft_bridge_protocol::rpc::{
    AnyRequest, AnyResponse, Api, ApiVersion, ApiVersionsRequest, ErrorCode, RequestHeader, error_response,
};
use kraft_bridge_protocol::wire::Reader;
use tokio::net::TcpStream;
use tokio::sync::watch;
use tokio::time::{Instant, sleep, timeout};
use tokio_rustls::TlsAcceptor;

use self::session::Session;
use super::authorization::deny_unauthorized;
use super::connection_quotas::ConnectionSlot;
use super::error::CloseReason;
use super::frames::{FramedStream, RequestFrame};
use super::log::ListenerLog;
use super::memory_pool::MemoryPool;
use super::request_context::{ANONYMOUS, ClientIdentity};
use super::{RequestContext, RequestHandler, versions};
use crate::clock::wall;
use crate::oauth::TokenValidator;
use crate::stream::{BoxedStream, plaintext};

/// Timeout for a graceful shutdown of the stream.
const CLOSE_TIMEOUT: Duration = Duration::from_secs(1);
/// Time that a request waits for the ACLs to load. Shorter than the peers' request timeout, so that the
/// reason
/// gets logged.
const ACL_WAIT_TIMEOUT: Duration = Duration::from_secs(1);

/// State shared by all connections of a listener.
pub(super) struct ListenerState<H> {
    pub(super) config: ListenerConfig,
    pub(super) tls: Option<watch::Receiver<TlsAcceptor>>,
    /// The validator of OAUTHBEARER tokens, if that mechanism is enabled.
    pub(super) tokens: Option<Arc<TokenValidator>>,
    pub(super) handler: Arc<H>,
    pub(super) log: Arc<ListenerLog>,
    pub(super) memory_pool: MemoryPool,
    /// The supported APIs and their versions.
    pub(super) served: Vec<ApiVersion>,
}

/// Serves a connection until it closes, and returns the reason.
pub(super) async fn serve<H: RequestHandler>(
    socket: TcpStream,
    peer: SocketAddr,
    mut slot: ConnectionSlot,
    shared: &ListenerState<H>,
) -> CloseReason {
    let auth_timeout = shared.config.limits.auth_timeout;
    let established = tokio::select! {
        biased;
        established = timeout(auth_timeout, establish(socket, peer, shared)) => {
            established.unwrap_or(Err(CloseReason::AuthTimeout(auth_timeout)))
        }
        () = slot.evicted() => Err(CloseReason::Evicted),
    };
    let mut connection = match established {
        Ok(connection) => connection,
        Err(reason) => return reason,
    };
    slot.mark_authenticated();
    loop {
        if let Err(reason) = connection.serve_next().await {
            connection.frames.close(CLOSE_TIMEOUT).await;
            return reason;
        }
    }
}

/// Completes the TLS handshake and SASL authentication.
async fn establish<H: RequestHandler>(
    socket: TcpStream,
    peer: SocketAddr,
    shared: &ListenerState<H>,
) -> Result<ServerConnection<'_, H>, CloseReason> {
    let (stream, principal) = open(socket, shared).await?;
    let uses_sasl = shared.config.sasl.is_some();
    let mut connection = ServerConnection {
        shared,
        peer,
        frames: FramedStream::new(stream, shared.memory_pool.clone()),
        identity: (!uses_sasl).then(|| ClientIdentity::for_principal(principal)),
        session: None,
    };
    connection.authenticate().await?;
    Ok(connection)
}

/// Performs the TLS handshake, if configured. Returns the stream and the principal from the client
/// certificate.
async fn open<H>(socket: TcpStream, shared: &ListenerState<H>) -> Result<(BoxedStream, String), CloseReason> {
    socket.set_nodelay(true)?;
    let (Some(acceptor), Some(tls)) = (&shared.tls, &shared.config.tls) else {
        return Ok((plaintext(socket), ANONYMOUS.to_owned()));
    };
    let acceptor = acceptor.borrow().clone();
    let stream = acceptor.accept(socket).await?;
    let certificates = stream.get_ref().1.peer_certificates().unwrap_or(&[]);
    let principal = match certificates.first() {
        // On a SASL listener, the principal comes from SASL instead.
        Some(certificate) if shared.config.sasl.is_none() => {
            let subject = subject(certificate).map_err(CloseReason::InvalidSubject)?;
            let name = tls
                .principal_mapper
                .map_subject(&subject)
                .ok_or(CloseReason::UnmappedSubject(subject))?;
            format!("User:{name}")
        }
        _ => ANONYMOUS.to_owned(),
    };
    Ok((Box::new(stream), principal))
}

struct ServerConnection<'a, H> {
    shared: &'a ListenerState<H>,
    peer: SocketAddr,
    frames: FramedStream,
    /// The client's identity, or `None` until it has authenticated.
    identity: Option<ClientIdentity>,
    /// The SASL session, or `None` if the connection needs no re-authentication.
    session: Option<Session>,
}

impl<H: RequestHandler> ServerConnection<'_, H> {
    /// Reads the next request and responds to it.
    async fn serve_next(&mut self) -> Result<(), CloseReason> {
        let limits = &self.shared.config.limits;
        let RequestFrame { payload, reservation } = self
            .frames
            .next(limits.request_bytes_max, limits.idle_timeout, limits.read_timeout)
            .await?;
        let Some((header, request)) = self.decode(&payload).await? else {
            return Ok(());
        };
        drop(payload);
        if let Some(session) = self.session {
            let now = Instant::now();
            match &request {
                AnyRequest::SaslHandshake(request) if session.allows_reauthentication(now) => {
                    drop(reservation);
                    return self.reauthenticate(session, &header, request).await;
                }
                _ if session.is_expired(now) => return Err(CloseReason::SessionExpired),
                _ => {}
            }
        }
        if let AnyRequest::ApiVersions(request) = &request {
            return self.handle_api_versions(&header, request).await;
        }
        let response = match &request {
            AnyRequest::SaslHandshake(_) | AnyRequest::SaslAuthenticate(_) => {
                error_response(&request, ErrorCode::IllegalSaslState)
            }
            _ => self.handle(&header, request).await?,
        };
        drop(reservation);
        self.respond(&header, &response).await
    }

    /// Authorizes a request and passes it to the handler. Cancels it if the client disconnects.
    async fn handle(
        &mut self,
        header: &RequestHeader,
        request: AnyRequest,
    ) -> Result<AnyResponse, CloseReason> {
        self.wait_for_acls().await?;
        self.revalidate_credential()?;
        let handler = &self.shared.handler;
        let anonymous = || ClientIdentity::for_principal(ANONYMOUS.to_owned());
        let identity = self.identity.clone().unwrap_or_else(anonymous);
        if identity.is_expired(wall()) {
            return Err(CloseReason::TokenExpired);
        }
        let context = RequestContext {
            listener: self.shared.config.name.clone(),
            address: self.peer,
            is_authenticated: identity.is_authenticated(),
            is_forwarded: false,
            principal: identity.principal,
            client_id: header.client_id.clone(),
            authorizer: handler.authorizer(),
            log: Arc::clone(&self.shared.log),
        };
        if let Some(rejection) = deny_unauthorized(&context, &request) {
            return Ok(rejection);
        }
        tokio::select! {
            biased;
            response = handler.handle(&context, header.api_version, request) => Ok(response),
            reason = self.frames.disconnected() => Err(reason),
        }
    }

    /// Delays requests from non-super users until the ACLs are loaded. A wrong denial would make Apache Kafka
    /// nodes exit.
    async fn wait_for_acls(&mut self) -> Result<(), CloseReason> {
        let handler = &*self.shared.handler;
        let identity = self.identity.as_ref();
        let principal = identity.map_or(ANONYMOUS, |identity| &identity.principal);
        let needs_acls = || {
            let authorizer = handler.authorizer();
            authorizer.is_some_and(|authorizer| !authorizer.is_super_user(principal))
        };
        if handler.has_caught_up() || !needs_acls() {
            return Ok(());
        }
        tokio::select! {
            biased;
            () = handler.wait_until_caught_up() => Ok(()),
            () = sleep(ACL_WAIT_TIMEOUT) => Err(CloseReason::AclsNotLoaded { principal: principal.to_owned() }),
            reason = self.frames.disconnected() => Err(reason),
        }
    }

    /// Rechecks the credential of a client that authenticated before this node had caught up.
    fn revalidate_credential(&mut self) -> Result<(), CloseReason> {
        let handler = &*self.shared.handler;
        if let Some(identity) = &mut self.identity
            && let Some(credential) = &identity.provisional
            && handler.has_caught_up()
        {
            *identity = credential
                .revalidate(handler)
                .ok_or(CloseReason::CredentialRevoked)?;
        }
        Ok(())
    }

    /// Decodes a request. Returns `None` after responding to an ApiVersions request of an unsupported
    /// version.
    async fn decode(&mut self, payload: &[u8]) -> Result<Option<(RequestHeader, AnyRequest)>, CloseReason> {
        let mut reader = Reader::for_frame(payload);
        let header = RequestHeader::decode(&mut reader)?;
        if let Some(rejection) = versions::unsupported_version_response(&header) {
            let header = RequestHeader {
                api_version: 0,
                ..header
            };
            self.respond(&header, &rejection).await?;
            return Ok(None);
        }
        let is_served = self.shared.served.iter().any(|api| {
            api.api_key == header.api_key && (api.min_version..=api.max_version).contains(&header.api_version)
        });
        if !is_served {
            return Err(CloseReason::UnsupportedApi {
                api: api_name(&header),
                version: header.api_version,
            });
        }
        let request = AnyRequest::decode(&header, &mut reader)?;
        Ok(Some((header, request)))
    }

    async fn handle_api_versions(
        &mut self,
        header: &RequestHeader,
        request: &ApiVersionsRequest,
    ) -> Result<(), CloseReason> {
        let features = self.shared.handler.features();
        let response = versions::build_response(request, header.api_version, &self.shared.served, features);
        self.respond(header, &AnyResponse::ApiVersions(response)).await
    }

    async fn respond(&mut self, header: &RequestHeader, response: &AnyResponse) -> Result<(), CloseReason> {
        let frame = response.frame(header.api_version, header.correlation_id)?;
        self.frames
            .write(&frame, self.shared.config.limits.write_timeout)
            .await
    }
}

/// Returns the name of a request's API.
fn api_name(header: &RequestHeader) -> &'static str {
    Api::from_key(header.api_key).map_or("unknown API", |api| api.name)
}
