//! Kafka's own migration.

use std::path::Path;

use kraft_bridge_harness::controllers::Program;
use kraft_bridge_harness::versions::KAFKA_3_9;

use crate::brokers;
use crate::controllers::Controllers;
use crate::ensemble::Ensemble;
use crate::inputs::BROKERS;
use crate::process::Cost;

/// Migrates the cluster in `dir`. Returns the duration of the copy and the peak memory of any controller.
pub(crate) fn copy_metadata(dir: &Path) -> anyhow::Result<Cost> {
    let ensemble = Ensemble::start(dir)?;
    let controllers = Controllers::start(Program::Kafka(KAFKA_3_9), dir, &ensemble)?;
    ensemble.register_brokers(&brokers::start(
        &controllers.ports,
        &ensemble.cluster_id,
        BROKERS,
    )?)?;
    ensemble.wait_for_dual_write()?;
    Ok(Cost {
        seconds: controllers.copy_duration()?.as_secs_f64(),
        mebibytes: f64::from(u32::try_from(controllers.peak_memory()? >> 20)?),
    })
}
