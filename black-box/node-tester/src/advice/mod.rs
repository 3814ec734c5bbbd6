//! Advice for the ordinary slips of a learner, in both languages.
//!
//! A slip is recognized by a phrase: in the error of the interpreter or the library (`errors`), or in a warning that
//! the library or the shim has logged (`warnings`). `code` looks at the lines that have led to it.
//! `cli/tests/real/slips` has a program for each.

mod code;
mod errors;
mod warnings;

use serde_json::Value;

pub use self::code::lines_down_to;
use crate::{explain::quote_line, language::Language, traceback::Traceback, translate};

/// Begins a line of the log in which the library or the shim describes a likely slip.
const WARNING_MARK: &str = "warning: ";
/// Begins the lines that [`annotate`] adds below a warning.
const NOTE_MARK: &str = "note: ";
/// The most warnings in an explanation.
const WARNINGS_MAX: usize = 3;

/// For a program that has ended, or waits, without having answered `init`.
pub const RUN_IS_MISSING: [&str; 2] = [
    "If you use the library, the last line of your program must be `node.run()`, with its parentheses, and outside \
     any function.",
    "Si vous utilisez la bibliothèque, la dernière ligne du programme doit être `node.run()`, avec ses parenthèses, \
     et hors de toute fonction.",
];

/// A slip that a text shows.
struct Slip {
    /// The text contains one of these phrases.
    signs: &'static [&'static str],
    /// What to change, in English and in French.
    advice: [&'static str; 2],
}

fn find(slips: &[Slip], text: &str, language: Language) -> Option<&'static str> {
    let slip = slips.iter().find(|slip| slip.signs.iter().any(|sign| text.contains(sign)))?;
    Some(language.choose(slip.advice))
}

/// What to change in a program that has crashed while it handled `input`.
pub(crate) fn for_traceback(
    traceback: &Traceback,
    input: Option<&str>,
    language: Language,
) -> Option<String> {
    let error = traceback.error.first()?;
    let source = traceback.frames.first().map_or("", |frame| &frame.source);
    let lines = traceback.frames.first().map_or(&[][..], |frame| &frame.function);
    let input = input.and_then(|input| serde_json::from_str(input).ok()).unwrap_or(Value::Null);
    let is_of_keys = error.starts_with("ValueError: ") && error.contains("values to unpack");
    let failing_line = &lines[lines.len().saturating_sub(1)..];
    for_missing_field(error, source, &input, language)
        .or_else(|| code::for_undefined(error, lines, &input, language))
        .or_else(|| code::for_missing_items(failing_line, language).filter(|_| is_of_keys))
        .or_else(|| find(errors::SLIPS, error, language).map(str::to_owned))
}

/// The lines to log below a warning about a line of the program, if its cause may lie above that line: the code, and
/// what is wrong in it. `read` returns the text of a file, and `input` is the message that is being handled.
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
        code::for_missing_items(&lines, language).filter(|_| warning.contains("`n`"))
    } else {
        input.and_then(|input| {
            code::for_wrong_field(&lines, &serde_json::from_str(input).ok()?, language)
        })
    };
    let quoted =
        lines.iter().map(|(number, line)| format!("{number:>4} |{}", &quote_line(line)[1..]));
    Some(quoted.chain(cause).map(|note| format!("{NOTE_MARK}{note}")).collect())
}

/// Python's `KeyError`, if the line looks for a field of the message in the wrong place or by a wrong name.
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
        return (!is_read_from_body).then(|| {
            translate!(
                language,
                "The fields of a message are in its body: `message[\"body\"][\"{key}\"]`.",
                "Les champs d'un message sont dans son corps : `message[\"body\"][\"{key}\"]`."
            )
        });
    }
    if is_read_from_body && input.get(key).is_some() {
        return Some(translate!(
            language,
            "`{key}` is beside the body, not in it: `message[\"{key}\"]`.",
            "`{key}` se trouve à côté du corps, et non dedans : `message[\"{key}\"]`."
        ));
    }
    let Some(similar) = body.keys().find(|field| is_misspelling(key, field)) else {
        return is_read_from_body.then(|| {
            translate!(
                language,
                "This message has no field `{key}`. Its sender must add it, or your handler must test for it, and \
                 answer with `node.error`.",
                "Ce message n'a pas de champ `{key}`. Son expéditeur doit l'ajouter, ou votre gestionnaire doit le \
                 vérifier, et répondre par `node.error`."
            )
        });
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

/// True if a line of a log is a warning, or a note about one.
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
    let title = language.choose(["This may be the cause:", "Voici peut-être la cause :"]);
    let mut log = log.peekable();
    let mut given = Vec::new();
    let mut paragraphs = Vec::new();
    while let Some(line) = log.next()
        && given.len() < WARNINGS_MAX
    {
        let Some(advice) = for_warning(line, language).filter(|advice| !given.contains(advice))
        else {
            continue;
        };
        given.push(advice);
        let warning = quote_line(&line[WARNING_MARK.len()..]);
        let mut lines = vec![title, warning.as_str()];
        while let Some(note) = log.next_if(|line| line.starts_with(NOTE_MARK)) {
            lines.push(&note[NOTE_MARK.len()..]);
        }
        // A note that is no quoted line names the cause, which is better than the general advice.
        let has_cause = lines[2..].last().is_some_and(|note| !note.contains(" | "));
        lines.extend((!has_cause).then_some(advice));
        paragraphs.push(lines.join("\n"));
    }
    paragraphs
}

/// True if two names differ, but only in case, in separators, or in a few letters.
pub(crate) fn is_misspelling(one: &str, other: &str) -> bool {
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
    fn a_misspelling_is_close_to_the_name_and_is_not_its_reply() {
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
