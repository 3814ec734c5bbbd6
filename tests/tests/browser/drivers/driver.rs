//! [`Driver`]: what a test needs of a browser to run in both Chromium and Firefox.

use serde_json::{Value, json};

use crate::browser::drivers::chromium::Browser;

pub(crate) trait Driver {
    /// Returns the result of a script in the page, or that of its promise.
    fn evaluate(&mut self, script: &str) -> Value;
    /// Loads a page anew.
    fn open(&mut self, address: &str);
    /// Opens an empty tab, to which all further commands go. Returns its name.
    fn open_tab(&mut self) -> String;
    fn switch_to(&mut self, tab: &str);
    /// Presses a key for each character.
    fn type_keys(&mut self, text: &str);
    /// Presses Ctrl with a letter, adding Shift for a capital letter.
    fn press_control(&mut self, letter: char);
}

impl Driver for Browser {
    fn evaluate(&mut self, script: &str) -> Value {
        Self::evaluate(self, script)
    }

    fn open(&mut self, address: &str) {
        Self::open(self, address);
    }

    fn open_tab(&mut self) -> String {
        Self::open_tab(self)
    }

    fn switch_to(&mut self, tab: &str) {
        Self::switch_to(self, tab);
    }

    fn type_keys(&mut self, text: &str) {
        for letter in text.chars() {
            self.press(&letter.to_string().replace('\n', "Enter"));
        }
    }

    fn press_control(&mut self, letter: char) {
        let ctrl = 2;
        let shift = 8;
        let modifiers = if letter.is_uppercase() { ctrl | shift } else { ctrl };
        let code = u32::from(letter.to_ascii_uppercase());
        let event = json!({
            "type": "rawKeyDown", "key": letter, "modifiers": modifiers, "windowsVirtualKeyCode": code,
        });
        self.call("Input.dispatchKeyEvent", event);
    }
}
