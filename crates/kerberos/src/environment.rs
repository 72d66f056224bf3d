//! The environment variables that direct the Kerberos library to this process's private directory.

use std::convert::Infallible;
use std::env;
use std::ffi::OsStr;
use std::fs::{self, File};
use std::io::{self, Write};
use std::os::fd::AsRawFd;
use std::os::unix::ffi::OsStrExt;
use std::os::unix::process::CommandExt;
use std::path::PathBuf;
use std::process::{self, Command};
use std::sync::OnceLock;

use kraft_bridge_config::View;
use rustix::fs::{MemfdFlags, memfd_create};

/// The variable that holds the private directory.
const DIRECTORY: &str = "KRAFT_BRIDGE_KERBEROS_DIR";
/// The variables that preserve the user's `KRB5CCNAME` and the path of krb5.conf.
const USER_CACHE: &str = "KRAFT_BRIDGE_KRB5CCNAME";
const USER_CONFIG: &str = "KRAFT_BRIDGE_KRB5_CONFIG";
/// Name of the keytab in the private directory.
pub(crate) const KEYTAB: &str = "keytab";

/// Settings that take precedence over krb5.conf. The ZooKeeper client names no principal, so the library must
/// not guess one. It also requests delegation, which would send a forwardable ticket to the server. Tickets from
/// a keytab are therefore not forwardable, and one from `kinit` goes only to a server that the KDC trusts with it.
const OVERRIDES: &str = "\
[libdefaults]
forwardable = false
enforce_ok_as_delegate = true
[plugins]
ccselect = {
disable = k5identity
disable = realm
disable = hostname
}
";

/// The reason that [`isolate_process`] failed.
static FAILURE: OnceLock<String> = OnceLock::new();

/// Executes this program again with the environment that the other functions of this crate require, or
/// returns if the process already has it. Must be called before the program has any effect.
///
/// A failure, for example without `/proc`, is reported when Kerberos is first used.
pub fn isolate_process() {
    if private_directory().is_err() {
        let Err(error) = execute_again();
        FAILURE.get_or_init(|| error.to_string());
    }
}

fn execute_again() -> io::Result<Infallible> {
    let directory = format!("{}{:016x}", directory_prefix(), getrandom::u64()?);
    let keytab = format!("FILE:{directory}/{KEYTAB}");
    let config = View::LOCAL
        .system_property("java.security.krb5.conf")
        .or_else(|| env::var("KRB5_CONFIG").ok());
    let config = config.unwrap_or_else(|| "/etc/krb5.conf".to_owned());
    let (_open, overrides) = memory_file(OVERRIDES.as_bytes(), MemfdFlags::empty())?;
    // If the dynamic loader was run as a command, it is the executable, and `env::args_os` lacks its arguments.
    let command_line = fs::read("/proc/self/cmdline")?;
    let command_line = command_line.strip_suffix(&[0]).unwrap_or(&command_line);
    let mut arguments = command_line.split(|byte| *byte == 0).map(OsStr::from_bytes);
    Err(Command::new(env::current_exe()?)
        .arg0(arguments.next().unwrap_or_default())
        .args(arguments)
        .env(DIRECTORY, &directory)
        .env(USER_CACHE, env::var_os("KRB5CCNAME").unwrap_or_default())
        .env(USER_CONFIG, &config)
        .env("KRB5_CONFIG", format!("{overrides}:{config}"))
        .env("KRB5CCNAME", format!("DIR:{directory}"))
        .env("KRB5RCACHEDIR", &directory)
        .env("KRB5_CLIENT_KTNAME", &keytab)
        .env("KRB5_KTNAME", &keytab)
        .exec())
}

/// Contains the process id, so that a child process does not reuse its parent's directory.
fn directory_prefix() -> String {
    format!("/dev/shm/kraft-bridge-{}-", process::id())
}

/// Returns the private directory, which may not exist yet, or the reason that there is none.
pub(crate) fn private_directory() -> Result<PathBuf, String> {
    let directory = env::var(DIRECTORY)
        .ok()
        .filter(|path| path.starts_with(&directory_prefix()));
    directory.map(PathBuf::from).ok_or_else(|| {
        let cause = FAILURE
            .get()
            .map_or("isolate_process was not called", String::as_str);
        format!("cannot restart the process with a private ticket cache: {cause}")
    })
}

/// Returns the ticket cache that a JVM would use by default.
pub(crate) fn user_ticket_cache() -> PathBuf {
    match env::var(USER_CACHE).unwrap_or_default().as_str() {
        "" => format!("/tmp/krb5cc_{}", rustix::process::geteuid().as_raw()).into(),
        name => name.strip_prefix("FILE:").unwrap_or(name).into(),
    }
}

/// Returns the path of krb5.conf.
pub(crate) fn krb5_conf() -> String {
    env::var(USER_CONFIG).unwrap_or_default()
}

/// Creates a file in anonymous memory. Returns it and a path that is valid while it is open.
pub(crate) fn memory_file(contents: &[u8], flags: MemfdFlags) -> io::Result<(File, String)> {
    let mut file = File::from(memfd_create("kerberos", flags)?);
    file.write_all(contents)?;
    let path = format!("/proc/self/fd/{}", file.as_raw_fd());
    Ok((file, path))
}
