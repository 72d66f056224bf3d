//! Answers that wait until the node knows what it is asked.
//!
//! Just after its start a node has replayed less than what is committed, and when a leader has died nobody knows the next one
//! for a moment. That moment is when tools ask, since their connections broke, and Kafka's admin client believes what it is
//! told: it looks for no other leader once it heard that there is none, and asks no more once a feature seemed too old.

use std::time::Duration;

use tokio::time::{sleep, timeout};

/// How long an answer waits: longer than an election takes, much shorter than a client waits.
const PATIENCE: Duration = Duration::from_secs(5);
/// How often it is looked whether the node knows more.
const LOOKING: Duration = Duration::from_millis(5);

/// The answer, as soon as it is whole (`Ok`); after a while what there is of it (`Err`).
pub(super) async fn once_whole<T>(answer: impl Fn() -> Result<T, T>) -> T {
    let whole = async {
        loop {
            if let Ok(whole) = answer() {
                return whole;
            }
            sleep(LOOKING).await;
        }
    };
    match timeout(PATIENCE, whole).await {
        Ok(whole) => whole,
        Err(_) => answer().unwrap_or_else(|part| part),
    }
}

#[cfg(test)]
mod tests {
    use std::cell::Cell;

    use super::*;

    #[tokio::test]
    async fn an_answer_waits_until_it_is_whole_but_not_for_ever() {
        let asked = Cell::new(0);
        let third = once_whole(|| {
            asked.set(asked.get() + 1);
            if asked.get() < 3 {
                Err(asked.get())
            } else {
                Ok(asked.get())
            }
        });
        assert_eq!(third.await, 3);
        assert_eq!(once_whole(|| Err("part")).await, "part");
    }
}
