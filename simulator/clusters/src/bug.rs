//! [`Bug`]: a bug as a small file for people and programs. `simulator/regressions/README.md` explains the fields.
//!
//! ```text
//! What it was, in a sentence or a few.
//!
//! run: archipel sim --seed 17 --nodes 3
//! kind: safety
//! message: what clients saw of key1 is not linearizable:
//! found in: 39900a8
//! fixed: yes
//! needs: messages delayed, elections
//! ```
//! A line that begins with a space continues the line before it.

use std::{collections::BTreeMap, fmt};

use crate::{BugKind, FoundBug, Scenario, ScenarioError, former_counter_name};

/// The command that runs a scenario.
const COMMAND: &str = "archipel sim ";

/// The longest line, in characters.
const COLUMNS: usize = 110;

/// A bug that was found.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Bug {
    /// Explains the bug.
    pub description: String,
    /// The scenario that shows the bug, or showed it with the simulator of that time.
    pub scenario: Scenario,
    /// What the run found.
    pub found_bug: FoundBug,
    /// The short hash of the commit in which it was found.
    pub found_in_commit: String,
    /// True if the bug is fixed.
    pub is_fixed: bool,
    /// Names of counters that must be non-zero in a run that shows the bug. After a change to the simulator, the same
    /// seed produces a different run. These counters show whether that run still exercises the conditions of the bug.
    pub required_counters: Vec<String>,
}

impl Bug {
    /// Parses the text of a file.
    ///
    /// # Errors
    /// The first field that is missing or wrong.
    pub fn parse(text: &str) -> Result<Self, ScenarioError> {
        let (about, fields) = text
            .split_once("\n\n")
            .ok_or_else(|| ScenarioError::new("there is no empty line after the description"))?;
        let fields = fields.replace("\n ", " ");
        let pairs = fields.lines().filter_map(|line| line.split_once(": "));
        let fields: BTreeMap<&str, &str> =
            pairs.map(|(name, value)| (current_field_name(name), value)).collect();
        let field = |name: &str| {
            let value = fields.get(name).copied();
            value.ok_or_else(|| ScenarioError::new(format!("there is no line `{name}: `")))
        };
        let command = field("run")?;
        let options = command.strip_prefix(COMMAND);
        let options = options.ok_or_else(|| {
            ScenarioError::new(format!("`{command}` does not begin with {COMMAND}"))
        })?;
        let kind = BugKind::ALL.into_iter().find(|kind| field("kind") == Ok(kind.name()));
        let required_counters = fields.get("needs").copied().unwrap_or_default();
        Ok(Self {
            description: about.replace('\n', " "),
            scenario: options.parse()?,
            found_bug: FoundBug {
                kind: kind.ok_or_else(|| ScenarioError::new("`kind` is missing or unknown"))?,
                description: field("message")?.to_owned(),
            },
            found_in_commit: field("found in")?.to_owned(),
            is_fixed: match field("fixed")? {
                "yes" => true,
                "no" => false,
                other => {
                    return Err(ScenarioError::new(format!(
                        "`fixed` is {other}, but must be yes or no"
                    )));
                }
            },
            required_counters: required_counters
                .split(", ")
                .filter(|name| !name.is_empty())
                .map(str::to_owned)
                .collect(),
        })
    }

