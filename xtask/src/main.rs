//! `cargo xtask`: the project's development tasks. [`HELP`] lists them.

mod bom;
mod book;
mod ci;
mod compose;
mod conda;
mod cores;
mod cross;
mod debian;
mod earlier_build;
mod files;
mod foreign;
mod fuzz;
mod kubernetes;
mod lab_modules;
mod lab_times;
mod long;
mod next_version;
mod nextest;
mod once;
mod package;
mod packages;
mod picture;
mod play;
mod projects;
mod protocol;
mod python;
mod release;
mod repository_url;
mod runtimes;
mod rustup;
mod scripts;
mod simulate;
mod site;
mod soak;
mod succeed;
mod tidy;
mod upgrade;
mod versus;
mod windows;
mod workflows;
mod zoo;

use std::{
    env,
    path::{Path, PathBuf},
    process::{Command, ExitCode},
};

const HELP: &str = "\
Development tasks of this project.

  cargo xtask tidy             check the house rules
  cargo xtask tidy --stats     lengths of files and functions, and assertions, for each crate
  cargo xtask ci               the quick level of checks, before a merge: lints, `cargo test`, and samples of the long
                               tests; `-- COMMAND` replaces `cargo test`
  cargo xtask ci --full        the full level, before a release: all long tests, the released program, its packages
                               and images; it skips steps that have passed on the same sources
  cargo xtask ci --full --shard NAME
                               one part of the full level, as a machine of GitHub runs it
  cargo xtask ci --list        the steps of both levels
  cargo xtask ci --only STEP [TEST...]
                               one step, or some of its tests; `--only real,pages` runs several steps side by side
  cargo xtask ci --install STEP,STEP
                               only install the third-party programs that these steps need
  cargo xtask soak             a hundred kills, clients that stay connected for ten minutes, tests that measure time, an
                               upgrade, the exhaustive sweeps, all known bugs, then the fuzzer and new seeds, whose
                               failures are recorded in simulator/regressions/:
                               --hours N, --minutes N, --kills N, --no-trials, --no-zoo
  cargo xtask soak --upgrade   upgrade clusters from b6905e9 to this version, node by node, under load;
                               ARCHIPEL_OLD names an earlier program that is already built
  cargo xtask fuzz             run a fuzzer on the decoders in docs/fuzzing.md: [TARGET] [--minutes N], or TARGET FILE
                               to reproduce a failure
  cargo xtask zoo              add known bugs, which the simulator must find: [NAME...] [--seeds N]
                               [--first N] [--jobs N] [--json]
  cargo xtask zoo --carry COMMIT [NAMES]
                               update the patches with these bugs after the code has changed since COMMIT; NAMES is
                               a file with a line for each renamed name: the old one, a tab, the new one
  cargo xtask foreign          compare ours with etcd, beanstalkd and Redis, and test third-party clients and peers,
                               which are installed first: --against etcd, --members N, --seeds N, --quick
  cargo xtask package          write wheels, npm packages, archives and .deb files to target/packages: --target all or
                               a triple, --profile NAME, --url URL where they will be, --test; or name built programs
  cargo xtask check-tag TAG    fail unless a tag, such as v1.2.3, names the version in Cargo.toml
  cargo xtask repository URL   set the address of the repository on GitHub, and write the links to the site and the
                               downloads
  cargo xtask windows          build the program for Windows, and test the course under Wine: [--program FILE]
                               [TEST...], such as Labs or Solutions.test_echo_python
  cargo xtask bom              write the bill of materials of the released program, as a CycloneDX document
  cargo xtask protocol         generate the Rust types of etcd's messages from the proto files
  cargo xtask compose          build the images, start the compose files and run the course's exercises, which needs
                               a Docker engine: --build-in-docker; --course PROGRAM tries only those for learners
  cargo xtask versus           all systems beside their peers, with ratios of requests per second, of the 99th
                               percentile and of CPU time: --only kv,mixes, --rounds N, --earlier COMMIT; see --help
  cargo xtask versus etcd      benchmark ours, etcd and a server that does almost nothing, in turns, on this
                               machine: --rounds N, --seconds N, --json, --plot FILE; see --help
  cargo xtask versus queue     benchmark our work queue, beanstalkd, Redis and NATS, in turns: --rounds N,
                               --seconds N, --backlog N, --json; see --help
  cargo xtask versus redis     benchmark our replicated store, Redis and Valkey with redis-benchmark: --rounds N,
                               --clients A,B, --tests A,B, --pipelined, --mixes, --json; see --help
  cargo xtask versus chat      benchmark our chat, ngircd and Redis' publish/subscribe, in turns: --people N,
                               --room N, --json; see --help
  cargo xtask versus growth    time and memory with ten times the keys, members, connections, watchers and rooms:
                               --only A,B, --divide N, --json; see --help
  cargo xtask lab-times        how long `archipel lab check` takes in each lab and language: [LAB...], --rounds N,
                               --program FILE, --python, --typescript, --go
  cargo xtask play             build the cluster of `archipel play` and the labs for browsers; programs that are built
                               afterwards include them
  cargo xtask site [FOLDER]    build the whole course for any web server, by default in target/site
  cargo xtask book             build the course with mdBook, and check its links
  cargo xtask picture          convert a page that a browser test has recorded to an animated SVG";

