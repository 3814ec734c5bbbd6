//! A check in the page gives the same verdict on a machine that leaves it almost no processor time.

use labs::{CodeLanguage::Python, Lab, Version};

use crate::browser::{
    drivers::chromium::Browser,
    editor::{
        labs_on_disk::{check, code, open_lab},
        static_site::Site,
    },
};

/// On a busy machine, the timers still fire while the workers barely advance. Faster timers have the same effect.
const FAST_TIMERS: &str = "for (const name of ['setTimeout', 'setInterval']) {
    const schedule = window[name];
    window[name] = (action, delayMs, ...values) => schedule(action, delayMs / 100, ...values);
}";

/// Makes the first turn of the second node compute for a moment. All nodes of a check share `builtins`.
const ONE_LONG_TURN: &str = "import builtins
builtins.starts = getattr(builtins, 'starts', 0) + 1
if builtins.starts == 2:
    sum(number * number for number in range(1_000_000))
";

#[test]
#[ignore = "needs Chromium and the modules for browsers: `cargo xtask ci --only play` runs it"]
fn a_turn_that_waits_for_a_processor_is_no_endless_loop() {
    let site = Site::start();
    let mut browser = Browser::start();
    let lab = Lab::named("echo").unwrap();
    open_lab(&mut browser, &site.page(lab), Python);
    browser.evaluate(FAST_TIMERS);
    let solution = code(lab, Python, Version::Solution);
    let verdict = check(&mut browser, &format!("{ONE_LONG_TURN}{solution}"));
    assert!(verdict.starts_with("You have solved"), "{verdict}");
}
