//! The folder of a project: its initial files, and how its server is started.

use std::{
    fs,
    path::{Path, PathBuf},
};

use labs::{CodeLanguage, Lab, Version};
use node_tester::{language::Language, translate};
use process_runner::{Program, Toolchain};
use projects::{Project, Server};

use crate::{
    CourseResult, LAB_FILE, LearnerFolder, NamedFile, Reader, definition, lab_file, readme,
    sources::require_interpreter, staging::Staging, text::decode,
};

/// The extensions of source files in the languages that need a `command`.
const OTHER_SOURCES: &str = "c cc clj cpp cs dart erl ex exs fs h hpp hs java jl kt lua ml nim php pl rb rs scala \
                             sh swift zig";

/// The initial contents of a project's new folder.
#[derive(Clone, Copy, Debug)]
pub enum ProjectStart<'a> {
    /// The nearly empty program. If the project runs the program of a lab, that may come from a learner's folder.
    Starter(CodeLanguage, Option<&'a LearnerFolder>),
    /// Our solution, with its files for Docker.
    Solution(CodeLanguage),
    /// The command that starts a server in another language. Our programs around it, such as workers, are in Python.
    Command(&'a str),
}

/// True if a change of this file calls for another check. The data of a server and the output of a build do not.
pub(crate) fn is_source(path: &Path, command: &[String]) -> bool {
    path.ends_with(LAB_FILE)
        || path.extension().is_some_and(|end| OTHER_SOURCES.split(' ').any(|known| end == known))
        || command.iter().any(|word| Path::new(word).file_name() == path.file_name())
}

impl LearnerFolder {
    /// The project that the user has named, or else that of the folder.
    #[must_use]
    pub fn project(&self, name: Option<&str>) -> Option<&'static Project> {
        name.map_or_else(|| Project::named(&self.lab_name()?), definition::find_project)
    }

    /// Refuses a project's folder, for commands that only run the nodes of labs.
    ///
    /// # Errors
    /// What to do instead, if this is the folder of a project.
    pub fn refuse_project(&self, language: Language) -> CourseResult<()> {
        self.project(None)
            .map_or(Ok(()), |project| Err(definition::only_for_labs(project, language)))
    }

    /// The command in its `lab.toml`, unless the user has named a program.
    ///
    /// # Errors
    /// If that file is malformed.
    pub fn command(&self, language: Language) -> CourseResult<Option<Vec<String>>> {
        let file = self.file(LAB_FILE);
        let applies = self.given() == self.path() || self.given().ends_with(LAB_FILE);
        if !applies {
            return Ok(None);
        }
        let Ok(bytes) = fs::read(&file) else { return Ok(None) };
        lab_file::parse_command(&bytes, language)
            .map_err(|error| self.in_lab_file(&error, language).into())
    }

    fn in_lab_file(&self, error: &str, language: Language) -> String {
        let file = self.file(LAB_FILE);
        let file = file.display();
        translate!(language, "{file}: {error}", "{file} : {error}")
    }

    /// The interpreter of the virtual environment in the folder, if it has one.
    #[must_use]
    pub fn local_interpreter(&self, toolchain: &Toolchain) -> Option<PathBuf> {
        Some(self.file(toolchain.local_interpreter?)).filter(|path| path.is_file())
    }

    /// The server of a project, and its file or its command as messages show it.
    ///
    /// # Errors
    /// If there is no program, or its interpreter is missing or too old.
    pub fn load_server(&self, language: Language) -> CourseResult<(Server, String)> {
        if let Some(command) = self.command(language)? {
            let server = Server::new(&command, self.path());
            return Ok((
                server.map_err(|error| self.in_lab_file(&error, language))?,
                command.join(" "),
            ));
        }
        let main = self.main(language).map_err(|mut error| {
            if self.given().is_dir() && self.main_files().is_empty() {
                error.message += language.choose([
                    " For another language, add a line such as command = \"cargo run\" to lab.toml.",
                    " Pour un autre langage, ajoutez à lab.toml une ligne comme command = \"cargo run\".",
                ]);
            }
            error
        })?;
        let toolchain = Toolchain::of_file(&main);
        let shown = main.display().to_string();
        let interpreter = toolchain.and_then(|toolchain| self.local_interpreter(toolchain));
        let program =
            Program::native(&Vec::from_iter(interpreter.into_iter().chain([main]).map(Into::into)));
        let program = match toolchain {
            Some(toolchain) => require_interpreter(program, toolchain, language)?,
            None => program?,
        };
        Ok((Server::of(&program, self.path()), shown))
    }

    /// True if the file in which the learner writes a project is still the starter.
    #[must_use]
    pub fn has_unchanged_starter(&self, project: &Project) -> bool {
        let Some(code_language) = self.code_language() else { return false };
        let name = project.own_file(code_language);
        let text = match project.library_of {
            Some(_) => decode(&fs::read(self.file(&name)).unwrap_or_default()),
            None => self.text(),
        };
        let own = (name, text);
        Language::ALL
            .into_iter()
            .any(|language| project.starter_files(code_language, language).contains(&own))
    }

    /// True if this folder's lab contains all the code that the project runs. The last short starter of a series also
    /// qualifies.
    fn has_lab_for(&self, project: &Project) -> bool {
        let needed = project.library_of.as_deref().and_then(Lab::named);
        let Some((needed, lab)) = needed.zip(self.lab(None, Language::English).ok()) else {
            return false;
        };
        let name = lab.variant_of.as_ref().unwrap_or(&lab.name);
        let last_short = needed
            .continues
            .iter()
            .find(|name| Lab::named(name).is_some_and(Lab::has_short_starter));
        *name == needed.name
            || lab.continues.contains(&needed.name)
            || (last_short == Some(name) && self.starter(lab) == Version::ShortStarter)
    }

    /// Makes sure that a project can begin with a copy of this program, in the language that the learner has chosen.
    ///
    /// # Errors
    /// The reason why the project cannot begin with this program.
    pub fn check_as_start_of(
        &self,
        project: &Project,
        chosen: Option<CodeLanguage>,
        language: Language,
    ) -> CourseResult<()> {
        let name = &project.name;
        let main = self.main(language)?;
        let main = main.display();
        let own = self.code_language();
        let message = match &project.library_of {
            None => translate!(
                language,
                "The project {name} does not continue a lab. Leave out --from.",
                "Le projet {name} ne fait suite à aucun TP. Retirez --from."
            ),
            Some(lab) if own.is_none() || (self.has_lab_file() && !self.has_lab_for(project)) => {
                translate!(
                    language,
                    "{main} lacks code that {name} needs. Specify your folder for the lab {lab} or for the last \
                     session, or leave out --from to get our solution.",
                    "Il manque à {main} du code dont {name} a besoin. Indiquez votre dossier du TP {lab} ou de la \
                     dernière séance, ou retirez --from pour obtenir notre solution."
                )
            }
            Some(_) if chosen.is_some() && chosen != own => translate!(
                language,
                "{main} is in another language. Leave out --python, --typescript or --go.",
                "{main} est dans un autre langage. Retirez --python, --typescript ou --go."
            ),
            Some(_) => return Ok(()),
        };
        Err(message.into())
    }

    /// The learner's program that the project can run, beside this folder or in the current folder. If there are
    /// several whose lab `is_solved`, the most recently saved wins.
    pub fn lab_nearby_for(
        &self,
        project: &Project,
        code_language: CodeLanguage,
        is_solved: impl Fn(&Lab) -> bool,
    ) -> Option<Self> {
        let is_finished = |folder: &Self| {
            folder.lab(None, Language::English).is_ok_and(|lab| {
                let is_starter =
                    lab.has_code_of(&folder.text(), code_language, folder.starter(lab));
                is_solved(lab) && !is_starter
            })
        };
        let saved_at = |folder: &Self| {
            fs::metadata(folder.main(Language::English).ok()?).ok()?.modified().ok()
        };
        crate::carry_over::folders_near(self.path())
            .filter(|folder| {
                folder.has_lab_for(project)
                    && folder.code_language() == Some(code_language)
                    && is_finished(folder)
            })
            .max_by_key(saved_at)
    }

    /// Writes the files of a project, with `lab.toml` and the README. Returns the file that the learner opens first.
    ///
    /// # Errors
    /// If another file is in the way, or one cannot be written. The folder is then unchanged.
    pub fn create_project(
        &self,
        project: &Project,
        start: ProjectStart<'_>,
        Reader { language, adapt }: Reader,
    ) -> CourseResult<PathBuf> {
        let (texts, code_language, command) = match start {
            ProjectStart::Starter(code, _) => {
                (project.starter_files(code, language), Some(code), None)
            }
            ProjectStart::Solution(code) => {
                (project.solution_files(code, language), Some(code), None)
            }
            ProjectStart::Command(command) => {
                let code = CodeLanguage::ALL[0];
                let packages = Toolchain::of(code).image_packages.map(|(name, _)| name);
                let mut given = project.starter_files(code, language).split_off(1);
                given.retain(|(name, _)| {
                    *name != project.own_file(code) && Some(name.as_str()) != packages
                });
                (given, None, Some(command))
            }
        };
        let mut files: Vec<NamedFile> =
            texts.into_iter().map(|(name, text)| (name, text.into_bytes())).collect();
        if let ProjectStart::Starter(_, Some(own)) = start {
            files[0].1 = own.text().into_bytes();
            let mut modules = own.modules(language)?;
            modules.retain(|(name, _)| {
                !name.ends_with(".d.ts") && files.iter().all(|(ours, _)| ours != name)
            });
            files.extend(modules);
        }
        let lab_file = lab_file::project_text(&project.name, command).into_bytes();
        let words = lab_file::parse_command(&lab_file, language)?.unwrap_or_default();
        files.push((LAB_FILE.to_owned(), lab_file));
        let page = readme::of_project(
            project,
            code_language,
            command.unwrap_or_default(),
            &words,
            language,
        );
        let readme = ("README.md", adapt(&page));
        self.write_new(Staging::default(), files, vec![readme], false, language)?;
        Ok(self
            .file(code_language.map_or_else(|| LAB_FILE.to_owned(), |code| project.own_file(code))))
    }
}
