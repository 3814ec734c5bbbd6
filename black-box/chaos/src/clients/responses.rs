//! Maps a server's response to an [`Outcome`], using the configured patterns and field names.

use serde_json::{Value, json};

use super::{Call, Context, Doubt, Response, doubts};
use crate::{
    Outcome,
    config::{ClientConfig, Meaning, Pattern},
    workloads::TASK_PREFIX,
};

/// A response in any protocol.
#[derive(Debug)]
pub(super) struct Received {
    /// The HTTP status code. `None` for other protocols.
    pub(super) status: Option<u16>,
    pub(super) is_error: bool,
    pub(super) body: String,
}

impl Received {
    pub(super) fn matches(&self, pattern: &Pattern) -> bool {
        pattern.status.is_none_or(|status| Some(status) == self.status)
            && self.body.contains(&pattern.text)
    }

    /// Returns the meaning of the most specific pattern that matches. In a tie, the later pattern wins.
    pub(super) fn meaning(&self, config: &ClientConfig, kind: &str) -> Option<Meaning> {
        let applies = |meaning| match meaning {
            Meaning::Done | Meaning::NotDone | Meaning::Unknown => true,
            Meaning::Missing => matches!(kind, "read" | "cas" | "take"),
            Meaning::Mismatch => kind == "cas",
            Meaning::Declined => kind == "pay",
        };
        let found = config
            .meanings
            .iter()
            .filter(|(pattern, meaning)| applies(*meaning) && self.matches(pattern));
        found
            .max_by_key(|(pattern, _)| (pattern.text.len(), pattern.status.is_some()))
            .map(|(_, meaning)| *meaning)
    }

    pub(super) fn text(&self) -> String {
        let status = self.status.map(|status| format!("{status} ")).unwrap_or_default();
        format!("{status}{}", self.body.trim()).trim_end().to_owned()
    }
}

impl Context {
    pub(super) fn interpret(&self, call: &Call, received: &Received) -> Response {
        self.interpret_with(call, received, |text| text.into())
    }

    /// Determines the outcome of a call. `read_text` converts a body that is not JSON into a value.
    pub(super) fn interpret_with(
        &self,
        call: &Call,
        received: &Received,
        read_text: fn(&str) -> Value,
    ) -> Response {
        let body = received.body.trim();
        let parsed = || serde_json::from_str(body).unwrap_or_else(|_| read_text(body));
        let result = match received.meaning(&self.config, call.kind()) {
            Some(Meaning::NotDone) => return call.end(Outcome::NotDone, received.text()),
            Some(Meaning::Mismatch | Meaning::Declined) => Ok(json!({ "refused": true })),
            Some(Meaning::Missing) if call.kind() == "cas" => Ok(json!({ "refused": true })),
            Some(Meaning::Missing) => extract(&self.config, call, &Value::Null),
            Some(Meaning::Done) => extract(&self.config, call, &parsed()),
            None if !received.is_error => {
                // No pattern matches, and some servers report errors with a success status, so inspect the body.
                let result = extract(&self.config, call, &parsed());
                let plain = serde_json::from_str(body).unwrap_or_else(|_| body.into());
                let doubt =
                    result.as_ref().ok().and_then(|result| doubts::find(call, &plain, result));
                if let Some(doubt) = doubt
                    && !self.is_trusted
                {
                    return call.doubt(&received.text(), doubt);
                }
                result
            }
            Some(Meaning::Unknown) | None => return call.end(Outcome::Unknown, received.text()),
        };

        // Later requests may use fields of the `setup` response as placeholders.
        if call.kind() == "setup" {
            let _ = self.setup.set(parsed());
        }
        conclude(call, result, &received.text())
    }
}

/// Ends a call with the extracted result, or with an unknown outcome if a required field was missing.
pub(super) fn conclude(call: &Call, result: Result<Value, Doubt>, text: &str) -> Response {
    match result {
        Ok(result) => call.end(Outcome::Done(result), text),
        Err(doubt) => call.doubt(text, doubt),
    }
}

/// Extracts the result of a successful request. The error says which field is missing from `body`.
pub(super) fn extract(config: &ClientConfig, call: &Call, body: &Value) -> Result<Value, Doubt> {
    // A response that is neither an object nor an array is itself the value.
    let field = |name| match body {
        Value::Object(_) | Value::Array(_) => {
            find(body, &config.field(name).replace("{key}", call.text("key")))
        }
        _ => Some(body),
    };
    let text = |name| field(name).and_then(text_of).filter(|text| !text.is_empty()).map(shorten);
    let integer = |name| field(name).and_then(integer_of);

    Ok(match call.kind() {
        "read" if call.request["key"].is_string() => json!({ "value": text("value") }),
        "read" if call.request["after"].is_number() => {
            let mut messages = Vec::new();
            collect_messages(config, body, &mut messages);
            // Without `{after}` in the request, the server returns all messages, so drop those already read.
            let template = config.requests.get("join").or_else(|| config.requests.get("read"));
            if template.is_some_and(|text| !text.is_empty() && !text.contains("{after}")) {
                messages
                    .retain(|message| message["number"].as_i64() > call.request["after"].as_i64());
            }
            json!({ "messages": messages })
        }
        "read" => json!({ "balance": integer("balance").ok_or(Doubt::NoBalance)? }),
        "take" => {
            let task = text("task");
            let is_ours = task.as_ref().is_some_and(|task| task.starts_with(TASK_PREFIX));
            json!({ "task": task, "taken": is_ours.then_some(body) })
        }
        "post" => json!({ "number": integer("number").ok_or(Doubt::NoNumber)? }),
        _ => json!({}),
    })
}

