//! `archipel lab grade` for a term: several labs, pairs and interruptions; and the files for Gradescope and GitHub.

use std::{env, fs};

use harness::{Process, Signal, command, program, run};
use serde_json::{Value, json};

use crate::course::grading::gradebook::Teacher;

const X86_64: u8 = 62;
const TWO_LABS: &str = "lab grade --lab echo --lab pay-once --seeds 1 --csv grades.csv";
const WHEEL: &str = "archipel-musllinux_1_1_x86_64.whl";

/// The name, the scores and the total in each row of the gradebook.
fn grades(teacher: &Teacher) -> Vec<String> {
    let cells = |row: &Value| {
        ["name", "echo", "pay-once", "total"].map(|title| row[title].as_str().unwrap()).join("|")
    };
    teacher.script(&["csv", "grades.csv"]).as_array().unwrap().iter().map(cells).collect()
}

fn solutions(teacher: &Teacher) -> [String; 2] {
    teacher.run("lab solution pay-once --python --write paid").success();
    ["solved/main.py", "paid/main.py"].map(|path| teacher.read(path))
}

/// Writes the header of a static executable for this processor as the file `header`, and a wheel with it.
fn write_wheel(teacher: &Teacher, processor: u8) {
    let mut header = b"\x7fELF\x02\x01".to_vec();
    header.resize(64, 0);
    header[0x12] = processor;
    let mut wheel = grading::ZipWriter::default();
    wheel.add("archipel-1.data/scripts/archipel", &header, 0o755).unwrap();
    fs::write(teacher.0.join(WHEEL), wheel.finish().unwrap()).unwrap();
    fs::write(teacher.0.join("header"), header).unwrap();
}

/// Runs a line of bash in the teacher's folder, with `archipel` on the path.
fn shell(teacher: &Teacher, line: &str) -> harness::CommandResult {
    let path = format!("{}:{}", program().parent().unwrap().display(), env::var("PATH").unwrap());
    let mut bash = command("bash");
    bash.current_dir(teacher.0.path())
        .env("PATH", path)
        .env("XDG_STATE_HOME", teacher.0.join("state"));
    run(bash.args(["-eo", "pipefail", "-c", line]))
}

#[test]
#[ignore = "long: `cargo xtask ci --only course` runs it"]
fn exports_of_two_platforms_give_one_weighted_row_for_each_student_and_partner() {
    let teacher = Teacher::new();
    let [echo, pay_once] = solutions(&teacher);
    teacher.write(
        "term/CS1-Echo-77/Zoë Lee_1_assignsubmission_file/main.py",
        &format!("# Authors: Zoe Lee, Bob Ray\n{echo}"),
    );
    teacher.write("term/CS1-Echo-77/Cy Fox_2_assignsubmission_file/report.pdf", "");
    // Naming a co-author who has handed in their own program does not affect that student's grade.
    let starter = format!("# Authors: Di Wu, Zoë Lee\n{}", teacher.read("begun/main.py"));
    teacher.write("term/CS1-Echo-77/Di Wu_3_assignsubmission_file/main.py", &starter);
    teacher.write("export/raybob_11_91_main.py", &pay_once);
    teacher.write("export/wudi_LATE_12_92_main.py", &pay_once);
    shell(&teacher, "python3 -m zipfile -c term/pay-once.zip export/*").success();
    teacher.run(&format!("{TWO_LABS} --weight pay-once=3 term"));
    assert_eq!(
        grades(&teacher),
        ["Bob Ray|100|100|100.00", "Cy Fox||0|", "Di Wu|0|100|75.00", "Zoë Lee|100|0|25.00"]
    );

    teacher.run(&format!("{TWO_LABS} --lab shards term")).expect(2, "no submissions for shards");
    teacher.run(&format!("{TWO_LABS} --weight shards=2 term")).expect(2, "--weight shards=2");
    teacher.write(
        "class.csv",
        "Identifier,Full name,Grade,Maximum Grade\n\
         Participant 1,Zoë Lee,,20\nParticipant 4,Bób Ray,,20\n",
    );
    teacher.run("lab grade --lab echo --seeds 1 --worksheet class.csv term/CS1-Echo-77");
    assert!(teacher.read("class-filled.csv").contains("Bób Ray,20.00"));
}

