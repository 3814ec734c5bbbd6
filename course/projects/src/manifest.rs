//! Reads a project's `manifest.toml`, and checks that it agrees with the files and the stages beside it.

use std::collections::BTreeMap;

use labs::{Comments, Lab, LabFolder, MANIFEST, System};
use node_tester::language::{CodeLanguage, Translated};
use serde::{Deserialize, de::IgnoredAny};

use crate::{Hint, Project, ProjectStage, cases::Edit, project::Needs, stage::StageFn};

#[derive(Deserialize)]
#[serde(rename_all = "kebab-case")]
struct Manifest {
    title: Text,
    number: usize,
    chapter: String,
    library_of: Option<String>,
    #[serde(default)]
    main_edits: Vec<Edit>,
    #[serde(default)]
    partner: bool,
    #[serde(default)]
    files: Vec<String>,
    /// This table is parsed separately, by [`System::of_project`].
    #[serde(rename = "system")]
    _system: IgnoredAny,
    stages: Vec<StageEntry>,
    /// `LANGUAGE-files` and `LANGUAGE-packages`.
    #[serde(flatten)]
    lists: BTreeMap<String, Vec<String>>,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct StageEntry {
    name: String,
    title: Text,
    #[serde(default)]
    optional: bool,
    #[serde(default)]
    steps: Vec<Text>,
    hints: Vec<Text>,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct Text {
    en: String,
    fr: String,
    /// The step to which a hint applies. Other texts do not use this field.
    step: Option<usize>,
}

impl Text {
    fn translated(&self) -> Translated {
        Translated { english: join_lines(&self.en), french: join_lines(&self.fr) }
    }
}

/// Joins the lines of a text, and collapses each run of whitespace into one space.
pub(crate) fn join_lines(text: &str) -> String {
    text.split_ascii_whitespace().collect::<Vec<_>>().join(" ")
}

/// Builds a project from the files of its folder. `read_other(project, file)` reads a file of another project.
pub(crate) fn read(
    name: &str,
    mut files: BTreeMap<String, String>,
    functions: &[(&str, StageFn)],
    read_other: &dyn Fn(&str, &str) -> Option<String>,
) -> Result<Project, String> {
    let path = format!("{name}/manifest.toml");
    let text = files.get("manifest.toml").ok_or_else(|| format!("{path} is missing."))?;
    let mut manifest: Manifest =
        toml::from_str(text).map_err(|error| format!("{path}: {error}"))?;

    let names: Vec<&str> = functions.iter().map(|(name, _)| *name).collect();
    if !manifest.stages.iter().map(|stage| &stage.name).eq(&names) {
        return Err(format!(
            "{path} does not list the same stages as stages.rs: {}.",
            names.join(", ")
        ));
    }
    if let Some(lab) = manifest.library_of.as_ref().filter(|lab| Lab::named(lab).is_none()) {
        return Err(format!("{path}: there is no lab {lab}. `archipel lab list` lists the labs."));
    }

    // An entry of the form `../PROJECT/FILE` shares a file of another project.
    for listed in &mut manifest.files {
        let Some((other, file)) = listed.strip_prefix("../").and_then(|path| path.split_once('/'))
        else {
            continue;
        };
        let text =
            read_other(other, file).ok_or_else(|| format!("{path}: {listed} is missing."))?;
        *listed = file.to_owned();
        files.insert(listed.clone(), text);
    }

    let mut needs = BTreeMap::new();
    for code in CodeLanguage::ALL {
        let tag = code.tag();
        let ending = code.extension();
        let mut take = |key| manifest.lists.remove(&format!("{tag}-{key}")).unwrap_or_default();
        let own = Needs {
            files: [manifest.files.clone(), take("files")].concat(),
            packages: take("packages"),
        };
        let solution = code.is_in_book().then(|| format!("solution.{ending}"));
        let mut listed =
            own.files.iter().cloned().chain([format!("starter.{ending}")]).chain(solution);
        if let Some(file) = listed.find(|file| !files.contains_key(file)) {
            return Err(format!("{name}/{file} is missing."));
        }
        needs.insert(tag, own);
    }

    // The loop above has removed all valid keys.
    if let Some(key) = manifest.lists.keys().next() {
        return Err(format!("{path}: the key `{key}` is unknown."));
    }

    let stages = manifest.stages.into_iter().zip(functions);
    let folder = as_lab_folder(name, &files);
    Ok(Project {
        name: name.to_owned(),
        number: manifest.number,
        title: manifest.title.translated(),
        chapter: manifest.chapter,
        library_of: manifest.library_of,
        main_edits: manifest.main_edits,
        has_partner: manifest.partner,
        stages: stages.map(|(entry, (_, play))| to_stage(entry, *play)).collect(),
        comments: Comments::read(&folder).map_err(|error| error.to_string())?,
        system: System::of_project(&folder).map_err(|error| error.to_string())?,
        needs,
        files,
    })
}

fn to_stage(entry: StageEntry, play: StageFn) -> ProjectStage {
    ProjectStage {
        name: entry.name,
        title: entry.title.translated(),
        hints: entry
            .hints
            .iter()
            .map(|hint| Hint { text: hint.translated(), step: hint.step })
            .collect(),
        steps: entry.steps.iter().map(Text::translated).collect(),
        is_optional: entry.optional,
        play,
    }
}

/// Wraps the manifest and the comment translations as a lab's folder, so that the labs' parsers can read them.
fn as_lab_folder(name: &str, files: &BTreeMap<String, String>) -> LabFolder {
    let read = |file: &str| Some((file.to_owned(), files.get(file)?.clone().into_bytes()));
    let files = [MANIFEST, Comments::FILE].into_iter().filter_map(read).collect();
    LabFolder { name: name.to_owned(), path: name.to_owned(), files }
}
