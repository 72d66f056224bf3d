//! Brokers that respond to the requests of the data check and store nothing, for sizes that one host cannot run.
//!
//! Every topic has 100 partitions with three replicas, and every group has offsets in one topic.

use std::io::{Read, Write};
use std::net::{TcpListener, TcpStream};
use std::sync::{Arc, Mutex};
use std::thread;

use anyhow::bail;
use kraft_bridge_protocol::messages::Message;
use kraft_bridge_protocol::rpc::{self, ErrorCode, Request};
use kraft_bridge_protocol::wire::{Reader, Wire};
use kraft_bridge_protocol::{LeaderEpoch, NodeId, Offset, PartitionId};

/// The number of partitions of each topic.
pub const PARTITIONS: i32 = 100;
const END: Offset = Offset(1000);

/// Creates a message whose other fields have their defaults.
macro_rules! new {
    ($name:ident { $($field:ident $(: $value:expr)?),* $(,)? }) => {
        rpc::$name { $($field $(: $value)?,)* ..Default::default() }
    };
}

/// A cluster on loopback. It runs until the process ends.
#[derive(Debug)]
pub struct SimulatedCluster {
    /// The names of the topics, including `__consumer_offsets`.
    pub topics: Vec<String>,
    /// The errors of the next ListOffsets responses from the leader of `__consumer_offsets-0`, last first.
    pub errors: Mutex<Vec<ErrorCode>>,
    brokers: Vec<rpc::MetadataResponseBroker>,
    groups: usize,
}

impl SimulatedCluster {
    /// Starts the brokers.
    ///
    /// # Errors
    ///
    /// Fails if no port is free.
    pub fn start(brokers: usize, topics: usize, groups: usize) -> anyhow::Result<Arc<SimulatedCluster>> {
        let (mut listeners, mut endpoints) = (Vec::new(), Vec::new());
        for node_id in (0..).map(NodeId).take(brokers) {
            let listener = TcpListener::bind("127.0.0.1:0")?;
            let (host, port) = ("127.0.0.1".to_owned(), listener.local_addr()?.port().into());
            endpoints.push(new!(MetadataResponseBroker { node_id, host, port }));
            listeners.push(listener);
        }
        let topics = (1..topics)
            .map(|index| format!("topic-{index}"))
            .chain(["__consumer_offsets".to_owned()]);
        let cluster = Arc::new(SimulatedCluster {
            topics: topics.collect(),
            errors: Mutex::default(),
            brokers: endpoints,
            groups,
        });
        for (broker, listener) in listeners.into_iter().enumerate() {
            let cluster = Arc::clone(&cluster);
            thread::spawn(move || {
                for stream in listener.incoming().flatten() {
                    let cluster = Arc::clone(&cluster);
                    // An error closes the connection, which the client reports.
                    thread::spawn(move || cluster.serve(broker, stream));
                }
            });
        }
        Ok(cluster)
    }

    /// Returns the address of the first broker.
    pub fn bootstrap_server(&self) -> String {
        format!("127.0.0.1:{}", self.brokers[0].port)
    }

    /// Returns the replicas of this partition of any topic, with the leader first.
    pub fn replicas(&self, partition: PartitionId) -> Vec<NodeId> {
        let brokers = self
            .brokers
            .iter()
            .cycle()
            .skip(partition.0.unsigned_abs() as usize);
        brokers.take(3).map(|it| it.node_id).collect()
    }

    fn serve(&self, broker: usize, mut stream: TcpStream) -> anyhow::Result<()> {
        stream.set_nodelay(true)?;
        loop {
            let mut size = [0; 4];
            stream.read_exact(&mut size)?;
            let mut frame = vec![0; u32::from_be_bytes(size) as usize];
            stream.read_exact(&mut frame)?;
            stream.write_all(&match u32::from(frame[1]) {
                rpc::ApiVersionsRequest::KEY => respond(&frame, api_versions),
                rpc::MetadataRequest::KEY => respond(&frame, |it| self.metadata(it)),
                rpc::ListOffsetsRequest::KEY => respond(&frame, |it| self.list_offsets(broker, it)),
                rpc::OffsetForLeaderEpochRequest::KEY => respond(&frame, epoch_ends),
                rpc::DescribeConfigsRequest::KEY => respond(&frame, configs),
                rpc::ListGroupsRequest::KEY => {
                    respond(&frame, |_: rpc::ListGroupsRequest| self.list_groups(broker))
                }
                rpc::OffsetFetchRequest::KEY => respond(&frame, committed_offsets),
                key => bail!("API {key} is not simulated"),
            }?)?;
        }
    }

