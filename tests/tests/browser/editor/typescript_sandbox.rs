//! TypeScript in each browser's sandbox. Modules behave as in Node, and a mistake is reported with its line and advice,
//! although the engines word errors differently.

use std::{
    collections::BTreeMap,
    env::{self, consts::ARCH},
    fs,
    process::Command,
};

use base64::{Engine, prelude::BASE64_STANDARD};
use harness::{Folder, Process, command, foreign};
use node_tester::{
    advice,
    language::Language,
    traceback::{Activity, Frame, Traceback},
    turn::Misbehaviour,
};
use serde_json::{Value, json};

use crate::browser::{
    drivers::{chromium::Browser, driver::Driver, firefox::Firefox},
    editor::static_site::Site,
};

/// The first line of each program.
const BEGINNING: &str =
    "import { Node } from './library/node.ts'; const node = new Node(), body: any = {};";

/// The second line of each program, and an expected part of the advice or the log.
const SLIPS: [(&str, &str); 16] = [
    ("const term = 0; function next() { term += 1; } next();", "with `let` instead"),
    (
        "function count() { votes.add(1); } count(); const votes = new Set();",
        "Move the declaration",
    ),
    ("const table = new Map(); table.get(1)!.add(2);", "`table.get(1)` is `undefined`"),
    ("const log = []; body.last = log[log.length - 1].term;", "nothing at this index"),
    ("(body.task as Task).done = body.done;", "is `undefined`"),
    ("body.entries[0];", "is `undefined`"),
    ("function pay(message) { message.body.amount; } pay();", "got no message"),
    ("for (const entry of body.entries as number[]) console.log(entry);", "is not a list"),
    ("for (const entry of body) {}", "is not a list"),
    ("const all = [...body.entries];", "is not a list"),
    ("function retry() { retry(); } retry();", "calls itself"),
    ("require('./node.ts');", "Use `import`"),
    ("node.on_init(() => {});", "TypeScript spells `onInit`"),
    ("node.after(1, console.log());", "the function is called immediately"),
    ("enum Role { Leader }", "Use strings instead"),
    ("node.after(5000, () => {}); throw new Error();", "warning: main.ts:2: this timer"),
];

fn node() -> Command {
    command(env::var_os("ARCHIPEL_NODE").unwrap_or_else(|| foreign("node/bin/node").into()))
}

