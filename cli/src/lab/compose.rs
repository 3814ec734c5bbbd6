//! `archipel lab compose`: writes the files with which Docker Compose runs a cluster of a program.
//!
//! ```text
//!   raft.py              the program; its whole folder goes into the image
//!   Dockerfile           an image of Python or Node.js, the folder, and the command
//!   compose.yaml         the nodes, each with a volume and a port on loopback
//!   .dockerignore        unless there is one
//!   .archipel/archipel   a copy of archipel for Linux, so that the build needs no registry for it
//! ```
//!
//! `archipel learn --compose` writes the same kinds of files for the course's container.

use std::{
    env,
    fs::{self, File},
    io::{self, Write},
    path::{Path, PathBuf},
};

use clap::{Args, value_parser};
use command::{
    exit::{CommandError, CommandResult, Exit},
    table::escape_line,
};
use serde_json::json;

/// The folder for the copy of archipel.
const OWN_FOLDER: &str = ".archipel";
/// The packages for macOS and Windows install the program for Linux under this name, beside their own.
const LINUX_PROGRAM: &str = "archipel-linux";
/// What does not belong into the image: history, secrets, and the disks of nodes that ran without containers.
const IGNORED: &str = ".git\n.env\n.venv\n**/__pycache__\narchipel-lab\n";

/// Write a Dockerfile and a Compose file that run a cluster of a program.
///
/// The files are written into the program's folder, all of which goes into the image. Each node runs `archipel lab
/// serve`, and has a volume and a port on this machine.
#[derive(Args, Debug)]
#[command(after_help = "\
Examples:
  archipel lab compose raft.py
  docker compose up --build --detach --wait")]
pub(crate) struct ComposeOptions {
    /// The program: a file of Python, JavaScript or TypeScript.
    #[arg(value_name = "FILE")]
    file: PathBuf,

    /// The number of nodes.
    #[arg(long, alias = "nodes", value_name = "COUNT", default_value_t = 3,
        value_parser = value_parser!(u16).range(1..=100))]
    node_count: u16,

    /// The port of the first node on this machine. The others get the next ones.
    #[arg(long, value_name = "PORT", default_value_t = 3001, value_parser = value_parser!(u16).range(1..=65_000))]
    port: u16,

    /// The image that has `python3` or `node`. Default: python:3.13-slim-trixie or node:24-trixie-slim.
    #[arg(long, value_name = "IMAGE", value_parser = image_name)]
    base_image: Option<String>,

    /// Copy archipel from this image, instead of from this installation.
    #[arg(long, value_name = "IMAGE", value_parser = image_name)]
    archipel_image: Option<String>,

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
        Err("an image has a name such as python:3.13-slim".to_owned())
    }
}

/// Writes the files, unless one of them exists.
pub(crate) fn run(options: &ComposeOptions) -> CommandResult {
    let folder = options.file.parent().unwrap_or_else(|| Path::new(""));
    let files =
        vec![("Dockerfile", dockerfile(options, folder)?), ("compose.yaml", compose_file(options))];
    let program = options.archipel_image.is_none().then(require_linux_program).transpose()?;
    write_new(folder, files, program.as_deref())?;
    println!(
        "Run `docker compose up --build --detach --wait` in that folder. Then open n0 at http://localhost:{}.",
        options.port
    );
    Ok(Exit::Success)
}

/// Writes the files of the course's container, unless one of them exists.
pub(crate) fn write_course_container(folder: &Path) -> CommandResult {
    let compose_file = include_str!("course-compose.yaml").to_owned();
    let files = vec![("Dockerfile", course_dockerfile()), ("compose.yaml", compose_file)];
    write_new(folder, files, Some(&require_linux_program()?))?;
    println!(
        "In that folder, `docker compose run --rm --service-ports course` opens a terminal, and `docker compose up` \
         serves the book."
    );
    Ok(Exit::Success)
}

/// The stages of the learners' image, with the copied program in place of one that is built from the sources.
fn course_dockerfile() -> String {
    let stages = include_str!("../../../deploy/Dockerfile").split("\n\n");
    let stages: Vec<&str> = stages.filter(|stage| stage.contains(" AS learn")).collect();
    stages.join("\n\n").replace("--from=build /archipel", &format!("{OWN_FOLDER}/archipel")) + "\n"
}

/// The program for containers: the one that a package has installed beside this one, or on Linux this one.
pub(super) fn linux_program() -> Option<PathBuf> {
    let running = env::current_exe().ok()?;
    // uv, pipx and npm put a link or a copy on the path.
    let places = [dunce::canonicalize(&running).ok(), Some(running.clone())];
    let mut installed = places.into_iter().flatten().map(|path| path.with_file_name(LINUX_PROGRAM));
    installed.find(|path| path.is_file()).or_else(|| cfg!(target_os = "linux").then_some(running))
}

fn require_linux_program() -> CommandResult<PathBuf> {
    linux_program().ok_or_else(|| {
        CommandError::usage(format!(
            "Containers need archipel for Linux, and there is no file {LINUX_PROGRAM} beside this program. Install a \
             wheel or an npm package, which has both: see `archipel docs install`."
        ))
    })
}

