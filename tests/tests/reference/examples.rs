//! The examples of the reference: requests from the files in `examples/`, with the responses of a real node.
//!
//! ```text
//! 200 POST /kv {"key":"a","value":"1"}      the expected status, the request, its body
//! 200 GET /basket ann:secret                the same with a user and a password
//! 200 POST /complete/<id>                   <id> is the field `id` of the latest response that had one
//! none GET /hashes because ...              a route without an example
//! ```

use std::collections::{BTreeMap, BTreeSet};

use base64::{Engine, engine::general_purpose::STANDARD};
use harness::{http::retry, wait_for};
use serde_json::Value;

use super::read;

/// The longest line of an example.
const COLUMNS: usize = 118;

/// The fields whose values are the same in each run. Others may be times, ids or tokens.
const STABLE_FIELDS: [&str; 7] = ["code", "type", "state", "status", "kind", "value", "content"];

/// A request and its response.
pub(super) struct Example {
    pub(super) method: String,
    /// The path without the query.
    pub(super) path: String,
    /// The lines for the page; none if the route has no example on purpose.
    pub(super) text: String,
}

/// Runs examples, and keeps the fields of their responses for later requests.
#[derive(Default)]
pub(super) struct Examples {
    fields: BTreeMap<String, String>,
}

impl Examples {
    /// Sets the value of `<name>`.
    pub(super) fn set(&mut self, name: &str, value: &str) {
        self.fields.insert(format!("<{name}>"), value.to_owned());
    }

    /// Sends the requests of a file, in order.
    pub(super) fn run(&mut self, file: &str, port: u16) -> Vec<Example> {
        let lines = read(&format!("tests/tests/reference/examples/{file}.txt"));
        lines.lines().map(|line| self.run_line(line, port)).collect()
    }

    fn run_line(&mut self, line: &str, port: u16) -> Example {
        let mut words = line.splitn(4, ' ');
        let [status, method, target, rest] = [(); 4].map(|()| words.next().unwrap_or_default());
        let path = target.split('?').next().unwrap().to_owned();
        if status == "none" {
            return Example { method: method.to_owned(), path, text: String::new() };
        }
        let (user, body) = rest.split_at(rest.find(['{', '[', '"']).unwrap_or(rest.len()));
        let user = user.trim();
        let headers = if user.is_empty() {
            String::new()
        } else {
            format!("authorization: Basic {}\r\n", STANDARD.encode(user))
        };
        // Retry while the response is provisional: an order has the status 202 until the bank has responded, and a
        // listing ends early if its node is slow.
        let response = wait_for(line, || {
            let response = retry(port, method, &self.fill(target), &headers, &self.fill(body));
            let is_partial = path == "/keys" && response.body["cursor"].is_string();
            (!is_partial && (response.status != 202 || status == "202")).then_some(response)
        });
        assert_eq!(response.status.to_string(), status, "{line}: {}", response.text);
        self.keep_fields(&response.body);
        let text = curl(method, target, user, body)
            + &wrap(format!("{status} {}", response.text.trim_end()).trim_end());
        Example { method: method.to_owned(), path, text }
    }

    fn fill(&self, text: &str) -> String {
        self.fields.iter().fold(text.to_owned(), |text, (name, value)| text.replace(name, value))
    }

    fn keep_fields(&mut self, value: &Value) {
        for item in value.as_array().into_iter().flatten() {
            self.keep_fields(item);
        }
        for (name, field) in value.as_object().into_iter().flatten() {
            match field {
                Value::String(text) => self.set(name, text),
                Value::Number(number) => self.set(name, &number.to_string()),
                other => self.keep_fields(other),
            }
        }
    }
}

/// The command that sends a request.
fn curl(method: &str, target: &str, user: &str, body: &str) -> String {
    let mut command = "$ curl".to_owned();
    if !user.is_empty() {
        command.push_str(&format!(" -u {user}"));
    }
    if method != if body.is_empty() { "GET" } else { "POST" } {
        command.push_str(&format!(" -X {method}"));
    }
    let quote = if target.contains(['?', '<']) { "'" } else { "" };
    command.push_str(&format!(" {quote}localhost:3001{target}{quote}"));
    if !body.is_empty() {
        let fits = command.len() + body.len() + " -d ''".len() <= COLUMNS;
        command.push_str(&format!("{} -d '{body}'", if fits { "" } else { " \\\n   " }));
    }
    command + "\n"
}

/// Breaks a long line of JSON after commas and at spaces. Each further line begins with a space.
pub(super) fn wrap(text: &str) -> String {
    let mut lines = vec![String::new()];
    let fields = text.split_inclusive(',');
    for piece in fields.flat_map(|field| field.split_inclusive(' ')) {
        if lines.last().unwrap().len() + piece.len() > COLUMNS {
            lines.push(" ".to_owned());
        }
        lines.last_mut().unwrap().push_str(piece);
    }
    lines.iter().map(|line| line.trim_end().to_owned() + "\n").collect()
}

/// The lines of a page, with each JSON response reduced to what is the same in each run.
pub(super) fn comparable(page: &str) -> Vec<String> {
    let reduce = |line: &str| {
        let (head, json) = line.split_once(' ')?;
        let is_response = head == "<" || head.parse::<u16>().is_ok();
        if !is_response {
            return None;
        }
        let json: Value = serde_json::from_str(json).ok()?;
        Some(format!("{head} {}", shape(&json)))
    };
    let page = page.replace("\n ", " ");
    page.lines().map(|line| reduce(line).unwrap_or_else(|| line.to_owned())).collect()
}

/// The names and types of all fields, and the values of the stable ones.
fn shape(value: &Value) -> String {
    match value {
        Value::Null | Value::Bool(_) => value.to_string(),
        Value::Number(_) => "number".to_owned(),
        Value::String(_) => "string".to_owned(),
        Value::Array(items) => format!("{:?}", items.iter().map(shape).collect::<BTreeSet<_>>()),
        Value::Object(fields) => {
            let field = |(name, value): (&String, &Value)| {
                // A chat user's presence depends on timing.
                let is_presence = matches!(value.as_str(), Some("online" | "away" | "offline"));
                let is_stable =
                    STABLE_FIELDS.contains(&name.as_str()) && value.is_string() && !is_presence;
                format!("{name}: {}", if is_stable { value.to_string() } else { shape(value) })
            };
            format!("({})", fields.iter().map(field).collect::<Vec<_>>().join(", "))
        }
    }
}

#[test]
fn responses_may_differ_in_ids_and_times_but_not_in_fields_or_codes() {
    let page = |json: &str| comparable(&wrap(&format!("200 {json}")));
    let known = page(r#"{"id":"a","at":1,"code":"x"}"#);
    let long_id = "b ".repeat(COLUMNS);
    assert_eq!(known, page(&format!(r#"{{"id":"{long_id}","at":2,"code":"x"}}"#)));
    assert_ne!(known, page(r#"{"id":"a","at":1,"code":"y"}"#));
    assert_ne!(known, page(r#"{"id":"a","at":"1","code":"x"}"#));
    assert_ne!(known, page(r#"{"id":"a","code":"x"}"#));
}
