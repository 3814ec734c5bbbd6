//! The [`Toolchain`] of TypeScript and JavaScript, which run on Node.

use std::{
    ffi::OsString,
    net::{Ipv4Addr, TcpListener},
    ops::RangeInclusive,
    path::Path,
    process::Command,
};

use node_tester::language::CodeLanguage;
use serde_json::{Value, json};

use super::{Installation, Runtime, Toolchain};
use crate::{
    abilities,
    error::ProgramError,
    interpreter::Interpreter,
    os::Signal,
    replay::{Replay, in_editor},
    traceback::{self, Parsed},
};

pub(super) static TOOLCHAIN: Toolchain = Toolchain {
    language: CodeLanguage::TypeScript,
    extensions: &["ts", "mts", "cts", "js", "mjs", "cjs"],
    main_extensions: &["ts", "js"],
    library_imports: &["./node.ts"],
    packages_folder: Some("node_modules"),
    local_interpreter: None,
    package_installation: "npm install {}",
    package_probe: ["-e", "import('{}')"],
    editor_settings: &[("tsconfig.json", TSCONFIG), ("builtins.d.ts", BUILTINS)],
    interpreter_name: "Node.js",
    command: "node",
    version_min: STRIPS_TYPES,
    environment_errors: &[
        "Cannot find module",
        "Cannot find package",
        "ERR_NO_TYPESCRIPT",
        "ERR_UNKNOWN_BUILTIN_MODULE",
        "ERR_UNSUPPORTED",
    ],
    image: "node:24-trixie-slim",
    image_packages: None,
    debugger_advice: [
        "In `node inspect`: `n` runs a line, `s` steps into a call, `exec NAME` prints, `c` continues, and `.exit` \
         quits.",
        "Dans `node inspect` : `n` exécute une ligne, `s` entre dans un appel, `exec NOM` affiche, `c` continue et \
         `.exit` quitte.",
    ],
    attach_advice: Some([
        "Open chrome://inspect in Chrome, or attach another debugger. Ctrl-C quits.",
        "Ouvrez chrome://inspect dans Chrome, ou attachez un autre débogueur. Ctrl-C quitte.",
    ]),
    is_compiled: false,
    concurrency_notice: None,
    installation: Installation {
        site: "https://nodejs.org",
        windows_command: "node",
        managers: [
            ("winget", "winget install OpenJS.NodeJS.LTS"),
            ("Homebrew (https://brew.sh)", "brew install node"),
            ("nvm (https://github.com/nvm-sh/nvm)", "nvm install 24"),
        ],
        variables: "NODE_",
        version_argument: "--version",
    },
    runtime: &Node,
};

/// The last three options flag what Node cannot run, since it only removes types. The library `webworker` has
/// `console` and the timers, so no package with Node's types is needed.
const TSCONFIG: &str = r#"{
  "compilerOptions": {
    "noEmit": true,
    "strict": true,
    "target": "esnext",
    "lib": ["esnext", "webworker"],
    "module": "nodenext",
    "allowImportingTsExtensions": true,
    "verbatimModuleSyntax": true,
    "erasableSyntaxOnly": true
  }
}
"#;

const BUILTINS: &str = r#"// Lets an editor accept imports such as "node:crypto". For their types, install @types/node.
declare module "node:*";
"#;

const SHIM_VERSION_MIN: (u32, u32) = (14, 18);
/// The first version that runs TypeScript, and the first that needs no option for it.
const STRIPS_TYPES: (u32, u32) = (22, 6);
const STRIPS_TYPES_BY_DEFAULT: (u32, u32) = (23, 6);
/// From this version on, Node has the [`V8_OPTIONS`].
const HAS_V8_OPTIONS: (u32, u32) = (18, 0);
const V8_OPTIONS: [&str; 4] = [
    // Needed for the same reason as `--no-concurrent-recompilation`.
    "--no-concurrent-sparkplug",
    // A check may start dozens of processes. A random key for V8's hash tables, which keeps strangers from provoking
    // collisions, takes up to a third of each start.
    "--no-rehash-snapshot",
    // With the default budget, each process of a Go program spends more time optimizing than the optimization saves.
    "--wasm-tiering-budget=1000000000",
    // Most functions of Go's runtime and libraries are never called, and each start would validate them all.
    "--wasm-lazy-validation",
];

const PROBE: &str = "console.log([process.versions.node, process.execPath, 'ready'].join('\\n'))";
const REPLAY_ENTRY: &str = "shims/node/replay.cjs";

