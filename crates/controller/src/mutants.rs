//! Controller bugs that can be injected to check that the simulation detects them. Compiled only with the
//! `mutants` feature, never in a release.

kraft_bridge_protocol::mutants! {
    /// Accepts requests with a stale broker epoch.
    AcceptsStaleBrokerEpoch,
    /// Accepts an ISR change with a stale partition epoch.
    AcceptsStalePartitionEpoch,
    /// Accepts an ISR change from any broker, in any leader epoch.
    AcceptsStaleLeader,
    /// Adds brokers to an ISR that are fenced or have a stale broker epoch.
    AddsFencedToIsr,
    /// Fences a broker without moving its leaderships.
    KeepsFencedLeaders,
    /// Elects a replica that is not in the ISR.
    ElectsOutOfSync,
    /// Elects a fenced broker.
    ElectsFenced,
    /// Unfences a broker before it has replayed its own registration.
    UnfencesBeforeCatchUp,
    /// Does not create sessions for unfenced brokers on activation.
    SkipsInitialSessions,
    /// Responds to a heartbeat without renewing the session.
    IgnoresHeartbeats,
    /// Completes a reassignment before the adding replicas are in sync.
    CompletesReassignmentEarly,
    /// Allocates overlapping producer id blocks.
    OverlapsProducerIds,
    /// Removes the last ISR member although no other replica is eligible.
    EmptiesIsrs,
    /// Keeps a broker in the ELR although it may have lost records.
    KeepsUncleanInElr,
    /// Keeps a removed replica in the ELR, as Kafka 4.3 does.
    KeepsRemovedInElr,
    /// Reports a topic as deleted without deleting it.
    SkipsTopicDeletion,
    /// Elects leaders while the ZooKeeper-mode controller is still active.
    ElectsBeforeCopy,
    /// Sends a response without waiting for its records to be committed.
    RespondsBeforeCommit,
    /// Treats a batch as committed although it was rejected or leadership was lost.
    IgnoresFailedCommits,
}
