//! A slip in TypeScript gets its line and its advice in each browser, although their engines word errors differently.

use std::{
    env::{self, consts::ARCH},
    fs,
};

use base64::{Engine, prelude::BASE64_STANDARD};
use harness::{Folder, Process, command, foreign, require_program};
use serde_json::{Value, json};
use tester::{
    advice,
    language::Language,
    traceback::{Activity, Frame, Traceback},
    turn::Misbehaviour,
};

use crate::play::{browser::Browser, learn_site::Site};

/// The first line of each program.
const BEGINNING: &str =
    "import { Node } from './library/node.ts'; const node = new Node(), body: any = {};";

/// Its second line, and a part of the advice or of the log.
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
    ("for (const entry of body.entries as number[]) console.log(entry);", "is no list"),
    ("for (const entry of body) {}", "is no list"),
    ("const all = [...body.entries];", "is no list"),
    ("function retry() { retry(); } retry();", "calls itself"),
    ("require('./node.ts');", "Use `import`"),
    ("node.on_init(() => {});", "TypeScript spells `onInit`"),
    ("node.after(1, console.log());", "calls the function at once"),
    ("enum Role { Leader }", "Use strings instead"),
    ("node.after(5000, () => {}); throw new Error();", "warning: main.ts:2: this timer"),
];

pub(super) fn open_firefox(address: &str, profile: &Folder) -> Process {
    require_program("firefox-esr");
    let preferences =
        "user_pref('network.dns.disabled', true); user_pref('network.proxy.type', 0);";
    fs::write(profile.join("user.js"), preferences).unwrap();
    let mut firefox = command("firefox-esr");
    firefox.args(["--headless", "--no-remote", "--profile"]).arg(profile.path()).arg(address);
    Process::watch(firefox.env("HOME", profile.path()).env("TMPDIR", profile.path()))
}

/// A site with only the editor, and with Amaro out of Node, as `cargo xtask play` takes it.
fn serve_editor() -> Site {
    let node = env::var_os("ARCHIPEL_NODE").unwrap_or_else(|| foreign("node/bin/node").into());
    let source = "process.binding('natives')['internal/deps/amaro/dist/index']";
    let amaro = harness::run(command(node).args(["--print", source])).success();
    let modules =
        [("amaro.js".into(), &*amaro), ("modules.json".into(), r#"{"amaro":"amaro.js"}"#)];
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

/// `open` shows an address in a browser, which runs until its result is dropped.
fn assert_each_slip_is_explained<T>(open: impl FnOnce(&str, &Folder) -> T) {
    let (site, profile) = (serve_editor(), Folder::new("profile"));
    let programs = SLIPS.map(|(line, _)| format!("{BEGINNING}\n{line}"));
    // The page reports to the log of the file server.
    let page = format!(
        "<body><script type=module>
        import {{ openSandbox }} from './play/editor/sandbox.js';
        const modules = {{ 'library/node.ts': await (await fetch('play/editor/library/node.ts')).text() }};
        const session = openSandbox();
        for (const program of {}) {{
            const result = await session.ask({{ ask: 'run', language: 'TypeScript', program, modules }});
            await fetch(`?result=${{btoa(JSON.stringify(result))}}`, {{ cache: 'no-store' }});
        }}
        </script>",
        json!(programs)
    );
    fs::write(site.folder.join("course/slips.html"), page).unwrap();
    let _browser = open(&format!("{}/slips.html", site.address), &profile);
    for ((source, expected), program) in SLIPS.into_iter().zip(programs) {
        let request = site.server.wait_for_line("?result=");
        let encoded = request.split_once("?result=").unwrap().1.split(' ').next().unwrap();
        let result: Value =
            serde_json::from_slice(&BASE64_STANDARD.decode(encoded).unwrap()).unwrap();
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
}

#[test]
#[ignore = "needs Chromium and Node: `cargo xtask ci --only play` runs it"]
fn slips_are_explained_in_chromium() {
    assert_each_slip_is_explained(|address, _| {
        let mut browser = Browser::start();
        browser.call("Page.navigate", json!({ "url": address }));
        browser
    });
}

#[test]
#[ignore = "needs Firefox and Node: `cargo xtask ci --only play` runs it"]
fn slips_are_explained_in_firefox() {
    assert_each_slip_is_explained(open_firefox);
}

#[test]
#[ignore = "needs WebKit and Node: `cargo xtask ci --only play` runs it"]
fn slips_are_explained_in_webkit() {
    assert_each_slip_is_explained(|address, profile| {
        // This browser needs a screen. Xvfb chooses a free one, and prints its number.
        let screen =
            Process::watch(command("sh").args(["-c", "exec Xvfb -displayfd 1 2>/dev/null"]));
        let mut webkit = command(format!("/usr/lib/{ARCH}-linux-gnu/webkit2gtk-4.1/MiniBrowser"));
        webkit.env("DISPLAY", format!(":{}", screen.wait_for_line("")));
        (Process::watch(webkit.arg(address).env("HOME", profile.path())), screen)
    });
}
