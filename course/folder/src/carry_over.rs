//! Starts a lab from the learner's own program for the previous lab. That program's folder is only read.

use std::{
    fs,
    path::{Path, PathBuf},
};

use labs::{CarriedOver, CodeLanguage, Lab, Version};
use node_tester::{language::Language, translate};
use process_runner::go;

use crate::{
    CourseError, CourseResult, LearnerFolder, Reader, Sources, sources::main_name, text::decode,
};

/// The learner's lab folders beside `target`, and the current folder if it is a lab folder.
pub(crate) fn folders_near(target: &Path) -> impl Iterator<Item = LearnerFolder> {
    let parent = target.parent().filter(|parent| !parent.as_os_str().is_empty());
    let entries = folder_listing::read_dir(parent.unwrap_or_else(|| Path::new(".")));
    let beside = entries.into_iter().flatten().flatten();
    let paths =
        beside.map(move |entry| target.with_file_name(entry.file_name())).chain([".".into()]);
    paths.map(LearnerFolder::new).filter(LearnerFolder::has_lab_file)
}

/// A learner's program for an earlier lab.
#[derive(Debug)]
pub struct Earlier {
    /// Its file.
    pub main: PathBuf,
    /// Its language.
    pub code_language: CodeLanguage,
    /// The lab that it is for.
    pub lab: &'static Lab,
    /// The starter with which it has begun.
    pub starter: Version,
}

impl Earlier {
    /// The program in `folder`, if `lab` continues that folder's lab. A folder without `lab.toml` is assumed to hold
    /// the previous lab.
    ///
    /// # Errors
    /// If there is no program, or `lab` cannot continue it.
    pub fn of(folder: &LearnerFolder, lab: &Lab, language: Language) -> CourseResult<Self> {
        let main = folder.main(language)?;
        let named = folder.lab(None, language).ok();
        let named = named.map(|named| named.variant_of.as_ref().unwrap_or(&named.name));
        let earlier =
            named.or_else(|| lab.continues.first()).filter(|name| lab.continues.contains(name));
        let name = &lab.name;
        let shown = main.display();
        let earlier = earlier.and_then(|name| Lab::named(name)).ok_or_else(|| {
            translate!(
                language,
                "The lab {name} does not continue the lab in {shown}. Start {name} without --from.",
                "Le TP {name} ne fait pas suite à celui de {shown}. Commencez-le sans --from."
            )
        })?;
        let has_file =
            |code: &CodeLanguage| main.extension().is_some_and(|end| end == code.extension());
        let code_language = lab.starter_languages().find(has_file).ok_or_else(|| {
            translate!(
                language,
                "The lab {name} is not offered in the language of {shown}.",
                "Le TP {name} n'est pas proposé dans le langage de {shown}."
            )
        })?;
        let is_full = earlier.lacks_ready_made_code(&folder.text(), code_language);
        let starter = if is_full { Version::Starter } else { folder.starter(earlier) };
        Ok(Self { main, code_language, lab: earlier, starter })
    }

    /// The learner's program for the latest lab that `lab` continues, in the current folder or beside `target`. If
    /// there are several, the most recently saved wins. Only programs that began with this kind of starter count.
    #[must_use]
    pub fn near(
        target: &Path,
        lab: &Lab,
        code_language: CodeLanguage,
        starter: Version,
    ) -> Option<Self> {
        let folders = folders_near(target);
        let programs = folders.filter_map(|folder| Self::of(&folder, lab, Language::English).ok());
        let saved_at = |file: &Path| fs::metadata(file).and_then(|file| file.modified()).ok();
        programs
            .filter(|earlier| earlier.code_language == code_language && earlier.starter == starter)
            .max_by_key(|earlier| (earlier.lab.number(), saved_at(&earlier.main)))
    }

    /// Begins `lab` in a folder, with this program, its modules and what the lab adds. Returns the path of the new
    /// program, what was added, and the learner's copies of the library that differ from the current one.
    ///
    /// # Errors
    /// If a file cannot be read or written, or the folder has more than an unchanged starter.
    pub fn carry_over(
        &self,
        lab: &Lab,
        target: &LearnerFolder,
        reader: Reader,
    ) -> CourseResult<(PathBuf, CarriedOver, Vec<String>)> {
        let Self { main, code_language, .. } = self;
        let language = reader.language;
        let own = fs::read_to_string(main).map_err(|error| {
            let main = main.display();
            CourseError::from(translate!(
                language,
                "Nothing was written, because {main} cannot be read as UTF-8: {error}.",
                "Rien n'a été écrit, car {main} ne peut pas être lu en UTF-8 : {error}."
            ))
        })?;
        let starter =
            if lab.has_short_starter_in(*code_language) { self.starter } else { Version::Starter };
        let carried = lab.carry_over(self.lab, &own, *code_language, starter, language);
        let carried = carried.expect("the lab continues the earlier one in this language");
        let mut sources = Sources::new(*code_language, carried.program.clone());
        sources.starter = Some(starter).filter(|version| *version == Version::ShortStarter);
        let mut outdated = Vec::new();
        for (name, content) in LearnerFolder::at(main).modules(language)? {
            match code_language.companions().iter().find(|(known, _)| *known == name) {
                None => sources.modules.push((name, content)),
                Some((_, ours)) if decode(&content).lines().eq(ours.lines()) => {}
                Some(_) if go::MODULE_FILES.contains(&&*name) => {
                    sources.modules.push((name, content));
                }
                Some(_) => outdated.push(name),
            }
        }
        // The learner may decide to continue an earlier program after the starter was written, so an unchanged starter
        // may be replaced.
        let present =
            fs::read_to_string(target.file(main_name(*code_language))).unwrap_or_default();
        let is_untouched = |version| lab.is_untouched_starter(&present, *code_language, version);
        let is_replaceable = is_untouched(Version::Starter) || is_untouched(starter);
        let replaceable = if is_replaceable { vec![present] } else { Vec::new() };
        Ok((target.create(lab, &sources, &replaceable, reader)?, carried, outdated))
    }
}
