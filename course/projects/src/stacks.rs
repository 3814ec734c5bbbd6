//! [`Stacks`]: the stack traces of a server's threads or goroutines, reduced to the learner's own code.

use std::{
    collections::BTreeMap,
    fs,
    path::{Path, PathBuf},
};

use node_tester::{
    blame::shorten,
    language::{Language, Translated},
    translate,
};
use process_runner::stacks::request_dump;

use crate::Server;

/// A node's dumps are written beside its data folder, with this extension.
pub(crate) const DUMP_EXTENSION: &str = "stacks";
const STACKS_MAX: usize = 8;
const FRAMES_MAX: usize = 4;
const SOURCE_CHARACTERS_MAX: usize = 100;
const SOURCE_BYTES_MAX: u64 = 1 << 20;
const PACKAGE_FOLDERS: [&str; 3] = ["node_modules", "site-packages", "vendor"];

/// The stacks of a server at one moment.
#[derive(Clone, Debug)]
pub struct Stacks {
    /// The number of threads with each distinct stack. Stacks that wait for a lock sort first.
    counts: BTreeMap<Stack, usize>,
    /// A stack that was blocked or busy in two dumps in a row.
    stuck: Option<Stack>,
}

#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
struct Stack {
    activity: Activity,
    /// The frames, innermost first. The list is never empty.
    frames: Vec<Frame>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Activity {
    WaitsForLock,
    SendsToChannel,
    Runs,
    Other,
}

/// A line of the learner's program.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Frame {
    /// Such as `main.go:12`.
    pub(crate) location: String,
    pub(crate) source: String,
}

impl Server {
    /// Asks a running node for its stack traces, without stopping it. The node must have been started with
    /// [`Self::node_config`] and `data_folder`. The call usually takes less than half a second.
    ///
    /// Returns `None` unless the program runs on Python, Node or Go, and after five seconds if it is paused or down.
    #[must_use]
    pub fn stacks(&self, data_folder: &Path) -> Option<Stacks> {
        self.code()?;
        let path = data_folder.with_added_extension(DUMP_EXTENSION);
        let sample = || Some(parse_dump(&request_dump(&path)?, &self.folder));
        let first = sample()?;
        if first.keys().all(|stack| stack.activity == Activity::Other) {
            return Some(Stacks { counts: first, stuck: None });
        }

        // Take a second dump, because a healthy server also computes and waits for locks, but only for a moment.
        let counts = sample()?;
        let stuck = counts.keys().find(|stack| match stack.activity {
            Activity::WaitsForLock | Activity::SendsToChannel => first.contains_key(stack),
            Activity::Runs => first.keys().any(|earlier| earlier.activity == Activity::Runs),
            Activity::Other => false,
        });
        Some(Stacks { stuck: stuck.cloned(), counts })
    }
}

impl Stacks {
    /// The likely reason why the node with this name does not respond, if the stacks show one.
    #[must_use]
    pub fn diagnosis(&self, name: &str) -> Option<Translated> {
        let stack = self.stuck.as_ref()?;
        let location = &stack.frames[0].location;
        match stack.activity {
            Activity::WaitsForLock => Some(text!(
                "{name} is waiting for a lock at {location}. Is the lock released on every path, including early \
                 returns? Does the code that holds it take it again, or wait for something else?",
                "{name} attend un verrou à la ligne {location}. Ce verrou est-il libéré dans tous les cas, même après \
                 un `return` anticipé ? Le code qui le détient le reprend-il, ou attend-il autre chose ?"
            )),
            Activity::SendsToChannel => Some(text!(
                "{name} is waiting to send on a channel at {location}. Does a goroutine still receive from it?",
                "{name} attend d'écrire dans un canal à la ligne {location}. Une goroutine le lit-elle encore ?"
            )),
            Activity::Runs => Some(text!(
                "{name} keeps computing near {location}. Is there an endless loop?",
                "{name} calcule sans arrêt près de la ligne {location}. Y a-t-il une boucle infinie ?"
            )),
            Activity::Other => None,
        }
    }

