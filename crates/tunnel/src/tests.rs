use std::collections::BTreeMap;
use std::io::{self, ErrorKind};
use std::process::Command;
use std::sync::Arc;
use std::time::Duration;

use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::{TcpListener, TcpSocket, TcpStream};
use tokio::sync::Notify;
use tokio::time::timeout;

use super::*;
use crate::client::Client;
use crate::session::Open;

const LIMIT: Duration = Duration::from_millis(500);

/// Faults of the current relay.
#[derive(Default)]
struct Faults {
    exit: Notify,
    hang: Notify,
}

fn shell(script: String) -> Open {
    Box::new(move || {
        let mut command = Command::new("bash");
        command.args(["-c", &script]);
        Ok(command)
    })
}

/// Returns a route to relays in this process. Like `docker exec`, its command takes longer than [`LIMIT`] to start.
fn tunnel(aliases: BTreeMap<Target, Target>) -> (Arc<Client>, Arc<Faults>) {
    let (listener, (host, port)) = listen(8);
    let script = format!("sleep 0.6; exec 3<>/dev/tcp/{host}/{port}; cat <&0 >&3 2>&- & exec cat <&3");
    let faults = Arc::new(Faults::default());
    let result = (Client::new(Some(shell(script)), aliases), Arc::clone(&faults));
    tokio::spawn(async move {
        let mut hung = Vec::new();
        loop {
            let (mut socket, _) = listener.accept().await.unwrap();
            tokio::select! {
                biased;
                () = faults.exit.notified() => {}
                () = faults.hang.notified() => hung.push(socket),
                _ = relay::serve(&mut socket) => {}
            }
        }
    });
    result
}

/// Returns a port that refuses connections for as long as the socket exists.
fn bind() -> (TcpSocket, Target) {
    let socket = TcpSocket::new_v4().unwrap();
    socket.bind("127.0.0.1:0".parse().unwrap()).unwrap();
    let port = socket.local_addr().unwrap().port();
    (socket, ("127.0.0.1".to_owned(), port))
}

fn listen(backlog: u32) -> (TcpListener, Target) {
    let (socket, target) = bind();
    (socket.listen(backlog).unwrap(), target)
}

/// Returns a listener with a full backlog, so that further connects hang.
async fn unresponsive() -> (TcpListener, Target) {
    let (listener, target) = listen(0);
    while direct::dial(&target, LIMIT).await.is_ok() {}
    (listener, target)
}

/// Returns the client's and the server's end of a connection through `route`.
async fn connection(route: &Arc<Client>) -> (TcpStream, TcpStream) {
    let (listener, target) = listen(8);
    let client = Arc::clone(route).dial(target, LIMIT).await.unwrap();
    client.set_nonblocking(true).unwrap();
    (client.try_into().unwrap(), listener.accept().await.unwrap().0)
}

async fn read_all(socket: &mut TcpStream) -> (Vec<u8>, Option<ErrorKind>) {
    let mut bytes = Vec::new();
    let result = timeout(Duration::from_secs(60), socket.read_to_end(&mut bytes))
        .await
        .unwrap();
    (bytes, result.err().map(|error| error.kind()))
}

#[tokio::test]
async fn unresponsive_address_is_skipped_but_outranks_a_refusal() {
    let (full, open, closed) = (unresponsive().await.0, listen(8).0, bind().0);
    let [full, open, closed] =
        [full.local_addr(), open.local_addr(), closed.local_addr()].map(Result::unwrap);

    let socket = direct::connect(&[full, open], 2 * LIMIT).await.unwrap();
    let error = direct::connect(&[full, closed], LIMIT).await.unwrap_err();

    assert_eq!(socket.peer_addr().unwrap(), open);
    assert!(error.is_timeout(), "{error}");
}

#[tokio::test]
async fn unread_connection_blocks_only_its_own_sender() {
    let (route, _) = tunnel([].into());
    let data = b"0123456789a".repeat(500_000);
    let (_unread, mut blocked) = connection(&route).await;
    let mut writes = 0;
    while timeout(LIMIT, blocked.write_all(&data)).await.is_ok() {
        writes += 1;
        assert!(writes < 20, "the tunnel buffers without a limit");
    }
    let (mut from, mut to) = connection(&route).await;

    for _direction in 0..2 {
        let writing = async { from.write_all(&data).await.and(from.shutdown().await).unwrap() };
        let ((), (received, error)) = tokio::join!(writing, read_all(&mut to));
        assert!(received == data && error.is_none(), "{error:?}");
        (from, to) = (to, from);
    }
}

