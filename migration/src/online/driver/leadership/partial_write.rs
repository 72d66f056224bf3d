//! What can be written beside a znode that ZooKeeper refuses to write: it need not wait until somebody has mended that one.

use crate::capture::Follow;
use crate::online::driver::error::MigratingError;
use crate::online::driver::zk_cache::{InDoubt, Mirror};
use crate::zk::{ControllerSession, Ensemble, WriteError};
use crate::znode::Unit;

/// If more than these are refused, everything may be, and brokers still have to hear who leads.
const REFUSED_MAX: usize = 10;

/// Writes these units but those that have to do with a refused znode. Returns whether it takes another
/// look at ZooKeeper to write the rest: it holds something else than was assumed.
pub(super) async fn write_beside<F: Follow, E: Ensemble>(
    mirror: &mut Mirror<F>,
    session: &mut ControllerSession<E>,
    units: &[Unit],
    refused: &str,
    in_doubt: &mut InDoubt,
) -> Result<bool, MigratingError> {
    let (mut left, mut refused) = (units.to_vec(), refused.to_owned());
    let mut is_news = false;
    for _ in 0..REFUSED_MAX {
        left.retain(|unit| unit.iter().all(|operation| operation.path() != refused));
        match mirror.write(session, &left, None).await {
            Ok(()) => break,
            Err(WriteError::Refused { path, .. }) => refused = path,
            // What builds on a unit that was left out has to wait as well: it is looked for once.
            Err(WriteError::Mismatch { path, .. }) => {
                is_news |= in_doubt.add(&left, &path);
                refused = path;
            }
            Err(error) => return Err(error.into()),
        }
    }
    Ok(is_news)
}