    /// Formats one line for each stack, followed by indented lines for its callers. Quoted source code is not escaped.
    #[must_use]
    pub fn lines(&self, language: Language) -> Vec<String> {
        if self.counts.is_empty() {
            return vec![translate!(
                language,
                "None of your code is running: each handler has returned, or is waiting at an `await`.",
                "Votre code n'est pas en cours d'exécution : chaque gestionnaire a terminé, ou attend sur un `await`."
            )];
        }

        let mut lines = Vec::new();
        for (stack, count) in self.counts.iter().take(STACKS_MAX) {
            let Frame { location, source } = &stack.frames[0];
            let repeats = if *count > 1 { format!("  (× {count})") } else { String::new() };
            lines.push(format!("{location}  {source}{repeats}"));
            lines
                .extend(stack.frames[1..].iter().map(|caller| caller.describe_as_caller(language)));
        }
        if self.counts.len() > STACKS_MAX {
            lines.push("…".to_owned());
        }
        lines
    }
}

impl Frame {
    /// Parses one stack trace, and keeps only the frames in the learner's code in `folder`.
    pub(crate) fn parse_all(lines: &[&str], folder: &Path) -> Vec<Self> {
        let Ok(folder) = Path::new(".").join(folder).canonicalize() else { return Vec::new() };
        let calls = lines.iter().take_while(|line| !line.starts_with("created by "));
        calls.filter_map(|line| Self::parse(line, &folder)).take(FRAMES_MAX).collect()
    }

    fn parse(line: &str, folder: &Path) -> Option<Self> {
        let (file, rest) = line.trim().rsplit_once(':')?;
        let number: usize = rest.split(' ').next()?.parse().ok()?;
        // Go's compiler attributes an empty loop to line 1, which would mislead the learner.
        if number == 1 && file.ends_with(".go") {
            return None;
        }

        let path = PathBuf::from(file).canonicalize().ok()?;
        let name = path.strip_prefix(folder).ok()?;
        let is_package = name.iter().any(|part| PACKAGE_FOLDERS.iter().any(|known| part == *known));
        if is_package || !path.is_file() || path.metadata().ok()?.len() > SOURCE_BYTES_MAX {
            return None;
        }

        let text = fs::read(&path).ok()?;
        let source = text.split(|byte| *byte == b'\n').nth(number.checked_sub(1)?)?;
        Some(Self {
            location: format!("{}:{number}", name.display()),
            source: shorten(source.trim_ascii(), SOURCE_CHARACTERS_MAX),
        })
    }

    pub(crate) fn describe_as_caller(&self, language: Language) -> String {
        let Self { location, source } = self;
        translate!(
            language,
            "    called from {location}  {source}",
            "    appelé depuis {location}  {source}"
        )
    }
}

/// Counts the threads with each stack. A dump contains one paragraph for each thread.
fn parse_dump(dump: &str, folder: &Path) -> BTreeMap<Stack, usize> {
    let mut counts = BTreeMap::new();
    let lines: Vec<&str> = dump.lines().collect();
    for paragraph in lines.split(|line| line.is_empty()) {
        let frames = Frame::parse_all(paragraph, folder);
        if let Some(innermost) = frames.first() {
            let activity = classify(paragraph[0], &innermost.source);
            *counts.entry(Stack { activity, frames }).or_default() += 1;
        }
    }
    counts
}

fn classify(heading: &str, source: &str) -> Activity {
    match heading.split_once('[') {
        Some((_, state)) if state.contains("Mutex") => Activity::WaitsForLock,
        Some((_, state)) if state.starts_with("chan send") => Activity::SendsToChannel,
        Some((_, state)) if state.starts_with("runn") => Activity::Runs,
        // Python does not report what a thread waits for, so guess from the source line.
        None if takes_python_lock(&source.to_lowercase()) => Activity::WaitsForLock,
        _ => Activity::Other,
    }
}

fn takes_python_lock(source: &str) -> bool {
    let is_with = source.trim_start_matches("async ").starts_with("with ");
    source.contains(".acquire(")
        || (is_with && ["lock:", "mutex:", "verrou:"].iter().any(|name| source.ends_with(name)))
}
