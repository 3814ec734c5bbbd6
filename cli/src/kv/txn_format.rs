//! Parses a transaction in the format of `etcdctl txn`.
//!
//! ```text
//! value("greeting") = "hello"       conditions on value, version, create, mod and lease, with = != < >
//!                                   an empty line
//! put greeting "good morning"       operations if all conditions hold: put, get, del
//!                                   an empty line
//! get greeting                      operations otherwise
//! ```

use base64::{Engine, prelude::BASE64_STANDARD};
use kv::transaction::OPERATIONS_MAX;
use serde_json::{Map, Value, json};

/// Word processors and chats replace straight quotes by these.
const TYPOGRAPHIC_QUOTES: [char; 7] =
    ['\u{201c}', '\u{201d}', '\u{201e}', '\u{2018}', '\u{2019}', '\u{201a}', '\u{ab}'];

/// Parses the whole input into the body of the request.
pub(super) fn transaction(text: &str) -> Result<Value, String> {
    let mut parts = [Vec::new(), Vec::new(), Vec::new()];
    let mut part_index = 0;
    for (number, line) in text.lines().enumerate() {
        let line = line.trim();
        if line.is_empty() {
            part_index += 1;
            continue;
        }
        let part = parts.get_mut(part_index).ok_or("There are more than three parts.")?;
        let parsed = if part_index == 0 { condition(line) } else { operation(line) };
        part.push(parsed.map_err(|what| format!("Line {}: {what}.", number + 1))?);
    }
    if let Some(part) = parts.iter().find(|part| part.len() > OPERATIONS_MAX) {
        return Err(format!(
            "A part of the transaction has {} lines, and the limit is {OPERATIONS_MAX}. Split the transaction.",
            part.len()
        ));
    }
    let [compare, success, failure] = parts;
    Ok(json!({ "compare": compare, "success": success, "failure": failure }))
}

/// Parses a condition such as `value("greeting") = "hello"`.
fn condition(line: &str) -> Result<Value, String> {
    let syntax = || r#"a condition is written as value("KEY") = "TEXT""#.to_owned();
    let (target, rest) = line.split_once('(').ok_or_else(syntax)?;
    let (key, rest) = token(rest, Some(')'))?;
    let rest = rest.trim_start().strip_prefix(')').ok_or_else(syntax)?.trim_start();
    let relations = [("!=", "NOT_EQUAL"), ("=", "EQUAL"), ("<", "LESS"), (">", "GREATER")];
    let relation = relations.iter().find_map(|(sign, name)| Some((name, rest.strip_prefix(sign)?)));
    let (relation, rest) = relation.ok_or("the comparison must be =, !=, < or >")?;
    let (operand, rest) = token(rest, None)?;
    if !rest.trim().is_empty() {
        return Err(syntax());
    }
    let (target, name) = match target.trim() {
        "value" | "val" => ("VALUE", "value"),
        "version" | "ver" => ("VERSION", "version"),
        "create" | "c" => ("CREATE", "create_revision"),
        "mod" | "m" => ("MOD", "mod_revision"),
        "lease" => ("LEASE", "lease"),
        other => {
            return Err(format!(
                "{other:?} cannot be compared, only value, version, create, mod and lease"
            ));
        }
    };
    let operand = match name {
        "value" => to_base64(operand.as_bytes()),
        _ if operand.parse::<i64>().is_ok() => operand.into(),
        _ => return Err(format!("{operand:?} is not a whole number")),
    };
    let mut condition = Map::new();
    condition.insert("key".to_owned(), to_base64(key.as_bytes()));
    condition.insert("target".to_owned(), target.into());
    condition.insert("result".to_owned(), (*relation).into());
    condition.insert(name.to_owned(), operand);
    Ok(condition.into())
}

/// Parses an operation such as `put greeting "good morning"`.
fn operation(line: &str) -> Result<Value, String> {
    let (mut tokens, mut rest) = (Vec::new(), line);
    while !rest.trim().is_empty() {
        let (token, after) = token(rest, None)?;
        assert!(after.len() < rest.len(), "a token has at least one character");
        tokens.push(token);
        rest = after;
    }
    let tokens: Vec<&str> = tokens.iter().map(String::as_str).collect();
    let key = |key: &str| to_base64(key.as_bytes());
    match tokens.as_slice() {
        ["put", name, value] => {
            Ok(json!({ "request_put": { "key": key(name), "value": key(value) } }))
        }
        ["get", name] => Ok(json!({ "request_range": { "key": key(name) } })),
        ["del", name] => Ok(json!({ "request_delete_range": { "key": key(name) } })),
        _ => Err("an operation is written as put KEY VALUE, get KEY or del KEY".to_owned()),
    }
}

