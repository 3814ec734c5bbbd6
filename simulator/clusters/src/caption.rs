//! [`Caption`]: what a client does or gets, in a few words for readers who do not know the format of the trace.

use std::{array, fmt};

use history_checker::queue::TakenTask;

/// The caption for a refusal whose response gives no reason.
pub(crate) const REFUSED: [&str; 2] = ["refused", "refusé"];

/// A few words in English and French.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Caption {
    texts: [String; 2],
    data: CaptionData,
}

/// What the caption of a response is about, so that nobody has to search its words.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum CaptionData {
    /// The values that a read of a key has found: none, one, or several siblings.
    Read(Vec<String>),
    /// The tasks that a worker has taken.
    Taken(Vec<TakenTask>),
    /// Anything else.
    Other,
}

/// The caption of a client's request or response.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum ClientCaption {
    /// The request that the client is about to send.
    Call(Caption),
    /// The response that the client is about to receive.
    Response(Caption),
}

/// Gets each caption of a system without Raft.
pub(crate) struct CaptionListener(pub(crate) Box<dyn Fn(ClientCaption)>);

impl fmt::Debug for CaptionListener {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.write_str("CaptionListener")
    }
}

/// A key and the number that a command stores under it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct WrittenValue {
    /// The key.
    pub key: String,
    /// The value, without its padding.
    pub value: u64,
}

impl Caption {
    /// Fills the placeholders of both texts: `{0}`, `{1}`, ...
    #[must_use]
    pub fn new(texts: [&str; 2], values: &[&dyn ToString]) -> Self {
        Self { texts: texts.map(|text| fill_placeholders(text, values)), data: CaptionData::Other }
    }

    /// Both texts.
    #[must_use]
    pub fn texts(&self) -> [&str; 2] {
        self.texts.each_ref().map(String::as_str)
    }

    /// What it is about.
    #[must_use]
    pub const fn data(&self) -> &CaptionData {
        &self.data
    }

    pub(crate) fn with_data(self, data: CaptionData) -> Self {
        Self { data, ..self }
    }

    /// The caption for the result of a read: `no value`, `1`, or `1, 2 and 3`.
    pub(crate) fn read(values: Vec<String>) -> Self {
        let caption = match &values[..] {
            [] => Self::new(["no value", "aucune valeur"], &[]),
            [value] => Self::new(["{0}"; 2], &[value]),
            [values @ .., last] => {
                Self::new(["{0} and {1}", "{0} et {1}"], &[&values.join(", "), last])
            }
        };
        caption.with_data(CaptionData::Read(values))
    }

    /// The caption for a successful change.
    pub(crate) fn done() -> Self {
        Self::new(["done", "fait"], &[])
    }

    /// A caption with a count. Each language has a singular and a plural text. In French, zero is singular.
    pub(crate) fn count(number: usize, one: [&str; 2], many: [&str; 2]) -> Self {
        let is_one = [number == 1, number < 2];
        let text = |language: usize| if is_one[language] { one[language] } else { many[language] };
        Self::new(array::from_fn(text), &[&number])
    }

    /// Both captions, with a comma between them.
    pub(crate) fn join(&self, other: &Self) -> Self {
        let join = |language: usize| format!("{}, {}", self.texts[language], other.texts[language]);
        Self { texts: array::from_fn(join), data: CaptionData::Other }
    }
}

fn fill_placeholders(text: &str, values: &[&dyn ToString]) -> String {
    let fill = |text: String, (index, value): (usize, &&dyn ToString)| {
        text.replace(&format!("{{{index}}}"), &value.to_string())
    };
    values.iter().enumerate().fold(text.to_owned(), fill)
}

/// A value as text, without the dot and the padding that simulated clients append.
pub(crate) fn value_text(value: &[u8]) -> String {
    let value = value.split(|byte| *byte == b'.').next().unwrap_or_default();
    String::from_utf8_lossy(value).into_owned()
}

/// The names with commas between them: `t1, t2`.
pub(crate) fn join_names<'a>(names: impl IntoIterator<Item = &'a [u8]>) -> String {
    names.into_iter().map(value_text).collect::<Vec<_>>().join(", ")
}

#[cfg(test)]
mod tests {
    use super::Caption;

    #[test]
    fn a_count_of_zero_is_plural_in_english_and_singular_in_french() {
        let count = |number| {
            Caption::count(number, ["{0} task", "{0} tâche"], ["{0} tasks", "{0} tâches"]).texts
        };
        assert_eq!(count(0), ["0 tasks", "0 tâche"]);
        assert_eq!(count(1), ["1 task", "1 tâche"]);
        assert_eq!(count(2), ["2 tasks", "2 tâches"]);
    }
}