#[derive(Debug)]
pub(super) struct Node;

impl Runtime for Node {
    fn executables(&self) -> &'static [&'static str] {
        &["node", "nodejs"]
    }

    fn special_options(&self) -> [&'static [&'static str]; 2] {
        [&["-r", "--require", "--import", "--loader"], &["-e", "--eval", "-p"]]
    }

    fn shim_versions(&self) -> (RangeInclusive<(u32, u32)>, &'static str) {
        (SHIM_VERSION_MIN..=(26, u32::MAX), "14.18 to 26")
    }

    /// Every version runs JavaScript, and `options` refuses TypeScript where it cannot run.
    fn runs_labs(&self, _: Option<(u32, u32)>) -> bool {
        true
    }

    fn probe(&self, command: &mut Command, _: &[OsString], _: &Path) {
        command.args(["-e", PROBE]);
    }

    fn options(
        &self,
        version: (u32, u32),
        script: &Path,
        given: &[OsString],
    ) -> Result<Vec<OsString>, ProgramError> {
        // When its event loop is empty, Node waits for the compilers in other threads, which may wait for it to collect
        // garbage (nodejs/node#54918). Under the shim, the loop is empty after every step.
        let mut options = vec!["--no-concurrent-recompilation"];
        if version >= HAS_V8_OPTIONS {
            options.extend(V8_OPTIONS);
        }
        // The lab sends this signal to a program that hangs. The program writes its stack, and ends.
        options.extend((version >= SHIM_VERSION_MIN).then_some("--trace-sigint"));
        let is_typescript = abilities::is_typescript(script);
        if is_typescript && version < STRIPS_TYPES {
            return Err(ProgramError::OutdatedNode { version, script: script.to_owned() });
        }
        if is_typescript && version < STRIPS_TYPES_BY_DEFAULT {
            options.extend(["--experimental-strip-types", "--no-warnings"]);
        }
        let given = given.iter().filter(|option| !waits_for_debugger(&option.to_string_lossy()));
        Ok(options.into_iter().map(OsString::from).chain(given.cloned()).collect())
    }

    fn command_with_shim(&self, interpreter: &Interpreter, shims: &Path, _: u64) -> Command {
        let mut command = Command::new(&interpreter.executable);
        command.arg("--require").arg(shims.join("node/shim.cjs"));
        command
    }

    fn command_to_prepare(&self, interpreter: &Interpreter, shims: &Path) -> Option<Command> {
        if interpreter.version < STRIPS_TYPES {
            return None;
        }
        let mut command = Command::new(&interpreter.executable);
        command.args(V8_OPTIONS).args(self.warm_arguments(shims));
        command.arg(shims.join("node/prepare.cjs"));
        Some(command)
    }

    fn warm_arguments(&self, _: &Path) -> Vec<OsString> {
        vec!["--experimental-vm-modules".into()]
    }

    fn stack_signal(&self) -> Signal {
        Signal::Interrupt
    }

    fn parse_traceback(&self, lines: &[&str]) -> Option<Parsed> {
        traceback::node::parse(lines)
    }

    fn debug(&self, command: &mut Command, replay: &Replay, attaches: bool) {
        if attaches {
            command.arg("--inspect-wait");
        } else {
            // Another debugger may have Node's usual port.
            let free = TcpListener::bind((Ipv4Addr::LOCALHOST, 0))
                .and_then(|listener| listener.local_addr());
            command.arg("inspect").args(free.map(|free| format!("--port={}", free.port())));
        }
        command.args(&replay.options).arg("--require").arg(replay.folder.join(REPLAY_ENTRY));
        // Otherwise `node inspect` stops at the first line of the shim.
        command.arg(&replay.script).env("NODE_INSPECT_RESUME_ON_START", "1");
    }

    fn launch_configuration(&self, replay: &Replay) -> Value {
        let entry = ["--require".to_owned(), in_editor(REPLAY_ENTRY)];
        let options = [&replay.options[..], &entry].concat();
        json!({
            "type": "node",
            "program": format!("${{workspaceFolder}}/{}", replay.script_name()),
            "runtimeArgs": options,
            "skipFiles": ["<node_internals>/**", in_editor("**"), "${workspaceFolder}/node.ts"],
        })
    }
}

/// True for an option with which Node does not start before a debugger has connected.
fn waits_for_debugger(option: &str) -> bool {
    matches!(option.split('=').next(), Some("--inspect-brk" | "--inspect-wait"))
}
