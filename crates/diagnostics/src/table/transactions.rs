//! Codes about transactions.

macro_rules! transactions { ($($earlier:tt)*) => { codes! { $($earlier)*
    "Transactions", DEFAULT:

    TransactionInProgress = "transaction-in-progress", Blocker(ByCode),
        summary: "a transaction can end while one of its partitions has no leader",
        impact: "Kafka 4.3 and 4.4 then skip its marker in that partition, so committed records can be hidden \
            and aborted records served",
        fix: "stop the transactional producers until the migration is complete, and let their transactions end \
            or time out. If the brokers are already stopped, roll back first. In an online migration, adding \
            a replica to these partitions is sufficient",
        note: "the records take the outcome of the producer's next transaction (KAFKA-20734). Kafka 4.2 is not \
            affected. An offline migration is not blocked if the brokers can start in an order that gives \
            the partitions a leader before the coordinator. An online migration is blocked only by \
            partitions with one replica";
    TransactionalProducerIdle = "transactional-producer-idle", Warning,
        summary: "a transactional producer has no transaction in progress, but may still be running",
        impact: "Kafka 4.3 and 4.4 can skip the marker of a transaction that it has open when a broker stops",
        fix: "keep the producer stopped until all brokers have restarted";
    HangingTransaction = "hanging-transaction", Blocker(Never("consumers are blocked until it is aborted")),
        summary: "a partition has an open transaction that no coordinator will end",
        impact: "read_committed consumers cannot read past it, and in `__consumer_offsets` it blocks its group. \
            Its records take the outcome of the producer's next transaction",
        fix: "stop the producer. While the brokers run Kafka 3.0 or later, run `kafka-transactions.sh \
            --bootstrap-server BROKER --command-config FILE abort --topic TOPIC --partition N \
            --start-offset OFFSET`. If the transaction was committed, send its \
            records again",
        note: "this is a warning before the point of no return";
    TransactionsNotChecked = "transactions-not-checked", Blocker(ByCode),
        summary: "the state of the transactions could not be read",
        impact: "transactions may be hanging, or may lose their markers when the brokers stop or start",
        fix: "fix the cause, and run the command again. Otherwise keep the transactional producers stopped, and \
            run `kafka-transactions.sh find-hanging` before they start",
        is_inconclusive: true;
    TransactionOutcomeNotChecked = "transaction-outcome-not-checked", Warning,
        summary: "a transaction was in progress when the brokers stopped",
        impact: "if its coordinator started before the partition had a leader, its records may have the outcome \
            of the producer's next transaction",
        fix: "search the brokers' logs for \"Couldn't find leader endpoint\". No action is needed if it does not \
            occur",
        is_inconclusive: true;
}}}
