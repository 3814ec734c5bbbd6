//! The labs on the static site: a plain file server hosts the site under a subpath, and programs run in the browser.

use std::{
    env, fs,
    path::{Path, PathBuf},
    time::Instant,
};

use harness::{Folder, Process, TIMEOUT, archipel, command, run_within};
use labs::{CodeLanguage, Lab, LabFolder, Version, labs};
use node_tester::language::Language;
use serde_json::{Value, json};

use crate::{
    browser::{
        click,
        drivers::{chromium::Browser, driver::Driver, firefox::Firefox},
        editor::labs_on_disk::{
            LEARNER, check, check_endless_loop, code, load, open_lab, result, text_of,
            type_program, watch_run,
        },
    },
    course::learn::machine_access::add_node,
};

use CodeLanguage::{Python, TypeScript};

/// The site in the folder `course` of a file server.
pub(crate) struct Site {
    pub(crate) server: Process,
    pub(crate) address: String,
    pub(crate) folder: Folder,
}

impl Site {
    pub(crate) fn start() -> Self {
        let folder = Folder::new("site");
        // The export takes seconds of CPU time, and competes with browsers that raise their own priority when they run
        // as root.
        run_within(10 * TIMEOUT, archipel().args(["learn", "--out"]).arg(folder.join("course")))
            .success();
        Self::serve(folder)
    }

    pub(crate) fn serve(folder: Folder) -> Self {
        let mut python = command("python3");
        python
            .args(["-u", "-m", "http.server", "--bind", "127.0.0.1", "0"])
            .current_dir(folder.path());
        let server = Process::watch(&mut python);
        let line = server.wait_for_line("Serving HTTP");
        let address = format!("{}course", line.split(['(', ')']).nth(1).unwrap());
        Self { server, address, folder }
    }

    pub(crate) fn page(&self, lab: &Lab) -> String {
        format!("{}/en/{}.html", self.address, lab.page(Language::English).location())
    }

    /// The story that `archipel lab check` tells about a program.
    fn story_in_terminal(&self, lab: &Lab, code_language: CodeLanguage, program: &str) -> String {
        let folder = self.folder.join("terminal");
        fs::create_dir_all(&folder).unwrap();
        let main = format!("main.{}", code_language.extension());
        for (name, text) in code_language.companions().iter().copied().chain([(&*main, program)]) {
            fs::write(folder.join(name), text).unwrap();
        }
        let mut terminal = archipel();
        add_node(
            terminal
                .args(["lab", "check", "--json", "--lang", "en", "--lab", &lab.name])
                .arg(folder.join(main)),
        );
        let printed = harness::run(terminal.env("XDG_STATE_HOME", &folder)).stdout;
        let result: Value = serde_json::from_str(&printed).unwrap();
        result["failure"]["story"].as_str().unwrap_or_else(|| panic!("{printed}")).to_owned()
    }
}

fn named(name: &str) -> &'static Lab {
    Lab::named(name).unwrap()
}

fn folder_of(lab: &str) -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("../course/labs").join(lab)
}

/// `ARCHIPEL_LABS=echo,bank` chooses some.
fn check_every_lab(code_language: CodeLanguage) {
    let site = Site::start();
    let mut browser = Browser::start();
    let chosen = match env::var("ARCHIPEL_LABS") {
        Ok(names) => names.split(',').map(named).collect(),
        Err(_) => harness::sweep::sample(code_language.extension(), labs()),
    };
    for lab in chosen {
        open_lab(&mut browser, &site.page(lab), code_language);
        let starter = code(lab, code_language, Version::Starter);
        if let Some(failure) = &lab.starter_failure {
            let failed = check(&mut browser, &starter);
            let names = [&failure.scene, &failure.rule];
            assert!(names.iter().all(|name| failed.contains(*name)), "{}: {failed}", lab.name);
        }
        println!("{}: the starter is checked", lab.name);
        let began = Instant::now();
        let passed = check(&mut browser, &code(lab, code_language, Version::Solution));
        assert!(passed.starts_with("You have solved"), "{}: {passed}", lab.name);
        assert!(passed.contains("bytes sent") && passed.contains("our solution"), "{passed}");
        println!("{} in {}: {:.1?}", lab.name, code_language.name(), began.elapsed());
    }
    assert!(!site.server.output().contains(" 404 "), "{}", site.server.output());
}

