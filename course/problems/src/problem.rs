//! [`Problem`]: what a learner sees of a variant, in one language. All texts are plain text.

/// A situation, and one or two questions about it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Problem {
    /// The paragraphs that describe the situation.
    pub statement: Vec<String>,
    /// The figure of the situation.
    pub figure: Figure,
    /// The questions.
    pub questions: Vec<Question>,
}

impl Problem {
    /// All that an exam paper shows of the problem. Nothing in this text depends on the answers.
    pub(crate) fn as_printed(&self) -> String {
        let mut lines = self.statement.clone();
        match &self.figure {
            Figure::Table(rows) => lines.extend(rows.iter().map(|cells| cells.join("|"))),
            Figure::Diagram { description, .. } => lines.extend_from_slice(description),
        }
        for Question { asks, answer, .. } in &self.questions {
            lines.push(asks.clone());
            lines.extend_from_slice(answer.choices());
        }
        lines.join("\n")
    }
}

/// A figure that is also clear in black and white.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Figure {
    /// A table. Its first row and its first column are headings.
    Table(Vec<Vec<String>>),
    /// A drawing in the notation of the book's diagrams, which `course/book/README.md` describes.
    Diagram {
        /// `sequence` or `boxes`.
        kind: &'static str,
        /// The lanes or the boxes.
        parts: Vec<String>,
        /// What is drawn on them.
        lines: Vec<String>,
        /// The same facts in sentences, for screen readers.
        description: Vec<String>,
    },
}

/// A question with exactly one right answer.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Question {
    /// The question.
    pub asks: String,
    /// The right answer, and the choices if there are any.
    pub answer: Answer,
    /// The steps of the worked explanation.
    pub why: Vec<String>,
}

/// How a question is answered.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Answer {
    /// The learner picks one choice.
    One {
        /// The choices.
        choices: Vec<String>,
        /// The position of the right choice.
        right: usize,
    },
    /// The learner ticks all choices that apply. At least one does.
    Several {
        /// The choices.
        choices: Vec<String>,
        /// The positions of the choices that apply, ascending.
        right: Vec<usize>,
    },
    /// The learner writes these numbers.
    Numbers(Vec<usize>),
}

impl Answer {
    /// The choices; none if the learner writes numbers.
    #[must_use]
    pub fn choices(&self) -> &[String] {
        match self {
            Self::One { choices, .. } | Self::Several { choices, .. } => choices,
            Self::Numbers(_) => &[],
        }
    }

    /// The positions of the right choices, or else the numbers.
    #[must_use]
    pub fn key(&self) -> Vec<usize> {
        match self {
            Self::One { right, .. } => vec![*right],
            Self::Several { right: numbers, .. } | Self::Numbers(numbers) => numbers.clone(),
        }
    }
}

/// A row of a table: its heading, and then its cells.
pub(crate) fn row(
    heading: impl Into<String>,
    cells: impl IntoIterator<Item = impl ToString>,
) -> Vec<String> {
    let cells = cells.into_iter().map(|cell| cell.to_string());
    std::iter::once(heading.into()).chain(cells).collect()
}
