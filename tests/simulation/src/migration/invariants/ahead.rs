//! KIP-866: what `/migration` names is there, so that going back loses nothing; and it names nothing that the quorum has not
//! committed. That holds after each request, so that a batch never shows in parts: none here is larger than a request may be.

use kraft_bridge_migration::testing::differences;

use super::forward::log_end;
use super::{Memory, Written};

pub(super) fn check(written: &Written<'_>, _: &mut Memory) -> Result<(), String> {
    let Some(end) = log_end(written)? else {
        return Ok(());
    };
    let Some(image) = written.log.image_at(end) else {
        return Err(format!("no commit ends at {end:?}"));
    };
    // Whoever wrote behind the controllers' back is put right later.
    if written.has_strangers {
        return Ok(());
    }
    let differences = differences(&written.tree.cluster(None), image);
    match differences.first() {
        None => Ok(()),
        Some(first) => Err(format!(
            "{} differences to the log up to {end:?}, the first of which is {first:?}",
            differences.len()
        )),
    }
}
