//! Finds the traceback in the log of a program, and keeps the frames that its author wrote.
//!
//! It parses the interpreters' text output, so it also works in real time, where no shim is loaded.

mod go;
pub(crate) mod node;
pub(crate) mod python;

use std::{
    collections::VecDeque,
    fs,
    path::{MAIN_SEPARATOR, Path, PathBuf},
};

use node_tester::{
    advice,
    call_stack::{self, CallStack},
    traceback::{Activity, Blocked, Frame, Traceback},
    translate,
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
    /// The lines of the first report of Go's race detector, and whether it is complete.
    race: Option<(Vec<String>, bool)>,
}

impl RecentLog {
    /// Adds a line, and forgets the oldest one if there are too many.
    pub fn push(&mut self, line: String) {
        match &mut self.race {
            None if line == go::RACE_LINES[0] => self.race = Some((Vec::new(), false)),
            Some((report, is_complete @ false)) => {
                *is_complete = line == go::RACE_LINES[1] || report.len() == KEPT_LINES;
                report.push(line.clone());
            }
            _ => {}
        }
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
        let of_interpreter =
            || Toolchain::all().find_map(|toolchain| toolchain.runtime.parse_traceback(&lines));
        let parsed = go::parse_panic(&lines).or_else(of_interpreter)?;
        let mut traceback = parsed.resolve(program, &lines, activity)?;
        // In a deadlock no single goroutine is to blame, so list all blocked goroutines instead of the first one's
        // frames.
        if traceback.error.first().is_some_and(|error| error.starts_with(go::DEADLOCK)) {
            traceback.error.extend(Blocked::list(&blocked(program, &lines), program.explains_in));
            traceback.frames.clear();
        }
        Some(traceback)
    }

    /// The two accesses of a data race, once Go's race detector has reported one.
    pub(crate) fn race(&self, program: &Program) -> Option<Box<Traceback>> {
        let (report, _) = self.race.as_ref().filter(|(_, is_complete)| *is_complete)?;
        let report: Vec<&str> = report.iter().map(String::as_str).collect();
        let language = program.explains_in;
        let describe = |(is_write, places): (bool, Vec<_>)| {
            let access = language.choose(match is_write {
                true => ["A write", "Une écriture"],
                false => ["A read", "Une lecture"],
            });
            let Some(Frame { file, line, source, .. }) = innermost_frame(program, &places) else {
                return vec![translate!(
                    language,
                    "{access} in a library.",
                    "{access} dans une bibliothèque."
                )];
            };
            let place = translate!(
                language,
                "{access} in {file}, line {line}:",
                "{access} dans {file}, ligne {line} :"
            );
            vec![place, format!("  {source}")]
        };
        let error = go::parse_race(&report).into_iter().flat_map(describe).collect();
        Some(Box::new(Traceback {
            error,
            frames: Vec::new(),
            activity: Activity::Unknown,
            log: Vec::new(),
        }))
    }
}

/// Where goroutines are blocked in the author's own code, according to the stacks that Go has logged.
pub(crate) fn blocked(program: &Program, lines: &[&str]) -> Vec<Blocked> {
    let mut all: Vec<Blocked> = Vec::new();
    for (state, places, count) in go::parse_blocked(lines) {
        let Some(frame) = innermost_frame(program, &places) else { continue };
        match all.iter_mut().find(|known| (&known.state, &known.frame) == (&state, &frame)) {
            Some(known) => known.count += count,
            None => all.push(Blocked { state, frame, count }),
        }
    }
    all
}

/// The author's own frames in a call stack that a shim has reported.
pub(crate) fn resolve_call_stack(program: &Program, report: &str) -> CallStack {
    let script = script_of(program);
    let resolve = |(file, line)| own_frame(program, Path::new(file), line, &script, &[]);
    call_stack::parse(report).filter_map(resolve).take_while(|frame| !is_run(frame)).collect()
}

fn innermost_frame(program: &Program, places: &[(PathBuf, usize)]) -> Option<Frame> {
    let script = script_of(program);
    places
        .iter()
        .find_map(|(file, line)| own_frame(program, file, *line, &script, &[]))
        .filter(|frame| !is_run(frame))
}

fn script_of(program: &Program) -> PathBuf {
    program.script().and_then(|script| dunce::canonicalize(script).ok()).unwrap_or_default()
}

/// True for the frame of `node.run()`. Every handler is called from there, so that frame is uninformative.
fn is_run(frame: &Frame) -> bool {
    frame.source.eq_ignore_ascii_case("node.run()")
}

/// The errors that the compiler has written about a program, with the line of the first one.
pub(crate) fn of_compiler(program: &Program, output: &str) -> Option<Box<Traceback>> {
    go::parse_errors(output, program.script()?.parent()?).resolve(program, &[], Activity::Unknown)
}

impl Parsed {
    /// Reads the author's own source lines at the traceback's locations. `lines` is the log that contains the
    /// traceback.
    fn resolve(
        self,
        program: &Program,
        lines: &[&str],
        activity: Activity,
    ) -> Option<Box<Traceback>> {
        let Self { start, error, places } = self;
        let script = script_of(program);
        let mut frames: Vec<Frame> = Vec::new();
        for frame in
            places.iter().filter_map(|(file, line)| own_frame(program, file, *line, &script, lines))
        {
            // Skip repeated frames, which recursion produces.
            if frames.len() < FRAMES_MAX && !is_run(&frame) && !frames.contains(&frame) {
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

/// The contents of the file that a warning names, in the program's folder.
pub(crate) fn read_beside(program: &Program, name: &str) -> Option<String> {
    let path = program.script()?.with_file_name(Path::new(name).file_name()?);
    (path.is_file() && program.workspace().may_quote(&path))
        .then(|| fs::read_to_string(&path).ok())?
}

/// The frame with its source, unless it is in the library, a shim, a package or the runtime.
fn own_frame(
    program: &Program,
    file: &Path,
    line: usize,
    script: &Path,
    log: &[&str],
) -> Option<Frame> {
    let is_named = !file.as_os_str().is_empty();
    let file = Some(if is_named { file } else { script }).filter(|file| file.is_absolute())?;
    let file = dunce::canonicalize(file).ok()?;
    let with_slashes = file.to_string_lossy().replace(MAIN_SEPARATOR, "/");
    let is_foreign = Toolchain::all()
        .any(|toolchain| file.ends_with(toolchain.language.companions()[0].0))
        || FOREIGN_PATHS.iter().any(|part| with_slashes.contains(part));
    if is_foreign && file != script || !program.workspace().may_quote(&file) {
        return None;
    }
    let text = fs::read(&file).unwrap_or_default();
    let text = String::from_utf8_lossy(&text);
    let source = text.lines().nth(line.checked_sub(1)?).unwrap_or_default().trim().to_owned();
    // An error that names no file is attributed to the script only if it quotes the script's line.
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
