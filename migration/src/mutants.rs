//! Faults of Kafka's own migration, and some that this one has had, which can be put in to see whether the simulation finds them.
//! Never part of a product: without the feature `mutants` neither this module nor a trace of it is there.
//!
//! Those of Kafka's name their source: a ticket, the pull request of apache/kafka that mended it, "Kafka 3.9.2" if that release was
//! seen to do it, or "Kafka 3.9's code" if it was only read there. A mutant has the fault's effect, in the terms of this code.

kraft_bridge_protocol::mutants! {
    /// A version that is not known is -1, which means any (KAFKA-7255), so that a deposed controller writes on (KAFKA-6082).
    WritesAnyVersion,
    /// The controller's epoch in ZooKeeper becomes the quorum's, which may be lower (KIP-866's first form, pull request 12973).
    LowersControllerEpochs,
    /// Whoever has claimed the role and lost its connection cannot claim it again: its own epoch is as high as its own
    /// (Kafka 3.9's code).
    DisownsClaims,
    /// A claim forgets up to where ZooKeeper holds the log.
    ForgetsProgress,
    /// A controller that takes over writes only what changes from then on (KAFKA-15010).
    SkipsReconciliation,
    /// A copy that ended with a crash, before ZooKeeper was told, is never gone on from (Kafka 3.9's code).
    AwaitsMarkedCopies,
    /// After an error nothing is tried again (KAFKA-16563).
    StopsAfterErrors,
    /// Changes whose write failed are forgotten, and later ones are written (Kafka 3.9.2).
    ForgetsFailedWrites,
    /// A controller that is elected again goes on as in its earlier epoch.
    KeepsOldTenures,
    /// `/migration` of another quorum counts as a copy into this log (KAFKA-17146).
    TrustsLeftovers,
    /// What changes between the copy and the claim is not copied any more.
    ForgetsLateChanges,
    /// Topics that are gone since they were copied stay in the log.
    KeepsWhatIsGone,
    /// A topic that the log knows is not copied again, though it may be another one by now.
    TrustsKnownTopics,
    /// What ZooKeeper lacked before the copy is not written after it.
    ForgetsDebts,
    /// Topics that are being deleted are copied as if they lived (KAFKA-15605).
    CopiesDoomedTopics,
    /// Producer ids begin with the block that is handed out already (KAFKA-15552).
    ReissuesProducerIds,
    /// New partitions and replicas do not reach the topic's own znode (KAFKA-15003).
    ForgetsAssignments,
    /// A topic without overrides gets no znode for them (KAFKA-16003).
    ForgetsEmptyConfigs,
    /// Of the entries that a resource keeps only the first is written back (pull request 15327).
    WritesFirstAclAlone,
    /// A topic that was deleted and created again is deleted by its name, after it was created (Kafka 3.9's code).
    DeletesByName,
    /// Brokers are not told that configs have changed (KAFKA-16428).
    TellsNobody,
    /// Of two writes that ZooKeeper refuses for what it holds, the first is forgotten when the second is met.
    ForgetsRefusals,
    /// What was written and not read since is not known to be gone when a connection was lost.
    ForgetsOwnWrites,
    /// ACLs are left out of the copy (KAFKA-14796).
    CopiesNoAcls,
    /// Names of users and clients are copied as their znodes spell them (KAFKA-16222).
    CopiesSanitizedNames,
    /// Names of users and clients are written back as they are, beside the znodes that brokers read (KAFKA-16411).
    WritesUnsanitizedNames,
    /// A controller that takes over writes no configs of topics (KAFKA-15004).
    OverlooksTopicConfigs,
    /// A controller that takes over writes no ACLs of resources that only the log has (KAFKA-15009).
    OverlooksNewAcls,
    /// A controller that takes over writes no quotas of users and clients that only the log has (KAFKA-15017).
    OverlooksNewQuotas,
    /// The last quota of a client stays in ZooKeeper when it is removed (Kafka 3.9.2).
    KeepsLastQuotas,
    /// The state of a partition that ZooKeeper lacks is set, not created, which fails for ever (Kafka 3.9.2).
    SetsMissingStates,
    /// The cluster goes back without what was acknowledged and not written yet (Kafka 3.9.2).
    GoesBackUndrained,
    /// A broker in ZooKeeper mode is taken to know what it was told, though no answer came.
    TrustsLostErrands,
}