#[test]
#[ignore = "needs Chromium and the modules for browsers: `cargo xtask ci --only play` runs it"]
fn on_the_site_each_starter_fails_and_each_solution_passes_in_python() {
    check_every_lab(Python);
}

#[test]
#[ignore = "needs Chromium and the modules for browsers: `cargo xtask ci --only play` runs it"]
fn on_the_site_each_starter_fails_and_each_solution_passes_in_typescript() {
    check_every_lab(TypeScript);
}

/// Programs in `course/labs` that use asyncio, promises or polling.
const SHAPES: [(&str, CodeLanguage, &str); 5] = [
    ("echo", Python, "asyncio_batches.py"),
    ("echo", TypeScript, "late_replies.ts"),
    ("work-queue", Python, "polling.py"),
    ("agree", Python, "asyncio_paxos.py"),
    ("room", TypeScript, "promises.ts"),
];

/// The beginning of a solution of `echo`.
const ANSWER: &str = "import asyncio, io, json, logging, os, sys
def answer(line):
    message = json.loads(line)
    body = message['body']
    body = {**body, 'type': body['type'] + '_ok', 'in_reply_to': body['msg_id']}
    return json.dumps({'src': message['dest'], 'dest': message['src'], 'body': body}) + '\\n'
";

/// Endings for that `echo` solution: different ways to read and write, all of which work in a terminal.
const LOOPS: [&str; 5] = [
    "def main():\n    for line in sys.stdin: print(answer(line), end='', flush=True)\nmain()",
    "while True: os.write(1, answer(input()).encode())",
    "sys.stdout = io.TextIOWrapper(sys.stdout.buffer, line_buffering=True)\n\
     for line in sys.stdin.buffer: sys.stdout.writelines([answer(line)])",
    // The task of a node that has ended must not write into the output of the next one.
    "async def main():\n    try:\n        while True: \
     print(answer(await asyncio.to_thread(sys.stdin.readline)), end='', flush=True)\n    \
     finally: print('ended', flush=True)\nimport gc; gc.collect(); asyncio.run(main())",
    // The program goes on after its event loop has ended.
    "asyncio.run(asyncio.sleep(0.01))\nfor line in open(0): print(answer(line), end='', flush=True)",
];

#[test]
#[ignore = "needs Chromium and the modules for browsers: `cargo xtask ci --only play` runs it"]
fn on_the_site_correct_programs_of_other_shapes_pass() {
    let site = Site::start();
    let mut browser = Browser::start();
    let shapes = SHAPES.map(|(name, code_language, file)| {
        let program = fs::read_to_string(folder_of(name).join("alternatives").join(file)).unwrap();
        (name, code_language, program.replace("../../../library/", "./"))
    });
    let loops = LOOPS.map(|end| ("echo", Python, format!("{ANSWER}{end}\n")));
    for (name, code_language, program) in loops.into_iter().chain(shapes) {
        open_lab(&mut browser, &site.page(named(name)), code_language);
        let passed = check(&mut browser, &program);
        assert!(passed.starts_with("You have solved"), "{program}\n{passed}");
    }
}

#[test]
#[ignore = "needs the modules for browsers: `cargo xtask ci --only play` runs it"]
fn the_site_has_the_licences_of_its_modules() {
    let site = Site::start();
    let text = fs::read_to_string(site.folder.join("course/play/editor/licences.txt")).unwrap();
    for owner in ["Python Software Foundation", "Amaro contributors", "deps/acorn", "serde_json"] {
        assert!(text.contains(owner), "{owner}");
    }
}

/// A lab, a text in its solution, and what replaces it.
const SLIPS: [(&str, CodeLanguage, &str, &str); 13] = [
    ("echo", Python, "message), flush=True)", "message))"),
    ("echo", Python, "body[\"echo\"]", "request[\"echo\"]"),
    ("echo", Python, "import sys", "import sys\nprint('ready', flush=True)"),
    ("pay-once", Python, "node.run()", "node.run"),
    ("pay-once", Python, "node.run()", "if True\n    node.run()"),
    ("pay-once", Python, "node.reply(", "node.repli("),
    ("pay-once", Python, "node.reply(", "__import__('time').sleep(2) or node.reply("),
    ("pay-once", TypeScript, "node.run();", ""),
    ("pay-once", TypeScript, "node.run();", "enum Role { Leader }\nnode.run();"),
    ("pay-once", TypeScript, "node.run();", "let node = 1;"),
    ("pay-once", TypeScript, "node.run();", "import { Timer } from './node.ts';\nnode.run();"),
    ("pay-once", TypeScript, "node.reply(", "node.repli("),
    (
        "pay-once",
        TypeScript,
        "node.run();",
        "node.onInit(async () => { await 1; null.a; });\nnode.run();",
    ),
];

