//! A small lexer for Rust that separates code from comments and the content of literals.

/// The text of a source file, and a copy in which comments and literals are blanked. Both have the same length, so an
/// offset is valid in both.
#[derive(Clone, Debug)]
pub(crate) struct Source {
    text: Vec<char>,
    code: Vec<char>,
    /// The offsets of the code's characters, grouped by each character's lowest byte. This index speeds up the rules,
    /// which search each file for many words.
    index: Vec<Vec<usize>>,
}

impl Source {
    /// Reads a Rust source. This never fails: for other text the result is just useless.
    pub(crate) fn new(text: &str) -> Self {
        let text: Vec<char> = text.chars().collect();
        let code = Blanker { text: &text, code: text.clone(), offset: 0 }.run();
        let mut index = vec![Vec::new(); 256];
        for (offset, character) in code.iter().enumerate() {
            index[lowest_byte(*character)].push(offset);
        }
        Self { text, code, index }
    }

    /// The original text.
    pub(crate) fn text(&self) -> &[char] {
        &self.text
    }

    /// The text with comments replaced by spaces, and the content of string and character literals by `"`.
    pub(crate) fn code(&self) -> &[char] {
        &self.code
    }

    /// The number of the line, from 1, with the character at `offset`.
    pub(crate) fn line_of(&self, offset: usize) -> usize {
        1 + self.text[..offset].iter().filter(|character| **character == '\n').count()
    }

    /// The offsets of `word` in the code, except within longer words.
    pub(crate) fn offsets_of(&self, word: &str) -> Vec<usize> {
        let word: Vec<char> = word.chars().collect();
        let (Some(&first), Some(&last)) = (word.first(), word.last()) else { return Vec::new() };
        let is_word_at = |offset: usize| self.code.get(offset).copied().is_some_and(is_word);
        let is_match = |&offset: &usize| {
            self.code[offset..].starts_with(&word)
                && !(is_word(first) && offset.checked_sub(1).is_some_and(is_word_at))
                && !(is_word(last) && is_word_at(offset + word.len()))
        };
        self.index[lowest_byte(first)].iter().copied().filter(is_match).collect()
    }

    /// The offset after the bracket that closes the one at `open`, or the end of the text.
    pub(crate) fn past_closing(&self, open: usize) -> usize {
        let mut depth = 0_usize;
        for (offset, character) in self.code.iter().enumerate().skip(open) {
            match character {
                '{' | '(' | '[' => depth += 1,
                '}' | ')' | ']' => depth = depth.saturating_sub(1),
                _ => {}
            }
            if depth == 0 {
                return offset + 1;
            }
        }
        self.code.len()
    }
}

const fn lowest_byte(character: char) -> usize {
    character as usize & 0xff
}

/// Whether a character can be part of an identifier or number.
pub(crate) fn is_word(character: char) -> bool {
    character.is_alphanumeric() || character == '_'
}

/// True if the text contains the word as a whole.
pub(crate) fn has_word(text: &str, word: &str) -> bool {
    text.match_indices(word).any(|(offset, _)| {
        let after = text[offset + word.len()..].chars().next();
        !text[..offset].ends_with(is_word) && !after.is_some_and(is_word)
    })
}

/// Blanks everything but code in one pass.
struct Blanker<'a> {
    text: &'a [char],
    code: Vec<char>,
    offset: usize,
}

