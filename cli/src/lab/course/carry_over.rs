//! Begins a lab with the learner's own program of the lab before. That program's folder is only read.

use std::{
    fs,
    io::{self, IsTerminal, Write},
    path::{Path, PathBuf},
};

use command::{
    exit::{CommandError, CommandResult},
    table::{escape_line, terminal_width, truncate},
};
use labs::{Addition, CarriedOver, CodeLanguage, Lab};
use tester::{language::Language, translate};

use super::folder;

/// How deep the learner's other files may lie in their folder.
const DEPTH_MAX: usize = 3;

/// A learner's program for an earlier lab.
pub(super) struct Earlier {
    pub(super) main: PathBuf,
    pub(super) code_language: CodeLanguage,
    lab: &'static Lab,
}

impl Earlier {
    /// The program in a file or a folder, if `lab` continues its lab. Without `lab.toml`, that is the one before.
    pub(super) fn at(path: &Path, lab: &Lab, language: Language) -> CommandResult<Self> {
        let usage = |text: String| CommandError::usage(escape_line(&text));
        let main = folder::main_file(path, language).map_err(usage)?;
        let named = folder::choose_lab(None, &main, language).ok();
        let named = named.map(|named| named.variant_of.as_ref().unwrap_or(&named.name));
        let earlier =
            named.or_else(|| lab.continues.first()).filter(|name| lab.continues.contains(name));
        let (name, shown) = (&lab.name, main.display());
        let earlier = earlier.and_then(|name| Lab::named(name)).ok_or_else(|| {
            usage(translate!(
                language,
                "The lab {name} does not continue that of {shown}. Begin it without --from.",
                "Le TP {name} ne fait pas suite à celui de {shown}. Commencez-le sans --from."
            ))
        })?;
        let has_file =
            |code: &CodeLanguage| main.extension().is_some_and(|end| end == code.extension());
        let code_language = lab.code_languages().find(has_file).ok_or_else(|| {
            usage(translate!(
                language,
                "The lab {name} is not offered in the language of {shown}.",
                "Le TP {name} n'est pas proposé dans le langage de {shown}."
            ))
        })?;
        Ok(Self { main, code_language, lab: earlier })
    }

    /// The learner's program for the latest lab that `lab` continues: in the current folder, or beside `target`. Of
    /// several, it is the one that was saved last.
    pub(super) fn near(target: &Path, lab: &Lab, code_language: CodeLanguage) -> Option<Self> {
        let parent = target.parent().filter(|parent| !parent.as_os_str().is_empty());
        let entries = folder_listing::read_dir(parent.unwrap_or_else(|| Path::new(".")))
            .into_iter()
            .flatten()
            .flatten();
        let folders =
            entries.map(|entry| target.with_file_name(entry.file_name())).chain([".".into()]);
        let programs = folders.filter(|path: &PathBuf| path.join(folder::LAB_FILE).is_file());
        let programs = programs.filter_map(|path| Self::at(&path, lab, Language::English).ok());
        programs.filter(|earlier| earlier.code_language == code_language).max_by_key(|earlier| {
            (
                earlier.lab.number(),
                fs::metadata(&earlier.main).and_then(|file| file.modified()).ok(),
            )
        })
    }

    /// Asks whether to continue from this program. False if there is no terminal.
    pub(super) fn is_accepted(&self, language: Language) -> bool {
        if !io::stdin().is_terminal() || !io::stdout().is_terminal() {
            return false;
        }
        let (main, name) = (escape_line(&self.main.to_string_lossy()), &self.lab.name);
        let question = translate!(
            language,
            "This lab continues {name}. Begin with a copy of your {main}, instead of our solution? [Y/n] ",
            "Ce TP fait suite à {name}. Partir d'une copie de votre {main}, plutôt que de notre solution ? [O/n] "
        );
        print!("{question}");
        let mut answer = String::new();
        let has_answered = io::stdout().flush().and_then(|()| io::stdin().read_line(&mut answer));
        has_answered.is_ok_and(|bytes| bytes > 0) && !answer.trim().starts_with(['n', 'N'])
    }

