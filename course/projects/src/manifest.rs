//! Reads a project's `manifest.toml`, and checks that it agrees with the files and the stages beside it.

use std::collections::BTreeMap;

use labs::{Comments, Lab, LabFolder};
use serde::Deserialize;
use tester::language::Translated;

use crate::{Project, Stage, project::Needs, stage::StageFn};

const PROGRAMS: [&str; 5] =
    ["starter.py", "starter.ts", "starter.go", "solution.py", "solution.ts"];

#[derive(Deserialize)]
#[serde(deny_unknown_fields, rename_all = "kebab-case")]
struct Manifest {
    title: Text,
    number: usize,
    chapter: String,
    library_of: Option<String>,
    #[serde(default)]
    partner: bool,
    #[serde(default)]
    files: Vec<String>,
    #[serde(default)]
    python_files: Vec<String>,
    #[serde(default)]
    typescript_files: Vec<String>,
    #[serde(default)]
    go_files: Vec<String>,
    #[serde(default)]
    python_packages: Vec<String>,
    #[serde(default)]
    typescript_packages: Vec<String>,
    stages: Vec<StageEntry>,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct StageEntry {
    name: String,
    title: Text,
    hints: Vec<Text>,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct Text {
    en: String,
    fr: String,
}

impl Text {
    fn translated(&self) -> Translated {
        Translated { english: join_lines(&self.en), french: join_lines(&self.fr) }
    }
}

/// A text on one line, with single spaces.
pub(crate) fn join_lines(text: &str) -> String {
    text.split_ascii_whitespace().collect::<Vec<_>>().join(" ")
}

/// `read_other` gives a file of another project, by their names.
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
        return Err(format!("{path} must have the stages of stages.rs: {}.", names.join(", ")));
    }
    if let Some(lab) = manifest.library_of.as_ref().filter(|lab| Lab::named(lab).is_none()) {
        return Err(format!("{path}: there is no lab {lab}."));
    }
    for listed in &mut manifest.files {
        let Some((other, file)) = listed.strip_prefix("../").and_then(|it| it.split_once('/'))
        else {
            continue;
        };
        let text =
            read_other(other, file).ok_or_else(|| format!("{path}: {listed} is missing."))?;
        *listed = file.to_owned();
        files.insert(listed.clone(), text);
    }
    let needs = |own, packages| Needs { files: [manifest.files.clone(), own].concat(), packages };
    let go = needs(manifest.go_files, Vec::new());
    let python = needs(manifest.python_files, manifest.python_packages);
    let typescript = needs(manifest.typescript_files, manifest.typescript_packages);
    let listed = python.files.iter().chain(&typescript.files).chain(&go.files).map(String::as_str);
    if let Some(file) = listed.chain(PROGRAMS).find(|file| !files.contains_key(*file)) {
        return Err(format!("{name}/{file} is missing."));
    }
    let stages = manifest.stages.into_iter().zip(functions).map(|(entry, (_, play))| Stage {
        name: entry.name,
        title: entry.title.translated(),
        hints: entry.hints.iter().map(Text::translated).collect(),
        play: *play,
    });
    Ok(Project {
        name: name.to_owned(),
        number: manifest.number,
        title: manifest.title.translated(),
        chapter: manifest.chapter,
        library_of: manifest.library_of,
        has_partner: manifest.partner,
        stages: stages.collect(),
        comments: read_comments(name, &files)?,
        python,
        typescript,
        go,
        files,
    })
}

fn read_comments(name: &str, files: &BTreeMap<String, String>) -> Result<Comments, String> {
    let file = files
        .get(Comments::FILE)
        .map(|text| (Comments::FILE.to_owned(), text.clone().into_bytes()));
    let folder =
        LabFolder { name: name.to_owned(), path: name.to_owned(), files: Vec::from_iter(file) };
    Comments::read(&folder).map_err(|error| error.to_string())
}
