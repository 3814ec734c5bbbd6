//! [`Rubric`]: what the submissions of a class are checked for.

use folder::Assignment;
use labs::Plan;
use node_tester::language::Language;
use projects::Project;

/// The tests for which points are awarded.
#[derive(Clone, Debug)]
pub enum Rubric {
    /// These scenes and seeds of a lab.
    Lab(Box<Plan>),
    /// All stages of a project, with stories in this language.
    Project(&'static Project, Language),
}

impl Rubric {
    /// The lab or the project.
    #[must_use]
    pub fn assignment(&self) -> Assignment {
        match self {
            Self::Lab(plan) => Assignment::Lab(plan.lab),
            Self::Project(project, _) => Assignment::Project(project),
        }
    }

    /// The language of stories and notes.
    #[must_use]
    pub fn language(&self) -> Language {
        match self {
            Self::Lab(plan) => plan.language,
            Self::Project(_, language) => *language,
        }
    }
}

impl From<Plan> for Rubric {
    fn from(plan: Plan) -> Self {
        Self::Lab(Box::new(plan))
    }
}
