//! Sends a batch of reads as one multi-read, or as single reads to servers before 3.6.

use zookeeper_client::{Client, Error, MultiReadResult};

use super::walk::ReadResult;
use crate::znode::{Stat, Zxid};

/// Maximum number of single reads in flight per batch.
const SINGLE_READS_MAX: usize = 32;

/// The parts of a znode to read.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Extent {
    Data,
    DataAndChildren,
}

/// Reads all paths in one request.
///
/// # Errors
///
/// Fails if the response is lost or malformed. Errors of a single path are part of the result.
pub(super) async fn multi_read(
    client: &Client,
    paths: &[String],
    extent: Extent,
) -> Result<Vec<ReadResult>, Error> {
    let mut reader = client.new_multi_reader();
    for path in paths {
        reader.add_get_data(path)?;
        if extent == Extent::DataAndChildren {
            reader.add_get_children(path)?;
        }
    }
    let mut results = reader.commit().await?.into_iter();
    let mut reads = Vec::with_capacity(paths.len());
    while let Some(data) = results.next() {
        let children = match extent {
            Extent::Data => None,
            Extent::DataAndChildren => results.next(),
        };
        reads.push(match (data, children) {
            (MultiReadResult::Data { data, stat }, None) => read(data, stat, Vec::new()),
            (MultiReadResult::Data { data, stat }, Some(MultiReadResult::Children { children })) => {
                read(data, stat, children)
            }
            (MultiReadResult::Error { err }, _) | (_, Some(MultiReadResult::Error { err })) => failed(err)?,
            _ => {
                return Err(Error::UnexpectedError(
                    "multi-read results are not in request order".to_owned(),
                ));
            }
        });
    }
    Ok(reads)
}

/// Reads each path with its own requests, data first.
///
/// # Errors
///
/// See [`multi_read`].
pub(super) async fn single_reads(
    client: &Client,
    paths: &[String],
    extent: Extent,
) -> Result<Vec<ReadResult>, Error> {
    let mut reads = Vec::with_capacity(paths.len());
    for paths in paths.chunks(SINGLE_READS_MAX) {
        let requests: Vec<_> = paths.iter().map(|path| client.get_data(path)).collect();
        let mut responses = Vec::with_capacity(requests.len());
        for (path, data) in paths.iter().zip(requests) {
            let data = data.await;
            let has_children = data.as_ref().is_ok_and(|(_, stat)| stat.num_children > 0);
            let needs_children = has_children && extent == Extent::DataAndChildren;
            responses.push((data, needs_children.then(|| client.get_children(path))));
        }
        for (data, children) in responses {
            let children = match children {
                Some(children) => children.await.map(|(names, _)| names),
                None => Ok(Vec::new()),
            };
            reads.push(match (data, children) {
                (Ok((data, stat)), Ok(children)) => read(data, stat, children),
                (Err(error), _) | (_, Err(error)) => failed(error)?,
            });
        }
    }
    Ok(reads)
}

fn read(data: Vec<u8>, stat: zookeeper_client::Stat, children: Vec<String>) -> ReadResult {
    let stat = Stat {
        czxid: Zxid(stat.czxid),
        mzxid: Zxid(stat.mzxid),
        pzxid: Zxid(stat.pzxid),
        ctime: stat.ctime,
        mtime: stat.mtime,
        version: stat.version,
        cversion: stat.cversion,
        aversion: stat.aversion,
        ephemeral_owner: stat.ephemeral_owner,
    };
    ReadResult::Read { data, stat, children }
}

/// Converts an error of one path to its result. Returns other errors unchanged.
fn failed(error: Error) -> Result<ReadResult, Error> {
    match error {
        Error::NoNode => Ok(ReadResult::Missing),
        Error::NoAuth => Ok(ReadResult::Unreadable(
            "access is denied to this znode and its descendants; authenticate with the brokers' credentials \
             (their JAAS file with --zookeeper-jaas, or their client certificate)"
                .to_owned(),
        )),
        Error::BadArguments(problem) => Ok(ReadResult::Unreadable(format!(
            "the ZooKeeper client rejects the path: {problem}"
        ))),
        error => Err(error),
    }
}
