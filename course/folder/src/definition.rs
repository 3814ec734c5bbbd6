//! Finds the lab that a command names: a course lab by name or number, or a teacher's lab by the path of its folder.
//! `course/labs/README.md` describes such a folder.

use std::{
    fs, io,
    path::{MAIN_SEPARATOR, Path},
};

use labs::{Lab, LabFolder, MANIFEST};
use node_tester::{language::Language, translate};
use projects::Project;

use crate::{CourseError, CourseResult};

/// The lab with this name, number or path. A relative path begins at `start`.
///
/// # Errors
/// If there is no such lab, or its definition is wrong.
pub fn find(name: &str, start: &Path, language: Language) -> CourseResult<&'static Lab> {
    if let Some(lab) = Lab::named(name).or_else(|| Lab::numbered(name.parse().ok()?)) {
        return Ok(lab);
    }
    let path = if start == Path::new(".") { name.into() } else { start.join(name) };
    if name.contains(['/', '\\']) || is_lab(&path) || name == "." {
        return read(&read_files(&path, language)?);
    }
    if let Some(project) = Project::named(name) {
        return Err(only_for_labs(project, language));
    }
    let projects = projects::projects()
        .iter()
        .map(|project| project.name.as_str())
        .collect::<Vec<_>>()
        .join(", ");
    let names = labs::labs().map(|lab| lab.name.as_str()).collect::<Vec<_>>().join(", ");
    Err(CourseError::from(translate!(
        language,
        "No lab is called `{name}`. The labs are {names}. The projects are {projects}. For a teacher's lab, give the \
         path of the folder that contains its {MANIFEST}.",
        "Aucun TP ne s'appelle `{name}`. Les TP sont {names}. Les projets sont {projects}. Pour le TP d'un enseignant, \
         indiquez le chemin de son dossier, qui contient un {MANIFEST}."
    )))
}

/// The project with this name, unless the current folder contains a teacher's lab of the same name.
#[must_use]
pub fn find_project(name: &str) -> Option<&'static Project> {
    let path = Path::new(name);
    if is_lab(path) && !defines_a_project(path) {
        return None;
    }
    Project::named(name)
}

/// True if this is a folder in `course/projects`, or a copy of one.
#[must_use]
pub fn defines_a_project(path: &Path) -> bool {
    is_lab(path) && path.join("stages.rs").is_file()
}

/// The error of a command that runs a node of a lab, if it is given a project.
pub(crate) fn only_for_labs(project: &Project, language: Language) -> CourseError {
    let name = &project.name;
    let page = book::project_page(project).how_to_read();
    CourseError::from(translate!(
        language,
        "This command is only for labs. The project {name} is an ordinary server: run it with `archipel lab up`, and \
         test it with `archipel lab check`, which also shows its output. To debug it or to deploy it with a Dockerfile \
         of your own, see `{page}`.",
        "Cette commande est réservée aux TP. Le projet {name} est un serveur ordinaire : lancez-le avec \
         `archipel lab up`, et testez-le avec `archipel lab check`, qui montre aussi sa sortie. Pour le déboguer ou le \
         déployer avec votre propre Dockerfile, voir `{page}`."
    ))
}

/// True if this is the manifest of a lab, or a folder that has one.
pub(crate) fn is_lab(path: &Path) -> bool {
    path.ends_with(MANIFEST) || path.join(MANIFEST).exists()
}

/// The lab that these files define. Like the course's labs, it lives until the process exits.
///
/// # Errors
/// If a file is wrong.
pub fn read(files: &LabFolder) -> CourseResult<&'static Lab> {
    Ok(Box::leak(Box::new(Lab::read(files)?)))
}

/// Reads the files of a lab, which is given by its folder or by its manifest.
///
/// # Errors
/// If there is no such folder, or a file cannot be read.
pub fn read_files(path: &Path, language: Language) -> CourseResult<LabFolder> {
    let path = if path.ends_with(MANIFEST) { path.parent().unwrap_or(path) } else { path };
    // A slash keeps a command from mistaking the path for a lab's name.
    let is_bare = path.components().count() < 2 && !path.has_root() && !path.starts_with(".");
    let path = if is_bare && path != Path::new("..") { &Path::new(".").join(path) } else { path };
    let shown = path.display();
    let canonical = path.canonicalize().ok().filter(|path| path.is_dir()).ok_or_else(|| {
        translate!(
            language,
            "There is no folder {shown}. Specify the folder that contains the lab's {MANIFEST}.",
            "Il n'y a pas de dossier {shown}. Indiquez le dossier du TP, qui contient un {MANIFEST}."
        )
    })?;
    let mut files = Vec::new();
    for name in LabFolder::FILES {
        match fs::read(path.join(name)) {
            Ok(bytes) => files.push((name.to_owned(), bytes)),
            Err(error) if error.kind() == io::ErrorKind::NotFound => {}
            Err(error) => return Err(CourseError::of_file(&error, &path.join(name))),
        }
    }
    let name = canonical.file_name().unwrap_or_default().to_string_lossy().into_owned();
    Ok(LabFolder { name, path: shown.to_string(), files })
}

/// The name for a lab in the `lab.toml` of the folder `learner`, which must exist. A relative path stays relative, so
/// that both folders can be moved together.
pub(crate) fn name_from(learner: &Path, lab: &Lab) -> io::Result<String> {
    if lab.listing.is_some() || Path::new(&lab.argument).is_absolute() {
        return Ok(lab.argument.clone());
    }
    let from = learner.canonicalize()?;
    let to = Path::new(&lab.argument).canonicalize()?;
    let shared =
        from.components().zip(to.components()).take_while(|(one, other)| one == other).count();
    if shared == 0 {
        // The two folders are on different drives, so there is no relative path.
        return Ok(dunce::simplified(&to).to_string_lossy().into_owned());
    }
    let up = from.components().skip(shared).map(|_| "..".into());
    let down = to.components().skip(shared).map(|part| part.as_os_str().to_string_lossy());
    let parts: Vec<_> = up.chain(down).collect();
    Ok(if parts.len() < 2 { format!("./{}", parts.concat()) } else { parts.join("/") })
}

/// The name for a lab in a command that works from any folder. On another machine, where the path does not exist, the
/// learner's `lab.toml` is used instead.
#[must_use]
pub fn name_from_anywhere(lab: &Lab) -> String {
    if lab.listing.is_none()
        && let Ok(path) = dunce::canonicalize(&lab.argument)
    {
        return path.to_string_lossy().replace(MAIN_SEPARATOR, "/");
    }
    lab.argument.clone()
}

/// True if the value in a `lab.toml` means this lab, wherever its folder is.
#[must_use]
pub fn is_named_by(lab: &Lab, name: &str) -> bool {
    last_part(name) == lab.name || name.parse().is_ok_and(|number| lab.number() == Some(number))
}

pub(crate) fn last_part(name: &str) -> &str {
    name.rsplit(['/', '\\']).find(|part| !part.is_empty()).unwrap_or(name)
}

/// True if this is the folder that defines the lab.
#[must_use]
pub fn defines(folder: &Path, lab: &Lab) -> bool {
    lab.listing.is_none()
        && folder.canonicalize().is_ok_and(|folder| folder.to_string_lossy() == progress_key(lab))
}

/// The name under which progress is stored. A teacher's lab may be named like one of the course.
#[must_use]
pub fn progress_key(lab: &Lab) -> String {
    match lab.listing {
        Some(_) => lab.name.clone(),
        None => fs::canonicalize(&lab.argument)
            .map_or_else(|_| lab.argument.clone(), |path| path.to_string_lossy().into_owned()),
    }
}
