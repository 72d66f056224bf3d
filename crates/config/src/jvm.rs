//! The JVM system properties in `KAFKA_OPTS`, the environment variable that Kafka's scripts pass to the JVM.

/// Returns the value of `-Dname=value` in `KAFKA_OPTS`. As in the JVM, the last occurrence applies.
pub fn system_property(name: &str) -> Option<String> {
    let (options, prefix) = (crate::view::variable("KAFKA_OPTS")?, format!("-D{name}="));
    let mut options = options.split_whitespace().rev();
    options.find_map(|option| option.strip_prefix(&prefix).map(str::to_owned))
}
