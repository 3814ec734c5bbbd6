//! Writes a scenario as the options of a command, and parses them.

use std::{fmt, str::FromStr};

use super::{
    OVERRIDES, Override, Scenario, SystemKind, ValueKind, find_mutant, find_override,
    names::{fault_name, format_action, parse_actions, parse_fault},
    value::{parse_number, parse_switch},
};

/// An option of a scenario, for command lines and their help.
#[derive(Clone, Copy, Debug)]
pub struct OptionSpec {
    /// Its name, without the dashes.
    pub name: &'static str,
    /// The option's name in earlier versions. Under that name, it always takes a value.
    pub former_name: Option<&'static str>,
    /// The placeholder for its value. A switch has none.
    pub placeholder: Option<&'static str>,
    /// The option's help text.
    pub help: &'static str,
}

/// The options that are not in [`OVERRIDES`]: name, former name, placeholder, help.
const OTHER_OPTIONS: [(&str, Option<&str>, Option<&str>, &str); 10] = [
    ("seed", None, Some("SEED"), "The seed, which decides all random choices of one run"),
    (
        "system",
        None,
        Some("NAME"),
        "The simulated system: kv (key/value store, the default), queue (work queue), redis (Redis-compatible store), \
         chat, shop+bank (both services in one cluster; also `shop` or `bank`), dht (DHT) or dynamo (leaderless store)",
    ),
    (
        "mutant",
        None,
        Some("NAME"),
        "Put a known bug into Raft or the queue, such as b16 or q01; without a name, all are listed",
    ),
    (
        "no-faults",
        Some("calm"),
        None,
        "Inject no random faults, and use a small cluster that is slow enough to watch",
    ),
    (
        "actions",
        Some("deeds"),
        Some("MS:ACTION:TARGET,..."),
        "Faults and requests at fixed times: 2500:power-cut:1,3000:cut:2-3. `archipel docs play` lists them",
    ),
    (
        "event-seed",
        Some("chances"),
        Some("SEED"),
        "Draw random events from this seed, and only the settings from --seed",
    ),
    (
        "weights",
        None,
        Some("FAULT=N,..."),
        "How often each kind of fault is drawn, relative to the others: partition=3,pause=1",
    ),
    ("without", None, Some("FAULT,..."), "Inject no faults of these kinds"),
    (
        "skip-faults",
        Some("skip-mishaps"),
        Some("N,..."),
        "Do not inject these random faults; the trace shows their numbers",
    ),
    ("max-faults", Some("mishaps-max"), Some("N"), "Inject only the first N random faults"),
];

/// All options of a scenario.
pub fn scenario_options() -> impl Iterator<Item = OptionSpec> {
    let others = OTHER_OPTIONS.map(|(name, former_name, placeholder, help)| OptionSpec {
        name,
        former_name,
        placeholder,
        help,
    });
    let overrides = OVERRIDES.iter().map(|&Override { name, former_name, kind, help, .. }| {
        OptionSpec { name, former_name, placeholder: kind.placeholder(), help }
    });
    others.into_iter().chain(overrides)
}

/// Why a text is not a valid scenario.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ScenarioError(String);

impl ScenarioError {
    pub(crate) fn new(why: impl Into<String>) -> Self {
        Self(why.into())
    }
}

impl fmt::Display for ScenarioError {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.write_str(&self.0)
    }
}

impl std::error::Error for ScenarioError {}

impl fmt::Display for Scenario {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        if self.system != SystemKind::default() {
            write!(formatter, "--system {} ", self.system)?;
        }
        write!(formatter, "--seed {}", self.seed)?;
        if let Some(mutant) = self.mutant {
            write!(formatter, " --mutant {}", mutant.name)?;
        }
        if self.is_fault_free {
            formatter.write_str(" --no-faults")?;
        }
        if let Some(event_seed) = self.event_seed {
            write!(formatter, " --event-seed {event_seed}")?;
        }
        for Override { name, kind, .. } in OVERRIDES {
            match (self.overrides.get(name), kind) {
                (None, _) => {}
                (Some(0), ValueKind::Switch) => write!(formatter, " --no-{name}")?,
                (Some(_), ValueKind::Switch) => write!(formatter, " --{name}")?,
                (Some(value), _) => write!(formatter, " --{name} {}", kind.format(*value))?,
            }
        }
        let weights = self
            .fault_weights
            .iter()
            .map(|(fault, weight)| format!("{}={weight}", fault_name(*fault)));
        write_list(formatter, "weights", weights)?;
        write_list(
            formatter,
            "without",
            self.skipped_faults.kinds.iter().map(|fault| fault_name(*fault).to_owned()),
        )?;
        write_list(
            formatter,
            "skip-faults",
            self.skipped_faults.numbers.iter().map(ToString::to_string),
        )?;
        write_list(
            formatter,
            "max-faults",
            self.skipped_faults.after.iter().map(ToString::to_string),
        )?;
        write_list(formatter, "actions", self.actions.iter().map(format_action))
    }
}

