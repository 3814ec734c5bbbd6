//! `python -m archipel`, where the program is not on the path. `cargo xtask package --test` installs a real wheel.

use std::{fs, os::unix::fs::symlink, process::Command};

use harness::{
    Folder, Process, TIMEOUT, command,
    http::{exchange, text_of},
    program, run,
};

/// A folder with the files that pip installs.
fn install() -> Folder {
    let folder = Folder::new("launcher");
    for (name, text) in [
        ("packages/archipel/__init__.py", ""),
        ("packages/archipel/__main__.py", include_str!("../../../xtask/src/package/launcher.py")),
        ("packages/archipel-1.dist-info/RECORD", "../my scripts/archipel,,\n"),
        ("csv.py", "raise SystemExit('a module of the learner was imported')"),
    ] {
        fs::create_dir_all(folder.join(name).parent().unwrap()).unwrap();
        fs::write(folder.join(name), text).unwrap();
    }
    fs::create_dir(folder.join("my scripts")).unwrap();
    symlink(program(), folder.join("my scripts/archipel")).unwrap();
    folder
}

fn shell(folder: &Folder, line: &str) -> Command {
    let mut shell = command("sh");
    shell.args(["-c", line]).current_dir(folder.path()).env("LC_ALL", "C.UTF-8");
    shell.env("PYTHONPATH", folder.join("packages")).env("XDG_STATE_HOME", folder.join("state"));
    shell
}

#[test]
#[ignore = "long: `cargo xtask ci --only real` or `--only labs` runs it"]
fn printed_commands_work_as_they_are_pasted() {
    let folder = install();
    let paste = |line: &str, code| {
        let result = run(&mut shell(&folder, line));
        let text = format!("{}{}", result.stdout, result.stderr);
        assert_eq!(result.code, Some(code), "{line}: {text}");
        assert!(!text.replace("-m archipel ", "").contains("archipel l"), "{line}: {text}");
        text
    };
    let mut text = paste("python3 -m archipel lab list", 0);
    for (label, code) in [("Begin the next lab:", 0), ("Check your work:", 1), ("Get a hint:", 0)] {
        text = paste(text.lines().find_map(|line| line.strip_prefix(label)).unwrap(), code);
    }
    for (line, code) in [("lab new --help", 0), ("lab nwe", 2), ("learn no-such-page", 2)] {
        assert!(paste(&format!("python3 -m archipel {line}"), code).contains("-m archipel l"));
    }
}

#[test]
fn the_book_shows_commands_that_its_reader_can_type() {
    let folder = install();
    let learn =
        Process::watch(&mut shell(&folder, "exec python3 -m archipel learn --no-open --port 0"));
    let line = learn.wait_for_line("The course is at");
    let request = text_of("GET", "/en/queue-labs/echo.html", "host: localhost\r\n", "");
    let page = exchange(line.split('/').nth(2).unwrap(), request.as_bytes(), TIMEOUT).unwrap().text;
    assert!(page.contains(" -m archipel lab new echo --python\n"), "{page}");
}
