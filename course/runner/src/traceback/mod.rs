//! Finds the traceback in the log of a program, and keeps the frames that its author wrote.
//!
//! The text of the interpreters is parsed, so this also works in real time, where no shim is loaded.

mod go;
pub(crate) mod node;
pub(crate) mod python;

use std::{
    collections::VecDeque,
    fs,
    path::{MAIN_SEPARATOR, Path, PathBuf},
};

use tester::{
    advice,
    traceback::{Activity, Frame, Traceback},
};

use crate::{program::Program, toolchain::Toolchain};

/// The lines that are kept. A traceback can have hundreds.
const KEPT_LINES: usize = 1_000;
const END_LINES: usize = 10;
const TURN_LINES_MAX: usize = 30;
const ERROR_LINES_MAX: usize = 5;
const FRAMES_MAX: usize = 4;
/// Parts of the paths of files that the program's author has not written.
const FOREIGN_PATHS: [&str; 7] = [
    "/shims/python/",
    "/shims/node/",
    "/shims/wasi/",
    "/lib/python",
    "/lib64/python",
    "/Lib/",
    "/node_modules/",
];

/// A traceback as an interpreter has written it.
#[derive(Debug, PartialEq, Eq)]
pub(crate) struct Parsed {
    /// The index of its first line in the log.
    start: usize,
    error: Vec<String>,
    /// Files and lines, the innermost first. The file is empty if the interpreter does not name it.
    places: Vec<(PathBuf, usize)>,
}

/// The last lines of a program's standard error.
#[derive(Debug, Default)]
pub struct RecentLog {
    lines: VecDeque<String>,
    /// How many lines the current turn has written.
    turn_line_count: usize,
}

impl RecentLog {
    /// Adds a line, and forgets the oldest one if there are too many.
    pub fn push(&mut self, line: String) {
        if self.lines.len() == KEPT_LINES {
            self.lines.pop_front();
        }
        self.lines.push_back(line);
        self.turn_line_count += 1;
    }

    pub(crate) const fn begin_turn(&mut self) {
        self.turn_line_count = 0;
    }

    /// The last few lines.
    #[must_use]
    pub fn end(&self) -> Vec<String> {
        self.lines.iter().skip(self.lines.len().saturating_sub(END_LINES)).cloned().collect()
    }

    /// The traceback with which the log of this program ends, if it has one.
    #[must_use]
    pub fn traceback(&self, program: &Program, activity: Activity) -> Option<Box<Traceback>> {
        let earlier = self.lines.len().saturating_sub(self.turn_line_count);
        let lines: Vec<&str> = self.lines.iter().skip(earlier).map(String::as_str).collect();
        let of_interpreter = || Toolchain::all().find_map(|it| it.runtime.parse_traceback(&lines));
        go::parse_panic(&lines).or_else(of_interpreter)?.resolve(program, &lines, activity)
    }
}

/// The errors that the compiler has written about a program, with the line of the first one.
pub(crate) fn of_compiler(program: &Program, output: &str) -> Option<Box<Traceback>> {
    go::parse_errors(output, program.script()?.parent()?).resolve(program, &[], Activity::Unknown)
}

impl Parsed {
    /// Reads the author's own lines at its places. `lines` is the log in which it was found.
    fn resolve(
        self,
        program: &Program,
        lines: &[&str],
        activity: Activity,
    ) -> Option<Box<Traceback>> {
        let Self { start, error, places } = self;
        let script = program
            .script()
            .and_then(|script| dunce::canonicalize(script).ok())
            .unwrap_or_default();
        let mut frames: Vec<Frame> = Vec::new();
        for frame in places.iter().filter_map(|(file, line)| own_frame(file, *line, &script, lines))
        {
            // Every handler is called from `node.run()`, and a recursion repeats its frames.
            if frames.len() < FRAMES_MAX
                && !frame.source.eq_ignore_ascii_case("node.run()")
                && !frames.contains(&frame)
            {
                frames.push(frame);
            }
        }
        let folder = script.parent().filter(|folder| folder.parent().is_some());
        let shorten = |line: &String| match folder {
            Some(folder) => line.replace(&format!("{}{MAIN_SEPARATOR}", folder.display()), ""),
            None => line.clone(),
        };
        let error: Vec<String> = error.iter().take(ERROR_LINES_MAX).map(shorten).collect();
        let lines_max = if activity == Activity::Unknown { END_LINES } else { TURN_LINES_MAX };
        let end =
            lines[..start].iter().rposition(|line| !line.is_empty()).map_or(0, |last| last + 1);
        let cut = end.saturating_sub(lines_max);
        let log = (cut > 0).then_some("…").into_iter().chain(lines[cut..end].iter().copied());
        let log = log.map(str::to_owned).collect();
        (!error.is_empty() || !frames.is_empty())
            .then(|| Box::new(Traceback { error, frames, activity, log }))
    }
}

/// The text of a file beside the program that a warning names.
pub(crate) fn read_beside(program: &Program, name: &str) -> Option<String> {
    let path = program.script()?.with_file_name(Path::new(name).file_name()?);
    path.is_file().then(|| fs::read_to_string(&path).ok())?
}

/// The frame with its source, unless it is in the library, a shim, a package or the runtime.
fn own_frame(file: &Path, line: usize, script: &Path, log: &[&str]) -> Option<Frame> {
    let is_named = !file.as_os_str().is_empty();
    let file = Some(if is_named { file } else { script }).filter(|file| file.is_absolute())?;
    let file = dunce::canonicalize(file).ok()?;
    let with_slashes = file.to_string_lossy().replace(MAIN_SEPARATOR, "/");
    let is_foreign = Toolchain::all().any(|it| file.ends_with(it.language.companions()[0].0))
        || FOREIGN_PATHS.iter().any(|part| with_slashes.contains(part));
    if is_foreign && file != script {
        return None;
    }
    let text = fs::read(&file).unwrap_or_default();
    let text = String::from_utf8_lossy(&text);
    let source = text.lines().nth(line.checked_sub(1)?).unwrap_or_default().trim().to_owned();
    // An error without a file is in the script only if it quotes that line.
    if !is_named
        && !log
            .iter()
            .any(|quoted| quoted.contains(&format!("{line} |")) && quoted.contains(&source))
    {
        return None;
    }
    let relative =
        script.parent().and_then(|folder| file.strip_prefix(folder).ok()).unwrap_or(&file);
    Some(Frame {
        file: relative.display().to_string(),
        line,
        source,
        function: advice::lines_down_to(&text, line),
    })
}