fn main() -> ExitCode {
    let arguments: Vec<String> = env::args().skip(1).collect();
    let args: Vec<&str> = arguments.iter().map(String::as_str).collect();
    let root = workspace_root();
    let result = match args.as_slice() {
        ["tidy"] => tidy::check(&root),
        ["tidy", "--stats"] => tidy::print_statistics(&root),
        ["ci", rest @ ..] => ci::run(&root, rest),
        ["soak", rest @ ..] => soak::plan(rest).and_then(|plan| soak::run(&root, plan)),
        ["fuzz", rest @ ..] => fuzz::plan(rest).and_then(|plan| fuzz::run(&root, &plan)),
        ["zoo", "--carry", commit] => zoo::carry(&root, commit, None),
        ["zoo", "--carry", commit, names] => zoo::carry(&root, commit, Some(names)),
        ["zoo", rest @ ..] => zoo::plan(rest).and_then(|plan| zoo::run(&root, &plan)),
        ["foreign", rest @ ..] => foreign::plan(rest).and_then(|plan| foreign::run(&root, &plan)),
        ["package", rest @ ..] => package::run(&root, rest),
        ["windows", rest @ ..] => windows::run(&root, rest),
        ["check-tag", tag] => package::check_tag(tag),
        ["repository", url] => repository_url::set(&root, url),
        ["bom"] => bom::run(&root),
        ["protocol"] => protocol::write(&root),
        ["compose", "--course", program] => compose::course::check(&root, Path::new(program)),
        ["compose", rest @ ..] => compose::plan(rest).and_then(|built| compose::run(&root, built)),
        ["versus", "etcd", rest @ ..] => versus::etcd(&root, rest),
        ["versus", "queue", rest @ ..] => versus::queue(&root, rest),
        ["versus", "redis", rest @ ..] => versus::redis(&root, rest),
        ["versus", "chat", rest @ ..] => versus::chat(&root, rest),
        ["versus", "growth", rest @ ..] => versus::growth(&root, rest),
        ["versus", rest @ ..] => versus::all(&root, rest),
        ["lab-times", rest @ ..] => lab_times::run(&root, rest),
        ["play"] => play::build(&root),
        ["site"] => site::build(&root, None),
        ["site", folder] if !folder.starts_with('-') => site::build(&root, Some(folder)),
        ["book"] => book::run(&root),
        ["picture"] => std::io::read_to_string(std::io::stdin())
            .map(|screen| print!("{}", picture::draw(&screen)))
            .map_err(|error| format!("standard input could not be read: {error}")),
        [] | ["help" | "--help" | "-h"] => {
            println!("{HELP}");
            Ok(())
        }
        _ => Err(format!("`{}` is not a command.\n\n{HELP}", args.join(" "))),
    };
    match result {
        Ok(()) => ExitCode::SUCCESS,
        Err(message) => {
            eprintln!("{message}");
            ExitCode::FAILURE
        }
    }
}

/// The root folder of the workspace, which contains the folder of this crate.
fn workspace_root() -> PathBuf {
    let manifest_folder = env::var_os("CARGO_MANIFEST_DIR")
        .map_or_else(|| PathBuf::from(env!("CARGO_MANIFEST_DIR")), PathBuf::from);
    manifest_folder.parent().expect("the crate's folder stands in the workspace's").to_path_buf()
}

/// Cargo's target folder.
fn target_folder(root: &Path) -> PathBuf {
    env::var_os("CARGO_TARGET_DIR")
        .map_or_else(|| root.join("target"), |folder| root.join(PathBuf::from(folder)))
}

/// Runs a command that must succeed, and returns its standard output.
fn output_of(command: &mut Command) -> Result<String, String> {
    let text = format!("{command:?}");
    let output = command.output().map_err(|error| format!("{text} did not start: {error}"))?;
    if output.status.success() {
        return Ok(String::from_utf8_lossy(&output.stdout).into_owned());
    }
    let reason = String::from_utf8_lossy(&output.stderr);
    Err(format!("{text} ended with {}\n{reason}", output.status))
}

/// The Cargo that runs this program.
fn cargo() -> Command {
    let mut cargo = Command::new(env::var_os("CARGO").unwrap_or_else(|| "cargo".into()));
    without_package_variables(&mut cargo);
    cargo
}

/// Removes the variables that Cargo sets for this package. With them, some dependencies and everything that uses them
/// would be rebuilt each time.
fn without_package_variables(command: &mut Command) {
    let is_of_package =
        |name: &str| name.starts_with("CARGO_PKG_") || name.starts_with("CARGO_MANIFEST_");
    for (name, _) in env::vars_os().filter(|(name, _)| is_of_package(&name.to_string_lossy())) {
        command.env_remove(name);
    }
}
