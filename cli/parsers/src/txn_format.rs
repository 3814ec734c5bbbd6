//! Parses a transaction in the format of `etcdctl txn`.
//!
//! ```text
//! value("greeting") = "hello"       conditions on value, version, create, mod and lease, with = != < >
//!                                   an empty line
//! put greeting "good morning"       operations if all conditions hold: put, get, del
//!                                   an empty line
//! get greeting                      operations otherwise
//! ```

use etcd_messages::etcdserverpb::{
    Compare, DeleteRangeRequest, PutRequest, RangeRequest, RequestOp, TxnRequest,
    compare::{CompareResult, CompareTarget, TargetUnion},
    request_op::Request,
};
use kv::transaction::OPERATIONS_MAX;

/// Word processors and chat apps replace straight quotes with these.
const TYPOGRAPHIC_QUOTES: [char; 7] =
    ['\u{201c}', '\u{201d}', '\u{201e}', '\u{2018}', '\u{2019}', '\u{201a}', '\u{ab}'];

/// Parses the whole input into the body of the request.
pub fn transaction(text: &str) -> Result<TxnRequest, String> {
    let mut compare = Vec::new();
    let mut success = Vec::new();
    let mut failure = Vec::new();
    let mut part_index = 0;
    for (number, line) in text.lines().enumerate() {
        let line = line.trim();
        if line.is_empty() {
            part_index += 1;
            continue;
        }
        let parsed = match part_index {
            0 => condition(line).map(|parsed| compare.push(parsed)),
            1 => operation(line).map(|parsed| success.push(parsed)),
            2 => operation(line).map(|parsed| failure.push(parsed)),
            _ => {
                return Err(
                    "The transaction has more than three parts. Remove the extra empty lines."
                        .to_owned(),
                );
            }
        };
        parsed.map_err(|what| format!("Line {}: {what}.", number + 1))?;
    }
    let lines = compare.len().max(success.len()).max(failure.len());
    if lines > OPERATIONS_MAX {
        return Err(format!(
            "A part of the transaction has {lines} lines, but the limit is {OPERATIONS_MAX}. Split the transaction."
        ));
    }
    Ok(TxnRequest { compare, success, failure })
}

/// Parses a condition such as `value("greeting") = "hello"`.
fn condition(line: &str) -> Result<Compare, String> {
    let syntax = || r#"the condition is not valid; write value("KEY") = "TEXT""#.to_owned();
    let (target, rest) = line.split_once('(').ok_or_else(syntax)?;
    let (key, rest) = token(rest, Some(')'))?;
    let rest = rest.trim_start().strip_prefix(')').ok_or_else(syntax)?.trim_start();
    let relations = [
        ("!=", CompareResult::NotEqual),
        ("=", CompareResult::Equal),
        ("<", CompareResult::Less),
        (">", CompareResult::Greater),
    ];
    let relation = relations.iter().find_map(|(sign, name)| Some((name, rest.strip_prefix(sign)?)));
    let (relation, rest) = relation.ok_or("the comparison must be =, !=, < or >")?;
    let (operand, rest) = token(rest, None)?;
    if !rest.trim().is_empty() {
        return Err(syntax());
    }
    let number = || operand.parse().map_err(|_| format!("{operand:?} is not a whole number"));
    let (target, operand) = match target.trim() {
        "value" | "val" => (CompareTarget::Value, TargetUnion::Value(operand.into())),
        "version" | "ver" => (CompareTarget::Version, TargetUnion::Version(number()?)),
        "create" | "c" => (CompareTarget::Create, TargetUnion::CreateRevision(number()?)),
        "mod" | "m" => (CompareTarget::Mod, TargetUnion::ModRevision(number()?)),
        "lease" => (CompareTarget::Lease, TargetUnion::Lease(number()?)),
        other => {
            return Err(format!(
                "{other:?} cannot be compared; use value, version, create, mod or lease"
            ));
        }
    };
    let key = key.into();
    let target = target.into();
    let result = (*relation).into();
    Ok(Compare { key, target, result, target_union: Some(operand), ..Compare::default() })
}

/// Parses an operation such as `put greeting "good morning"`.
fn operation(line: &str) -> Result<RequestOp, String> {
    let mut tokens = Vec::new();
    let mut rest = line;
    while !rest.trim().is_empty() {
        let (token, after) = token(rest, None)?;
        assert!(after.len() < rest.len(), "a token has at least one character");
        tokens.push(token);
        rest = after;
    }
    let tokens: Vec<&str> = tokens.iter().map(String::as_str).collect();
    let key = tokens.get(1).copied().unwrap_or_default().to_owned().into();
    let request = match tokens[..] {
        ["put", _, value] => Request::RequestPut(PutRequest {
            key,
            value: value.to_owned().into(),
            ..Default::default()
        }),
        ["get", _] => Request::RequestRange(RangeRequest { key, ..Default::default() }),
        ["del", _] => Request::RequestDeleteRange(DeleteRangeRequest { key, ..Default::default() }),
        _ => {
            return Err(
                "the operation is not valid; write put KEY VALUE, get KEY or del KEY".to_owned()
            );
        }
    };
    Ok(RequestOp { request: Some(request) })
}

/// Splits off the first token, which may be a string in quotes with JSON's escapes. Without quotes it ends at
/// white space or before `delimiter`.
fn token(text: &str, delimiter: Option<char>) -> Result<(String, &str), String> {
    let text = text.trim_start();
    if let Some(quote) = text.chars().next().filter(|first| TYPOGRAPHIC_QUOTES.contains(first)) {
        return Err(format!(
            "the line contains the typographic quote {quote}, so it is unclear where the text ends; use straight \
             quotes, as in \"KEY\""
        ));
    }
    if text.starts_with('\'') {
        return Err(
            "single quotes do not delimit a string; use double quotes, as in \"KEY\", or \"'KEY'\" if the single \
             quotes are part of the string"
                .to_owned(),
        );
    }
    if !text.starts_with('"') {
        let end = text
            .find(|character: char| character.is_whitespace() || Some(character) == delimiter)
            .unwrap_or(text.len());
        return Ok((text[..end].to_owned(), &text[end..]));
    }
    let mut strings = serde_json::Deserializer::from_str(text).into_iter::<String>();
    match strings.next() {
        Some(Ok(token)) => Ok((token, &text[strings.byte_offset()..])),
        _ => Err(format!("{text} has no closing quote")),
    }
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
            json!(read),
            json!({
                "compare": [{ "key": "aw==", "target": "MOD", "result": "GREATER", "mod_revision": "0" }],
                "success": [{ "request_put": { "key": "aw==", "value": "YSAiYiI=" } }],
                "failure": [
                    { "request_range": { "key": "aw==" } },
                    { "request_delete_range": { "key": "aw==" } },
                ],
            })
        );
        assert_eq!(transaction("").unwrap().success, []);
    }

    #[test]
    fn a_parenthesis_ends_a_key_only_in_a_condition() {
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
        assert!(message.contains("200 lines, but the limit is 128"), "{message}");
        assert!(transaction("\n\n\nget k").unwrap_err().contains("three parts"));
        assert!(transaction("\nfly k").unwrap_err().contains("Line 2"));
    }
}
