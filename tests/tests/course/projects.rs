//! The commands of `archipel lab` for projects. The stages themselves are tested in `course/projects`.

use std::fs;

use harness::{CommandResult, Process, command, run, run_within, wait_for, wait_until};
use serde_json::{Value, json};

use crate::course::{
    labs::{CHECK_TIMEOUT, Learner},
    workflow::in_terminal,
};

/// Passes only the first stage of the queue.
const FIRST_STAGE: &str = r#"import os, socket
server = socket.create_server((os.environ["HOST"], int(os.environ["PORT"])))
while True:
    connection, _ = server.accept()
    while connection.recv(4096):
        connection.sendall(b"PONG\n")
    connection.close()
"#;

fn write(learner: &Learner, path: &str, text: &str) {
    fs::create_dir_all(learner.0.join(path).with_file_name("")).unwrap();
    fs::write(learner.0.join(path), text).unwrap();
}

fn read(learner: &Learner, path: &str) -> String {
    fs::read_to_string(learner.0.join(path)).unwrap()
}

/// Runs a command, which must end with this code and print these texts.
#[track_caller]
fn expect(learner: &Learner, folder: &str, line: &str, code: i32, texts: &[&str]) -> String {
    let result: CommandResult = run_within(CHECK_TIMEOUT, &mut learner.command(folder, line));
    let has_all = texts.iter().all(|text| result.stdout.contains(text));
    assert!(result.code == Some(code) && has_all, "{result:?}");
    result.stdout
}

fn with_queue() -> Learner {
    let learner = Learner::new();
    learner.run(".", "lab new queue-server --python").success();
    learner
}

