//! `archipel lab check --watch`: checks again after every save. In a terminal, single-key shortcuts trigger the other
//! actions.

use std::{
    env,
    io::{IsTerminal, stdin, stdout},
    process::{self, Command},
    sync::{
        Once,
        atomic::{AtomicBool, Ordering},
        mpsc::{self, Receiver, RecvTimeoutError, Sender},
    },
    thread,
    time::Duration,
};

use command::{
    exit::{CommandResult, Exit},
    shell::quote,
    stop_signals::StopSignal,
};
use console::{Key, Term};
use folder::{Assignment, CourseResult, Earlier, LearnerFolder, Stamp};
use lab_check::{Check, Hints, StageOrder, stage_hint};
use labs::{CodeLanguage, Grade, Lab, Version};
use node_tester::{language::Language, translate};

use super::{once::CheckOnce, part::place_options, project_check, show, starter};
use crate::lab::{
    play::PageOptions,
    terminal::{progress_file, say},
};

const INTERVAL: Duration = Duration::from_millis(200);

/// True while the debugger has the terminal, and Ctrl-C is meant for it.
static IS_DEBUGGING: AtomicBool = AtomicBool::new(false);

struct Watch {
    options: CheckOnce,
    page: PageOptions,
    assignment: Assignment,
    language: Language,
    keyboard: Option<Keyboard>,
    /// The last check of a lab, unless it could not run.
    checked: Option<(Check, Grade)>,
}

pub(super) fn run(options: CheckOnce, page: &PageOptions, assignment: Assignment) -> CommandResult {
    let page = page.on_a_free_port();
    let language = options.language.get();
    let keyboard = (stdin().is_terminal() && stdout().is_terminal()).then(Keyboard::new);
    let mut watch = Watch { options, page, assignment, language, keyboard, checked: None };
    let mut saved = watch.check(true);
    loop {
        match watch.next_key() {
            Some('q') => return Ok(Exit::Success),
            Some('r') => saved = watch.check(true),
            Some('n') if watch.next_lab().is_some() => match watch.begin_next_lab() {
                Ok(()) => saved = watch.check(false),
                Err(error) => say(&format!("\n{}", error.message)),
            },
            Some(key) => {
                watch.help(key).unwrap_or_else(|error| say(&format!("\n{error}")));
            }
            None if watch.options.folder().stamps() == saved => {}
            None => {
                // An editor may save in several steps.
                thread::sleep(INTERVAL);
                saved = watch.check(true);
            }
        }
    }
}

impl Watch {
    /// Returns the state of the files before the check.
    fn check(&mut self, clears_screen: bool) -> Vec<Stamp> {
        let saved = self.options.folder().stamps();
        if clears_screen && stdout().is_terminal() {
            print!("\u{1b}[H\u{1b}[2J");
        }
        let checked = match self.assignment {
            Assignment::Lab(lab) => {
                self.options.plan(lab).and_then(|plan| self.options.run(plan)).map(Some)
            }
            Assignment::Project(project) => {
                project_check::run(&self.options, project, StageOrder::CurrentFirst).map(|_| None)
            }
        };
        self.checked = checked.inspect_err(|error| say(&error.message)).ok().flatten();
        self.print_keys();
        saved
    }

    fn print_keys(&self) {
        let language = self.language;
        let waiting = [
            "Waiting for the next save. Stop with Ctrl-C.",
            "En attente du prochain enregistrement. Ctrl-C pour arrêter.",
        ];
        println!("\n{}", language.choose(waiting));
        let keys = [
            (true, ["h hint", "h indice"]),
            (self.checked.is_some(), ["p player", "p lecteur"]),
            (self.debugger_arguments().is_some(), ["d debugger", "d débogueur"]),
            (self.next_lab().is_some(), ["n next lab", "n TP suivant"]),
            (true, ["r check again", "r revérifier"]),
            (true, ["q quit", "q quitter"]),
        ];
        let offered = keys.into_iter().filter(|(is_offered, _)| *is_offered);
        if self.keyboard.is_some() {
            println!(
                "{}",
                offered.map(|(_, text)| language.choose(text)).collect::<Vec<_>>().join("   ")
            );
        }
    }

    /// Waits for a key, but only for a moment.
    fn next_key(&mut self) -> Option<char> {
        match self.keyboard.as_mut().map(Keyboard::next) {
            Some(Ok(Key::Char(key))) => return Some(key.to_ascii_lowercase()),
            Some(Ok(_) | Err(RecvTimeoutError::Timeout)) => {}
            Some(Err(RecvTimeoutError::Disconnected)) | None => thread::sleep(INTERVAL),
        }
        None
    }

