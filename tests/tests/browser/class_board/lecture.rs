//! The class board, with a teacher and learners who each have a host and a browser of their own.

use std::{fs, process::Command};

use harness::{Folder, Host, Process, Signal, Switch, program, run, signal, wait_until};
use labs::{CodeLanguage::Python, Lab, Version};
use serde_json::{Value, json};

use crate::browser::{
    book::slides::open_notes,
    click,
    drivers::chromium::Browser,
    editor::labs_on_disk::{check, code, open_lab, text_of},
    lab_serve::wait_for_text,
};

const ODD_NAME: &str = "=<i>Bob</i>/..";

/// A host with a running book, and a browser.
struct Laptop {
    browser: Browser,
    book: Process,
    host: Host,
    folder: Folder,
}

fn command_on(host: &Host, folder: &Folder, line: &str) -> Command {
    let mut shell = host.command("sh");
    shell.args(["-c", &format!("\"$0\" {line}")]).arg(program());
    shell
        .current_dir(folder.path())
        .env("XDG_STATE_HOME", folder.join("state"))
        .env("LC_ALL", "C.UTF-8");
    shell
}

pub(crate) fn last_word(process: &Process, line: &str) -> String {
    process.wait_for_line(line).split_whitespace().last().unwrap().to_owned()
}

impl Laptop {
    fn start(host: Host) -> Self {
        let folder = Folder::new("laptop");
        let book = Process::watch(&mut command_on(&host, &folder, "learn --no-open"));
        let mut browser = Browser::start_with(host.command("sh"));
        browser.resize(1280, 720);
        Self { browser, book, host, folder }
    }

    fn archipel(&self, line: &str) -> Command {
        command_on(&self.host, &self.folder, line)
    }

    fn page(&self, page: &str) -> String {
        last_word(&self.book, "The course is at").replace("/en/", &format!("/{page}.html"))
    }

    fn open_echo(&mut self, language: &str) {
        let page = self.page(&format!("{language}/queue-labs/echo"));
        open_lab(&mut self.browser, &page, Python);
    }

    fn submit(&mut self, container: &str, values: &[&str]) {
        let form = format!("document.querySelector('{container} form')");
        self.browser.wait_for(&format!("{form} !== null"));
        let fill = format!("{values:?}.forEach((value, at) => {form}[at].value = value)");
        self.browser.evaluate(&format!("{fill}; {form}.requestSubmit()"));
    }

    fn sees(&mut self, selector: &str, text: &str) {
        wait_for_text(&mut self.browser, selector, text);
    }

    /// Waits until the elements have exactly these texts, in any order.
    fn sees_all(&mut self, selector: &str, sorted: &[&str]) {
        let texts = format!(
            "[...document.querySelectorAll({selector:?})].map((element) => element.textContent)"
        );
        self.browser.wait_for(&format!("{texts}.sort().join() === {:?}", sorted.join(",")));
    }

    /// Presses the button with this class, which says whether the program is the starter.
    fn hand_in(&mut self, button: &str) {
        click(&mut self.browser, ".hand-in");
        self.sees_all(".class-dialog summary", &["lab.toml", "main.py"]);
        self.browser.save_screenshot("class-hand-in");
        click(&mut self.browser, &format!(".class-dialog .{button}"));
        self.sees(".class-dialog [role=status]", "echo · main.py");
        self.browser.save_screenshot("class-receipt");
        click(&mut self.browser, ".class-dialog button");
    }

    /// Reads the personal code that the dialog shows after joining or leaving, and closes it.
    fn note_code(&mut self) -> String {
        self.sees(".class-dialog > .personal-code", "-");
        let code = text_of(&mut self.browser, ".class-dialog > .personal-code");
        self.browser.save_screenshot("class-code");
        click(&mut self.browser, ".class-dialog .close");
        self.sees_all(".class-dialog", &[]);
        code
    }