#[test]
#[ignore = "long: `cargo xtask ci --only course` runs it"]
fn interrupted_grading_keeps_its_seeds_and_rechecks_only_changed_submissions() {
    let teacher = Teacher::new();
    let [echo, pay_once] = solutions(&teacher);
    let trace = teacher.0.join("ann-has-run");
    teacher.write("term/ann/echo/main.py", &format!("open({}, 'w').close()\n{echo}", json!(trace)));
    teacher.write("term/bob/echo/main.py", &format!("{}\npass\n", teacher.read("begun/main.py")));
    // This program keeps the first run from ending before it is interrupted.
    teacher.write("term/bob/pay-once/main.py", "import signal\nsignal.pause()\n");
    let line = format!("{TWO_LABS} --first-seed random --unconfined term");
    let mut first = Process::watch(&mut teacher.command(&line));
    let seeds = first.wait_for_line("the same seeds");
    first.wait_for_line("pay-once, weight 1");
    first.signal(Signal::INT);
    first.wait_for_line("run the same command to resume");
    assert_eq!(first.wait().code(), Some(130));

    fs::remove_file(&trace).unwrap();
    teacher.write("term/bob/echo/main.py", &echo);
    teacher.write("term/bob/pay-once/main.py", &pay_once);
    let second = teacher.run(&line);
    assert!(second.stderr.contains(&seeds), "{second:?}");
    assert!(second.stderr.contains("saved results are reused"), "{second:?}");
    assert!(!trace.exists());
    assert_eq!(grades(&teacher), ["ann|100|0|50.00", "bob|100|100|100.00"]);
}

#[test]
#[ignore = "long: `cargo xtask ci --only course` runs it"]
fn a_finished_gradebook_keeps_its_seeds_and_its_results() {
    let teacher = Teacher::new();
    // This program's story differs in every check, because it names the program's temporary folder.
    let program = "import os\nprint(os.getcwd(), flush=True)\ninput()";
    teacher.write("class/ann.py", program);
    let grade = |options: &str| {
        let (rows, notices) = teacher.grade(&format!("--seeds 1 --csv grades.csv {options}"));
        let seed = notices.lines().find(|line| line.contains("the same seeds")).map(str::to_owned);
        (seed.unwrap(), rows[0]["failure"]["story"].as_str().unwrap().to_owned())
    };
    let first = grade("--lab echo --first-seed random");
    teacher.write("class/bob.py", &teacher.read("solved/main.py"));
    assert_eq!(grade("--lab echo --first-seed random"), first);
    assert_eq!(grade("--lab echo"), first);
    assert_eq!(teacher.script(&["csv", "grades.csv"])[1]["score"], "100");

    teacher.write("class/ann.py", &format!("{program}\npass"));
    let changed = grade("--lab echo --first-seed random");
    assert!(changed.0 == first.0 && changed.1 != first.1, "{changed:?}");
    // The feedback on one lab must not reveal the seeds of the next.
    fs::remove_file(teacher.0.join("class/bob.py")).unwrap();
    assert_ne!(grade("--lab pay-once --first-seed random").0, first.0);
    assert!(grade("--lab echo --first-seed 77").0.ends_with(" 77"));
}

#[test]
#[ignore = "long: `cargo xtask ci --only course` runs it"]
fn the_autograder_of_a_teachers_lab_writes_gradescopes_results() {
    let teacher = Teacher::new();
    teacher.write("quick/manifest.toml", "variant-of = \"echo\"\nseeds = 1\n");
    // `setup.sh` needs the internet, so the wheel is only packed, and the script finds archipel on the path.
    write_wheel(&teacher, X86_64);
    teacher.run(&format!("lab autograder gradescope --lab ./quick --wheel {WHEEL}")).success();
    let unpack = "rm -r quick; mkdir results; python3 -m zipfile -e autograder.zip source; bash -n source/setup.sh";
    shell(&teacher, unpack).success();
    let submit = |file: &str, text: &str| -> Value {
        teacher.write(&format!("submission/{file}"), text);
        shell(&teacher, "bash source/run_autograder").success();
        serde_json::from_str(&teacher.read("results/results.json")).unwrap()
    };
    let empty = submit("report.pdf", "");
    assert_eq!(json!([empty["score"], empty["extra_data"]["needs_review"]]), json!([0, true]));
    for (folder, score, status) in [("begun", 0, "failed"), ("solved", 100, "passed")] {
        let results = submit("main.py", &teacher.read(&format!("{folder}/main.py")));
        let last = results["tests"].as_array().unwrap().last().unwrap();
        assert_eq!(
            json!([results["score"], last["status"], results["output_format"]]),
            json!([score, status, "text"])
        );
    }
}

