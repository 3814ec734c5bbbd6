//! The sentences about a program that breaks the protocol. They are the same for a process and for the book's page.
//! Most are predicates, which follow the name of a node.

use crate::{language::Language, translate};

/// The name of standard output in a sentence.
pub const STANDARD_OUTPUT: [&str; 2] = ["standard output", "la sortie standard"];
/// The name of standard error in a sentence.
pub const STANDARD_ERROR: [&str; 2] = ["standard error", "la sortie d'erreur"];
/// The most characters of a line of the log.
pub const LOG_LINE_CHARACTERS_MAX: usize = 2_000;

const QUOTE_CHARACTERS_MAX: usize = 120;

/// The beginning of a line, for a sentence.
#[must_use]
pub fn quote(line: &[u8]) -> String {
    shorten(line, QUOTE_CHARACTERS_MAX)
}

/// The first characters of a line, and an ellipsis if it has more.
#[must_use]
pub fn shorten(line: &[u8], characters_max: usize) -> String {
    let mut text =
        String::from_utf8_lossy(&line[..line.len().min(4 * characters_max + 4)]).into_owned();
    if let Some((end, _)) = text.char_indices().nth(characters_max) {
        text.truncate(end);
        text.push('…');
    }
    text
}

/// It has ended with an error that has a traceback.
#[must_use]
pub fn crashed(language: Language) -> String {
    translate!(language, "has crashed.", "a planté.")
}

/// How a process has ended, without a subject and a full stop.
#[must_use]
pub fn how_ended(code: i32, signal: Option<i32>, language: Language) -> String {
    match signal {
        None => translate!(
            language,
            "has exited with the code {code}",
            "s'est terminé avec le code {code}"
        ),
        Some(signal) => translate!(
            language,
            "was ended by signal {signal}",
            "a été arrêté par le signal {signal}"
        ),
    }
}

/// It has ended too early. `how` comes from [`how_ended`].
#[must_use]
pub fn ended(how: &str, language: Language) -> String {
    translate!(
        language,
        "{how}. A node must run until its standard input ends.",
        "{how}. Un nœud doit tourner jusqu'à la fin de son entrée standard."
    )
}

/// It writes too much to a stream.
#[must_use]
pub fn floods(stream: [&'static str; 2], language: Language) -> String {
    let name = language.choose(stream);
    translate!(
        language,
        "floods {name}: it writes far more than its input explains. Does it print in a loop?",
        "inonde {name} : il écrit bien plus que ses entrées ne l'expliquent. Affiche-t-il en boucle ?"
    )
}

/// A line stays in its buffer.
#[must_use]
pub fn missing_flush(line: &[u8], language: Language) -> String {
    let line = quote(line);
    translate!(
        language,
        "has written `{line}`, but has not flushed it. Flush standard output after each message.",
        "a écrit `{line}`, mais n'a pas vidé son tampon. Videz la sortie standard (`flush`) après chaque message."
    )
}

/// A line does not end.
#[must_use]
pub fn missing_line_break(line: &[u8], language: Language) -> String {
    let line = quote(line);
    translate!(
        language,
        "has written `{line}` without a line break. Each message must end with one.",
        "a écrit `{line}` sans retour à la ligne. Chaque message doit finir par un retour à la ligne."
    )
}

/// It has sent `lab` a message of an unknown type.
#[must_use]
pub fn unknown_message_to_lab(line: &[u8], language: Language) -> String {
    let line = quote(line);
    translate!(
        language,
        "has written `{line}`, but `lab` takes only `show` and `idle`.",
        "a écrit `{line}`, mais `lab` n'accepte que `show` et `idle`."
    )
}
