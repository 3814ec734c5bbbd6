//! [`Project`]: its stages, and the files that a learner gets.

use std::collections::BTreeMap;

use labs::{Comments, Lab, System, Version};
use node_tester::language::{CodeLanguage, Language, Translated};

use crate::{cases::Edit, stage::StageFn};

/// A server that a learner builds from a nearly empty file.
#[derive(Debug)]
pub struct Project {
    /// The name of its folder.
    pub name: String,
    /// Its place among the projects, from 1.
    pub number: usize,
    /// Its title.
    pub title: Translated,
    /// The chapter of the book that it belongs to.
    pub chapter: String,
    /// If the learner writes a new library for the unchanged program of a lab, the name of that lab.
    pub library_of: Option<String>,
    /// True if a stage can use a classmate's program.
    pub has_partner: bool,
    /// The processes that `archipel lab up` starts, and their page.
    pub system: System,
    /// Its stages, in their order.
    pub stages: Vec<ProjectStage>,
    /// The French text of the comments in its files.
    pub comments: Comments,
    /// What the solution changes in the program of its lab.
    pub(crate) main_edits: Vec<Edit>,
    /// By the tag of each language.
    pub(crate) needs: BTreeMap<String, Needs>,
    pub(crate) files: BTreeMap<String, String>,
}

/// One part of a project, with a check of its own.
#[derive(Debug)]
pub struct ProjectStage {
    /// Its name in commands and files.
    pub name: String,
    /// Its title.
    pub title: Translated,
    /// Its hints, the smallest first.
    pub hints: Vec<Hint>,
    /// The titles of its steps, if it is divided.
    pub steps: Vec<Translated>,
    /// True if it is only checked on request, and gives no points. Such stages come last.
    pub is_optional: bool,
    pub(crate) play: StageFn,
}

/// A hint for a stage.
#[derive(Debug)]
pub struct Hint {
    /// What it says.
    pub text: Translated,
    /// The number of the only step that it is for.
    pub step: Option<usize>,
}

/// What a program in one language needs beside it.
#[derive(Debug)]
pub(crate) struct Needs {
    pub(crate) files: Vec<String>,
    pub(crate) packages: Vec<String>,
}

impl Project {
    /// The stages that a program must pass.
    #[must_use]
    pub fn required_stages(&self) -> &[ProjectStage] {
        &self.stages[..self.stages.iter().take_while(|stage| !stage.is_optional).count()]
    }

    /// The text of a file in its folder.
    #[must_use]
    pub fn file(&self, name: &str) -> Option<&str> {
        self.files.get(name).map(String::as_str)
    }

    /// The packages that its solution imports.
    #[must_use]
    pub fn packages(&self, code: CodeLanguage) -> &[String] {
        &self.needs(code).packages
    }

    /// The name of the file that the learner writes.
    #[must_use]
    pub fn own_file(&self, code: CodeLanguage) -> String {
        let stem = if self.library_of.is_some() { "node" } else { "main" };
        format!("{stem}.{}", code.extension())
    }

    /// The names and texts of the files that a learner begins with. The first one is started.
    #[must_use]
    pub fn starter_files(&self, code: CodeLanguage, language: Language) -> Vec<(String, String)> {
        self.files_around("starter", code, language)
    }

    /// True if it has a solution in this language. The one in Go is optional.
    #[must_use]
    pub fn has_solution(&self, code: CodeLanguage) -> bool {
        self.file(&format!("solution.{}", code.extension())).is_some()
    }

    /// The files of the finished project, with its Dockerfile and Compose file. The starter stands in for a
    /// missing solution.
    #[must_use]
    pub fn solution_files(&self, code: CodeLanguage, language: Language) -> Vec<(String, String)> {
        let stem = if self.has_solution(code) { "solution" } else { "starter" };
        let mut files = self.files_around(stem, code, language);
        for Edit { old, new } in &self.main_edits {
            files[0].1 = files[0].1.replacen(old, new, 1);
        }
        for name in ["Dockerfile", "compose.yaml"] {
            let own = self.translated_file(&format!("{}.{name}", code.tag()), language);
            let text = own.or_else(|| self.translated_file(name, language));
            files.extend(text.map(|text| (name.to_owned(), text)));
        }
        files
    }

    fn needs(&self, code: CodeLanguage) -> &Needs {
        &self.needs[&code.tag()]
    }

    fn translated_file(&self, name: &str, language: Language) -> Option<String> {
        Some(self.comments.translate(self.file(name)?, language))
    }

    fn files_around(
        &self,
        stem: &str,
        code: CodeLanguage,
        language: Language,
    ) -> Vec<(String, String)> {
        let text =
            |name: &str| self.translated_file(name, language).expect("the manifest is checked");
        let lab = self.library_of.as_deref().and_then(Lab::named);
        let main = lab.and_then(|lab| lab.program(code, Version::Solution, language));
        let mut files =
            Vec::from_iter(main.map(|main| (format!("main.{}", code.extension()), main)));
        files.push((self.own_file(code), text(&format!("{stem}.{}", code.extension()))));
        files.extend(self.needs(code).files.iter().map(|name| (name.clone(), text(name))));
        // The first companion is the labs' library, which no project uses.
        for (name, text) in &code.companions()[1..] {
            if files.iter().all(|(own, _)| own != name) {
                files.push(((*name).to_owned(), (*text).to_owned()));
            }
        }
        files
    }
}
