//! What `archipel learn` lets a page do on this machine, and each of its guards. These tests need no browser.

use std::{
    env, fs,
    io::Write,
    net::{TcpListener, TcpStream},
    os::unix::fs::symlink,
    path::PathBuf,
    process::Command,
};

use harness::{
    Folder, Process, TIMEOUT, archipel, free_port,
    http::{exchange, text_of},
    is_running, wait_for, wait_until,
};
use labs::{CodeLanguage, Lab, Version};
use serde_json::{Value, json};

use crate::browser::editor::labs_on_disk::code;

pub(crate) const ANNOUNCEMENT: &str = "The course is at http://";

/// A running `archipel learn` with folders and progress of its own.
pub(crate) struct Learn {
    pub(crate) process: Process,
    pub(crate) host: String,
    pub(crate) secret: String,
    pub(crate) folder: Folder,
}

impl Learn {
    pub(crate) fn start(configure: impl FnOnce(&mut Command)) -> Self {
        let folder = Folder::new("learn");
        fs::create_dir(folder.join("labs")).unwrap();
        let (process, host, secret) = serve(&folder, free_port(), configure);
        Self { process, host, secret, folder }
    }

    /// Ends the server if it runs, and starts another one on the same port.
    pub(crate) fn restart(&mut self) {
        self.restart_in("labs");
    }

    /// Restarts the server in another folder beside `labs`, with the same progress.
    pub(crate) fn restart_in(&mut self, name: &str) {
        self.process.kill();
        let folder = self.folder.join(name);
        fs::create_dir_all(&folder).unwrap();
        (self.process, self.host, self.secret) = serve(&self.folder, self.port(), |command| {
            command.current_dir(folder);
        });
    }

    pub(crate) fn port(&self) -> u16 {
        self.host.rsplit(':').next().unwrap().parse().unwrap()
    }

    /// The learner's terminal, in the same folder.
    pub(crate) fn terminal(&self) -> Command {
        command_in(&self.folder)
    }

    pub(crate) fn path(&self, path: &str) -> PathBuf {
        self.folder.join("labs").join(path)
    }

    /// Returns the status and the body.
    pub(crate) fn send(&self, request_line: &str, headers: &str, body: &str) -> (u16, String) {
        send(&self.host, request_line, headers, body)
    }

    pub(crate) fn post(&self, action: &str, fields: &Value) -> (u16, String) {
        let headers = format!(
            "Host: {0}\r\nOrigin: http://{0}\r\nAuthorization: Bearer {1}",
            self.host, self.secret
        );
        self.send(&format!("POST /learn/{action}"), &headers, &fields.to_string())
    }

    pub(crate) fn ask(&self, action: &str, fields: &Value) -> Value {
        let (status, body) = self.post(action, fields);
        assert_eq!(status, 200, "{body}");
        serde_json::from_str(&body).unwrap()
    }

    fn written(&self) -> usize {
        fs::read_dir(self.path("")).unwrap().count()
    }
}

/// Sends a request to a host, and returns the status and the body.
pub(crate) fn send(host: &str, request_line: &str, headers: &str, body: &str) -> (u16, String) {
    let (method, path) = request_line.split_once(' ').unwrap();
    let request = text_of(method, path, &format!("{headers}\r\n"), body);
    let response = exchange(host, request.as_bytes(), TIMEOUT).unwrap();
    (response.status, response.text)
}

/// Returns the process, its host and its secret.
fn serve(
    folder: &Folder,
    port: u16,
    configure: impl FnOnce(&mut Command),
) -> (Process, String, String) {
    let mut command = command_in(folder);
    configure(command.args(["learn", "--no-open", "--port", &port.to_string()]));
    let process = Process::watch(&mut command);
    let line = process.wait_for_line(ANNOUNCEMENT).replace(ANNOUNCEMENT, "");
    let host = line.split('/').next().unwrap();
    let secret = line.split("#token=").nth(1).unwrap();
    (process, host.to_owned(), secret.trim().to_owned())
}

pub(crate) fn command_in(folder: &Folder) -> Command {
    let mut command = archipel();
    command
        .current_dir(folder.join("labs"))
        .env("XDG_STATE_HOME", folder.join("state"))
        .env("ARCHIPEL_COMMAND", "archipel")
        .env("LC_ALL", "C.UTF-8");
    command
}

pub(crate) fn program(lab: &str, text: &str, version: &Value) -> Value {
    json!({ "lab": lab, "language": "Python", "lang": "en", "text": text, "version": version })
}

