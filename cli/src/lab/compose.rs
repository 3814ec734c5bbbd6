//! `archipel lab compose`: writes the files with which Docker Compose runs a cluster of a program.

use std::path::{Path, PathBuf};

use clap::{Args, value_parser};
use command::{
    exit::{CommandResult, Exit},
    table::escape_line,
};
use folder::{CourseResult, LearnerFolder, compose::Cluster};
use labs::System;
use node_tester::{language::Language, translate};

use super::{course::LanguageOption, terminal::command_error};

/// Write a Dockerfile and a Compose file that run a cluster of a program.
///
/// The files are written into the program's folder, and the whole folder is copied into the image. Each node runs
/// `archipel lab serve`, and has a volume and a port on this machine.
#[derive(Args, Debug)]
#[command(after_help = "\
Examples:
  archipel lab compose raft.py
  archipel lab compose durable-queue --system
  docker compose up --build --detach --wait")]
pub(crate) struct ComposeOptions {
    /// The program: a Python, JavaScript, TypeScript or Go file, or the folder of a lab.
    #[arg(value_name = "FILE", default_value = ".")]
    file: PathBuf,

    /// In the folder of a lab: run the same processes as `archipel lab up`, with its workers or its bank.
    #[arg(long, conflicts_with_all = ["node_count", "workers"])]
    system: bool,

    /// The number of nodes. Default: 3, or 1 with workers.
    #[arg(long, alias = "nodes", value_name = "COUNT", value_parser = value_parser!(u16).range(1..=100))]
    node_count: Option<u16>,

    /// For a queue: add a producer, and this many workers that take its tasks from n0.
    #[arg(long, value_name = "COUNT", default_value_t = 0, value_parser = value_parser!(u16).range(0..=100))]
    workers: u16,

    /// The port of the first node on this machine. The other nodes use the following ports.
    #[arg(long, value_name = "PORT", default_value_t = 3001, value_parser = value_parser!(u16).range(1..=65_000))]
    port: u16,

    /// The image that provides `python3`, `node` or `go`. Default: python:3.13-slim-trixie, node:24-trixie-slim or
    /// golang:1.26-trixie.
    #[arg(long, value_name = "IMAGE", value_parser = image_name)]
    base_image: Option<String>,

    /// Copy archipel from this image, instead of from this installation.
    #[arg(long, value_name = "IMAGE", value_parser = image_name)]
    archipel_image: Option<String>,

    #[command(flatten)]
    language: LanguageOption,

    /// Arguments for the program.
    #[arg(value_name = "ARGUMENT", last = true)]
    arguments: Vec<String>,
}

fn image_name(text: &str) -> Result<String, String> {
    let is_plain =
        text.bytes().all(|byte| byte.is_ascii_alphanumeric() || b"-_./:@".contains(&byte));
    if is_plain && text.starts_with(|first: char| first.is_ascii_alphanumeric()) {
        Ok(text.to_owned())
    } else {
        Err("this is not a valid image name; write a name such as python:3.13-slim".to_owned())
    }
}

/// Writes the files, unless one of them exists.
pub(crate) fn run(options: &ComposeOptions) -> CommandResult {
    let folder = LearnerFolder::at(&options.file);
    let language = options.language.get();
    let port = options.port;
    folder.refuse_project(language).map_err(command_error)?;
    let written = folder.write_compose_files(Cluster {
        system: &System { port, ..choose_system(options, &folder)? },
        language,
        base_image: options.base_image.as_deref(),
        archipel_image: options.archipel_image.as_deref(),
        arguments: &options.arguments,
    });
    print_paths(written, language)?;
    let next_step = translate!(
        language,
        "Run `docker compose up --build --detach --wait` in that folder. Then open \
         n0 at http://localhost:{port}.",
        "Lancez `docker compose up --build --detach --wait` dans ce dossier. Ouvrez \
         ensuite la page de n0 : http://localhost:{port}"
    );
    println!("{next_step}");
    Ok(Exit::Success)
}

/// The system in the lab's manifest, or the one that the options describe.
fn choose_system(options: &ComposeOptions, folder: &LearnerFolder) -> CommandResult<System> {
    if options.system {
        return Ok(folder.lab(None, options.language.get()).map_err(command_error)?.system.clone());
    }
    let worker_count = options.workers;
    let node_count = options.node_count.unwrap_or(if worker_count > 0 { 1 } else { 3 });
    Ok(System { nodes: System::numbered_nodes(node_count), worker_count, ..System::default() })
}

/// Writes the files of the course's container, unless one of them exists.
pub(crate) fn write_course_container(folder: &Path) -> CommandResult {
    print_paths(LearnerFolder::new(folder).write_course_container(), Language::English)?;
    println!(
        "In that folder, `docker compose run --rm --service-ports course` opens a terminal, and `docker compose up` \
         serves the book."
    );
    Ok(Exit::Success)
}

fn print_paths(written: CourseResult<Vec<PathBuf>>, language: Language) -> CommandResult<()> {
    for path in written.map_err(command_error)? {
        let verb = language.choose(["Wrote", "Écrit :"]);
        println!("{verb} {}", escape_line(&path.to_string_lossy()));
    }
    Ok(())
}
