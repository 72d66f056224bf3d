//! The exceptions that Kafka's Java admin client raises for a principal without permissions.
//!
//! An error code does not determine the exception: the client also checks the shape of the response.
//!
//! ```text
//!  admin client ─▶ relay ─▶ controller
//! ```
//!
//! Such a principal cannot bootstrap from a controller. The relay therefore responds to Metadata as a broker
//! would, and
//! forwards every other request unchanged.

use std::io::{self, Read, Write};
use std::net::{Ipv4Addr, TcpListener, TcpStream};
use std::thread;

use bytes::{BufMut, Bytes};
use kraft_bridge_harness::{Call, Tool, Tools};
use kraft_bridge_protocol::rpc::{AnyRequest, AnyResponse, ApiVersion, RequestHeader};
use kraft_bridge_protocol::wire::Reader;

use super::side::{Release, Side};
use crate::CLUSTER_ID;

const METADATA: i16 = 3;
/// The only version of Metadata that the relay supports.
const METADATA_VERSION: i16 = 4;
const API_VERSIONS: i16 = 18;
const RELAY_ID: i32 = 1;
const HOST: &str = "127.0.0.1";

/// Runs the admin client of the release against both controllers and compares the exception of each call.
pub(crate) fn compare(release: &Release, sides: [&Side; 2]) {
    let calls = sides.map(|side| Call::new(Tool::AdminCalls, &format!("{HOST}:{}", start_relay(side.port))));
    let printed = Tools::new(release.version).unwrap().run(&calls).unwrap();
    let (bridge, kafka) = (&printed[0], &printed[1]);
    assert!(
        kafka.contains("alterPartitionReassignments ClusterAuthorizationException\n"),
        "{kafka}"
    );
    assert!(
        !kafka.contains("succeeded") && !kafka.contains("TimeoutException"),
        "{kafka}"
    );
    assert_eq!(bridge.lines().count(), kafka.lines().count(), "{bridge}\n{kafka}");
    let differences: Vec<_> = bridge
        .lines()
        .zip(kafka.lines())
        .filter(|(bridge, kafka)| bridge != kafka)
        .collect();
    assert_eq!(differences, [], "kraft-bridge and Kafka {}", release.version);
    println!("Kafka {}:\n{kafka}", release.version);
}

/// Starts a relay to the controller on this port, for the rest of the process, and returns the relay's port.
fn start_relay(controller_port: u16) -> u16 {
    let listener = TcpListener::bind((Ipv4Addr::LOCALHOST, 0)).unwrap();
    let port = listener.local_addr().unwrap().port();
    thread::spawn(move || {
        for client in listener.incoming() {
            let controller = TcpStream::connect((Ipv4Addr::LOCALHOST, controller_port)).unwrap();
            thread::spawn(move || relay(client.unwrap(), controller, port));
        }
    });
    port
}

/// Serves one connection until the client closes it.
fn relay(mut client: TcpStream, mut controller: TcpStream, port: u16) {
    while let Ok(request) = read_frame(&mut client) {
        let key = i16::from_be_bytes([request[0], request[1]]);
        let response = if key == METADATA {
            framed(&metadata_response(&request[4..8], port))
        } else {
            controller.write_all(&framed(&request)).unwrap();
            let response = read_frame(&mut controller).unwrap();
            match key {
                API_VERSIONS => with_metadata_api(&request, &response),
                _ => framed(&response),
            }
        };
        client.write_all(&response).unwrap();
    }
}

fn read_frame(stream: &mut TcpStream) -> io::Result<Bytes> {
    let mut length = [0; 4];
    stream.read_exact(&mut length)?;
    let mut content = vec![0; usize::try_from(u32::from_be_bytes(length)).unwrap()];
    stream.read_exact(&mut content)?;
    Ok(content.into())
}

fn framed(content: &[u8]) -> Vec<u8> {
    [&u32::try_from(content.len()).unwrap().to_be_bytes(), content].concat()
}

/// Returns the frame of the controller's ApiVersions response, with Metadata added.
fn with_metadata_api(request: &Bytes, response: &Bytes) -> Vec<u8> {
    let mut reader = Reader::for_frame(request);
    let header = RequestHeader::decode(&mut reader).unwrap();
    let request = AnyRequest::decode(&header, &mut reader).unwrap();
    let (version, id) = (header.api_version, header.correlation_id);
    let AnyResponse::ApiVersions(mut versions) = request.decode_response(response, version, id).unwrap()
    else {
        unreachable!("a response has the API of its request");
    };
    versions.api_keys.push(ApiVersion {
        api_key: METADATA,
        min_version: METADATA_VERSION,
        max_version: METADATA_VERSION,
        ..Default::default()
    });
    AnyResponse::ApiVersions(versions)
        .frame(version, id)
        .unwrap()
        .to_vec()
}

/// Returns a Metadata response that lists the relay as the only broker and as the controller.
fn metadata_response(correlation_id: &[u8], port: u16) -> Vec<u8> {
    let put_string = |out: &mut Vec<u8>, text: &str| {
        out.put_u16(u16::try_from(text.len()).unwrap());
        out.put_slice(text.as_bytes());
    };
    let mut out = correlation_id.to_vec();
    out.put_i32(0); // throttle time
    out.put_i32(1); // number of brokers
    out.put_i32(RELAY_ID);
    put_string(&mut out, HOST);
    out.put_i32(port.into());
    out.put_i16(-1); // no rack
    put_string(&mut out, CLUSTER_ID);
    out.put_i32(RELAY_ID); // controller
    out.put_i32(0); // number of topics
    out
}
