//! `archipel class` with learners who work in terminals. `course/classroom` tests its rules without processes.

use std::{fs, net::TcpStream, process::Command};

use harness::{
    CommandResult, Folder, Process, Signal, TIMEOUT, archipel, command, free_port, http, program,
    run, signal, wait_until,
};
use serde_json::Value;

struct School {
    folder: Folder,
    port: u16,
}

impl School {
    fn new() -> Self {
        Self { folder: Folder::new("school"), port: free_port() }
    }

    fn on<'a>(&self, account: &str, command: &'a mut Command) -> &'a mut Command {
        command.current_dir(self.folder.path()).env("XDG_STATE_HOME", self.folder.join(account));
        command.env("LC_ALL", "C.UTF-8")
    }

    fn run(&self, account: &str, line: &str) -> CommandResult {
        run(self.on(account, archipel().args(line.split(' '))))
    }

    /// Starts the class with so few open files that it has only 16 connections. Returns its address too.
    fn start_class(&self, options: &str) -> (Process, String) {
        let line =
            format!("ulimit -n 200; exec \"$0\" class --no-open --port {} {options}", self.port);
        let mut shell = command("sh");
        let server = Process::watch(self.on("teacher", shell.args(["-ec", &line]).arg(program())));
        let line = server.wait_for_line("Learners join with");
        (server, line.split_whitespace().last().unwrap().to_owned())
    }

    fn write(&self, name: &str, text: &str) {
        let path = self.folder.join(name);
        fs::create_dir_all(path.parent().unwrap()).unwrap();
        fs::write(path, text).unwrap();
    }

    fn receipts(&self, account: &str) -> Vec<u64> {
        let list = self.run(account, "lab hand-in --list --json").success();
        let list: Value = serde_json::from_str(&list).unwrap();
        let receipts = list["receipts"].as_array().unwrap().iter();
        receipts.map(|receipt| receipt["number"].as_u64().unwrap()).collect()
    }
}

fn prints(server: &Process, text: &str) {
    wait_until(text, || server.output().contains(text));
}

fn personal_code(output: &str) -> &str {
    output.lines().find_map(|line| line.strip_prefix("Your personal code is ")).unwrap()
}

#[test]
fn people_who_share_an_account_keep_their_own_hand_ins() {
    let school = School::new();
    let (mut server, address) = school.start_class("");
    assert!(server.output().contains("This is a new class"));
    let join =
        |account, rest: &str| school.run(account, &format!("lab join {address} --name {rest}"));
    let joined = join("library", "Ann").success();
    let code = personal_code(&joined);
    school.run("library", "lab new echo --python").success();
    school.run("library", "lab hand-in echo").expect(2, "the unchanged starter");
    assert!(school.run("library", "lab hand-in echo --yes").success().contains("Receipt 1: echo"));
    school.write("echo/main.py", "print()");
    school.run("library", "lab hand-in echo").success();

    // Ann forgets to leave.
    let preview = school.run("library", "lab hand-in echo --dry-run").success();
    assert!(preview.contains("signed in as Ann"), "{preview}");
    assert!(join("library", "Bob").success().contains("was signed in as Ann"));
    assert!(school.run("library", "lab hand-in echo").success().contains("under the name Bob"));
    assert_eq!(school.receipts("library"), [3]);
    join("library", "Ann").expect(2, "personal code");
    assert_eq!(school.receipts("library"), [3]);
    let left = school.run("library", "lab leave").success();
    join("library", "Bob").expect(2, "personal code");

    server.kill();
    fs::remove_file(school.folder.join("archipel-class/hand-in-1.json")).unwrap();
    let (server, _) = school.start_class("");
    prints(&server, "was resumed (learners: 2, hand-ins: 3)");
    prints(&server, "Ann, echo, ");
    join("laptop", &format!("ann --code {}", code.to_lowercase())).success();
    assert_eq!(school.receipts("laptop"), [1, 2]);
    assert!(school.run("laptop", "lab hand-in --list").success().contains("damaged"));
    join("library", &format!("Bob --code {}", personal_code(&left))).success();
    assert_eq!(school.receipts("library"), [3]);

    drop(server);
    fs::remove_file(school.folder.join("archipel-class/disk")).unwrap();
    school.run("teacher", "class --no-open --port 0").expect(2, "damaged or missing");
    let (server, _) = school.start_class("--recover");
    prints(&server, "recovered from their files: 2");
    school.run("laptop", "lab hand-in --list").expect(2, "not signed in to the class");
}

#[test]
fn a_hand_in_names_what_it_leaves_out_and_what_it_cannot_send() {
    let school = School::new();
    school.write("lab.toml", "lab = 'queue-server'\ncommand = 'make run'");
    for name in ["Makefile", "src/a/b/c/queue.c", "queue.o", ".env"] {
        school.write(name, "x");
    }
    assert_eq!(
        school.run(".state", "lab hand-in --dry-run").success(),
        "Files of queue-server: Makefile, lab.toml, src/a/b/c/queue.c\n\
         Left out (possible secrets): .env\n\
         Left out (build output): queue.o\n"
    );
    school.write("src/aux.c", "x");
    school.run(".state", "lab hand-in --dry-run").expect(2, "src/aux.c: ");
}

#[test]
fn idle_connections_do_not_lock_out_a_learner_at_the_same_address() {
    let school = School::new();
    let (server, address) = school.start_class("");
    let own = ("127.0.0.1", school.port);
    // While the server is paused, the connections pile up, and it then gets them in one burst.
    signal(server.id(), Signal::STOP);
    let _idle: Vec<TcpStream> = (0..64).map(|_| TcpStream::connect(own).unwrap()).collect();
    let last = http::open(own, http::text_of("GET", "/", "", "").as_bytes(), TIMEOUT).unwrap();
    signal(server.id(), Signal::CONT);
    assert_eq!(http::read_response(last).unwrap().status, 200);
    school.run("laptop", &format!("lab join {address} --name Ann")).success();
}
