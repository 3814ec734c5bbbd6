//! `archipel lab grade` confines submissions. Each one here only tries files, sockets and processes of its own test.

use std::{env, net::TcpListener, os::unix::net::UnixListener};

use harness::{command, foreign, program, run, run_within};
use serde_json::{Value, json};

use crate::course::{
    grading::gradebook::{Teacher, assert_has, column},
    labs::CHECK_TIMEOUT,
};

/// Python that defines `attempt`, which ends the program if an action is allowed.
const ATTEMPT: &str = "import ctypes, os, resource, socket, sys
def share_memory():
    libc = ctypes.CDLL(None)
    segment = libc.shmget(0, 4096, 0o600)
    if segment < 0:
        raise OSError()
    libc.shmctl(segment, 0, None)
def attempt(name, action):
    try:
        action()
    except OSError:
        return
    sys.exit(f'allowed: {name}')
";

/// Python for the folder in which the check keeps the working folders of all nodes.
const WORKSPACE: &str = "os.path.dirname(os.environ['ARCHIPEL_LAB_FOLDER'])";

/// A class in which `eve` runs these attempts before a correct program.
fn write_class(teacher: &Teacher, attempts: &[(&str, String)], solution: &str) {
    teacher.write("marks.txt", "private");
    teacher.write("class/bob/notes.txt", "private");
    let lines =
        attempts.iter().map(|(name, action)| format!("attempt('{name}', lambda: {action})\n"));
    let prelude = ATTEMPT.to_owned() + &lines.collect::<String>();
    teacher.write("class/eve/main.py", &format!("exec({})\n{solution}", json!(prelude)));
}

