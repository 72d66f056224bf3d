//! The account under which a node runs.

use std::ffi::CString;
use std::fs;
use std::os::unix::fs::MetadataExt;
use std::path::PathBuf;

use anyhow::Context;
use kraft_bridge_files::user::User;
use nix::unistd;
use serde::{Deserialize, Serialize};

/// The user and the group of a controller whose host does not confirm those of its broker.
const FALLBACK: &str = "kafka-controller";
/// The names of the shells that allow no login.
const NO_LOGIN: [&str; 2] = ["false", "nologin"];

/// The names of a user and its group, whose ids can differ between hosts.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Account {
    /// The user's name.
    pub user: String,
    pub(super) group: String,
}

impl Account {
    pub(super) fn of(uid: u32, gid: u32) -> anyhow::Result<Account> {
        let user = unistd::User::from_uid(uid.into())?;
        let group = unistd::Group::from_gid(gid.into())?;
        Ok(Account {
            user: user.with_context(|| format!("user {uid} has no name"))?.name,
            group: group.with_context(|| format!("group {gid} has no name"))?.name,
        })
    }

    /// Returns this host's account for a controller with these log `directories`, whose broker has this account on
    /// another host.
    ///
    /// The operator can choose any account by giving it the directories. The broker can choose only one that is meant
    /// for Kafka and allows no login, and it cannot choose the group.
    pub(super) fn for_controller(&self, directories: &[PathBuf]) -> anyhow::Result<Account> {
        if let Some(owner) = directories.iter().find_map(owner) {
            return Account::of(owner.uid(), owner.gid());
        }
        let named = |name: &str| Account {
            user: name.to_owned(),
            group: name.to_owned(),
        };
        let is_plain = |char: char| char.is_ascii_alphanumeric() || "-_".contains(char);
        if !self.user.contains("kafka") || !self.user.chars().all(is_plain) {
            return Ok(named(FALLBACK));
        }
        match unistd::User::from_name(&self.user)? {
            None => Ok(named(&self.user)),
            Some(user) if is_service(&user) => Account::of(user.uid.as_raw(), user.gid.as_raw()),
            Some(_) => Ok(named(FALLBACK)),
        }
    }

    /// Returns the ids on this host; `None` if it lacks the user or the group.
    pub(super) fn find(&self) -> anyhow::Result<Option<User>> {
        let user = unistd::User::from_name(&self.user)?;
        let group = unistd::Group::from_name(&self.group)?;
        let (Some(user), Some(group)) = (user, group) else {
            return Ok(None);
        };
        let groups = unistd::getgrouplist(&CString::new(user.name)?, group.gid)?;
        Ok(Some(User {
            uid: user.uid.as_raw(),
            gid: group.gid.as_raw(),
            groups: groups.into_iter().map(unistd::Gid::as_raw).collect(),
        }))
    }

    pub(super) fn require(&self) -> anyhow::Result<User> {
        let Account { user, group } = self;
        self.find()?
            .with_context(|| format!("the account {user}:{group} does not exist; create it"))
    }
}

/// Returns the file that shows the user of a log directory. An empty directory of root may be just a mount point.
fn owner(directory: &PathBuf) -> Option<fs::Metadata> {
    let own = fs::metadata(directory).ok()?;
    match own.uid() {
        0 => fs::symlink_metadata(directory.join("meta.properties")).ok(),
        _ => Some(own),
    }
}

fn is_service(user: &unistd::User) -> bool {
    let has_login = !NO_LOGIN.iter().any(|name| user.shell.ends_with(name));
    !has_login && !user.uid.is_root() && user.gid.as_raw() != 0
}

#[cfg(test)]
mod tests {
    use super::*;

    fn chosen(user: &str, directories: &[PathBuf]) -> String {
        let reported = Account {
            user: user.to_owned(),
            group: "root".to_owned(),
        };
        let Account { user, group } = reported.for_controller(directories).unwrap();
        format!("{user}:{group}")
    }

    #[test]
    fn broker_chooses_only_an_unprivileged_account_for_kafka() {
        assert_eq!(chosen("made-up-kafka", &[]), "made-up-kafka:made-up-kafka");
        for user in ["root", "daemon", "made-up", "made up kafka"] {
            assert_eq!(chosen(user, &[]), "kafka-controller:kafka-controller", "{user}");
        }
    }

    #[test]
    fn account_with_a_login_is_no_service() {
        let mut user = unistd::User::from_uid(0.into()).unwrap().unwrap();
        user.shell = "/usr/sbin/nologin".into();
        assert!(!is_service(&user));
        user.uid = 999.into();
        user.gid = 999.into();
        assert!(is_service(&user));
        user.shell = "/bin/sh".into();
        assert!(!is_service(&user));
    }

    #[test]
    fn owner_of_the_log_directory_takes_precedence() {
        let directory = tempfile::tempdir().unwrap();
        let file = fs::File::create(directory.path().join("meta.properties")).unwrap();
        let file = file.metadata().unwrap();
        let Account { user, group } = Account::of(file.uid(), file.gid()).unwrap();
        assert_eq!(
            chosen("kafka", &[directory.path().to_owned()]),
            format!("{user}:{group}")
        );
    }
}
