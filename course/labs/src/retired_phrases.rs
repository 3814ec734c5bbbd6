//! Recognises the wording of earlier releases, so that a teacher's `mistakes.toml` outlives a reworded story.
//!
//! Each line of `retired_phrases.txt` is a part of a released English sentence, between two of its placeholders, that
//! stories no longer contain. Whoever rewords a story adds the old parts to that file. A long part is split into
//! lines that overlap by a few words.

const RETIRED: &str = include_str!("retired_phrases.txt");
/// A shorter overlap at the edge of a phrase is likely to be a coincidence.
const OVERLAP_BYTES_MIN: usize = 4;

/// True if the phrase `told` is missing from the story because it quotes retired wording.
pub(crate) fn quotes_retired_wording(told: &str, story: &str) -> bool {
    // If the story still has the shared words, the mismatch lies elsewhere, for example in a number.
    RETIRED
        .lines()
        .filter_map(|retired| overlap(told, retired))
        .any(|shared| !story.contains(shared))
}

/// The words that two excerpts share if they can be overlapping parts of one text.
fn overlap<'a>(one: &'a str, other: &'a str) -> Option<&'a str> {
    for (first, second) in [(one, other), (other, one)] {
        if first.contains(second) {
            return Some(second);
        }
    }
    shared_edge(one, other).or_else(|| shared_edge(other, one))
}

/// The longest ending of `first` with which `second` begins.
fn shared_edge<'a>(first: &'a str, second: &str) -> Option<&'a str> {
    let mut endings = first.char_indices().map(|(start, _)| &first[start..]);
    let shared = endings.find(|ending| second.starts_with(ending))?;
    (shared.len() >= OVERLAP_BYTES_MIN).then_some(shared)
}

#[cfg(test)]
mod tests {
    use super::quotes_retired_wording;

    const STORY: &str =
        "But c2 had received the task only 9 ms earlier, so its lease had not ended.";

    #[test]
    fn an_old_phrase_is_recognised_with_or_without_the_values_around_it() {
        for told in ["had got it", "But c2 had got", "got it only 9 ms", "c2 had got it only 9 ms"]
        {
            assert!(quotes_retired_wording(told, STORY), "{told}");
        }
    }

    #[test]
    fn the_old_wording_about_a_duplicate_request_is_recognised() {
        let story = "Applying a duplicate request would give your reply: entry 9 is a copy.";
        assert!(quotes_retired_wording("is the result of applying a duplicate", story));
    }

    #[test]
    fn a_phrase_that_was_never_released_or_has_a_wrong_value_is_not_recognised() {
        for told in ["purple elephants", "10 ms earlier"] {
            assert!(!quotes_retired_wording(told, STORY), "{told}");
        }
    }
}
