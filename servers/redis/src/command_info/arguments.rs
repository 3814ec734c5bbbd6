//! Arguments of commands as `COMMAND DOCS` describes them, read from their syntax.

use store::Reply;

/// An argument, or several that belong together.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Argument {
    name: String,
    kind: ArgumentKind,
    /// A keyword that precedes the argument.
    token: Option<String>,
    is_optional: bool,
    is_repeated: bool,
}

#[derive(Clone, Debug, PartialEq, Eq)]
enum ArgumentKind {
    /// A value of this type.
    Value(&'static str),
    /// Only the token.
    Token,
    /// A choice between these arguments.
    Choice(Vec<Argument>),
    /// All of these.
    Block(Vec<Argument>),
}

/// The type of a value by its name.
fn type_of(name: &str) -> &'static str {
    match name {
        "key" | "key1" | "key2" | "source" | "sourcekey" | "destination" | "destkey" | "newkey"
        | "src" | "dst" => "key",
        "pattern" => "pattern",
        "score" | "weight" | "longitude" | "latitude" | "radius" | "width" | "height"
        | "timeout" => "double",
        "seconds" | "milliseconds" | "count" | "numkeys" | "index" | "offset" | "decrement"
        | "limit" | "rank" | "db" | "destination-db" | "numreplicas" | "numlocal" | "bit"
        | "cursor" => "integer",
        name if name.starts_with("unix-time") => "unix-time",
        _ => "string",
    }
}

impl Argument {
    fn new(name: &str, kind: ArgumentKind) -> Self {
        Self { name: name.to_owned(), kind, token: None, is_optional: false, is_repeated: false }
    }

    /// Joins arguments that belong together.
    fn block(mut arguments: Vec<Self>) -> Self {
        if arguments.len() == 1 {
            return arguments.remove(0);
        }
        let name =
            arguments.iter().map(|argument| &argument.name[..]).collect::<Vec<_>>().join("-");
        Self::new(&name, ArgumentKind::Block(arguments))
    }

    fn write(&self, reply: &mut Reply) {
        let kind = match &self.kind {
            ArgumentKind::Value(kind) => kind,
            ArgumentKind::Token => "pure-token",
            ArgumentKind::Choice(_) => "oneof",
            ArgumentKind::Block(_) => "block",
        };
        let flags = [(self.is_optional, "optional"), (self.is_repeated, "multiple")];
        let flags: Vec<&str> =
            flags.iter().filter(|(is_set, _)| *is_set).map(|(_, flag)| *flag).collect();
        let parts = match &self.kind {
            ArgumentKind::Choice(parts) | ArgumentKind::Block(parts) => Some(parts),
            _ => None,
        };
        let fields = 2
            + usize::from(self.token.is_some())
            + usize::from(!flags.is_empty())
            + usize::from(parts.is_some());
        reply.map(fields as u64);
        for (field, value) in [("name", &self.name[..]), ("type", kind)] {
            reply.bulk(field.as_bytes());
            reply.bulk(value.as_bytes());
        }
        if let Some(token) = &self.token {
            reply.bulk(b"token");
            reply.bulk(token.as_bytes());
        }
        if !flags.is_empty() {
            reply.bulk(b"flags");
            reply.set(flags.len() as u64);
            flags.iter().for_each(|flag| reply.status(flag));
        }
        if let Some(parts) = parts {
            reply.bulk(b"arguments");
            write_all(parts, reply);
        }
    }
}

pub(super) fn write_all(arguments: &[Argument], reply: &mut Reply) {
    reply.list(arguments.len() as u64);
    arguments.iter().for_each(|argument| argument.write(reply));
}

/// Reads the syntax of a command.
pub(super) fn parse(syntax: &str) -> Vec<Argument> {
    let spaced = ["[", "]", "<", ">"]
        .iter()
        .fold(syntax.to_owned(), |text, bracket| text.replace(bracket, &format!(" {bracket} ")));
    let words: Vec<&str> = spaced.split_whitespace().collect();
    parse_sequence(&mut &words[..])
}

/// Reads arguments up to the end of their brackets or alternative.
fn parse_sequence(words: &mut &[&str]) -> Vec<Argument> {
    let mut arguments: Vec<Argument> = Vec::new();
    let mut token = None::<&str>;
    while let Some((word, rest)) = words.split_first() {
        let mut argument = match *word {
            "]" | ">" | "|" => break,
            "..." => {
                *words = rest;
                if let Some(last) = arguments.last_mut() {
                    last.is_repeated = true;
                }
                continue;
            }
            "[" | "<" => {
                *words = rest;
                if let Some(token) = token.take_if(|_| *word == "[") {
                    arguments.push(pure_token(token));
                }
                let mut group = parse_group(words);
                group.is_optional = *word == "[";
                if *word == "[" && join_repetition(&mut arguments, &group) {
                    continue;
                }
                group
            }
            word if !word.contains(|letter: char| letter.is_ascii_lowercase()) => {
                *words = rest;
                if let Some(token) = token.replace(word) {
                    arguments.push(pure_token(token));
                }
                continue;
            }
            word => {
                *words = rest;
                Argument::new(word, ArgumentKind::Value(type_of(word)))
            }
        };
        if let Some(token) = token.take() {
            argument.token = Some(token.to_owned());
        }
        arguments.push(argument);
    }
    arguments.extend(token.map(pure_token));
    arguments
}

