//! [`Question`]: the tables `[ready]` and `[leader]`, which say how to ask a node whether it is ready or is the leader.

use toml::Spanned;

use super::{
    Checked, Pattern, check_placeholders,
    client::patterns,
    file::{self, Text},
    mistake_at, words,
};

/// What a node is asked.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Topic {
    Ready,
    Leader,
}

impl Topic {
    /// The name of the topic's table, which is also its request type.
    pub(crate) const fn name(self) -> &'static str {
        match self {
            Self::Ready => "ready",
            Self::Leader => "leader",
        }
    }
}

/// A yes-or-no check on a node. The answer is yes if the request or command succeeds and its output matches one of the
/// patterns. Without patterns, success is enough.
#[derive(Clone, Debug, Default)]
pub(crate) struct Question {
    /// The command to run. If `None`, the client sends the topic's request instead.
    pub(crate) command: Option<Vec<String>>,
    /// The patterns that mean yes. They may contain placeholders.
    pub(crate) patterns: Vec<Pattern>,
    /// True if the question is a protocol default and not from the file, so the server is not required to answer it.
    pub(crate) is_built_in: bool,
}

impl Question {
    pub(super) fn of(table: &Spanned<file::Question>, allowed: &[String]) -> Checked<Self> {
        let written = table.get_ref();
        if written.request.is_some() == written.command.is_some() {
            let advice =
                "Write either a `request` in the protocol of [client], or a `command` to run.";
            return Err(mistake_at(table, advice));
        }
        let mut question = Self {
            command: written.command.as_ref().map(|command| words(command, allowed)).transpose()?,
            ..Self::default()
        };
        if let Some(matches) = &written.matches {
            question.patterns = patterns(matches)?;
            let check =
                |pattern: &Pattern| check_placeholders(&pattern.text, matches.span(), allowed);
            question.patterns.iter().try_for_each(check)?;
        }
        Ok(question)
    }
}

/// Returns the request templates of `[ready]` and `[leader]`, each with its request type.
pub(super) fn requests(file: &file::File) -> Vec<(&'static str, &Text)> {
    let mut requests = Vec::new();
    for (topic, table) in [(Topic::Ready, &file.ready), (Topic::Leader, &file.leader)] {
        if let Some(table) = table
            && let Some(request) = &table.get_ref().request
        {
            requests.push((topic.name(), request));
        }
    }
    requests
}
