//! [`MessageLines`]: the IRC lines of one chat message.
//!
//! Every line repeats the message's tags, so a message of 4 KiB can take megabytes. The lines are therefore formatted
//! one at a time, as the client reads them.

use crate::line_stream::with_line_end;

/// Yields the lines of a message, each with its line end.
#[derive(Debug, Default)]
pub(crate) struct MessageLines {
    pub(crate) tags_before_id: Vec<String>,
    /// The tag `msgid` of the first line. Later lines append their number.
    pub(crate) id: Option<String>,
    pub(crate) tags_after_id: Vec<String>,
    /// What stands before and after the text in each line.
    head: String,
    tail: &'static str,
    /// The texts of the remaining lines.
    texts: std::vec::IntoIter<String>,
    line_number: usize,
}

impl MessageLines {
    pub(crate) fn new(head: String, texts: &[&str], tail: &'static str) -> Self {
        let texts: Vec<String> = texts.iter().map(|text| (*text).to_owned()).collect();
        Self { head, tail, texts: texts.into_iter(), ..Self::default() }
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.texts.as_slice().is_empty()
    }
}

impl Iterator for MessageLines {
    type Item = String;

    fn next(&mut self) -> Option<String> {
        let text = self.texts.next()?;
        self.line_number += 1;
        let mut tags = self.tags_before_id.clone();
        tags.extend(self.id.as_ref().map(|id| match self.line_number {
            1 => format!("msgid={id}"),
            number => format!("msgid={id}.{number}"),
        }));
        tags.extend_from_slice(&self.tags_after_id);
        Some(with_line_end(&format!("{}{}{text}{}", join_tags(&tags), self.head, self.tail)))
    }
}

/// The tags at the beginning of a line.
pub(crate) fn join_tags(tags: &[String]) -> String {
    if tags.is_empty() { String::new() } else { format!("@{} ", tags.join(";")) }
}
