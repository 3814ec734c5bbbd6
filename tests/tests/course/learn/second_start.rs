//! `archipel learn` is started a second time: while the first one runs, or later in another folder.

use std::{
    env, fs,
    io::{BufRead, BufReader, Write},
    net::TcpListener,
    os::unix::fs::PermissionsExt,
    path::PathBuf,
    process::Command,
    thread,
};

use harness::{Folder, Process, command, run, wait_until};
use serde_json::{Value, json};

use crate::{
    browser::editor::labs_on_disk::address,
    course::learn::machine_access::{ANNOUNCEMENT, Learn, command_in, program, send},
};

/// The same command again, with the same port and the same user.
pub(super) fn second_start(learn: &Learn) -> Command {
    let mut command = learn.terminal();
    command.args(["learn", "--port", &learn.port().to_string()]);
    command
}

fn file_of_server(learn: &Learn) -> PathBuf {
    learn.folder.join(format!("state/archipel/learn-{}.json", learn.port()))
}

pub(crate) fn canonical(learn: &Learn, name: &str) -> String {
    fs::canonicalize(learn.folder.join(name)).unwrap().display().to_string()
}

#[test]
fn a_second_start_opens_the_page_on_the_running_server_and_exits() {
    let learn = Learn::start(|_| {});
    // These scripts replace the browser. A separate process writes them, because a file cannot be executed while a fork
    // of the test process has it open.
    let script =
        "printf '#!/bin/sh\\necho \"$1\" > opened\\n' | tee open > xdg-open; chmod +x *open";
    run(command("sh").args(["-c", script]).current_dir(learn.folder.path())).success();
    let path = format!("{}:{}", learn.folder.path().display(), env::var("PATH").unwrap());
    let mut second = second_start(&learn);
    second.arg("queue-labs/echo").current_dir(learn.folder.path()).env("PATH", path);
    let mut second = Process::watch(&mut second);
    let page = address(&learn, "queue-labs/echo");
    wait_until("the browser to open the page", || {
        fs::read_to_string(learn.folder.join("opened")).is_ok_and(|opened| opened.trim() == page)
    });
    assert!(second.wait().success());
    let printed = second.wait_for_output();
    assert!(printed.contains("already running") && printed.contains(&page), "{printed}");
    assert!(printed.contains(&format!("saved in {}.", canonical(&learn, "labs"))), "{printed}");
}

#[test]
fn without_a_port_a_start_joins_the_running_course_unless_it_names_another_folder() {
    let folder = Folder::new("learn-twice");
    for name in ["labs", "other"] {
        fs::create_dir(folder.join(name)).unwrap();
    }
    let start = |options: &[&str]| {
        let process =
            Process::watch(command_in(&folder).args(["learn", "--no-open"]).args(options));
        let line = process.wait_for_line(ANNOUNCEMENT);
        (process, line)
    };
    let (_first, first_line) = start(&[]);
    // The first server's port is taken, and that port was not requested explicitly.
    let (_other, other_line) = start(&["--dir", "../other"]);
    assert_ne!(first_line.split('#').next(), other_line.split('#').next());
    for (options, expected) in [(["--dir", "."], &first_line), (["--dir", "../other"], &other_line)]
    {
        let (mut again, line) = start(&options);
        assert_eq!(&line, expected);
        assert!(again.wait().success());
    }
    let (mut again, line) = start(&[]);
    assert!([first_line, other_line].contains(&line) && again.wait().success(), "{line}");
}

#[test]
fn only_the_user_can_read_the_secret_and_the_challenge_is_valid_only_for_identifying_the_server() {
    let learn = Learn::start(|_| {});
    let file = file_of_server(&learn);
    assert_eq!(fs::metadata(&file).unwrap().permissions().mode() & 0o077, 0);
    let fields: Value = serde_json::from_slice(&fs::read(file).unwrap()).unwrap();
    let challenge = fields["challenge"].as_str().unwrap();
    let headers = format!("Host: {}\r\nAuthorization: Bearer {challenge}", learn.host);
    let (status, body) = send(&learn.host, "POST /learn/identify", &headers, "");
    assert!(status == 200 && !body.contains(&learn.secret), "{body}");
    assert_eq!(send(&learn.host, "POST /learn/progress", &headers, "{}").0, 401);

    // Another user has a different state folder, and so cannot find the running server.
    let mut stranger = second_start(&learn);
    let refused = run(stranger.arg("--no-open").env("XDG_STATE_HOME", learn.folder.join("other")));
    refused.expect(2, "set by --port");
    assert_eq!(refused.stdout, "");
}

#[test]
fn another_program_that_took_over_a_stopped_courses_port_is_not_opened() {
    let mut learn = Learn::start(|_| {});
    learn.process.kill();
    let listener = TcpListener::bind(&learn.host).unwrap();
    let other_program = listener.try_clone().unwrap();
    let other_program = thread::spawn(move || {
        let (mut stream, _) = other_program.accept().unwrap();
        let lines = BufReader::new(&stream).lines().map(Result::unwrap);
        let request: String = lines.take_while(|line| !line.is_empty()).collect();
        let body = json!({ "proof": "", "folder": "/" });
        write!(stream, "HTTP/1.1 200 OK\r\n\r\n{body}").unwrap();
        request
    });
    let refused = run(second_start(&learn).arg("--no-open"));
    refused.expect(2, "set by --port");
    assert_eq!(refused.stdout, "");
    let request = other_program.join().unwrap();
    assert!(request.contains("identify") && !request.contains(&learn.secret), "{request}");
}

#[test]
fn work_from_the_page_and_from_the_terminal_is_found_from_another_folder() {
    let mut learn = Learn::start(|_| {});
    let lab = |name: &str| program(name, "", &Value::Null);
    learn.ask("write", &program("pay-once", "# mine", &Value::Null));
    assert_eq!(learn.ask("find-earlier", &lab("echo")), json!({ "isMissing": false }));
    run(learn.terminal().args(["lab", "new", "echo", "--python", "--dir", "../class/first"]))
        .success();
    assert_eq!(run(learn.terminal().args(["lab", "check", "../class/first"])).code, Some(1));
    let labs = canonical(&learn, "labs");
    let class = canonical(&learn, "class");

    learn.restart_in("elsewhere");
    learn.process.wait_for_line(&format!("Your earlier labs are in {class}."));
    for (name, folder, has_program) in
        [("room", &class, false), ("echo", &class, true), ("pay-once", &labs, true)]
    {
        let expected = json!({ "folder": folder, "hasProgram": has_program });
        assert_eq!(learn.ask("find-earlier", &lab(name)), expected, "{name}");
    }
    assert_eq!(learn.ask("read", &lab("pay-once"))["text"], Value::Null, "nothing is used unasked");

    // Accepting the offered earlier program does not overwrite the program in the new folder.
    learn.ask("write", &program("pay-once", "# new", &Value::Null));
    learn.ask("use-earlier", &lab("pay-once"));
    assert_eq!(learn.ask("read", &lab("pay-once"))["text"], "# mine");
    let new_program = learn.folder.join("elsewhere/pay-once/main.py");
    assert_eq!(fs::read_to_string(new_program).unwrap(), "# new");

    learn.ask("solved", &json!({ "lab": "echo" }));
    fs::remove_dir_all(class).unwrap();
    assert_eq!(learn.ask("find-earlier", &lab("echo")), json!({ "isMissing": true }));
    assert_eq!(learn.post("use-earlier", &lab("echo")).0, 400);
}
