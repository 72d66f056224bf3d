//! SASL authentication of a new connection, and re-authentication of an established one (KIP-368).
//!
//! A connection serves one request at a time, so the responses to earlier requests precede a re-authentication.

use std::time::Duration;

use kraft_bridge_config::SaslConfig;
use kraft_bridge_protocol::rpc::{
    AnyRequest, AnyResponse, ErrorCode, RequestHeader, SaslAuthenticateResponse, SaslHandshakeRequest,
};
use kraft_bridge_protocol::wire::Blob;
use tokio::time::{Instant, sleep, timeout};

use super::session::{self, Session};
use super::{CLOSE_TIMEOUT, ServerConnection, api_name};
use crate::clock::wall;
use crate::listener::RequestHandler;
use crate::listener::error::CloseReason;
use crate::listener::request_context::ClientIdentity;
use crate::listener::sasl::{SaslServer, SaslStep};

/// Maximum logged length of a client-supplied mechanism name. Valid SASL names are no longer.
const MECHANISM_CHARS_MAX: usize = 20;

/// One authentication in progress.
struct Attempt<'a, H> {
    config: &'a SaslConfig,
    server: SaslServer<H>,
    /// The principal that a re-authentication must keep, and the time at which it started.
    previous: Option<(String, Instant)>,
}

impl<'a, H: RequestHandler> ServerConnection<'a, H> {
    /// Serves requests until the client has authenticated. Returns immediately without SASL.
    pub(super) async fn authenticate(&mut self) -> Result<(), CloseReason> {
        let Some(mut attempt) = self.begin_attempt() else {
            return Ok(());
        };
        let result = self.complete(&mut attempt).await;
        if result.is_err() {
            self.frames.close(CLOSE_TIMEOUT).await;
        }
        result
    }

    /// Replaces `session`, starting with the client's handshake.
    pub(super) async fn reauthenticate(
        &mut self,
        session: Session,
        header: &RequestHeader,
        request: &SaslHandshakeRequest,
    ) -> Result<(), CloseReason> {
        let Some(mut attempt) = self.begin_attempt() else {
            return Ok(());
        };
        self.handle_handshake(header, request, &mut attempt).await?;
        if attempt.server.mechanism() != Some(session.mechanism) {
            let (old, new) = (session.mechanism.name(), &request.mechanism);
            attempt.server.rejection = Some(format!(
                "re-authentication changes the mechanism from {old} to {new}"
            ));
        }
        let limit = self.shared.config.limits.auth_timeout;
        let completed = timeout(limit, self.complete(&mut attempt)).await;
        completed.unwrap_or(Err(CloseReason::AuthTimeout(limit)))?;
        tracing::debug!(listener = self.shared.config.name, peer = %self.peer, "Client re-authenticated");
        Ok(())
    }

