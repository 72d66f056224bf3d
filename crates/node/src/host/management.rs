//! Finds signs of configuration management, whose next run could undo the changes to a host.

use std::fs;
use std::path::Path;

use super::systemctl::Properties;

/// A tool that manages hosts.
struct Tool {
    name: &'static str,
    /// The files of its agent.
    paths: &'static [&'static str],
    /// The phrases in the headers of its files, in lower case.
    phrases: &'static [&'static str],
    /// The files that exist while its agent is disabled.
    locks: &'static [&'static str],
}

const TOOLS: [Tool; 5] = [
    Tool {
        name: "Ansible",
        paths: &[],
        phrases: &["ansible managed", "by ansible"],
        locks: &[],
    },
    Tool {
        name: "CFEngine",
        paths: &["/var/cfengine/inputs"],
        phrases: &["managed by cfengine"],
        locks: &[],
    },
    Tool {
        name: "Chef",
        paths: &["/etc/chef/client.rb", "/etc/cinc/client.rb"],
        phrases: &["by chef"],
        locks: &[],
    },
    Tool {
        name: "Puppet",
        paths: &["/etc/puppetlabs/puppet/puppet.conf", "/etc/puppet/puppet.conf"],
        phrases: &["by puppet"],
        locks: &[
            "/opt/puppetlabs/puppet/cache/state/agent_disabled.lock",
            "/var/cache/puppet/state/agent_disabled.lock",
            "/var/lib/puppet/state/agent_disabled.lock",
        ],
    },
    Tool {
        name: "Salt",
        paths: &["/etc/salt/minion"],
        phrases: &["managed by salt"],
        locks: &[],
    },
];

/// Returns the tools that have an agent on this host, or a header in a unit or in `config`, and are not disabled.
pub(super) fn tools(unit: &Properties, config: &[u8]) -> Vec<String> {
    let mut text = String::from_iter(unit.files().flat_map(fs::read_to_string));
    text += &String::from_utf8_lossy(config);
    find(&text, |path| Path::new(path).exists())
}

fn find(text: &str, exists: impl Fn(&str) -> bool) -> Vec<String> {
    let text = text.to_lowercase();
    let is_active = |tool: &&Tool| {
        let has_sign = tool.paths.iter().any(|path| exists(path))
            || tool.phrases.iter().any(|phrase| text.contains(phrase));
        has_sign && !tool.locks.iter().any(|path| exists(path))
    };
    TOOLS
        .iter()
        .filter(is_active)
        .map(|tool| tool.name.to_owned())
        .collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn agent_or_header_names_a_tool_unless_it_is_disabled() {
        let header = "# This file is managed by Puppet.";

        assert_eq!(
            find(header, |path| path == "/etc/salt/minion"),
            ["Puppet", "Salt"]
        );
        assert_eq!(find("# Maintained by Ansible", |_| false), ["Ansible"]);
        assert_eq!(
            find(header, |path| path.ends_with("agent_disabled.lock")),
            [""; 0]
        );
    }
}
