//! Advice for slips, the ordinary programming mistakes of a learner, in English and in French.
//!
//! A slip is recognized by a phrase, either in an error from the interpreter or the library (`errors`), or in a warning
//! that the library or the shim has logged (`warnings`). `code` inspects the source lines that led to the slip.
//! `tests/tests/course/slips` contains an example program for each slip.

mod code;
mod errors;
mod warnings;

use serde_json::Value;

pub use self::code::lines_down_to;
use crate::{explain::quote_line, language::Language, traceback::Traceback, translate};

/// The prefix of a log line in which the library or the shim reports a likely slip.
const WARNING_MARK: &str = "warning: ";
/// The prefix of the lines that [`annotate`] adds below a warning.
const NOTE_MARK: &str = "note: ";
/// The first line of the paragraph about a warning.
pub(crate) const WARNING_TITLE: [&str; 2] =
    ["This may be the cause:", "Voici peut-être la cause :"];
/// The maximum number of warnings in an explanation.
const WARNINGS_MAX: usize = 3;

/// Advice for a program that exits or blocks without answering `init`.
pub const RUN_IS_MISSING: [&str; 2] = [
    "If you use the library, the last line of your program must be `node.run()`, with its parentheses, and outside \
     any function.",
    "Si vous utilisez la bibliothèque, la dernière ligne du programme doit être `node.run()`, avec ses parenthèses, \
     et hors de toute fonction.",
];

/// A common mistake that can be recognized from the text of an error or a warning.
struct Slip {
    /// The slip matches a text that contains any of these phrases.
    signs: &'static [&'static str],
    /// What to change, in English and in French.
    advice: [&'static str; 2],
}

fn find(slips: &[Slip], text: &str, language: Language) -> Option<&'static str> {
    let slip = slips.iter().find(|slip| slip.signs.iter().any(|sign| text.contains(sign)))?;
    Some(language.choose(slip.advice))
}

/// Advice for a program that crashed while handling `input`.
pub(crate) fn for_traceback(
    traceback: &Traceback,
    input: Option<&str>,
    language: Language,
) -> Option<String> {
    let error = traceback.error.first()?;
    let source = traceback.frames.first().map_or("", |frame| &frame.source);
    let lines = traceback.frames.first().map_or(&[][..], |frame| &frame.function);
    let input = input.and_then(|input| serde_json::from_str(input).ok()).unwrap_or(Value::Null);

    // Advice that refers to the learner's own code is preferred to general advice.
    let specific = for_missing_field(error, source, &input, language)
        .or_else(|| code::for_undefined(error, lines, &input, language));
    if specific.is_some() {
        return specific;
    }

    let is_unpacking_error =
        error.starts_with("ValueError: ") && error.contains("values to unpack");
    let failing_line = &lines[lines.len().saturating_sub(1)..];
    if is_unpacking_error && let Some(advice) = code::for_missing_items(failing_line, language) {
        return Some(advice);
    }
    find(errors::SLIPS, error, language).map(str::to_owned)
}

/// Returns notes to log below a warning whose cause may lie in earlier source lines. The notes quote those lines and
/// point out the mistake. `read` returns the text of a file, and `input` is the message being handled.
pub fn annotate(
    line: &str,
    read: impl FnOnce(&str) -> Option<String>,
    input: Option<&str>,
    language: Language,
) -> Option<Vec<String>> {
    let (place, warning) = line.strip_prefix(WARNING_MARK)?.split_once(": ")?;
    let (file, number) = place.split_once(':')?;
    let is_of_receiver = warning.contains("is not the name of a node");
    if !is_of_receiver && !warning.contains("is NaN") {
        return None;
    }

    let lines = lines_down_to(&read(file)?, number.parse().ok()?);
    let cause = if is_of_receiver {
        // Python unpacks a key such as "n1" into "n" and "1", so the receiver `n` suggests a missing `.items()`.
        if warning.contains("`n`") { code::for_missing_items(&lines, language) } else { None }
    } else {
        input.and_then(|input| {
            code::for_wrong_field(&lines, &serde_json::from_str(input).ok()?, language)
        })
    };

    let quoted =
        lines.iter().map(|(number, line)| format!("{number:>4} |{}", &quote_line(line)[1..]));
    Some(quoted.chain(cause).map(|note| format!("{NOTE_MARK}{note}")).collect())
}

