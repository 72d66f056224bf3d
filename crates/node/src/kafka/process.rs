//! A node's process, parsed from the texts of `/proc/PID`. Hosts and containers differ only in how they read those.
//!
//! Source: proc_pid_cmdline(5), proc_pid_environ(5) and proc_pid_status(5).

use std::path::PathBuf;

use kraft_bridge_files::user::User;

use super::encode;
use super::variables::Variables;

/// The options that precede the class path.
const CLASS_PATH_OPTIONS: [&str; 2] = ["-cp", "-classpath"];

/// A process with the arguments of Apache Kafka or of `kraft-bridge serve`. It can contain secrets.
#[derive(Clone, PartialEq, Eq, derive_more::Debug)]
#[debug("{config:?}")]
pub struct KafkaProcess {
    /// Its first argument. A start script or a supervisor can have the same further ones as the node.
    pub program: String,
    /// The arguments between the program and Kafka's main class, without the class path; `None` for kraft-bridge.
    pub options: Option<Vec<String>>,
    /// The class path in its arguments, or else in its variables.
    pub class_path: String,
    /// The configuration file as the arguments name it.
    pub config: PathBuf,
    /// The keys and values of `--override`, in order. The last value of a key applies.
    pub overrides: Vec<(String, String)>,
    /// Its environment.
    pub variables: Variables,
}

impl KafkaProcess {
    /// Parses the files `cmdline` and `environ`. Returns `None` if the arguments are not those of a node.
    pub fn parse(cmdline: &str, environ: &str) -> Option<KafkaProcess> {
        let arguments = Vec::from_iter(cmdline.split_terminator('\0'));
        let (program, arguments) = arguments.split_first()?;
        let variables = environ.split('\0').filter_map(|entry| entry.split_once('='));
        let mut process = KafkaProcess {
            program: (*program).to_owned(),
            options: None,
            class_path: String::new(),
            config: PathBuf::new(),
            overrides: Vec::new(),
            variables: variables
                .map(|(name, value)| (name.to_owned(), value.to_owned()))
                .collect(),
        };
        if program.contains("kraft-bridge") && arguments.contains(&"serve") {
            let mut rest = arguments.iter().copied();
            let option = rest.find(|argument| argument.starts_with("--config"))?;
            process.config = option.strip_prefix("--config=").or_else(|| rest.next())?.into();
            return Some(process);
        }
        let main = arguments.iter().position(|argument| is_main_class(argument))?;
        let (config, rest) = arguments[main + 1..].split_first()?;
        let mut options = Vec::from_iter(arguments[..main].iter().map(|option| (*option).to_owned()));
        let index = options
            .windows(2)
            .position(|pair| CLASS_PATH_OPTIONS.contains(&pair[0].as_str()));
        let class_path = index.and_then(|index| options.drain(index..index + 2).next_back());
        process.class_path = class_path
            .or(process.variables.get("CLASSPATH").cloned())
            .unwrap_or_default();
        process.options = Some(options);
        process.config = config.into();
        process.overrides = overrides(rest);
        Some(process)
    }

    /// Returns true if it is a JVM.
    pub fn is_java(&self) -> bool {
        is_java(&self.program)
    }

    /// Returns the JVM's options from its variables and its arguments. A later one takes precedence.
    pub fn effective_options(&self) -> Vec<String> {
        let variable = |name| {
            self.variables
                .get(name)
                .map_or("", String::as_str)
                .split_whitespace()
        };
        let options = variable("JAVA_TOOL_OPTIONS")
            .chain(variable("JDK_JAVA_OPTIONS"))
            .chain(self.options.iter().flatten().map(String::as_str))
            .chain(variable("_JAVA_OPTIONS"));
        options
            .filter(|option| option.starts_with('-'))
            .map(str::to_owned)
            .collect()
    }
}

/// Returns true if the first argument in `cmdline` is Java or kraft-bridge, and not a script that starts them.
pub fn is_program(cmdline: &str) -> bool {
    is_java(cmdline) || program_name(cmdline).starts_with("kraft-bridge")
}

/// Returns true if the first argument in `cmdline` is Java.
pub fn is_java(cmdline: &str) -> bool {
    program_name(cmdline) == "java"
}

