//! [`Case`]: a program with a known verdict, which is used to test the stages of its project.

use std::{
    collections::BTreeMap,
    env, fs, io,
    path::{Path, PathBuf},
};

use node_tester::language::{CodeLanguage, Language};
use process_runner::Toolchain;
use serde::Deserialize;

use crate::{Check, Project, Server, StageResult, StageVerdict, manifest::join_lines};

/// A solution, a starter, a mistake or an alternative.
#[derive(Clone, Debug)]
pub struct Case {
    /// Such as "solution.py", "starter.ts", "mistake: NAME" or "alternative: NAME".
    pub name: String,
    /// The programming language.
    pub code: CodeLanguage,
    /// The expected result of checking the program.
    pub expectation: Expectation,
    /// The interpreter to use instead of the default from `PATH`.
    pub interpreter: Option<PathBuf>,
    files: Vec<(String, String)>,
}

/// The expected result of checking a [`Case`].
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Expectation {
    /// All stages pass.
    Passes,
    /// One stage fails, and those before it pass.
    Fails {
        /// The index of the failing stage.
        stage: usize,
        /// The number of the step that fails, if that matters.
        step: Option<usize>,
        /// A phrase that the English story of the failure must contain.
        told: String,
    },
}

/// An entry of `mistakes.toml` or `alternatives.toml`.
#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct Patch {
    name: String,
    stage: Option<String>,
    step: Option<usize>,
    #[serde(default)]
    told: String,
    edits: Vec<Edit>,
}

#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct Edit {
    pub(crate) old: String,
    pub(crate) new: String,
}

impl Project {
    /// Returns the project's solutions, starters, mistakes and alternatives.
    ///
    /// # Errors
    /// If a file is malformed, an edit does not fit the solution, or a stage has no mistake.
    pub fn cases(&self) -> Result<Vec<Case>, String> {
        let mut cases = Vec::new();
        let mut add = |name, code, expectation, files| {
            cases.push(Case { name, code, expectation, interpreter: None, files });
        };

        for code in CodeLanguage::ALL {
            let ending = code.extension();
            let language = Language::English;
            if self.has_solution(code) {
                add(
                    format!("solution.{ending}"),
                    code,
                    Expectation::Passes,
                    self.solution_files(code, language),
                );
            }
            let fails = Expectation::Fails { stage: 0, step: None, told: String::new() };
            add(format!("starter.{ending}"), code, fails, self.starter_files(code, language));
        }

        let mistakes = self.read_patches("mistakes")?;
        for patch in &mistakes {
            let name = format!("mistake: {}", patch.name);
            let stage =
                self.stages.iter().position(|stage| Some(&stage.name) == patch.stage.as_ref());
            let stage = stage
                .ok_or_else(|| format!("{name}: `stage` is missing or names an unknown stage."))?;
            let fails =
                Expectation::Fails { stage, step: patch.step, told: join_lines(&patch.told) };
            add(name, CodeLanguage::Python, fails, self.apply(patch)?);
        }

        for patch in &self.read_patches("alternatives")? {
            let name = format!("alternative: {}", patch.name);
            add(name, CodeLanguage::Python, Expectation::Passes, self.apply(patch)?);
        }

        // Require a mistake for each stage, because only a mistake shows that the stage is able to fail.
        let mut names = self.stages.iter().map(|stage| &stage.name);
        match names.find(|name| mistakes.iter().all(|patch| patch.stage.as_ref() != Some(name))) {
            Some(name) => {
                Err(format!("{}/mistakes.toml lists no mistake for the stage {name}.", self.name))
            }
            None => Ok(cases),
        }
    }

    /// Copies the required Node packages into `folder`, from `./node_modules` or `NODE_PATH`. Python's packages need no
    /// copying.
    ///
    /// # Errors
    /// If a package is not installed, or cannot be copied.
    pub fn provide_packages(&self, code: CodeLanguage, folder: &Path) -> Result<(), String> {
        let Some(packages) = Toolchain::of(code).packages_folder else { return Ok(()) };
        let is_missing = |name: &&String| !folder.join(packages).join(name).exists();
        self.packages(code)
            .iter()
            .filter(is_missing)
            .try_for_each(|name| copy_package(name, folder))
    }

