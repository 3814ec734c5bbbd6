//! [`ProjectCheck`]: runs the stages of a project on a learner's server, and stores how far it has got.

use std::hash::{DefaultHasher, Hash, Hasher};

use folder::{CourseResult, LearnerFolder};
use labs::CodeLanguage;
use projects::{Progress, Project, Server, StageResult, Verdict};
use runner::{FILE_TOO_LARGE, Toolchain};
use tester::{language::Language, translate};

use crate::{CheckResult, FirstFailure, OnStatus, ProgressFile, SceneCounts, Status};

/// A server that is ready to be checked.
#[derive(Debug)]
pub struct ProjectCheck {
    /// The project.
    pub project: &'static Project,
    /// The index of the only stage to run. Without it, all run in order until one does not pass.
    pub only: Option<usize>,
    /// The language of the stories.
    pub language: Language,
    /// The file or the command of the server.
    pub program: String,
    folder: LearnerFolder,
    server: Server,
    partner: Option<Server>,
}

/// How the check of a project has ended.
#[derive(Debug)]
pub struct ProjectOutcome {
    /// What a grader reads.
    pub result: CheckResult,
    /// The stage that has not passed, with its index.
    pub stop: Option<(usize, StageResult)>,
    /// True if that stage has failed because the learner has not begun it: the program is the starter, or has not
    /// changed since it first passed the stage before.
    pub is_next: bool,
}

/// The index of the stage with this number or name.
///
/// # Errors
/// The list of the stages, if there is no such one.
pub fn find_stage(project: &Project, wanted: &str, language: Language) -> Result<usize, String> {
    let stages = || (1_usize..).zip(&project.stages);
    stages()
        .position(|(number, stage)| stage.name == wanted || wanted.parse() == Ok(number))
        .ok_or_else(|| {
            let names: Vec<_> =
                stages().map(|(number, stage)| format!("{number} ({})", stage.name)).collect();
            let names = names.join(", ");
            translate!(
                language,
                "This project has no stage `{wanted}`. Its stages are {names}.",
                "Ce projet n'a pas d'étape `{wanted}`. Ses étapes sont {names}."
            )
        })
}

/// How to install a package that a project uses.
#[must_use]
pub fn package_advice(package: &str, code_language: CodeLanguage, language: Language) -> String {
    let command = Toolchain::of(code_language).package_installation.replace("{}", package);
    translate!(
        language,
        "To install the package {package}, run this in the project's folder: `{command}`",
        "Pour installer le paquet {package}, lancez ceci dans le dossier du projet : `{command}`"
    )
}

impl ProjectCheck {
    /// Finds the server of a folder, and that of a classmate.
    ///
    /// # Errors
    /// If there is no such stage, the project has no part for a classmate, or a program cannot be started.
    pub fn new(
        project: &'static Project,
        folder: LearnerFolder,
        stage: Option<&str>,
        partner: Option<&LearnerFolder>,
        language: Language,
    ) -> CourseResult<Self> {
        let (name, only) =
            (&project.name, stage.map(|it| find_stage(project, it, language)).transpose()?);
        if partner.is_some() && !project.has_partner {
            return Err(translate!(
                language,
                "No stage of {name} runs a classmate's program. Leave out --partner.",
                "Aucune étape de {name} ne lance le programme d'un camarade. Retirez --partner."
            )
            .into());
        }
        if let Some(other) = partner.and_then(LearnerFolder::lab_name).filter(|other| other != name)
        {
            return Err(translate!(
                language,
                "The folder after --partner is for {other}. Name your classmate's folder of {name}.",
                "Le dossier qui suit --partner est celui de {other}. Nommez le dossier {name} de votre camarade."
            )
            .into());
        }
        let (server, program) = folder.load_server(language)?;
        let partner =
            partner.map(|it| it.load_server(language)).transpose()?.map(|(server, _)| server);
        Ok(Self { project, only, language, program, folder, server, partner })
    }

