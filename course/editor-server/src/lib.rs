//! [`Machine`]: lets the book's page edit the labs' folders, and run programs with this machine's Python or Node.
//! `course/book/editor/machine.js` is the other side. Each request is a `POST` of JSON to `/learn/ACTION`.
//!
//! | action | fields | response |
//! |---|---|---|
//! | `progress` | | the labs, projects and stages that are `solved` |
//! | `solved` | `lab`, whose check has passed in the page | |
//! | `read` | `lab`, `language`, `lang`, and perhaps `short` | the program's `text`, `version` and `place` |
//! | `modules` | the same | the text of each other file, by its path |
//! | `write` | the same, `text`, the `version` that it replaces, and perhaps `modules` | what is stored afterwards |
//! | `start` | a new `id`, and a `request` | the first line that a new [`worker`] writes |
//! | `continue` | `id`, and perhaps a `request` | its next line, or `{hasEnded}` |
//! | `stop` | `id` | |
//! | `up` | those of `read` | the `address` of the page of `archipel lab up`, or its `error` |
//!
//! Whoever can send these runs code with the user's rights. So each needs the secret of this start, in a header that no
//! link or form can set. The server has checked `Host` and `Origin` before.

mod folders;
mod modules;
mod system;
pub mod worker;

use std::{
    env,
    ffi::OsString,
    io,
    path::PathBuf,
    process::Stdio,
    sync::{Arc, Mutex, MutexGuard, PoisonError},
};

use checking::ProgressFile;
use folder::definition::progress_key;
use labs::{Lab, PageLab, labs};
use serde_json::{Value, json};
use tokio::{
    io::{AsyncBufReadExt, AsyncWriteExt, BufReader},
    process::{Child, ChildStdin, ChildStdout, Command},
};

use self::{folders::Folders, system::SystemProcess};

/// The most workers. Another one ends the oldest.
const WORKERS_MAX: usize = 8;

/// The folders and processes of one `archipel learn`.
#[derive(Debug)]
pub struct Machine {
    secret: String,
    folders: Folders,
    progress: ProgressFile,
    /// This program. It is looked up early, because an upgrade may replace its file.
    program: OsString,
    workers: Mutex<Vec<Worker>>,
    system: tokio::sync::Mutex<SystemProcess>,
}

/// A process that runs [`worker::run`]. It is killed when this is dropped, and its programs end with it.
#[derive(Debug)]
struct Worker {
    id: String,
    _process: Child,
    pipes: Pipes,
}

type Pipes = Arc<tokio::sync::Mutex<(ChildStdin, BufReader<ChildStdout>)>>;

impl Machine {
    /// The labs' folders are in `folder`, or beside it if it is one itself. `adapt` rewrites the commands in their
    /// READMEs. Nobody must be able to guess the `secret`.
    #[must_use]
    pub fn new(
        folder: PathBuf,
        adapt: fn(&str) -> String,
        progress: ProgressFile,
        secret: String,
    ) -> Self {
        let program =
            env::current_exe().map_or_else(|_| "archipel".into(), PathBuf::into_os_string);
        let folders = Folders::new(folder, adapt);
        Self {
            secret,
            folders,
            progress,
            program,
            workers: Mutex::default(),
            system: SystemProcess::default().into(),
        }
    }

    /// The folder that has the labs' folders.
    pub fn folder(&self) -> &std::path::Path {
        &self.folders.root
    }

    /// True if an `Authorization` header has the secret. The time does not depend on where they differ.
    pub fn admits(&self, authorization: &[u8]) -> bool {
        let expected = format!("Bearer {}", self.secret);
        let difference =
            expected.bytes().zip(authorization).fold(0, |all, (one, other)| all | (one ^ other));
        expected.len() == authorization.len() && difference == 0
    }

    /// Carries out an action, and returns its response in JSON.
    ///
    /// # Errors
    /// A sentence about what is wrong.
    pub async fn respond(&self, action: &str, fields: &Value) -> Result<String, String> {
        let text =
            |name: &str| fields[name].as_str().ok_or_else(|| format!("`{name}` must be a string"));
        let response = match action {
            "progress" => {
                let progress = self.progress.load();
                let solved = labs().filter(|lab| progress.is_solved(&progress_key(lab)));
                let names = solved.map(|lab| lab.name.clone()).chain(progress.project_ticks());
                json!({ "solved": names.collect::<Value>() })
            }
            "solved" => {
                let lab = Lab::named(text("lab")?).ok_or("there is no such lab")?;
                self.progress.update(|progress| progress.set_solved(&progress_key(lab)));
                json!({})
            }
            "read" => self.folders.read(fields)?,
            "modules" => modules::read(&self.folders.find(fields)?, PageLab::of(fields)?)?,
            "write" => self.folders.write(fields)?,
            "start" => {
                let mut request = fields["request"].clone();
                if request["ask"].as_str().ok_or("a worker begins with a request")? == "check" {
                    let folder = self.folders.find(&request)?;
                    request["file"] =
                        folder.given().to_str().ok_or("the folder's name must be Unicode")?.into();
                }
                let pipes = self
                    .start(text("id")?)
                    .map_err(|error| format!("no process has started: {error}"))?;
                return Ok(exchange(&pipes, &request).await);
            }
            "continue" => {
                let id = text("id")?;
                let pipes =
                    self.lock().iter().find(|it| it.id == id).map(|it| Arc::clone(&it.pipes));
                let Some(pipes) = pipes else { return Ok(ended()) };
                return Ok(exchange(&pipes, &fields["request"]).await);
            }
            "up" => {
                let (folder, language) =
                    (self.folders.find(fields)?, PageLab::of(fields)?.language);
                let started =
                    self.system.lock().await.start(&self.program, folder.given(), language).await;
                return started.map_err(|error| format!("no process has started: {error}"));
            }
            "stop" => {
                let id = text("id")?;
                self.lock().retain(|worker| worker.id != id);
                json!({})
            }
            _ => return Err("there is no such action".to_owned()),
        };
        Ok(response.to_string())
    }

    fn start(&self, id: &str) -> io::Result<Pipes> {
        let mut command = Command::new(&self.program);
        command.args(["learn", "--session"]).stdin(Stdio::piped()).stdout(Stdio::piped());
        let mut process = command.stderr(Stdio::null()).kill_on_drop(true).spawn()?;
        let (stdin, stdout) =
            process.stdin.take().zip(process.stdout.take()).expect("both are piped");
        let pipes = Pipes::new((stdin, BufReader::new(stdout)).into());
        let mut workers = self.lock();
        if workers.len() == WORKERS_MAX {
            workers.remove(0);
        }
        workers.push(Worker { id: id.to_owned(), _process: process, pipes: Arc::clone(&pipes) });
        Ok(pipes)
    }

    fn lock(&self) -> MutexGuard<'_, Vec<Worker>> {
        self.workers.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

/// Writes the request unless it is null, and reads a line.
async fn exchange(pipes: &Pipes, request: &Value) -> String {
    let (stdin, stdout) = &mut *pipes.lock().await;
    if !request.is_null() && stdin.write_all(format!("{request}\n").as_bytes()).await.is_err() {
        return ended();
    }
    let mut line = String::new();
    if stdout.read_line(&mut line).await.is_ok() && line.ends_with('\n') { line } else { ended() }
}

fn ended() -> String {
    json!({ "hasEnded": true }).to_string()
}
