//! `archipel lab new` and `solution` for a project.

use std::path::Path;

use command::{invocation::adapt, shell::quote};
use folder::{
    CourseResult, LearnerFolder, ProjectStart, Reader, Sources, definition::progress_key,
};
use labs::{CodeLanguage, Lab};
use node_tester::{language::Language, translate};
use projects::Project;

use super::project_check::heading;
use crate::lab::terminal::{progress_file, say, warn};

/// The options of `archipel lab new` that apply to a project.
pub(super) struct NewProject<'a> {
    pub(super) project: &'static Project,
    pub(super) code_language: Option<CodeLanguage>,
    pub(super) command: Option<&'a str>,
    pub(super) dir: Option<&'a Path>,
    pub(super) from: Option<&'a Path>,
    pub(super) is_fresh: bool,
    pub(super) language: Language,
}

impl NewProject<'_> {
    pub(super) fn run(&self) -> CourseResult<()> {
        let Self { project, language, .. } = *self;
        let folder = LearnerFolder::new(self.dir.unwrap_or_else(|| Path::new(&project.name)));
        let own = self.own_lab(&folder)?;
        let code_language = self.code_language.or_else(|| own.as_ref()?.code_language());
        let start = code_language.map(|chosen| ProjectStart::Starter(chosen, own.as_ref()));
        let start = start.or_else(|| self.command.map(ProjectStart::Command)).ok_or_else(|| {
            translate!(
                language,
                "Choose --python, --typescript or --go. For another language, name the command that starts your \
                 server, as in --command \"cargo run\".",
                "Choisissez --python, --typescript ou --go. Pour un autre langage, donnez la commande qui lance \
                 votre serveur, comme --command \"cargo run\"."
            )
        })?;
        let file = folder.create_project(project, start, Reader { language, adapt })?;
        let file = file.display();
        say(&heading(project, language));
        say(&match code_language {
            Some(_) => {
                translate!(language, "The starter is {file}.", "Le code de départ est {file}.")
            }
            None => translate!(
                language,
                "Your command is in {file}. Write your server in that folder.",
                "Votre commande est dans {file}. Écrivez votre serveur dans ce dossier."
            ),
        });
        if let Some(lab) = project.library_of.as_ref()
            && code_language.is_some()
        {
            say(&describe_main(&folder, own.as_ref(), lab, language)?);
        }
        let path = quote(&folder.path().to_string_lossy());
        let page = book::project_page(project).how_to_read();
        say(&translate!(
            language,
            "\nRead stage 1:     README.md, or {page}\nCheck your work:  cd {path}; archipel lab check",
            "\nLire l'étape 1 :         README.md, ou {page}\nVérifier votre travail : cd {path}; archipel lab check"
        ));
        code_language.into_iter().for_each(|chosen| say_what_to_install(project, chosen, language));
        Ok(())
    }

    /// The learner's own folder for the lab whose program the project runs.
    fn own_lab(&self, target: &LearnerFolder) -> CourseResult<Option<LearnerFolder>> {
        let Self { project, language, .. } = *self;
        let Some(own) = self.from.map(LearnerFolder::at) else {
            let progress = progress_file().load();
            let is_solved = |lab: &Lab| progress.is_solved(&progress_key(lab));
            let code_language = if self.is_fresh { None } else { self.code_language };
            return Ok(
                code_language.and_then(|chosen| target.lab_nearby_for(project, chosen, is_solved))
            );
        };
        own.check_as_start_of(project, self.code_language, language)?;
        Ok(Some(own))
    }
}

/// Says whether the lab program in the new folder is the learner's or ours.
fn describe_main(
    folder: &LearnerFolder,
    own: Option<&LearnerFolder>,
    lab: &str,
    language: Language,
) -> CourseResult<String> {
    let shown =
        |folder: &LearnerFolder| folder.main(language).map(|main| main.display().to_string());
    let main = shown(folder)?;
    Ok(match own.map(shown).transpose()? {
        Some(own) => translate!(
            language,
            "{main} is a copy of your {own}.",
            "{main} est une copie de votre {own}."
        ),
        None => translate!(
            language,
            "{main} is our solution to the lab {lab}. To run your own program, copy it over that file.",
            "{main} est notre solution du TP {lab}. Pour utiliser votre programme, copiez-le à la place de ce fichier."
        ),
    })
}

fn say_what_to_install(project: &Project, code_language: CodeLanguage, language: Language) {
    for package in project.packages(code_language) {
        say(&format!("\n{}", lab_check::package_advice(package, code_language, language)));
    }
    // Unlike a lab, a project in Go needs no Node.js.
    let has_compiler = process_runner::Toolchain::of(code_language).is_compiled
        && process_runner::go::compiler().is_some();
    if !has_compiler && let Err(problem) = Sources::new(code_language, String::new()).load(language)
    {
        eprintln!();
        warn(&problem.message);
    }
}

/// Prints our solution, or writes it into a folder with its files for Docker.
pub(super) fn solution(
    project: &Project,
    code_language: CodeLanguage,
    folder: Option<&Path>,
    language: Language,
) -> CourseResult<()> {
    if !project.has_solution(code_language) {
        return Err(folder::no_solution(code_language, CodeLanguage::Python, language).into());
    }
    let Some(folder) = folder.map(LearnerFolder::new) else {
        let name = project.own_file(code_language);
        let files = project.solution_files(code_language, language);
        files.iter().filter(|(own, _)| *own == name).for_each(|(_, text)| print!("{text}"));
        return Ok(());
    };
    let file = folder.create_project(
        project,
        ProjectStart::Solution(code_language),
        Reader { language, adapt },
    )?;
    let file = file.display();
    say(&translate!(language, "Our solution is {file}.", "Notre solution est {file}."));
    say_what_to_install(project, code_language, language);
    Ok(())
}
