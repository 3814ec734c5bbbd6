//! Compares people's names, which platforms and students spell in different ways.

use unicode_normalization::UnicodeNormalization;

/// The words of a name, in lower case and without accents.
pub(crate) fn words(name: &str) -> Vec<String> {
    // Unicode decomposition turns accents into separate combining marks, which can then be dropped.
    let is_dropped = |character: &char| matches!(character, '\u{300}'..='\u{36f}' | '\'' | '’');
    let plain: String = name.nfkd().filter(|character| !is_dropped(character)).nfc().collect();
    let words = plain.split(|character: char| !character.is_alphanumeric());
    words.filter(|word| !word.is_empty()).map(str::to_lowercase).collect()
}

/// Normalizes a name, so that spellings such as `Lée, Ann` and `ann-lee` compare equal.
#[must_use]
pub fn name_key(name: &str) -> String {
    let mut words = words(name);
    // Word order matters in names with digits: `group 1 2` is not `group 2 1`.
    if !name.contains(|character: char| character.is_ascii_digit()) {
        words.sort_unstable();
    }
    words.join(" ")
}

/// The ways to write a name as one word: Canvas calls Ann Lee `leeann`.
pub(crate) fn joined_forms(name: &str) -> impl Iterator<Item = String> {
    let words = words(name);
    (0..words.len()).map(move |first| words[first..].concat() + &words[..first].concat())
}

pub(crate) fn is_same_name(one: &str, other: &str) -> bool {
    let one_key = name_key(one);
    let other_key = name_key(other);
    one_key == other_key
        || joined_forms(one).any(|form| form == other_key)
        || joined_forms(other).any(|form| form == one_key)
}

/// Removes the lab's name from a file name: `pay-once-ann` becomes `ann`. Returns `None` if the lab's name does not
/// occur.
pub(crate) fn without_lab(name: &str, lab: &str) -> Option<String> {
    let mut rest = words(name);
    let lab = words(lab);
    let start = rest.windows(lab.len().max(1)).position(|window| window == lab)?;
    rest.drain(start..start + lab.len());
    Some(rest.join(" "))
}

#[cfg(test)]
mod tests {
    use super::is_same_name;

    #[test]
    fn names_match_regardless_of_order_case_accents_and_punctuation() {
        for spelling in ["ONEIL, Zoe", "zoe\u{308}_o’neil", "oneilzoe"] {
            assert!(is_same_name("Zoë O'Neil", spelling), "{spelling}");
        }
        for (one, other) in
            [("Ann Lee", "Anne Lee"), ("Ann Lee", "Ann"), ("group 1 2", "group 2 1")]
        {
            assert!(!is_same_name(one, other), "{other}");
        }
    }
}
