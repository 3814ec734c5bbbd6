//! [`Replay`]: the files with which a program repeats a [`Recording`] by itself, in one process, under any debugger.
//!
//! ```text
//!   main.py
//!   .archipel/recording.json     the turns, what the node sent in each, and the sentences of the replay
//!             shims/             with python/replay.py and node/replay.cjs, which take the place of the lab
//!             python.env         the seed of Python's hashes and its encoding, for an editor
//!             launch.json        the configuration for an editor
//!   .vscode/launch.json          the same, unless this file exists
//! ```

use std::{
    fs, io,
    path::{Path, PathBuf},
    process::Command,
};

use node_tester::{
    language::Language,
    message::Message,
    recording::{Recording, Turn},
    translate,
};
use serde_json::{Value, json};

use crate::{
    environment,
    interpreter::{start_line, turn_line},
    program::Program,
    toolchain::Toolchain,
    warm::hash_seed,
    workspace::write_shims,
};

/// The folder beside a program in which archipel keeps its own files.
pub const OWN_FOLDER: &str = ".archipel";
/// How many of the turns before its stopping point the replay announces.
const SHOWN_TURNS: usize = 5;

/// The replay of a program in Python or for Node.
#[derive(Debug)]
pub struct Replay {
    /// The toolchain of the program.
    pub toolchain: &'static Toolchain,
    pub(crate) script: PathBuf,
    pub(crate) folder: PathBuf,
    executable: PathBuf,
    pub(crate) options: Vec<String>,
    /// True if the recorded node had a warm start.
    is_warm: bool,
}

impl Replay {
    /// The name of the configuration in an editor.
    pub const CONFIGURATION: &str = "archipel lab debug";

    /// The replay of this program. Nothing is written yet.
    ///
    /// # Errors
    /// A sentence that says why the program cannot be replayed.
    pub fn new(program: &Program) -> Result<Self, String> {
        let language = program.explains_in;
        if let Some(toolchain) = program.toolchain().filter(|toolchain| toolchain.is_compiled) {
            return Err(language.choose(toolchain.debugger_advice).to_owned());
        }
        let script = if program.can_be_replayed() { program.script() } else { None };
        let Some((script, toolchain)) = script.zip(program.toolchain()) else {
            return Err(translate!(
                language,
                "Only a program in Python or TypeScript that runs in virtual time can be replayed.",
                "Seul un programme en Python ou en TypeScript qui tourne en temps virtuel peut être rejoué."
            ));
        };
        if program.workspace().contains(script) {
            return Err(translate!(
                language,
                "The debugger needs the library beside your program. Move your program into a folder created by \
                 `archipel lab new`.",
                "Le débogueur a besoin de la bibliothèque à côté de votre programme. Placez celui-ci dans un \
                 dossier créé par `archipel lab new`."
            ));
        }
        let script = dunce::canonicalize(script)
            .map_err(|error| format!("{}: {error}.", script.display()))?;
        let (executable, options) = program.interpreter_command();
        Ok(Self {
            folder: script.with_file_name(OWN_FOLDER),
            script,
            executable: executable.to_owned(),
            options: options.iter().map(|option| option.to_string_lossy().into_owned()).collect(),
            toolchain,
            is_warm: program.warm_start().is_some(),
        })
    }

    /// True if a recording has been saved.
    #[must_use]
    pub fn is_saved(&self) -> bool {
        self.folder.join("recording.json").is_file()
    }