#[test]
#[ignore = "needs Chromium, Node and the modules for browsers: `cargo xtask ci --only play` runs it"]
fn on_the_site_a_wrong_solution_gets_the_same_story_as_in_the_terminal() {
    let site = Site::start();
    let mut browser = Browser::start();
    let slips = SLIPS.map(|(name, code_language, old, new)| {
        (
            named(name),
            code_language,
            code(named(name), code_language, Version::Solution).replace(old, new),
        )
    });
    let mistakes = ["pay-once", "durable-queue", "shards", "quorums", "raft-vote"].map(|name| {
        let path = folder_of(name).join("mistakes.toml");
        let files = vec![("mistakes.toml".to_owned(), fs::read(path).unwrap())];
        let folder = LabFolder { name: name.to_owned(), path: name.to_owned(), files };
        (named(name), Python, named(name).mistakes(&folder).unwrap().pop().unwrap().patch.program)
    });
    let mut differences = Vec::new();
    for (lab, code_language, program) in slips.into_iter().chain(mistakes) {
        open_lab(&mut browser, &site.page(lab), code_language);
        check(&mut browser, &program);
        let stories = [
            text_of(&mut browser, ".lab .story"),
            site.story_in_terminal(lab, code_language, &program),
        ]
        .map(|story| story.replace('`', ""));
        differences.extend(
            (stories[0] != stories[1]).then(|| stories.join("\n--- but in a terminal ---\n")),
        );
    }
    assert!(differences.is_empty(), "{}", differences.join("\n\n=====\n\n"));
    watch_run(&mut browser);
}

#[test]
#[ignore = "needs Chromium and the modules for browsers: `cargo xtask ci --only play` runs it"]
fn on_the_site_a_program_can_be_stopped_and_is_sandboxed() {
    let site = Site::start();
    let mut browser = Browser::start();
    open_lab(&mut browser, &site.page(named("echo")), Python);
    assert!(!site.server.output().contains(".gz"), "only a check loads the modules");
    assert!(check_endless_loop(&mut browser, "\nwhile True: pass\n").contains("endless loop"));
    assert_eq!(browser.evaluate("learner.markedLine()"), "while True: pass");
    assert!(check(&mut browser, "while True: print('a' * 999)").contains("floods standard output"));
    for (name, line) in [
        ("socket", "import socket"),
        ("threading", "import threading; threading.Timer(1, print).start()"),
        ("open", "open('log.txt', 'w')"),
    ] {
        let refused = check(&mut browser, &format!("import asyncio\n{line}"));
        assert!(refused.contains(&format!("uses {name}, which this page does not")), "{refused}");
        assert_eq!(browser.evaluate("learner.markedLine()"), line);
    }

    open_lab(&mut browser, &site.page(named("echo")), TypeScript);
    assert!(
        check_endless_loop(&mut browser, "const again = () => true; for (; again(); );")
            .contains("endless loop")
    );
    type_program(&mut browser, "for (;;) {}");
    click(&mut browser, ".lab .run");
    click(&mut browser, ".lab .stop:enabled");
    assert!(result(&mut browser).contains("You have stopped"));
    let request =
        "const request = new XMLHttpRequest(); request.open('GET', 'URL', false); request.send();";
    let refused =
        check(&mut browser, &request.replace("URL", &format!("{}/from-program", site.address)));
    assert!(
        refused.contains("NetworkError") && !site.server.output().contains("from-program"),
        "{refused}"
    );
    assert!(check(&mut browser, "throw new Error(`<b>${self.origin}`)").contains("Error: <b>null"));
}