    /// The required counters that are zero in a run.
    ///
    /// # Errors
    /// If the simulator has no counter of a required name.
    pub fn missing_counters(
        &self,
        exercised: &[(&'static str, u64)],
    ) -> Result<Vec<&str>, ScenarioError> {
        let mut unmet = Vec::new();
        for need in &self.required_counters {
            let counter = exercised
                .iter()
                .find(|(name, _)| name == need || former_counter_name(name) == need);
            let (_, count) = counter.ok_or_else(|| {
                ScenarioError::new(format!("the simulator has no counter `{need}`"))
            })?;
            if *count == 0 {
                unmet.push(need.as_str());
            }
        }
        Ok(unmet)
    }

    /// A name for the file, without number and extension: the first words of the summary.
    #[must_use]
    pub fn slug(&self) -> String {
        let words = self.found_bug.summary().to_lowercase();
        let words = words.split(|character: char| !character.is_ascii_alphabetic());
        let words: Vec<&str> = words.filter(|word| word.len() > 1).take(7).collect();
        if words.is_empty() { self.found_bug.kind.to_string() } else { words.join("_") }
    }
}

impl fmt::Display for Bug {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        write_wrapped(formatter, &self.description, "")?;
        writeln!(formatter)?;
        write_wrapped(formatter, &format!("run: {COMMAND}{}", self.scenario), " ")?;
        writeln!(formatter, "kind: {}", self.found_bug.kind)?;
        write_wrapped(formatter, &format!("message: {}", self.found_bug.summary()), " ")?;
        writeln!(formatter, "found in: {}", self.found_in_commit)?;
        writeln!(formatter, "fixed: {}", if self.is_fixed { "yes" } else { "no" })?;
        if !self.required_counters.is_empty() {
            writeln!(formatter, "needs: {}", self.required_counters.join(", "))?;
        }
        Ok(())
    }
}

/// Maps a field's current or legacy name to its current name.
fn current_field_name(name: &str) -> &str {
    match name {
        "words" => "message",
        "mended" => "fixed",
        _ => name,
    }
}

/// Writes a text in lines of at most `COLUMNS` characters. All lines but the first begin with `indent`.
fn write_wrapped(formatter: &mut fmt::Formatter<'_>, text: &str, indent: &str) -> fmt::Result {
    let mut line = String::new();
    for word in text.split_whitespace() {
        if !line.trim().is_empty() && line.chars().count() + word.chars().count() >= COLUMNS {
            writeln!(formatter, "{line}")?;
            line = indent.to_owned();
        } else if !line.is_empty() {
            line.push(' ');
        }
        line.push_str(word);
    }
    writeln!(formatter, "{line}")
}

#[cfg(test)]
mod tests {
    use super::Bug;
    use engine::Counters;

    const TEXT: &str = "\
Two replicas led in one term.

run: archipel sim --seed 17 --nodes 3
kind: safety
message: 1.2 and 3.1 lead in term 17
found in: 39900a8
fixed: yes
needs: elections, crashes
";

    #[test]
    fn a_file_is_read_and_written() {
        let bug = Bug::parse(TEXT).expect("it is a bug");
        assert_eq!(bug.to_string(), TEXT);
        assert_eq!((bug.scenario.seed, bug.is_fixed), (17, true));
        assert_eq!(bug.slug(), "and_lead_in_term");
    }

    #[test]
    fn long_lines_are_wrapped_and_read_back() {
        let mut bug = Bug::parse(TEXT).expect("it is a bug");
        bug.description = "It was long and went on and on. ".repeat(9).trim_end().to_owned();
        bug.scenario.skipped_faults.numbers = (1..20).collect();
        for name in ["nodes", "clients", "keys", "think-time", "jitter", "spares", "loss-rate"] {
            bug.scenario = bug.scenario.with_override(name, 3);
        }
        let text = bug.to_string();
        assert!(text.lines().all(|line| line.len() <= 110) && text.contains("\n "), "{text}");
        assert_eq!(Bug::parse(&text), Ok(bug));
    }

    #[test]
    fn required_counters_that_stayed_zero_are_listed() {
        let mut bug = Bug::parse(TEXT).expect("it is a bug");
        let counters = Counters { crashes: 2, ..Counters::default() };
        assert_eq!(bug.missing_counters(&counters.each()), Ok(vec!["elections"]));
        bug.required_counters.push("earthquakes".to_owned());
        assert!(bug.missing_counters(&counters.each()).is_err());
    }

    #[test]
    fn an_error_names_the_missing_line() {
        let error_without =
            |line: &str| Bug::parse(&TEXT.replace(line, "")).expect_err("a field is missing");
        assert_eq!(error_without("kind: safety\n").to_string(), "`kind` is missing or unknown");
        assert_eq!(error_without("fixed: yes\n").to_string(), "there is no line `fixed: `");
        assert_eq!(
            error_without("archipel sim").to_string(),
            "` --seed 17 --nodes 3` does not begin with archipel sim "
        );
    }
}
