//! Runs operations on two servers until all are done or the servers differ.

use std::{collections::BTreeSet, fmt};

use super::{
    endpoint::Endpoint,
    flaws::Flaw,
    known_differences::{KNOWN_DIFFERENCES, Situation},
    operation::Operation,
    text::format_message,
};

/// A difference between two servers.
#[derive(Clone, Debug)]
pub(crate) struct Difference {
    /// The index of the operation that reveals the difference.
    pub(crate) index: usize,
    /// The operations up to and including the one that reveals the difference, as text with real revisions.
    pub(crate) script: Vec<String>,
    /// The difference: in a response, a hash or a watch.
    pub(crate) what: String,
    pub(crate) first: String,
    pub(crate) second: String,
}

impl fmt::Display for Difference {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        for (number, line) in self.script.iter().enumerate() {
            writeln!(formatter, "{number:>5}  {line}")?;
        }
        writeln!(formatter, "{}:", self.what)?;
        writeln!(formatter, "  A  {}", self.first)?;
        write!(formatter, "  B  {}", self.second)
    }
}

/// Two servers.
pub(crate) struct Pair<'a> {
    pub(crate) first: Endpoint,
    pub(crate) second: Endpoint,
    /// The flaw of the second server, if it has one on purpose.
    pub(crate) flaw: Option<&'a Flaw>,
}

impl Pair<'_> {
    /// Runs the operations, and returns the distinct errors that occurred.
    ///
    /// # Errors
    /// The first difference.
    pub(crate) async fn run(
        &mut self,
        operations: &[Operation],
    ) -> Result<BTreeSet<String>, Box<Difference>> {
        let mut situation = Situation::default();
        let mut script = Vec::new();
        for (index, operation) in operations.iter().enumerate() {
            let mut operation = operation.resolved(situation.newest);
            for known_differences in KNOWN_DIFFERENCES {
                (known_differences.avoid)(&situation, &mut operation);
            }
            script.push(format_message(&operation));
            let found = self.step(&operation, &mut situation).await;
            if let Some((what, first, second)) = found {
                return Err(Box::new(Difference { index, script, what, first, second }));
            }
        }
        Ok(situation.refusals)
    }

    async fn step(
        &mut self,
        operation: &Operation,
        situation: &mut Situation,
    ) -> Option<(String, String, String)> {
        let on_second = match self.flaw {
            Some(flaw) => (flaw.change)(operation.clone()),
            None => operation.clone(),
        };
        let (first, second) =
            tokio::join!(self.first.perform(operation.clone()), self.second.perform(on_second));
        situation.record(operation, &first);
        if first != second {
            return Some((String::from("the answers differ"), first.text, second.text));
        }
        match operation {
            Operation::Checkpoint => self.compare_watches(),
            _ => None,
        }
    }

    /// Compares the events since the last checkpoint.
    fn compare_watches(&mut self) -> Option<(String, String, String)> {
        let found = self.first_watch_that_differs();
        for stream in self.first.streams.iter_mut().chain(&mut self.second.streams) {
            stream.delivered.clear();
        }
        found
    }

    fn first_watch_that_differs(&self) -> Option<(String, String, String)> {
        for (number, (first, second)) in
            self.first.streams.iter().zip(&self.second.streams).enumerate()
        {
            for (name, stream) in [("A", first), ("B", second)] {
                if let Some(rule) = stream.violations.first() {
                    let what = format!("{name} breaks a rule of watches");
                    return Some((what, rule.clone(), format!("stream {number}")));
                }
            }
            let nothing = Vec::new();
            for watch in first.delivered.keys().chain(second.delivered.keys()) {
                let first = first.delivered.get(watch).unwrap_or(&nothing);
                let second = second.delivered.get(watch).unwrap_or(&nothing);
                let Some(index) = differs_at(first, second) else { continue };
                let what = String::from("a watch delivered other things");
                let line = |lines: &[String]| {
                    let line = lines.get(index).map_or("nothing more", String::as_str);
                    format!("stream {number}, watch {watch}: {line}")
                };
                return Some((what, line(first), line(second)));
            }
        }
        None
    }
}

fn differs_at(first: &[String], second: &[String]) -> Option<usize> {
    let length = first.len().max(second.len());
    (0..length).find(|index| first.get(*index) != second.get(*index))
}
