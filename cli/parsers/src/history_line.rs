//! Converts between a line of a history, which is a JSON object, and an event.

use std::collections::BTreeMap;

use data_encoding::HEXLOWER_PERMISSIVE as HEX;
use history_checker::{Event, EventKind, OpInput, OpOutput, Process};
use serde_json::{Map, Value, json};

use super::exact::{self, Numbers};

/// The maximum number of JSON values in a line. An event has only a few fields, and parsing more would take a lot of
/// memory.
const JSON_PARTS_MAX: usize = 1_000;

/// The content of a line.
#[derive(Debug, PartialEq, Eq)]
pub struct ParsedEvent {
    /// The client.
    pub process: Process,
    /// What has happened.
    pub kind: EventKind,
    /// When it happened, if the line says so.
    pub time_ns: Option<u64>,
}

/// The operations of a key/value store.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Function {
    Read,
    Write,
    CompareAndSet,
    Delete,
}

impl Function {
    const ALL: [Self; 4] = [Self::Read, Self::Write, Self::CompareAndSet, Self::Delete];

    const fn name(self) -> &'static str {
        match self {
            Self::Read => "read",
            Self::Write => "write",
            Self::CompareAndSet => "cas",
            Self::Delete => "delete",
        }
    }

    const fn of(call: &OpInput) -> Self {
        match call {
            OpInput::Read => Self::Read,
            OpInput::Write(_) => Self::Write,
            OpInput::CompareAndSet { .. } => Self::CompareAndSet,
            OpInput::Delete => Self::Delete,
        }
    }
}

/// Parses lines one after the other. The meaning of a response depends on its invocation.
#[derive(Debug, Default)]
pub struct Lines {
    pending: BTreeMap<Process, Function>,
    /// Whether the invocations so far have keys.
    has_keys: Option<bool>,
    keys: Numbers,
    values: Numbers,
}

impl Lines {
    /// Parses a line.
    ///
    /// # Errors
    /// A message that says what is wrong with the line.
    pub fn read(&mut self, text: &str) -> Result<ParsedEvent, String> {
        if count_parts(text) > JSON_PARTS_MAX {
            return Err(format!(
                "the line contains more than {JSON_PARTS_MAX} values, which is too many for an event"
            ));
        }
        let mut value: Value = serde_json::from_str(text)
            .map_err(|error| format!("this is not JSON: {}", describe_json_error(&error)))?;
        exact::restore(&mut value, text);
        let Value::Object(fields) = value else {
            return Err(String::from(
                "the line is not a JSON object; write each event like {\"process\":1, ...}",
            ));
        };
        let process = fields.get("process").and_then(Value::as_u64).map(Process);
        let process = process.ok_or_else(|| {
            format!(
                "\"process\" must be a whole number, but is {}",
                describe_field(&fields, "process")
            )
        })?;
        let time_ns = match fields.get("time") {
            None => None,
            Some(time) => Some(time.as_u64().ok_or_else(|| {
                format!("\"time\" must be a whole number of nanoseconds, but is {time}")
            })?),
        };
        let kind = self.parse_kind(process, &fields)?;
        Ok(ParsedEvent { process, kind, time_ns })
    }

    fn parse_kind(
        &mut self,
        process: Process,
        fields: &Map<String, Value>,
    ) -> Result<EventKind, String> {
        let kind = fields.get("type").and_then(Value::as_str);
        if kind == Some("invoke") {
            let function = parse_function(fields)?;
            let op = parse_input(function, fields, &mut self.values)?;
            let kind = EventKind::Invoke { key: self.parse_key(fields)?, op };
            self.pending.insert(process, function);
            return Ok(kind);
        }
        if !matches!(kind, Some("ok" | "fail" | "info")) {
            return Err(format!(
                "\"type\" must be \"invoke\", \"ok\", \"fail\" or \"info\", but is {}",
                describe_field(fields, "type")
            ));
        }
        let function = self.pending.remove(&process).ok_or_else(|| {
            let process = process.0;
            format!(
                "process {process} has a response but no invocation; write its \"invoke\" on an earlier line"
            )
        })?;
        if let Some(name) = fields.get("f")
            && name.as_str() != Some(function.name())
        {
            let function = function.name();
            return Err(format!(
                "this is the response to a {name}, but the process invoked a {function}"
            ));
        }
        match kind {
            Some("ok") => parse_output(function, fields, &mut self.values).map(EventKind::Ok),
            Some("fail") => Ok(EventKind::Fail),
            _ => Ok(EventKind::Info),
        }
    }

