//! The private directory, which holds the keys and tickets of all principals that this process uses.

use std::collections::{BTreeMap, BTreeSet};
use std::fs::{self, DirBuilder, File};
use std::io;
use std::os::unix::fs::{DirBuilderExt, MetadataExt, symlink};
use std::os::unix::process::CommandExt;
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};

use kraft_bridge_config::kerberos::{CredentialSource, KerberosLogin, Keytab, Principal};
use kraft_bridge_config::{FileRef, View};
use libgssapi::credential::{Cred, CredUsage};
use libgssapi::name::Name;
use libgssapi::oid::{GSS_MECH_KRB5, GSS_NT_KRB5_PRINCIPAL, OidSet};
use parking_lot::Mutex;
use rustix::fs::MemfdFlags;

use crate::environment::{KEYTAB, krb5_conf, memory_file, private_directory, user_ticket_cache};

/// Removes the directory `$0` when standard input closes, which also happens if this process is killed.
const CLEANUP_SCRIPT: &str = r#"trap '' HUP INT TERM; read -r line; exec rm -rf -- "$0""#;
/// Name under which a file is written before it replaces another.
const TEMPORARY: &str = "new";

static STORE: Mutex<Option<Store>> = Mutex::new(None);

/// The contents of the private directory. No method contacts the KDC.
pub(crate) struct Store {
    directory: PathBuf,
    _cleanup: Child,
    /// The entries of each configured keytab and principal.
    keys: BTreeMap<(FileRef, Principal), Vec<u8>>,
    /// The anonymous file with all of `keys`.
    keytab: Option<File>,
    /// The owner of each ticket cache, and the contents that it was last given.
    caches: Vec<(Principal, Vec<u8>)>,
}

/// Reads a login's keytab or ticket cache, and makes it available to the library. Returns its principal.
///
/// # Errors
///
/// Returns the problem and its fix if the file is unreadable or belongs to another principal.
pub(crate) fn load(login: &KerberosLogin) -> Result<Principal, String> {
    match &login.source {
        CredentialSource::Keytab { file, principal } => {
            let (principal, entries) = read_keytab(file, &with_realm(principal)?)?;
            with_store(|store| store.set_keys(file, &principal, entries))?;
            Ok(principal)
        }
        CredentialSource::TicketCache { file, principal } => {
            let file = file
                .clone()
                .unwrap_or_else(|| View::LOCAL.file(user_ticket_cache()));
            let expected = principal.as_deref().map(with_realm).transpose()?;
            let (principal, contents) = read_ticket_cache(&file, expected.as_deref())?;
            with_store(|store| store.set_cache(&principal, contents))?;
            Ok(principal)
        }
    }
}

fn read_keytab(file: &FileRef, name: &str) -> Result<(Principal, Vec<u8>), String> {
    let bytes = file
        .read()
        .map_err(|error| format!("cannot read keyTab {error}"))?;
    let keytab = Keytab::decode(&bytes).ok_or_else(|| format!("keyTab {file} is not a valid keytab"))?;
    let Some(principal) = keytab
        .principals()
        .find(|principal| principal.to_string() == name)
    else {
        let found: BTreeSet<String> = keytab.principals().map(Principal::to_string).collect();
        let found = Vec::from_iter(found).join(", ");
        return Err(format!(
            "keyTab {file} has no key for {name} (found: {found}); correct keyTab or principal"
        ));
    };
    Ok((principal.clone(), keytab.entries(principal)))
}

fn read_ticket_cache(file: &FileRef, expected: Option<&str>) -> Result<(Principal, Vec<u8>), String> {
    let fix = "run `kinit -c FILE:PATH` and set ticketCache to that path, or use a keytab";
    let bytes = file
        .read()
        .map_err(|error| format!("cannot read ticket cache {error}; {fix}"))?;
    match (Principal::from_ticket_cache(&bytes), expected) {
        (None, _) => Err(format!("{file} is not a valid ticket cache; {fix}")),
        (Some(owner), Some(expected)) if owner.to_string() != expected => Err(format!(
            "ticket cache {file} belongs to {owner}, but principal is {expected}; run `kinit` for that principal"
        )),
        (Some(owner), _) => Ok((owner, bytes)),
    }
}

/// Appends the default realm to a principal that has none.
pub(crate) fn with_realm(principal: &str) -> Result<String, String> {
    let name = Name::new(principal.as_bytes(), Some(GSS_NT_KRB5_PRINCIPAL));
    let name = name.and_then(|name| name.canonicalize(Some(GSS_MECH_KRB5)));
    name.map(|name| name.to_string()).map_err(|error| {
        format!(
            "cannot resolve principal {principal}: {error}; check {}",
            krb5_conf()
        )
    })
}

