//! [`Message`]: one line of Maelstrom's protocol, and the codes of its errors.
//!
//! ```text
//!   {"src": "c1", "dest": "n0", "body": {"type": "echo", "msg_id": 1, "echo": "hello"}}
//! ```

use std::fmt;

use serde_json::{Value, json};

use crate::{language::Language, translate};

/// The address of the tester itself, to which a node sends `idle` and `show`.
pub const LAB: &str = "lab";

/// The codes of error replies that the lab sends or interprets.
pub mod code {
    /// No reply came in time. The outcome is unknown.
    pub const TIMEOUT: i64 = 0;
    /// The type of the request is not supported.
    pub const NOT_SUPPORTED: i64 = 10;
    /// The request cannot be served now.
    pub const TEMPORARILY_UNAVAILABLE: i64 = 11;
    /// The request lacks a field, or has a wrong one.
    pub const MALFORMED_REQUEST: i64 = 12;
    /// The node has failed while handling the request. The outcome is unknown.
    pub const CRASH: i64 = 13;
    /// The key does not exist.
    pub const KEY_DOES_NOT_EXIST: i64 = 20;
    /// The key's value differs from the value that the request expects.
    pub const PRECONDITION_FAILED: i64 = 22;

    /// The code, if this body is an error. Maelstrom's library for Go omits the code 0.
    #[must_use]
    pub fn of(body: &serde_json::Value) -> Option<i64> {
        if body["type"] != "error" {
            return None;
        }
        body.get("code").map_or(Some(TIMEOUT), serde_json::Value::as_i64)
    }

    /// True if an error with this code says that the request has not taken effect, and never will.
    #[must_use]
    pub const fn is_definite(code: i64) -> bool {
        matches!(code, 1 | 10 | 11 | 12 | 14 | 20 | 21 | 22 | 30)
    }
}

/// A message between nodes, clients and services.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Message {
    /// The sender, to which replies go. A node that forwards a request may name the client here.
    pub src: String,
    /// The receiver.
    pub dest: String,
    /// A JSON object.
    pub body: Value,
}

impl Message {
    /// A message with this body.
    #[must_use]
    pub fn new(src: &str, dest: &str, body: Value) -> Self {
        Self { src: src.to_owned(), dest: dest.to_owned(), body }
    }

    /// Parses a line that a program has written.
    ///
    /// # Errors
    /// A [`LineError`] if the line is not a valid message.
    pub fn parse(line: &[u8]) -> Result<Self, LineError> {
        // Unlike the generic `from_slice`, this parser is compiled in `serde_json`, which every profile optimizes.
        let value = str::from_utf8(line).ok().and_then(|text| text.parse().ok());
        let Value::Object(fields) = value.ok_or(LineError::NotJson)? else {
            return Err(LineError::NotAnObject);
        };

        let mut src = None;
        let mut dest = None;
        let mut body = None;
        let mut unknown = None;
        for (key, value) in fields {
            match (key.as_str(), value) {
                ("src", Value::String(name)) => src = Some(name),
                ("dest", Value::String(name)) => dest = Some(name),
                ("body", value @ Value::Object(_)) => body = Some(value),
                ("id", _) => {}
                _ => unknown = unknown.or(Some(key)),
            }
        }

        // A known field of the wrong type also counts as unknown above, so these more precise errors come first.
        let src = src.ok_or(LineError::NoName("src"))?;
        let dest = dest.ok_or(LineError::NoName("dest"))?;
        let body = body.ok_or(LineError::NoBody)?;
        match unknown {
            Some(key) => Err(LineError::UnknownField(key.chars().take(40).collect())),
            None => Ok(Self { src, dest, body }),
        }
    }

