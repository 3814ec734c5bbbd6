//! The programs that learners have handed in. Each is one JSON file, whose name contains nothing that they typed.

use std::{
    fs, io,
    path::{Path, PathBuf},
};

use grading::{HAND_INS_INDEX, ZipWriter};
use serde_json::{Value, json};

use crate::{ClassError, ProgramFiles, files, roster::Roster, secrets::hash};

const FILES_MAX: usize = 100;
const PROGRAM_BYTES_MAX: usize = 512 << 10;
const PATH_BYTES_MAX: usize = 120;

/// Checks the limits and the paths of a program, and returns its size in bytes.
pub(crate) fn measure(lab: &str, files: &ProgramFiles) -> Result<usize, ClassError> {
    let bytes = files.iter().map(|(path, text)| path.len() + text.len()).sum();
    if files.len() > FILES_MAX || bytes > PROGRAM_BYTES_MAX {
        return Err(ClassError::TooLarge);
    }
    if files.is_empty() {
        return Err(ClassError::BadRequest);
    }
    let is_valid = |path: &String| path.len() <= PATH_BYTES_MAX && path.split('/').all(is_portable);
    if is_portable(lab) && !lab.eq_ignore_ascii_case(HAND_INS_INDEX) && files.keys().all(is_valid) {
        Ok(bytes)
    } else {
        Err(ClassError::BadPath)
    }
}

/// True for a visible file or folder name that every system can unpack. That excludes `..`.
fn is_portable(name: &str) -> bool {
    let stem = name.split('.').next().unwrap_or_default().trim().to_lowercase();
    let is_port =
        ["com", "lpt"].contains(&stem.trim_end_matches(char::is_numeric)) && stem.len() > 3;
    !is_port
        && !["", "con", "prn", "aux", "nul"].contains(&stem.as_str())
        && !name.ends_with(['.', ' '])
        && !name.contains(|character: char| {
            character.is_control() || r#"/\:*?"<>|"#.contains(character)
        })
}

/// A learner's folder in the download. It consists of the same words as the learner's name, so no two learners share a
/// folder.
fn folder_name(name: &str) -> String {
    let is_separator = |character: char| {
        character.is_ascii() && !character.is_alphanumeric() && !"'-".contains(character)
    };
    let words: Vec<&str> = name.split(is_separator).filter(|word| !word.is_empty()).collect();
    let folder = words.join(" ").trim_start_matches(['-', ' ']).to_owned();
    if is_portable(&folder) && !grading::is_clutter(&folder) { folder } else { folder + "_" }
}

fn file_name(learner: u64, lab: &str) -> String {
    format!("hand-in-{learner}-{}.json", &hash(lab)[..16])
}

/// Durably replaces the learner's earlier program for this lab.
pub(crate) fn store(
    folder: &Path,
    learner: u64,
    lab: &str,
    program: &ProgramFiles,
) -> io::Result<()> {
    files::replace(folder, &file_name(learner, lab), program)
}

/// A list of all hand-ins, which another thread can pack while the class goes on.
#[derive(Debug)]
pub(crate) struct Download {
    /// The folder of each program in the zip file, and where it is stored.
    programs: Vec<(String, PathBuf)>,
    index: Vec<Value>,
}

impl Download {
    pub(crate) fn new(folder: &Path, roster: &Roster) -> Self {
        let mut programs = Vec::new();
        let mut index = Vec::new();
        for (number, learner) in &roster.learners {
            for (lab, hand_in) in &learner.hand_ins {
                programs.push((
                    format!("{lab}/{}", folder_name(&learner.name)),
                    folder.join(file_name(*number, lab)),
                ));
                index.push(json!({ "name": learner.name, "lab": lab, "unixTime": hand_in.at_s }));
            }
        }
        Self { programs, index }
    }

    /// The zip file for `archipel lab grade`, with paths such as `echo/Ann Lee/main.py`.
    pub(crate) fn pack(self) -> io::Result<Vec<u8>> {
        let mut zip = ZipWriter::default();
        zip.add(HAND_INS_INDEX, &serde_json::to_vec_pretty(&self.index)?, 0o644)?;
        for (folder, file) in self.programs {
            let program: ProgramFiles = serde_json::from_slice(&fs::read(file)?)?;
            for (path, text) in program {
                zip.add(&format!("{folder}/{path}"), text.as_bytes(), 0o644)?;
            }
        }
        zip.finish()
    }
}

#[cfg(test)]
mod tests {
    use super::{ClassError, folder_name, measure};

    #[test]
    fn a_name_becomes_one_harmless_folder() {
        for (name, folder) in [
            ("Zoë O'Neil-Li", "Zoë O'Neil-Li"),
            ("../../Ann", "Ann"),
            ("=SUM(A1)", "SUM A1"),
            ("-rf", "rf"),
            ("Con", "Con_"),
            ("venv", "venv_"),
            ("李雷", "李雷"),
        ] {
            assert_eq!(folder_name(name), folder);
        }
    }

    #[test]
    fn a_path_stays_in_its_folder_on_every_system() {
        let check = |lab, path: &str| measure(lab, &[(path.to_owned(), String::new())].into());
        for path in ["main.py", "raft/__init__.py", "com/example/Main.java", "mémoire vive.ts"] {
            assert_eq!(check("echo", path), Ok(path.len()));
        }
        for path in ["../a", "/a", "a//b", r"..\a", "C:a", "aux.py", "COM1", ".git/config", "a\n"] {
            assert_eq!(check("echo", path), Err(ClassError::BadPath), "{path}");
            assert_eq!(check(path, "main.py"), Err(ClassError::BadPath), "{path}");
        }
    }
}
