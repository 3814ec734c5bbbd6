//! Runs the commands of the README, of the pages about the systems and of the course as written, on one machine and in
//! order.
//!
//! ~~~text
//! ```sh          commands that must succeed        archipel up, and the like: left running until the page ends
//! ```console     $ a command, then its output       … stands for anything in a line; alone, for any lines
//! ```            what a reader has to fill in      not run
//! ~~~
//! The pages name the default ports, so each reader has a network namespace of their own.

use std::{
    env, fs,
    io::Write,
    os::unix::fs::symlink,
    path::{Path, PathBuf},
    process::{ChildStdin, Command, Stdio},
};

use harness::{
    Folder, Process, TIMEOUT, command, program, require_program, wait_for, wait_for_within,
    wait_until,
};
use labs::{CodeLanguage, choice::choose};

/// Commands that a reader keeps running in another terminal, and what they print when they are ready.
const BACKGROUND_COMMANDS: [(&str, &str); 9] = [
    ("archipel learn --no-open", "http://"),
    ("archipel up", "All nodes are up"),
    ("archipel node --system dynamo", "has added this node"),
    ("archipel node", "is now the leader"),
    ("archipel shop", "The shop is open"),
    ("archipel dht up", "127.0.0.1"),
    ("archipel dht node", ""),
    ("archipel dht share", ""),
    ("archipel queue work --exec cat", ""),
];
/// Commands that a reader runs only once, such as builds.
const SKIPPED: [&str; 2] = ["cargo ", "sudo "];
/// Commands that only inspect state. After a `sleep`, they are repeated until their output matches the page, because a
/// busy machine needs more time than the page allows.
const OBSERVATIONS: [&str; 10] = [
    "archipel kv get ",
    "archipel queue peek ",
    "ask 'PUBLISH ",
    "curl 'localhost:",
    "curl -s localhost:3001/metrics",
    "curl -s localhost:3003/rooms",
    "curl localhost:",
    "grep ",
    "ls ",
    "seq -f ",
];
/// The exit code of curl for a response with an error status.
const CURL_REFUSED: &str = "22";
/// Separates a command's output from its exit code.
const MARK: &str = "=== typed: ";

/// A shell with its options. It reads the commands from a pipe.
pub(crate) type Shell = &'static [&'static str];

pub(crate) const BASH: Shell = &["bash"];
/// The shell of a Mac. It is interactive, and leaves the terminal of the tests alone.
pub(crate) const ZSH: Shell = &[
    "zsh",
    "--interactive",
    "--no-rcs",
    "--no-zle",
    "--no-monitor",
    "--no-prompt-cr",
    "--no-prompt-sp",
];

pub(crate) fn root() -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("..")
}

/// Types the commands of a page, such as `docs/servers/kv.md`.
pub(crate) fn follow(page: &str, shell: Shell) {
    Reader::new(page, shell).type_all();
}

/// A reader who follows a page in a folder of their own.
struct Reader {
    page: String,
    /// The commands that run in other terminals.
    terminals: Vec<Process>,
    shell_command: Shell,
    shell: Process,
    keyboard: ChildStdin,
    /// The length of the shell's output that was read.
    read_bytes: usize,
    /// Whether the last command that is not one of the `OBSERVATIONS` contains a `sleep`.
    has_slept: bool,
    folder: Folder,
}

impl Reader {
    fn new(page: &str, shell_command: Shell) -> Self {
        ["unshare", "nsenter", "ip", "curl", shell_command[0]]
            .into_iter()
            .for_each(require_program);
        let folder = Folder::new("typed");
        fs::create_dir_all(folder.join("bin")).unwrap();
        symlink(program(), folder.join("bin/archipel")).unwrap();
        if page == "docs/test/maelstrom.md" {
            symlink(root().join("course"), folder.join("course")).unwrap();
        }
        fs::write(folder.join("film.mkv"), [7; 100_000]).unwrap();
        // Without a terminal, curl would print its progress. A refused request counts as a failed command.
        fs::write(folder.join(".curlrc"), "silent\nfail-with-body\n").unwrap();
        let mut shell = command_in(&folder, "unshare");
        let mut shell =
            Process::watch(shell.arg("--net").args(shell_command).stdin(Stdio::piped()));
        let keyboard = shell.take_stdin();
        let page = page.to_owned();
        let mut reader = Self {
            page,
            terminals: Vec::new(),
            shell_command,
            shell,
            keyboard,
            read_bytes: 0,
            has_slept: false,
            folder,
        };
        reader.type_line("exec 2>&1; ip link set lo up", None);
        reader
    }

