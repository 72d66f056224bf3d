//! Installs a node's software beside the old release, and creates what a controller needs. Affects no running node.

use std::collections::BTreeMap;
use std::io::Read;
use std::path::{Path, PathBuf};
use std::{env, fs};

use kraft_bridge_files::atomic_file::{
    Access, FileError, TEMPORARY_SUFFIX, if_exists, parent, rename, replace_with_access, sibling,
};
use kraft_bridge_files::handle;
use nix::unistd;
use serde::{Deserialize, Serialize};

use super::account::Account;
use super::archive::Archive;
use super::ledger::{File, Kind, Ledger};
use super::model::{BRIDGE_HOME, Content, Definition, Software};
use super::systemctl::output;

/// Installs what a definition lacks. The archive of a missing release must follow the request.
#[derive(Serialize, Deserialize)]
pub struct Install {
    /// The node.
    pub definition: Box<Definition>,
    /// The contents of a controller's copies, by their paths on the broker's host.
    pub copies: BTreeMap<PathBuf, Content>,
}

impl Install {
    pub(super) fn run(self, input: impl Read) -> anyhow::Result<()> {
        let definition = &self.definition.confirmed()?;
        let mut ledger = Ledger::lock()?;
        match &definition.software {
            Software::Release(archive) if !archive.is_installed()? => unpack(archive, input, &mut ledger)?,
            Software::Bridge(_) if !has_bridge()? => copy_bridge(&mut ledger)?,
            _ => {}
        }
        if definition.controller().is_none() {
            return Ok(());
        }
        create_account(&definition.broker.account)?;
        for directory in definition.directories() {
            let user = definition.broker.account.require()?;
            ledger.create_directory(&directory, Access::of(&user, 0o700))?;
        }
        let copies = self
            .copies
            .into_iter()
            .map(|(path, content)| File::new(definition.copy_of(&path), content.0, Kind::OfKafka));
        ledger.write_all(definition, &Vec::from_iter(copies))
    }
}

/// Returns true if this build is installed for the controllers.
pub(super) fn has_bridge() -> anyhow::Result<bool> {
    let path = Path::new(BRIDGE_HOME).join("kraft-bridge");
    let Some(installed) = if_exists(fs::read(path))? else {
        return Ok(false);
    };
    let running = fs::read(env::current_exe()?)?;
    Ok(installed == running)
}

fn copy_bridge(ledger: &mut Ledger) -> anyhow::Result<()> {
    let home = Path::new(BRIDGE_HOME);
    // The operator's own directory of that name must not be removed later.
    if !home.exists() {
        ledger.software.insert(home.to_owned(), 1);
    }
    ledger.create_directory(home, Access::own(0o755))?;
    let program = fs::read(env::current_exe()?)?;
    replace_with_access(&home.join("kraft-bridge"), &program, Access::own(0o755))?;
    Ok(())
}

/// Installs a release completely or not at all.
fn unpack(archive: &Archive, input: impl Read, ledger: &mut Ledger) -> anyhow::Result<()> {
    let home = archive.home();
    let temporary = sibling(&home, TEMPORARY_SUFFIX);
    let discard = || if_exists(fs::remove_dir_all(&temporary)).map_err(FileError::at(&temporary, "remove"));
    ledger.create_directory(parent(&home), Access::own(0o755))?;
    ledger.software.insert(home.clone(), archive.files.len());
    ledger.save()?;
    discard()?;
    let directory = handle::create_dir(&temporary, 0o700).map_err(FileError::at(&temporary, "create"))?;
    let result = archive.unpack(input, &temporary).and_then(|unpacked| {
        // Kafka's tools would try to create it for every user.
        fs::create_dir_all(unpacked.join("logs"))?;
        rustix::fs::syncfs(directory)?;
        Ok(rename(&unpacked, &home)?)
    });
    discard()?;
    result
}

fn create_account(Account { user, group }: &Account) -> anyhow::Result<()> {
    if unistd::Group::from_name(group)?.is_none() {
        output("groupadd", &["--system", "--", group])?;
    }
    if unistd::User::from_name(user)?.is_none() {
        output(
            "useradd",
            &[
                "--system",
                "--home-dir=/",
                "--shell=/bin/false",
                "--gid",
                group,
                "--",
                user,
            ],
        )?;
    }
    Ok(())
}