fn write_list(
    formatter: &mut fmt::Formatter<'_>,
    name: &str,
    items: impl Iterator<Item = String>,
) -> fmt::Result {
    let items: Vec<String> = items.collect();
    if items.is_empty() { Ok(()) } else { write!(formatter, " --{name} {}", items.join(",")) }
}

impl FromStr for Scenario {
    type Err = ScenarioError;

    fn from_str(text: &str) -> Result<Self, ScenarioError> {
        let mut scenario = Self::default();
        let mut args = text.split_whitespace().peekable();
        let mut has_seed = false;
        while let Some(arg) = args.next() {
            let name = arg.strip_prefix("--");
            let name = name.ok_or_else(|| ScenarioError(format!("`{arg}` is not an option")))?;
            let value = args.next_if(|value| !value.starts_with("--")).unwrap_or_default();
            scenario.set_option(name, value)?;
            has_seed |= name == "seed";
        }
        if !has_seed {
            return Err(ScenarioError("--seed is missing".into()));
        }
        scenario.check()?;
        scenario.check_action_targets().map(|()| scenario)
    }
}

impl Scenario {
    /// Sets an option, given its name or its former name without dashes. The value of a switch is empty.
    ///
    /// # Errors
    /// If there is no such option, or the value is invalid.
    pub fn set_option(&mut self, name: &str, value: &str) -> Result<(), ScenarioError> {
        let is_named = |spec: &OptionSpec| spec.name == name || spec.former_name == Some(name);
        let Some(spec) = scenario_options().find(is_named) else {
            return self.turn_off(name, value);
        };
        if value.is_empty() && spec.placeholder.is_some() {
            return Err(ScenarioError(format!("--{name} needs a value")));
        }
        match spec.name {
            "system" => self.system = value.parse()?,
            "mutant" => self.mutant = Some(find_mutant(value)?),
            "seed" => self.seed = parse_number(value)?,
            "event-seed" => self.event_seed = Some(parse_number(value)?),
            "no-faults" => self.is_fault_free = parse_switch(value)?,
            "actions" => {
                for action in value.split(',') {
                    self.actions.extend(parse_actions(action)?);
                }
            }
            "max-faults" => self.skipped_faults.after = Some(parse_number(value)?),
            "without" => {
                for kind in value.split(',') {
                    self.skipped_faults.kinds.insert(parse_fault(kind)?);
                }
            }
            "skip-faults" => {
                for number in value.split(',') {
                    self.skipped_faults.numbers.insert(parse_number(number)?);
                }
            }
            "weights" => {
                for pair in value.split(',') {
                    let (kind, weight) = pair.split_once('=').ok_or_else(|| {
                        ScenarioError(format!("`{pair}` is not a weight: try `pause=3`"))
                    })?;
                    self.fault_weights.insert(parse_fault(kind)?, parse_number(weight)?);
                }
            }
            _ => self.set_number(find_override(spec.name), name, value)?,
        }
        Ok(())
    }

    /// Sets a numeric setting. `name` is the option name that the user gave.
    fn set_number(
        &mut self,
        option: &Override,
        name: &str,
        value: &str,
    ) -> Result<(), ScenarioError> {
        let Override { kind, least, .. } = *option;
        let value = if name == option.name { kind.parse(value) } else { kind.parse_former(value) }?;
        if value < least {
            return Err(ScenarioError(format!("--{name} must be at least {}", kind.format(least))));
        }
        self.overrides.insert(option.name, value);
        Ok(())
    }

