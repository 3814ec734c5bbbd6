//! "Watch the run" in a lab's page, on the screen of a small laptop.

use book::Language;
use labs::CodeLanguage;
use serde_json::{Value, json};

use crate::{
    browser::{
        click,
        drivers::chromium::Browser,
        editor::labs_on_disk::{address, open_lab, result},
    },
    course::learn::machine_access::Learn,
};

/// The controls that cannot be seen whole without scrolling.
const CUT_OFF_CONTROLS: &str = "[...document.querySelectorAll('button, select, input')]
    .filter((control) => !control.closest('#sequence, #side'))
    .filter((control) => {
        const { left, top, right, bottom } = control.getBoundingClientRect();
        return left < 0 || top < 0 || right > innerWidth || bottom > innerHeight;
    }).map((control) => control.outerHTML)";

/// How many JSON objects are visible outside the labels of the diagram's arrows.
const OTHER_JSON: &str = r#"[...document.querySelectorAll('#verdict, #side, #sequence .failure[aria-current]')]
    .map((part) => part.innerText).join().split('{"').length - 1"#;

fn in_player(script: &str) -> String {
    format!("document.querySelector('.lab-player iframe').contentWindow.eval({})", json!(script))
}

fn evaluate(browser: &mut Browser, script: &str) -> Value {
    browser.evaluate(&in_player(script))
}

#[test]
#[ignore = "needs Chromium: `cargo xtask ci --only play` runs it"]
fn the_player_opens_with_the_diagram_and_shows_details_on_a_click() {
    let learn = Learn::start(|_| {});
    let mut browser = Browser::start();
    for language in Language::ALL {
        let page = address(&learn, "consensus-labs/agree")
            .replace("/en/", &format!("/{}/", language.tag()));
        open_lab(&mut browser, &page, CodeLanguage::Python);
        browser.resize(1366, 680);
        click(&mut browser, ".lab .run");
        result(&mut browser);
        click(&mut browser, ".lab .watch");
        browser
            .wait_for(&in_player("!!document.querySelector('#sequence .failure[aria-current]')"));
        browser.save_screenshot(&format!("player-{}", language.tag()));
        let area = evaluate(&mut browser, "sequence.clientWidth * sequence.clientHeight");
        assert!(area.as_u64().unwrap() > 1366 * 680 / 2, "the diagram has {area} pixels");
        assert_eq!(evaluate(&mut browser, OTHER_JSON), 0);
        assert_eq!(evaluate(&mut browser, CUT_OFF_CONTROLS), json!([]));

        evaluate(&mut browser, "document.querySelector('#sequence [title*=propose_ok]').click()");
        browser.wait_for(&in_player("side.innerText.split('propose_ok').length === 2"));
        browser.save_screenshot(&format!("player-details-{}", language.tag()));
        assert_eq!(evaluate(&mut browser, CUT_OFF_CONTROLS), json!([]));

        for control in ["#show-cluster", "#verdict summary"] {
            evaluate(&mut browser, &format!("document.querySelector('{control}').click()"));
            assert_eq!(evaluate(&mut browser, CUT_OFF_CONTROLS), json!([]), "{control}");
        }
        let visible =
            "[stage, now].map((part) => part.checkVisibility({ visibilityProperty: true }))";
        assert_eq!(evaluate(&mut browser, visible), json!([true, false]));
    }
}