    fn metadata(&self, request: rpc::MetadataRequest) -> rpc::MetadataResponse {
        let partitions = Vec::from_iter((0..PARTITIONS).map(PartitionId).map(|partition_index| {
            let replicas = self.replicas(partition_index);
            new!(MetadataResponsePartition {
                partition_index,
                leader_id: Some(replicas[0]),
                leader_epoch: LeaderEpoch(0),
                replica_nodes: replicas.clone(),
                isr_nodes: replicas,
            })
        }));
        let names = match request.topics {
            Some(topics) => topics.into_iter().filter_map(|it| it.name).collect(),
            None => self.topics.clone(),
        };
        let topic = |name| {
            new!(MetadataResponseTopic {
                name: Some(name),
                partitions: partitions.clone()
            })
        };
        new!(MetadataResponse {
            brokers: self.brokers.clone(),
            topics: names.into_iter().map(topic).collect()
        })
    }

    fn list_offsets(&self, broker: usize, request: rpc::ListOffsetsRequest) -> rpc::ListOffsetsResponse {
        let error = self
            .errors
            .lock()
            .expect("no thread panics")
            .pop_if(|_| broker == 0);
        let partition = |it: &rpc::ListOffsetsPartition| {
            new!(ListOffsetsPartitionResponse {
                partition_index: it.partition_index,
                error_code: error.unwrap_or(ErrorCode::None),
                offset: if it.timestamp == rpc::LATEST_TIMESTAMP {
                    END
                } else {
                    Offset(0)
                },
            })
        };
        let topic = |it: rpc::ListOffsetsTopic| {
            new!(ListOffsetsTopicResponse {
                name: it.name,
                partitions: it.partitions.iter().map(partition).collect()
            })
        };
        new!(ListOffsetsResponse {
            topics: request.topics.into_iter().map(topic).collect()
        })
    }

    fn list_groups(&self, broker: usize) -> rpc::ListGroupsResponse {
        let own = (broker..self.groups).step_by(self.brokers.len());
        let group = |index: usize| {
            new!(ListedGroup {
                group_id: format!("{index}@{}", self.topics[index % self.topics.len()])
            })
        };
        new!(ListGroupsResponse {
            groups: own.map(group).collect()
        })
    }
}

fn respond<R: Request>(frame: &[u8], handle: impl Fn(R) -> R::Response) -> anyhow::Result<Vec<u8>> {
    let reader = &mut Reader::for_frame(&frame[2..]);
    let (version, id) = (
        i16::read(reader, "version")?,
        i32::read(reader, "correlation id")?,
    );
    let client_id = u64::try_from(i16::read(reader, "client id")?)?;
    reader.take(client_id + u64::from(version >= R::FLEXIBLE_SINCE))?;
    let mut body = frame[frame.len() - reader.remaining()..].to_vec();
    if R::KEY == rpc::ListOffsetsRequest::KEY {
        // The decoder rejects the replica id −2, and all replicas are equal here.
        body[..4].fill(0);
    }
    let request = R::decode(version, &mut Reader::for_frame(&body))?;
    Ok(rpc::response_frame::<R>(&handle(request), version, id)?)
}

fn api_versions(_: rpc::ApiVersionsRequest) -> rpc::ApiVersionsResponse {
    let any_version = |api_key| {
        new!(ApiVersion {
            api_key,
            max_version: i16::MAX
        })
    };
    new!(ApiVersionsResponse {
        api_keys: (0..100).map(any_version).collect()
    })
}

fn epoch_ends(request: rpc::OffsetForLeaderEpochRequest) -> rpc::OffsetForLeaderEpochResponse {
    let partition = |it: &rpc::OffsetForLeaderPartition| {
        new!(LeaderEpochEndOffset {
            partition: it.partition,
            end_offset: END
        })
    };
    let topic = |it: rpc::OffsetForLeaderTopic| {
        new!(OffsetForLeaderTopicResult {
            topic: it.topic,
            partitions: it.partitions.iter().map(partition).collect()
        })
    };
    new!(OffsetForLeaderEpochResponse {
        topics: request.topics.into_iter().map(topic).collect()
    })
}

fn configs(request: rpc::DescribeConfigsRequest) -> rpc::DescribeConfigsResponse {
    let result = |it: rpc::DescribeConfigsResource| {
        new!(DescribeConfigsResult {
            resource_name: it.resource_name
        })
    };
    new!(DescribeConfigsResponse {
        results: request.resources.into_iter().map(result).collect()
    })
}

fn committed_offsets(request: rpc::OffsetFetchRequest) -> rpc::OffsetFetchResponse {
    let partition = |index| {
        new!(OffsetFetchResponsePartition {
            partition_index: PartitionId(index),
            committed_offset: END
        })
    };
    let topic = |(_, name): (&str, &str)| {
        new!(OffsetFetchResponseTopic {
            name: name.to_owned(),
            partitions: (0..PARTITIONS).map(partition).collect()
        })
    };
    let group = |it: rpc::OffsetFetchRequestGroup| {
        new!(OffsetFetchResponseGroup {
            topics: Vec::from_iter(it.group_id.split_once('@').map(topic)),
            group_id: it.group_id
        })
    };
    new!(OffsetFetchResponse {
        groups: request.groups.into_iter().map(group).collect()
    })
}
