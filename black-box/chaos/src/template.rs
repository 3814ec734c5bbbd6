//! Fills in templates with placeholders such as `{port}`, and splits commands into words as a shell would.

enum Piece<'a> {
    Text(&'a str),
    Placeholder(&'a str),
}

/// Splits a template into text and placeholders. The braces of JSON and of a shell's `${NAME}` are plain text.
fn pieces(template: &str) -> Vec<Piece<'_>> {
    let mut pieces = Vec::new();
    let mut done = 0;
    for (open, _) in template.match_indices('{') {
        let name = template[open + 1..].split_once('}').map_or("", |(name, _)| name);
        let is_name = name.starts_with(|character: char| character.is_ascii_alphabetic())
            && name
                .chars()
                .all(|character| character.is_ascii_alphanumeric() || "_-.".contains(character));
        if is_name && !template[..open].ends_with('$') {
            pieces.extend([Piece::Text(&template[done..open]), Piece::Placeholder(name)]);
            done = open + name.len() + 2;
        }
    }
    pieces.push(Piece::Text(&template[done..]));
    pieces
}

/// The names of the placeholders.
pub(crate) fn placeholders(template: &str) -> impl Iterator<Item = &str> {
    pieces(template).into_iter().filter_map(|piece| match piece {
        Piece::Placeholder(name) => Some(name),
        Piece::Text(_) => None,
    })
}

/// Replaces the placeholders. Fails with the name of the first placeholder that has no value.
pub(crate) fn fill(
    template: &str,
    value_of: impl Fn(&str) -> Option<String>,
) -> Result<String, String> {
    let mut filled = String::new();
    for piece in pieces(template) {
        match piece {
            Piece::Text(text) => filled += text,
            Piece::Placeholder(name) => filled += &value_of(name).ok_or_else(|| name.to_owned())?,
        }
    }
    Ok(filled)
}

/// Splits a command at spaces outside quotes. A backslash is an ordinary character, so that Windows paths work.
/// Returns `None` if a quote is not closed.
#[must_use]
pub fn split_words(command: &str) -> Option<Vec<String>> {
    let mut words = Vec::new();
    let mut word = None::<String>;
    let mut quote = None;
    for character in command.replace("\\\n", " ").chars() {
        match (quote, character) {
            (None, '"' | '\'') => {
                quote = Some(character);
                // An empty pair of quotes is a word too.
                word.get_or_insert_default();
            }
            (Some(open), _) if open == character => quote = None,
            (None, _) if character.is_whitespace() => words.extend(word.take()),
            _ => word.get_or_insert_default().push(character),
        }
    }
    words.extend(word);
    quote.is_none().then_some(words)
}

/// Joins words into a command for display, with quotes where a POSIX shell or [`split_words`] needs them.
pub(crate) fn join_words(words: &[String]) -> String {
    let quote = |word: &String| {
        let is_special =
            |character: char| character.is_whitespace() || "'\"$&;|<>()*?#`".contains(character);
        if word.is_empty() || word.contains(is_special) {
            format!("'{}'", word.replace('\'', r#"'"'"'"#))
        } else {
            word.clone()
        }
    };
    words.iter().map(quote).collect::<Vec<_>>().join(" ")
}

#[cfg(test)]
mod tests {
    use super::{fill, join_words, split_words};

    #[test]
    fn only_a_name_in_braces_is_a_placeholder() {
        let value_of = |name: &str| (name == "key").then(|| "{k}".to_owned());
        assert_eq!(
            fill(r#"{"a":{"b":{key}}} ${key} {} {1}"#, value_of).unwrap(),
            r#"{"a":{"b":{k}}} ${key} {} {1}"#
        );
        assert_eq!(fill("é{key}{kye}", value_of), Err("kye".to_owned()));
    }

    #[test]
    fn a_joined_command_splits_into_the_same_words() {
        let words = ["sh", "-c", "exec a b", "", "it's \"x\""].map(str::to_owned);
        assert!(join_words(&words).starts_with("sh -c 'exec a b' '' "));
        assert_eq!(split_words(&join_words(&words)).unwrap(), words);
    }

    #[test]
    fn splitting_a_command_respects_quotes_and_keeps_backslashes() {
        let words = split_words("C:\\py.exe\u{a0}--a='b \"c' \\\n  \"\"").unwrap();
        assert_eq!(words, ["C:\\py.exe", "--a=b \"c", ""]);
        assert_eq!(split_words("it's"), None);
    }
}
