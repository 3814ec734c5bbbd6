//! [`Traceback`]: where a program has crashed or hangs, in the lines that its author wrote.

use crate::{
    advice,
    explain::{format_time, quote_line},
    language::Language,
    translate,
};

/// A program's error and stack frames, without the frames of the library, the shim and the runtime.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Traceback {
    /// The lines of the error, as the interpreter wrote them. Empty if the program hangs.
    pub error: Vec<String>,
    /// The stack frames, innermost first.
    pub frames: Vec<Frame>,
    /// What the program was doing.
    pub activity: Activity,
    /// What the program logged in this turn before the error. In real time, the last lines of its log.
    pub log: Vec<String>,
}

/// A line of a program.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Frame {
    /// The path of the file, relative to the program's folder.
    pub file: String,
    /// The number of the line, from 1.
    pub line: usize,
    /// The line without its indentation, or nothing if the file cannot be read.
    pub source: String,
    /// This line and the preceding lines of its function, with line numbers: see [`advice::lines_down_to`].
    pub function: Vec<(usize, String)>,
}

/// Goroutines that are blocked in the same way at one line of their program.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Blocked {
    /// The wait reason that the Go runtime reports, such as `sync.Mutex.Lock` or `chan receive`.
    pub state: String,
    /// The innermost line that the program's author wrote.
    pub frame: Frame,
    /// The number of goroutines that are blocked here.
    pub count: usize,
}

impl Blocked {
    /// The maximum number of source locations that a story lists.
    const TOLD_MAX: usize = 6;

    /// True if this kind of wait is normal for an idle goroutine.
    #[must_use]
    pub fn may_be_idle(&self) -> bool {
        ["chan receive", "select", "sleep", "sync.Cond.Wait"].contains(&self.state.as_str())
    }

    /// Describes each source location in two lines. Goroutines that may simply be idle come last.
    #[must_use]
    pub fn list(all: &[Self], language: Language) -> Vec<String> {
        let mut told: Vec<&Self> = all.iter().collect();
        told.sort_by_key(|blocked| blocked.may_be_idle());
        let describe = |Self { state, frame: Frame { file, line, source, .. }, count }: &Self| {
            let noun = if *count == 1 { "goroutine" } else { "goroutines" };
            let place = translate!(
                language,
                "{count} {noun} in {file}, line {line} ({state}):",
                "{count} {noun} dans {file}, ligne {line} ({state}) :"
            );
            [place, format!("  {source}")]
        };
        told.into_iter().take(Self::TOLD_MAX).flat_map(describe).collect()
    }

    /// A paragraph about the goroutines of a node; `None` if none is blocked.
    pub(crate) fn explain(all: &[Self], node: &str, language: Language) -> Option<String> {
        if all.is_empty() {
            return None;
        }
        let lines = quote_lines(&Self::list(all, language));

        // A sleeping goroutine wakes by itself and may then release the others, so do not suggest a deadlock if one is
        // asleep.
        let sleeping_count = all.iter().filter(|blocked| blocked.state == "sleep").count();
        let heading = if sleeping_count == 0 {
            translate!(
                language,
                "At the end, {node} was blocked at these lines. If one of these goroutines can never be woken, that \
                 is a deadlock.",
                "À la fin, {node} était bloqué à ces lignes. Si rien ne peut réveiller l'une de ces goroutines, c'est \
                 un interblocage."
            )
        } else if sleeping_count == all.len() {
            translate!(
                language,
                "At the end, {node} was sleeping at these lines. Sleeping is only a problem if it delayed a message.",
                "À la fin, {node} dormait à ces lignes. Cela ne compte que si un message a dû attendre son réveil."
            )
        } else {
            translate!(
                language,
                "At the end, {node} was waiting at these lines. A goroutine in `time.Sleep` wakes by itself, but keeps \
                 its locks until then. What wakes the others?",
                "À la fin, {node} attendait à ces lignes. Une goroutine dans `time.Sleep` se réveille seule, mais \
                 garde ses verrous d'ici là. Qu'est-ce qui réveille les autres ?"
            )
        };
        Some(format!("{heading}\n{lines}"))
    }
}

