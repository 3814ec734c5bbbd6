//! [`RunReading`]: what a question asks about a run. The run itself gives the answer, as a [`SimulatedRun`].

use std::sync::OnceLock;

use player::{PlayResponder, address_hash};
use serde_json::{Value, json};

use crate::questions::{TomlError, text};

/// A moment of a run, and what to read there.
#[derive(Clone, Debug)]
pub struct RunReading {
    /// The scenario, as the options of `archipel sim`.
    pub scenario: String,
    /// When an exercise stops and asks, in milliseconds.
    pub from_ms: f64,
    /// The moment at which the answer is read, in milliseconds.
    pub at_ms: f64,
    /// `leader`, or `client N` for the last result of that client.
    pub read: String,
    /// The result, once the scenario has run.
    result: OnceLock<Result<String, String>>,
}

impl RunReading {
    pub(crate) fn parse(table: &toml::Table) -> Result<Self, TomlError> {
        let ms = |name: &str| {
            let value = table.get(name)?;
            #[expect(clippy::cast_precision_loss, reason = "runs are short")]
            value.as_float().or_else(|| value.as_integer().map(|ms| ms as f64))
        };
        let at_ms = ms("at").ok_or("run: `at` is missing")?;
        let from_ms = ms("from").unwrap_or(at_ms);
        let scenario = text(table, "scenario")?;
        let read = text(table, "read")?;
        Ok(Self { scenario, from_ms, at_ms, read, result: OnceLock::new() })
    }

    /// The result of the run. The scenario runs only once.
    ///
    /// # Errors
    /// If the scenario is not valid, or `read` is unknown.
    pub fn result(&self) -> Result<&str, &str> {
        let result = self.result.get_or_init(|| self.run());
        result.as_deref().map_err(String::as_str)
    }

    fn run(&self) -> Result<String, String> {
        let mut run = SimulatedRun::open(&self.scenario)?;
        run.run_until(self.at_ms)?;
        if self.read == "leader" {
            let leader = run.leader(self.at_ms)?;
            return Ok(leader.map_or_else(|| "none".to_owned(), |leader| leader.node.to_string()));
        }
        let moment = run.moment(self.at_ms)?;
        let client =
            self.read.strip_prefix("client ").and_then(|number| number.parse::<usize>().ok());
        let client = client.and_then(|client| moment["clients"].get(client));
        client.map(last_result).ok_or_else(|| format!("there is no `{}` to read", self.read))
    }

    /// The parameters with which a figure shows the run from a moment.
    #[must_use]
    pub fn figure(&self, at_ms: f64) -> String {
        format!("{}&at={at_ms}", address_hash(&self.scenario))
    }
}

/// A simulated cluster that the book asks for its answers.
#[derive(Debug)]
pub struct SimulatedRun(PlayResponder);

/// A running leader.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Leader {
    /// The number of the node.
    pub node: u64,
    /// Its term.
    pub term: u64,
}

impl SimulatedRun {
    /// Opens a scenario, given as the options of `archipel sim`.
    ///
    /// # Errors
    /// If the scenario is not valid.
    pub fn open(scenario: &str) -> Result<Self, String> {
        let mut run = Self(PlayResponder::default());
        run.ask(&json!({ "ask": "open", "scenario": scenario }))?;
        Ok(run)
    }

    /// Runs up to a moment, in milliseconds.
    ///
    /// # Errors
    /// If the moment is not valid.
    pub fn run_until(&mut self, ms: f64) -> Result<(), String> {
        let request = json!({ "ask": "run", "until": ms * 1_000.0, "events": 100_000 });
        while self.ask(&request)?["isThere"] == false {}
        Ok(())
    }

    /// The running leader with the highest term at a moment that the run has reached.
    ///
    /// # Errors
    /// If the moment is not valid.
    pub fn leader(&mut self, ms: f64) -> Result<Option<Leader>, String> {
        let moment = self.moment(ms)?;
        let nodes = moment["nodes"].as_array().map_or(&[][..], Vec::as_slice);
        let leaders = nodes.iter().filter(|node| node["role"] == "leader" && node["state"] == "up");
        let leaders = leaders.filter_map(|node| {
            Some(Leader { node: node["id"].as_u64()?, term: node["term"].as_u64()? })
        });
        Ok(leaders.max_by_key(|leader| leader.term))
    }

    fn moment(&mut self, ms: f64) -> Result<Value, String> {
        self.ask(&json!({ "ask": "moment", "us": ms * 1_000.0, "language": "en" }))
    }

    /// Sends a request to the cluster.
    pub(crate) fn ask(&mut self, request: &Value) -> Result<Value, String> {
        let response = self.0.respond(&request.to_string());
        let response: Value = serde_json::from_str(&response).expect("responses are JSON");
        match response["error"].as_str() {
            Some(error) => Err(error.to_owned()),
            None => Ok(response),
        }
    }
}

fn last_result(client: &Value) -> String {
    match client["wants"].as_str() {
        Some(operation) => format!("{operation}: waiting"),
        None => client["told"]["text"].as_str().unwrap_or("nothing").to_owned(),
    }
}
