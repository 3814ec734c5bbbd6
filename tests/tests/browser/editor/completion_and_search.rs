//! What the editor offers beyond typing: completion, the library's file, find and replace, and Ctrl+S.

use harness::wait_until;
use labs::CodeLanguage::{Python, TypeScript};
use serde_json::{Value, json};

use crate::{
    browser::{
        click,
        drivers::{chromium::Browser, driver::Driver},
        editor::labs_on_disk::{address, open_lab, text_of, type_program},
    },
    course::learn::machine_access::Learn,
};

/// Types at the `|` of a program, and returns the completions.
fn complete(browser: &mut Browser, program: &str, keys: &str) -> Value {
    type_program(browser, &program.replace('|', ""));
    browser.evaluate(&format!("learner.putCursor({})", program.find('|').unwrap()));
    browser.type_keys(keys);
    browser.evaluate("learner.texts('.completion:not([hidden]) li')")
}

#[test]
#[ignore = "needs Chromium: `cargo xtask ci --only play` runs it"]
fn the_editor_completes_the_library_and_own_members_and_names() {
    let learn = Learn::start(|_| {});
    let browser = &mut Browser::start();
    let page = address(&learn, "queue-labs/pay-once");
    open_lab(browser, &page, Python);
    assert_eq!(complete(browser, "|", "node.r"), json!(["reply(request, body)", "run()"]));
    assert_eq!(text_of(browser, ".completion .about p"), "Answers a request.");
    browser.press("ArrowDown");
    browser.press("Enter");
    assert_eq!(browser.evaluate("learner.read()"), "node.run");
    assert_eq!(complete(browser, "|", "self.disk.af"), json!(["after_flush(action)"]));
    assert_eq!(complete(browser, "t = node.after(1, f)\n|", "t."), json!(["cancel()"]));
    let class = "class A:\n    other = 1\nclass B:\n    \
                 def vote(self, term: int = 0):\n        self.term = 0\n        |";
    assert_eq!(complete(browser, class, "self."), json!(["vote(term?)", "term"]));
    assert_eq!(complete(browser, "|", "# node."), json!([]));

    // Enter must not replace a name that the learner has finished.
    assert_eq!(complete(browser, "balances = 1  # ballot\n|", "bal"), json!(["balances"]));
    browser.type_keys("\nbala");
    browser.press("Tab");
    assert_eq!(browser.evaluate("learner.read()"), "balances = 1  # ballot\nbal\nbalances");

    complete(browser, "|", "node.se");
    click(browser, ".open-library");
    browser.wait_for("document.activeElement.matches('.library textarea:read-only')");
    let line = "document.activeElement.value.slice(0, document.activeElement.selectionStart).split('\\n').at(-1)";
    assert!(browser.evaluate(line).as_str().unwrap().contains("def send("));
    click(browser, ".programs .tab");
    assert_eq!(browser.evaluate("learner.sees('.lab .frame') && learner.read()"), "node.se");

    open_lab(browser, &page, TypeScript);
    assert_eq!(complete(browser, "|", "node.onI"), json!(["onInit(action)"]));
    let class = "class A {\n  #term = 0;\n  vote(all: Map<string, number>): void {\n    |\n  }\n}";
    assert_eq!(complete(browser, class, "this."), json!(["#term", "vote(all)"]));
}

#[test]
#[ignore = "needs Chromium: `cargo xtask ci --only play` runs it"]
fn all_that_the_library_offers_is_documented_in_both_languages() {
    let learn = Learn::start(|_| {});
    let browser = &mut Browser::start();
    let script = "import('/play/editor/library.js').then(async ({ readLibrary }) => {
        const libraries = await Promise.all(['Python', 'TypeScript'].map(readLibrary));
        return libraries.flatMap(({ classes }) => [...classes.values()].flat()).map(({ summary }) => summary);
    })";
    let [english, french] = ["/en/", "/fr/"].map(|language| {
        open_lab(browser, &address(&learn, "queue-labs/echo").replace("/en/", language), Python);
        browser.evaluate(script).as_array().unwrap().clone()
    });
    assert!(english.len() >= 40 && english.len() == french.len(), "{english:?}");
    assert_eq!(english.iter().find(|summary| french.contains(summary)), None);
}

#[test]
#[ignore = "needs Chromium: `cargo xtask ci --only play` runs it"]
fn text_is_found_and_replaced_and_ctrl_s_saves_it() {
    let learn = Learn::start(|_| {});
    let browser = &mut Browser::start();
    open_lab(browser, &address(&learn, "queue-labs/echo"), Python);
    browser.evaluate("learner.putCursor(0)");
    browser.evaluate("addEventListener('keydown', (event) => { window.lastKey = event; })");
    browser.press_control('s');
    assert_eq!(browser.evaluate("lastKey.defaultPrevented"), true);
    wait_until("the saved starter", || learn.path("echo/main.py").exists());

    type_program(browser, "a.b(1)\nA.B(2)\naxb(3)\na.b(4)");
    browser.evaluate("learner.putCursor(0)");
    browser.press_control('f');
    browser.type_keys("a.b\n");
    assert_eq!(browser.evaluate("learner.texts('.rows mark').join('')"), "a.bA.Ba.b");
    assert_eq!(text_of(browser, ".find small"), "2/3");
    browser.evaluate("document.querySelector('.replacement').focus()");
    browser.type_keys("$&\n");
    assert_eq!(browser.evaluate("learner.read()"), "a.b(1)\n$&(2)\naxb(3)\na.b(4)");
    click(browser, ".replace-all");
    assert_eq!(browser.evaluate("learner.drawn()"), "$&(1)\n$&(2)\naxb(3)\n$&(4)");
    browser.press("Escape");
    browser.press_control('z');
    assert_eq!(browser.evaluate("learner.read()"), "a.b(1)\n$&(2)\naxb(3)\na.b(4)");
}
