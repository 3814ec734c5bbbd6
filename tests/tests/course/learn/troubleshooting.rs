//! The troubleshooting page quotes only messages that the program really has, and names only buttons that exist.

use std::fs;

use harness::{command, program, run};
use labs::{CodeLanguage::Python, Lab, Version};
use node_tester::language::Language;

use crate::{
    browser::editor::labs_on_disk::code,
    course::learn::{machine_access::Learn, second_start::second_start},
};

const REPLY: &str = "print(json.dumps(message), flush=True)";
/// Faulty replacements for the `REPLY` line in the solution of `echo`.
const MISTAKES: [&str; 4] =
    ["nothing()", "pass", "print(json.dumps(message))", "print('note', flush=True)"];
/// Another faulty replacement. The checker needs seconds to distinguish it from a slow program.
const ENDLESS_LOOP: &str = "while True: pass";

/// Makes the mistakes that the page describes, and returns all that the commands print.
fn provoke_messages(language: Language) -> String {
    let learn = Learn::start(|_| {});
    let nowhere = learn.folder.join("nowhere");
    let mut commands = Vec::new();

    let mut again = second_start(&learn);
    again.arg("--no-open");
    commands.push(again);
    let mut port_in_use = second_start(&learn);
    port_in_use.arg("--no-open").env("XDG_STATE_HOME", &nowhere);
    commands.push(port_in_use);
    let mut outside_lab = learn.terminal();
    outside_lab.args(["lab", "check"]);
    commands.push(outside_lab);

    let solution = code(Lab::named("echo").unwrap(), Python, Version::Solution);
    for (index, mistake) in MISTAKES.into_iter().chain([ENDLESS_LOOP]).enumerate() {
        let name = format!("mistake-{index}.py");
        fs::write(learn.path(&name), solution.replace(REPLY, mistake)).unwrap();
        let mut check = learn.terminal();
        check.args(["lab", "check", "--lab", "echo", &name]);
        commands.push(check);
    }
    let mut without_python = command(format!("PATH={}", nowhere.display()));
    without_python.arg(program()).args(["lab", "check", "--lab", "echo"]);
    without_python.arg(learn.path("mistake-0.py")).env("XDG_STATE_HOME", &nowhere);
    commands.push(without_python);

    let outputs = commands.iter_mut().map(|command| run(command.args(["--lang", language.tag()])));
    outputs.map(|output| output.stdout + &output.stderr).collect()
}

/// The texts of the editor in one language, with the strings that span lines joined.
fn texts_of_editor(language: Language) -> String {
    let (_, script) = book::editor_files().find(|(name, _)| name == "texts.js").unwrap();
    let (english, french) = script.split_once("const FRENCH").unwrap();
    language.choose([english, french]).replace("\"\n    + \"", "")
}

#[test]
#[ignore = "waits for an endless loop: `cargo xtask ci --only play` runs it"]
fn the_troubleshooting_page_quotes_real_messages_and_buttons() {
    for language in Language::ALL {
        let page = book::file(&format!("{}/troubleshooting.md", language.tag())).unwrap();
        let editor = texts_of_editor(language);
        let printed = provoke_messages(language);
        let pieces: Vec<&str> = page.split("**").collect();
        for label in pieces.iter().skip(1).step_by(2) {
            assert!(editor.contains(&format!("\"{label}\"")), "no button is called {label}");
        }
        let prose: String = pieces.into_iter().step_by(2).collect();
        let messages: Vec<&str> = prose.split('*').skip(1).step_by(2).collect();
        assert!(messages.len() > 15, "{messages:?}");
        for message in messages {
            let is_real = printed.contains(message) || editor.contains(message);
            assert!(is_real, "nothing says `{message}`:\n{printed}");
        }
    }
}
