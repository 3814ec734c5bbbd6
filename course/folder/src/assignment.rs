//! [`Assignment`]: a lab or a project, for the code that treats both alike.

use std::path::Path;

use labs::{CodeLanguage, Lab, Version};
use node_tester::language::Language;
use projects::Project;

use crate::{CourseResult, LearnerFolder, all_folder_names, definition};

/// What a learner's folder is for.
#[derive(Clone, Copy, Debug)]
pub enum Assignment {
    /// A lab of the course, or a teacher's.
    Lab(&'static Lab),
    /// A server with real sockets, which is built in stages.
    Project(&'static Project),
}

impl Assignment {
    /// All labs and projects of the course.
    pub fn all() -> impl Iterator<Item = Self> {
        labs::labs().map(Self::Lab).chain(projects::projects().iter().map(Self::Project))
    }

    /// Finds the lab or project that a command names.
    ///
    /// # Errors
    /// If there is none, or its definition is wrong.
    pub fn find(name: &str, language: Language) -> CourseResult<Self> {
        match definition::find_project(name) {
            Some(project) => Ok(Self::Project(project)),
            None => definition::find(name, Path::new("."), language).map(Self::Lab),
        }
    }

    /// Its name.
    #[must_use]
    pub fn name(self) -> &'static str {
        match self {
            Self::Lab(lab) => &lab.name,
            Self::Project(project) => &project.name,
        }
    }

    /// The argument that names this lab or project in a command.
    #[must_use]
    pub fn argument(self) -> &'static str {
        match self {
            Self::Lab(lab) => &lab.argument,
            Self::Project(project) => &project.name,
        }
    }

    /// True if this name from a `lab.toml` refers to this lab or project.
    #[must_use]
    pub fn is_named_by(self, name: &str) -> bool {
        match self {
            Self::Lab(lab) => definition::is_named_by(lab, name),
            Self::Project(project) => project.name == name,
        }
    }

    /// All names that we give to its folders.
    #[must_use]
    pub fn folder_names(self) -> Vec<String> {
        match self {
            Self::Lab(lab) => all_folder_names(lab).collect(),
            Self::Project(project) => vec![project.name.clone()],
        }
    }

    /// True if `program`, the text of a `main` file, is our code of this `version`. The result is meaningless for a
    /// project in which learners write the library.
    #[must_use]
    pub fn has_code_of(self, program: &str, code_language: CodeLanguage, version: Version) -> bool {
        let project = match self {
            Self::Lab(lab) => return lab.has_code_of(program, code_language, version),
            Self::Project(project) => project,
        };
        let is_ours = |language| {
            let files = match version {
                Version::Starter => project.starter_files(code_language, language),
                Version::Solution => project.solution_files(code_language, language),
                Version::ShortStarter | Version::ShortSolution => Vec::new(),
            };
            files.first().is_some_and(|(_, ours)| ours.trim().lines().eq(program.trim().lines()))
        };
        project.library_of.is_none() && Language::ALL.into_iter().any(is_ours)
    }
}

impl LearnerFolder {
    /// The lab or project that the user has named, or else that of the folder.
    ///
    /// # Errors
    /// If there is none, or its definition is wrong.
    pub fn assignment(&self, name: Option<&str>, language: Language) -> CourseResult<Assignment> {
        match self.project(name) {
            Some(project) => Ok(Assignment::Project(project)),
            None => self.lab(name, language).map(Assignment::Lab),
        }
    }
}