    /// Parses the key, and requires that either all invocations have a key or none does. Otherwise an invocation with a
    /// misspelt field name would count as an operation on another key.
    fn parse_key(&mut self, fields: &Map<String, Value>) -> Result<Vec<u8>, String> {
        check_spelling(fields, "key")?;
        let key = fields.get("key");
        let has_key = key.is_some();
        match (key, *self.has_keys.get_or_insert(has_key)) {
            (None, false) => Ok(Vec::new()),
            (Some(key), true) => parse_bytes(key, &mut self.keys, || {
                format!("\"key\" must be a string or a number, but is {key}")
            }),
            (None, true) => {
                Err("this invocation has no \"key\", but earlier invocations have one; add the key".to_owned())
            }
            (Some(_), false) => Err(
                "this invocation has a \"key\", but the first invocation does not; give each invocation a key"
                    .to_owned(),
            ),
        }
    }
}

/// Formats an event as a line. `input` is the invocation that a response belongs to.
pub fn text(event: &Event, input: Option<&OpInput>) -> String {
    let mut line = json!({ "process": event.process.0 });
    let (kind, call) = match &event.kind {
        EventKind::Invoke { op, .. } => ("invoke", Some(op)),
        EventKind::Ok(_) => ("ok", input),
        EventKind::Fail => ("fail", input),
        EventKind::Info => ("info", input),
    };
    line["type"] = kind.into();
    if let Some(call) = call {
        line["f"] = Function::of(call).name().into();
    }
    match &event.kind {
        EventKind::Invoke { key, op: call } => {
            line["key"] = to_json(key);
            match call {
                OpInput::Write(new) => line["value"] = to_json(new),
                OpInput::CompareAndSet { expected, new } => {
                    line["value"] = json!([optional_to_json(expected.as_ref()), to_json(new)]);
                }
                OpInput::Read | OpInput::Delete => {}
            }
        }
        EventKind::Ok(OpOutput::Found(found)) => line["value"] = optional_to_json(found.as_ref()),
        EventKind::Ok(OpOutput::Mismatch) => line["value"] = false.into(),
        EventKind::Ok(OpOutput::Deleted(was_there)) => line["value"] = (*was_there).into(),
        EventKind::Ok(OpOutput::Written) | EventKind::Fail | EventKind::Info => {}
    }
    line["time"] = event.time_ns.into();
    line.to_string()
}

fn optional_to_json(bytes: Option<&Vec<u8>>) -> Value {
    bytes.map_or(Value::Null, |bytes| to_json(bytes))
}

/// Text as a string, other bytes as {"hex":"00ff"}.
fn to_json(bytes: &[u8]) -> Value {
    match str::from_utf8(bytes) {
        Ok(text) => text.into(),
        Err(_) => json!({ "hex": HEX.encode(bytes) }),
    }
}

/// Estimates the number of values in a JSON text.
fn count_parts(text: &str) -> usize {
    let mut is_text = false;
    let mut bytes = text.bytes();
    let mut count = 0;
    while let Some(byte) = bytes.next() {
        match byte {
            b'"' => is_text = !is_text,
            b'\\' if is_text => _ = bytes.next(),
            b',' | b'[' | b'{' if !is_text => count += 1,
            _ => {}
        }
    }
    count
}

fn parse_function(fields: &Map<String, Value>) -> Result<Function, String> {
    let name = fields.get("f").and_then(Value::as_str);
    let function = Function::ALL.into_iter().find(|function| Some(function.name()) == name);
    function.ok_or_else(|| {
        format!(
            "\"f\" must be \"read\", \"write\", \"cas\" or \"delete\", but is {}",
            describe_field(fields, "f")
        )
    })
}

/// Refuses a misspelling of an optional field, such as `"Key"`, because ignoring the field would change the verdict.
fn check_spelling(fields: &Map<String, Value>, name: &str) -> Result<(), String> {
    if fields.contains_key(name) {
        return Ok(());
    }
    let is_similar =
        |field: &&String| field.trim().trim_start_matches(':').eq_ignore_ascii_case(name);
    match fields.keys().find(is_similar) {
        Some(field) => Err(format!("the field {field:?} must be written {name:?}")),
        None => Ok(()),
    }
}

