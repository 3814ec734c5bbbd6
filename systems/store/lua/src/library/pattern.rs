//! Lua's pattern matching by backtracking, with a limit of steps.
//!
//! A pattern is not compiled but interpreted at each position of the text. Backtracking may take exponential time, so
//! each comparison of a character counts as a step of the script.

/// The maximum number of captures.
const CAPTURES_MAX: usize = 32;
/// The maximum recursion depth. A pattern needs one level for each repetition and capture.
const DEPTH_MAX: u32 = 300;

/// The error that stopped a match.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum PatternError {
    /// The pattern is wrong.
    Invalid(&'static str),
    /// The script has no steps left.
    OutOfSteps,
}

/// A capture.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Capture {
    /// The start of a capture that has not ended yet.
    Open(usize),
    Text(usize, usize),
    /// The position of `()`, counted from 0.
    Position(usize),
}

/// Matches a pattern at given offsets of a text.
pub(super) struct Matcher<'a> {
    text: &'a [u8],
    /// The pattern up to its first zero byte, where it ends in C.
    pattern: &'a [u8],
    captures: [Capture; CAPTURES_MAX],
    count: usize,
    pub(super) steps: u64,
    depth: u32,
}

type MatchResult = Result<Option<usize>, PatternError>;

impl<'a> Matcher<'a> {
    /// `steps` is the maximum number of steps.
    pub(super) fn new(text: &'a [u8], pattern: &'a [u8], steps: u64) -> Self {
        let end = pattern.iter().position(|byte| *byte == 0).unwrap_or(pattern.len());
        let captures = [Capture::Open(0); CAPTURES_MAX];
        Self { text, pattern: &pattern[..end], captures, count: 0, steps, depth: 0 }
    }

    /// Matches the pattern at `start` and returns the end of the match.
    pub(super) fn try_at(&mut self, start: usize) -> MatchResult {
        self.count = 0;
        self.depth = 0;
        self.step(1)?;
        self.match_here(start, 0)
    }

    /// The captures of the last match.
    pub(super) fn captures(&self) -> &[Capture] {
        &self.captures[..self.count]
    }

    #[inline]
    fn step(&mut self, steps: u64) -> Result<(), PatternError> {
        self.steps = self.steps.checked_sub(steps).ok_or(PatternError::OutOfSteps)?;
        Ok(())
    }

    fn pattern_byte(&self, position: usize) -> Option<u8> {
        self.pattern.get(position).copied()
    }

    /// Matches the rest of the pattern recursively.
    fn match_deeper(&mut self, text_at: usize, pattern_at: usize) -> MatchResult {
        if self.depth == DEPTH_MAX {
            return Err(PatternError::Invalid("pattern too complex"));
        }
        self.depth += 1;
        let found = self.match_here(text_at, pattern_at);
        self.depth -= 1;
        found
    }

    /// Matches the pattern from `pattern_at` on with the text from `text_at` on.
    fn match_here(&mut self, mut text_at: usize, mut pattern_at: usize) -> MatchResult {
        loop {
            self.step(1)?;
            match (self.pattern_byte(pattern_at), self.pattern_byte(pattern_at + 1)) {
                (None, _) => return Ok(Some(text_at)),
                (Some(b'('), Some(b')')) => {
                    return self.start_capture(Capture::Position(text_at), text_at, pattern_at + 2);
                }
                (Some(b'('), _) => {
                    return self.start_capture(Capture::Open(text_at), text_at, pattern_at + 1);
                }
                (Some(b')'), _) => return self.end_capture(text_at, pattern_at + 1),
                (Some(b'$'), None) => return Ok((text_at == self.text.len()).then_some(text_at)),
                (Some(b'%'), Some(b'b')) => match self.match_balance(text_at, pattern_at + 2)? {
                    Some(end) => {
                        text_at = end;
                        pattern_at += 4;
                    }
                    None => return Ok(None),
                },
                (Some(b'%'), Some(b'f')) => match self.match_frontier(text_at, pattern_at + 2)? {
                    Some(end) => pattern_at = end,
                    None => return Ok(None),
                },
                (Some(b'%'), Some(digit @ b'0'..=b'9')) => {
                    match self.match_capture(text_at, digit)? {
                        Some(end) => {
                            text_at = end;
                            pattern_at += 2;
                        }
                        None => return Ok(None),
                    }
                }
                _ => {
                    let end = self.class_end(pattern_at)?;
                    let matches = self.single_match(text_at, pattern_at, end);
                    match self.pattern_byte(end) {
                        Some(b'?') => {
                            if matches
                                && let Some(found) = self.match_deeper(text_at + 1, end + 1)?
                            {
                                return Ok(Some(found));
                            }
                            pattern_at = end + 1;
                        }
                        Some(b'*') => return self.max_expand(text_at, pattern_at, end),
                        Some(b'+') if matches => {
                            return self.max_expand(text_at + 1, pattern_at, end);
                        }
                        Some(b'-') => return self.min_expand(text_at, pattern_at, end),
                        Some(b'+') => return Ok(None),
                        _ if matches => {
                            text_at += 1;
                            pattern_at = end;
                        }
                        _ => return Ok(None),
                    }
                }
            }
        }
    }

