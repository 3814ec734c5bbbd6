//! The matrix of results for all mutants.

use std::{fmt, time::Duration};

use serde_json::{Value, json};

/// The header of the table.
pub(crate) const HEAD: &str = "\
mutant                              caught      seed   trace  build    run  by what";

/// The result for one mutant.
#[derive(Clone, Debug, Default)]
pub(crate) struct Row {
    name: String,
    /// The kind of finding, if there is one: `safety`, `liveness`, `assertion`, ...
    kind: Option<String>,
    what: String,
    /// The seed that found it.
    seed: Option<u64>,
    /// The number of seeds that ran.
    seeds: u64,
    /// Whether the time was over before all seeds had run, and nothing was found.
    is_late: bool,
    /// The number of lines in the shortest trace with the bug.
    lines: Option<u64>,
    /// The command line that reproduces it.
    smallest: Option<String>,
    build: Duration,
    run: Duration,
    is_broken: bool,
}

impl Row {
    /// The result for a mutant that could not be built.
    pub(crate) fn build_failure(name: &str, what: &str) -> Self {
        Self { name: name.to_owned(), what: what.to_owned(), is_broken: true, ..Self::default() }
    }

    /// Parses the output of the runner.
    ///
    /// # Errors
    /// If the output is invalid.
    pub(crate) fn read(
        name: &str,
        seeds_max: u64,
        output: &str,
        build: Duration,
        run: Duration,
    ) -> Result<Self, String> {
        let fact =
            |key: &str| output.lines().find_map(|line| line.strip_prefix(key)?.strip_prefix(' '));
        let number = |key: &str| fact(key).and_then(|text| text.parse().ok());
        let seeds = number("seeds").ok_or_else(|| format!("the runner printed: {output}"))?;
        let kind = fact("kind").map(str::to_owned);
        Ok(Self {
            name: name.to_owned(),
            is_late: kind.is_none() && seeds < seeds_max,
            kind,
            what: fact("what").unwrap_or_default().to_owned(),
            seed: number("seed"),
            seeds,
            lines: number("lines"),
            smallest: fact("run").map(str::to_owned),
            build,
            run,
            is_broken: false,
        })
    }

    /// The name of the mutant.
    pub(crate) fn name(&self) -> &str {
        &self.name
    }

    /// Whether the simulator found something.
    pub(crate) const fn is_caught(&self) -> bool {
        self.kind.is_some()
    }

    /// True if the result is as expected: a mutant was caught, or the unmodified code passed.
    pub(crate) fn is_right(&self) -> bool {
        !self.is_broken && self.is_caught() != self.name.starts_with(super::UNMUTATED)
    }

    /// Whether the result is wrong, although all seeds have run.
    pub(crate) fn is_wrong(&self) -> bool {
        !self.is_right() && !self.is_late
    }
}

impl fmt::Display for Row {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        if self.is_broken {
            return write!(formatter, "{:<35} IS NOT BUILT: {}", self.name, self.what);
        }
        let Some(kind) = &self.kind else {
            let verdict = match (self.is_right(), self.is_late) {
                (true, _) => "passes",
                (false, true) => "HAD TOO LITTLE TIME and is not caught",
                (false, false) => "IS NOT CAUGHT",
            };
            let name = &self.name;
            let seeds = self.seeds;
            let seconds = self.run.as_secs();
            return write!(formatter, "{name:<35} {verdict} in {seeds} seeds, {seconds} s");
        };
        let text = |number: Option<u64>| {
            number.map_or_else(|| "-".to_owned(), |number| number.to_string())
        };
        write!(
            formatter,
            "{:<35} {:<9} {:>6} {:>7} {:>4} s {:>4} s  {}",
            self.name,
            kind,
            text(self.seed),
            text(self.lines),
            self.build.as_secs(),
            self.run.as_secs(),
            self.what
        )
    }
}

/// The rows as JSON.
pub(crate) fn json(rows: &[Row]) -> Value {
    let row = |row: &Row| {
        json!({
            "mutant": row.name,
            "is_right": row.is_right(),
            "is_late": row.is_late,
            "is_built": !row.is_broken,
            "kind": row.kind,
            "what": row.what,
            "seed": row.seed,
            "seeds": row.seeds,
            "smallest": row.smallest,
            "trace_lines": row.lines,
            "build_ms": u64::try_from(row.build.as_millis()).unwrap_or(u64::MAX),
            "run_ms": u64::try_from(row.run.as_millis()).unwrap_or(u64::MAX),
        })
    };
    Value::Array(rows.iter().map(row).collect())
}

#[cfg(test)]
mod tests {
    use super::Row;
    use std::time::Duration;

    fn read(name: &str, output: &str) -> Row {
        Row::read(name, 9, output, Duration::ZERO, Duration::ZERO).expect("it is an answer")
    }

    #[test]
    fn a_mutant_must_be_caught_and_unmodified_code_must_pass() {
        let caught = "seed 7\nseeds 8\nkind safety\nwhat two lead\nlines 40\n";
        assert!(read("b08_x", caught).is_right() && !read("unmutated", caught).is_right());
        assert!(
            !read("b08_x", "seeds 9\n").is_right() && read("unmutated", "seeds 9\n").is_right()
        );
        let late = read("b08_x", "seeds 8\n");
        let broken = Row::build_failure("b08_x", "no");
        assert!(!late.is_right() && !late.is_wrong(), "nobody can say yet");
        assert!(!broken.is_right() && broken.is_wrong() && read("b08_x", "seeds 9\n").is_wrong());
        assert!(read("b08_x", caught).to_string().ends_with("two lead"));
    }
}
