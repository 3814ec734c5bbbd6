//! [`Sources`]: a program with its modules and the library, in memory.

use labs::{CodeLanguage, Lab, Version};
use node_tester::{language::Language, translate};
use process_runner::{Program, ProgramError, Toolchain, installation_advice, typescript_advice};

use crate::CourseResult;

/// The name of a file in a folder, with slashes, and its content.
pub type NamedFile = (String, Vec<u8>);

/// A program's source files, to be written to a learner's folder or run without a folder.
#[derive(Clone, Debug)]
pub struct Sources {
    /// The language of the program.
    pub code_language: CodeLanguage,
    /// The text of `main`.
    pub program: String,
    /// The learner's other files.
    pub modules: Vec<NamedFile>,
    /// The starter that the program began from. If `None`, the comment at the top of the program decides.
    pub starter: Option<Version>,
}

impl Sources {
    /// A program without modules.
    #[must_use]
    pub const fn new(code_language: CodeLanguage, program: String) -> Self {
        Self { code_language, program, modules: Vec::new(), starter: None }
    }

    /// A starter or our solution.
    ///
    /// # Errors
    /// If the lab is not offered in this language.
    pub fn of_lab(
        lab: &Lab,
        code_language: CodeLanguage,
        version: Version,
        language: Language,
    ) -> CourseResult<Self> {
        let name = code_language.name();
        let extension = code_language.extension();
        let program = lab.program(code_language, version, language).ok_or_else(|| {
            if let Some(other) = lab.outlined_from(code_language) {
                return no_solution(code_language, other, language);
            }
            translate!(
                language,
                "This lab is not offered in {name}: its folder has no solution.{extension}.",
                "Ce TP n'est pas proposé en {name} : son dossier ne contient pas de solution.{extension}."
            )
        })?;
        let starter = Some(version).filter(|version| *version == Version::ShortStarter);
        Ok(Self { starter, ..Self::new(code_language, program) })
    }

    /// The starter to record in `lab.toml`, so that it stays known even if the comment at the top of the program
    /// changes.
    pub(crate) fn starter_to_note(&self, lab: &Lab) -> Option<Version> {
        self.starter.filter(|starter| {
            *starter == Version::ShortStarter || *starter != lab.starter_of(&self.program)
        })
    }

    /// All files, the program first.
    pub(crate) fn files(&self) -> Vec<NamedFile> {
        let main = (main_name(self.code_language), self.program.clone().into_bytes());
        with_library([&[main], &self.modules[..]].concat(), self.code_language)
    }

    /// The program, in a temporary folder.
    ///
    /// # Errors
    /// If its interpreter is missing or too old.
    pub fn load(&self, language: Language) -> CourseResult<Program> {
        let toolchain = Toolchain::of(self.code_language);
        require_interpreter(Program::from_files(&self.files()), toolchain, language)
    }
}

/// The error for a lab or a project that has only a starter in this language.
#[must_use]
pub fn no_solution(wanted: CodeLanguage, other: CodeLanguage, language: Language) -> String {
    let name = wanted.name();
    let flag = other.tag();
    translate!(
        language,
        "There is only a starter in {name}. To read our solution, use --{flag}.",
        "Il n'y a qu'un code de départ en {name}. Pour lire notre solution, utilisez --{flag}."
    )
}

pub(crate) fn main_name(code_language: CodeLanguage) -> String {
    format!("main.{}", code_language.extension())
}

/// Adds the library and its companions, unless there are files with their names.
pub(crate) fn with_library(
    mut files: Vec<NamedFile>,
    code_language: CodeLanguage,
) -> Vec<NamedFile> {
    for (name, text) in code_language.companions() {
        if files.iter().all(|(own, _)| own != name) {
            files.push(((*name).to_owned(), text.as_bytes().to_vec()));
        }
    }
    files
}

/// Replaces the error about a missing or old interpreter by a sentence that says what to install.
pub(crate) fn require_interpreter(
    program: Result<Program, ProgramError>,
    toolchain: &Toolchain,
    language: Language,
) -> CourseResult<Program> {
    let advice = || installation_advice(toolchain, language);
    let message = match program {
        Ok(program) if toolchain.runs_labs(&program) => {
            return Ok(program.explained_in(language));
        }
        Ok(_) | Err(ProgramError::MissingToolchain { .. } | ProgramError::OutdatedNode { .. }) => {
            advice()
        }
        Err(ProgramError::NodeWithoutTypeScript(_)) => typescript_advice(toolchain, language),
        Err(error @ ProgramError::BrokenInterpreter { .. }) => format!("{error} {}", advice()),
        Err(ProgramError::MissingWasmRuntime(_)) => {
            let advice = installation_advice(Toolchain::of(CodeLanguage::TypeScript), language);
            translate!(
                language,
                "The check of a lab in Go also needs Node.js, which runs the program in virtual time. {advice}",
                "La vérification d'un TP en Go a aussi besoin de Node.js, qui exécute le programme en temps virtuel. \
                 {advice}"
            )
        }
        Err(ProgramError::Other(message)) => message,
    };
    Err(message.into())
}
