//! A random walk of a learner with two tabs, who types, undoes, reloads, restarts the server and fills the storage.
//!
//! Every typed line is unique. Until the learner discards a line, it must be in its tab's editor, in the saved program,
//! or among the unsaved texts that the page offers. Anything that the learner discards or undoes must be under
//! "Attempts".

use std::{env, fs};

use harness::wait_until;
use kernel::Rng;
use labs::CodeLanguage;
use serde_json::json;

use crate::{
    browser::{
        drivers::{chromium::Browser, driver::Driver, firefox::Firefox},
        editor::labs_on_disk::{LEARNER, address},
    },
    course::learn::machine_access::Learn,
};

const STEPS: usize = 150;

struct Tab {
    name: String,
    language: CodeLanguage,
}

/// A line that must not be lost.
struct Line {
    text: String,
    tab: usize,
    language: CodeLanguage,
}

struct Walk<B> {
    learn: Learn,
    is_running: bool,
    /// Without the secret, the page behaves as on a static site.
    has_secret: bool,
    browser: B,
    tabs: Vec<Tab>,
    current: usize,
    lines: Vec<Line>,
    steps: Vec<String>,
}

impl<B: Driver> Walk<B> {
    fn run(browser: B, seed: u64, has_secret: bool) {
        let mut walk = Self {
            learn: Learn::start(|_| {}),
            is_running: true,
            has_secret,
            browser,
            tabs: Vec::new(),
            current: 0,
            lines: Vec::new(),
            steps: Vec::new(),
        };
        for current in 0..2 {
            let name = walk.browser.open_tab();
            walk.tabs.push(Tab { name, language: CodeLanguage::Python });
            walk.current = current;
            walk.load(true);
        }
        let mut rng = Rng::new(seed);
        for number in 0..STEPS {
            let step = walk.step(number, &mut rng);
            println!("{number}: {step} in tab {}", walk.current);
            walk.steps.push(step.to_owned());
            walk.check_lines();
        }
        for wanted in ["discard", "undo", "redo"] {
            assert!(walk.steps.iter().any(|step| step == wanted), "{:?}", walk.steps);
        }
    }

