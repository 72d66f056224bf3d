//! The volume from which ordinary services read the controller listener's password.
//!
//! That password is the only secret that a migration adds. A tracked file must not have it, and a clone of the project
//! would lack an untracked one. In a volume it stays with the cluster's data, and a new cluster generates its own.

use kraft_bridge_protocol::text::shell_quoted;

use super::Project;
use super::idle::{Attachment, create};
use super::temporary::prepare_volume;

/// The key of the volume.
pub(super) const VOLUME: &str = "controller-password";
/// Its mount point. A new volume gets the mode of the image's directory, so any user can write to it.
pub(super) const MOUNT: &str = "/var/tmp";
/// Shell commands that set `password`. Of several nodes that start at once, only one creates the file.
pub(in crate::containers) const READ: &str = "\
# The first node of a new cluster generates the password of the controller listener.
file=/var/tmp/controller-password
[ -s $file ] || (set -C; cat /proc/sys/kernel/random/uuid >$file) || sleep 1
password=$(grep . $file)
";

/// Returns the shell command that replaces the password in a mounted volume.
pub(super) fn write_command(password: &str) -> String {
    let (password, file) = (shell_quoted(password), format!("{MOUNT}/{VOLUME}"));
    format!("printf '%s\\n' {password} >{file}.new && chmod 644 {file}.new && mv -f {file}.new {file}")
}

/// Creates the volume if necessary, and stores `password` in it with a container of `image`.
pub(super) fn store(project: &Project, image: &str, password: &str) -> anyhow::Result<()> {
    let fill = |options: &[String]| {
        let container = create(project, image, options, &Attachment::default(), &[])?;
        let script = format!("{} && sync", write_command(password));
        container.exec.script(&script).map(drop)
    };
    prepare_volume(project, VOLUME, MOUNT, fill).map(drop)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::containers::Exec;

    #[test]
    fn password_is_generated_once_and_never_empty() {
        let directory = tempfile::tempdir().unwrap();
        let run = |script: &str| {
            let script = format!("set -e\n{script}\n{READ}echo $password");
            Exec::new(["env"]).script(&script.replace(MOUNT, directory.path().to_str().unwrap()))
        };

        let generated = run("").unwrap();
        assert!(generated.len() > 32 && run("").unwrap() == generated);
        assert_eq!(run(&write_command("planned")).unwrap(), b"planned\n");
        run(&write_command("")).unwrap_err();
    }
}
