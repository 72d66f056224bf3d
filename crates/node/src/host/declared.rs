//! Checks, stops and starts a program that the operator has installed, and has declared in an Ansible inventory.
//!
//! This serves plans from `--broker-config`, in which each program has a unit or commands of its own.

use std::io::{Read, Seek};
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};
use std::{env, fs};

use anyhow::{Context, bail, ensure};
use kraft_bridge_files::atomic_file::{Access, FileError, if_exists, parent, replace_with_access, sibling};
use kraft_bridge_files::handle;
use kraft_bridge_files::user::User;
use kraft_bridge_network::clock::wall;
use serde::{Deserialize, Serialize};

use super::ledger::lock;
use super::model::{Account, Content};
use super::systemctl::{Properties, systemctl};
use crate::kafka::variables::Variables;

/// The inventory's variables for one program of one node. The role's defaults describe them. An unset one is empty.
#[derive(Clone, Default, Serialize, Deserialize)]
pub struct Declaration {
    /// The program's unit; empty if it has commands instead.
    pub unit: String,
    /// The file that the program reads.
    pub config_path: PathBuf,
    user: String,
    jaas_path: PathBuf,
    checks_unit_paths: bool,
    start_command: String,
    stop_command: String,
    check_command: String,
    release_check_command: String,
    /// The path to which this program is copied, for a kraft-bridge controller.
    binary: Option<PathBuf>,
}

/// Performs an action. A check returns the start command, or `None` if nothing shows whether that works.
#[derive(Serialize, Deserialize)]
pub struct Declared {
    /// The action.
    pub action: DeclaredAction,
    /// The program.
    pub declaration: Box<Declaration>,
    /// The variables of a hook, without the paths.
    pub variables: Variables,
    /// The node's configuration file.
    pub config: Content,
    /// The JAAS file of a kraft-bridge controller.
    pub jaas: Option<Content>,
}

/// The action of [`Declared`].
#[derive(Serialize, Deserialize)]
pub enum DeclaredAction {
    /// Fail unless the program can start.
    Check,
    /// Stop and disable it.
    Stop,
    /// Stop and disable these units of the programs that it replaces, and then enable and start it.
    Start(Vec<String>),
}

impl Declared {
    pub(super) fn run(self) -> anyhow::Result<Option<String>> {
        let Declaration {
            unit,
            config_path,
            start_command,
            stop_command,
            ..
        } = &*self.declaration;
        ensure!(
            config_path.is_absolute()
                && unit.is_empty() != start_command.is_empty()
                && start_command.is_empty() == stop_command.is_empty(),
            "add the program to kraft_bridge_config_paths. Then either add it to kraft_bridge_units, or set both \
             kraft_bridge_start_command and kraft_bridge_stop_command"
        );
        match &self.action {
            DeclaredAction::Check => return self.check(),
            DeclaredAction::Stop if unit.is_empty() => drop(self.shell("stop", stop_command)?),
            DeclaredAction::Stop => disable(unit)?,
            DeclaredAction::Start(replaced) => self.start(replaced)?,
        }
        Ok(None)
    }

    fn check(&self) -> anyhow::Result<Option<String>> {
        let declared = &self.declaration;
        self.user()?;
        for (path, _) in self.files() {
            let name = path.display();
            ensure!(
                parent(path).is_dir(),
                "the directory of {name} does not exist; create it, or set kraft_bridge_config_paths"
            );
            resolve(path)?;
        }
        let command = if declared.unit.is_empty() {
            declared.start_command.clone()
        } else {
            self.check_unit()?
        };
        if let Some(release) = self
            .variables
            .get("KRAFT_BRIDGE_RELEASE")
            .filter(|it| !it.is_empty())
        {
            let checked = self.shell("release_check", &declared.release_check_command);
            checked.with_context(|| format!("kafka-revert is not Kafka {release}"))?;
        }
        let output = self.shell("check", &declared.check_command)?;
        Ok((!declared.unit.is_empty() || !declared.check_command.is_empty())
            .then(|| format!("{command} {output}")))
    }

    /// Returns the unit's command and variables.
    fn check_unit(&self) -> anyhow::Result<String> {
        let (declared, unit) = (&self.declaration, &self.declaration.unit);
        let shown = Properties::of(unit)
            .context("systemd is not available, so kraft_bridge_start_command and kraft_bridge_stop_command are required")?;
        ensure!(
            shown.get("LoadState") == "loaded",
            "the unit {unit} is missing, masked or invalid; install it, or set kraft_bridge_units"
        );
        let program = shown
            .get("ExecStart")
            .trim_start_matches("{ path=")
            .split(" ;")
            .next()
            .unwrap_or_default();
        let mut candidates = ["/usr/local/bin", "/usr/bin", "/usr/sbin"]
            .iter()
            .map(|it| Path::new(it).join(program));
        let is_program = |path: PathBuf| {
            path.metadata().is_ok_and(|it| it.mode() & 0o111 != 0) || Some(path) == declared.binary
        };
        ensure!(
            !declared.check_command.is_empty() || candidates.any(is_program),
            "the unit {unit} runs {program}, which is not executable; install it, or set kraft_bridge_check_command"
        );
        let text = itertools::join(
            ["ExecStart", "Environment", "EnvironmentFiles"]
                .into_iter()
                .flat_map(|it| shown.all(it)),
            " ",
        );
        for (path, _) in self.files().filter(|_| declared.checks_unit_paths) {
            ensure!(
                text.contains(&*path.to_string_lossy()),
                "the unit {unit} does not read {}; add the path to its ExecStart, or set kraft_bridge_config_paths",
                path.display()
            );
        }
        Ok(text)
    }