#[test]
fn without_the_current_servers_secret_the_book_is_read_only() {
    let learn = Learn::start(|_| {});
    let other = Learn::start(|_| {});
    assert!(
        learn.host.starts_with("127.0.0.1:") && learn.secret.len() == 64,
        "{}",
        learn.process.output()
    );
    let host = format!("Host: {}", learn.host);
    let fields = program("echo", "", &Value::Null).to_string();
    let bearer = |secret: &str| format!("{host}\r\nAuthorization: Bearer {secret}");
    for headers in [host.clone(), bearer(""), bearer(&other.secret), bearer(&learn.secret[..63])] {
        for action in [
            "progress",
            "solved",
            "read",
            "modules",
            "write",
            "start",
            "continue",
            "stop",
            "up",
            "find-earlier",
            "use-earlier",
            "identify",
        ] {
            assert_eq!(
                learn.send(&format!("POST /learn/{action}"), &headers, &fields).0,
                401,
                "{headers}"
            );
        }
    }
    let (status, page) = learn.send("GET /en/queue-labs/echo.html", &host, "");
    assert!(status == 200 && page.contains("data-lab=\"echo\"") && !page.contains(&learn.secret));
    assert_eq!(learn.written(), 0);
    assert_eq!(learn.send("POST /learn/write", &bearer(&learn.secret), &fields).0, 200);
    assert_eq!(learn.written(), 1);
}

#[test]
fn a_request_from_another_origin_or_host_or_via_a_link_is_refused_despite_the_secret() {
    let learn = Learn::start(|_| {});
    let Learn { host, secret, .. } = &learn;
    let authorization = format!("Authorization: Bearer {secret}");
    let fields = program("echo", "", &Value::Null);
    for (request_line, headers, status) in [
        (
            "POST /learn/write".to_owned(),
            format!("Host: {host}\r\nOrigin: http://a.example\r\n{authorization}"),
            403,
        ),
        (
            "POST /learn/write".to_owned(),
            format!("Host: {host}\r\nOrigin: http://127.0.0.1:1\r\n{authorization}"),
            403,
        ),
        (
            "POST /learn/write".to_owned(),
            format!("Host: {host}\r\nOrigin: null\r\n{authorization}"),
            403,
        ),
        (
            "POST /learn/write".to_owned(),
            format!("Host: a.example\r\nOrigin: http://a.example\r\n{authorization}"),
            403,
        ),
        ("POST /learn/write".to_owned(), format!("Host: 192.0.2.7\r\n{authorization}"), 403),
        ("GET /learn/write".to_owned(), format!("Host: {host}\r\n{authorization}"), 405),
        (
            format!("POST /learn/write?token={secret}"),
            format!("Host: {host}\r\nCookie: token={secret}"),
            401,
        ),
    ] {
        assert_eq!(learn.send(&request_line, &headers, &fields.to_string()).0, status, "{headers}");
    }
    assert_eq!(learn.written(), 0);
}

#[test]
fn only_the_option_listen_opens_the_server_to_other_addresses() {
    // A server that listens on all addresses also occupies its port on this second loopback address.
    let has_other_addresses =
        |learn: &Learn| TcpListener::bind(learn.host.replace(".1:", ".2:")).is_err();
    assert!(!has_other_addresses(&Learn::start(|_| {})));
    let learn = Learn::start(|command| {
        command.args(["--listen", "0.0.0.0"]);
    });
    assert!(has_other_addresses(&learn));
    assert_eq!(learn.send("POST /learn/progress", "Host: 192.0.2.7:7500", "{}").0, 401);
    assert_eq!(learn.send("GET /en/", "Host: a.example:7500", "").0, 403);
}