fn parse_input(
    function: Function,
    fields: &Map<String, Value>,
    numbers: &mut Numbers,
) -> Result<OpInput, String> {
    let error = |expected: &str| format!("{expected}, but is {}", describe_field(fields, "value"));
    let value = fields.get("value").unwrap_or(&Value::Null);
    match function {
        Function::Read => Ok(OpInput::Read),
        Function::Delete => Ok(OpInput::Delete),
        Function::Write => {
            let error = || error("the \"value\" of a write must be a string or a number");
            parse_bytes(value, numbers, error).map(OpInput::Write)
        }
        Function::CompareAndSet => {
            let error = || error("the \"value\" of a cas must be [expected, new]");
            let Some([expected, new]) = value.as_array().map(Vec::as_slice) else {
                return Err(error());
            };
            let expected = parse_optional(expected, numbers, error)?;
            Ok(OpInput::CompareAndSet { expected, new: parse_bytes(new, numbers, error)? })
        }
    }
}

fn parse_output(
    function: Function,
    fields: &Map<String, Value>,
    numbers: &mut Numbers,
) -> Result<OpOutput, String> {
    let value = fields.get("value");
    let error = |expected: &str| format!("{expected}, but is {}", describe_field(fields, "value"));
    match (function, value) {
        (Function::Read, _) => {
            let error = || {
                error("the \"value\" of the response to a read must be a string, a number or null")
            };
            parse_optional(value.ok_or_else(error)?, numbers, error).map(OpOutput::Found)
        }
        (Function::Write, _) => Ok(OpOutput::Written),
        (Function::CompareAndSet, Some(Value::Bool(false))) => Ok(OpOutput::Mismatch),
        (Function::CompareAndSet, None | Some(Value::Bool(true) | Value::Array(_))) => {
            check_spelling(fields, "value").map(|()| OpOutput::Written)
        }
        (Function::CompareAndSet, _) => {
            Err(error("the \"value\" of the response to a cas must be true, false or missing"))
        }
        (Function::Delete, Some(Value::Bool(was_there))) => Ok(OpOutput::Deleted(*was_there)),
        (Function::Delete, _) => {
            Err(error("the \"value\" of the response to a delete must be true or false"))
        }
    }
}

/// Like [`parse_bytes`], for a value that may be null.
fn parse_optional(
    value: &Value,
    numbers: &mut Numbers,
    error: impl FnOnce() -> String,
) -> Result<Option<Vec<u8>>, String> {
    if value.is_null() { Ok(None) } else { parse_bytes(value, numbers, error).map(Some) }
}

/// Parses a key or a value. `error` makes the message for JSON of another type.
fn parse_bytes(
    value: &Value,
    numbers: &mut Numbers,
    error: impl FnOnce() -> String,
) -> Result<Vec<u8>, String> {
    match value {
        Value::String(text) => numbers.bytes(text, false),
        Value::Number(number) => numbers.bytes(&number.to_string(), true),
        Value::Object(fields) if fields.len() == 1 => {
            let digits = fields.get("hex").and_then(Value::as_str);
            let bytes =
                digits.and_then(|digits| HEX.decode(digits.as_bytes()).ok()).ok_or_else(error)?;
            String::from_utf8(bytes)
                .map_or_else(|binary| Ok(binary.into_bytes()), |text| numbers.bytes(&text, false))
        }
        _ => Err(error()),
    }
}

/// Describes the content of a field for an error message.
fn describe_field(fields: &Map<String, Value>, name: &str) -> String {
    const CHARS_MAX: usize = 60;
    fields.get(name).map_or_else(
        || String::from("missing"),
        |value| command::table::truncate(&value.to_string(), CHARS_MAX),
    )
}

/// Describes a JSON error. The text is one line, so the column is enough.
fn describe_json_error(error: &serde_json::Error) -> String {
    let text = error.to_string();
    let reason = text.split(" at line").next().unwrap_or_default();
    format!("{reason} at column {}", error.column())
}

#[cfg(test)]
mod tests {
    use history_checker::{Event, EventKind, OpInput, OpOutput, Process};

    use super::{Lines, ParsedEvent, text};

    fn kinds(texts: &[&str]) -> Vec<EventKind> {
        let mut lines = Lines::default();
        texts.iter().map(|text| lines.read(text).unwrap().kind).collect()
    }