/// Writes the files and a copy of the program, and names them.
fn write_new(
    folder: &Path,
    mut files: Vec<(&str, String)>,
    program: Option<&Path>,
) -> CommandResult<()> {
    let exists = |name: &str| folder.join(name).symlink_metadata().is_ok();
    // Compose would take one of these and ignore the others.
    let taken =
        ["Dockerfile", "compose.yaml", "compose.yml", "docker-compose.yaml", "docker-compose.yml"];
    let own_folder = program.map(|_| OWN_FOLDER);
    let existing: Vec<_> =
        taken.into_iter().chain(own_folder).filter(|name| exists(name)).collect();
    if !existing.is_empty() {
        return Err(CommandError::usage(format!(
            "Nothing was written, because the folder has {} already. Move or remove that first.",
            existing.join(", ")
        )));
    }
    if !exists(".dockerignore") {
        files.push((".dockerignore", IGNORED.to_owned()));
    }
    write(folder, &files, program).map_err(|error| {
        let folder = Path::new(".").join(folder);
        let message = format!("The files cannot be written to {}: {error}.", folder.display());
        CommandError::from_io_error(&error, message)
    })?;
    for name in files.iter().map(|(name, _)| *name).chain(own_folder) {
        println!("Wrote {}", escape_line(&folder.join(name).to_string_lossy()));
    }
    Ok(())
}

fn write(folder: &Path, files: &[(&str, String)], program: Option<&Path>) -> io::Result<()> {
    if let Some(program) = program {
        let own_folder = folder.join(OWN_FOLDER);
        fs::create_dir_all(&own_folder)?;
        fs::write(own_folder.join(".gitignore"), "*\n")?;
        fs::copy(program, own_folder.join("archipel"))?;
    }
    files.iter().try_for_each(|(name, text)| {
        File::create_new(folder.join(name))?.write_all(text.as_bytes())
    })
}

/// The interpreter of a file, the default image that has it, and the file's name.
fn language(file: &Path) -> CommandResult<(&'static str, &'static str, &str)> {
    let refuse = |problem: &str| Err(CommandError::usage(format!("{} {problem}", file.display())));
    let Some(name) = file.file_name().and_then(|name| name.to_str()).filter(|_| file.is_file())
    else {
        return refuse(
            "is not a file, or its name is not UTF-8. Name the program, such as raft.py.",
        );
    };
    if file.is_symlink() {
        return refuse("is a symbolic link, which Docker would not follow. Name the file itself.");
    }
    match name.rsplit_once('.').map(|(_, extension)| extension) {
        Some("py") => Ok(("python3", "python:3.13-slim-trixie", name)),
        Some("js" | "mjs" | "cjs" | "ts" | "mts" | "cts") => {
            Ok(("node", "node:24-trixie-slim", name))
        }
        _ => refuse(
            "is not Python, JavaScript or TypeScript. For another language, write a Dockerfile that runs `archipel \
             lab serve`.",
        ),
    }
}

fn dockerfile(options: &ComposeOptions, folder: &Path) -> CommandResult<String> {
    let (interpreter, default_image, name) = language(&options.file)?;
    let base = options.base_image.as_deref().unwrap_or(default_image);
    let mut command = vec![interpreter.to_owned(), format!("/app/{name}")];
    command.extend(options.arguments.iter().cloned());
    // Docker takes the words of a JSON array as they are, without a shell.
    let command = json!(command);
    let archipel = match &options.archipel_image {
        Some(image) => format!("--from={image} /usr/local/bin/archipel"),
        None => format!("{OWN_FOLDER}/archipel"),
    };
    let packages = if interpreter == "python3" && folder.join("requirements.txt").is_file() {
        "COPY requirements.txt /app/\nRUN python3 -m pip install --no-cache-dir -r /app/requirements.txt\n"
    } else {
        ""
    };
    Ok(format!(
        r#"# One node of the cluster in compose.yaml.

FROM {base}
COPY {archipel} /usr/local/bin/archipel
# If archipel does not run here, it was built for a newer C library than the image has. Use a newer image, or the static
# program: see `archipel docs lab-serve`. A new volume takes its owner from /data.
RUN chmod 755 /usr/local/bin/archipel && archipel --version && mkdir /data && chown 65532:65532 /data
{packages}COPY --chown=65532:65532 . /app
USER 65532:65532
WORKDIR /app
EXPOSE 3000 4000
VOLUME /data
# A node is ready when its program has answered `init`.
HEALTHCHECK --interval=2s --timeout=4s --start-period=30s --retries=2 \
    CMD ["archipel", "status", "--ready", "--cluster", "127.0.0.1:3000"]
ENTRYPOINT ["archipel", "lab", "serve", "--dir", "/data/node", "--listen", "0.0.0.0", "--port", "3000", "--"]
CMD {command}
"#
    ))
}

fn compose_file(options: &ComposeOptions) -> String {
    let nodes = || 0..options.node_count;
    let peers = nodes().map(|node| format!("n{node}:3000")).collect::<Vec<_>>().join(",");
    let service = |node| {
        format!(
            r#"  n{node}:
    <<: *node
    environment: {{ <<: *peers, ARCHIPEL_NAME: n{node} }}
    ports: ["127.0.0.1:{}:3000"]
    volumes: ["n{node}:/data"]

"#,
            options.port + node
        )
    };
    let services: String = nodes().map(service).collect();
    let volumes: String = nodes().map(|node| format!("  n{node}:\n")).collect();
    format!(
        r#"# A cluster of the program in this folder. Each node has a volume, and a port that only this machine reaches.
#
#   docker compose up --build --detach --wait
#
# The older docker-compose has no option --wait: leave it out.

x-node: &node
  build: .
  restart: unless-stopped

x-peers: &peers
  # Every client that reaches the ports may send any request to the program.
  ARCHIPEL_TRUST_NETWORK: "true"
  ARCHIPEL_PEERS: {peers}

services:
{services}volumes:
{volumes}"#
    )
}