/// Returns the library's handle for a loaded principal. For an initiator, this may contact the KDC.
pub(crate) fn acquire(principal: &Principal, usage: CredUsage) -> Result<Cred, libgssapi::error::Error> {
    let name = Name::new(principal.to_string().as_bytes(), Some(GSS_NT_KRB5_PRINCIPAL))?;
    Cred::acquire(Some(&name), None, usage, Some(&OidSet::singleton(GSS_MECH_KRB5)?))
}

/// Runs `update` on the store, after creating the directory if necessary.
pub(crate) fn with_store(update: impl FnOnce(&mut Store) -> io::Result<()>) -> Result<(), String> {
    let directory = private_directory()?;
    let run = || {
        let mut guard = STORE.lock();
        let store = match &mut *guard {
            Some(store) => store,
            empty => empty.insert(Store::new(&directory)?),
        };
        store.create_directory()?;
        update(store)
    };
    run().map_err(|error| format!("cannot store tickets in {}: {error}", directory.display()))
}

impl Store {
    fn new(directory: &Path) -> io::Result<Store> {
        let mut cleanup = Command::new("/bin/sh");
        cleanup
            .args(["-c", CLEANUP_SCRIPT])
            .arg(directory)
            .process_group(0);
        cleanup
            .stdin(Stdio::piped())
            .stdout(Stdio::null())
            .stderr(Stdio::null());
        Ok(Store {
            directory: directory.to_owned(),
            _cleanup: cleanup.spawn()?,
            keys: BTreeMap::new(),
            keytab: None,
            caches: Vec::new(),
        })
    }

    /// Creates the directory, or checks that it is still private. systemd-logind removes a user's files from
    /// `/dev/shm` when that user logs out, so it may have to be created more than once.
    fn create_directory(&self) -> io::Result<()> {
        match DirBuilder::new().mode(0o700).create(&self.directory) {
            Err(error) if error.kind() == io::ErrorKind::AlreadyExists => {}
            result => return result,
        }
        let metadata = fs::symlink_metadata(&self.directory)?;
        if metadata.is_dir() && metadata.uid() == rustix::process::geteuid().as_raw() {
            Ok(())
        } else {
            Err(io::Error::other("it belongs to another user"))
        }
    }

    fn set_keys(&mut self, source: &FileRef, principal: &Principal, entries: Vec<u8>) -> io::Result<()> {
        // With a cache in place, the library uses it instead of creating one with a random name.
        self.set_cache(principal, principal.empty_ticket_cache())?;
        let (key, link) = ((source.clone(), principal.clone()), self.directory.join(KEYTAB));
        if self.keys.get(&key) == Some(&entries) && link.exists() {
            return Ok(());
        }
        let mut keys = self.keys.clone();
        keys.insert(key, entries);
        let contents: Vec<u8> = Keytab::HEADER
            .iter()
            .chain(keys.values().flatten())
            .copied()
            .collect();
        let (file, target) = memory_file(&contents, MemfdFlags::CLOEXEC)?;
        let temporary = self.directory.join(TEMPORARY);
        symlink(target, &temporary)?;
        fs::rename(temporary, link)?;
        (self.keys, self.keytab) = (keys, Some(file));
        Ok(())
    }

    /// Replaces a principal's cache, unless it was last given the same contents and may have gained tickets.
    fn set_cache(&mut self, principal: &Principal, contents: Vec<u8>) -> io::Result<()> {
        let (index, name) = self.cache(principal);
        if self.caches[index].1 != contents || !self.directory.join(&name).exists() {
            self.write(&name, &contents)?;
            self.caches[index].1 = contents;
        }
        Ok(())
    }

    /// Discards a principal's tickets.
    pub(crate) fn clear_cache(&mut self, principal: &Principal) -> io::Result<()> {
        let (_, name) = self.cache(principal);
        self.write(&name, &principal.empty_ticket_cache())
    }

    /// Selects the principal that the library uses when a caller names none.
    pub(crate) fn set_default(&mut self, principal: &Principal) -> io::Result<()> {
        let (_, name) = self.cache(principal);
        self.write("primary", format!("{name}\n").as_bytes())
    }

    /// Returns the index and the file name of a principal's cache. The library requires the prefix `tkt`.
    fn cache(&mut self, principal: &Principal) -> (usize, String) {
        let known = self.caches.iter().position(|(owner, _)| owner == principal);
        let index = known.unwrap_or_else(|| {
            self.caches.push((principal.clone(), Vec::new()));
            self.caches.len() - 1
        });
        (index, format!("tkt{index}"))
    }

    /// Replaces a file atomically, because the library may be reading it on another thread.
    fn write(&self, name: &str, contents: &[u8]) -> io::Result<()> {
        let temporary = self.directory.join(format!("{TEMPORARY}-{name}"));
        fs::write(&temporary, contents)?;
        fs::rename(temporary, self.directory.join(name))
    }
}