    #[test]
    fn a_line_is_parsed_as_an_event() {
        let text = r#"{"process":3,"type":"invoke","f":"write","key":"x","value":7,"time":12}"#;
        let op = OpInput::Write(b"7".to_vec());
        let kind = EventKind::Invoke { key: b"x".to_vec(), op };
        let line = ParsedEvent { process: Process(3), kind, time_ns: Some(12) };
        assert_eq!(Lines::default().read(text), Ok(line));
    }

    #[test]
    fn a_response_is_parsed_according_to_its_invocation() {
        let read = kinds(&[
            r#"{"process":1,"type":"invoke","f":"read"}"#,
            r#"{"process":1,"type":"ok","f":"read","value":null}"#,
        ]);
        assert_eq!(read[1], EventKind::Ok(OpOutput::Found(None)));
        for (fields, response) in [
            (r#""value":false"#, OpOutput::Mismatch),
            (r#""value":[null,"2"]"#, OpOutput::Written),
            (r#""value":true"#, OpOutput::Written),
            (r#""time":3"#, OpOutput::Written),
        ] {
            let swap = kinds(&[
                r#"{"process":1,"type":"invoke","f":"cas","value":[null,"2"]}"#,
                &format!(r#"{{"process":1,"type":"ok",{fields}}}"#),
            ]);
            assert_eq!(swap[1], EventKind::Ok(response));
        }
    }

    /// The events of writes that have each of these JSON texts as their key and value.
    fn written(values: &[&str]) -> Result<Vec<EventKind>, String> {
        let mut lines = Lines::default();
        let line = |value| {
            format!(r#"{{"process":1,"type":"invoke","f":"write","key":{value},"value":{value}}}"#)
        };
        values.iter().map(|value| lines.read(&line(value)).map(|event| event.kind)).collect()
    }

    #[test]
    fn a_number_is_the_same_however_it_is_written() {
        let is_same = |one, other| {
            let forwards = written(&[one, other]).unwrap();
            let backwards = written(&[other, one]).unwrap();
            assert_eq!(forwards[0] == forwards[1], backwards[0] == backwards[1], "{one}, {other}");
            forwards[0] == forwards[1]
        };
        for (one, other) in [
            ("1", "1.0"),
            ("1000", "1e3"),
            ("0", "-0.0"),
            ("1", r#""1""#),
            ("1", r#""1.0""#),
            ("1.0", r#""1""#),
            ("1.50", r#""1.50""#),
            ("1.0", r#"{"hex":"31"}"#),
            ("9007199254740993", "9007199254740993.0"),
        ] {
            assert!(is_same(one, other), "{one}, {other}");
        }
        for (one, other) in [
            ("1", "-1"),
            ("1", "10"),
            ("1", "0.1"),
            ("1", r#""01""#),
            ("1", r#"" 1""#),
            (r#""1""#, r#""1.0""#),
            ("100000000000000000001", "100000000000000000002"),
            ("0", "1.5e-9223372036854775808"),
        ] {
            assert!(!is_same(one, other), "{one}, {other}");
        }
        for values in [["1", r#""1""#, r#""1.0""#], [r#""1""#, r#""1.0""#, "1"]] {
            assert!(written(&values).unwrap_err().contains("could stand for either"));
        }
    }

    #[test]
    fn a_misspelt_optional_field_is_not_ignored() {
        let read = |key: &str| format!(r#"{{"process":1,"type":"invoke","f":"read",{key}:"x"}}"#);
        let swap = r#"{"process":1,"type":"invoke","f":"cas","value":[1,2]}"#.to_owned();
        for (first, second, message) in [
            (read(r#""key""#), read(r#""Key""#), r#"the field "Key" must be written "key""#),
            (read(r#""note""#), read(r#""key ""#), r#"the field "key " must be written "key""#),
            (read(r#""key""#), read(r#""kye""#), "earlier invocations have one"),
            (read(r#""kye""#), read(r#""key""#), "the first invocation does not"),
            (
                swap,
                r#"{"process":1,"type":"ok","Value":false}"#.to_owned(),
                r#"must be written "value""#,
            ),
        ] {
            let mut lines = Lines::default();
            lines.read(&first).unwrap();
            assert!(lines.read(&second).unwrap_err().contains(message), "{first} {second}");
        }
    }

    #[test]
    fn a_written_event_is_read_back() {
        let bytes = [b"".to_vec(), b"\"7\\ \n".to_vec(), vec![0, 255, 128], "ä✓".into()];
        for (index, new) in bytes.iter().enumerate() {
            let key = bytes[(index + 1) % bytes.len()].clone();
            for expected in [None, Some(key.clone())] {
                let swap = OpInput::CompareAndSet { expected: expected.clone(), new: new.clone() };
                for (call, responses) in [
                    (OpInput::Read, vec![OpOutput::Found(expected.clone())]),
                    (OpInput::Write(new.clone()), vec![OpOutput::Written]),
                    (swap, vec![OpOutput::Written, OpOutput::Mismatch]),
                    (OpInput::Delete, vec![OpOutput::Deleted(true), OpOutput::Deleted(false)]),
                ] {
                    let ends = responses.into_iter().map(EventKind::Ok);
                    for end in ends.chain([EventKind::Fail, EventKind::Info]) {
                        assert_is_read_back(&key, &call, end);
                    }
                }
            }
        }
    }

    fn assert_is_read_back(key: &[u8], call: &OpInput, end: EventKind) {
        let mut lines = Lines::default();
        let invoke = EventKind::Invoke { key: key.to_vec(), op: call.clone() };
        for (time_ns, kind) in [(1, invoke), (u64::MAX, end)] {
            let event = Event { time_ns, process: Process(7), kind };
            let line = text(&event, Some(call));
            assert!(!line.contains('\n'), "{line:?}");
            let Event { time_ns, process, kind } = event;
            let read = ParsedEvent { process, kind, time_ns: Some(time_ns) };
            assert_eq!(lines.read(&line), Ok(read), "{line}");
        }
    }

    #[test]
    fn an_invalid_line_gets_a_message() {
        let cases = [
            ("{", "this is not JSON: EOF while parsing an object at column 1"),
            ("[]", "the line is not a JSON object; write each event like {\"process\":1, ...}"),
            ("{}", "\"process\" must be a whole number, but is missing"),
            (
                r#"{"process":1,"type":"invoked"}"#,
                "\"type\" must be \"invoke\", \"ok\", \"fail\" or \"info\", but is \"invoked\"",
            ),
            (
                r#"{"process":1,"type":"invoke","f":"get"}"#,
                "\"f\" must be \"read\", \"write\", \"cas\" or \"delete\", but is \"get\"",
            ),
            (
                r#"{"process":1,"type":"invoke","f":"cas","value":"1"}"#,
                "the \"value\" of a cas must be [expected, new], but is \"1\"",
            ),
            (
                r#"{"process":1,"type":"invoke","f":"write","key":{"hex":"0g"},"value":1}"#,
                "\"key\" must be a string or a number, but is {\"hex\":\"0g\"}",
            ),
            (
                r#"{"process":1,"type":"info"}"#,
                "process 1 has a response but no invocation; write its \"invoke\" on an earlier line",
            ),
            (
                r#"{"process":1,"type":"ok","time":-1}"#,
                "\"time\" must be a whole number of nanoseconds, but is -1",
            ),
        ];
        for (text, message) in cases {
            assert_eq!(Lines::default().read(text), Err(message.to_owned()));
        }
        let many = format!("[{}]", "0,".repeat(2_000));
        assert_eq!(
            Lines::default().read(&many),
            Err("the line contains more than 1000 values, which is too many for an event"
                .to_owned())
        );
    }

    #[test]
    fn an_invalid_response_gets_a_message() {
        for (function, response, message) in [
            (
                "read",
                "{}",
                "the \"value\" of the response to a read must be a string, a number or null, but is missing",
            ),
            (
                "cas",
                r#"{"value":7}"#,
                "the \"value\" of the response to a cas must be true, false or missing, but is 7",
            ),
            (
                "delete",
                r#"{"value":null}"#,
                "the \"value\" of the response to a delete must be true or false, but is null",
            ),
            (
                "read",
                r#"{"f":"write"}"#,
                "this is the response to a \"write\", but the process invoked a read",
            ),
        ] {
            let mut lines = Lines::default();
            let invocation =
                format!(r#"{{"process":1,"type":"invoke","f":"{function}","value":[1,2]}}"#);
            lines.read(&invocation).unwrap();
            let response =
                response.replacen('{', r#"{"process":1,"type":"ok","#, 1).replace(",}", "}");
            assert_eq!(lines.read(&response), Err(message.to_owned()));
        }
    }
}
