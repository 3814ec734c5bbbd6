//! The containers of learners: the course's container, and a lab under Compose. The commands come from the book's notes
//! for Windows, and are typed into PowerShell.

use std::{
    env, fs,
    os::unix::fs::symlink,
    path::{Path, PathBuf},
    process::Command,
};

use harness::{Folder, Process, TIMEOUT, command, run, run_within, sweep};

use super::{
    deployed_labs::{self, DEPLOYMENTS},
    engine::{Engine, run_program},
    examples, projects,
};
use crate::{conda, debian, foreign, python};

/// The book needs Compose 2, which Debian 12 lacks.
const TOOLS: [&str; 2] = ["docker-compose=2.40.1", "powershell=7.6.6"];
/// The base images, each with a script that builds a replacement from the folder of installed programs. A replacement
/// already contains the package that the chat project uses, so that pip and npm need no network. It omits the manuals,
/// because some storage drivers compare all files after each build step.
const BASE_IMAGES: [(&str, &str); 2] = [
    (
        "python:3.13-slim-trixie",
        "tar -c -C trixie --exclude='*.deb' --exclude=./usr/share/{doc,locale,man} . | \
         docker import --change 'ENV PIP_BREAK_SYSTEM_PACKAGES=1' - $0",
    ),
    (
        "node:24-trixie-slim",
        "printf '%s\\n' 'FROM python:3.13-slim-trixie' 'COPY node /usr/local/bin/' 'COPY npm /opt/npm' \
         'RUN chmod +x /opt/npm/bin/npm-cli.js && ln -s /opt/npm/bin/npm-cli.js /usr/local/bin/npm' \
         'COPY ws /app/node_modules/ws' 'ENV npm_config_offline=true' > node/Dockerfile && \
         tar -ch -C node Dockerfile -C bin node -C \"$(dirname \"$(realpath node/bin/node)\")/../lib/node_modules\" \
         npm -C \"$PWD/node-packages/usr/share/nodejs\" ws | docker build --tag $0 -",
    ),
];
const PYTHON_PACKAGES: &str = "--include=python3,python-is-python3,python3-pip,python3-websockets";

/// Installs Compose, PowerShell, and the programs for the replacement base images.
///
/// # Errors
/// If one cannot be installed.
pub(super) fn needs(root: &Path) -> Result<(), String> {
    conda::install(root, "course-containers", &TOOLS)?;
    foreign::install_environments(root, &["node"])?;
    crate::projects::unpack_node_modules(root)?;
    debian::install(&["curl", "debootstrap"])?;
    let system = python::folder(root, "trixie");
    python::create_once(&system, &["Debian 13 with Python, pip and websockets"], || {
        let _ = fs::remove_dir_all(&system);
        let mut debootstrap = Command::new("debootstrap");
        debootstrap.args(["--variant=minbase", PYTHON_PACKAGES, "trixie"]).arg(&system);
        crate::output_of(&mut debootstrap).map(drop)
    })
}

/// Tries the containers with a program for Linux.
///
/// # Errors
/// If a requirement is missing.
///
/// # Panics
/// If a command fails, or its output differs from the book.
pub(crate) fn check(root: &Path, program: &Path) -> Result<(), String> {
    Engine::find()?;
    needs(root)?;
    let _images = BaseImages::provide(root)?;
    let learner = Learner::new(root)?;
    learner.link("bin/archipel", program)?;
    learner.run(".", "archipel learn --compose linux");
    learner.run("linux", "docker compose build");
    let book = Process::watch(&mut learner.command("linux", "docker compose up"));
    let line = book.wait_for_line("The course is at http://127.0.0.1:7500/");
    let secret = line.rsplit("#token=").next().unwrap_or_default();
    let progress = format!(
        "curl.exe -sf -X POST -H 'Authorization: Bearer {secret}' 127.0.0.1:7500/learn/progress"
    );
    for language in ["python", "typescript"] {
        let inside = "docker compose exec -T book archipel lab";
        learner.run(
            "linux",
            &format!(
                "{inside} solution echo --{language} --write {language}; {inside} check {language}"
            ),
        );
    }
    assert_eq!(
        learner.run("linux", &progress).trim(),
        r#"{"solved":["echo"],"ticks":["echo"],"place":null}"#
    );
    println!("compose: the course's container serves the book, and checks labs in both languages");
    let page =
        |name: &str| learner.run(".", &format!("curl.exe -sf 127.0.0.1:7500/en/{name}.html"));
    let chapters = DEPLOYMENTS.chunk_by(|one, other| one[0] == other[0]);
    for &deployment in chapters.flat_map(|rows| sweep::sample(rows[0][0], rows)) {
        deployed_labs::follow(&learner, &page(&format!("{}/deploy", deployment[0])), deployment);
    }
    start_cluster(&learner, &page("distributed-systems/one-of-many"));
    projects::check(&learner);
    // The examples need nothing from archipel, so they are tested as a reader who has not installed it.
    examples::check(root, &Learner::new(root)?)
}

/// Tries only the numbered folders of `examples/`.
///
/// # Errors
/// If a requirement is missing.
///
/// # Panics
/// If an experiment ends differently than its README says.
pub(crate) fn check_examples(root: &Path) -> Result<(), String> {
    Engine::find()?;
    needs(root)?;
    let _images = BaseImages::provide(root)?;
    examples::check(root, &Learner::new(root)?)
}

