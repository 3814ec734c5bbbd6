//! Writes a scenario as the options of a command, and parses them.

use std::{fmt, str::FromStr};

use sim::{Fault, ScheduledAction};

use super::{OVERRIDES, Scenario, SystemKind, find_mutant};

/// Options that are not plain numbers of the settings: name, placeholder for the value, help.
pub const LIST_OPTIONS: &[(&str, &str, &str)] = &[
    (
        "system",
        "NAME",
        "The simulated system: kv (the default), queue, store, chat, dht, market or dynamo",
    ),
    (
        "mutant",
        "NAME",
        "A known bug in the code of Raft or of the queue, such as b16 or q01; without a name, all are listed",
    ),
    (
        "calm",
        "0|1",
        "1: a cluster without random faults, slow enough to watch, as in `archipel play`",
    ),
    ("chances", "SEED", "Draw random events from this seed, and only the settings from --seed"),
    ("weights", "KIND=N,...", "How often each kind of fault is drawn, relative to the others"),
    ("without", "KIND,...", "Faults of these kinds are drawn but not injected"),
    ("skip-mishaps", "N,...", "These faults, counted from 1, are not injected"),
    ("mishaps-max", "N", "No further faults are injected after so many"),
    ("deeds", "MS:DEED,...", "Actions on the cluster and their times: 2500:stop:1,3000:cut:2-3"),
];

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
        if self.is_calm {
            formatter.write_str(" --calm 1")?;
        }
        if let Some(chances) = self.event_seed {
            write!(formatter, " --chances {chances}")?;
        }
        for option in OVERRIDES {
            if let Some(value) = self.overrides.get(option.name) {
                write!(formatter, " --{} {value}", option.name)?;
            }
        }
        let weights = self.fault_weights.iter().map(|(fault, weight)| format!("{fault}={weight}"));
        write_list(formatter, "weights", weights)?;
        write_list(
            formatter,
            "without",
            self.skipped_faults.kinds.iter().map(ToString::to_string),
        )?;
        write_list(
            formatter,
            "skip-mishaps",
            self.skipped_faults.numbers.iter().map(ToString::to_string),
        )?;
        write_list(
            formatter,
            "mishaps-max",
            self.skipped_faults.after.iter().map(ToString::to_string),
        )?;
        write_list(formatter, "deeds", self.actions.iter().map(ToString::to_string))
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
        let mut args = text.split_whitespace();
        let mut has_seed = false;
        while let Some(arg) = args.next() {
            let name = arg.strip_prefix("--");
            let name = name.ok_or_else(|| ScenarioError(format!("`{arg}` is not an option")))?;
            let value = args.next();
            let value = value.ok_or_else(|| ScenarioError(format!("{arg} needs a value")))?;
            scenario.set_option(name, value)?;
            has_seed |= name == "seed";
        }
        if !has_seed {
            return Err(ScenarioError("there is no --seed".into()));
        }
        scenario.check().map(|()| scenario)
    }
}

impl Scenario {
    /// Sets the option `name`, which has no dashes.
    ///
    /// # Errors
    /// If there is no such option, or the value is invalid.
    pub fn set_option(&mut self, name: &str, value: &str) -> Result<(), ScenarioError> {
        match name {
            "system" => self.system = value.parse()?,
            "mutant" => self.mutant = Some(find_mutant(value)?),
            "seed" => self.seed = parse_number(value)?,
            "chances" => self.event_seed = Some(parse_number(value)?),
            "calm" => self.is_calm = parse_number(value)? > 0,
            "deeds" => {
                for action in value.split(',') {
                    self.actions.push(parse_action(action)?);
                }
            }
            "mishaps-max" => self.skipped_faults.after = Some(parse_number(value)?),
            "without" => {
                for kind in value.split(',') {
                    self.skipped_faults.kinds.insert(parse_fault(kind)?);
                }
            }
            "skip-mishaps" => {
                for number in value.split(',') {
                    self.skipped_faults.numbers.insert(parse_number(number)?);
                }
            }
            "weights" => {
                for pair in value.split(',') {
                    let (kind, weight) = pair.split_once('=').ok_or_else(|| {
                        ScenarioError(format!("`{pair}` is not a weight: try `crash=3`"))
                    })?;
                    self.fault_weights.insert(parse_fault(kind)?, parse_number(weight)?);
                }
            }
            _ => self.set_number(name, value)?,
        }
        Ok(())
    }