/// Truncates a value to bound memory. Clients write far shorter values, so truncation cannot change a verdict.
fn shorten(text: String) -> String {
    text.chars().take(100).collect()
}

/// Collects every object, at any depth, that has both a message number and a text.
fn collect_messages(config: &ClientConfig, value: &Value, messages: &mut Vec<Value>) {
    let field = |name| value.get(config.field(name));
    match (field("number").and_then(integer_of), field("text").and_then(text_of)) {
        (Some(number), Some(text)) => {
            messages.push(json!({ "number": number, "text": shorten(text) }));
        }
        _ => children(value).for_each(|child| collect_messages(config, child, messages)),
    }
}

fn children(value: &Value) -> impl Iterator<Item = &Value> {
    let fields = value.as_object().into_iter().flat_map(|object| object.values());
    fields.chain(value.as_array().into_iter().flatten())
}

/// Finds the field with a path such as `data.0.value`, at any depth. Outer fields take precedence.
pub(super) fn find<'a>(value: &'a Value, path: &str) -> Option<&'a Value> {
    let own = value.pointer(&format!("/{}", path.replace('.', "/")));
    own.or_else(|| children(value).find_map(|child| find(child, path)))
}

pub(super) fn text_of(value: &Value) -> Option<String> {
    match value {
        Value::Null => None,
        Value::String(text) => Some(text.clone()),
        // Some languages write every number as a float, so `7.0` is read as `7`.
        _ => Some(value.to_string().trim_end_matches(".0").to_owned()),
    }
}

fn integer_of(value: &Value) -> Option<i64> {
    let number: f64 = text_of(value)?.parse().ok()?;
    (number.fract() == 0.0 && number.abs() < 1e15).then_some(number as i64)
}

#[cfg(test)]
mod tests {
    use std::{path::Path, sync::OnceLock, time::Instant};

    use super::{Call, Context, Outcome, Received, json};
    use crate::{Config, EXAMPLE, cluster::Addresses};

    #[test]
    fn the_most_specific_pattern_decides_the_outcome_and_unmatched_errors_are_unknown() {
        let patterns = "not-done = [500, 'not leader']\nunknown = '500 timeout'\n\
                        done = 'errors: 0'\nfields.value = 'pair.v'";
        let text = EXAMPLE.replace("not-done = [503]", patterns).replace("[404]", "['500 no key']");
        let config = Config::parse(&text, Path::new(".")).unwrap().client;
        let addresses = Addresses { ports: Vec::new(), aliases: Vec::new() };
        let context = Context { config, addresses, is_trusted: false, setup: OnceLock::new() };
        let found = |value| Outcome::Done(json!({ "value": value }));
        for (kind, status, body, outcome) in [
            ("read", 200, "7\n", found(Some("7"))),
            ("read", 200, "\"7\"", found(Some("7"))),
            ("read", 200, r#"{"data":[{"pair":{"v":7}}]}"#, found(Some("7"))),
            ("read", 200, r#"{"pair":null}"#, found(None)),
            ("read", 200, r#"{"error":"no quorum"}"#, Outcome::Unknown),
            ("read", 200, r#"{"pair":{"v":""},"leader":2}"#, Outcome::Unknown),
            ("read", 200, r#"{"pair":{"v":7},"error":"late"}"#, found(Some("7"))),
            ("read", 200, "try later", Outcome::Unknown),
            ("write", 200, r#"{"results":[{"error":"no quorum"}]}"#, Outcome::Unknown),
            ("write", 200, r#"{"success":false}"#, Outcome::Unknown),
            ("write", 200, "FAILED", Outcome::Unknown),
            (
                "write",
                200,
                r#"{"error":null,"err":"OK","created":false}"#,
                Outcome::Done(json!({})),
            ),
            ("write", 200, "errors: 0", Outcome::Done(json!({}))),
            ("read", 500, "there is no key", found(None)),
            ("read", 404, "", Outcome::Unknown),
            ("write", 500, "there is no key", Outcome::NotDone),
            ("write", 500, "timeout", Outcome::Unknown),
            ("write", 200, "I am not leader", Outcome::NotDone),
            ("write", 503, "", Outcome::Unknown),
            ("write", 204, "", Outcome::Done(json!({}))),
            ("cas", 409, "", Outcome::Done(json!({ "refused": true }))),
        ] {
            let request = json!({ "type": kind, "key": "a" });
            let call = Call { node: 0, number: 0, request, deadline: Instant::now() };
            let received =
                Received { status: Some(status), is_error: status > 299, body: body.to_owned() };
            assert_eq!(
                context.interpret(&call, &received).outcome,
                outcome,
                "{kind} {status} {body}"
            );
        }
    }
}
