//! [`Verification`]: the check of the folder that defines a lab. Its correct programs must pass, and its starters and
//! wrong solutions must fail as the folder says. [`ProjectVerification`] is the same for a project.

use std::{num::NonZero, path::Path};

use folder::{CourseResult, Sources, definition};
use labs::{
    CodeLanguage, Failure, Grade, Lab, LabVerdict, MANIFEST, Mistake, Page, Plan, StarterFailure,
    Version,
};
use node_tester::{language::Language, translate};
use projects::{Case, Project};

use crate::{Check, OnStatus, Status};

/// The language of the solution to which the patches of a lab apply.
const PATCHED: CodeLanguage = CodeLanguage::Python;

/// The programs of a lab's folder, and what each must do.
#[derive(Debug)]
pub struct Verification {
    /// The check that each program gets.
    pub plan: Plan,
    /// Which languages are not checked, because their interpreter is missing, and which names are out of date.
    pub notices: Vec<String>,
    programs: Vec<(String, Sources, Expected)>,
}

/// What one program has done. The texts are not escaped.
#[derive(Debug)]
pub struct Finding {
    /// Its name and its result, in a line.
    pub summary: String,
    /// What it should have done instead, with the story of its failure.
    pub fault: Option<String>,
}

/// What a program must do.
#[derive(Debug)]
enum Expected {
    Passes,
    /// The program must fail, and at the given place if the manifest specifies one.
    FailsAsStarter(Option<StarterFailure>),
    FailsAs(Mistake),
}

impl Verification {
    /// Reads the lab in a folder. `seeds` overrides the lab's own number of seeds.
    ///
    /// # Errors
    /// If a file of the lab is wrong, or none of its languages can run.
    pub fn new(path: &Path, seeds: Option<NonZero<u32>>, language: Language) -> CourseResult<Self> {
        let files = definition::read_files(path, language)?;
        let lab = definition::read(&files)?;
        check_pages(lab, language)?;
        let wrong = lab
            .mistakes(&files)?
            .into_iter()
            .map(|mistake| (mistake.patch.clone(), Expected::FailsAs(mistake)));
        let correct = lab.alternatives(&files)?.into_iter().map(|patch| (patch, Expected::Passes));
        let plan = Plan::whole(lab, language)
            .with_seeds(seeds.map_or(lab.seeds, |count| count.get().into()));
        let plan = Plan { stops_at_first_failure: true, ..plan };
        let (usable, mut notices) = usable_languages(lab.code_languages(), language)?;
        if lab.mentions_kill() {
            notices.push(translate!(
                language,
                "In a manifest, `kill` is the old name of `power-cut`: the node loses unflushed data. Write \
                 `power-cut`.",
                "Dans un manifeste, `kill` est l'ancien nom de `power-cut` : le nœud perd les données dont il n'a \
                 pas forcé l'écriture. Écrivez `power-cut`."
            ));
        }
        let mut all = Self { plan, notices, programs: Vec::new() };
        usable.iter().for_each(|code_language| all.add_solution_and_starter(*code_language));
        if usable.contains(&PATCHED) {
            for (patch, expected) in wrong.chain(correct) {
                all.programs.push((patch.name, Sources::new(PATCHED, patch.program), expected));
            }
        }
        Ok(all)
    }

    fn add_solution_and_starter(&mut self, code_language: CodeLanguage) {
        let Plan { lab, language, .. } = self.plan.clone();
        let name = code_language.name();
        let [solution, starter] = [Version::Solution, Version::Starter]
            .map(|version| lab.code(code_language, version, language).unwrap_or_default());
        // A lab that only adds checks to its predecessor needs no new code, so its starter is not expected to fail.
        let has_task =
            starter != solution || lab.starter_failure.is_some() || lab.continues.is_empty();
        let label = translate!(language, "the solution in {name}", "la solution en {name}");
        self.programs.push((label, Sources::new(code_language, solution), Expected::Passes));
        if has_task {
            let label =
                translate!(language, "the starter in {name}", "le code de départ en {name}");
            let expected = Expected::FailsAsStarter(lab.starter_failure.clone());
            self.programs.push((label, Sources::new(code_language, starter), expected));
        }
    }

    /// Checks the programs, one for each item. An error means that the machine could not run it.
    pub fn run(&self, on_status: OnStatus<'_>) -> impl Iterator<Item = CourseResult<Finding>> {
        let language = self.plan.language;
        self.programs.iter().map(move |(label, sources, expected)| {
            let mut plan = self.plan.clone();
            if matches!(expected, Expected::FailsAs(_)) {
                plan.language = Language::English;
            }
            let grade = Check::of_sources(plan, sources)?.run(on_status, |_| {})?;
            let result = describe(&grade, language);
            let story = grade.first_failure().map(|failure| failure.story);
            let story = story.as_deref().or_else(|| grade.undecided()).unwrap_or_default();
            let fault = expected.describe_fault(&grade, language);
            Ok(Finding {
                summary: translate!(language, "{label}: {result}", "{label} : {result}"),
                fault: fault.map(|fault| format!("{fault}\n{story}").trim_end().to_owned()),
            })
        })
    }
}

/// The programs in a project's folder. The stages are those compiled into this executable.
#[derive(Debug)]
pub struct ProjectVerification {
    /// The project as its folder defines it.
    pub project: Project,
    /// Which languages are not checked, because their interpreter is missing.
    pub notices: Vec<String>,
    cases: Vec<Case>,
    language: Language,
}

