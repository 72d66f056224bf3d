//! Bugs from Apache Kafka's migration and from earlier versions of this one, which can be injected to check
//! that the simulation finds them. Compiled only with the `mutants` feature, so never part of a release.
//!
//! Each Kafka bug cites its source: a ticket, the apache/kafka pull request that fixed it, "Kafka 3.9.2" if
//! it was observed in that release, or "Kafka 3.9's code" if it was only found by reading. A mutant
//! reproduces the bug's effect in this code.

kraft_bridge_protocol::mutants! {
    /// An unknown version becomes -1, which matches any (KAFKA-7255), so a deposed controller keeps writing
    /// (KAFKA-6082).
    WritesAnyVersion,
    /// The ZooKeeper controller epoch is set to the quorum's epoch, which may be lower (first version of
    /// KIP-866, pull request 12973).
    LowersControllerEpochs,
    /// A controller that loses its connection after claiming leadership cannot claim it again, because its
    /// epoch is not higher than the stored one (Kafka 3.9's code).
    RejectsOwnClaim,
    /// Claiming leadership discards the offset up to which ZooKeeper is in sync.
    ResetsMigrationOffset,
    /// A new active controller writes only subsequent changes (KAFKA-15010).
    SkipsReconciliation,
    /// The migration never resumes after a crash between the copy and its record in ZooKeeper (Kafka 3.9's
    /// code).
    WaitsForMigrationZnode,
    /// Nothing is retried after an error (KAFKA-16563).
    StopsAfterErrors,
    /// Changes whose write failed are dropped, while later ones are written (Kafka 3.9.2).
    DropsFailedWrites,
    /// A re-elected controller keeps the state of its previous epoch.
    KeepsStaleLeadership,
    /// Another quorum's `/migration` is accepted as proof of a copy into this log (KAFKA-17146).
    TrustsOtherQuorum,
    /// Changes between the copy and the leadership claim are not copied.
    SkipsLateChanges,
    /// Topics deleted after they were copied stay in the log.
    KeepsDeletedTopics,
    /// A topic that is in the log is not copied again, although it may have been recreated.
    SkipsKnownTopics,
    /// Znodes that ZooKeeper was missing before the copy are not written after it.
    DropsDeferredWrites,
    /// Topics pending deletion are copied as live topics (KAFKA-15605).
    CopiesPendingDeletions,
    /// Producer ids restart at the block that was already allocated (KAFKA-15552).
    ReissuesProducerIds,
    /// New partitions and replicas are not written to the topic znode (KAFKA-15003).
    SkipsAssignments,
    /// A topic without config overrides gets no config znode (KAFKA-16003).
    SkipsEmptyConfigs,
    /// Only the first of a resource's remaining ACL entries is written back (pull request 15327).
    WritesOnlyFirstAcl,
    /// A recreated topic is deleted by name after its creation (Kafka 3.9's code).
    DeletesByName,
    /// Brokers are not notified of config changes (KAFKA-16428).
    SkipsNotifications,
    /// When ZooKeeper rejects two writes because of conflicts, the second conflict overwrites the first.
    OverwritesConflicts,
    /// After a connection loss, the deletion of a znode that was written but not read back goes unnoticed.
    SkipsReadBack,
    /// ACLs are omitted from the copy (KAFKA-14796).
    CopiesNoAcls,
    /// User and client names are copied in their sanitized form (KAFKA-16222).
    CopiesSanitizedNames,
    /// User and client names are written back unsanitized, next to the znodes that brokers read
    /// (KAFKA-16411).
    WritesUnsanitizedNames,
    /// A new active controller does not reconcile topic configs (KAFKA-15004).
    SkipsTopicConfigs,
    /// A new active controller does not write ACLs of resources that exist only in the log (KAFKA-15009).
    SkipsNewAcls,
    /// A new active controller does not write quotas of entities that exist only in the log (KAFKA-15017).
    SkipsNewQuotas,
    /// Removing a client's last quota leaves it in ZooKeeper (Kafka 3.9.2).
    KeepsLastQuotas,
    /// A missing partition state znode is set instead of created, which fails forever (Kafka 3.9.2).
    SetsMissingStates,
    /// The rollback completes before all acknowledged changes are written to ZooKeeper (Kafka 3.9.2).
    RollsBackUndrained,
    /// Control requests without a response are treated as acknowledged.
    TrustsLostRequests,
}
