//! `archipel lab check` on the folder that defines a lab: its solutions and their alternatives must pass, and its
//! starters and wrong solutions must fail as the folder says.

use std::{num::NonZero, path::Path};

use command::{
    exit::{CommandError, CommandResult, Exit},
    progress::Progress,
    table::{escape_line, escape_lines},
};
use labs::{
    CodeLanguage, Failure, Grade, Lab, MANIFEST, Mistake, Page, Plan, StarterFailure, Verdict,
    Version,
};
use runner::TimeWish;
use tester::{language::Language, translate};

use super::{
    folder,
    grade::Check,
    lab_folder::{folder_error, read_folder, read_lab},
    text,
};

/// What a program must do.
enum Expected<'a> {
    Passes,
    /// It fails, and does so here if the manifest says where.
    FailsAsStarter(Option<&'a StarterFailure>),
    FailsAs(&'a Mistake),
}

struct Review {
    plan: Plan,
    has_found_a_fault: bool,
}

/// Checks the lab in a folder, with `seeds` in place of its own number.
pub(super) fn run(path: &Path, seeds: Option<NonZero<u32>>, language: Language) -> CommandResult {
    let files = read_folder(path, language)?;
    let lab = read_lab(&files)?;
    check_pages(lab, language)?;
    let mistakes = lab.mistakes(&files).map_err(folder_error)?;
    let alternatives = lab.alternatives(&files).map_err(folder_error)?;
    let seeds = seeds.map_or(lab.seeds, |count| count.get().into());
    let plan =
        Plan { stops_at_first_failure: true, ..Plan::whole(lab, language).with_seeds(seeds) };
    let mut review = Review { plan, has_found_a_fault: false };
    println!("{}\n", escape_line(&lab.heading(language)));
    let usable = usable_languages(lab, language)?;
    for code_language in &usable {
        review.check_solution_and_starter(*code_language)?;
    }
    if usable.contains(&CodeLanguage::Python) {
        let wrong = mistakes.iter().map(|mistake| (&mistake.patch, Expected::FailsAs(mistake)));
        for (patch, expected) in wrong.chain(alternatives.iter().map(|alternative| (alternative, Expected::Passes))) {
            review.check(&patch.name, CodeLanguage::Python, &patch.program, &expected)?;
        }
    }
    Ok(if review.has_found_a_fault { Exit::CHECK_FAILED } else { Exit::Success })
}

fn check_pages(lab: &Lab, language: Language) -> CommandResult<()> {
    let is_missing = |page: &&str| book::file(&format!("{}/{page}.md", language.tag())).is_none();
    lab.explaining_pages().map(Page::location).find(is_missing).map_or(Ok(()), |page| {
        Err(CommandError::usage(escape_line(&format!(
            "{}: The book has no page `{page}`. Write it as for `archipel learn`, such as storage/saved.",
            Path::new(&lab.argument).join(MANIFEST).display()
        ))))
    })
}

/// The programming languages of the lab whose interpreter is installed. A teacher may need only one of them.
fn usable_languages(lab: &Lab, language: Language) -> CommandResult<Vec<CodeLanguage>> {
    let (mut usable, mut missing) = (Vec::new(), Vec::new());
    for code_language in lab.code_languages() {
        match folder::load_solution(lab, code_language, language) {
            Ok(_) => usable.push(code_language),
            Err(reason) => missing.push((code_language.name(), escape_line(&reason))),
        }
    }
    if let Some((_, reason)) = missing.first().filter(|_| usable.is_empty()) {
        return Err(CommandError::usage(reason));
    }
    for (name, reason) in missing {
        let note = translate!(language, "{name} is not checked.", "{name} n'est pas vérifié.");
        eprintln!("{note} {reason}\n");
    }
    Ok(usable)
}

impl Review {
    fn check_solution_and_starter(&mut self, code_language: CodeLanguage) -> CommandResult<()> {
        let (Plan { lab, language, .. }, name) = (&self.plan, code_language.name());
        let (lab, language) = (*lab, *language);
        let [solution, starter] = [Version::Solution, Version::Starter]
            .map(|version| lab.code(code_language, version, language).unwrap_or_default());
        let label = translate!(language, "the solution in {name}", "la solution en {name}");
        self.check(&label, code_language, &solution, &Expected::Passes)?;
        // A lab that only adds checks to the one that it continues needs no new code.
        if starter == solution && lab.starter_failure.is_none() && !lab.continues.is_empty() {
            return Ok(());
        }
        let label =
            translate!(language, "the starter in {name}", "le programme de départ en {name}");
        self.check(
            &label,
            code_language,
            &starter,
            &Expected::FailsAsStarter(lab.starter_failure.as_ref()),
        )
    }

    /// Grades a program, and prints whether it does what is expected.
    fn check(
        &mut self,
        label: &str,
        code_language: CodeLanguage,
        program: &str,
        expected: &Expected<'_>,
    ) -> CommandResult<()> {
        let language = self.plan.language;
        let mut plan = self.plan.clone();
        if matches!(expected, Expected::FailsAs(_)) {
            plan.language = Language::English;
        }
        let own = folder::load_text(program, code_language, plan.language)
            .map_err(CommandError::usage)?;
        let others = folder::load_supplied(plan.lab, code_language, plan.language)
            .map_err(CommandError::usage)?;
        let grade = Check::new(plan, own, others, TimeWish::Automatic)
            .run(&Progress::new(false), |_, _| {})?;
        let fault = expected.describe_fault(&grade, language);
        let (verdict, result) =
            (text::verdict(fault.is_none(), language), describe(&grade, language));
        let line = translate!(language, "{label}: {result}", "{label} : {result}");
        println!("  {verdict:<6}  {}", escape_line(&line));
        if let Some(fault) = fault {
            self.has_found_a_fault = true;
            let story = grade.first_failure().map(|failure| failure.story);
            let story = story.or_else(|| grade.undecided().map(str::to_owned));
            println!(
                "\n{}\n",
                escape_lines(format!("{fault}\n{}", story.unwrap_or_default()).trim_end())
            );
        }
        Ok(())
    }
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

impl Expected<'_> {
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
            Self::Passes => (grade.verdict() != Verdict::Passed)
                .then(|| translate!(language, "It must pass.", "Ce programme doit réussir.")),
            Self::FailsAsStarter(None) => failure.is_none().then(|| {
                let name = &grade.plan.lab.name;
                translate!(
                    language,
                    "A starter must fail. Put the code that learners write between the marks <{name}> and </{name}>, \
                     or add scenes or runs that need it.",
                    "Un programme de départ doit échouer. Placez le code à écrire entre les marques <{name}> et \
                     </{name}>, ou ajoutez des scènes ou des exécutions qui en ont besoin."
                )
            }),
            Self::FailsAsStarter(Some(StarterFailure { scene, rule })) => {
                let fits = |found: &Failure| found.place.scene() == Some(scene) && found.rule == rule;
                (!failure.as_ref().is_some_and(fits)).then(|| {
                    translate!(
                        language,
                        "By `starter-failure`, it must break the rule `{rule}` in the scene `{scene}`.",
                        "D'après `starter-failure`, il doit violer la règle `{rule}` dans la scène `{scene}`."
                    )
                })
            }
            Self::FailsAs(mistake @ Mistake { rule, told, .. }) => {
                (!failure.is_some_and(|failure| mistake.is_explained_by(&failure))).then(|| {
                    let told = if told.is_empty() { String::new() } else { format!(" (\"{told}\")") };
                    translate!(
                        language,
                        "By mistakes.toml, it must break the rule `{rule}`{told}.",
                        "D'après mistakes.toml, il doit violer la règle `{rule}`{told}."
                    )
                })
            }
        }
    }
}
