//! The part of a broker's process that a controller on another host gets without an operator override.

use itertools::Itertools;

use super::environment::{self, is_for_controller};
use super::model::{Broker, Unit};
use crate::kafka::Settings;
use crate::kafka::allowed::{is_plain_option, is_reserved_variable};
use crate::kafka::references::{ValueSource, references};
use crate::kafka::variables::joined_options;

/// The variables that only select a locale or a time zone.
const LOCALE_VARIABLES: [&str; 3] = ["LANG", "LC_ALL", "TZ"];

/// A broker's process without its code, and the names of the parts that were removed.
pub struct Restricted {
    /// The process, with only the allowed options and variables.
    pub broker: Broker,
    /// The agents, options and variables that a controller can run without.
    pub omitted: Vec<String>,
    /// The variables that the controller's configuration refers to, but that can also change which code runs.
    pub required: Vec<String>,
}

impl Broker {
    /// Returns the process as the template of a controller that has these `settings` on another host.
    pub fn restricted(&self, settings: &Settings) -> Restricted {
        let all = environment::of_broker(self);
        let referenced = references(settings).filter_map(|(_, source)| match source {
            ValueSource::Variable(name) => Some(name),
            ValueSource::Property(..) | ValueSource::File(_) => None,
        });
        let (required, mut names): (Vec<_>, Vec<_>) = referenced.partition(|name| is_reserved_variable(name));
        names.extend(LOCALE_VARIABLES);
        let mut variables = all.clone();
        variables.retain(|name, _| names.contains(&name.as_str()));

        let mut omitted = Vec::new();
        if all.contains_key("JMX_PORT") {
            omitted.push("JMX_PORT".to_owned());
        }
        for (name, value) in environment::option_variables(&all) {
            let (plain, other): (Vec<_>, Vec<_>) = joined_options(value.split_whitespace())
                .into_iter()
                .partition(|option| is_plain_option(option));
            if !plain.is_empty() {
                variables.insert(name.to_owned(), plain.join(" "));
            }
            let lost = other.iter().filter(|option| is_for_controller(option));
            // A value can be a secret.
            let lost_names = lost.filter_map(|option| option.split('=').next());
            omitted.extend(lost_names.map(str::to_owned));
        }
        let broker = Broker {
            account: self.account.clone(),
            options: environment::options(&variables).map(str::to_owned).collect(),
            variables,
            launcher: self.launcher.clone(),
            runtime: self.runtime.clone(),
            start_script: self.start_script.clone(),
            file_limit: self.file_limit,
            unit: Unit {
                sandbox: self.unit.sandbox.clone(),
                ..Unit::default()
            },
            ..Broker::default()
        };
        Restricted {
            broker,
            omitted: omitted.into_iter().unique().collect(),
            required: required.into_iter().unique().map(str::to_owned).collect(),
        }
    }
}