    fn step(&mut self, number: usize, rng: &mut Rng) -> &'static str {
        match rng.below(32) {
            0..10 => self.type_line(format!("line-{number}-")),
            10..13 => {
                self.current = 1 - self.current;
                self.browser.switch_to(&self.tabs[self.current].name);
                "other tab"
            }
            13 | 14 => {
                let tab = &mut self.tabs[self.current];
                tab.language = CodeLanguage::IN_BOOK
                    .into_iter()
                    .find(|language| *language != tab.language)
                    .unwrap();
                self.choose_language();
                "other language"
            }
            15 | 16 if self.is_running => self.load(false),
            17 if self.is_running => self.load(true),
            18 if self.is_running => self.reopen(),
            15..20 => {
                self.learn.restart();
                self.is_running = true;
                "restart"
            }
            20 => {
                self.learn.process.kill();
                self.is_running = false;
                "stop"
            }
            21 => {
                let (step, script) =
                    [("fill", "learner.fillStorage()"), ("free", "learner.freeStorage()")]
                        [usize::from(rng.ratio(1, 2))];
                self.browser.evaluate(script);
                step
            }
            22 => self.discard(".reset"),
            23 | 24 => self.type_undo_and_redo(format!("line-{number}-")),
            25 | 26 => {
                (0..=rng.below(6)).for_each(|_| _ = self.press_control('z'));
                "undo"
            }
            27 | 28 => {
                (0..=rng.below(6)).for_each(|_| _ = self.press_control('y'));
                "redo"
            }
            _ => self.discard(if rng.ratio(1, 2) { ".mine" } else { ".theirs" }),
        }
    }

    fn type_line(&mut self, text: String) -> &'static str {
        self.browser.evaluate(&format!("learner.type(`${{learner.read()}}\\n{text}`)"));
        self.lines.push(Line {
            text,
            tab: self.current,
            language: self.tabs[self.current].language,
        });
        "type"
    }

    /// Undo and redo each restore exactly the text before the last change, unless the other tab's text arrives in
    /// between.
    fn type_undo_and_redo(&mut self, text: String) -> &'static str {
        let line = format!("\n{text}");
        self.type_line(text);
        let [typed, undone] = self.press_control('z');
        let [before_redo, redone] = self.press_control('Z');
        assert!(typed.strip_suffix(&line).is_none_or(|rest| rest == undone), "{typed}\n{undone}");
        assert!(before_redo != undone || redone == typed, "{typed}\n{redone}");
        "type, undo and redo"
    }

    /// Returns the text before and after the key.
    fn press_control(&mut self, letter: char) -> [String; 2] {
        self.browser.evaluate("learner.watchKey()");
        self.browser.press_control(letter);
        // The list of versions shows each text only once, under the latest reason for which it was saved.
        self.forget_lines_in_versions("details:not(.unsaved)");
        serde_json::from_value(self.browser.evaluate("learner.aroundKey")).unwrap()
    }

    fn load(&mut self, is_new_address: bool) -> &'static str {
        let page = address(&self.learn, "queue-labs/echo");
        let with_secret = is_new_address && self.has_secret;
        self.browser.open(if with_secret { &page } else { page.split('#').next().unwrap() });
        self.browser.evaluate(&format!("{LEARNER}; learner.agreeToEverything()"));
        self.choose_language();
        if is_new_address { "new address" } else { "reload" }
    }

    fn choose_language(&mut self) {
        let name = self.tabs[self.current].language.name();
        self.browser.evaluate(&format!("learner.choose('{name}')"));
    }

    /// Leaves the tab for a new one, unless the page warns.
    fn reopen(&mut self) -> &'static str {
        if self.browser.evaluate("learner.objectsToLeaving()") == true {
            return "stay";
        }
        self.browser.open("about:blank");
        self.tabs[self.current].name = self.browser.open_tab();
        self.load(false);
        "new tab"
    }

    /// Presses a button that discards a text, if the page shows that button.
    fn discard(&mut self, button: &str) -> &'static str {
        let press = format!("learner.press('.lab {button}')");
        if self.browser.evaluate(&press) == false {
            return "nothing to discard";
        }
        self.forget_lines_in_versions(":is(.reset, .conflict)");
        "discard"
    }

    /// A line may disappear from the editor if it is kept in the versions that match `selector`.
    fn forget_lines_in_versions(&mut self, selector: &str) {
        let discarded = self.browser.evaluate(&format!("learner.versions('{selector}').join()"));
        let discarded = discarded.as_str().unwrap();
        let kept = self.browser.evaluate("learner.read()");
        self.lines.retain(|line| {
            !discarded.contains(&line.text) || kept.as_str().unwrap().contains(&line.text)
        });
    }

    fn check_lines(&mut self) {
        let language = self.tabs[self.current].language;
        let key = json!(format!("archipel / echo-{} text", language.tag()));
        let script =
            format!("[learner.read(), learner.versions('.unsaved'), localStorage[{key}]].join()");
        let main = format!("main.{}", language.extension());
        wait_until("all lines of this tab", || {
            let mut texts = self.browser.evaluate(&script).as_str().unwrap().to_owned();
            for folder in ["echo".to_owned(), format!("echo-{}", language.tag())] {
                texts.extend(fs::read_to_string(self.learn.path(&folder).join(&main)));
            }
            let mut own = self
                .lines
                .iter()
                .filter(|line| line.tab == self.current && line.language == language);
            own.all(|line| texts.contains(&line.text))
        });
    }
}

fn seed() -> u64 {
    env::var("ARCHIPEL_SEED").map_or(1, |seed| seed.parse().unwrap())
}

#[test]
#[ignore = "needs Chromium: `cargo xtask ci --only play` runs it"]
fn a_random_walk_loses_no_line_that_is_saved_in_a_folder() {
    Walk::run(Browser::start(), seed(), true);
}

#[test]
#[ignore = "needs Chromium: `cargo xtask ci --only play` runs it"]
fn a_random_walk_loses_no_line_that_is_saved_in_the_browser() {
    Walk::run(Browser::start(), seed() + 1000, false);
}

#[test]
#[ignore = "needs Firefox: `cargo xtask ci --only play` runs it"]
fn a_random_walk_in_firefox_loses_no_line_that_is_saved_in_a_folder() {
    Walk::run(Firefox::start(), seed(), true);
}

#[test]
#[ignore = "needs Firefox: `cargo xtask ci --only play` runs it"]
fn a_random_walk_in_firefox_loses_no_line_that_is_saved_in_the_browser() {
    Walk::run(Firefox::start(), seed() + 1000, false);
}