    /// Checks that a case gets its expected verdict at each stage, or just at the stage `only`.
    ///
    /// # Errors
    /// If a result differs from the expectation. Stories are compared only in English.
    pub fn verify(
        &self,
        case: &Case,
        only: Option<usize>,
        language: Language,
    ) -> Result<Vec<StageResult>, String> {
        let server = Server::from_files(&case.files, case.interpreter.as_deref())?;
        self.provide_packages(case.code, &server.folder)?;

        let mut results = Vec::new();
        for index in only.map_or(0..self.stages.len(), |only| only..only + 1) {
            let check =
                Check { server: &server, partner: None, language, gives_advice: false, logs: None };
            let result = self.check(index, &check);
            let name = &case.name;
            let StageResult { stage, verdict, story, .. } = &result;
            let (expected, step, told) = match &case.expectation {
                Expectation::Fails { stage, step, told } if *stage == index => {
                    (StageVerdict::Failed, *step, told.as_str())
                }
                _ => (StageVerdict::Passed, None, ""),
            };

            if *verdict != expected {
                return Err(format!(
                    "{name}: the verdict of {stage} is {verdict:?}, not {expected:?}.\n{story}"
                ));
            }
            if let Some(step) = step
                && result.step != Some(step)
            {
                return Err(format!("{name}: {stage} does not fail at step {step}.\n{story}"));
            }
            if language == Language::English && !join_lines(story).contains(told) {
                return Err(format!("{name}: the story of {stage} lacks {told:?}.\n{story}"));
            }
            results.push(result);
            if expected == StageVerdict::Failed {
                break;
            }
        }
        Ok(results)
    }

    /// Reads the `[[KEY]]` entries of `KEY.toml`. A missing file counts as empty.
    fn read_patches(&self, key: &str) -> Result<Vec<Patch>, String> {
        let file = format!("{key}.toml");
        let Some(text) = self.file(&file) else { return Ok(Vec::new()) };
        let mut lists: BTreeMap<String, Vec<Patch>> =
            toml::from_str(text).map_err(|error| format!("{}/{file}: {error}", self.name))?;
        match lists.remove(key) {
            Some(patches) if lists.is_empty() => Ok(patches),
            _ => Err(format!(
                "{}/{file} is empty or contains entries other than [[{key}]].",
                self.name
            )),
        }
    }

    /// Returns the files of the Python solution with a patch applied.
    fn apply(&self, Patch { name, edits, .. }: &Patch) -> Result<Vec<(String, String)>, String> {
        let mut files = self.solution_files(CodeLanguage::Python, Language::English);
        let own = self.own_file(CodeLanguage::Python);
        let (_, program) =
            files.iter_mut().find(|(file, _)| *file == own).expect("a solution has this file");
        for Edit { old, new } in edits {
            *program = labs::edit_solution(program, old, new)
                .map_err(|message| format!("{name}: old = {old:?}: {message}"))?;
        }
        Ok(files)
    }
}

/// Copies a Node package next to a program, because `import` does not search `NODE_PATH`.
fn copy_package(name: &str, folder: &Path) -> Result<(), String> {
    let listed = env::var_os("NODE_PATH").unwrap_or_default();
    let places = [PathBuf::from("node_modules")].into_iter().chain(env::split_paths(&listed));
    let found = places.map(|place| place.join(name)).find(|path| path.is_dir());
    let found = found.ok_or_else(|| {
        format!("A package is missing. Run `npm install {name}`, or set NODE_PATH.")
    })?;
    copy_folder(&found, &folder.join("node_modules").join(name))
        .map_err(|error| format!("{} cannot be copied: {error}.", found.display()))
}

pub(crate) fn copy_folder(from: &Path, to: &Path) -> io::Result<()> {
    fs::create_dir_all(to)?;
    for entry in folder_listing::read_dir(from)? {
        let entry = entry?;
        let from = entry.path();
        let to = to.join(entry.file_name());
        if from.is_dir() {
            copy_folder(&from, &to)?;
        } else {
            fs::copy(from, to)?;
        }
    }
    Ok(())
}