    /// Opens a learner's dialog on the board.
    fn look_up(&mut self, name: &str) {
        self.sees_all("dialog", &[]);
        let button = format!(
            "document.querySelector('input[aria-label={name:?}]').closest('tr').querySelector('button')"
        );
        self.browser.wait_for(&format!("{button}.click() ?? true"));
        self.sees("dialog h2", name);
    }

    fn turn_to_slide(&mut self, selector: &str) {
        self.browser.wait_for("document.querySelector('.slide.shown') !== null");
        wait_until("the slide is reached", || {
            self.browser.press("ArrowDown");
            self.browser
                .evaluate(&format!("document.querySelector('.slide.shown').matches({selector:?})"))
                == true
        });
    }

    fn start_class(&self) -> Process {
        let mut command = self.host.command(program());
        command.args(["class", "--listen", "0.0.0.0", "--no-open"]).env("LC_ALL", "C.UTF-8");
        Process::watch(
            command
                .current_dir(self.folder.path())
                .env("XDG_STATE_HOME", self.folder.join("state")),
        )
    }
}

#[test]
#[ignore = "needs Chromium and root: `cargo xtask ci --only play` runs it"]
fn three_learners_work_vote_and_hand_in_across_a_restart_of_the_server() {
    let (switch, hosts) = Switch::with_hosts();
    let [mut teacher, mut ann, mut bob, mut cy] = hosts.map(Laptop::start);
    let echo = Lab::named("echo").unwrap();
    let mut server = teacher.start_class();
    let board = teacher.browser.open_tab();
    teacher.browser.resize(1280, 720);
    let french = json!({ "userAgent": "Chromium", "acceptLanguage": "fr-FR" });
    teacher.browser.call("Emulation.setUserAgentOverride", french);
    teacher.browser.open(&last_word(&server, "Your board is at"));
    teacher.sees("#address", "192.0.2.1:7600/");
    teacher.sees("#join", "déclarés");
    let address = text_of(&mut teacher.browser, "#address");

    // Ann and Bob join in their books, and Cy in a terminal.
    ann.open_echo("en");
    click(&mut ann.browser, ".class-button");
    ann.submit(".class-dialog", &["192.0.2.1:7600/WRONG", "Ann Lee"]);
    ann.sees(".class-dialog", "The code at the end of the address is wrong");
    ann.submit(".class-dialog", &[&address, "Ann Lee"]);
    let anns_code = ann.note_code();
    ann.sees(".class-button", "✓");
    bob.open_echo("fr");
    click(&mut bob.browser, ".class-button");
    bob.submit(".class-dialog", &[&address, "lee ann"]);
    bob.sees(".class-dialog", "Ce nom est déjà pris");
    bob.browser.save_screenshot("class-join");
    bob.submit(".class-dialog", &[&address.to_lowercase(), ODD_NAME]);
    let bobs_code = bob.note_code();
    bob.sees(".class-button", "✓");
    let joined = run(&mut cy.archipel(&format!("lab join {address} --name Cy"))).success();
    assert!(joined.contains("To vote, run"), "{joined}");

    // All three fail the same rule.
    for learner in [&mut ann, &mut bob] {
        check(&mut learner.browser, &code(echo, Python, Version::Starter));
    }
    run(&mut cy.archipel("lab new echo --python")).success();
    // The terminal stays open, because the report is sent after the check has ended.
    let _terminal = Process::watch(&mut cy.archipel("lab check echo; exec sleep 3600"));
    teacher.sees_all(".failing bdi", &[ODD_NAME, "Ann Lee", "Cy"]);
    teacher.sees_all(".failing p b", &[&echo.starter_failure.as_ref().unwrap().rule]);
    bob.hand_in("danger");
    teacher.sees_all(".not-handed-in bdi", &["Ann Lee", "Cy"]);

    // The slides ask for a number, and then for a choice.
    let slides = teacher.browser.open_tab();
    teacher.browser.resize(1280, 720);
    teacher.browser.open(&teacher.page("fr/sessions/05-slides"));
    teacher.turn_to_slide(":has(.asks):not(:has(.choices button))");
    ann.submit(".class-question", &["61"]);
    bob.submit(".class-question", &["Ann is slow"]);
    teacher.sees(".class-votes", "2/3");
    teacher.browser.press("ArrowRight");
    teacher.sees_all(".class-votes b", &["61", "autres"]);
    ann.sees_all(".class-question", &[]);
    teacher.turn_to_slide(":has([data-accepts*='9 ms'])");
    ann.sees(".class-question", "millisecondes");
    ann.submit(".class-question", &["9 ms"]);
    bob.sees(".class-question", "millisecondes");
    bob.submit(".class-question", &["Neuf millisecondes"]);
    teacher.sees_all(".class-votes", &["2/3 votes"]);
    teacher.browser.press("ArrowRight");
    teacher.sees_all(".class-votes b", &["9"]);
    teacher.sees_all(".class-votes progress[value='2']", &[""]);
    teacher.turn_to_slide(":has(.choices button)");
    click(&mut ann.browser, ".class-question [value=b]");
    ann.sees(".class-question", "Your vote is counted");
    ann.browser.save_screenshot("class-question");

    // Without the server, a check works and a hand-in is not confirmed.
    server.kill();
    ann.sees(".class-button", "⚠");
    let verdict = check(&mut ann.browser, &code(echo, Python, Version::Solution));
    assert!(verdict.starts_with("You have solved"), "{verdict}");
    run(&mut cy.archipel("lab hand-in echo --yes")).expect(3, "does not respond");
    let server = teacher.start_class();
    assert_eq!(last_word(&server, "Learners join with"), address);

    cy.open_echo("en");
    click(&mut cy.browser, ".class-question [value=a]");
    click(&mut bob.browser, ".class-question [value=b]");
    teacher.sees_all(".class-votes", &["3/3 votes"]);

    for learner in [&mut ann, &mut bob, &mut cy] {
        learner.sees(".class-question [aria-pressed=true]", "·");
    }

    // Only the speaker sees the distribution. After a discussion, the class votes again.
    open_notes(&mut teacher.browser);
    teacher.sees(".speaker .votes", "3/3 votes — A 1 · B 2");
    click(&mut teacher.browser, ".speaker .votes button");
    teacher.sees(".speaker .votes", "0/3 votes");
    teacher.browser.save_screenshot("class-speaker");
    for learner in [&mut ann, &mut bob, &mut cy] {
        learner.sees_all(".class-question [aria-pressed=true]", &[]);
        click(&mut learner.browser, ".class-question [value=b]");
    }
    teacher.browser.switch_to(&slides);
    teacher.sees_all(".class-votes", &["3/3 votes"]);
    teacher.browser.press("ArrowRight");
    teacher.sees(".class-votes", "A0B3");
    teacher.sees(".class-votes", "vote précédent : A 1 · B 2");
    ann.sees_all(".class-question", &[]);
    teacher.browser.save_screenshot("class-votes");
    teacher.browser.switch_to(&board);
    teacher.sees_all(".finished bdi", &["Ann Lee"]);
    teacher.sees_all(".failing bdi", &[ODD_NAME, "Cy"]);
    teacher.sees("#notes", "a été reprise");
    ann.hand_in("main");
    run(&mut cy.archipel("lab hand-in echo --yes")).success();
    teacher.sees("#download", "(3)");
    teacher.browser.save_screenshot("class-board");

    // Bob leaves. So does Cy, although his network has failed.
    click(&mut bob.browser, ".class-button");
    bob.sees(".class-receipts", "Reçu 1 · echo");
    bob.browser.save_screenshot("class-member");
    click(&mut bob.browser, ".class-dialog .danger");
    assert_eq!(bob.note_code(), bobs_code);
    teacher.sees_all(".failing bdi", &["Cy"]);
    switch.set_port(3, "down");
    assert!(run(&mut cy.archipel("lab leave")).success().contains("stays on the board"));
    run(&mut cy.archipel("lab hand-in echo")).expect(2, "not in a class");

    let downloads = json!({ "behavior": "allow", "downloadPath": teacher.folder.path() });
    teacher.browser.call("Browser.setDownloadBehavior", downloads);
    click(&mut teacher.browser, "#download");
    wait_until("the download", || {
        fs::metadata(teacher.folder.join("hand-ins.zip")).is_ok_and(|file| file.len() > 0)
    });
    let graded = run(&mut teacher.archipel("lab grade --lab echo --seeds 1 --json hand-ins.zip"));
    let rows: Vec<Value> = serde_json::from_str(&graded.stdout).unwrap();
    let scores: Value = rows.iter().map(|row| json!([row["name"], row["score"]])).collect();
    assert_eq!(scores, json!([["Ann Lee", 100], ["Cy", 0], ["i Bob i", 0]]));

    // Ann continues on Bob's laptop, where his name no longer opens without his code.
    click(&mut bob.browser, ".class-button");
    bob.submit(".class-dialog", &[&address, ODD_NAME]);
    bob.sees(".class-dialog", "Ce nom est déjà pris");
    bob.submit(".class-dialog", &[&address, "Ann Lee", &anns_code]);
    assert_eq!(bob.note_code(), anns_code);

    // The teacher renames Bob, gives him Cy's hand-in, merges him into Ann, deletes Cy and closes joining.
    teacher.browser.evaluate("window.confirm = () => true");
    teacher.look_up(ODD_NAME);
    teacher.sees("dialog", &bobs_code);
    teacher.browser.save_screenshot("class-learner");
    teacher.submit("dialog", &["Bob Ray"]);
    teacher.look_up("Cy");
    let to_bob = "const [receipt, owner] = document.querySelectorAll('dialog .move select'); receipt.value = 3; \
                  owner.value = 2; owner.form.requestSubmit()";
    teacher.browser.evaluate(to_bob);
    teacher.look_up("Bob Ray");
    teacher.sees_all("dialog td:first-child", &["1", "3"]);
    let merge = "const into = document.querySelector('dialog select'); into.value = 1; into.form.requestSubmit()";
    teacher.browser.evaluate(merge);
    teacher.sees_all("#learners .name", &["Ann Lee", "Cy"]);
    teacher.sees("#download", "(3)");
    click(&mut teacher.browser, "input[aria-label=Cy]");
    click(&mut teacher.browser, "#learners .danger");
    teacher.sees_all("#learners .name", &["Ann Lee"]);
    teacher.sees("#download", "(3)");
    click(&mut teacher.browser, "#joining button");
    teacher.sees("#join", "Les inscriptions sont fermées");

    teacher.browser.switch_to(&slides);
    teacher.browser.open("http://127.0.0.1:7600/projector?lang=fr");
    teacher.sees_all(".count", &["1"]);
    assert!(!text_of(&mut teacher.browser, "body").contains("Ann"));
    teacher.browser.save_screenshot("class-projector");
    ann.browser.open("http://192.0.2.1:7600/board?lang=en");
    ann.sees("#problem", "This page is for the teacher");
}

#[test]
#[ignore = "needs root: `cargo xtask ci --only play` runs it"]
fn a_class_and_a_demo_keep_their_usual_ports_in_either_order() {
    let (_switch, [host]) = Switch::with_hosts();
    let folder = Folder::new("class-and-demo");
    run(&mut command_on(&host, &folder, "lab solution one-node --python --write demo")).success();
    let class = ("class --listen 0.0.0.0 --no-open", "192.0.2.1:7600/");
    let demo = ("lab up demo --no-open", "127.0.0.1:7650/");
    for order in [[demo, class], [class, demo]] {
        let running = order.map(|(line, address)| {
            let mut command = host.command(program());
            command.args(line.split(' ')).current_dir(folder.path());
            let process = Process::watch(command.env("XDG_STATE_HOME", folder.join("state")));
            process.wait_for_line(address);
            process
        });
        for mut process in running {
            signal(process.id(), Signal::INT);
            process.wait();
        }
    }
}