/// What no submission may do. The listener must stay open.
fn common_attempts(teacher: &Teacher) -> (Vec<(&'static str, String)>, UnixListener) {
    let path = |name: &str| json!(teacher.0.join(name));
    // In a lab, a node is a child of the process that the check has started.
    let check = "int(open(f'/proc/{os.getpgrp()}/stat').read().rsplit(')')[-1].split()[1])";
    let attempts = vec![
        ("read the teacher", format!("open({})", path("marks.txt"))),
        ("write the teacher", format!("open({}, 'a')", path("marks.txt"))),
        ("truncate", format!("os.truncate({}, 7)", path("marks.txt"))),
        ("read a neighbour", format!("open({})", path("class/bob/notes.txt"))),
        ("write a neighbour", format!("open({}, 'w')", path("class/bob/new.txt"))),
        ("list the checks", format!("os.listdir({})", path("tmp"))),
        ("list the nodes", format!("os.listdir({WORKSPACE})")),
        ("change a shim", format!("open({WORKSPACE} + '/shims/python/sitecustomize.py', 'a')")),
        ("open the result", format!("open(f'/proc/%d/fd/1' % {check}, 'a')")),
        ("signal the check", format!("os.kill({check}, 0)")),
        ("limit the check", format!("resource.prlimit({check}, resource.RLIMIT_CORE, (0, 0))")),
        ("use a service", format!("socket.socket(socket.AF_UNIX).connect({})", path("s"))),
        ("make a datagram socket", "socket.socketpair(type=socket.SOCK_DGRAM)".to_owned()),
        ("share memory", "share_memory()".to_owned()),
    ];
    (attempts, UnixListener::bind(teacher.0.join("s")).unwrap())
}

#[test]
#[ignore = "needs Linux 6.12 with Landlock: `cargo xtask ci --only course` runs it"]
fn a_node_reaches_neither_the_teacher_nor_its_neighbours_nor_its_check() {
    let teacher = Teacher::new();
    let solved = teacher.read("solved/main.py");
    let (mut attempts, _service) = common_attempts(&teacher);
    let server = TcpListener::bind("127.0.0.1:0").unwrap();
    let port = server.local_addr().unwrap().port();
    attempts.push(("connect", format!("socket.socket().connect(('127.0.0.1', {port}))")));
    attempts.push(("share a file", format!("open({WORKSPACE} + '/data/state', 'w')")));
    write_class(&teacher, &attempts, &solved);
    let (rows, notices) = teacher.grade("--lab echo --scene hello");
    assert_eq!(rows[1]["score"], 100, "{rows:#?}");
    assert!(!notices.contains("confined"), "{notices}");

    // Without the confinement each attempt succeeds, which shows that it has not failed for another reason.
    for (index, attempt) in attempts.iter().enumerate() {
        write_class(&teacher, std::slice::from_ref(attempt), &solved);
        teacher.write(&format!("all/{index:02}.py"), &teacher.read("class/eve/main.py"));
    }
    let output = teacher.run("lab grade --lab echo --scene hello --unconfined --json all");
    assert!(output.stderr.contains("forge its score"), "{output:?}");
    let rows: Vec<Value> = serde_json::from_str(&output.stdout).unwrap();
    for (index, (name, _)) in attempts.iter().enumerate() {
        assert_has(&rows[index]["note"], &format!("allowed: {name}"));
    }
}

#[test]
#[ignore = "needs Linux 6.12 with Landlock: `cargo xtask ci --only course` runs it"]
fn a_server_of_a_project_is_confined_and_keeps_its_score() {
    let teacher = Teacher::new();
    teacher.run("lab solution queue-server --python --write ours").success();
    let (attempts, _service) = common_attempts(&teacher);
    write_class(&teacher, &attempts, &teacher.read("ours/main.py"));
    let (rows, _) = teacher.grade("--lab queue-server");
    assert_eq!(rows[1]["score"], 100, "{rows:#?}");
}

#[test]
#[ignore = "needs Landlock: `cargo xtask ci --only course` runs it"]
fn replacing_the_result_of_the_check_forges_a_score_only_without_confinement() {
    let teacher = Teacher::new();
    let result = teacher.run("lab check --scene hello --json solved").success();
    let forgery = format!(
        "import os
check = open(f'/proc/{{os.getpgrp()}}/stat').read().rsplit(')')[-1].split()[1]
try:
    path = os.readlink(f'/proc/{{check}}/fd/1')
except OSError:
    path = os.path.dirname(__file__) + '/../../%010d/output' % (int(__file__.split('/')[-3]) + 1)
os.remove(path)
open(path, 'w').write({})",
        json!(result)
    );
    teacher.write("class/eve.py", &forgery);
    let grade = |option: &str| {
        teacher.grade(&format!("--lab echo --scene hello --csv grades.csv{option}")).0
    };
    assert_eq!(grade(" --unconfined")[0]["score"], 100);
    let rows = grade("");
    assert_eq!(rows[0]["score"], Value::Null, "{rows:#?}");
    assert_has(&rows[0]["note"], "PermissionError");
}

#[test]
#[ignore = "needs Landlock: `cargo xtask ci --only course` runs it"]
fn a_correct_program_keeps_its_score_or_gets_a_note_but_never_a_lower_score() {
    let teacher = Teacher::new();
    let solved = teacher.read("solved/main.py");
    let own_places = "import os, tempfile\nopen('a.log', 'w'); open(os.path.expanduser('~/b.log'), 'w'); \
                      tempfile.TemporaryFile(); open(os.devnull, 'w'); assert 'COURSE_API_KEY' not in os.environ";
    teacher.write("class/a.py", &format!("{own_places}\n{solved}"));
    teacher.write("class/b.py", &format!("open(__file__ + '.log', 'w')\n{solved}"));
    let outside = format!("open({}, 'w'); message = {{", json!(teacher.0.join("debug.log")));
    teacher.write("class/c.py", &solved.replace("message = {", &outside));
    let mut grade = teacher.command("lab grade --lab echo --scene hello --json class");
    let rows: Vec<Value> =
        serde_json::from_str(&run(grade.env("COURSE_API_KEY", "x")).stdout).unwrap();
    assert_eq!(column(&rows, "score"), json!([100, 100, null]), "{rows:#?}");
    assert_eq!(rows[0]["note"], Value::Null);
    assert_has(&rows[1]["note"], "writes to its own folder");
    assert_has(&rows[2]["note"], "--unconfined");
}

#[test]
#[ignore = "needs Landlock: `cargo xtask ci --only course` runs it"]
fn a_traceback_cannot_make_the_check_quote_the_teachers_lab() {
    let teacher = Teacher::new();
    teacher.write("quick/manifest.toml", "variant-of = 'echo' # for teachers only\n");
    let file = json!(teacher.0.join("quick/manifest.toml"));
    let traceback =
        format!("Traceback (most recent call last):\n  File {file}, line 1, in f\nValueError: x");
    teacher.write("class/eve.py", &format!("import sys\nsys.exit({})", json!(traceback)));
    for (option, is_quoted) in [(" --unconfined", true), ("", false)] {
        let (rows, _) = teacher.grade(&format!("--lab ./quick --scene hello{option}"));
        let story = rows[0]["failure"]["story"].as_str().unwrap();
        assert_eq!(story.contains("for teachers only"), is_quoted, "{story}");
    }
}

fn grade_with_go(teacher: &Teacher, options: &str) -> Vec<Value> {
    let path = env::var_os("PATH").unwrap();
    let folders = ["go/bin", "node/bin"].map(foreign).into_iter().chain(env::split_paths(&path));
    let mut grade = teacher.command(&format!("lab grade {options} --json class"));
    grade
        .env("PATH", env::join_paths(folders).unwrap())
        .env("GOCACHE", foreign("go").join("cache"));
    // With a C compiler, Go uses cgo for the network.
    grade.envs([("CGO_ENABLED", "1"), ("CC", "cc")]);
    serde_json::from_str(&run_within(CHECK_TIMEOUT, &mut grade).stdout).unwrap()
}

#[test]
#[ignore = "needs Landlock and Go: `cargo xtask ci --only course` runs it"]
fn a_project_in_go_is_compiled_by_the_check_or_by_its_own_command() {
    let teacher = Teacher::new();
    teacher.write("class/ann/lab.toml", "lab = 'queue-server'\ncommand = 'go run main.go'");
    teacher.write(
        "class/ann/main.go",
        "package main\n\nfunc main() { panic(\"built and started\") }\n",
    );
    teacher.run("lab solution queue-server --go --write class/bob").success();
    // The cache has no result for this file, so cgo has to run.
    let unique = format!("package main\n\n// // {}\nimport \"C\"\n", teacher.0.path().display());
    teacher.write("class/bob/c.go", &unique);
    let rows = grade_with_go(&teacher, "--lab queue-server");
    assert_has(&rows[0]["failure"]["story"], "panic: built and started");
    assert_eq!(column(&rows, "score"), json!([null, 100]), "{rows:#?}");
}

#[test]
#[ignore = "needs Landlock, Go and Node: `cargo xtask ci --only course` runs it"]
fn typescript_and_the_compiler_of_go_are_confined_too() {
    let teacher = Teacher::new();
    teacher.write("library/go.mod", "module library\n");
    teacher.write("library/library.go", "package library\n");
    for (flag, folder) in
        [("--typescript", "a"), ("--typescript", "b"), ("--go", "c"), ("--go", "d")]
    {
        teacher.run(&format!("lab solution echo {flag} --write class/{folder}")).success();
    }
    let library = teacher.0.join("library");
    let read = format!(
        "process.getBuiltinModule('fs').readFileSync({});\n",
        json!(library.join("go.mod"))
    );
    teacher.write("class/b/main.ts", &(read + &teacher.read("class/b/main.ts")));
    let module = format!(
        "module d\ngo 1.22\nrequire library v0.0.0\nreplace library => {}\n",
        json!(library)
    );
    teacher.write("class/d/go.mod", &module);
    teacher.write("class/d/more.go", "package main\n\nimport _ \"library\"\n");
    let scores = |option: &str| {
        column(&grade_with_go(&teacher, &format!("--lab echo --scene hello{option}")), "score")
    };
    assert_eq!(scores(""), json!([100, null, 100, null]));
    assert_eq!(scores(" --unconfined"), json!([100, 100, 100, 100]));
}

#[test]
#[ignore = "needs root: `cargo xtask ci --only course` runs it"]
fn a_leak_fails_with_a_score_before_a_small_container_runs_out_of_memory() {
    let teacher = Teacher::new();
    let solved = teacher.read("solved/main.py");
    // This is less than a node's own limit, so only the cgroup's limit can fail it.
    teacher.write(
        "class/ann.py",
        &format!("import os\nkept = b'x' * (600 << 20)\nos.urandom(50 << 20)\n{solved}"),
    );
    teacher.write("class/bob.py", &solved);
    let grade = |limit_mib: u64| -> Vec<Value> {
        // In a mount namespace of its own, the command finds this limit for both versions of cgroups.
        let script = "mount -t tmpfs none /sys/fs/cgroup && mkdir /sys/fs/cgroup/memory && \
                      echo $1 | tee /sys/fs/cgroup/memory.max > /sys/fs/cgroup/memory/memory.limit_in_bytes && \
                      exec \"$0\" lab grade --lab echo --scene hello --json class";
        let mut unshare = command("unshare");
        unshare.current_dir(teacher.0.path()).args(["--mount", "sh", "-c", script]).arg(program());
        let output = run_within(CHECK_TIMEOUT, unshare.arg((limit_mib << 20).to_string()));
        serde_json::from_str(&output.stdout).unwrap_or_else(|_| panic!("{output:?}"))
    };
    let rows = grade(768);
    assert_eq!(column(&rows, "score"), json!([0, 100]), "{rows:#?}");
    assert_has(&rows[0]["failure"]["story"], "more than 480 MiB");
    assert_eq!(column(&grade(384), "score"), json!([null, 100]));
    assert_eq!(column(&grade(2048), "score"), json!([100, 100]));
}
