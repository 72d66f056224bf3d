//! The account under which a node runs.

use std::ffi::CString;

use anyhow::Context;
use kraft_bridge_files::user::User;
use nix::unistd;
use serde::{Deserialize, Serialize};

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

    /// Returns the ids on this host; `None` if it lacks the user or the group.
    pub(super) fn find(&self) -> anyhow::Result<Option<User>> {
        let found = unistd::User::from_name(&self.user)?.zip(unistd::Group::from_name(&self.group)?);
        let Some((user, group)) = found else {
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