fn quote_lines(lines: &[String]) -> String {
    lines.iter().map(|line| quote_line(line)).collect::<Vec<_>>().join("\n")
}

/// What a program was doing when it failed.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Activity {
    /// The program had not written a message yet.
    Starting,
    /// The program was handling its last input.
    Handling,
    /// The program was running a timer at this time.
    Timer(u64),
    /// The program ran in real time, so there are no turns that would show what it was doing.
    Unknown,
}

impl Traceback {
    /// The error and its place in one line: "KeyError: 'amount' (main.py, line 14)".
    #[must_use]
    pub fn summary(&self) -> String {
        let place =
            self.frames.first().map(|frame| format!("({}, line {})", frame.file, frame.line));
        self.error.first().cloned().into_iter().chain(place).collect::<Vec<_>>().join(" ")
    }

    /// The error, the frames, advice, the input and the log, as paragraphs.
    #[must_use]
    pub fn explain(&self, last_input: Option<&str>, language: Language) -> String {
        let frames =
            self.frames.iter().enumerate().map(|(depth, Frame { file, line, source, .. })| {
                let place = match depth {
                    0 => translate!(
                        language,
                        "In {file}, line {line}:",
                        "Dans {file}, ligne {line} :"
                    ),
                    _ => translate!(
                        language,
                        "Called from {file}, line {line}:",
                        "Appelé depuis {file}, ligne {line} :"
                    ),
                };
                format!("{place}\n{}", quote_line(source))
            });

        let title = language.choose(match self.activity {
            Activity::Unknown => ["The end of its log:", "La fin de sa sortie d'erreur :"],
            _ => ["What it logged in this turn:", "Sa sortie d'erreur pendant ce tour :"],
        });
        let paragraphs = [
            quote_lines(&self.error),
            frames.collect::<Vec<_>>().join("\n"),
            advice::for_traceback(self, last_input, language).unwrap_or_default(),
            self.describe_activity(last_input, language).unwrap_or_default(),
            if self.log.is_empty() {
                String::new()
            } else {
                format!("{title}\n{}", quote_lines(&self.log))
            },
        ];
        paragraphs.into_iter().filter(|text| !text.is_empty()).collect::<Vec<_>>().join("\n\n")
    }

    fn describe_activity(&self, last_input: Option<&str>, language: Language) -> Option<String> {
        let title = match self.activity {
            Activity::Starting => {
                return Some(translate!(
                    language,
                    "It was starting, and had not answered `init` yet.",
                    "Il démarrait, et n'avait pas encore répondu à `init`."
                ));
            }
            Activity::Handling => {
                translate!(language, "It was handling this message:", "Il traitait ce message :")
            }
            Activity::Timer(at_ns) => {
                let time = format_time(at_ns);
                translate!(
                    language,
                    "It was running a timer, at {time}. The last message that it had received:",
                    "Il exécutait un minuteur, à {time}. Le dernier message qu'il avait reçu :"
                )
            }
            Activity::Unknown => translate!(language, "Its last input:", "Sa dernière entrée :"),
        };
        Some(format!("{title}\n{}", quote_line(last_input?)))
    }
}

#[cfg(test)]
mod tests {
    use super::{Blocked, Frame, Language};

    fn explain(states: &[&str]) -> String {
        let frame =
            Frame { file: "main.go".into(), line: 7, source: String::new(), function: Vec::new() };
        let blocked =
            |state: &&str| Blocked { state: (*state).into(), frame: frame.clone(), count: 1 };
        let all: Vec<Blocked> = states.iter().map(blocked).collect();
        Blocked::explain(&all, "n0", Language::English).unwrap()
    }

    #[test]
    fn a_sleeping_goroutine_is_not_reported_as_a_deadlock() {
        assert!(explain(&["sync.Mutex.Lock"]).contains("deadlock"));
        assert!(!explain(&["sleep"]).contains("deadlock"));
        assert!(explain(&["sleep", "sync.Mutex.Lock"]).contains("keeps its locks"));
    }
}
