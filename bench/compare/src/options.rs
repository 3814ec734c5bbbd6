//! [`Options`]: the command line of any comparison. Its help text says which options there are:
//!
//! ```text
//!   --rounds N           an option with a value, whose placeholder follows after one space
//!   --json               a flag
//! ```

use std::{path::PathBuf, str::FromStr, time::Duration};

/// The options that were given. Of a repeated one, the last counts.
#[derive(Debug)]
pub(crate) struct Options<'a> {
    help: &'static str,
    /// Names and values. The value of a flag is empty.
    given: Vec<(&'a str, &'a str)>,
}

impl<'a> Options<'a> {
    /// Parses the arguments of the comparison with this help text.
    ///
    /// # Errors
    /// If an option is unknown or lacks its value, or the help text if it was requested.
    pub(crate) fn parse(help: &'static str, args: &'a [String]) -> Result<Self, String> {
        let (mut given, mut args) = (Vec::new(), args.iter());
        while let Some(name) = args.next() {
            let value = match takes_value(help, name) {
                Some(true) => {
                    args.next().ok_or_else(|| format!("{name} needs a value.\n\n{help}"))?
                }
                Some(false) => "",
                None if name == "--help" => return Err(help.to_owned()),
                None => return Err(format!("`{name}` is not an option here.\n\n{help}")),
            };
            given.push((name.as_str(), value));
        }
        Ok(Self { help, given })
    }

    /// The value of an option.
    pub(crate) fn text(&self, name: &str) -> Option<&'a str> {
        assert!(takes_value(self.help, name).is_some(), "the help text lists {name}");
        self.given.iter().rfind(|(given, _)| *given == name).map(|(_, value)| *value)
    }

    pub(crate) fn has(&self, name: &str) -> bool {
        self.text(name).is_some()
    }

    pub(crate) fn path(&self, name: &str, default: &str) -> PathBuf {
        self.text(name).unwrap_or(default).into()
    }

    /// Our program.
    pub(crate) fn archipel(&self) -> PathBuf {
        self.path("--archipel", "archipel")
    }

    /// Where the data goes.
    pub(crate) fn folder(&self) -> PathBuf {
        self.path("--folder", "target/versus")
    }

    /// How long each load lasts.
    pub(crate) fn duration(&self, default_s: u64) -> Result<Duration, String> {
        self.count("--seconds", default_s).map(Duration::from_secs)
    }

    pub(crate) fn number<T: FromStr>(&self, name: &str, default: T) -> Result<T, String> {
        self.text(name).map_or(Ok(default), parse_number)
    }

    /// A number that may not be 0.
    pub(crate) fn count<T: FromStr + Default + PartialEq>(
        &self,
        name: &str,
        default: T,
    ) -> Result<T, String> {
        let count = self.number(name, default)?;
        if count == T::default() { Err(format!("{name} must be at least 1")) } else { Ok(count) }
    }

    /// Numbers that are separated by commas.
    pub(crate) fn numbers(&self, name: &str, default: &str) -> Result<Vec<usize>, String> {
        self.text(name).unwrap_or(default).split(',').map(parse_number).collect()
    }

    /// Those of `all` whose names are given, in the order in which they are given. All by default.
    pub(crate) fn choices<T: Clone>(
        &self,
        name: &str,
        all: &[T],
        name_of: impl Fn(&T) -> &str,
    ) -> Result<Vec<T>, String> {
        let find = |chosen: &str| {
            all.iter().find(|one| name_of(one) == chosen).cloned().ok_or_else(|| {
                let names: Vec<_> = all.iter().map(&name_of).collect();
                format!("{name} has no `{chosen}`. Choose from {}.", names.join(", "))
            })
        };
        self.text(name).map_or_else(|| Ok(all.to_vec()), |text| text.split(',').map(find).collect())
    }
}

/// `None` if the help text does not list the option.
fn takes_value(help: &str, name: &str) -> Option<bool> {
    let lines = help.lines().filter(|line| line.starts_with("  --"));
    let mut words = lines.map(|line| line.trim_start().split(' '));
    words.find_map(|mut words| (words.next()? == name).then(|| words.next() != Some("")))
}

fn parse_number<T: FromStr>(text: &str) -> Result<T, String> {
    text.parse().map_err(|_| format!("`{text}` is not a valid number"))
}

/// Splits a command line at its spaces.
pub(crate) fn split(line: &str) -> Vec<String> {
    line.split_whitespace().map(String::from).collect()
}

#[cfg(test)]
mod tests {
    use super::{Options, split};

    const HELP: &str = "A test.

  --rounds N   rounds
  --only A,B   of a and b, see
               --fast
  --json       JSON";

    #[test]
    fn the_help_text_says_which_options_have_values() {
        let args = split("--rounds 1 --json --only b,a --rounds 7");
        let options = Options::parse(HELP, &args).unwrap();
        assert_eq!((options.count("--rounds", 2), options.has("--json")), (Ok(7), true));
        assert_eq!(options.choices("--only", &["a", "b"], |name| name), Ok(vec!["b", "a"]));
        let defaults = Options::parse(HELP, &[]).unwrap();
        assert_eq!((defaults.count("--rounds", 2), defaults.has("--json")), (Ok(2), false));
        assert_eq!(defaults.choices("--only", &["a", "b"], |name| name), Ok(vec!["a", "b"]));
    }

    #[test]
    fn an_error_names_the_wrong_argument() {
        for (line, expected) in [
            ("--fast", "`--fast` is not an option"),
            ("--rounds", "--rounds needs a value"),
            ("--rounds many", "`many` is not a valid number"),
            ("--rounds 0", "--rounds must be at least 1"),
            ("--only c", "--only has no `c`. Choose from a, b."),
        ] {
            let args = split(line);
            let result = Options::parse(HELP, &args).and_then(|options| {
                options.count("--rounds", 2)?;
                options.choices("--only", &["a", "b"], |name| name)
            });
            assert!(result.is_err_and(|text| text.starts_with(expected)), "{line}");
        }
    }
}