#[tokio::test]
async fn errors_equal_those_of_a_direct_connection() {
    let (route, _) = tunnel([].into());
    let ((_closed, closed), (_full, full)) = (bind(), unresponsive().await);
    let describe = |it: DialError| {
        (
            std::mem::discriminant(&it),
            it.is_refused(),
            it.is_timeout(),
            it.to_string(),
        )
    };
    // The empty name fails without a query to a name server.
    for target in [closed, full, (String::new(), 1)] {
        let expected = direct::dial(&target, LIMIT).await.unwrap_err();
        let error = Arc::clone(&route).dial(target, LIMIT).await.unwrap_err();
        assert_eq!(describe(error), describe(expected));
    }
}

#[tokio::test]
async fn reset_arrives_after_the_data() {
    let (route, _) = tunnel([].into());
    let (mut client, mut server) = connection(&route).await;

    server.write_all(b"alert").await.unwrap();
    socket2::SockRef::from(&server)
        .set_linger(Some(Duration::ZERO))
        .unwrap();
    drop(server);

    assert_eq!(
        read_all(&mut client).await,
        (b"alert".to_vec(), Some(ErrorKind::ConnectionReset))
    );
}

#[tokio::test]
async fn alias_replaces_the_target() {
    let ((listener, target), (_closed, alias)) = (listen(8), bind());
    let (route, _) = tunnel([(alias.clone(), target)].into());

    Arc::clone(&route).dial(alias.clone(), LIMIT).await.unwrap();
    assert_eq!(
        route.resolve(alias).await.unwrap(),
        [listener.local_addr().unwrap()]
    );
}

#[tokio::test]
async fn failed_relay_is_replaced_and_its_connections_are_reset() {
    let (route, faults) = tunnel([].into());
    for fault in [&faults.exit, &faults.hang] {
        let (mut client, _server) = connection(&route).await;

        fault.notify_one();

        connection(&route).await;
        assert_eq!(read_all(&mut client).await.1, Some(ErrorKind::ConnectionReset));
    }
}

#[tokio::test]
async fn failure_to_open_has_its_reason_and_is_not_a_refusal() {
    let refusing: Open = Box::new(|| Err(ErrorKind::ConnectionRefused.into()));
    let failing = shell("echo no such pod >&2; exit 1".to_owned());
    for (open, reason) in [(refusing, "connection refused"), (failing, "no such pod")] {
        let error = Client::new(Some(open), [].into())
            .dial(bind().1, LIMIT)
            .await
            .unwrap_err();
        assert!(error.to_string().ends_with(reason), "{error}");
        assert_eq!(io::Error::from(error).kind(), ErrorKind::Other);
    }
}

#[tokio::test]
async fn forwarder_serves_this_user() {
    let open = || async { Ok(tokio::io::join(&b"imok"[..], tokio::io::sink())) };
    let forwarder = Forwarder::start(open).unwrap();

    let mut client = TcpStream::connect(forwarder.address()).await.unwrap();

    assert_eq!(read_all(&mut client).await, (b"imok".to_vec(), None));
}

#[test]
fn close_drops_the_gateway_while_a_clone_remains() {
    let gateway = Arc::new("true");
    let weak = Arc::downgrade(&gateway);
    let route = Route::tunnel(move || Ok(Command::new(*gateway)), [].into());
    assert!(weak.upgrade().is_some());

    route.clone().close();

    assert!(weak.upgrade().is_none());
    assert!(matches!(
        route.resolve_blocking("localhost", 1),
        Err(DialError::Tunnel(_))
    ));
}

#[tokio::test]
async fn failed_probe_affects_only_its_own_route() {
    let ((_listener, (host, port)), route) = (listen(8), Route::closed());

    assert_eq!(route.clone().probe(&host, port), None);
    assert_eq!(Route::DIRECT.probe(&host, port), Some(true));

    assert!(route.require_reliable_probes().is_err());
    assert!(Route::closed().require_reliable_probes().is_ok());
    assert!(Route::DIRECT.is_local(&host) && !route.is_local(&host));
}
