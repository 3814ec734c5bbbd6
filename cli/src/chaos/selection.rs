//! The option `--scenario`, which names built-in scenarios, faults, or the file's own scenarios.

use std::ffi::OsStr;

use ::chaos::{Config, Scenario, is_script_name};
use clap::builder::{PossibleValue, PossibleValuesParser, TypedValueParser};
use command::exit::{CommandError, CommandResult};

/// A scenario's name, and the names of the faults that it is about.
fn possible_value(scenario: &Scenario) -> PossibleValue {
    let faults: &[&str] = match scenario {
        Scenario::Failover => &["kill"],
        Scenario::LeaderCutOff => &["partition", "isolate"],
        Scenario::RestartAll => &["kill-all"],
        _ => &[],
    };
    PossibleValue::new(scenario.name().to_owned()).aliases(faults.iter().copied())
}

/// Accepts the built-in names, and any name that the file might define. The file is read later. The name of a fault
/// becomes the name of its scenario.
#[derive(Clone)]
pub(super) struct NameParser;

impl TypedValueParser for NameParser {
    type Value = String;

    fn parse_ref(
        &self,
        command: &clap::Command,
        argument: Option<&clap::Arg>,
        value: &OsStr,
    ) -> Result<String, clap::Error> {
        let is_called =
            |scenario: &Scenario| possible_value(scenario).matches(&value.to_string_lossy(), false);
        if let Some(scenario) = Scenario::BUILT_IN.into_iter().find(is_called) {
            return Ok(scenario.name().to_owned());
        }
        if let Some(name) = value.to_str().filter(|name| is_script_name(name)) {
            return Ok(name.to_owned());
        }
        PossibleValuesParser::new(Scenario::BUILT_IN.iter().map(possible_value))
            .parse_ref(command, argument, value)
    }

    fn possible_values(&self) -> Option<Box<dyn Iterator<Item = PossibleValue> + '_>> {
        Some(Box::new(Scenario::BUILT_IN.into_iter().map(|scenario| possible_value(&scenario))))
    }
}

/// Returns the scenarios with these names in the order in which they run, or the default scenarios if there is no name.
pub(super) fn choose(config: &Config, names: &[String]) -> CommandResult<Vec<Scenario>> {
    let mut scenarios = config.scenarios();
    if let Some(name) =
        names.iter().find(|name| scenarios.iter().all(|scenario| scenario.name() != *name))
    {
        let known: Vec<&str> = scenarios.iter().map(Scenario::name).collect();
        return Err(CommandError::usage(format!(
            "There is no scenario {name}, only {}.",
            known.join(", ")
        )));
    }

    if names.is_empty() {
        scenarios.retain(|scenario| scenario.is_default(config));
    } else {
        scenarios.retain(|scenario| names.iter().any(|name| name == scenario.name()));
    }
    Ok(scenarios)
}