    /// Serializes the message for a program, without a line break. `id` numbers the delivered messages, as in
    /// Maelstrom.
    #[must_use]
    pub fn to_line(&self, id: u64) -> String {
        let src = json!(self.src);
        let dest = json!(self.dest);
        format!(r#"{{"id":{id},"src":{src},"dest":{dest},"body":{}}}"#, self.body)
    }

    /// The `type` of the body, or the empty string.
    #[must_use]
    pub fn kind(&self) -> &str {
        self.body["type"].as_str().unwrap_or_default()
    }

    /// The number of the request to which this message replies.
    #[must_use]
    pub fn in_reply_to(&self) -> Option<u64> {
        self.body["in_reply_to"].as_u64()
    }

    /// A reply with this body, to which `in_reply_to` is added.
    #[must_use]
    pub fn reply(&self, mut body: Value) -> Self {
        if let Some(msg_id) = self.body.get("msg_id") {
            body["in_reply_to"] = msg_id.clone();
        }
        Self::new(&self.dest, &self.src, body)
    }

    /// An error reply.
    #[must_use]
    pub fn error(&self, code: i64, text: &str) -> Self {
        self.reply(json!({ "type": "error", "code": code, "text": text }))
    }
}

/// Why a line is not a valid message. The error is displayed as a clause, such as "it is not JSON".
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum LineError {
    /// The line is not a single JSON value.
    NotJson,
    /// The line is JSON, but not an object.
    NotAnObject,
    /// `src` or `dest` is missing, or is not a string.
    NoName(&'static str),
    /// `body` is missing, or is not an object.
    NoBody,
    /// The object has a field other than `src`, `dest`, `body` and `id`.
    UnknownField(String),
}

impl LineError {
    fn describe(&self, language: Language) -> String {
        match self {
            Self::NotJson => translate!(language, "it is not JSON", "ce n'est pas du JSON"),
            Self::NotAnObject => {
                translate!(language, "it is not a JSON object", "ce n'est pas un objet JSON")
            }
            Self::NoName(field) => translate!(
                language,
                "its `{field}` is missing or is not a string",
                "son champ `{field}` manque ou n'est pas une chaîne"
            ),
            Self::NoBody => translate!(
                language,
                "its `body` is missing or is not an object",
                "son champ `body` manque ou n'est pas un objet"
            ),
            Self::UnknownField(field) => translate!(
                language,
                "its field `{field}` belongs inside `body`",
                "son champ `{field}` doit se trouver dans `body`"
            ),
        }
    }

    /// Guesses the mistake from the beginning of the line, and says how to fix it, in English and in French.
    fn advice(&self, quoted: &str) -> [&'static str; 2] {
        if quoted.starts_with("{'") {
            [
                "JSON needs double quotes: print `json.dumps(message)`. To log it instead, use `node.log(...)` or \
                 `print(..., file=sys.stderr)`.",
                "JSON exige des guillemets doubles : affichez `json.dumps(message)`. Pour un log, utilisez \
                 `node.log(...)` ou `print(..., file=sys.stderr)`.",
            ]
        } else if quoted.starts_with("[object Object]")
            || quoted.starts_with("{ src:")
            || quoted == "{"
        {
            [
                "A message must be JSON on one line, and `console.log(message)` prints something else. Write \
                 `console.log(JSON.stringify(message))`. If you already call `JSON.stringify` or `json.dumps`, remove \
                 the argument that indents.",
                "Un message doit être du JSON sur une seule ligne, or `console.log(message)` affiche autre chose. \
                 Écrivez `console.log(JSON.stringify(message))`. Si vous appelez déjà `JSON.stringify` ou \
                 `json.dumps`, retirez l'argument d'indentation.",
            ]
        } else if *self == Self::NotJson {
            [
                "Standard output is for messages only. Log with `node.log(...)`, `print(..., file=sys.stderr)` or \
                 `console.error(...)`, or in Go with `log.Println(...)`.",
                "La sortie standard est réservée aux messages. Pour vos logs, utilisez `node.log(...)`, \
                 `print(..., file=sys.stderr)` ou `console.error(...)`, ou en Go `log.Println(...)`.",
            ]
        } else if *self != Self::NotAnObject {
            [
                "A message has the form {\"src\": ..., \"dest\": ..., \"body\": {...}}.",
                "Un message a la forme {\"src\": ..., \"dest\": ..., \"body\": {...}}.",
            ]
        } else {
            [
                "Write one message per line to standard output, and everything else to standard error.",
                "N'y écrivez qu'un message par ligne, et tout le reste sur la sortie d'erreur.",
            ]
        }
    }

    /// Describes the bad line and gives advice. The text follows the node's name. `quoted` is the line, possibly
    /// truncated.
    #[must_use]
    pub fn blame(&self, quoted: &str, language: Language) -> String {
        let advice = language.choose(self.advice(quoted));
        let error = self.describe(language);
        if quoted.trim().is_empty() {
            translate!(
                language,
                "has written an empty line to standard output. {advice}",
                "a écrit une ligne vide sur la sortie standard. {advice}"
            )
        } else {
            translate!(
                language,
                "has written `{quoted}` to standard output, but {error}. {advice}",
                "a écrit `{quoted}` sur la sortie standard, mais {error}. {advice}"
            )
        }
    }
}

impl fmt::Display for LineError {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.write_str(&self.describe(Language::English))
    }
}

/// The name of the node with this index: `n0`, `n1`, ...
#[must_use]
pub fn node_name(node: usize) -> String {
    format!("n{node}")
}

/// The body of the first request that a node gets after each start, without its `msg_id`.
#[must_use]
pub fn init_body(name: &str, names: &[String]) -> Value {
    json!({ "type": "init", "node_id": name, "node_ids": names })
}

/// Formats JSON on one line, truncated to `characters_max` characters so that it fits into a sentence.
#[must_use]
pub fn abbreviate(value: &Value, characters_max: usize) -> String {
    let mut text = value.to_string();
    if let Some((end, _)) = text.char_indices().nth(characters_max) {
        text.truncate(end);
        text.push('…');
    }
    text
}

/// Formats JSON with sorted fields, so that equal values give equal texts.
pub(crate) fn canonical_text(value: &Value) -> String {
    let mut sorted = value.clone();
    sorted.sort_all_objects();
    sorted.to_string()
}
