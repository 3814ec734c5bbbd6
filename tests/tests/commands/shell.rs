//! Shell completion and the manual.

use std::{
    fs::File,
    io,
    process::Stdio,
    time::{Duration, Instant},
};

use harness::{Process, archipel, program, wait_for};

use crate::support::steady::{run, start_node};

/// The completions that bash offers for the last argument.
fn complete(arguments: &[&str]) -> String {
    let script = "eval \"$(\"$0\" completions bash)\" || exit 1
        COMP_WORDS=(\"$@\"); COMP_CWORD=$(($# - 1))
        _archipel archipel \"${COMP_WORDS[COMP_CWORD]}\" \"${COMP_WORDS[COMP_CWORD - 1]}\"
        echo \"${COMPREPLY[*]}\"";
    let mut bash = harness::command("bash");
    bash.args(["-c", script]).arg(program()).args(arguments);
    harness::run(bash.current_dir(env!("CARGO_MANIFEST_DIR"))).success().trim_end().to_owned()
}

#[test]
fn bash_completes_commands_options_and_values() {
    assert_eq!(complete(&["archipel", "que"]), "queue");
    assert_eq!(complete(&["archipel", "kv", "p"]), "put");
    assert_eq!(complete(&["archipel", "kv", "put", "--if-a"]), "--if-absent");
    assert_eq!(complete(&["archipel", "node", "--system", "k"]), "kv");

    assert_eq!(complete(&["archipel", "node", "--config", "Cargo"]), "Cargo.toml");
    assert_eq!(complete(&["archipel", "kv", "get", "Cargo"]), "", "no key is a file");
}

#[test]
fn bash_completes_the_members_of_the_cluster() {
    let (_node, port) = start_node("kv", &[]);
    let script = "eval \"$(\"$0\" completions bash)\" || exit 1
        COMP_WORDS=(\"$0\" member remove no); COMP_CWORD=3
        _archipel_or_members \"$0\" no remove; echo \"${COMPREPLY[*]}\"
        COMP_WORDS=(archipel member rem); COMP_CWORD=2
        _archipel_or_members archipel rem member; echo \"${COMPREPLY[*]}\"";
    let mut bash = harness::command("bash");
    bash.args(["-c", script]).arg(program()).env("ARCHIPEL_CLUSTER", port.to_string());
    // The completion waits for the cluster for one second only, and then offers no member.
    let offered = wait_for("the node responds in time", || {
        let start = Instant::now();
        let offered = harness::run(&mut bash).stdout;
        let has_timed_out = start.elapsed() >= Duration::from_secs(1) && offered == "\nremove\n";
        (!has_timed_out).then_some(offered)
    });
    assert_eq!(offered, "node1\nremove\n");
}

#[test]
fn other_shells_have_scripts_too() {
    for (shell, begins) in [("zsh", "#compdef archipel"), ("fish", "# Print an optspec")] {
        let output = run(&["completions", shell]);
        assert!(output.stdout.starts_with(begins), "{shell}: {output:?}");
    }
    assert_eq!(run(&["completions", "cmd"]).code, Some(2));
}

#[test]
fn the_manual_is_printed() {
    let page = run(&["man"]).stdout;
    assert!(page.contains(".TH archipel 1") && page.contains("archipel\\-queue(1)"), "{page}");
}

/// Runs the program with this standard output, and returns its exit code and standard error.
fn run_into(arguments: &[&str], stdout: impl Into<Stdio>) -> (Option<i32>, String) {
    let mut process =
        Process::start(archipel().args(arguments).stdout(stdout).stderr(Stdio::piped()));
    (process.wait().code(), io::read_to_string(process.take_stderr()).unwrap())
}

#[test]
fn a_closed_pipe_is_not_reported_as_an_error() {
    let (_node, port) = start_node("kv", &[]);
    let cluster = port.to_string();
    for arguments in COMMANDS {
        let arguments = with_cluster(arguments, &cluster);
        let (reader, writer) = io::pipe().unwrap();
        drop(reader);
        let (code, printed) = run_into(&arguments, writer);
        assert!(code == Some(0) && !printed.contains("panicked"), "{arguments:?}: {printed}");
    }
}

#[test]
#[cfg_attr(not(target_os = "linux"), ignore = "needs /dev/full")]
fn output_to_a_full_disk_is_reported_as_an_error() {
    let (_node, port) = start_node("kv", &[]);
    let cluster = port.to_string();
    for arguments in COMMANDS {
        let arguments = with_cluster(arguments, &cluster);
        let full = File::options().write(true).open("/dev/full").unwrap();
        let (code, printed) = run_into(&arguments, full);
        assert!(code == Some(74) && printed.contains("No space"), "{arguments:?}: {printed}");
    }
}

/// Runs its arguments in a terminal of 60 columns, and prints what appears there.
const IN_NARROW_TERMINAL: &str = "
import contextlib, os, pty, sys
pid, screen = pty.fork()
if pid == 0:
    os.system('stty cols 60 rows 20')
    os.execv(sys.argv[1], sys.argv[1:])
with contextlib.suppress(OSError):
    while data := os.read(screen, 4096):
        sys.stdout.buffer.write(data)
sys.exit(os.waitpid(pid, 0)[1] != 0)
";

#[test]
fn output_fits_a_narrow_terminal() {
    let (_node, port) = start_node("kv", &[]);
    let cluster = port.to_string();
    for arguments in COMMANDS {
        let mut terminal = harness::command("python3");
        terminal.args(["-c", IN_NARROW_TERMINAL]).arg(program());
        let output = harness::run(terminal.args(with_cluster(arguments, &cluster)));
        let printed = output.stdout;
        assert!(
            output.status.success() && !printed.contains("panicked"),
            "{arguments:?}: {printed}"
        );
        if arguments == ["status"] {
            let lines: Vec<&str> = printed.lines().collect();
            assert!(lines.iter().all(|line| line.trim_end().len() <= 60), "{printed}");
            assert!(lines[0].contains("address") && lines[0].contains("process"), "{printed}");
        }
    }
}

/// Commands of all kinds that print something.
const COMMANDS: [&[&str]; 9] = [
    &["openapi"],
    &["completions", "bash"],
    &["man"],
    &["kv", "put", "a", "1"],
    &["kv", "get", "a"],
    &["kv", "list"],
    &["status"],
    &["member", "list"],
    &["sim", "--seeds", "1"],
];

/// Adds the cluster's address to commands that need one.
fn with_cluster<'a>(args: &[&'a str], cluster: &'a str) -> Vec<&'a str> {
    let needs_cluster = ["kv", "status", "member"].contains(&args[0]);
    let mut args = args.to_vec();
    if needs_cluster {
        args.extend(["--cluster", cluster]);
    }
    args
}