    fn type_all(&mut self) {
        let text = fs::read_to_string(root().join(&self.page)).unwrap();
        let text = choose(&text, CodeLanguage::Python);
        let mut lines = text.lines();
        while let Some(line) = lines.next() {
            let block = lines.clone().take_while(|line| *line != "```");
            match line {
                "```sh" => {
                    commands(block).iter().for_each(|command| self.type_line(command, None));
                }
                "```console" => self.run_examples(&block.collect::<Vec<_>>()),
                _ => {}
            }
            if line.starts_with("```") {
                lines.by_ref().take_while(|line| *line != "```").for_each(drop);
            }
        }
    }

    /// Runs the commands after each `$` and compares their output.
    fn run_examples(&mut self, lines: &[&str]) {
        let starts: Vec<usize> =
            (0..lines.len()).filter(|index| lines[*index].starts_with("$ ")).collect();
        for (number, start) in starts.iter().enumerate() {
            let end = starts.get(number + 1).copied().unwrap_or(lines.len());
            self.type_line(&lines[*start][2..], Some(&lines[start + 1..end]));
        }
    }

    fn type_line(&mut self, command: &str, expected: Option<&[&str]>) {
        // The program is built already, and there is no browser.
        let command = &command.replace("cargo run -- learn", "archipel learn --no-open");
        if command.is_empty() || SKIPPED.iter().any(|begin| command.starts_with(begin)) {
            return;
        }
        let leaves = |(begin, _): &&(&str, &str)| command.starts_with(begin);
        if let Some((_, ready)) = BACKGROUND_COMMANDS.iter().find(leaves) {
            self.start_in_background(command, ready);
            return;
        }
        let last = command.rsplit("; ").next().unwrap();
        let is_observation = OBSERVATIONS.iter().any(|begin| last.starts_with(begin));
        self.has_slept = command.contains("sleep ") || (self.has_slept && is_observation);
        let (code, output) = if command.starts_with("curl ") && !expected.is_some_and(is_refusal) {
            self.execute_request(command)
        } else {
            self.execute(command)
        };
        let Some(expected) = expected else {
            assert_eq!(code, "0", "{}: {command}\n{output}", self.page);
            return;
        };
        let is_expected = |output: &str| {
            // The program prints this notice if the cluster is slow to respond.
            let lines = output.lines().filter(|line| !line.contains(" Retrying for "));
            matches_output(expected, &lines.collect::<Vec<_>>())
        };
        if is_expected(&output) {
            return;
        }
        let what = format!("{}: {command}\n{output}", self.page);
        assert!(self.has_slept && is_observation, "{what}");
        wait_until(&what, || is_expected(&self.execute(last).1));
    }

    /// Runs curl, and repeats it if the request meets an election, as our clients do. That happens on a busy machine.
    fn execute_request(&mut self, command: &str) -> (String, String) {
        let mut is_in_doubt = false;
        wait_for(&format!("{}: {command}", self.page), || {
            let (code, output) = self.execute(command);
            let has_code = |name: &str| output.contains(&format!("\"code\":\"{name}\""));
            if has_code("unknown") || has_code("no_leader") {
                is_in_doubt |= has_code("unknown");
                return None;
            }
            // If an earlier attempt has taken effect, the server may refuse this one.
            let is_duplicate = is_in_doubt && code == CURL_REFUSED;
            Some((if is_duplicate { "0".to_owned() } else { code }, output))
        })
    }

