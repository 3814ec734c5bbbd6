//! [`Question`]: the tables `[ready]` and `[leader]`, which say how to ask a node.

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
    /// The name of its table, and the type of its request.
    pub(crate) const fn name(self) -> &'static str {
        match self {
            Self::Ready => "ready",
            Self::Leader => "leader",
        }
    }
}

/// The answer is yes if the request or the command succeeds, and one of the patterns matches, if there are any.
#[derive(Clone, Debug, Default)]
pub(crate) struct Question {
    /// Without one, the client has a request of the topic's type.
    pub(crate) command: Option<Vec<String>>,
    /// Their texts have placeholders.
    pub(crate) patterns: Vec<Pattern>,
    /// True if the file has not asked for it, so that the server need not answer.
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

/// The requests of both tables, by their types.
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
