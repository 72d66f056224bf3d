//! Detects changes to the hosts' files.

use std::collections::BTreeSet;

use itertools::Itertools;

use super::cluster::Cluster;

/// Prints the owner, mode, link target and checksum of the configuration, the units and the releases, without logs.
const INSTALLED: &str = r"find /etc /opt /home /usr/local /usr/lib/systemd/system \
    \( -path /home/admin -o -name logs -o -name '*.log' \) -prune \
    -o -printf '%p %U:%G %M %l\n' -type f -exec cksum {} +";

/// Prints the entries of the directories for state and temporary files, except those of the JVM, sudo and Ansible.
const STATE: &str = "find /home/admin /root /run /tmp /var/lib /var/log /var/tmp -maxdepth 1 \
    ! -name 'hsperfdata_*' ! -name '*sudo*' ! -name .ansible";

/// Prefixes of the files that `useradd` writes.
const ACCOUNTS: [&str; 3] = ["/etc/passwd", "/etc/group", "/etc/.pwd.lock"];

/// Lines of a script's output, each with its host.
type Listing = BTreeSet<(String, String)>;

/// The files of all hosts at one time.
pub(super) struct Files {
    installed: Listing,
    state: Listing,
}

impl Files {
    /// Lists the files.
    pub(super) fn read(cluster: &Cluster) -> Files {
        Files {
            installed: list(cluster, INSTALLED),
            state: list(cluster, STATE),
        }
    }

    /// Asserts that no file was changed or left behind.
    #[track_caller]
    pub(super) fn assert_unchanged(&self, cluster: &Cluster) {
        assert_same(&self.installed, &list(cluster, INSTALLED), &[]);
        assert_same(&self.state, &list(cluster, STATE), &[]);
    }

    /// Asserts that the configuration, the units and the releases are as before, except for created accounts.
    #[track_caller]
    pub(super) fn assert_restored(&self, cluster: &Cluster) {
        assert_same(&self.installed, &list(cluster, INSTALLED), &ACCOUNTS);
    }
}

fn list(cluster: &Cluster, script: &str) -> Listing {
    let mut listing = Listing::new();
    for host in cluster.hosts.names() {
        let output = cluster.run(host, script);
        listing.extend(output.lines().map(|line| (host.to_owned(), line.to_owned())));
    }
    listing
}

#[track_caller]
fn assert_same(before: &Listing, after: &Listing, ignored: &[&str]) {
    let changes = before
        .symmetric_difference(after)
        .filter(|(_, line)| !ignored.iter().any(|path| line.contains(path)))
        .map(|entry @ (host, line)| {
            let sign = if after.contains(entry) { '+' } else { '-' };
            format!("{sign} {host}:{line}")
        })
        .join("\n");
    assert!(changes.is_empty(), "files have changed:\n{changes}");
}
