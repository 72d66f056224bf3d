//! The command line of a node.

/// Returns the configuration file and the overrides in the command line of Kafka or of `kraft-bridge serve`.
pub fn parse<'a>(arguments: &[&'a str]) -> Option<(&'a str, Vec<(String, String)>)> {
    if arguments.first()?.contains("kraft-bridge") && arguments.contains(&"serve") {
        let mut rest = arguments.iter().copied();
        let option = rest.find(|argument| argument.starts_with("--config"))?;
        let file = option.strip_prefix("--config=").or_else(|| rest.next())?;
        return Some((file, Vec::new()));
    }
    let main = arguments.iter().position(|argument| is_main_class(argument))?;
    let (file, options) = arguments[main + 1..].split_first()?;
    // Kafka has no other option with a value, and accepts abbreviations of this one.
    let settings = options
        .iter()
        .filter_map(|option| match option.strip_prefix('-') {
            Some(option) => Some(option.split_once('=')?.1),
            None => Some(*option),
        });
    let pairs = settings.map(|setting| setting.split_once('=').unwrap_or((setting, "")));
    Some((
        file,
        pairs.map(|(key, value)| (key.into(), value.into())).collect(),
    ))
}

/// Returns true for `kafka.Kafka` and for vendors' wrappers, such as `io.confluent.support.metrics.SupportedKafka`.
pub fn is_main_class(argument: &str) -> bool {
    let is_name = argument.chars().all(|c| c == '.' || c.is_ascii_alphanumeric());
    is_name && argument.contains('.') && argument.ends_with("Kafka")
}

#[cfg(test)]
mod tests {
    use super::*;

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
            let arguments: Vec<&str> = line.split(' ').collect();
            assert_eq!(format!("{:?}", parse(&arguments)), expected);
        }
    }
}