#[test]
fn no_request_reaches_a_path_outside_the_folders_of_the_labs() {
    let learn = Learn::start(|_| {});
    let outside = learn.folder.join("outside");
    harness::run(learn.terminal().args(["lab", "new", "echo", "--python", "--dir"]).arg(&outside))
        .success();
    fs::write(outside.join("main.py"), "private").unwrap();
    for lab in ["../outside", outside.to_str().unwrap(), "echo/../../outside", ""] {
        for action in ["read", "write"] {
            assert_eq!(learn.post(action, &program(lab, "", &Value::Null)).0, 400, "{lab}");
        }
    }
    // A symbolic link to a folder, and a symbolic link inside a folder.
    symlink(&outside, learn.path("echo")).unwrap();
    fs::create_dir(learn.path("echo-python")).unwrap();
    fs::write(learn.path("echo-python/lab.toml"), "lab = \"echo\"").unwrap();
    symlink(outside.join("main.py"), learn.path("echo-python/main.py")).unwrap();
    let file = outside.join("main.py");
    let check = json!({ "ask": "check", "lab": "echo", "language": "Python", "file": file });
    let mut fields = program("echo", "changed", &Value::Null);
    fields["id"] = "a".into();
    fields["request"] = check;
    for action in ["read", "write", "start"] {
        let (status, body) = learn.post(action, &fields);
        assert!(status == 400 && body.contains("Rename one of them"), "{action}: {body}");
    }
    assert_eq!(fs::read_to_string(file).unwrap(), "private");
    assert_eq!(
        learn.post("start", &json!({ "id": "a" })).0,
        400,
        "the server sees each first request"
    );

    // An unrelated folder of the user happens to be named like a lab.
    fs::create_dir(learn.path("shop")).unwrap();
    fs::write(learn.path("shop/main.py"), "private").unwrap();
    assert_eq!(
        learn.ask("write", &program("shop", "new", &Value::Null))["place"],
        "labs/shop-python/main.py"
    );
    assert_eq!(fs::read_to_string(learn.path("shop/main.py")).unwrap(), "private");
}

#[test]
fn a_change_from_outside_is_never_overwritten() {
    let learn = Learn::start(|_| {});
    let file = learn.path("echo/main.py");
    let none = Value::Null;
    assert_eq!(
        (&learn.ask("read", &program("echo", "", &none))["text"], learn.written()),
        (&none, 0)
    );
    let first = learn.ask("write", &program("echo", "a\n", &none));
    fs::write(&file, "\u{feff}b\r\n").unwrap();
    for stale in [&first["version"], &none] {
        assert_eq!(learn.ask("write", &program("echo", "c\n", stale))["text"], "b\n");
    }
    let second = learn.ask("read", &program("echo", "", &none));
    assert_eq!(learn.ask("write", &program("echo", "c\n", &second["version"]))["text"], "c\n");
    assert_eq!(fs::read_to_string(&file).unwrap(), "c\r\n");

    assert!(
        learn.post("write", &program("echo", &"a".repeat(300_000), &none)).1.contains("256 KiB")
    );
    fs::write(&file, b"\xff\xfea\0").unwrap();
    assert!(learn.post("write", &program("echo", "", &none)).1.contains("not UTF-8 text"));
}

#[test]
fn a_program_ends_when_its_session_is_stopped_or_the_server_is_killed() {
    let mut learn = Learn::start(|_| {});
    let mut connections = Vec::new();
    let mut start = |learn: &Learn, id: &str| -> u32 {
        let file = learn.folder.join(id);
        let program = format!(
            "import os, time\nprint(os.getpid(), file=open({}, 'w'), flush=True)\ntime.sleep(3600)",
            json!(file)
        );
        let body = json!({ "id": id, "request": { "ask": "run", "language": "Python", "program": program } });
        let Learn { host, secret, .. } = learn;
        let body = body.to_string();
        let mut stream = TcpStream::connect(host).unwrap();
        let head =
            format!("POST /learn/start HTTP/1.1\r\nHost: {host}\r\nAuthorization: Bearer {secret}");
        write!(stream, "{head}\r\nContent-Length: {}\r\n\r\n{body}", body.len()).unwrap();
        connections.push(stream);
        wait_for("the program to start", || {
            fs::read_to_string(&file).ok()?.strip_suffix('\n')?.parse().ok()
        })
    };
    let [first, second] = ["a", "b"].map(|id| start(&learn, id));
    learn.ask("stop", &json!({ "id": "a" }));
    wait_until("the first program to end", || !is_running(first));
    assert!(is_running(second));
    learn.process.kill();
    wait_until("the second program to end", || !is_running(second));
}

/// Lets a command find the Node that runs TypeScript.
pub(crate) fn add_node(command: &mut Command) {
    add_to_path(command, harness::foreign("node/bin/node").with_file_name(""));
}

/// Lets a command find Go, and the packages that other tests have compiled.
pub(crate) fn add_go(command: &mut Command) {
    command.env("GOCACHE", harness::foreign("go").join("cache"));
    add_to_path(command, harness::foreign("go/bin"));
}