/// Splits off the first token, which may be a string in quotes with JSON's escapes. Without quotes it ends at
/// white space or before `delimiter`.
fn token(text: &str, delimiter: Option<char>) -> Result<(String, &str), String> {
    let text = text.trim_start();
    if let Some(quote) = text.chars().next().filter(|first| TYPOGRAPHIC_QUOTES.contains(first)) {
        return Err(format!(
            "it has the typographic quote {quote}, so it is unclear where the text ends; use straight quotes, as in \
             \"KEY\""
        ));
    }
    if text.starts_with('\'') {
        return Err(
            "single quotes do not delimit a text; use double quotes, as in \"KEY\", or \"'KEY'\" if they belong to it"
                .to_owned(),
        );
    }
    if !text.starts_with('"') {
        let end =
            text.find(|it: char| it.is_whitespace() || Some(it) == delimiter).unwrap_or(text.len());
        return Ok((text[..end].to_owned(), &text[end..]));
    }
    let mut strings = serde_json::Deserializer::from_str(text).into_iter::<String>();
    match strings.next() {
        Some(Ok(token)) => Ok((token, &text[strings.byte_offset()..])),
        _ => Err(format!("{text} has no closing quote")),
    }
}

fn to_base64(bytes: &[u8]) -> Value {
    BASE64_STANDARD.encode(bytes).into()
}

#[cfg(test)]
mod tests {
    use super::{condition, operation, transaction};
    use serde_json::json;

    #[test]
    fn the_format_is_that_of_etcdctl() {
        let text = "mod(\"k\") > \"0\"\n\nput k \"a \\\"b\\\"\"\n\nget k\ndel k\n";
        let read = transaction(text).unwrap();
        assert_eq!(
            read,
            json!({
                "compare": [{ "key": "aw==", "target": "MOD", "result": "GREATER", "mod_revision": "0" }],
                "success": [{ "request_put": { "key": "aw==", "value": "YSAiYiI=" } }],
                "failure": [
                    { "request_range": { "key": "aw==" } },
                    { "request_delete_range": { "key": "aw==" } },
                ],
            })
        );
        assert_eq!(transaction("").unwrap()["success"], json!([]));
    }

    #[test]
    fn a_parenthesis_ends_only_the_key_of_a_condition() {
        assert_eq!(operation("put r f(x)"), Ok(operation("put r \"f(x)\"").unwrap()));
        assert_eq!(condition("value(r) = f(x)"), Ok(condition("value(r) = \"f(x)\"").unwrap()));
        assert!(operation(")").is_err());
    }

    #[test]
    fn single_quotes_are_refused_around_a_text_but_not_inside() {
        for wrong in ["value('k') = \"v\"", "value(k) = 'v'", "\nput 'k' v"] {
            assert!(transaction(wrong).unwrap_err().contains("use double quotes"), "{wrong}");
        }
        assert!(transaction("value(it's) = \"'v'\"").is_ok());
    }

    #[test]
    fn an_invalid_line_is_refused() {
        for wrong in
            ["k = 1", "value(k", "size(k) = 1", "mod(k) = x", "mod(k) ~ 1", "value(k) = a b"]
        {
            assert!(condition(wrong).is_err(), "{wrong}");
        }
        for wrong in ["put k", "get", "move a b", "put k \"open"] {
            assert!(operation(wrong).is_err(), "{wrong}");
        }
        let typographic = transaction("value(\u{201c}k\u{201d}) = \u{201c}v\u{201d}").unwrap_err();
        assert!(typographic.contains("Line 1") && typographic.contains("straight quotes"));
        assert!(transaction("\nget \u{201c}k\u{201d}").unwrap_err().contains("straight quotes"));
        assert!(transaction("\nput k \"\u{201c}v\u{201d}\"").is_ok(), "such a value is possible");
        let puts = |count| format!("\n{}", "get k\n".repeat(count));
        assert!(transaction(&puts(128)).is_ok());
        let message = transaction(&puts(200)).unwrap_err();
        assert!(message.contains("200 lines, and the limit is 128"), "{message}");
        assert!(transaction("\n\n\nget k").unwrap_err().contains("three parts"));
        assert!(transaction("\nfly k").unwrap_err().contains("Line 2"));
    }
}
