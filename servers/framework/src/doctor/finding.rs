//! One finding of `archipel doctor`.

use std::fmt;

use api::node::ReportedFinding;

/// How serious a finding is.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Severity {
    /// Nothing is wrong.
    Hint,
    /// There is a risk, which the operator may have accepted.
    Warning,
    /// There is a problem to solve, although the cluster still serves clients.
    Problem,
    /// The data of a node is damaged.
    Damaged,
    /// The cluster cannot serve clients.
    Unavailable,
}

/// What is wrong, and what to do.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Finding {
    /// A stable name for scripts.
    pub code: &'static str,
    /// How serious it is.
    pub severity: Severity,
    /// What is wrong, in whole sentences.
    pub problem: String,
    /// What to do, in whole sentences.
    pub advice: String,
}

impl Finding {
    /// A problem to solve, although the cluster still serves clients.
    #[must_use]
    pub fn problem(
        code: &'static str,
        problem: impl Into<String>,
        advice: impl Into<String>,
    ) -> Self {
        let problem = problem.into();
        let advice = advice.into();
        Self { code, severity: Severity::Problem, problem, advice }
    }

    /// The same finding with another severity.
    #[must_use]
    pub fn with(self, severity: Severity) -> Self {
        Self { severity, ..self }
    }

    /// The finding as JSON.
    #[must_use]
    pub fn json(&self) -> ReportedFinding {
        ReportedFinding {
            code: self.code.into(),
            is_wrong: !matches!(self.severity, Severity::Hint | Severity::Warning),
            says: self.problem.clone(),
            advice: self.advice.clone(),
        }
    }
}

impl fmt::Display for Finding {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(formatter, "{}: {}\n  {}", self.code, self.problem, self.advice)
    }
}
