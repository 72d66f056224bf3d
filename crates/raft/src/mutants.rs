//! Protocol bugs that can be injected to check that the simulation detects them. They are compiled only with
//! the `mutants` feature, never into a release.

kraft_bridge_protocol::mutants! {
    /// A voter grants its vote to a second candidate in the same epoch.
    VotesTwice,
    /// A voter grants its vote to a candidate with a shorter log.
    VotesForShorterLogs,
    /// A leader commits records of earlier epochs before one of its own epoch.
    CommitsOldEpochs,
    /// Half of the voters, rounded down, are enough to commit.
    CommitsByMinority,
    /// A leader counts its own unflushed records toward the high watermark.
    CountsUnflushedRecords,
    /// The election state is not persisted before the response is sent.
    SkipsQuorumStateWrite,
    /// A follower with a diverging log also truncates committed records.
    TruncatesCommitted,
    /// A fetched snapshot is installed without discarding the old log.
    KeepsLogAfterSnapshot,
    /// Observers are counted as voters.
    CountsObservers,
    /// A follower sends the next fetch before flushing its log.
    FetchesBeforeFlush,
    /// A restarted leader remains the leader of its old epoch.
    ResumesLeadership,
    /// A leader does not resign when the voters stop fetching.
    SkipsCheckQuorum,
    /// Starting a pre-vote increments the epoch.
    PreVoteBumpsEpoch,
    /// The leader does not report the diverging epoch to a follower.
    HidesDivergence,
    /// A response is handled after leaving the role that sent the request.
    AcceptsStaleResponses,
    /// A follower adopts a high watermark beyond its log end offset.
    TrustsHighWatermark,
    /// Two voters are removed at once.
    RemovesTwoVoters,
    /// A voter change starts before the previous one is committed.
    OverlapsVoterChanges,
    /// A voter set takes effect only once it is committed.
    CountsPreviousVoters,
    /// Directory ids are ignored when comparing voters.
    IgnoresDirectoryIds,
}