    /// Matches `*` and `+`: as many repetitions as possible, and fewer if the rest does not match.
    fn max_expand(&mut self, text_at: usize, item: usize, end: usize) -> MatchResult {
        let mut count = 0;
        while self.single_match(text_at + count, item, end) {
            count += 1;
        }
        self.step(count as u64)?;
        loop {
            if let Some(found) = self.match_deeper(text_at + count, end + 1)? {
                return Ok(Some(found));
            }
            let Some(fewer) = count.checked_sub(1) else {
                return Ok(None);
            };
            count = fewer;
        }
    }

    /// Matches `-`: as few repetitions as possible.
    fn min_expand(&mut self, mut text_at: usize, item: usize, end: usize) -> MatchResult {
        loop {
            if let Some(found) = self.match_deeper(text_at, end + 1)? {
                return Ok(Some(found));
            }
            if !self.single_match(text_at, item, end) {
                return Ok(None);
            }
            text_at += 1;
        }
    }

    fn start_capture(
        &mut self,
        capture: Capture,
        text_at: usize,
        pattern_at: usize,
    ) -> MatchResult {
        if self.count == CAPTURES_MAX {
            return Err(PatternError::Invalid("too many captures"));
        }
        self.captures[self.count] = capture;
        self.count += 1;
        let found = self.match_deeper(text_at, pattern_at)?;
        if found.is_none() {
            self.count -= 1;
        }
        Ok(found)
    }

    fn end_capture(&mut self, text_at: usize, pattern_at: usize) -> MatchResult {
        let is_open = |capture: &Capture| matches!(capture, Capture::Open(_));
        let last = self
            .captures()
            .iter()
            .rposition(is_open)
            .ok_or(PatternError::Invalid("invalid pattern capture"))?;
        let before = self.captures[last];
        if let Capture::Open(start) = before {
            self.captures[last] = Capture::Text(start, text_at);
        }
        let found = self.match_deeper(text_at, pattern_at)?;
        if found.is_none() {
            self.captures[last] = before;
        }
        Ok(found)
    }

    /// Matches `%bxy`: up to the `y` that balances the first `x`.
    fn match_balance(&mut self, text_at: usize, pattern_at: usize) -> MatchResult {
        let (Some(open), Some(close)) =
            (self.pattern_byte(pattern_at), self.pattern_byte(pattern_at + 1))
        else {
            return Err(PatternError::Invalid("unbalanced pattern"));
        };
        if self.text.get(text_at) != Some(&open) {
            return Ok(None);
        }
        let mut depth = 1;
        for (length, byte) in self.text[text_at + 1..].iter().enumerate() {
            if *byte == close {
                depth -= 1;
                if depth == 0 {
                    self.step(length as u64)?;
                    return Ok(Some(text_at + length + 2));
                }
            } else if *byte == open {
                depth += 1;
            }
        }
        self.step((self.text.len() - text_at) as u64)?;
        Ok(None)
    }

