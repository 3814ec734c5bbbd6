//! What the command lines of all comparisons share.

use std::{path::PathBuf, str::FromStr, time::Duration};

use clap::{
    Arg, ArgAction,
    builder::{PossibleValuesParser, TypedValueParser},
};

/// The options that every comparison has.
#[derive(Clone, Debug, clap::Args)]
pub(crate) struct SharedOptions {
    /// Our program
    #[arg(long, value_name = "FILE", default_value = "archipel")]
    pub(crate) archipel: PathBuf,
    /// Where the data goes
    #[arg(long, default_value = "target/versus")]
    pub(crate) folder: PathBuf,
    /// Print the result as JSON
    #[arg(long)]
    pub(crate) json: bool,
}

/// Adds `list()` to the attributes of an option.
pub(crate) trait ListOption {
    /// Its values have commas between them. If it is repeated, the last list counts.
    fn list(self) -> Self;
}

impl ListOption for Arg {
    fn list(self) -> Self {
        self.value_name("A,B").value_delimiter(',').action(ArgAction::Set)
    }
}

/// Parses the name of one of `all`.
pub(crate) fn one_of<T: Copy + Send + Sync + 'static>(
    all: &[T],
    name_of: fn(T) -> &'static str,
) -> impl TypedValueParser<Value = T> + use<T> {
    let all = all.to_vec();
    PossibleValuesParser::new(all.iter().copied().map(name_of)).map(move |name| {
        *all.iter().find(|one| name_of(**one) == name).expect("only these names are accepted")
    })
}

/// Parses a number that may not be 0.
pub(crate) fn count<T: FromStr + Default + PartialEq>(text: &str) -> Result<T, &'static str> {
    let count = text.parse().map_err(|_| "it is not a valid number")?;
    if count == T::default() { Err("it must be at least 1") } else { Ok(count) }
}

pub(crate) fn seconds(text: &str) -> Result<Duration, &'static str> {
    count(text).map(Duration::from_secs)
}

/// Parses these arguments into the plan of a comparison, so that another comparison can run it.
pub(crate) fn parse<T: clap::Args>(args: &[String]) -> Result<T, String> {
    let command = T::augment_args(clap::Command::new("archipel-compare").no_binary_name(true));
    let plan = command.try_get_matches_from(args).and_then(|matches| T::from_arg_matches(&matches));
    plan.map_err(|error| error.to_string())
}

/// Splits a command line at its spaces.
pub(crate) fn split(line: &str) -> Vec<String> {
    line.split_whitespace().map(String::from).collect()
}