/// Returns true for `kafka.Kafka` and for vendors' wrappers, such as `io.confluent.support.metrics.SupportedKafka`.
pub fn is_main_class(argument: &str) -> bool {
    let is_name = argument
        .chars()
        .all(|char| char == '.' || char.is_ascii_alphanumeric());
    is_name && argument.contains('.') && argument.ends_with("Kafka")
}

/// Returns the real user in the file `status`, which a set-user-id program does not change.
pub fn user(status: &str) -> Option<User> {
    let ids = |name| {
        Some(
            field(status, name)?
                .split_whitespace()
                .flat_map(str::parse::<u32>),
        )
    };
    Some(User {
        uid: ids("Uid:")?.next()?,
        gid: ids("Gid:")?.next()?,
        groups: ids("Groups:").into_iter().flatten().collect(),
    })
}

/// Returns the rest of the line that starts with `name` in a file such as `status`.
pub fn field<'a>(text: &'a str, name: &str) -> Option<&'a str> {
    text.lines()
        .find_map(|line| Some(line.strip_prefix(name)?.trim()))
}

/// Returns a configuration file, followed by the values of `--override`.
pub fn with_overrides(mut config: Vec<u8>, overrides: &[(String, String)]) -> Vec<u8> {
    if !overrides.is_empty() {
        let lines = encode(&overrides.iter().cloned().collect());
        config.extend(format!("\n\n# From --override.\n{lines}").bytes());
    }
    config
}

fn program_name(cmdline: &str) -> &str {
    let path = cmdline.split('\0').next().unwrap_or_default();
    path.rsplit('/').next().unwrap_or_default()
}

/// Kafka has no other option with a value, and accepts abbreviations of `--override`.
fn overrides(arguments: &[&str]) -> Vec<(String, String)> {
    let settings = arguments
        .iter()
        .filter_map(|argument| match argument.strip_prefix('-') {
            Some(option) => Some(option.split_once('=')?.1),
            None => Some(*argument),
        });
    let pairs = settings.map(|setting| setting.split_once('=').unwrap_or((setting, "")));
    pairs.map(|(key, value)| (key.into(), value.into())).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn parse(line: &str) -> Option<KafkaProcess> {
        KafkaProcess::parse(
            &line.replace(' ', "\0"),
            "CLASSPATH=/inherited\0_JAVA_OPTIONS=-Xmx1G\0",
        )
    }

    #[test]
    fn command_lines_yield_the_file_and_overrides() {
        for (line, expected) in [
            (
                "java -Dx=a.Kafka -cp /opt/a.Kafka kafka.Kafka f",
                r#"Some(("f", []))"#,
            ),
            (
                "java io.vendor.SupportedKafka f --override a=b=c --override=d=e -over g",
                r#"Some(("f", [("a", "b=c"), ("d", "e"), ("g", "")]))"#,
            ),
            ("/bin/kraft-bridge serve --config f", r#"Some(("f", []))"#),
            ("kraft-bridge serve --config=f", r#"Some(("f", []))"#),
            ("kraft-bridge format --config f", "None"),
            ("pgrep -f kafka.Kafka", "None"),
        ] {
            let parsed = parse(line).map(|process| (process.config, process.overrides));
            assert_eq!(format!("{parsed:?}"), expected);
        }
    }

    #[test]
    fn class_path_is_not_among_the_options() {
        let process = parse("/bin/java -Xmx2G -cp /a.jar -Da=b kafka.Kafka f").unwrap();
        assert!(process.is_java() && process.class_path == "/a.jar");
        assert_eq!(process.effective_options(), ["-Xmx2G", "-Da=b", "-Xmx1G"]);

        let wrapper = parse("tini java kafka.Kafka f").unwrap();
        assert!(!wrapper.is_java() && wrapper.class_path == "/inherited");
    }

    #[test]
    fn user_has_the_real_ids() {
        let expected = User {
            uid: 1001,
            gid: 7,
            groups: vec![4, 5],
        };
        assert_eq!(
            user("Uid:\t1001\t0\t0\t0\nGid:\t7\t0\t0\t0\nGroups:\t4 5 \n"),
            Some(expected)
        );
    }
}
