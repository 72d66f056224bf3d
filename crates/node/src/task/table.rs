//! The input, the output and the function of each task. The sequencer's step table describes their purposes.

use kraft_bridge_health::BrokerLogs;
use kraft_bridge_log_dir::listing::BrokerListing;
use kraft_bridge_log_dir::log_ends::LogEnd;
use kraft_bridge_plan::sequencer::{RevertTask, Task};
use kraft_bridge_protocol::Timestamp;
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use serde_json::Value;
use serde_json::value::{RawValue, to_raw_value};

use super::probe::Target;
use super::revert::{DirectoryChanges, RevertInput, Stamps};
use super::runner::Runner;
use super::{Checked, CommandLine, Content, Found, Prepared, ProcessConfig, Recorded, WatchedStart};
use crate::revert::MetadataExport;

/// A task with its input.
pub trait NodeTask: Serialize {
    /// Its row in the step table.
    const KIND: Task;
    /// Its result on one node.
    type Output: DeserializeOwned;
}

macro_rules! tasks {
    ($($name:ident = $kind:ident $(($inner:ident))?: $method:ident($($input:ident: $type:ty)?) -> $output:ty;)*) => {
        $(
            #[doc = concat!("The input of [`Task::", stringify!($kind), "`]", $(": `", stringify!($input), "`",)? ".")]
            #[derive(Serialize, Deserialize)]
            pub struct $name $((pub $type))?;

            impl NodeTask for $name {
                const KIND: Task = Task::$kind $((RevertTask::$inner))?;
                type Output = $output;
            }
        )*

        /// Runs a task, and returns its encoded output.
        pub(super) fn run(runner: &mut Runner<'_>, task: Task, input: Value) -> anyhow::Result<Box<RawValue>> {
            match task {
                $(Task::$kind $((RevertTask::$inner))? => {
                    let $name $(($input))? = serde_json::from_value(input)?;
                    Ok(to_raw_value::<$output>(&runner.$method($($input)?)?)?)
                })*
            }
        }
    };
}

tasks! {
    Check = Check: check() -> Checked;
    Recheck = Recheck: recheck() -> ();
    StartProbe = StartProbe: start_probe() -> ();
    Connect = Connect: connect(targets: Vec<Target>) -> Vec<(Target, String)>;
    StopProbe = StopProbe: stop_probe() -> bool;
    Prepare = Prepare: prepare(samples: Option<String>) -> Prepared;
    CheckPrepared = CheckPrepared: check_and_list() -> Option<BrokerListing>;
    CheckRestart = CheckRestart: check_restart() -> ();
    CheckUnstarted = CheckUnstarted: check_unstarted() -> ();
    ReadCoordinators = ReadCoordinators: read_coordinators() -> BrokerLogs;
    ReadProducers = ReadProducers: read_producers() -> BrokerLogs;
    ListSegments = ListSegments: list_segments() -> Option<BrokerListing>;
    IsMarkedClean = IsMarkedClean: is_marked_clean() -> bool;
    ReadLogEnds = ReadLogEnds: read_log_ends() -> Vec<LogEnd>;
    Format = Format: format() -> ();
    Join = Join: join(may_format: bool) -> Content;
    ForceRecovery = ForceRecovery: force_recovery() -> ();
    CheckKraft = CheckKraft: check_kraft() -> ();
    Undo = Undo: undo() -> ();
    SetMarker = SetMarker: set_marker(is_present: bool) -> ();
    FindProcess = FindProcess: find_process(start: Option<WatchedStart>) -> Found;
    ReadSettings = ReadSettings: read_settings(last_command_line: Option<CommandLine>) -> ProcessConfig;
    ReadClock = ReadClock: read_clock() -> Timestamp;
    ExportLog = ExportLog: export_log(is_final: bool) -> Option<MetadataExport>;
    Export = Revert(Export): export(revert: RevertInput) -> String;
    CheckRevert = Revert(Check): check_revert(revert: RevertInput) -> Vec<DirectoryChanges>;
    ExportFinal = Revert(ExportFinal): export_final(revert: RevertInput) -> (Stamps, Option<String>);
    CheckFinal = Revert(CheckFinal): check_final(revert: RevertInput) -> Recorded;
    CheckStopped = Revert(CheckStopped): stamps(revert: RevertInput) -> Stamps;
    ApplyRevert = Revert(Apply): apply_revert(revert: RevertInput) -> Stamps;
    CheckUndo = Revert(CheckUndo): check_undo(revert: RevertInput) -> Stamps;
    UndoRevert = Revert(Undo): undo_revert(revert: RevertInput) -> ();
    SetAside = Revert(SetAside): set_aside(revert: RevertInput) -> ();
}