    /// Handles a negated switch, such as `no-fifo`.
    fn turn_off(&mut self, name: &str, value: &str) -> Result<(), ScenarioError> {
        let is_opposite = |option: &&Override| {
            option.kind == ValueKind::Switch && name.strip_prefix("no-") == Some(option.name)
        };
        let option = OVERRIDES.iter().find(is_opposite);
        let option = option.ok_or_else(|| ScenarioError(format!("there is no option --{name}")))?;
        self.overrides.insert(option.name, u64::from(!parse_switch(value)?));
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::{Scenario, SystemKind, scenario_options};

    #[test]
    fn a_scenario_is_read_back_from_its_text() {
        let text = "--seed 17 --event-seed 4 --nodes 3 --time-limit 2s --clients 2 --no-fifo \
                    --weights power-cut-node=3,pause=0 --without pause,partition --skip-faults 3,7 --max-faults 9";
        let scenario: Scenario = text.parse().expect("a scenario");
        assert_eq!(scenario.to_string(), text);
        assert_eq!(scenario.settings().fault_weights.crash, 3);
        let text = "--seed 17 --no-faults --nodes 5 --actions 2500:power-cut:1,2500.125:cut:2-3";
        let scenario: Scenario = text.parse().expect("a scenario");
        assert_eq!((scenario.to_string().as_str(), scenario.settings().actions.len()), (text, 2));
        let text = "--system queue --seed 17 --nodes 3";
        let scenario: Scenario = text.parse().expect("a scenario");
        assert_eq!((scenario.to_string().as_str(), scenario.system), (text, SystemKind::Queue));
        let text = "--system queue --seed 17 --mutant q01 --no-faults";
        let scenario: Scenario = text.parse().expect("a scenario");
        assert_eq!(scenario.to_string(), text);
        assert_eq!(scenario.mutant.map(|mutant| mutant.name), Some("q01"));
    }

    #[test]
    fn an_error_says_what_is_wrong() {
        let error_of = |text: &str| text.parse::<Scenario>().expect_err("an error").to_string();
        assert_eq!(error_of("--nodes 3"), "--seed is missing");
        assert_eq!(error_of("--seed 1 --nodes 0"), "--nodes must be at least 1");
        assert_eq!(error_of("--seed 1 --nodes"), "--nodes needs a value");
        assert_eq!(error_of("--seed 1 --knots 3"), "there is no option --knots");
        assert_eq!(error_of("--seed 1 --think-time 0"), "--think-time must be at least 1ms");
        assert_eq!(error_of("--seed 1 --no-keys"), "there is no option --no-keys");
        assert_eq!(
            error_of("--seed 1 --no-faults --nodes 3 --spares 1 --actions 5:cut:1-5"),
            "`5:cut:1-5` names node 5, but the nodes are 1 to 4"
        );
        assert_eq!(error_of("--seed one"), "`one` is not a whole number");
        assert_eq!(error_of("--seed 1 --colour red"), "there is no option --colour");
        assert!(error_of("--seed 1 --actions 5:jump:1").starts_with("`5:jump:1` is not an action"));
        assert_eq!(
            error_of("--seed 1 --system dns"),
            "`dns` is not a system; choose from: kv, queue, redis, chat, dht, shop+bank, dynamo"
        );
        assert_eq!(
            error_of("--seed 1 --system queue --mutant q00"),
            "`q00` is not a mutant: `archipel sim --mutant` lists them"
        );
        assert_eq!(
            error_of("--mutant b16 --seed 1 --system dht"),
            "the mutant b16 is a bug of Raft, which dht does not use: try kv"
        );
        assert_eq!(
            error_of("--mutant q01 --seed 1 --system chat"),
            "the mutant q01 is a bug of the queue: use --system queue"
        );
        assert!(
            error_of("--actions 5:torn-write:1 --system dht --seed 1")
                .starts_with("the DHT does not support `torn-write`")
        );
        assert!(
            error_of("--seed 1 --without quake")
                .starts_with("`quake` is not a kind of fault; choose from:")
        );
    }

    #[test]
    fn option_names_are_unique() {
        let names = scenario_options().flat_map(|spec| [Some(spec.name), spec.former_name]);
        let mut names: Vec<&str> = names.flatten().collect();
        let count = names.len();
        names.sort_unstable();
        names.dedup();
        assert_eq!(names.len(), count);
    }
}