    fn set_number(&mut self, name: &str, value: &str) -> Result<(), ScenarioError> {
        let option = OVERRIDES.iter().find(|option| option.name == name);
        let option = option.ok_or_else(|| ScenarioError(format!("there is no option --{name}")))?;
        let value = parse_number(value)?;
        if value < option.least {
            return Err(ScenarioError(format!("--{name} must be at least {}", option.least)));
        }
        self.overrides.insert(option.name, value);
        Ok(())
    }
}

fn parse_number(text: &str) -> Result<u64, ScenarioError> {
    text.parse().map_err(|_| ScenarioError(format!("`{text}` is not a whole number")))
}

fn parse_action(text: &str) -> Result<ScheduledAction, ScenarioError> {
    text.parse().map_err(|unknown: sim::UnknownAction| ScenarioError(unknown.to_string()))
}

fn parse_fault(name: &str) -> Result<Fault, ScenarioError> {
    name.parse().map_err(|unknown: sim::UnknownFault| ScenarioError(unknown.to_string()))
}

#[cfg(test)]
mod tests {
    use super::{LIST_OPTIONS, Scenario, SystemKind};
    use crate::OVERRIDES;

    #[test]
    fn a_scenario_is_read_back_from_its_text() {
        let text = "--seed 17 --chances 4 --nodes 3 --chaos-ms 2000 --clients 2 --keeps-order 0 \
                    --weights crash=3,pause=0 --without pause,split --skip-mishaps 3,7 --mishaps-max 9";
        let scenario: Scenario = text.parse().expect("a scenario");
        assert_eq!(scenario.to_string(), text);
        assert_eq!(scenario.settings().fault_weights.crash, 3);
        let text = "--seed 17 --calm 1 --nodes 5 --deeds 2500:stop:1,2500.125:cut:2-3";
        let scenario: Scenario = text.parse().expect("a scenario");
        assert_eq!((scenario.to_string().as_str(), scenario.settings().actions.len()), (text, 2));
        let text = "--system queue --seed 17 --nodes 3";
        let scenario: Scenario = text.parse().expect("a scenario");
        assert_eq!((scenario.to_string().as_str(), scenario.system), (text, SystemKind::Queue));
        let text = "--system queue --seed 17 --mutant q01 --calm 1";
        let scenario: Scenario = text.parse().expect("a scenario");
        assert_eq!(scenario.to_string(), text);
        assert_eq!(scenario.mutant.map(|mutant| mutant.name), Some("q01"));
    }

    #[test]
    fn an_error_says_what_is_wrong() {
        let error_of = |text: &str| text.parse::<Scenario>().expect_err("an error").to_string();
        assert_eq!(error_of("--nodes 3"), "there is no --seed");
        assert_eq!(error_of("--seed 1 --nodes 0"), "--nodes must be at least 1");
        assert_eq!(error_of("--seed 1 --nodes"), "--nodes needs a value");
        assert_eq!(error_of("--seed 1 --knots 3"), "there is no option --knots");
        assert_eq!(error_of("--seed one"), "`one` is not a whole number");
        assert_eq!(error_of("--seed 1 --colour red"), "there is no option --colour");
        assert!(error_of("--seed 1 --deeds 5:jump:1").starts_with("`5:jump:1` is not an action"));
        assert_eq!(
            error_of("--seed 1 --system dns"),
            "`dns` is not a system; there are: kv, queue, store, chat, dht, market, dynamo"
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
            error_of("--deeds 5:tear:1 --system dht --seed 1")
                .starts_with("the hash table does not support `tear`")
        );
        assert!(
            error_of("--seed 1 --without quake")
                .starts_with("`quake` is not a kind of fault; there are:")
        );
    }

    #[test]
    fn option_names_are_unique() {
        let names =
            OVERRIDES.iter().map(|each| each.name).chain(LIST_OPTIONS.iter().map(|list| list.0));
        let mut names: Vec<&str> = names.collect();
        let count = names.len();
        names.sort_unstable();
        names.dedup();
        assert_eq!(names.len(), count);
    }
}