/// Advice for a Python `KeyError` that comes from reading a message's field in the wrong place or under the wrong name.
fn for_missing_field(
    error: &str,
    source: &str,
    input: &Value,
    language: Language,
) -> Option<String> {
    let key = error.strip_prefix("KeyError: '")?.strip_suffix('\'')?;
    let body = input["body"].as_object()?;
    let source = source.replace('\'', "\"");
    if !source.contains(&format!("[\"{key}\"]")) {
        return None;
    }

    let is_read_from_body = source.contains(&format!("[\"body\"][\"{key}\"]"));
    if body.contains_key(key) {
        if is_read_from_body {
            return None;
        }
        return Some(translate!(
            language,
            "The fields of a message are in its body: `message[\"body\"][\"{key}\"]`.",
            "Les champs d'un message sont dans son corps : `message[\"body\"][\"{key}\"]`."
        ));
    }
    if is_read_from_body && input.get(key).is_some() {
        return Some(translate!(
            language,
            "`{key}` is a field of the message, not of its body: `message[\"{key}\"]`.",
            "`{key}` est un champ du message, et non de son corps : `message[\"{key}\"]`."
        ));
    }

    let Some(similar) = body.keys().find(|field| is_misspelling(key, field)) else {
        if !is_read_from_body {
            return None;
        }
        return Some(translate!(
            language,
            "This message has no field `{key}`. Either the sender must add the field, or your handler must check for \
             it and answer with `node.error`.",
            "Ce message n'a pas de champ `{key}`. Soit l'expéditeur doit ajouter ce champ, soit votre gestionnaire \
             doit détecter son absence et répondre par `node.error`."
        ));
    };
    Some(translate!(
        language,
        "The body has no field `{key}`, but it has `{similar}`.",
        "Le corps n'a pas de champ `{key}`, mais il a `{similar}`."
    ))
}

/// The advice for a line of a log, if it is a warning of the library or the shim.
fn for_warning(line: &str, language: Language) -> Option<&'static str> {
    find(warnings::SLIPS, line.strip_prefix(WARNING_MARK)?, language)
}

/// True if a log line is a warning, or a note that [`annotate`] has added to a warning.
pub(crate) fn is_warning(line: &str) -> bool {
    let follows_up = |note: &str| note.contains(" | ") || note.ends_with("`.");
    for_warning(line, Language::English).is_some()
        || line.strip_prefix(NOTE_MARK).is_some_and(follows_up)
}

/// A paragraph for each of the first warnings in a log, with its notes and its advice.
pub(crate) fn explain_warnings<'a>(
    log: impl Iterator<Item = &'a String>,
    language: Language,
) -> Vec<String> {
    let title = language.choose(WARNING_TITLE);
    let mut log = log.peekable();
    let mut given = Vec::new();
    let mut paragraphs = Vec::new();
    while let Some(line) = log.next()
        && given.len() < WARNINGS_MAX
    {
        let Some(advice) = for_warning(line, language) else { continue };
        if given.contains(&advice) {
            continue;
        }
        given.push(advice);

        let warning = quote_line(&line[WARNING_MARK.len()..]);
        let mut lines = vec![title, warning.as_str()];
        while let Some(note) = log.next_if(|line| line.starts_with(NOTE_MARK)) {
            lines.push(&note[NOTE_MARK.len()..]);
        }
        // If the last note is not quoted code, it names the exact cause, and the general advice is unnecessary.
        let has_cause = lines[2..].last().is_some_and(|note| !note.contains(" | "));
        if !has_cause {
            lines.push(advice);
        }
        paragraphs.push(lines.join("\n"));
    }
    paragraphs
}

/// True if two names differ, but only in case, in separators, or in a few letters.
#[must_use]
pub fn is_misspelling(one: &str, other: &str) -> bool {
    const LETTERS_MAX: usize = 40;
    let letters = |name: &str| -> Vec<char> {
        name.to_lowercase()
            .chars()
            .filter(|letter| letter.is_alphanumeric())
            .take(LETTERS_MAX)
            .collect()
    };
    // `gossip_ok` is the reply to `gossip`.
    let is_reply = |reply: &str, request: &str| reply.strip_suffix("_ok") == Some(request);
    let first = letters(one);
    let second = letters(other);
    let edits_max = if first.len().min(second.len()) < 5 { 1 } else { 2 };
    one != other
        && !is_reply(one, other)
        && !is_reply(other, one)
        && strsim::generic_levenshtein(&first, &second) <= edits_max
}

#[cfg(test)]
mod tests {
    use super::is_misspelling;

    #[test]
    fn similar_names_count_as_misspellings_but_a_request_type_and_its_reply_do_not() {
        for (one, other) in
            [("gosip", "gossip"), ("requestVote", "request_vote"), ("gossip-ok", "gossip_ok")]
        {
            assert!(is_misspelling(one, other), "{one}");
        }
        for (one, other) in
            [("gossip", "gossip"), ("gossip_ok", "gossip"), ("put", "pay"), ("read", "write")]
        {
            assert!(!is_misspelling(one, other), "{one}");
        }
    }
}