impl Blanker<'_> {
    fn run(mut self) -> Vec<char> {
        while let Some(character) = self.peek(0) {
            match (character, self.peek(1)) {
                ('/', Some('/')) => self.line_comment(),
                ('/', Some('*')) => self.block_comment(),
                ('"', _) => self.string(),
                ('\'', _) => self.character_or_lifetime(),
                ('r', Some('"' | '#')) if !self.follows_word_but_prefix() => self.raw_string(),
                _ => self.offset += 1,
            }
        }
        self.code
    }

    fn peek(&self, ahead: usize) -> Option<char> {
        self.text.get(self.offset + ahead).copied()
    }

    /// Whether this `r` is the end of a longer word; `br` and `cr` also begin raw strings.
    fn follows_word_but_prefix(&self) -> bool {
        let back = |count: usize| self.offset.checked_sub(count).map(|offset| self.text[offset]);
        match back(1) {
            Some('b' | 'c') => back(2).is_some_and(is_word),
            before => before.is_some_and(is_word),
        }
    }

    fn blank(&mut self, count: usize, filling: char) {
        let end = (self.offset + count).min(self.text.len());
        for character in &mut self.code[self.offset..end] {
            if *character != '\n' {
                *character = filling;
            }
        }
        self.offset = end;
    }

    fn line_comment(&mut self) {
        while self.peek(0).is_some_and(|character| character != '\n') {
            self.blank(1, ' ');
        }
    }

    fn block_comment(&mut self) {
        let mut depth = 0_usize;
        while let Some(character) = self.peek(0) {
            match (character, self.peek(1)) {
                ('/', Some('*')) => {
                    depth += 1;
                    self.blank(2, ' ');
                }
                ('*', Some('/')) => {
                    depth -= 1;
                    self.blank(2, ' ');
                }
                _ => self.blank(1, ' '),
            }
            if depth == 0 {
                return;
            }
        }
    }

    fn string(&mut self) {
        self.offset += 1;
        while let Some(character) = self.peek(0) {
            match character {
                '\\' => self.blank(2, '"'),
                '"' => {
                    self.offset += 1;
                    return;
                }
                _ => self.blank(1, '"'),
            }
        }
    }

    fn raw_string(&mut self) {
        let hashes = self.text[self.offset + 1..].iter().take_while(|next| **next == '#').count();
        if self.peek(1 + hashes) != Some('"') {
            // A raw identifier, such as `r#type`.
            self.offset += 1;
            return;
        }
        self.offset += hashes + 2;
        while let Some(character) = self.peek(0) {
            let closes = (1..=hashes).all(|ahead| self.peek(ahead) == Some('#'));
            if character == '"' && closes {
                self.offset += 1 + hashes;
                return;
            }
            self.blank(1, '"');
        }
    }

    fn character_or_lifetime(&mut self) {
        self.offset += 1;
        if self.peek(0) == Some('\\') {
            self.blank(2, '"');
            while self.peek(0).is_some_and(|character| character != '\'') {
                self.blank(1, '"');
            }
            self.offset += 1;
        } else if self.peek(1) == Some('\'') {
            self.blank(1, '"');
            self.offset += 1;
        }
    }
}

#[cfg(test)]
mod tests {
    use super::Source;

    fn code_of(text: &str) -> String {
        Source::new(text).code().iter().collect()
    }

    #[test]
    fn comments_become_spaces_and_nested_ones_end_where_the_outer_ends() {
        assert_eq!(code_of("a // b\nc"), "a     \nc");
        assert_eq!(code_of("a /* b /* c */ d */ e"), "a                   e");
    }

    #[test]
    fn the_insides_of_literals_are_hidden() {
        assert_eq!(code_of(r#"f("a{\"b", 'x', '\n')"#), r#"f(""""""", '"', '""')"#);
        assert_eq!(code_of("r#\"a\"b\"# + br\"c\""), "r#\"\"\"\"\"# + br\"\"\"");
        assert_eq!(code_of("r#type + bar\"//\""), "r#type + bar\"\"\"\"");
    }

    #[test]
    fn a_lifetime_is_not_a_character() {
        assert_eq!(code_of("fn f<'a>(x: &'a str) {}"), "fn f<'a>(x: &'a str) {}");
        assert_eq!(code_of("'outer: loop { break 'outer }"), "'outer: loop { break 'outer }");
    }

    #[test]
    fn a_word_is_found_whole_and_only_in_code() {
        let source = Source::new("f64 // f64\nmy_f64 \"f64\" f64");
        let lines: Vec<usize> =
            source.offsets_of("f64").into_iter().map(|offset| source.line_of(offset)).collect();
        assert_eq!(lines, [1, 2]);
    }

    #[test]
    fn bracket_matching_skips_literals_and_comments() {
        let source = Source::new("{ '}' \"}\" /* } */ { } } rest");
        assert_eq!(source.past_closing(0), 23);
    }
}