#[test]
#[ignore = "long: `cargo xtask ci --only course` runs it"]
fn the_workflow_fails_unless_every_committed_lab_passes() {
    let teacher = Teacher::new();
    teacher.run("lab autograder github --wheel archipel-win_amd64.whl").expect(2, "for Linux");
    teacher.run("lab autograder github --wheel archipel-musllinux_1_1_x86_64.whl").success();
    let workflow = teacher.read(".github/workflows/archipel.yml");
    let (_, script) = workflow.split_once("run: |").unwrap();
    for (change, fails) in [
        ("git init -q", true),
        ("mv solved 'my lab'; git add 'my lab'", false),
        ("git add begun", true),
    ] {
        let output =
            shell(&teacher, &format!("{change}; ({script}) || echo failed with $?")).success();
        assert_eq!(output.contains("failed with 1"), fails, "{change}: {output}");
    }
}

#[test]
#[ignore = "long: `cargo xtask ci --only course` runs it"]
fn every_replaced_gradebook_is_kept_as_a_backup() {
    let teacher = Teacher::new();
    teacher.write("term/echo/Ann/report.pdf", "");
    teacher.write("term/pay-once/Ann/report.pdf", "");
    let grade_term = || teacher.run(&format!("{TWO_LABS} term"));
    assert!(grade_term().stdout.contains("To complete these totals"));
    let term = teacher.read("grades.csv");
    grade_term();
    assert!(!teacher.0.join("grades.backup-1.csv").exists());

    // Excel may save the sheet in another encoding than UTF-8.
    let edited = b"Zo\xe9;80";
    fs::write(teacher.0.join("grades.csv"), edited).unwrap();
    grade_term().expect(1, "grades.backup-1.csv");
    let single = teacher.run("lab grade --lab echo --seeds 1 --csv grades.csv solved/main.py");
    assert!(single.stderr.contains("grades.backup-2.csv"), "{single:?}");
    single.success();
    assert_eq!(fs::read(teacher.0.join("grades.backup-1.csv")).unwrap(), edited);
    assert_eq!(teacher.read("grades.backup-2.csv"), term);
    assert!(teacher.read("grades.csv").contains("100"));
}

#[test]
fn a_hand_in_that_looks_like_a_moodle_export_keeps_the_name_of_its_sender() {
    let teacher = Teacher::new();
    teacher.write("class/hand-ins.json", "[]");
    teacher.write("class/echo/Eve/Ann Lee_1_assignsubmission_file/report.pdf", "");
    teacher.write("class/pay-once/Bob/report.pdf", "");
    let output = teacher.run("lab grade --lab echo --json class");
    let rows: Vec<Value> = serde_json::from_str(&output.stdout).unwrap();
    assert_eq!(rows.iter().map(|row| &row["name"]).collect::<Vec<_>>(), ["Eve"]);
}

#[test]
fn an_autograder_is_refused_if_its_program_cannot_run_on_gradescope() {
    let teacher = Teacher::new();
    let bundle =
        |option: &str| teacher.run(&format!("lab autograder gradescope --lab echo {option}"));
    let arm = 183;
    write_wheel(&teacher, arm);
    bundle(&format!("--wheel {WHEEL}")).expect(2, "is not a program for Linux on x86-64");
    bundle("--program header").expect(2, "shows how to build one");
    assert!(!teacher.0.join("autograder.zip").exists());

    // This header passes for a program, but cannot run. The students must still get an explanation.
    write_wheel(&teacher, X86_64);
    bundle("--program header").success();
    let unpack = "mkdir results submission; python3 -m zipfile -e autograder.zip source; chmod +x source/bin/*";
    shell(&teacher, &format!("{unpack}; bash source/run_autograder")).success();
    let results: Value = serde_json::from_str(&teacher.read("results/results.json")).unwrap();
    assert!(results["output"].as_str().unwrap().contains("The autograder has failed"), "{results}");
}