fn add_to_path(command: &mut Command, folder: PathBuf) {
    let path = env::var_os("PATH").unwrap_or_default();
    let folders = [folder].into_iter().chain(env::split_paths(&path));
    command.env("PATH", env::join_paths(folders).unwrap());
}

#[test]
fn the_empty_files_that_a_full_disk_has_left_do_not_block_saving() {
    let learn = Learn::start(|_| {});
    fs::create_dir(learn.path("echo")).unwrap();
    for name in ["main.py", "node.py", "lab.toml"] {
        fs::write(learn.path("echo").join(name), "").unwrap();
    }
    let saved = learn.ask("write", &program("echo", "mine\n", &Value::Null));
    assert_eq!([&saved["text"], &saved["place"]], ["mine\n", "labs/echo/main.py"]);
    assert!(fs::read_to_string(learn.path("echo/node.py")).unwrap().contains("class Node"));
}

#[test]
fn the_program_of_a_lesson_is_ended_at_the_limit_of_its_memory() {
    let learn = Learn::start(|_| {});
    let text =
        "import time\nprint('begun', flush=True)\nkept = b'x' * (300 << 20)\ntime.sleep(3600)";
    let request = json!({ "ask": "run", "language": "Python", "program": text });
    let result = learn.ask("start", &json!({ "id": "a", "request": request }));
    assert_eq!(result["output"], "begun\n");
    assert!(result["end"]["error"][0].as_str().unwrap().contains("256 MiB of memory"), "{result}");
}

#[test]
fn the_short_and_the_full_starter_get_separate_folders_whatever_their_contents() {
    let learn = Learn::start(|_| {});
    let write = |lab: &str, is_short: bool, text: &str| {
        let mut fields = program(lab, text, &Value::Null);
        fields["short"] = is_short.into();
        fields["version"] = learn.ask("read", &fields)["version"].clone();
        let saved = learn.ask("write", &fields);
        assert_eq!(saved["text"], text);
        saved["place"].as_str().unwrap().to_owned()
    };
    // An earlier release has left a session's program without recording which starter it came from.
    let short =
        code(Lab::named("work-queue").unwrap(), CodeLanguage::Python, Version::ShortStarter);
    fs::create_dir(learn.path("work-queue")).unwrap();
    fs::write(learn.path("work-queue/lab.toml"), "lab = \"work-queue\"\n").unwrap();
    fs::write(learn.path("work-queue/main.py"), &short).unwrap();
    for _ in 0..2 {
        assert_eq!(write("work-queue", false, &short), "labs/work-queue-full/main.py");
        assert_eq!(write("work-queue", true, "no header"), "labs/work-queue/main.py");
        assert_eq!(write("room", false, "full"), "labs/room/main.py");
        assert_eq!(write("room", true, "short"), "labs/room-short/main.py");
    }
    harness::run(learn.terminal().args(["lab", "new", "quorums", "--python", "--short"])).success();
    fs::write(learn.path("quorums/main.py"), "no header").unwrap();
    assert_eq!(write("quorums", true, "short"), "labs/quorums/main.py");
}

#[test]
fn modules_are_read_and_written_only_inside_the_folder_of_their_lab() {
    let learn = Learn::start(|_| {});
    let none = Value::Null;
    let mut fields = program("echo", "import store", &none);
    let modules = json!({ "l'horloge.py": "", "parts/log.py": "é", "data.json": "1" });
    fields["modules"] = modules.clone();
    learn.ask("write", &fields);
    fs::write(learn.folder.join("private.py"), "private").unwrap();
    symlink(learn.folder.join("private.py"), learn.path("echo/file.py")).unwrap();
    symlink(learn.folder.path(), learn.path("echo/folder")).unwrap();
    assert_eq!(learn.ask("modules", &fields), modules);
    let absolute = learn.folder.join("private.py");
    let outside = ["../private.py", absolute.to_str().unwrap(), "file.py", "folder/private.py"];
    for name in outside.into_iter().chain(["lab.toml", "Main.py", ".vscode/tasks.json", "a\\b.py"])
    {
        fields["modules"] = json!({ name: "changed" });
        assert!(learn.post("write", &fields).1.contains("cannot be a module"), "{name}");
    }
    assert_eq!(fs::read_to_string(absolute).unwrap(), "private");
    fields["modules"] = json!({ "store.py": "a".repeat(600_000) });
    assert!(learn.post("write", &fields).1.contains("512 KiB"));
}
