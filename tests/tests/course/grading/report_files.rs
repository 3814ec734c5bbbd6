//! The files of `--csv`, `--junit` and `--gradescope`: a report destroys no work and changes no grade.

use std::fs;

use serde_json::json;

use super::gradebook::{Teacher, column};

#[test]
fn a_report_replaces_neither_a_program_nor_a_file_that_the_command_reads() {
    let teacher = Teacher::new();
    let files = [
        ("class/ann.py", "import sys"),
        ("class/bob/main.py", "import os"),
        ("class/bob/AUTHORS.txt", "Bob\nDi"),
        ("class/bob/config.json", r#"{"score": 3, "needs_review": true}"#),
        ("class/bob/data.csv", "name,id,score,total,note,order details,first failure"),
        ("class/bob/tests.xml", "<?xml version='1.0'?>\n<settings><testsuites/></settings>"),
        ("class/bob/table.py", "HEADER = '''\nname,first failure,score\n'''"),
        ("class/bob/server", "\x7fELF"),
        ("class/cy.ZIP", "an archive"),
        ("unrelated.py", ""),
        ("own/manifest.toml", "variant-of = 'echo'"),
    ];
    for (path, text) in files {
        teacher.write(path, text);
    }
    teacher.script(&["export", "few"]);
    fs::rename(teacher.0.join("export.zip"), teacher.0.join("export")).unwrap();
    for line in [
        "lab grade --lab echo --junit ./class/ann.py class/ann.py",
        "lab grade --lab echo --junit class/ann.py class",
        "lab grade --lab echo --junit unrelated.py class",
        "lab grade --lab echo --csv class/cy.ZIP class",
        "lab grade --lab echo --csv class/bob/table.py class",
        "lab grade --lab echo --junit export export",
        "lab grade --lab echo --junit class/bob/AUTHORS.txt class",
        "lab grade --lab echo --lab pay-once --csv class/bob/data.csv class",
        "lab grade --lab echo --junit class/bob/tests.xml class",
        "lab grade --lab echo --gradescope class/bob/config.json class/bob",
        "lab grade --lab ./own --junit own/manifest.toml class",
        "lab check --lab echo --junit class/bob/main.py class/bob",
        "lab check --lab echo --junit class/bob/server class/bob",
        "lab check --junit solved/lab.toml solved/main.py",
        "lab check --lab ./own --csv own/manifest.toml solved",
    ] {
        teacher.run(line).expect(2, "A report would replace");
    }
    for (path, text) in files {
        assert_eq!(teacher.read(path), text);
    }
    for same in ["./both", "class/../both"] {
        teacher
            .run(&format!("lab grade --lab echo --csv both --junit {same} class"))
            .expect(2, "Two reports");
    }
}

#[test]
fn a_report_is_written_again_in_a_learners_folder_and_keeps_what_it_replaces() {
    let teacher = Teacher::new();
    let foreign = "<?xml version=\"1.0\" encoding=\"UTF-8\"?>\n<testsuites name=\"pytest\"/>";
    teacher.write("solved/report.xml", foreign);
    // A script may have created the file, as `mktemp` does.
    teacher.write("solved/results.json", "");
    let reports =
        "--csv solved/grades.csv --junit solved/report.xml --gradescope solved/results.json";
    let check = || teacher.run(&format!("lab check --scene hello {reports} solved")).success();
    check();
    let edited = ["grades.csv", "results.json", "report.xml"].map(|name| {
        let path = format!("solved/{name}");
        let title = if name == "grades.csv" { "Week 1,,\n" } else { "" };
        let text = format!("{title}{}\n", teacher.read(&path));
        teacher.write(&path, &text);
        text
    });
    check();
    assert_eq!(teacher.read("solved/grades.backup-1.csv"), edited[0]);
    assert_eq!(teacher.read("solved/results.backup-1.json"), edited[1]);
    assert_eq!(teacher.read("solved/report.backup-1.xml"), foreign);
    assert!(!teacher.0.join("solved/report.backup-2.xml").exists());

    teacher.write("notes.txt", "my notes");
    teacher.run("lab check --scene hello --junit notes.txt solved").success();
    assert_eq!(teacher.read("notes.backup-1.txt"), "my notes");
}

#[test]
fn the_folder_of_the_reports_is_no_student_and_a_report_lists_only_tests_that_ran() {
    let teacher = Teacher::new();
    teacher.write("class/ann/main.py", &teacher.run("lab solution echo --python").success());
    teacher.write("class/bob/README.md", "I will begin soon.");
    fs::create_dir(teacher.0.join("class/reports")).unwrap();
    for _ in 0..2 {
        let (rows, notices) = teacher.grade(
            "--lab echo --scene hello --csv class/reports/grades.csv --junit class/ann/report.xml",
        );
        assert_eq!(column(&rows, "name"), json!(["ann", "bob"]));
        assert!(notices.contains("Not graded: reports."), "{notices}");
    }
    fs::create_dir(teacher.0.join("class/echo-reports")).unwrap();
    for _ in 0..2 {
        let (rows, _) = teacher.grade("--lab echo --lab pay-once --seed 1 --csv class/term.csv");
        assert_eq!(column(&rows, "name"), json!(["ann", "bob", "ann", "bob"]));
    }
    let report = teacher.read("class/ann/report.xml");
    assert!(report.contains("hello") && !report.contains("random tests"), "{report}");
}