    /// Runs the stages, and passes the index of each one that passes to `on_passed`.
    pub fn run(
        &self,
        progress: &ProgressFile,
        on_status: OnStatus<'_>,
        mut on_passed: impl FnMut(usize),
    ) -> ProjectOutcome {
        let Self { project, only, language, .. } = *self;
        // The learner may save again while the stages run.
        let mut version = DefaultHasher::new();
        self.folder.stamps().iter().for_each(|(_, state)| state.hash(&mut version));
        let is_starter = self.folder.has_unchanged_starter(project);
        let check = projects::Check {
            server: &self.server,
            partner: self.partner.as_ref(),
            language,
            only,
            logs: None,
        };
        let mut results = project.check(&check, &mut |event| match event {
            Progress::Began(index, _) => {
                let (number, count) = (index + 1, project.stages.len());
                on_status(Status::Text(&translate!(
                    language,
                    "  Checking stage {number} of {count}…",
                    "  Vérification de l'étape {number} sur {count}…"
                )));
            }
            Progress::Ended(index, result) => {
                on_status(Status::Idle);
                if result.verdict == Verdict::Passed {
                    on_passed(index);
                }
            }
        });
        let stop = results.pop_if(|last| last.verdict != Verdict::Passed);
        let index = only.unwrap_or(0) + results.len();
        let result = self.result(results.len(), stop.as_ref());
        let mut is_new = false;
        progress.update(|progress| {
            if only.is_none() {
                let folder = self.folder.path().canonicalize().unwrap_or_default();
                is_new =
                    progress.reach(project, index, &folder.to_string_lossy(), version.finish());
            }
            if only.is_none() || stop.is_some() || progress.current_stage(project) == only {
                progress.set_current_stage(project, index);
            }
        });
        let is_plain_failure = result.failure.is_some() && result.environment_error.is_none();
        let is_plain_check = only.is_none() && self.partner.is_none();
        let is_next = is_plain_failure && is_plain_check && (is_starter || (is_new && index > 0));
        ProjectOutcome { result, stop: stop.map(|stop| (index, stop)), is_next }
    }

    fn result(&self, passed: usize, stop: Option<&StageResult>) -> CheckResult {
        let (name, failed) = (&self.project.name, stop.filter(|it| it.verdict == Verdict::Failed));
        let total = if self.only.is_some() { 1 } else { self.project.stages.len() };
        CheckResult {
            lab: name.clone(),
            passed: stop.is_none(),
            stages: Some(SceneCounts {
                passed,
                total,
                failed: failed.iter().map(|it| it.stage.clone()).collect(),
            }),
            undecided: stop.filter(|_| failed.is_none()).map(|it| it.summary.clone()),
            failure: failed.map(|failed| FirstFailure {
                rule: failed.stage.clone(),
                command: format!("archipel lab check --lab {name} --stage {}", failed.stage),
                story: failed.story.clone(),
                page: book::project_page(self.project).location().to_owned(),
                ..FirstFailure::default()
            }),
            environment_error: failed.and_then(|it| self.environment_error(it.crash.as_deref()?)),
            ..CheckResult::default()
        }
    }

    /// Why a program that has ended with this log may still run on its author's machine.
    fn environment_error(&self, log: &str) -> Option<String> {
        let (language, code_language) = (self.language, self.folder.code_language());
        let of_language = code_language.map_or(&[][..], |it| Toolchain::of(it).environment_errors);
        let signs = || of_language.iter().chain(&FILE_TOO_LARGE);
        let error = log.lines().rfind(|line| signs().any(|sign| line.contains(sign)))?;
        let (_time, error) = error.trim().split_once(' ')?;
        let error = error.trim().trim_end_matches(['.', ',']);
        let text = translate!(
            language,
            "The program does not run on this machine: {error}.",
            "Le programme ne tourne pas sur cette machine : {error}."
        );
        let advice = code_language.and_then(|code_language| {
            let mut packages = self.project.packages(code_language).iter();
            let package = packages.find(|package| error.contains(&format!("'{package}")))?;
            Some(package_advice(package, code_language, language))
        });
        Some(advice.iter().fold(text, |text, advice| format!("{text} {advice}")))
    }
}