    /// Puts this program, with what `lab` adds, in the place of the starter in `files`, and adds the learner's other
    /// files. Returns a text about what is new, which is not escaped.
    pub(super) fn carry_over(
        &self,
        lab: &Lab,
        files: &mut Vec<(String, String)>,
        language: Language,
    ) -> CommandResult<String> {
        let read = |path: &Path| {
            fs::read_to_string(path).map_err(|error| {
                let path = path.display();
                CommandError::usage(escape_line(&translate!(
                    language,
                    "Nothing was written, because {path} cannot be read as UTF-8: {error}.",
                    "Rien n'a été écrit, car {path} ne peut pas être lu en UTF-8 : {error}."
                )))
            })
        };
        let carried = lab.carry_over(self.lab, &read(&self.main)?, self.code_language, language);
        let carried = carried.expect("the lab continues the earlier one in this language");
        let mut text = self.describe(&carried, language);
        files[0].1 = carried.program;
        let folder = folder::folder_of(&self.main);
        let is_own_folder = folder.join(folder::LAB_FILE).is_file();
        for name in self.other_files(folder, DEPTH_MAX).into_iter().filter(|_| is_own_folder) {
            let own = read(&folder.join(&name))?;
            match files.iter().position(|(known, _)| *known == name) {
                None if folder.join(&name) == self.main => {}
                None => files.push((name, own)),
                Some(index) if index == 0 || own.lines().eq(files[index].1.lines()) => {}
                Some(_) => text.push_str(&translate!(
                    language,
                    "\n\nYour {name} differs from the current library, which the new folder has. If you have changed \
                     it, copy your changes.",
                    "\n\nVotre {name} diffère de la bibliothèque actuelle, que contient le nouveau dossier. Si vous \
                     l'avez modifié, reportez vos modifications."
                )),
            }
        }
        Ok(text)
    }

    /// The paths of the files in this language, from a folder. Packages and other labs are left out.
    fn other_files(&self, folder: &Path, depth: usize) -> Vec<String> {
        let mut names = Vec::new();
        for entry in folder_listing::read_dir(folder).into_iter().flatten().flatten() {
            let (name, path) = (entry.file_name().to_string_lossy().into_owned(), entry.path());
            let has = |file: &str| path.join(file).exists();
            if name == "node_modules" || has("pyvenv.cfg") || has(folder::LAB_FILE) {
                continue;
            }
            if path.is_dir() && depth > 1 {
                let inner = self.other_files(&path, depth - 1).into_iter();
                names.extend(inner.map(|inner| format!("{name}/{inner}")));
            } else if path.is_file() && folder::code_language(&path) == Some(self.code_language) {
                names.push(name);
            }
        }
        names
    }

    fn describe(&self, carried: &CarriedOver, language: Language) -> String {
        let main = self.main.display();
        if carried.additions.is_empty() {
            return translate!(
                language,
                "It is a copy of your {main}. This lab adds nothing to it.",
                "C'est une copie de votre {main}. Ce TP n'y ajoute rien."
            );
        }
        let quote = |Addition { line, lines }: &Addition| {
            let numbered =
                (*line..).zip(lines).map(|(number, text)| format!("{number:>5} + {text}"));
            numbered
                .map(|line| truncate(line.trim_end(), terminal_width()))
                .collect::<Vec<_>>()
                .join("\n")
        };
        let additions = carried.additions.iter().map(quote).collect::<Vec<_>>().join("\n");
        let text = translate!(
            language,
            "It is a copy of your {main}, with what this lab adds:\n\n{additions}",
            "C'est une copie de votre {main}, avec ce qu'ajoute ce TP :\n\n{additions}"
        );
        if !carried.is_code_in_comments {
            return text;
        }
        translate!(
            language,
            "{text}\n\nYour program differs from ours where the new code belongs, so that code is in comments.",
            "{text}\n\nVotre programme diffère du nôtre là où va le nouveau code : celui-ci est donc en commentaire."
        )
    }
}
