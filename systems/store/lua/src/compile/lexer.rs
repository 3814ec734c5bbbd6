//! The lexer, which splits the source of a chunk into tokens.

use alloc::{format, vec::Vec};

use crate::{
    compile::{Names, token::Token},
    number,
};

/// The lexer of a chunk.
pub(crate) struct Lexer<'a> {
    source: &'a [u8],
    /// The offset of the next byte.
    offset: usize,
    /// The offset at which the last token began.
    token_start: usize,
    /// The line of `offset`, counted from 1.
    pub(crate) line: u32,
    /// The chunk name, which precedes each error message.
    chunk: &'a [u8],
    pub(crate) names: &'a mut dyn Names,
}

impl<'a> Lexer<'a> {
    pub(crate) fn new(chunk: &'a [u8], source: &'a [u8], names: &'a mut dyn Names) -> Self {
        let mut lexer = Self { source, offset: 0, token_start: 0, line: 1, chunk, names };
        // Skips a shebang: a first line that begins with `#`.
        if source.first() == Some(&b'#') {
            while !matches!(lexer.peek(0), None | Some(b'\n')) {
                lexer.offset += 1;
            }
        }
        lexer
    }

    /// Formats an error message: `chunk:line: message`.
    pub(crate) fn message(&self, line: u32, message: &str) -> Vec<u8> {
        let mut text = self.chunk.to_vec();
        text.extend_from_slice(format!(":{line}: {message}").as_bytes());
        text
    }

    /// Formats an error message that ends with the token at which parsing stopped.
    pub(crate) fn message_near(&self, message: &str, token: Option<Token>) -> Vec<u8> {
        let mut text = self.message(self.line, message);
        text.extend_from_slice(b" near '");
        match token {
            Some(Token::EndOfFile) => text.extend_from_slice(b"<eof>"),
            Some(Token::Symbol(sign)) if sign.is_ascii_control() => {
                text.extend_from_slice(format!("char({sign})").as_bytes());
            }
            _ => text.extend_from_slice(&self.source[self.token_start..self.offset]),
        }
        text.push(b'\'');
        text
    }

    /// Formats an error message that ends with the part of a string that was read, its escapes decoded.
    fn message_in_string(&self, message: &str, read: &[u8]) -> Vec<u8> {
        let mut text = self.message(self.line, message);
        text.extend_from_slice(b" near '");
        text.push(self.source[self.token_start]);
        text.extend_from_slice(read);
        text.push(b'\'');
        text
    }

    fn peek(&self, ahead: usize) -> Option<u8> {
        self.source.get(self.offset + ahead).copied()
    }

    /// Reads the next token.
    pub(crate) fn next(&mut self) -> Result<Token, Vec<u8>> {
        loop {
            self.token_start = self.offset;
            let Some(byte) = self.peek(0) else {
                return Ok(Token::EndOfFile);
            };
            match byte {
                b'\n' | b'\r' => self.new_line(),
                b' ' | b'\t' | 11 | 12 => self.offset += 1,
                b'-' if self.peek(1) == Some(b'-') => self.comment()?,
                b'0'..=b'9' => return self.number(),
                b'.' if self.peek(1).is_some_and(|next| next.is_ascii_digit()) => {
                    return self.number();
                }
                b'a'..=b'z' | b'A'..=b'Z' | b'_' => return Ok(self.name_or_keyword()),
                b'"' | b'\'' => return self.quoted(byte),
                b'[' if matches!(self.peek(1), Some(b'[' | b'=')) => return self.bracket(),
                _ => return Ok(self.symbol(byte)),
            }
        }
    }

    /// Skips a line break. `\r\n` and `\n\r` count as one.
    fn new_line(&mut self) {
        let first = self.peek(0);
        self.offset += 1;
        let second = self.peek(0);
        if matches!(second, Some(b'\n' | b'\r')) && second != first {
            self.offset += 1;
        }
        self.line += 1;
    }

    fn comment(&mut self) -> Result<(), Vec<u8>> {
        self.offset += 2;
        if self.peek(0) == Some(b'[')
            && let Some(level) = self.bracket_level()
        {
            self.long_string(level, "unfinished long comment")?;
            return Ok(());
        }
        while !matches!(self.peek(0), None | Some(b'\n' | b'\r')) {
            self.offset += 1;
        }
        Ok(())
    }

    fn name_or_keyword(&mut self) -> Token {
        while self.peek(0).is_some_and(|byte| byte.is_ascii_alphanumeric() || byte == b'_') {
            self.offset += 1;
        }
        let text = &self.source[self.token_start..self.offset];
        Token::reserved(text).unwrap_or_else(|| Token::Name(self.names.name(text)))
    }