    fn start(&self, replaced: &[String]) -> anyhow::Result<()> {
        let (declared, lock) = (&self.declaration, lock()?);
        if let Some(path) = &declared.binary {
            replace_with_access(path, &fs::read(env::current_exe()?)?, Access::own(0o755))?;
        }
        self.files()
            .try_for_each(|(path, content)| replace(&resolve(path)?, &content.0, &self.user()?))?;
        drop(lock);
        if declared.unit.is_empty() {
            return self.shell("start", &declared.start_command).map(drop);
        }
        // Configuration management may have enabled one again.
        for unit in replaced
            .iter()
            .filter(|it| !it.is_empty() && **it != declared.unit)
        {
            if Properties::of(unit)?.get("LoadState") == "loaded" {
                disable(unit)?;
            }
        }
        ["enable", "start"]
            .iter()
            .try_for_each(|verb| systemctl(&[verb, "--", &declared.unit]))
    }

    fn files(&self) -> impl Iterator<Item = (&PathBuf, &Content)> {
        let jaas = self
            .jaas
            .iter()
            .map(|content| (&self.declaration.jaas_path, content));
        [(&self.declaration.config_path, &self.config)]
            .into_iter()
            .chain(jaas)
    }

    fn user(&self) -> anyhow::Result<User> {
        let name = &self.declaration.user;
        let found = name.parse().map_or_else(
            |_| nix::unistd::User::from_name(name),
            |id: u32| nix::unistd::User::from_uid(id.into()),
        )?;
        let found = found.with_context(|| {
            format!("the user {name} does not exist; create it, or set kraft_bridge_user")
        })?;
        Account::of(&User {
            uid: found.uid.as_raw(),
            gid: found.gid.as_raw(),
            groups: Vec::new(),
        })?
        .require()
    }

    /// Runs a command of the inventory, and returns its output. A daemon that it starts would keep a pipe open.
    fn shell(&self, name: &str, script: &str) -> anyhow::Result<String> {
        let (mut file, mut output, mut command) = (tempfile::tempfile()?, Vec::new(), Command::new("sh"));
        command.args(["-c", script]).envs(&self.variables);
        command.envs(
            ["KRAFT_BRIDGE_CONFIG", "KRAFT_BRIDGE_ZOOKEEPER_JAAS"]
                .iter()
                .zip(self.files().map(|(path, _)| path)),
        );
        let status = command
            .stdin(Stdio::null())
            .stdout(file.try_clone()?)
            .stderr(file.try_clone()?)
            .status()?;
        file.rewind()?;
        file.read_to_end(&mut output)?;
        let output = String::from_utf8_lossy(&output).trim().to_owned();
        ensure!(
            status.success(),
            "kraft_bridge_{name}_command failed ({status}): {output}"
        );
        Ok(output)
    }
}

/// A disabled unit stays stopped after a reboot, when the directories may belong to another program.
fn disable(unit: &str) -> anyhow::Result<()> {
    ["disable", "stop"]
        .iter()
        .try_for_each(|verb| systemctl(&[verb, "--", unit]))
}

/// Returns the file that a path leads to. Another user's link is followed only to a file of that user.
fn resolve(path: &Path) -> anyhow::Result<PathBuf> {
    let (mut target, mut users) = (path.to_owned(), Vec::new());
    while let Ok(text) = fs::read_link(&target) {
        ensure!(
            users.len() < 80,
            "{} has too many levels of links",
            path.display()
        );
        users.extend([
            parent(&target).metadata()?.uid(),
            target.symlink_metadata()?.uid(),
        ]);
        target = parent(&target).join(text);
    }
    let file = if_exists(handle::open(&target)).map_err(FileError::at(&target, "open"))?;
    let owner = file
        .map_or_else(|| parent(&target).metadata(), |it| it.metadata())?
        .uid();
    if users.iter().any(|user| ![0, owner].contains(user)) {
        bail!(
            "root does not control the symbolic link {}, which leads to another user's file; remove the link, or give \
             it and its directory to root",
            path.display()
        );
    }
    Ok(target)
}

/// Replaces a file, and keeps the old one. The new content can have secrets that the old one lacked.
fn replace(path: &Path, content: &[u8], user: &User) -> anyhow::Result<()> {
    let Some(mut file) = if_exists(handle::open(path)).map_err(FileError::at(path, "open"))? else {
        return Ok(replace_with_access(path, content, Access::of(user, 0o600))?);
    };
    let (mut old, mut access) = (Vec::new(), Access::from(file.metadata()?));
    file.read_to_end(&mut old).map_err(FileError::at(path, "read"))?;
    if old == content {
        return Ok(());
    }
    replace_with_access(&sibling(path, &format!(".{}~", wall().0)), &old, access)?;
    access.mode &= 0o770;
    if ![0, access.uid].contains(&user.uid)
        && (access.mode & 0o040 == 0 || !user.groups.contains(&access.gid))
    {
        (access.gid, access.mode) = (user.gid, access.mode & 0o700 | 0o040);
    }
    Ok(replace_with_access(path, content, access)?)
}