#[test]
#[ignore = "needs Chromium and the modules for browsers: `cargo xtask ci --only play` runs it"]
fn on_the_site_work_can_be_saved_and_carried_over_and_downloaded_and_loaded() {
    let site = Site::start();
    let mut browser = Browser::start();
    let lab = named("work-queue");
    let next = named("durable-queue");
    // A program saved by the first version of the editor is JavaScript that imports `node.js`. It must still work.
    let mine = format!("// My own é.\n{}", code(lab, TypeScript, Version::Solution));
    browser.open(&site.page(named("echo")));
    let old = json!(mine.replace("./node.ts", "./node.js"));
    browser.evaluate(&format!("localStorage.setItem('archipel-lab-work-queue', {old})"));
    open_lab(&mut browser, &site.page(lab), TypeScript);
    click(&mut browser, ".lab .run");
    assert!(result(&mut browser).starts_with("You have solved"));

    open_lab(&mut browser, &site.page(next), TypeScript);
    let carried = browser.evaluate("learner.read()");
    assert!(
        ["My own é", "TODO"].iter().all(|text| carried.as_str().unwrap().contains(text)),
        "{carried}"
    );
    type_program(&mut browser, &mine);
    browser.wait_for("document.querySelector('.lab .place').textContent.startsWith('Saved')");
    open_lab(&mut browser, &site.page(next), TypeScript);
    assert_eq!(browser.evaluate("learner.read()"), mine);

    let downloads = json!({ "behavior": "allow", "downloadPath": site.folder.path() });
    browser.call("Page.setDownloadBehavior", downloads);
    click(&mut browser, ".lab .download");
    let zip = site.folder.join("durable-queue.zip");
    harness::wait_until("the download", || zip.exists());
    let zipfile = |args: &[&str]| {
        harness::run(
            command("python3").args(["-m", "zipfile"]).args(args).current_dir(site.folder.path()),
        )
        .success()
    };
    zipfile(&["--extract", "durable-queue.zip", "."]);
    let mut terminal = archipel();
    add_node(
        terminal
            .args(["lab", "check", "--lang", "en"])
            .current_dir(site.folder.join("durable-queue")),
    );
    let checked = harness::run(&mut terminal);
    assert!(checked.code == Some(1) && checked.stdout.contains("scenes passed"), "{checked:?}");

    // Another program has packed the folder again, with compression.
    fs::write(site.folder.join("durable-queue/main.ts"), "\u{feff}// Changed é.\r\n").unwrap();
    zipfile(&["--create", "changed.zip", "durable-queue"]);
    for (file, expected) in [(site.folder.join("changed.zip"), "// Changed é.\n"), (zip, &mine)] {
        load(&mut browser, &file);
        browser.wait_for(&format!("learner.read() === {}", json!(expected)));
    }
}

/// The files of a program for `echo`. Each process must have its own `count`.
const WITH_MODULES: [(CodeLanguage, [(&str, &str); 3]); 2] = [
    (
        Python,
        [
            (
                "main.py",
                "from node import Node\nimport store\nnode = Node()\nstore.serve(node)\nnode.run()",
            ),
            (
                "store.py",
                "from parts import count\ncount.starts += 1\nassert count.starts == 1\ndef serve(node):\n    \
                 node.on('echo')(lambda it: node.reply(it, {'type': 'echo_ok', 'echo': it['body']['echo']}))",
            ),
            ("parts/count.py", "starts = 0"),
        ],
    ),
    (
        TypeScript,
        [
            (
                "main.ts",
                "import { Node } from './node.ts';\nimport { serve } from './parts/store.ts';\n\
                 const node = new Node();\nserve(node);\nnode.run();",
            ),
            (
                "parts/store.ts",
                "import { starts } from '../count.ts';\nif (starts.push(1) > 1) throw new Error();\n\
                 const echo = (node) =>\n\
                 node.on('echo', (it) => node.reply(it, { type: 'echo_ok', echo: it.body.echo }));\n\
                 export { echo as serve };",
            ),
            ("count.ts", "export const starts: number[] = [];"),
        ],
    ),
];

#[test]
#[ignore = "needs Chromium and the modules for browsers: `cargo xtask ci --only play` runs it"]
fn on_the_site_a_loaded_program_imports_its_modules() {
    let site = Site::start();
    let mut browser = Browser::start();
    for (code_language, files) in WITH_MODULES {
        let folder = site.folder.join(code_language.name());
        fs::create_dir_all(folder.join("parts")).unwrap();
        files.iter().for_each(|(name, text)| fs::write(folder.join(name), text).unwrap());
        let zip = folder.with_extension("zip");
        harness::run(command("python3").args(["-m", "zipfile", "-c"]).args([&zip, &folder]))
            .success();
        open_lab(&mut browser, &site.page(named("echo")), code_language);
        load(&mut browser, &zip);
        browser.wait_for(&format!("learner.read() === {}", json!(files[0].1)));
        click(&mut browser, ".lab .run");
        let passed = result(&mut browser);
        assert!(passed.starts_with("You have solved"), "{passed}");
    }
}