    fn number(&mut self) -> Result<Token, Vec<u8>> {
        while self.peek(0).is_some_and(|byte| byte.is_ascii_digit() || byte == b'.') {
            self.offset += 1;
        }
        if matches!(self.peek(0), Some(b'e' | b'E')) {
            self.offset += 1;
            if matches!(self.peek(0), Some(b'+' | b'-')) {
                self.offset += 1;
            }
        }
        while self.peek(0).is_some_and(|byte| byte.is_ascii_alphanumeric() || byte == b'_') {
            self.offset += 1;
        }
        let number = number::parse(&self.source[self.token_start..self.offset]);
        number.map(Token::Number).ok_or_else(|| self.message_near("malformed number", None))
    }

    fn symbol(&mut self, byte: u8) -> Token {
        let (token, length) = match (byte, self.peek(1), self.peek(2)) {
            (b'.', Some(b'.'), Some(b'.')) => (Token::Ellipsis, 3),
            (b'.', Some(b'.'), _) => (Token::Concat, 2),
            (b'=', Some(b'='), _) => (Token::Equal, 2),
            (b'>', Some(b'='), _) => (Token::GreaterEqual, 2),
            (b'<', Some(b'='), _) => (Token::LessEqual, 2),
            (b'~', Some(b'='), _) => (Token::NotEqual, 2),
            _ => (Token::Symbol(byte), 1),
        };
        self.offset += length;
        token
    }

    /// Skips an opening long bracket, such as `[==[`, and returns its number of `=`; `None` if there is none.
    fn bracket_level(&mut self) -> Option<usize> {
        let mut level = 0;
        while self.peek(1 + level) == Some(b'=') {
            level += 1;
        }
        if self.peek(1 + level) != Some(b'[') {
            return None;
        }
        self.offset += level + 2;
        Some(level)
    }

    fn bracket(&mut self) -> Result<Token, Vec<u8>> {
        match self.bracket_level() {
            Some(level) => {
                let text = self.long_string(level, "unfinished long string")?;
                Ok(Token::String(self.names.name(&text)))
            }
            None if self.peek(1) == Some(b'=') => {
                while matches!(self.peek(0), Some(b'[' | b'=')) {
                    self.offset += 1;
                }
                Err(self.message_near("invalid long string delimiter", None))
            }
            None => Ok(self.symbol(b'[')),
        }
    }

    fn long_string(&mut self, level: usize, unfinished: &str) -> Result<Vec<u8>, Vec<u8>> {
        let mut text = Vec::new();
        // A line break right after the bracket is not part of the string.
        if matches!(self.peek(0), Some(b'\n' | b'\r')) {
            self.new_line();
        }
        loop {
            match self.peek(0) {
                None => return Err(self.message_near(unfinished, Some(Token::EndOfFile))),
                Some(b']') if self.closes_bracket(level) => {
                    self.offset += level + 2;
                    return Ok(text);
                }
                Some(b'\n' | b'\r') => {
                    self.new_line();
                    text.push(b'\n');
                }
                Some(byte) => {
                    self.offset += 1;
                    text.push(byte);
                }
            }
        }
    }

    fn closes_bracket(&self, level: usize) -> bool {
        (0..level).all(|ahead| self.peek(1 + ahead) == Some(b'='))
            && self.peek(1 + level) == Some(b']')
    }

    fn quoted(&mut self, quote: u8) -> Result<Token, Vec<u8>> {
        self.offset += 1;
        let mut text = Vec::new();
        loop {
            match self.peek(0) {
                None => return Err(self.message_near("unfinished string", Some(Token::EndOfFile))),
                Some(b'\n' | b'\r') => {
                    return Err(self.message_in_string("unfinished string", &text));
                }
                Some(b'\\') => self.escape(&mut text)?,
                Some(byte) => {
                    self.offset += 1;
                    if byte == quote {
                        return Ok(Token::String(self.names.name(&text)));
                    }
                    text.push(byte);
                }
            }
        }
    }

    fn escape(&mut self, text: &mut Vec<u8>) -> Result<(), Vec<u8>> {
        self.offset += 1;
        // At the end of the chunk the caller reports the unfinished string.
        let Some(byte) = self.peek(0) else {
            return Ok(());
        };
        let plain = match byte {
            b'a' => 7,
            b'b' => 8,
            b'f' => 12,
            b'n' => b'\n',
            b'r' => b'\r',
            b't' => b'\t',
            b'v' => 11,
            b'\n' | b'\r' => {
                self.new_line();
                text.push(b'\n');
                return Ok(());
            }
            b'0'..=b'9' => return self.decimal_escape(text),
            other => other,
        };
        self.offset += 1;
        text.push(plain);
        Ok(())
    }

    fn decimal_escape(&mut self, text: &mut Vec<u8>) -> Result<(), Vec<u8>> {
        let mut code = 0_u32;
        for _ in 0..3 {
            let Some(digit @ b'0'..=b'9') = self.peek(0) else {
                break;
            };
            code = code * 10 + u32::from(digit - b'0');
            self.offset += 1;
        }
        let byte = u8::try_from(code)
            .map_err(|_| self.message_in_string("escape sequence too large", text))?;
        text.push(byte);
        Ok(())
    }
}
