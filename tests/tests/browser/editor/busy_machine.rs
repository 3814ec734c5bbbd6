//! A check in the page gives the same verdict on a machine that leaves it almost no processor time.

use std::{thread, time::Duration};

use harness::{Signal, signal};
use labs::{CodeLanguage::Python, Lab, Version};

use crate::browser::{
    click,
    drivers::chromium::Browser,
    editor::{
        labs_on_disk::{code, open_lab, result, type_program},
        static_site::Site,
    },
};

/// Makes one turn of the second scene compute for a moment. All nodes of a check share `builtins`.
const ONE_LONG_TURN: &str = "import builtins
builtins.starts = getattr(builtins, 'starts', 0) + 1
if builtins.starts == 2:
    sum(number * number for number in range(3_000_000))
";

/// For eight seconds, the processes run only just long enough to fire their timers.
fn starve(processes: &[u32]) {
    for _ in 0..32 {
        for (number, duration_ms) in [(Signal::STOP, 245), (Signal::CONT, 5)] {
            for process in processes {
                signal(*process, number);
            }
            // Sleep: the share of time in which the processes run is a test input.
            thread::sleep(Duration::from_millis(duration_ms));
        }
    }
}

#[test]
#[ignore = "needs Chromium and the modules for browsers: `cargo xtask ci --only play` runs it"]
fn a_turn_that_waits_for_a_processor_is_no_endless_loop() {
    let site = Site::start();
    let mut browser = Browser::start();
    let lab = Lab::named("echo").unwrap();
    open_lab(&mut browser, &site.page(lab), Python);
    let renderers = browser.renderer_processes();
    assert!(!renderers.is_empty());

    type_program(&mut browser, &format!("{ONE_LONG_TURN}{}", code(lab, Python, Version::Solution)));
    click(&mut browser, ".lab .run");
    browser.wait_for("document.querySelector('.lab .result .scenes li') !== null");
    starve(&renderers);
    let verdict = result(&mut browser);
    assert!(verdict.starts_with("You have solved"), "{verdict}");
}
