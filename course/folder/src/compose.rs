//! Writes the files with which Docker Compose runs a cluster of a program.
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
    fs::File,
    io,
    path::{Path, PathBuf},
};

use runner::{OWN_FOLDER, Toolchain};
use serde_json::json;
use tester::language::Language;

use crate::{CourseError, CourseResult, LearnerFolder, staging::Staging};

/// The packages for macOS and Windows install the program for Linux under this name, beside their own.
const LINUX_PROGRAM: &str = "archipel-linux";
/// What does not belong into the image: history, secrets, and the disks of nodes that ran without containers.
const IGNORED: &str = ".git\n.env\n.venv\n**/__pycache__\narchipel-lab\n";

/// The containers that run a program.
#[derive(Clone, Copy, Debug)]
pub struct Cluster<'a> {
    /// The number of nodes.
    pub node_count: u16,
    /// The port of the first node on this machine. The others get the next ones.
    pub port: u16,
    /// An image that has the interpreter, in place of the usual one.
    pub base_image: Option<&'a str>,
    /// An image from which archipel is copied, in place of this installation.
    pub archipel_image: Option<&'a str>,
    /// The arguments of the program.
    pub arguments: &'a [String],
}

impl LearnerFolder {
    /// Writes the files for a cluster of the program, and returns their paths.
    ///
    /// # Errors
    /// If the program cannot run in a container, or one of the files exists or cannot be written.
    pub fn write_compose_files(&self, cluster: Cluster<'_>) -> CourseResult<Vec<PathBuf>> {
        let texts = [dockerfile(self, cluster)?, compose_file(cluster)];
        let program = cluster.archipel_image.is_none().then(require_linux_program).transpose()?;
        write_new(self, texts, program.as_deref())
    }

    /// The same for the course's container.
    ///
    /// # Errors
    /// If there is no archipel for Linux, or one of the files exists or cannot be written.
    pub fn write_course_container(&self) -> CourseResult<Vec<PathBuf>> {
        let texts = [course_dockerfile(), include_str!("course-compose.yaml").to_owned()];
        write_new(self, texts, Some(&require_linux_program()?))
    }
}

/// The stages of the learners' image, with the copied program in place of one that is built from the sources.
fn course_dockerfile() -> String {
    let stages = include_str!("../../../deploy/Dockerfile").split("\n\n");
    let stages: Vec<&str> = stages.filter(|stage| stage.contains(" AS learn")).collect();
    stages.join("\n\n").replace("--from=build /archipel", &format!("{OWN_FOLDER}/archipel")) + "\n"
}

/// The program for containers: the one that a package has installed beside this one, or on Linux this one.
#[must_use]
pub fn linux_program() -> Option<PathBuf> {
    let running = env::current_exe().ok()?;
    // uv, pipx and npm put a link or a copy on the path.
    let places = [dunce::canonicalize(&running).ok(), Some(running.clone())];
    let mut installed = places.into_iter().flatten().map(|path| path.with_file_name(LINUX_PROGRAM));
    installed.find(|path| path.is_file()).or_else(|| cfg!(target_os = "linux").then_some(running))
}

fn require_linux_program() -> CourseResult<PathBuf> {
    linux_program().ok_or_else(|| {
        CourseError::from(format!(
            "Containers need archipel for Linux, and there is no file {LINUX_PROGRAM} beside this program. Install a \
             wheel or an npm package, which has both: see `archipel docs install`."
        ))
    })
}

/// Writes a Dockerfile, a Compose file and a copy of the program. The debugger shares the folder of that copy.
fn write_new(
    folder: &LearnerFolder,
    texts: [String; 2],
    program: Option<&Path>,
) -> CourseResult<Vec<PathBuf>> {
    let exists = |name: &str| folder.file(name).symlink_metadata().is_ok();
    // Compose would take one of these and ignore the others.
    let taken =
        ["Dockerfile", "compose.yaml", "compose.yml", "docker-compose.yaml", "docker-compose.yml"];
    let existing: Vec<_> = taken.into_iter().filter(|name| exists(name)).collect();
    if !existing.is_empty() {
        return Err(CourseError::from(format!(
            "Nothing was written, because the folder has {} already. Move or remove that first.",
            existing.join(", ")
        )));
    }
    let mut files: Vec<_> = taken.into_iter().zip(texts).collect();
    files.extend((!exists(".dockerignore")).then(|| (".dockerignore", IGNORED.to_owned())));
    write(folder, &files, program).map_err(|error| {
        let folder = folder.path().display();
        CourseError::io(&error, format!("The files cannot be written to {folder}: {error}."))
    })?;
    Ok(files
        .iter()
        .map(|(name, _)| *name)
        .chain(program.map(|_| OWN_FOLDER))
        .map(|name| folder.file(name))
        .collect())
}

fn write(
    folder: &LearnerFolder,
    files: &[(&str, String)],
    program: Option<&Path>,
) -> io::Result<()> {
    let mut staging = Staging::default();
    if let Some(program) = program {
        let [copy, ignored] =
            ["archipel", ".gitignore"].map(|name| folder.file(OWN_FOLDER).join(name));
        staging.add(&copy, File::open(program)?, program)?;
        staging.add(&ignored, &b"*\n"[..], &ignored)?;
    }
    for (name, text) in files {
        let path = folder.file(name);
        staging.add(&path, text.as_bytes(), &path)?;
    }
    staging.commit()
}

/// The toolchain of a program, and the name of its file.
fn inspect(file: &Path) -> Result<(&'static Toolchain, &str), String> {
    let refuse = |problem: &str| format!("{} {problem}", file.display());
    let name = file.file_name().and_then(|name| name.to_str());
    let name = name.ok_or_else(|| refuse("has a name that is not UTF-8. Rename it."))?;
    if file.is_symlink() {
        return Err(refuse(
            "is a symbolic link, which Docker would not follow. Name the file itself.",
        ));
    }
    let toolchain = Toolchain::of_file(file).ok_or_else(|| {
        refuse(
            "is not Python, JavaScript or TypeScript. For another language, write a Dockerfile that runs `archipel \
             lab serve`.",
        )
    })?;
    Ok((toolchain, name))
}

fn dockerfile(folder: &LearnerFolder, options: Cluster<'_>) -> CourseResult<String> {
    let main = folder.main(Language::English)?;
    let (toolchain, name) = inspect(&main)?;
    let base = options.base_image.unwrap_or(toolchain.image);
    let mut command = vec![toolchain.command.to_owned(), format!("/app/{name}")];
    command.extend(options.arguments.iter().cloned());
    // Docker takes the words of a JSON array as they are, without a shell.
    let command = json!(command);
    let archipel = match options.archipel_image {
        Some(image) => format!("--from={image} /usr/local/bin/archipel"),
        None => format!("{OWN_FOLDER}/archipel"),
    };
    let packages = toolchain.image_packages.filter(|(list, _)| folder.file(list).is_file());
    let packages = packages.map_or("", |(_, lines)| lines);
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

fn compose_file(options: Cluster<'_>) -> String {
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