    /// Discards the client's identity. Returns `None` without SASL.
    fn begin_attempt(&mut self) -> Option<Attempt<'a, H>> {
        Some(Attempt {
            config: self.shared.config.sasl.as_ref()?,
            server: SaslServer::new(),
            previous: self
                .identity
                .take()
                .map(|identity| (identity.principal, Instant::now())),
        })
    }

    async fn complete(&mut self, attempt: &mut Attempt<'_, H>) -> Result<(), CloseReason> {
        let limits = &self.shared.config.limits;
        let bytes_max = limits.auth_bytes_max.min(limits.request_bytes_max);
        while self.identity.is_none() {
            let frame = self
                .frames
                .next(bytes_max, limits.auth_timeout, limits.auth_timeout)
                .await;
            // A rejected client may disconnect instead of sending its last message.
            let frame = frame.map_err(|reason| {
                attempt
                    .server
                    .rejection
                    .take()
                    .map_or(reason, CloseReason::AuthFailed)
            })?;
            self.handle_auth_frame(&frame.payload, attempt).await?;
        }
        Ok(())
    }

    async fn handle_auth_frame(
        &mut self,
        payload: &[u8],
        attempt: &mut Attempt<'_, H>,
    ) -> Result<(), CloseReason> {
        let has_mechanism = attempt.server.mechanism().is_some();
        if attempt.server.uses_raw_frames && has_mechanism {
            return self.handle_sasl_message(None, payload, attempt).await;
        }
        let Some((header, request)) = self.decode(payload).await? else {
            return Ok(());
        };
        match request {
            AnyRequest::ApiVersions(request) => self.handle_api_versions(&header, &request).await,
            AnyRequest::SaslHandshake(request) if !has_mechanism => {
                self.handle_handshake(&header, &request, attempt).await
            }
            AnyRequest::SaslAuthenticate(request) if has_mechanism => {
                self.handle_sasl_message(Some(&header), &request.auth_bytes.0, attempt)
                    .await
            }
            _ => Err(CloseReason::NotAuthenticated {
                api: api_name(&header),
            }),
        }
    }

    async fn handle_handshake(
        &mut self,
        header: &RequestHeader,
        request: &SaslHandshakeRequest,
        attempt: &mut Attempt<'_, H>,
    ) -> Result<(), CloseReason> {
        let tokens = self.shared.tokens.as_ref();
        let response = attempt
            .server
            .handshake(request, header.api_version, attempt.config, tokens);
        self.respond(header, &AnyResponse::SaslHandshake(response))
            .await?;
        if attempt.server.mechanism().is_some() {
            Ok(())
        } else {
            let requested: String = request.mechanism.chars().take(MECHANISM_CHARS_MAX).collect();
            Err(CloseReason::AuthFailed(format!(
                "unsupported SASL mechanism {requested:?} (see sasl.enabled.mechanisms)"
            )))
        }
    }

    /// Handles a SASL message. `header` is `None` if it arrived in a raw frame.
    async fn handle_sasl_message(
        &mut self,
        header: Option<&RequestHeader>,
        message: &[u8],
        attempt: &mut Attempt<'_, H>,
    ) -> Result<(), CloseReason> {
        let problem = match self.step(message, attempt).await {
            Ok((reply, lifetime)) => return self.send_sasl_message(header, reply, lifetime).await,
            Err(problem) => problem,
        };
        sleep(self.shared.config.limits.failed_auth_delay).await;
        if let Some(header) = header {
            let response = SaslAuthenticateResponse {
                error_code: ErrorCode::SaslAuthenticationFailed,
                error_message: Some(attempt.server.failure_message()),
                ..Default::default()
            };
            self.respond(header, &AnyResponse::SaslAuthenticate(response))
                .await?;
        }
        Err(CloseReason::AuthFailed(problem))
    }

    /// Returns the reply to a SASL message, and the lifetime of the session if one that expires has started. An
    /// error is the reason for the log.
    async fn step(
        &mut self,
        message: &[u8],
        attempt: &mut Attempt<'_, H>,
    ) -> Result<(Vec<u8>, Option<Duration>), String> {
        loop {
            match attempt
                .server
                .step(message, attempt.config, &*self.shared.handler)?
            {
                SaslStep::Retry(ready) => ready.await,
                SaslStep::Continue(challenge) => return Ok((challenge, None)),
                SaslStep::Reject { challenge, problem } => {
                    attempt.server.rejection = Some(problem);
                    return Ok((challenge, None));
                }
                SaslStep::Done { message, identity } => {
                    return Ok((message, self.start_session(identity, attempt)?));
                }
            }
        }
    }

    /// Accepts the client's identity, and returns the session's lifetime if it is limited.
    fn start_session(
        &mut self,
        identity: ClientIdentity,
        attempt: &Attempt<'_, H>,
    ) -> Result<Option<Duration>, String> {
        let now = wall();
        if identity.is_expired(now) {
            return Err("the token has expired".to_owned());
        }
        if let Some((old, _)) = &attempt.previous
            && *old != identity.principal
        {
            return Err(format!(
                "re-authentication changes the principal from {old} to {}",
                identity.principal
            ));
        }
        let mechanism = attempt.server.mechanism().ok_or("no mechanism was negotiated")?;
        let limit = attempt.config.session_lifetimes.get(&mechanism).copied();
        let lifetime = session::lifetime(limit, identity.expires_at, now);
        self.session = lifetime.map(|lifetime| Session {
            mechanism,
            expires_at: Instant::now() + lifetime,
            reauthenticated_at: attempt.previous.as_ref().map(|(_, started)| *started),
        });
        self.identity = Some(identity);
        Ok(lifetime)
    }

    /// Sends a SASL message, in a raw frame if `header` is `None`.
    async fn send_sasl_message(
        &mut self,
        header: Option<&RequestHeader>,
        message: Vec<u8>,
        lifetime: Option<Duration>,
    ) -> Result<(), CloseReason> {
        if let Some(header) = header {
            let millis = lifetime.unwrap_or_default().as_millis();
            let response = SaslAuthenticateResponse {
                auth_bytes: Blob(message),
                session_lifetime_ms: i64::try_from(millis).expect("session lifetimes are bounded"),
                ..Default::default()
            };
            return self
                .respond(header, &AnyResponse::SaslAuthenticate(response))
                .await;
        }
        let length = i32::try_from(message.len()).expect("SASL messages are short");
        let frame = [&length.to_be_bytes()[..], &message[..]].concat();
        self.frames
            .write(&frame, self.shared.config.limits.write_timeout)
            .await
    }
}