fn pure_token(token: &str) -> Argument {
    let argument = Argument::new(&token.to_lowercase(), ArgumentKind::Token);
    Argument { token: Some(token.to_owned()), ..argument }
}

/// Parses the alternatives in brackets, after the opening bracket has been consumed.
fn parse_group(words: &mut &[&str]) -> Argument {
    let mut alternatives = vec![Argument::block(parse_sequence(words))];
    while let Some((word, rest)) = words.split_first() {
        *words = rest;
        if *word != "|" {
            break;
        }
        alternatives.push(Argument::block(parse_sequence(words)));
    }
    if alternatives.len() == 1 {
        return alternatives.remove(0);
    }
    let name = alternatives[0].name.clone();
    Argument::new(&name, ArgumentKind::Choice(alternatives))
}

/// In `key [key ...]` the brackets only say that the arguments before them can be repeated.
fn join_repetition(arguments: &mut Vec<Argument>, group: &Argument) -> bool {
    let parts = match &group.kind {
        ArgumentKind::Block(parts) => &parts[..],
        _ => std::slice::from_ref(group),
    };
    let names = |arguments: &[Argument]| -> Vec<String> {
        arguments.iter().map(|argument| argument.name.clone()).collect()
    };
    let Some(begin) = arguments.len().checked_sub(parts.len()) else {
        return false;
    };
    if names(&arguments[begin..]) != names(parts) {
        return false;
    }
    let mut block = Argument::block(arguments.split_off(begin));
    block.is_repeated = true;
    arguments.push(block);
    true
}

#[cfg(test)]
mod tests {
    use super::{Argument, ArgumentKind, parse};
    use crate::command_info::docs::DOCS;

    /// The syntax as it was read, in another notation.
    fn text(arguments: &[Argument]) -> String {
        let text_of = |argument: &Argument| {
            let token = argument.token.clone().unwrap_or_default();
            let kind = match &argument.kind {
                ArgumentKind::Value(kind) => format!("{}:{kind}", argument.name),
                ArgumentKind::Token => String::new(),
                ArgumentKind::Choice(parts) => format!("one({})", text(parts)),
                ArgumentKind::Block(parts) => format!("all({})", text(parts)),
            };
            let flags = [(argument.is_optional, "?"), (argument.is_repeated, "+")];
            let flags: String =
                flags.iter().filter(|(is_set, _)| *is_set).map(|(_, flag)| *flag).collect();
            format!(
                "{token}{}{kind}{flags}",
                if token.is_empty() || kind.is_empty() { "" } else { "=" }
            )
        };
        arguments.iter().map(text_of).collect::<Vec<_>>().join(" ")
    }

    #[test]
    fn the_syntax_of_a_command_is_read() {
        for (syntax, expected) in [
            ("key [key ...]", "key:key+"),
            ("key field value [field value ...]", "key:key all(field:string value:string)+"),
            (
                "key [NX | XX] [EX seconds | KEEPTTL]",
                "key:key one(NX XX)? one(EX=seconds:integer KEEPTTL)?",
            ),
            (
                "<AND | OR> destkey [WEIGHTS weight [weight ...]]",
                "one(AND OR) destkey:key WEIGHTS=weight:double+?",
            ),
            ("[section ...]", "section:string?+"),
            ("[AGGREGATE <SUM | MIN>] [ASYNC]", "AGGREGATE=one(SUM MIN)? ASYNC?"),
        ] {
            let read = text(&parse(syntax));
            let sorted = |text: &str| text.replace("+?", "?+");
            assert_eq!(sorted(&read), sorted(expected), "{syntax}");
        }
    }

    #[test]
    fn the_syntax_of_every_command_is_complete() {
        for docs in DOCS.iter() {
            let brackets = |open: char, close: char| {
                docs.syntax.matches(open).count() == docs.syntax.matches(close).count()
            };
            assert!(brackets('[', ']') && brackets('<', '>'), "{}", docs.name);
            assert_eq!(parse(docs.syntax).is_empty(), docs.syntax.is_empty(), "{}", docs.name);
        }
    }
}