    /// Matches `%f[set]`, the frontier between a character that is not in the set and one that is. Returns the pattern
    /// offset after the set.
    fn match_frontier(&mut self, text_at: usize, set: usize) -> MatchResult {
        if self.pattern_byte(set) != Some(b'[') {
            return Err(PatternError::Invalid("missing '[' after '%f' in pattern"));
        }
        let end = self.class_end(set)?;
        let before = text_at.checked_sub(1).map_or(0, |before| self.text[before]);
        let behind = self.text.get(text_at).copied().unwrap_or(0);
        let is_border = !self.match_bracket_class(before, set, end - 1)
            && self.match_bracket_class(behind, set, end - 1);
        Ok(is_border.then_some(end))
    }

    /// Matches `%1`: the text of an earlier capture.
    fn match_capture(&mut self, text_at: usize, digit: u8) -> MatchResult {
        let capture = usize::from(digit)
            .checked_sub(usize::from(b'1'))
            .and_then(|number| self.captures().get(number));
        let (start, end) = match capture {
            Some(Capture::Text(start, end)) => (*start, *end),
            Some(Capture::Position(_)) => return Ok(None),
            _ => return Err(PatternError::Invalid("invalid capture index")),
        };
        let captured = &self.text[start..end];
        let is_there = self.text[text_at..].starts_with(captured);
        self.step(captured.len() as u64 / 16)?;
        Ok(is_there.then_some(text_at + end - start))
    }

    /// The end of a character, class or set in the pattern.
    fn class_end(&self, item: usize) -> Result<usize, PatternError> {
        match self.pattern_byte(item) {
            Some(b'%') => {
                let has_class = self.pattern_byte(item + 1).is_some();
                has_class
                    .then_some(item + 2)
                    .ok_or(PatternError::Invalid("malformed pattern (ends with '%')"))
            }
            Some(b'[') => {
                let unfinished = PatternError::Invalid("malformed pattern (missing ']')");
                let mut position =
                    item + 1 + usize::from(self.pattern_byte(item + 1) == Some(b'^'));
                // A `]` in the first position does not close the set.
                loop {
                    let sign = self.pattern_byte(position).ok_or(unfinished)?;
                    position += 1;
                    if sign == b'%' && self.pattern_byte(position).is_some() {
                        position += 1;
                    }
                    if self.pattern_byte(position) == Some(b']') {
                        return Ok(position + 1);
                    }
                }
            }
            _ => Ok(item + 1),
        }
    }

    #[inline]
    fn single_match(&self, text_at: usize, item: usize, end: usize) -> bool {
        let Some(byte) = self.text.get(text_at).copied() else {
            return false;
        };
        match self.pattern[item] {
            b'.' => true,
            b'%' => match_class(byte, self.pattern[item + 1]),
            b'[' => self.match_bracket_class(byte, item, end - 1),
            sign => sign == byte,
        }
    }

    /// True if a set, given by its opening and closing bracket, contains a character.
    fn match_bracket_class(&self, byte: u8, open: usize, close: usize) -> bool {
        let is_negated = self.pattern_byte(open + 1) == Some(b'^');
        let mut position = open + 1 + usize::from(is_negated);
        while position < close {
            let sign = self.pattern[position];
            let is_range = self.pattern_byte(position + 1) == Some(b'-') && position + 2 < close;
            let (is_in, length) = match sign {
                b'%' => (
                    self.pattern_byte(position + 1).is_some_and(|class| match_class(byte, class)),
                    2,
                ),
                _ if is_range => ((sign..=self.pattern[position + 2]).contains(&byte), 3),
                _ => (sign == byte, 1),
            };
            if is_in {
                return !is_negated;
            }
            position += length;
        }
        is_negated
    }
}

/// True if a class such as `%a` contains a character. An uppercase letter is the complement of the class.
fn match_class(byte: u8, class: u8) -> bool {
    let is_in = match class.to_ascii_lowercase() {
        b'a' => byte.is_ascii_alphabetic(),
        b'c' => byte.is_ascii_control(),
        b'd' => byte.is_ascii_digit(),
        b'l' => byte.is_ascii_lowercase(),
        b'p' => byte.is_ascii_punctuation(),
        b's' => crate::number::is_space(byte),
        b'u' => byte.is_ascii_uppercase(),
        b'w' => byte.is_ascii_alphanumeric(),
        b'x' => byte.is_ascii_hexdigit(),
        b'z' => byte == 0,
        _ => return class == byte,
    };
    is_in != class.is_ascii_uppercase()
}