#[test]
#[ignore = "needs Chromium and the modules for browsers: `cargo xtask ci --only play` runs it"]
fn on_the_site_the_programs_of_the_lessons_print_what_their_pages_say() {
    let site = Site::start();
    let mut browser = Browser::start();
    let has_program = |name: &String| book::site_file(name).unwrap().text.contains("data-program=");
    let mut count = 0;
    for page in
        book::site_files().into_iter().filter(|name| name.starts_with("en/")).filter(has_program)
    {
        browser.open(&format!("{}/{page}", site.address));
        for language in ["Python", "TypeScript"] {
            let printed =
                browser.evaluate(&format!("{LEARNER}; learner.runPrograms('{language}')"));
            for (name, text) in printed.as_object().unwrap() {
                assert_eq!(
                    text,
                    book::file(&format!("programs/{name}.txt")).unwrap(),
                    "{name} in {language}"
                );
                count += 1;
            }
        }
    }
    assert!(count >= 50, "{count} programs have run");
}

#[test]
#[ignore = "needs Chromium and the modules for browsers: `cargo xtask ci --only play` runs it"]
fn task_code_and_result_fit_a_laptop_and_a_phone() {
    let site = Site::start();
    let mut browser = Browser::start();
    open_lab(&mut browser, &site.page(named("pay-once")), Python);
    click(&mut browser, ".lab .run");
    result(&mut browser);
    for (width, scheme) in [(1280, "light"), (1280, "dark"), (390, "light"), (390, "dark")] {
        browser.resize(width, 720);
        browser.prefer(&[("prefers-color-scheme", scheme)]);
        assert_eq!(browser.evaluate("document.documentElement.scrollWidth <= innerWidth"), true);
        let is_visible = |selector, height_min| {
            format!(
                "(({{ top, bottom }}) => top >= 0 && bottom <= 720 && bottom - top > {height_min})(\
                 document.querySelector('{selector}').getBoundingClientRect())"
            )
        };
        if width == 1280 {
            browser.evaluate("scrollTo(0, 0)");
            // Beside a docked lab, the heading is a single line in a font of 22 pixels.
            let parts = [("article h1", 22), (".lab .editor", 30), (".lab .result", 30)];
            for (selector, height_min) in parts {
                assert_eq!(browser.evaluate(&is_visible(selector, height_min)), true, "{selector}");
            }
        } else {
            browser.evaluate("document.querySelector('.lab').scrollIntoView()");
        }
        browser.save_screenshot(&format!("lab-{width}-{scheme}"));
    }
}

#[test]
#[ignore = "needs Firefox and the modules for browsers: `cargo xtask ci --only play` runs it"]
fn firefox_runs_a_lab_in_each_language() {
    let site = Site::start();
    let mut firefox = Firefox::start();
    let lab = named("pay-once");
    let [python, typescript] =
        CodeLanguage::IN_BOOK.map(|language| code(lab, language, Version::Solution));
    let checks = [
        ("python", "Python", python),
        ("typescript", "TypeScript", format!("{typescript}const word = 'await'; // a new Promise")),
        ("async", "TypeScript", format!("{typescript}await 1;")),
    ];
    // The page reports each result by requesting a URL, which then appears in the file server's log.
    let script = format!(
        "{LEARNER}
        for (const [name, language, solution] of {}) {{
            await learner.choose(language);
            learner.type(solution);
            document.querySelector('.lab .run').click();
            await learner.until(() => !learner.isChecking());
            await fetch(`?${{name}}=${{document.querySelector('.lab .result').textContent}}`);
        }}",
        json!(checks)
    );
    let page = site.folder.join("course/en/queue-labs/pay-once.html");
    fs::write(page.with_file_name("learner.js"), script).unwrap();
    fs::write(
        &page,
        fs::read_to_string(&page).unwrap() + "<script type=module src=learner.js></script>",
    )
    .unwrap();
    firefox.open(&site.page(lab));
    for (name, ..) in checks {
        let line = site.server.wait_for_line(&format!("?{name}="));
        // Only recent browser versions support JavaScript Promise Integration, so a refusal of the async program is
        // accepted.
        let is_refused = name == "async" && line.contains("=This%20browser%20cannot%20check");
        assert!(line.contains("=You%20have%20solved") || is_refused, "{line}");
    }
}
