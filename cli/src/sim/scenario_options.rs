//! The options of a scenario, from the list in `clusters`.

use std::sync::LazyLock;

use clap::{Arg, ArgAction, ArgMatches, Args, Command, FromArgMatches};
use clusters::{OVERRIDES, OptionSpec, Scenario, ScenarioError, ValueKind, scenario_options};
use command::{
    duration::{SECOND, parse_ns},
    exit::{CommandError, CommandResult},
};

/// The options that most people need. They have a heading of their own, and `archipel play --help` lists no others.
const COMMON: [&str; 7] = ["seed", "system", "mutant", "no-faults", "actions", "nodes", "clients"];

/// The heading of the other options.
const ADVANCED: &str = "Override what the seed decides";

/// The given options with their values.
#[derive(Clone, Debug, Default)]
pub(crate) struct ScenarioOptions {
    values: Vec<(String, String)>,
}

impl ScenarioOptions {
    /// True if no option was given.
    pub(crate) const fn is_empty(&self) -> bool {
        self.values.is_empty()
    }

    /// True if the option was given.
    pub(crate) fn has(&self, name: &str) -> bool {
        self.values.iter().any(|(option, _)| option == name)
    }

    /// The value of an option as text.
    pub(super) fn value(&self, name: &str) -> Option<&str> {
        let found = self.values.iter().find(|(option, _)| option == name);
        found.map(|(_, value)| value.as_str())
    }

    /// True if `--mutant` was given without a name.
    pub(crate) fn lists_mutants(&self) -> bool {
        self.value("mutant") == Some("")
    }

    /// Returns the scenario for these options. The seed defaults to 0.
    pub(crate) fn scenario(&self) -> CommandResult<Scenario> {
        let mut scenario = Scenario::default();
        for (name, value) in &self.values {
            let set = in_syntax_of_scenario(name, value).and_then(|text| {
                scenario.set_option(name, &text).map_err(|malformed| malformed.to_string())
            });
            set.map_err(|malformed| {
                CommandError::usage(format!("--{name} {value}: {malformed}."))
            })?;
        }
        scenario.check().map_err(|malformed| mismatch(&malformed))?;
        // The targets can be checked only with a fixed seed or without faults. Otherwise the number of nodes varies
        // from seed to seed.
        if self.has("seed") || scenario.is_fault_free {
            scenario.check_action_targets().map_err(|malformed| mismatch(&malformed))?;
        }
        Ok(scenario)
    }

    /// Hides an option of a scenario from the help, unless it is a common one.
    pub(crate) fn hide_advanced(arg: Arg) -> Arg {
        if arg.get_help_heading() == Some(ADVANCED) { arg.hide(true) } else { arg }
    }
}

/// Converts an option's value to the syntax of scenarios and their links, in which a duration always has a unit.
fn in_syntax_of_scenario(name: &str, value: &str) -> Result<String, String> {
    let kind = OVERRIDES.iter().find(|option| option.name == name).map(|option| option.kind);
    if !matches!(kind, Some(ValueKind::Milliseconds | ValueKind::Microseconds)) {
        return Ok(value.to_owned());
    }
    // As in `archipel lab test`, a plain time limit is seconds.
    let ns = parse_ns(value, (name == "time-limit").then_some(SECOND))?;
    Ok(if ns.is_multiple_of(1_000) {
        format!("{}us", ns / 1_000)
    } else {
        format!("{}.{:03}us", ns / 1_000, ns % 1_000)
    })
}

fn mismatch(error: &ScenarioError) -> CommandError {
    CommandError::usage(format!("These options conflict: {error}."))
}

/// The arguments for an option: the option itself, its opposite if it is a switch, and its former name.
fn arguments(spec: OptionSpec) -> impl Iterator<Item = Arg> {
    let OptionSpec { name, former_name, placeholder, help } = spec;
    let heading = if COMMON.contains(&name) { "Scenario" } else { ADVANCED };
    let named = |name: &'static str| Arg::new(name).long(name).help_heading(heading);
    let switch = |name| named(name).action(ArgAction::Set).num_args(0).default_missing_value("");
    let option = match placeholder {
        // Without a name, all mutants are listed.
        Some(value) if name == "mutant" => {
            named(name).value_name(value).num_args(0..=1).default_missing_value("")
        }
        Some(value) if name == "nodes" => named(name).value_name(value).alias("node-count"),
        Some(value) => named(name).value_name(value),
        None => switch(name),
    };
    let opposite = opposite_of(name);
    // Clients are only scripted on request, so the opposite of `--scripted-clients` has no effect and is not mentioned.
    let option = match opposite {
        Some(opposite) if name != "scripted-clients" => {
            option.help(format!("{help}; the opposite is --{opposite}"))
        }
        _ => option.help(help),
    };
    let opposite = opposite.map(|opposite| switch(opposite).hide(true).conflicts_with(name));
    let former = former_name.map(|former| named(former).hide(true).conflicts_with(name));
    [Some(option), opposite, former].into_iter().flatten()
}

/// The name of the option that turns a switch off.
fn opposite_of(name: &str) -> Option<&'static str> {
    static OPPOSITES: LazyLock<Vec<String>> = LazyLock::new(|| {
        let switches = OVERRIDES.iter().filter(|option| option.kind == ValueKind::Switch);
        switches.map(|option| format!("no-{}", option.name)).collect()
    });
    OPPOSITES.iter().map(String::as_str).find(|opposite| opposite.strip_prefix("no-") == Some(name))
}

impl Args for ScenarioOptions {
    fn augment_args(command: Command) -> Command {
        command.args(scenario_options().flat_map(arguments))
    }

    fn augment_args_for_update(command: Command) -> Command {
        Self::augment_args(command)
    }
}

impl FromArgMatches for ScenarioOptions {
    fn from_arg_matches(matches: &ArgMatches) -> Result<Self, clap::Error> {
        let mut options = Self::default();
        options.update_from_arg_matches(matches)?;
        Ok(options)
    }

    fn update_from_arg_matches(&mut self, matches: &ArgMatches) -> Result<(), clap::Error> {
        self.values = scenario_options()
            .flat_map(|spec| [Some(spec.name), opposite_of(spec.name), spec.former_name])
            .flatten()
            .filter_map(|name| Some((name.to_owned(), matches.get_one::<String>(name)?.clone())))
            .collect();
        Ok(())
    }
}