/// A site with only the editor, and with Amaro and Acorn extracted from Node, as `cargo xtask play` does.
fn serve_editor() -> Site {
    let [amaro, acorn] = ["amaro/dist/index", "acorn/acorn/dist/acorn"].map(|name| {
        let source = format!("process.binding('natives')['internal/deps/{name}']");
        harness::run(node().args(["--print", &source])).success()
    });
    let modules = [
        ("amaro.js".into(), &*amaro),
        ("acorn.js".into(), &*acorn),
        ("modules.json".into(), r#"{"amaro":"amaro.js","acorn":"acorn.js"}"#),
    ];
    let folder = Folder::new("site");
    let write = |(name, text): (String, &str)| {
        let path = folder.join("course/play/editor").join(name);
        fs::create_dir_all(path.parent().unwrap()).unwrap();
        fs::write(path, text).unwrap();
    };
    book::editor_files().for_each(write);
    modules.into_iter().for_each(write);
    Site::serve(folder)
}

/// The programs of `typescript_sandbox.txt`, each with its title and its files.
fn programs_with_modules() -> Vec<(&'static str, BTreeMap<&'static str, &'static str>)> {
    let program = |text: &'static str| {
        let mut files = text.split("\n--- ").map(|file| file.split_once('\n').unwrap());
        let (title, main) = files.next().unwrap();
        (
            title,
            files.chain([("main.ts", main), ("package.json", r#"{"type":"module"}"#)]).collect(),
        )
    };
    include_str!("typescript_sandbox.txt").split("\n=== ").skip(1).map(program).collect()
}

fn assert_same_as_in_node(title: &str, files: &BTreeMap<&str, &str>, result: &Value) {
    let folder = Folder::new("modules");
    for (name, text) in files {
        fs::create_dir_all(folder.join(name).parent().unwrap()).unwrap();
        fs::write(folder.join(name), text).unwrap();
    }
    let real = harness::run(node().arg(folder.join("main.ts")));
    let error = real.stderr.lines().find(|line| line.contains("Error: "));
    let line =
        real.stderr.lines().find_map(|line| line.split_once("main.ts:")?.1.parse::<u32>().ok());
    let in_page = json!([result["output"], result["end"]["error"][0], result["end"]["lines"][0]]);
    assert_eq!(in_page, json!([real.stdout, error, line]), "{title}: {result}");
}

fn next_result(site: &Site) -> Value {
    let request = site.server.wait_for_line("?result=");
    let encoded = request.split_once("?result=").unwrap().1.split(' ').next().unwrap();
    // `btoa` encodes the text as Latin-1, so each byte is one character.
    let text: String =
        BASE64_STANDARD.decode(encoded).unwrap().into_iter().map(char::from).collect();
    serde_json::from_str(&text).unwrap()
}

/// `open` opens a URL in a browser, which keeps running until the returned value is dropped.
fn assert_typescript_works<T>(open: impl FnOnce(&str, &Folder) -> T) {
    let site = serve_editor();
    let profile = Folder::new("profile");
    let programs = SLIPS.map(|(line, _)| format!("{BEGINNING}\n{line}"));
    let with_modules = programs_with_modules();
    let folders = programs.iter().map(|program| json!({ "main.ts": program }));
    let folders: Value =
        folders.chain(with_modules.iter().map(|(_, files)| json!(files))).collect();
    // The page reports its result by requesting a URL, which then appears in the file server's log.
    let page = format!(
        "<meta charset=utf-8><body><script type=module>
        import {{ openSandbox }} from './play/editor/sandbox.js';
        const library = await (await fetch('play/editor/library/node.ts')).text();
        const session = openSandbox();
        for (const {{ 'main.ts': program, ...modules }} of {folders}) {{
            modules['library/node.ts'] = library;
            const result = await session.ask({{ ask: 'run', language: 'TypeScript', program, modules }});
            await fetch(`?result=${{btoa(JSON.stringify(result))}}`, {{ cache: 'no-store' }});
        }}
        </script>"
    );
    fs::write(site.folder.join("course/slips.html"), page).unwrap();
    let _browser = open(&format!("{}/slips.html", site.address), &profile);
    for ((source, expected), program) in SLIPS.into_iter().zip(programs) {
        let result = next_result(&site);
        assert_eq!(result["end"]["lines"][0], 2, "{source}\n{result}");
        let function = advice::lines_down_to(&program, 2);
        let traceback = Traceback {
            error: serde_json::from_value(result["end"]["error"].clone()).unwrap(),
            frames: vec![Frame {
                file: "main.ts".into(),
                line: 2,
                source: source.into(),
                function,
            }],
            activity: Activity::Starting,
            log: Vec::new(),
        };
        let crash = Misbehaviour {
            node: 0,
            kind: "exit",
            sentence: result["output"].to_string(),
            last_input: None,
            log_end: Vec::new(),
            traceback: Some(Box::new(traceback)),
        };
        let told = crash.explain(Language::English);
        assert!(told.contains(expected), "{source}\n{result}\n{told}");
    }
    for (title, files) in with_modules {
        assert_same_as_in_node(title, &files, &next_result(&site));
    }
}

#[test]
#[ignore = "needs Chromium and Node: `cargo xtask ci --only play` runs it"]
fn in_chromium_typescript_gives_the_same_results_and_errors_as_nodejs() {
    assert_typescript_works(|address, _| {
        let mut browser = Browser::start();
        browser.call("Page.navigate", json!({ "url": address }));
        browser
    });
}

#[test]
#[ignore = "needs Firefox and Node: `cargo xtask ci --only play` runs it"]
fn in_firefox_typescript_gives_the_same_results_and_errors_as_nodejs() {
    assert_typescript_works(|address, _| {
        let mut firefox = Firefox::start();
        firefox.open(address);
        firefox
    });
}

#[test]
#[ignore = "needs WebKit and Node: `cargo xtask ci --only play` runs it"]
fn in_webkit_typescript_gives_the_same_results_and_errors_as_nodejs() {
    assert_typescript_works(|address, profile| {
        // This browser needs a screen. Xvfb chooses a free one, and prints its number.
        let screen =
            Process::watch(command("sh").args(["-c", "exec Xvfb -displayfd 1 2>/dev/null"]));
        let mut webkit = command(format!("/usr/lib/{ARCH}-linux-gnu/webkit2gtk-4.1/MiniBrowser"));
        webkit.env("DISPLAY", format!(":{}", screen.wait_for_line("")));
        (Process::watch(webkit.arg(address).env("HOME", profile.path())), screen)
    });
}
