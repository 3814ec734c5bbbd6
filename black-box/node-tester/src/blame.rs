//! Messages about a program that violates the protocol, shared by the process runner and the book's in-browser runner.
//! Most of them lack a subject, because the caller puts the node's name in front.

use crate::{language::Language, translate};

/// The maximum length of a log line, in characters.
pub const LOG_LINE_CHARACTERS_MAX: usize = 2_000;

const QUOTE_CHARACTERS_MAX: usize = 120;

/// Shortens a line so that it can be quoted in a sentence.
#[must_use]
pub fn quote(line: &[u8]) -> String {
    shorten(line, QUOTE_CHARACTERS_MAX)
}

/// Truncates a line to `characters_max` characters, and marks the cut with an ellipsis.
#[must_use]
pub fn shorten(line: &[u8], characters_max: usize) -> String {
    // A character takes at most four bytes, so the rest of a huge line need not be decoded.
    let mut text =
        String::from_utf8_lossy(&line[..line.len().min(4 * characters_max + 4)]).into_owned();
    if let Some((end, _)) = text.char_indices().nth(characters_max) {
        text.truncate(end);
        text.push('…');
    }
    text
}

/// Says that the node has exited with a traceback.
#[must_use]
pub fn crashed(language: Language) -> String {
    translate!(language, "has crashed.", "a planté.")
}

/// Says that an exception has ended the node's main thread, but not its process.
#[must_use]
pub fn main_thread_crashed(language: Language) -> String {
    translate!(
        language,
        "has crashed: an exception has ended its main thread, and only a timer or another thread kept running.",
        "a planté : une exception a mis fin à son thread principal, et seul un minuteur ou un autre thread a continué."
    )
}

/// Says how a process has ended. The text has neither a subject nor a full stop.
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

/// Says that the node has exited too early. `how` comes from [`how_ended`].
#[must_use]
pub fn ended(how: &str, language: Language) -> String {
    translate!(
        language,
        "{how}. A node must run until its standard input ends.",
        "{how}. Un nœud doit tourner jusqu'à la fin de son entrée standard."
    )
}

/// Says that the node writes too much to standard output.
#[must_use]
pub fn floods(language: Language) -> String {
    translate!(
        language,
        "floods standard output: it writes far more than expected for its input. Does it print in a loop?",
        "inonde la sortie standard : il écrit bien plus que ne le justifient ses entrées. Affiche-t-il en boucle ?"
    )
}

/// Says that the node has left `line` in its output buffer.
#[must_use]
pub fn missing_flush(line: &[u8], language: Language) -> String {
    let line = quote(line);
    translate!(
        language,
        "has written `{line}`, but has not flushed it. Flush standard output after each message.",
        "a écrit `{line}`, mais n'a pas vidé son tampon. Videz la sortie standard (`flush`) après chaque message."
    )
}

/// Says that the node has not terminated `line` with a line break.
#[must_use]
pub fn missing_line_break(line: &[u8], language: Language) -> String {
    let line = quote(line);
    translate!(
        language,
        "has written `{line}` without a line break. Each message must end with a line break.",
        "a écrit `{line}` sans retour à la ligne. Chaque message doit finir par un retour à la ligne."
    )
}

/// Says that an outdated `node.ts` has let a print through to standard output, and how to update it.
#[must_use]
pub fn leaked_print(line: &[u8], language: Language) -> String {
    let line = quote(line);
    translate!(
        language,
        "has written `{line}` to standard output, which is for messages only. Your node.ts is from an earlier \
         release, and does not send `console.dir` or `process.stdout.write` to the log. Print with `console.log`, or \
         copy the node.ts that `archipel lab new pay-once --typescript --dir fresh` writes.",
        "a écrit `{line}` sur la sortie standard, qui est réservée aux messages. Votre node.ts date d'une version \
         antérieure, et n'envoie au log ni `console.dir` ni `process.stdout.write`. Affichez avec `console.log`, ou \
         copiez le node.ts qu'écrit `archipel lab new pay-once --typescript --dir fresh`."
    )
}

/// Says that the node has sent `lab` a message of an unknown type.
#[must_use]
pub fn unknown_message_to_lab(line: &[u8], language: Language) -> String {
    let line = quote(line);
    translate!(
        language,
        "has written `{line}`, but `lab` accepts only `show` and `idle`.",
        "a écrit `{line}`, mais `lab` n'accepte que `show` et `idle`."
    )
}