/// Starts a lesson's cluster, reaches it from outside, and enters its container.
fn start_cluster(learner: &Learner, page: &str) {
    let [start, enter, ..] = &blocks(page, "powershell")[..] else { panic!("no note in {page}") };
    let mut cluster = Process::watch(&mut learner.command("linux", start));
    cluster.wait_for_line("All nodes are up");
    learner.run(".", "curl.exe -sf localhost:3003/status");
    let kill = "-c 'kill -9 $(cat pizzeria/node1.pid) && archipel queue stats'";
    learner.run("linux", &format!("{} {kill}", enter.trim()));
    // Compose waits until the container is removed. Otherwise its volume would still be in use, and would remain.
    run(&mut learner.command("linux", &format!("{} -c 'kill 1'", enter.trim())));
    assert!(cluster.wait().success(), "{}", cluster.output());
    println!("compose: `archipel up` runs in the course's container");
}

/// The texts of a page's code blocks of one kind.
pub(super) fn blocks(page: &str, kind: &str) -> Vec<String> {
    let text = |rest: &str| {
        let html = rest.split("</code>").next().unwrap_or_default();
        html.replace("&quot;", "\"").replace("&lt;", "<").replace("&gt;", ">").replace("&amp;", "&")
    };
    page.split(&format!("<code class=\"language-{kind}\">")).skip(1).map(text).collect()
}

/// A home folder with Compose. Its containers and volumes are removed when this is dropped.
pub(super) struct Learner {
    home: Folder,
    powershell: PathBuf,
}

impl Learner {
    fn new(root: &Path) -> Result<Self, String> {
        let tools = python::folder(root, "course-containers/bin");
        let learner = Self { home: Folder::new("course"), powershell: tools.join("pwsh") };
        learner.link("bin/curl.exe", Path::new("/usr/bin/curl"))?;
        learner.link(".docker/cli-plugins/docker-compose", &tools.join("docker-compose"))?;
        Ok(learner)
    }

    /// Installs a program as a link below the home folder.
    fn link(&self, link: &str, program: &Path) -> Result<(), String> {
        let link = self.home.join(link);
        fs::create_dir_all(link.with_file_name(""))
            .and_then(|()| symlink(program.canonicalize()?, link))
            .map_err(|error| format!("{}: {error}", program.display()))
    }

    pub(super) fn home(&self) -> &Path {
        self.home.path()
    }

    /// The Compose project name of a folder: the prefix of its containers, networks and volumes.
    pub(super) fn compose_project(folder: &str) -> String {
        format!("archipel-learner-{}-{folder}", std::process::id())
    }

    fn command(&self, folder: &str, script: &str) -> Command {
        let path =
            format!("{}:{}", self.home.join("bin").display(), env::var("PATH").unwrap_or_default());
        let mut powershell = command(&self.powershell);
        let strict =
            "$ErrorActionPreference = 'Stop'; $PSNativeCommandUseErrorActionPreference = $true";
        powershell.args(["-NoProfile", "-Command", &format!("{strict}\n{script}")]);
        powershell.env("HOME", self.home.path()).env("PATH", path).env("LC_ALL", "C.UTF-8");
        powershell.env("POWERSHELL_TELEMETRY_OPTOUT", "1").env("POWERSHELL_UPDATECHECK", "Off");
        powershell.env("DOTNET_SYSTEM_GLOBALIZATION_INVARIANT", "1");
        // BuildKit would ask the registry about the base images.
        powershell.env("DOCKER_BUILDKIT", "0");
        powershell.env("COMPOSE_PROJECT_NAME", Self::compose_project(folder));
        powershell.current_dir(self.home.join(folder));
        powershell
    }

    pub(super) fn run(&self, folder: &str, script: &str) -> String {
        // Without BuildKit, Compose would build the same steps for each service at once, unless they are in the cache.
        let start = "docker compose up --build";
        let script = script.replace(start, &format!("docker build --quiet .\n{start}"));
        run_within(10 * TIMEOUT, &mut self.command(folder, &script)).success()
    }
}

impl Drop for Learner {
    fn drop(&mut self) {
        let down = "docker compose --profile terminal down --volumes --remove-orphans --rmi all";
        let folders = folder_listing::read_dir(self.home.path()).into_iter().flatten().flatten();
        for folder in folders.filter(|entry| entry.path().join("compose.yaml").exists()) {
            run(&mut self.command(&folder.file_name().to_string_lossy(), down));
        }
    }
}

/// The base images that the engine lacked. Nothing is pulled: Debian 13 with Python or Node replaces them. The
/// replacements are removed when this value is dropped, so that nobody mistakes them for the real images.
struct BaseImages(Vec<&'static str>);

impl BaseImages {
    fn provide(root: &Path) -> Result<Self, String> {
        let mut images = Self(Vec::new());
        for (name, script) in BASE_IMAGES {
            if run_program("docker", ["image", "inspect", name]).is_err() {
                let mut bash = Command::new("bash");
                bash.args(["-o", "pipefail", "-c", script, name]).env("DOCKER_BUILDKIT", "0");
                crate::output_of(bash.current_dir(python::folder(root, "")))?;
                images.0.push(name);
            }
        }
        Ok(images)
    }
}

impl Drop for BaseImages {
    fn drop(&mut self) {
        for name in self.0.iter().rev() {
            let _ = run_program("docker", ["rmi", name]);
        }
    }
}