    /// Writes the recording and the files that replay it. `escape` escapes text for the user's terminal.
    ///
    /// # Errors
    /// If a file cannot be written.
    pub fn save(
        &self,
        recording: &Recording,
        language: Language,
        escape: fn(&str) -> String,
    ) -> io::Result<()> {
        let mut message_count = 0;
        let turns = recording.turns.iter().enumerate().map(|(index, turn)| {
            let Turn { clock, message, sent } = turn;
            let message = message.as_ref().map(|message| message.to_line(message_count));
            message_count += u64::from(message.is_some());
            let to_json = |Message { src, dest, body }: &Message| json!({ "src": src, "dest": dest, "body": body });
            json!({
                "line": turn_line(*clock, message.as_deref()),
                "title": escape(&turn.describe(index + 1, language)),
                "sent": sent.as_ref().map(|sent| sent.iter().map(to_json).collect::<Value>()),
            })
        });
        let hash_seed = hash_seed(recording.seed, self.is_warm);
        let file = json!({
            "program": self.script_name(),
            "start": start_line(recording.seed, recording.clock),
            "hashSeed": hash_seed.to_string(),
            "stop": recording.stop + 1,
            "firstShown": (recording.stop + 1).saturating_sub(SHOWN_TURNS),
            "texts": texts(language, escape),
            "turns": turns.collect::<Value>(),
        });
        write_shims(&self.folder.join("shims"))?;
        fs::write(self.folder.join(".gitignore"), "*\n")?;
        self.toolchain.runtime.save_replay(self, hash_seed)?;
        fs::write(self.folder.join("recording.json"), file.to_string())
    }

    /// Writes the editor configuration. Returns false if the folder already contains a different configuration, which
    /// is left unchanged.
    ///
    /// # Errors
    /// If a file cannot be written.
    pub fn configure_editor(&self) -> io::Result<bool> {
        let mut configuration = self.toolchain.runtime.launch_configuration(self);
        configuration["name"] = Self::CONFIGURATION.into();
        configuration["request"] = "launch".into();
        configuration["console"] = "integratedTerminal".into();
        let text =
            format!("{:#}\n", json!({ "version": "0.2.0", "configurations": [configuration] }));
        fs::write(self.folder.join("launch.json"), &text)?;
        let editor = self.script.with_file_name(".vscode");
        if let Ok(existing) = fs::read(editor.join("launch.json")) {
            return Ok(String::from_utf8_lossy(&existing).contains(Self::CONFIGURATION));
        }
        fs::create_dir_all(&editor)?;
        fs::write(editor.join("launch.json"), text).map(|()| true)
    }

    /// The command that replays the recording. With `attaches`, it waits for a debugger to attach.
    #[must_use]
    pub fn command(&self, attaches: bool) -> Command {
        let mut command = Command::new(&self.executable);
        environment::prepare(&mut command);
        self.toolchain.runtime.debug(&mut command, self, attaches);
        command
    }

    pub(crate) fn script_name(&self) -> String {
        Path::new(self.script.file_name().unwrap_or_default()).display().to_string()
    }
}

/// The path by which VS Code refers to a file of the replay.
pub(crate) fn in_editor(path: &str) -> String {
    format!("${{workspaceFolder}}/{OWN_FOLDER}/{path}")
}

/// The messages that a replay prints.
fn texts(language: Language, escape: fn(&str) -> String) -> Value {
    let text = |texts| escape(language.choose(texts));
    json!({
        "end": text([
            "The recording ends here. Your program has sent the same messages as in the recording.",
            "L'enregistrement s'arrête ici. Votre programme a envoyé les mêmes messages que dans l'enregistrement.",
        ]),
        "failed": text([
            "The recording ends here, because your program failed in this turn. This time it has written:",
            "L'enregistrement s'arrête ici, car votre programme avait échoué à ce tour. Cette fois, il a écrit :",
        ]),
        "differs": text([
            "The replay diverges from the recording here, because your program now answers differently.",
            "L'enregistrement ne correspond plus à partir d'ici, car votre programme répond maintenant autrement.",
        ]),
        "then": text(["In the recording it sent:", "Dans l'enregistrement, il envoyait :"]),
        "now": text(["Now it sends:", "Maintenant, il envoie :"]),
        "nothing": text(["nothing", "rien"]),
        "next": text([
            "`archipel lab check` tests the program as it is now, and `archipel lab debug` records it again.",
            "`archipel lab check` teste le programme actuel, et `archipel lab debug` l'enregistre de nouveau.",
        ]),
    })
}