impl ProjectVerification {
    /// Reads the project in a folder.
    ///
    /// # Errors
    /// If one of its files is wrong, or neither language can run.
    pub fn new(path: &Path, language: Language) -> CourseResult<Self> {
        let project = Project::read(path)?;
        let (usable, notices) = usable_languages(CodeLanguage::ALL.into_iter(), language)?;
        let cases =
            project.cases()?.into_iter().filter(|case| usable.contains(&case.code)).collect();
        Ok(Self { project, notices, cases, language })
    }

    /// Checks the programs, one for each item.
    pub fn run(&self, on_status: OnStatus<'_>) -> impl Iterator<Item = CourseResult<Finding>> {
        self.cases.iter().enumerate().map(move |(index, case)| {
            on_status(Status::Count(
                index,
                self.cases.len(),
                self.language.choose(["programs", "programmes"]),
            ));
            let fault = self.project.verify(case, None, self.language).err();
            on_status(Status::Idle);
            Ok(Finding { summary: case.name.clone(), fault })
        })
    }
}

/// The languages whose interpreter is installed, and a notice for each of the other languages. Fails if no language is
/// usable.
fn usable_languages(
    offered: impl Iterator<Item = CodeLanguage>,
    language: Language,
) -> CourseResult<(Vec<CodeLanguage>, Vec<String>)> {
    let mut usable = Vec::new();
    let mut notices = Vec::new();
    let mut first_error = None;
    for code_language in offered {
        if let Err(error) = Sources::new(code_language, String::new()).load(language) {
            let name = code_language.name();
            let reason = &error.message;
            notices.push(translate!(
                language,
                "{name} is not checked. {reason}",
                "{name} n'est pas vérifié. {reason}"
            ));
            first_error.get_or_insert(error);
        } else {
            usable.push(code_language);
        }
    }
    match first_error {
        Some(error) if usable.is_empty() => Err(error),
        _ => Ok((usable, notices)),
    }
}

fn check_pages(lab: &Lab, language: Language) -> Result<(), String> {
    let is_missing = |page: &&str| book::file(&format!("{}/{page}.md", language.tag())).is_none();
    lab.explaining_pages().map(Page::location).find(is_missing).map_or(Ok(()), |page| {
        Err(format!(
            "{}: The book has no page `{page}`. Use a name that `archipel learn` accepts, such as storage/saved.",
            Path::new(&lab.argument).join(MANIFEST).display()
        ))
    })
}

/// What a program has done.
fn describe(grade: &Grade, language: Language) -> String {
    let Some(Failure { place, rule, .. }) = grade.first_failure() else {
        return grade.counts();
    };
    match (place.scene(), place.seed().unwrap_or_default()) {
        (Some(scene), _) => translate!(
            language,
            "breaks the rule `{rule}` in the scene `{scene}`.",
            "viole la règle `{rule}` dans la scène `{scene}`."
        ),
        (None, seed) => translate!(
            language,
            "breaks the rule `{rule}` with the seed {seed}.",
            "viole la règle `{rule}` avec la graine {seed}."
        ),
    }
}

impl Expected {
    /// What the program should have done, if it has not.
    fn describe_fault(&self, grade: &Grade, language: Language) -> Option<String> {
        let failure = grade.first_failure();
        match self {
            Self::Passes if failure.is_some() && grade.plan.lab.has_model() => Some(translate!(
                language,
                "It must pass. If this lab changes the rules of the lab that it builds on, write `model = false` at \
                 the top of its manifest.",
                "Ce programme doit réussir. Si ce TP change les règles de celui dont il part, écrivez `model = false` \
                 en tête de son manifeste."
            )),
            Self::Passes => (grade.verdict() != LabVerdict::Passed)
                .then(|| translate!(language, "It must pass.", "Ce programme doit réussir.")),
            Self::FailsAsStarter(None) => failure.is_none().then(|| {
                let name = &grade.plan.lab.name;
                translate!(
                    language,
                    "A starter must fail. Put the code that learners write between the marks <{name}> and </{name}>, \
                     or add scenes or runs that fail without that code.",
                    "Un code de départ doit échouer. Placez le code à écrire entre les marques <{name}> et </{name}>, \
                     ou ajoutez des scènes ou des exécutions qui échouent sans ce code."
                )
            }),
            Self::FailsAsStarter(Some(StarterFailure { scene, rule })) => {
                let fits = |found: &Failure| found.place.scene() == Some(scene) && found.rule == rule;
                (!failure.as_ref().is_some_and(fits)).then(|| {
                    translate!(
                        language,
                        "According to `starter-failure`, it must break the rule `{rule}` in the scene `{scene}`.",
                        "D'après `starter-failure`, il doit violer la règle `{rule}` dans la scène `{scene}`."
                    )
                })
            }
            Self::FailsAs(mistake @ Mistake { rule, told, .. }) => {
                (!failure.is_some_and(|failure| mistake.is_explained_by(&failure))).then(|| {
                    let told = if told.is_empty() { String::new() } else { format!(" (\"{told}\")") };
                    translate!(
                        language,
                        "According to mistakes.toml, it must break the rule `{rule}`{told}.",
                        "D'après mistakes.toml, il doit violer la règle `{rule}`{told}."
                    )
                })
            }
        }
    }
}
