//! Glob patterns of Redis: `*`, `?`, `[a-z]`, `[^a]`, and a backslash before a literal character.

/// True if the pattern matches the whole text. The worst-case time is the length of the text times the length of the
/// pattern.
#[must_use]
pub fn matches(pattern: &[u8], text: &[u8]) -> bool {
    let mut pattern_at = 0;
    let mut text_at = 0;
    // The backtracking point: the position of the last star in the pattern, and where its match currently ends in the
    // text.
    let mut last_star: Option<(usize, usize)> = None;
    while text_at < text.len() {
        match pattern.get(pattern_at) {
            Some(b'*') => {
                last_star = Some((pattern_at, text_at));
                pattern_at += 1;
                continue;
            }
            Some(_) => {
                if let Some(length) = match_one(&pattern[pattern_at..], text[text_at]) {
                    pattern_at += length;
                    text_at += 1;
                    continue;
                }
            }
            None => {}
        }
        let Some((star_at, from)) = last_star else {
            return false;
        };
        last_star = Some((star_at, from + 1));
        pattern_at = star_at + 1;
        text_at = from + 1;
    }
    pattern[pattern_at..].iter().all(|byte| *byte == b'*')
}

/// The length of the first element of the pattern, if it matches this byte.
fn match_one(pattern: &[u8], byte: u8) -> Option<usize> {
    match pattern {
        [b'?', ..] => Some(1),
        [b'\\', literal, ..] => (*literal == byte).then_some(2),
        [b'[', class @ ..] => {
            let (matches, length) = class_contains(class, byte);
            matches.then_some(length + 1)
        }
        [literal, ..] => (*literal == byte).then_some(1),
        [] => None,
    }
}

/// Returns whether a character class contains a byte, and the length of the class. An unclosed class extends to the end
/// of the pattern.
fn class_contains(class: &[u8], byte: u8) -> (bool, usize) {
    let is_negated = class.first() == Some(&b'^');
    let mut at = usize::from(is_negated);
    let mut matches = false;
    loop {
        match &class[at..] {
            [] => break,
            [b']', ..] => {
                at += 1;
                break;
            }
            [b'\\', literal, ..] => {
                matches |= *literal == byte;
                at += 2;
            }
            [from, b'-', to, ..] => {
                matches |= (*from.min(to)..=*from.max(to)).contains(&byte);
                at += 3;
            }
            [literal, ..] => {
                matches |= *literal == byte;
                at += 1;
            }
        }
    }
    (matches != is_negated, at)
}

#[cfg(test)]
mod tests {
    use super::matches;

    #[test]
    fn patterns_match_as_in_redis() {
        let yes = [
            ("*", ""),
            ("h?llo", "hello"),
            ("h[ae]llo", "hallo"),
            ("h[^e]llo", "hallo"),
            ("h[b-a]llo", "hallo"),
            (r"a\*", "a*"),
            ("a*b*c", "aXbYbZc"),
            ("[a", "a"),
            ("**", "x"),
        ];
        let no = [
            ("h?llo", "hllo"),
            ("h[^e]llo", "hello"),
            ("", "a"),
            ("a", ""),
            (r"a\*", "ab"),
            ("a*b", "abc"),
        ];
        for (pattern, text) in yes {
            assert!(matches(pattern.as_bytes(), text.as_bytes()), "{pattern} {text}");
        }
        assert!(no.iter().all(|(pattern, text)| !matches(pattern.as_bytes(), text.as_bytes())));
    }

    #[test]
    fn many_stars_match_quickly() {
        let pattern = "a*".repeat(200) + "b";
        let text = "a".repeat(5000);
        assert!(!matches(pattern.as_bytes(), text.as_bytes()));
    }
}
