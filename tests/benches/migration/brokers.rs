//! Simulated ZooKeeper-mode brokers that register and acknowledge every control request.

use std::io::{BufRead, BufReader, Read, Write};
use std::net::{Ipv4Addr, TcpListener, TcpStream};
use std::thread::spawn;

use anyhow::bail;
use kraft_bridge_harness::rpc::brokers::{register, registration};
use kraft_bridge_metadata::release::MetadataVersion;
use kraft_bridge_protocol::NodeId;
use kraft_bridge_protocol::messages::Message;
use kraft_bridge_protocol::rpc::{
    APIS, AnyResponse, Api, ApiVersionsRequest, ApiVersionsResponse, BrokerRegistrationRequest,
    DescribeConfigsRequest, LeaderAndIsrRequest, RequestHeader, StopReplicaRequest, SupportedFeature,
    UpdateMetadataRequest,
};
use kraft_bridge_protocol::wire::Reader;

/// 3.9-IV0
const METADATA_VERSION: i16 = MetadataVersion::LAST_WITH_ZOOKEEPER.0;

/// Starts `count` brokers, registers them with the controllers at these ports, and unfences them.
pub(crate) fn start(controllers: &[u16], cluster_id: &str, count: i32) -> anyhow::Result<Vec<NodeId>> {
    let ports: Vec<u16> = (0..count).map(|_| listen()).collect::<anyhow::Result<_>>()?;
    register_all(controllers, cluster_id, &ports, |_| None)
}

/// Registers the brokers at `ports` with the controllers, with ids from 0, and unfences them.
pub(crate) fn register_all(
    controllers: &[u16],
    cluster_id: &str,
    ports: &[u16],
    rack: fn(NodeId) -> Option<String>,
) -> anyhow::Result<Vec<NodeId>> {
    let registered = (0..).map(NodeId).zip(ports).map(|(id, port)| {
        let mut broker = BrokerRegistrationRequest {
            is_migrating_zk_broker: true,
            rack: rack(id),
            features: vec![SupportedFeature::new(
                "metadata.version",
                METADATA_VERSION,
                METADATA_VERSION,
            )],
            ..registration(id, cluster_id)
        };
        broker.listeners[0].port = *port;
        register(controllers, broker)?;
        Ok(id)
    });
    registered.collect()
}

/// Listens until the process exits. Returns the port.
pub(crate) fn listen() -> anyhow::Result<u16> {
    let listener = TcpListener::bind((Ipv4Addr::LOCALHOST, 0))?;
    let port = listener.local_addr()?.port();
    spawn(move || {
        for stream in listener.incoming().flatten() {
            spawn(move || match serve(stream) {
                // I/O errors are expected: controllers are killed after the measurement.
                Err(error) if !error.is::<std::io::Error>() => {
                    println!("simulated broker failed to respond: {error:#}")
                }
                _ => {}
            });
        }
    });
    Ok(port)
}

fn serve(stream: TcpStream) -> anyhow::Result<()> {
    stream.set_nodelay(true)?;
    let (mut stream, mut request) = (BufReader::new(stream), Vec::new());
    while !stream.fill_buf()?.is_empty() {
        let mut length = [0; 4];
        stream.read_exact(&mut length)?;
        request.resize(usize::try_from(i32::from_be_bytes(length))?, 0);
        stream.read_exact(&mut request)?;
        let header = RequestHeader::decode(&mut Reader::new(&request))?;
        let frame = success_response(header.api_key)?.frame(header.api_version, header.correlation_id)?;
        stream.get_mut().write_all(&frame)?;
    }
    Ok(())
}

fn success_response(api_key: i16) -> anyhow::Result<AnyResponse> {
    Ok(match api_key.try_into()? {
        ApiVersionsRequest::KEY => AnyResponse::ApiVersions(ApiVersionsResponse {
            api_keys: APIS.iter().filter_map(Api::versions).collect(),
            ..Default::default()
        }),
        DescribeConfigsRequest::KEY => AnyResponse::DescribeConfigs(Default::default()),
        LeaderAndIsrRequest::KEY => AnyResponse::LeaderAndIsr(Default::default()),
        StopReplicaRequest::KEY => AnyResponse::StopReplica(Default::default()),
        UpdateMetadataRequest::KEY => AnyResponse::UpdateMetadata(Default::default()),
        _ => bail!("API {api_key} is not a control request"),
    })
}
