//! Sends reads as multi-reads, or as single reads to servers before 3.6.

use std::pin::Pin;

use zookeeper_client::{Client, Error, MultiReadResult};

use super::walk::{Children, Entry, ReadResult, WalkStep, expected_child};
use crate::znode::{Stat, Zxid};

/// Maximum number of single reads in flight per batch.
const SINGLE_READS_MAX: usize = 32;

/// The pending response to a single read.
type Response<'a> = Pin<Box<dyn Future<Output = Result<MultiReadResult, Error>> + Send + 'a>>;

/// The part of a znode to read.
#[derive(Clone, Copy, Debug)]
enum Part {
    Data,
    Children,
}

/// A client, and the request type that its servers support.
pub(super) struct Reader {
    pub(super) client: Client,
    pub(super) has_multi_read: bool,
}

impl Reader {
    /// Reads the data of each path, in order.
    ///
    /// # Errors
    ///
    /// Fails if a response is lost or malformed. Errors of a single path are part of the result.
    pub(super) async fn data(&self, paths: &[impl AsRef<str>]) -> Result<Vec<ReadResult>, Error> {
        let responses = self.request(paths, Part::Data).await?.into_iter();
        responses
            .map(|response| match response {
                MultiReadResult::Data { data, stat } => Ok(read(data, stat)),
                other => failed(other),
            })
            .collect()
    }

    /// Reads the data of each path, and then lists the children that cannot be inferred.
    ///
    /// # Errors
    ///
    /// See [`Reader::data`].
    pub(super) async fn entries(&self, paths: &[String]) -> Result<Vec<Entry>, Error> {
        let expected: Vec<_> = paths.iter().map(|path| expected_child(path)).collect();
        let parents_first: Vec<_> = paths.iter().chain(expected.iter().flatten()).collect();
        let mut results = self.data(&parents_first).await?;
        let mut child_results = results.split_off(paths.len()).into_iter();

        let (mut entries, mut unlisted) = (Vec::with_capacity(paths.len()), Vec::new());
        for (index, (result, child)) in results.into_iter().zip(expected).enumerate() {
            let child = child.and_then(|path| child_results.next().map(|result| WalkStep::new(path, result)));
            let children = Children::infer(&result, child).unwrap_or_else(|| {
                unlisted.push(index);
                Children::Names(Vec::new())
            });
            entries.push(Entry { result, children });
        }

        let parents: Vec<_> = unlisted.iter().map(|&index| &paths[index]).collect();
        let lists = self.request(&parents, Part::Children).await?;
        for (index, list) in unlisted.into_iter().zip(lists) {
            match list {
                MultiReadResult::Children { children } => entries[index].children = Children::Names(children),
                other => entries[index].result = failed(other)?,
            }
        }
        Ok(entries)
    }

    /// Returns exactly one response per path, in order.
    async fn request(&self, paths: &[impl AsRef<str>], part: Part) -> Result<Vec<MultiReadResult>, Error> {
        if self.has_multi_read {
            return self.multi_read(paths, part).await;
        }
        let mut responses = Vec::with_capacity(paths.len());
        for paths in paths.chunks(SINGLE_READS_MAX) {
            let requests: Vec<_> = paths
                .iter()
                .map(|path| self.single_read(path.as_ref(), part))
                .collect();
            for request in requests {
                responses.push(match request.await {
                    Ok(response) => response,
                    Err(err @ (Error::NoNode | Error::NoAuth | Error::BadArguments(_))) => {
                        MultiReadResult::Error { err }
                    }
                    Err(error) => return Err(error),
                });
            }
        }
        Ok(responses)
    }

    async fn multi_read(&self, paths: &[impl AsRef<str>], part: Part) -> Result<Vec<MultiReadResult>, Error> {
        let mut reader = self.client.new_multi_reader();
        for path in paths {
            match part {
                Part::Data => reader.add_get_data(path.as_ref())?,
                Part::Children => reader.add_get_children(path.as_ref())?,
            }
        }
        let responses = reader.commit().await?;
        if responses.len() != paths.len() {
            let problem = format!("received {} results for {} reads", responses.len(), paths.len());
            return Err(Error::UnexpectedError(problem));
        }
        Ok(responses)
    }

    /// Sends the request immediately, so that several can be in flight.
    fn single_read<'a>(&'a self, path: &'a str, part: Part) -> Response<'a> {
        match part {
            Part::Data => {
                let response = self.client.get_data(path);
                Box::pin(async {
                    response
                        .await
                        .map(|(data, stat)| MultiReadResult::Data { data, stat })
                })
            }
            Part::Children => {
                let response = self.client.list_children(path);
                Box::pin(async {
                    response
                        .await
                        .map(|children| MultiReadResult::Children { children })
                })
            }
        }
    }
}

fn read(data: Vec<u8>, stat: zookeeper_client::Stat) -> ReadResult {
    let children = stat.num_children;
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

/// Converts an error of one path to its result. Fails for any other response.
fn failed(response: MultiReadResult) -> Result<ReadResult, Error> {
    let MultiReadResult::Error { err } = response else {
        return Err(Error::UnexpectedError(
            "multi-read results are not in request order".to_owned(),
        ));
    };
    match err {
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