    /// Handles the keys that help with a failure.
    fn help(&self, key: char) -> Result<(), String> {
        match (key, &self.checked) {
            ('h', _) => {
                let folder = self.options.folder();
                let progress = progress_file();
                let argument = format!(" {}", quote(self.assignment.argument()));
                let hint = match self.assignment {
                    Assignment::Lab(lab) => {
                        Hints::new(lab, &folder, argument, self.language, progress).next()
                    }
                    Assignment::Project(project) => {
                        stage_hint(project, None, None, self.language, &progress)
                    }
                };
                say(&format!("\n{}", hint?));
            }
            ('p', Some(checked)) => {
                let (check, grade) = checked.clone();
                let command = self.options.command();
                let page = self.page.clone();
                println!();
                thread::spawn(move || {
                    if let Err(error) = show::play(&check, &grade, command, &page) {
                        say(&error.message);
                    }
                });
            }
            ('d', _) => {
                let Some(arguments) = self.debugger_arguments() else { return Ok(()) };
                println!();
                run_debugger(&arguments)
                    .map_err(|error| format!("archipel lab debug: {error}."))?;
                self.print_keys();
            }
            _ => {}
        }
        Ok(())
    }

    /// The debugger replays only a failure in the learner's own cluster, in virtual time.
    fn debugger_arguments(&self) -> Option<Vec<String>> {
        let (check, grade) = self.checked.as_ref()?;
        let mut arguments =
            ["lab", "debug", "--lang", self.language.tag()].map(str::to_owned).to_vec();
        arguments.extend(self.options.arguments());
        arguments.extend(place_options(grade, grade.first_failure()?.place));
        (check.own.can_be_replayed()
            && !check.plan.is_real_time
            && !arguments.iter().any(|word| word == "--node"))
        .then_some(arguments)
    }

    /// The lab that follows the solved one. There is none after a short starter, because the learner continues with the
    /// course sessions.
    fn next_lab(&self) -> Option<&'static Lab> {
        let (_, grade) = self.checked.as_ref().filter(|(_, grade)| grade.is_solved())?;
        if self.options.folder().starter(grade.plan.lab) != Version::Starter {
            return None;
        }
        Lab::numbered(grade.plan.lab.number()? + 1)
    }

    /// Switches to watching the next lab's folder, beside the current folder. Creates it first if necessary.
    fn begin_next_lab(&mut self) -> CourseResult<()> {
        let lab = self.next_lab().expect("the key is offered");
        let own = self.options.folder();
        let here = own.path();
        let language = self.language;
        let path = match here.file_name() {
            Some(_) => here.with_file_name(&lab.name),
            None => here.strip_prefix(".").unwrap_or(here).join("..").join(&lab.name),
        };
        let next = LearnerFolder::new(&path);
        println!();
        if !next.lab(None, language).is_ok_and(|found| found.name == lab.name) {
            let earlier = Earlier::of(&own, lab, language).ok();
            let code_language = own.code_language().unwrap_or(CodeLanguage::ALL[0]);
            say(&starter::begin(
                lab,
                code_language,
                Version::Starter,
                earlier.as_ref(),
                &next,
                language,
            )?);
            println!();
        }
        let shown = path.display();
        let notice = translate!(
            language,
            "From now on, the folder {shown} is checked. Open it in your editor.",
            "C'est désormais le dossier {shown} qui est vérifié. Ouvrez-le dans votre éditeur."
        );
        say(&notice);
        println!();
        self.options.path = path;
        self.options.lab = None;
        self.options.part = self.options.part.for_another_lab();
        self.assignment = Assignment::Lab(lab);
        Ok(())
    }
}

/// Runs `archipel` with these arguments. Ctrl-C reaches both processes, and must not end this one meanwhile.
fn run_debugger(arguments: &[String]) -> std::io::Result<()> {
    static LISTENER: Once = Once::new();
    IS_DEBUGGING.store(true, Ordering::SeqCst);
    LISTENER.call_once(|| {
        thread::spawn(|| {
            command::block_on::<Exit>(async {
                while tokio::signal::ctrl_c().await.is_ok() && IS_DEBUGGING.load(Ordering::SeqCst) {
                }
                process::exit(StopSignal::Interrupt.exit_code())
            })
        });
    });
    let status =
        env::current_exe().and_then(|program| Command::new(program).args(arguments).status());
    // The Ctrl-C that ended the debugger may reach this process a little later. Wait, so that it is still ignored.
    thread::sleep(INTERVAL);
    IS_DEBUGGING.store(false, Ordering::SeqCst);
    status.map(drop)
}

/// A thread that reads one key on request. The terminal is in raw mode only during that read, so it is in its normal
/// mode for a debugger that a key starts, and for the shell after `q` or Ctrl-C.
struct Keyboard {
    requests: Sender<()>,
    keys: Receiver<Key>,
    is_reading: bool,
}

impl Keyboard {
    fn new() -> Self {
        let (requests, requested) = mpsc::channel();
        let (pressed, keys) = mpsc::channel();
        thread::spawn(move || {
            for key in requested.iter().map_while(|()| Term::stdout().read_key_raw().ok()) {
                // Ctrl-C is handled here, because no keys are consumed while a check is running.
                if key == Key::CtrlC {
                    process::exit(StopSignal::Interrupt.exit_code());
                }
                let _ = pressed.send(key);
            }
        });
        Self { requests, keys, is_reading: false }
    }

    fn next(&mut self) -> Result<Key, RecvTimeoutError> {
        if !self.is_reading {
            self.is_reading = self.requests.send(()).is_ok();
        }
        self.keys.recv_timeout(INTERVAL).inspect(|_| self.is_reading = false)
    }
}