    /// Returns a command's exit code and output.
    fn execute(&mut self, command: &str) -> (String, String) {
        writeln!(self.keyboard, "{command}\nprintf '\\n{MARK}%s\\n' $?").unwrap();
        // Some commands are simulations, which take long even on an idle machine.
        wait_for_within(10 * TIMEOUT, &format!("{}: {command}", self.page), || {
            assert_eq!(self.shell.exit_status(), None, "the shell has ended");
            let screen = self.shell.output();
            let (output, rest) = screen[self.read_bytes..].split_once(MARK)?;
            let (code, rest) = rest.split_once('\n')?;
            self.read_bytes = screen.len() - rest.len();
            Some((code.to_owned(), output.trim_end().to_owned()))
        })
    }

    fn start_in_background(&mut self, command: &str, ready: &str) {
        let mut terminal = command_in(&self.folder, "nsenter");
        terminal.args(["--net", "--target", &self.shell.id().to_string()]).args(self.shell_command);
        let mut terminal = Process::watch(terminal.stdin(Stdio::piped()));
        // After `-c`, even an interactive zsh would read the command as a script.
        writeln!(terminal.take_stdin(), "{command}").unwrap();
        if !ready.is_empty() {
            terminal.wait_for_line(ready);
        }
        self.terminals.push(terminal);
    }
}

/// Whether a page shows an error response.
fn is_refusal(expected: &[&str]) -> bool {
    expected.iter().any(|line| line.starts_with("{\"error\""))
}

/// A command with the reader's folder and environment.
fn command_in(folder: &Path, program: &str) -> Command {
    let path = format!("{}:{}", folder.join("bin").display(), env::var("PATH").unwrap());
    let mut command = command(program);
    command.current_dir(folder).env("PATH", path).env("CURL_HOME", folder);
    command.env("PS1", "").env("PS2", "");
    command
}

/// Groups lines into commands: a command continues after a backslash or with the input below it.
fn commands<'a>(mut block: impl Iterator<Item = &'a str>) -> Vec<String> {
    let mut commands = Vec::new();
    while let Some(first) = block.next() {
        let mut command = first.to_owned();
        let mut last = first;
        while last.ends_with('\\') || (first.contains("<<'END'") && last != "END") {
            last = block.next().expect("the command ends in its block");
            command.push('\n');
            command.push_str(last);
        }
        commands.push(command);
    }
    commands
}

/// Whether the output of a command matches the page.
fn matches_output(expected: &[&str], output: &[&str]) -> bool {
    match expected.split_first() {
        None => output.is_empty(),
        Some((&"…", rest)) => {
            (0..=output.len()).any(|index| matches_output(rest, &output[index..]))
        }
        Some((line, rest)) => output
            .split_first()
            .is_some_and(|(first, more)| matches_line(line, first) && matches_output(rest, more)),
    }
}

/// `…` stands for any text, several times if necessary.
fn matches_line(expected: &str, output: &str) -> bool {
    let Some((begin, rest)) = expected.split_once('…') else {
        return expected.trim_end() == output.trim_end();
    };
    let Some(output) = output.strip_prefix(begin) else {
        return false;
    };
    let mut ends = output.char_indices().map(|(at, _)| at).chain([output.len()]);
    ends.any(|at| matches_line(rest, &output[at..]))
}

#[test]
#[ignore = "needs root: `cargo xtask ci --only pages` runs it"]
fn zsh_treats_comments_as_arguments_just_as_it_does_in_a_macos_terminal() {
    assert_eq!(Reader::new("a page", ZSH).execute("echo a # b").1, "a # b");
}

#[test]
fn promised_output_may_omit_varying_parts() {
    assert!(matches_output(&["a…c", "…", "z"], &["abc", "x", "y", "z"]));
    assert!(matches_output(&["a… d…"], &["a, b c d."]) && !matches_output(&["a… d…"], &["a, b"]));
    assert!(
        matches_output(&["…"], &[])
            && !matches_output(&["a"], &["b"])
            && !matches_output(&["a"], &["a", "b"])
    );
}
