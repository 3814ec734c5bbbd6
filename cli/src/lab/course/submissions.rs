//! Grades a teacher's folder of submissions.

use std::{
    fs, io,
    path::{Path, PathBuf},
};

use command::{
    exit::Exit,
    progress::Progress,
    table::{escape_line, print_json},
};
use labs::{Grade, Lab, Verdict};
use serde_json::{Value, json};
use tester::language::Language;

use super::{folder, grade::Check, text};

/// What one person has handed in.
struct Submission {
    /// The name of the file or folder.
    name: String,
    /// The error says why the program could not be started.
    grade: Result<Grade, String>,
}

impl Submission {
    fn has_passed(&self) -> bool {
        self.grade.as_ref().is_ok_and(|grade| grade.verdict() == Verdict::Passed)
    }

    fn line(&self, language: Language) -> String {
        let result = self.grade.as_ref().map_or_else(String::clone, text::counts_and_rule);
        format!("{:<6}  {:<20}  {result}", text::verdict(self.has_passed(), language), self.name)
    }

    fn to_json(&self, lab: &Lab) -> Value {
        let mut result = match &self.grade {
            Ok(grade) => text::to_json(grade),
            Err(error) => json!({ "lab": lab.name, "passed": false, "error": error }),
        };
        result["submission"] = self.name.as_str().into();
        result
    }
}

/// The folders and programs in a folder, sorted. Hidden ones and the library are left out.
pub(super) fn list(folder: &Path) -> io::Result<Vec<PathBuf>> {
    let mut paths =
        fs::read_dir(folder)?.map(|entry| Ok(entry?.path())).collect::<io::Result<Vec<_>>>()?;
    paths.retain(|path| {
        let name = path.file_name().unwrap_or_default().to_string_lossy();
        let is_left_out = name.starts_with('.')
            || matches!(&*name, "node.py" | "node.ts" | "__pycache__" | "__MACOSX");
        !is_left_out && (path.is_dir() || folder::code_language(path).is_some())
    });
    paths.sort();
    Ok(paths)
}

/// Runs the check that `prepare` returns for each path, and prints the results.
pub(super) fn grade(
    lab: &Lab,
    paths: &[PathBuf],
    prepare: impl Fn(&Path) -> Result<Check, String>,
    wants_json: bool,
    language: Language,
) -> Exit {
    let (mut results, mut have_all_passed) = (Vec::new(), true);
    for path in paths {
        let run = |check: Check| {
            check.run(&Progress::new(false), |_, _| {}).map_err(|error| error.message)
        };
        let name = path.file_name().unwrap_or_default().to_string_lossy().into_owned();
        let submission = Submission { name, grade: prepare(path).and_then(run) };
        have_all_passed &= submission.has_passed();
        if wants_json {
            results.push(submission.to_json(lab));
        } else {
            println!("{}", escape_line(&submission.line(language)));
        }
    }
    if wants_json {
        print_json(&Value::from(results));
    }
    if have_all_passed { Exit::Success } else { Exit::CHECK_FAILED }
}