#[test]
fn a_command_that_does_not_apply_to_a_project_says_what_to_do_instead() {
    let learner = with_queue();
    for (line, advice) in [
        ("debug", "archipel learn queue-labs/queue-server"),
        ("compose main.py", "a Dockerfile of your own"),
        ("serve --node n0 main.py", "an ordinary server"),
        ("verify", "run `archipel lab check`"),
        ("check --play --lang fr", "réservés aux TP"),
        ("check --seed 3", "Leave out --seed,"),
        ("check --stage 0", "1 (listen), 2 (lines)"),
        ("check --partner ..", "Leave out --partner"),
        ("check --lab echo --stage 1", "For a lab, use --scene"),
        ("new queue-server", "--command"),
        ("new queue-server --from .", "does not continue a lab"),
        ("new queue-server --python --dir .", "Nothing was written"),
    ] {
        learner.run("queue-server", &format!("lab {line}")).expect(2, advice);
    }
    for (line, advice) in [
        ("command = go run .", "in quotes"),
        (r#"command = ".\target\release""#, "with / in paths"),
        ("commande = 'go run .'", "`commande` is unknown"),
        ("command = './absent'", "absent does not exist"),
    ] {
        write(&learner, "queue-server/lab.toml", &format!("lab = 'queue-server'\n{line}"));
        learner.run("queue-server", "lab check").expect(2, advice);
    }
}

#[test]
fn the_projects_page_is_accurate_for_another_programming_language() {
    let learner = Learner::new();
    for name in projects::projects().iter().map(|project| &project.name) {
        for language in ["en", "fr"] {
            let line =
                format!("lab new {name} --lang {language} --dir {language}/{name} --command");
            run(learner.command(".", &line).arg("java Main.java")).success();
            let page = read(&learner, &format!("{language}/{name}/README.md"));
            assert!(
                page.contains("from Python, and add it") || page.contains("écrit en Python"),
                "{page}"
            );
            for text in ["main.py", "node.py", "FROM python", "{{"] {
                assert!(!page.contains(text), "{text}\n{page}");
            }
            assert!(
                page.contains(r#"CMD ["java","Main.java"]"#) && page.contains("default-jdk"),
                "{page}"
            );
        }
    }
}

#[test]
#[ignore = "runs servers in real time: `cargo xtask ci --only projects` runs it"]
fn a_stage_that_used_to_pass_is_named_and_help_stays_with_the_current_stage() {
    let learner = with_queue();
    let lab = |line: &str, code, texts: &[&str]| {
        expect(&learner, "queue-server", &format!("lab {line}"), code, texts)
    };
    write(&learner, "queue-server/main.py", FIRST_STAGE);
    lab("check", 1, &["FAILED    2."]);
    write(
        &learner,
        "queue-server/main.py",
        &format!("print('begun')\n{}", FIRST_STAGE.replace("PONG", "?")),
    );
    lab("check", 1, &["Stage 1 used to pass", "Read stage 2", ".archipel/logs/listen"]);
    assert!(read(&learner, "queue-server/.archipel/logs/listen/n1.log").contains("begun"));
    lab("check --stage 1", 1, &["Stage 1 used to pass"]);
    lab("hint", 0, &["for stage 2"]);
    fs::remove_dir_all(learner.0.join("queue-server/.archipel")).unwrap();
    let watch = Process::watch(&mut learner.command("queue-server", "lab check --watch"));
    watch.wait_for_line("FAILED    2.");
    assert!(!learner.0.join("queue-server/.archipel/logs/listen").exists());
}

#[test]
#[ignore = "runs servers in real time: `cargo xtask ci --only projects` runs it"]
fn grading_counts_the_stages_after_a_failure() {
    let learner = Learner::new();
    learner.run(".", "lab solution queue-server --python --write ada").success();
    let program = read(&learner, "ada/main.py").replace("ERROR unknown command", "Error: unknown");
    write(&learner, "ada/main.py", &program);
    expect(&learner, ".", "lab grade --lab queue-server ada", 1, &[" 83", "5 of 6"]);
}

#[test]
#[ignore = "runs servers in real time: `cargo xtask ci --only projects` runs it"]
fn the_steps_of_a_stage_are_listed_with_what_the_servers_have_exchanged() {
    let learner = Learner::new();
    learner.run(".", "lab solution store-server --python --write ada").success();
    let program = read(&learner, "ada/main.py").replace(r#""leader": "","#, r#""leader": "n1","#);
    write(&learner, "ada/main.py", &program.replace("try_to_lead(others)", "pass"));
    let texts =
        ["ok           5.1", "FAILED       5.2", "-            5.3", "n1 → n2  POST /replicate"];
    expect(&learner, "ada", "lab check --stage 5", 1, &texts);
    expect(&learner, "ada", "lab hint", 0, &["for stage 5.2"]);
}

#[test]
fn the_database_project_starts_from_the_learners_raft_if_it_is_solved_and_complete() {
    let learner = Learner::new();
    learner.run(".", "lab new raft-log --python --short").success();
    let own = format!("import mine\n{}", read(&learner, "raft-log/main.py"));
    write(&learner, "raft-log/main.py", &own);
    write(&learner, "raft-log/mine.py", "MINE = 1\n");
    expect(&learner, ".", "lab new raft-database --python --dir a", 0, &["our solution"]);
    write(&learner, "state/archipel/course.json", r#"{"raft-log": {"solved": true}}"#);
    expect(&learner, ".", "lab new raft-database --python --dir b", 0, &["your raft-log/main.py"]);
    assert_eq!(read(&learner, "b/main.py"), own);
    assert_eq!(read(&learner, "b/mine.py"), "MINE = 1\n");
    assert_eq!(read(&learner, "b/node.py"), read(&learner, "a/node.py"));
    write(&learner, "raft-log/lab.toml", "lab = 'raft-log'\nstarter = 'full'");
    learner.run(".", "lab new raft-database --from raft-log").expect(2, "lacks code");
}

#[test]
#[ignore = "runs servers in real time: `cargo xtask ci --only projects` or `--only labs` runs it"]
fn only_the_unchanged_starter_fails_without_a_story_and_hints_and_progress_follow_the_stages() {
    let learner = with_queue();
    let lab = |line: &str, code, texts: &[&str]| {
        expect(&learner, "queue-server", &format!("lab {line}"), code, texts)
    };
    lab("check", 1, &["next      1.", "archipel learn queue-labs/queue-server"]);
    write(&learner, "queue-server/main.py", FIRST_STAGE);
    lab(
        "check",
        1,
        &["ok        1.", "FAILED    2.", "-         3.", "What happened", "is expected"],
    );
    write(&learner, "queue-server/data/log", "what a server has stored");
    lab("check --lang fr", 1, &["cet échec est normal"]);
    lab("hint", 0, &["Hint 1 of", "for stage 2"]);
    lab("hint", 0, &["Hint 2 of", "for stage 2"]);
    write(&learner, "queue-server/main.py", &format!("print('begun')\n{FIRST_STAGE}"));
    assert!(!lab("check", 1, &["FAILED    2.", "begun"]).contains("is expected"));
    let result: Value = serde_json::from_str(&lab("check --json", 1, &[])).unwrap();
    assert_eq!(result["stages"], json!({ "passed": 1, "total": 6, "failed": ["lines"] }));

    write(&learner, "queue-server/main.py", &lab("solution", 0, &[]));
    lab("check --stage clients", 0, &["ok        3."]);
    lab("list", 0, &["1 of 6"]);
    lab("check", 0, &["You have passed all stages"]);
    let list: Value = serde_json::from_str(&lab("list --projects --json", 0, &[])).unwrap();
    assert!(list[0]["solved"] == true && list[0]["stagesPassed"] == 6, "{list}");
}

#[test]
#[ignore = "runs servers in real time: `cargo xtask ci --only projects` runs it"]
fn watching_checks_each_save_and_an_interrupt_leaves_no_server() {
    let learner = with_queue();
    let steps = ["q quit", ">h", "for stage 1", ">q"];
    assert!(in_terminal(&learner, "queue-server", "lab check --watch", &steps).contains("exit 0"));
    let mut watch = Process::watch(&mut learner.command("queue-server", "lab check --watch"));
    watch.wait_for_line("Waiting for the next save");
    let hangs = "import os, time\nwith open('pid', 'w') as it: it.write(str(os.getpid()))\ntime.sleep(3600)";
    write(&learner, "queue-server/main.py", hangs);
    let pid = wait_for("the server runs", || {
        fs::read_to_string(learner.0.join("queue-server/pid")).ok().filter(|pid| !pid.is_empty())
    });
    run(command("kill").args(["-INT", &watch.id().to_string()])).success();
    watch.wait();
    wait_until("the server has ended", || !harness::is_running(pid.parse().unwrap()));
}

#[test]
#[ignore = "runs servers in real time: `cargo xtask ci --only projects` runs it"]
fn a_class_gets_points_for_stages_from_a_folder_and_from_an_archive() {
    let learner = Learner::new();
    learner.run(".", "lab solution queue-server --python --write class/ada").success();
    learner.run(".", "lab new queue-server --python --lang fr --dir class/ben").success();
    learner.run(".", "lab new queue-server --python --dir class/cy").success();
    write(&learner, "class/cy/server.py", FIRST_STAGE);
    let mut new = learner.command(".", "lab new queue-server --dir class/di --command");
    run(new.arg("sh 'start it.sh'")).success();
    write(&learner, "class/di/start it.sh", &format!("python3 -c '{FIRST_STAGE}'"));
    write(&learner, "class/ed.py", "import a_package_of_his_own");
    run(command("python3")
        .args(["-m", "zipfile", "-c", "class.zip", "class"])
        .current_dir(learner.0.path()))
    .success();
    for class in ["class", "class.zip"] {
        let line = format!("lab grade --lab queue-server --json --csv a.csv --junit a.xml {class}");
        let rows: Vec<Value> =
            serde_json::from_str(&expect(&learner, ".", &line, 1, &["unchanged starter"])).unwrap();
        let scores: Value = rows.iter().map(|row| row["score"].clone()).collect();
        assert_eq!(scores, json!([100, 0, 16, 16, null]), "{rows:#?}");
    }
    assert!(read(&learner, "a.csv").contains("stages passed,stages,"));
    assert!(
        read(&learner, "a.xml")
            .contains(r#"name="di" tests="6" failures="5" errors="0" skipped="0""#)
    );
    expect(&learner, ".", "lab list --projects", 0, &["queue-server   0 of 6"]);
}

#[test]
#[ignore = "needs Node and `ws`: `cargo xtask ci --only projects` runs it"]
fn a_missing_package_is_explained_and_grading_uses_the_graders_packages() {
    let learner = Learner::new();
    learner.run(".", "lab solution chat-server --typescript --write ada").success();
    expect(&learner, "ada", "lab check", 1, &["FAILED", "`npm install ws`"]);
    expect(&learner, ".", "lab grade --lab chat-server ada", 0, &["100"]);
    // The Python on the path has the package, but the folder's own environment comes first.
    learner.run(".", "lab solution chat-server --python --write ben").success();
    expect(&learner, "ben", "lab check --stage 1", 0, &[]);
    run(command("python3").args(["-m", "venv", "--without-pip"]).arg(learner.0.join("ben/.venv")))
        .success();
    expect(&learner, "ben", "lab check", 1, &["pip install websockets"]);
    expect(&learner, "ben", "lab doctor", 0, &["missing  websockets"]);
}

#[test]
#[ignore = "needs Node: `cargo xtask ci --only projects` runs it"]
fn a_shop_can_pay_at_a_classmates_bank_and_is_not_blamed_if_that_bank_fails() {
    let learner = Learner::new();
    learner.run(".", "lab solution pet-shop --python --write ada").success();
    learner.run(".", "lab solution pet-shop --typescript --write ben").success();
    let last = projects::Project::named("pet-shop").unwrap().stages.len();
    let line = format!("lab check --stage {last} --partner ../ben");
    expect(&learner, "ada", &line, 0, &[]);
    for partner in ["../bne", "localhost"] {
        learner
            .run("ada", &format!("lab check --partner {partner}"))
            .expect(2, "neither a folder nor");
    }
    write(&learner, "ben/main.ts", "throw new Error('not written yet');");
    expect(&learner, "ada", &line, 4, &["not written yet"]);
}

#[test]
#[ignore = "runs servers in real time: `cargo xtask ci --only projects` runs it"]
fn when_two_programs_fail_only_together_the_faulty_program_is_named() {
    let learner = Learner::new();
    for folder in ["ada", "ben"] {
        learner.run(".", &format!("lab solution pet-shop --python --write {folder}")).success();
    }
    let solution = read(&learner, "ada/main.py");
    let change = |path, old, new| {
        assert!(solution.contains(old), "{old}");
        write(&learner, path, &solution.replace(old, new));
    };
    let line = "lab check --stage other-bank --partner ../ben";
    change("ada/main.py", "body.encode() or None", "iter([body.encode()])");
    expect(&learner, "ada", line, 0, &[]);
    change("ben/main.py", "\"Transfer-Encoding\" not in self.headers", "True");
    expect(&learner, "ada", line, 4, &["in your classmate's program", "in chunks"]);
    change("ada/main.py", "status < 300", "status < 300 and status != 203");
    change(
        "ben/main.py",
        "send_response(status)",
        "send_response(203 if status == 200 else status)",
    );
    expect(&learner, "ada", line, 1, &["The problem is in your shop"]);
}

#[test]
#[ignore = "runs servers in real time: `cargo xtask ci --only projects` runs it"]
fn a_server_on_pythons_http_server_passes_although_name_lookups_hang() {
    let learner = Learner::new();
    learner.run(".", "lab solution store-server --python --write ada").success();
    let program =
        read(&learner, "ada/main.py").replace("(ThreadingTCPServer)", "(ThreadingHTTPServer)");
    // The assertion shows that the machine's own `sitecustomize` is still loaded.
    let imports = "from http.server import ThreadingHTTPServer\nimport socket\nassert socket.is_slow\nimport json";
    write(&learner, "ada/main.py", &program.replace("import json", imports));
    let slow = "import socket, time\nsocket.is_slow = True\nsocket.gethostbyaddr = lambda _: time.sleep(3600)";
    write(&learner, "mac/sitecustomize.py", slow);
    let mut check = learner.command("ada", "lab check --stage 1");
    run_within(CHECK_TIMEOUT, check.env("PYTHONPATH", learner.0.join("mac"))).success();
}

#[test]
#[ignore = "needs Node: `cargo xtask ci --only projects` runs it"]
fn nodejs_without_typescript_support_gives_neither_a_verdict_nor_a_score() {
    let learner = Learner::new();
    let refusal = "if (process.argv[1]?.endsWith('.ts')) throw new Error('ERR_NO_TYPESCRIPT');";
    write(&learner, "refusal.cjs", refusal);
    let options = format!("--require {:?}", learner.0.join("refusal.cjs"));
    let lab = |line: &str| {
        run_within(CHECK_TIMEOUT, learner.command(".", line).env("NODE_OPTIONS", &options))
    };
    for name in ["echo", "queue-server"] {
        learner.run(".", &format!("lab solution {name} --typescript --write {name}")).success();
        lab(&format!("lab check {name}")).expect(2, "built without TypeScript support");
        let graded = lab(&format!("lab grade --lab {name} --json {name}"));
        assert!(graded.stdout.contains("built without TypeScript support"), "{graded:?}");
        let rows: Vec<Value> = serde_json::from_str(&graded.stdout).unwrap();
        assert_eq!(rows[0]["score"], Value::Null);
    }
}
