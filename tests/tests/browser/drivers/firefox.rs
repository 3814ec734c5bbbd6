//! Controls Firefox with its protocol Marionette, without other programs.
//!
//! Each message is its length in digits, a colon, and JSON: `[0, id, command, parameters]` or `[1, id, error, result]`.

use std::{
    fs,
    io::{BufRead, BufReader, Read, Write},
    net::TcpStream,
};

use harness::{Folder, Process, TIMEOUT, command, require_program, wait_for};
use serde_json::{Value, json};

use crate::browser::drivers::driver::Driver;

/// With the port 0, Firefox chooses a free one, and writes it into its profile.
const PREFERENCES: &str =
    "user_pref('network.dns.disabled', true); user_pref('network.proxy.type', 0);
    user_pref('marionette.port', 0); user_pref('dom.ipc.processPrelaunch.enabled', false);";

/// WebDriver's codes for these keys.
const ENTER: char = '\u{e006}';
const SHIFT: char = '\u{e008}';
const CONTROL: char = '\u{e009}';

pub(crate) struct Firefox {
    /// Declared before the profile, so that the browser ends before its profile is removed.
    _process: Process,
    _profile: Folder,
    connection: BufReader<TcpStream>,
}

impl Firefox {
    pub(crate) fn start() -> Self {
        require_program("firefox-esr");
        let profile = Folder::new("firefox");
        let mut firefox = command("firefox-esr");
        fs::write(profile.join("user.js"), PREFERENCES).unwrap();
        firefox
            .args(["--headless", "--no-remote", "--marionette", "--profile"])
            .arg(profile.path());
        let process =
            Process::watch(firefox.env("HOME", profile.path()).env("TMPDIR", profile.path()));
        let port: u16 = wait_for("the port of Firefox", || {
            fs::read_to_string(profile.join("MarionetteActivePort")).ok()?.trim().parse().ok()
        });
        let stream = TcpStream::connect(("127.0.0.1", port)).unwrap();
        stream.set_read_timeout(Some(TIMEOUT)).unwrap();
        let mut firefox =
            Self { _process: process, _profile: profile, connection: BufReader::new(stream) };
        let _greeting = firefox.receive();
        firefox.call("NewSession", &json!({ "timeouts": { "script": TIMEOUT.as_secs() * 1000 } }));
        firefox
    }

    fn receive(&mut self) -> Value {
        let mut length = Vec::new();
        self.connection.read_until(b':', &mut length).unwrap();
        let length = length.strip_suffix(b":").expect("Firefox has ended");
        let mut message = vec![0; serde_json::from_slice(length).unwrap()];
        self.connection.read_exact(&mut message).unwrap();
        serde_json::from_slice(&message).unwrap()
    }

    fn call(&mut self, name: &str, parameters: &Value) -> Value {
        let command = json!([0, 1, format!("WebDriver:{name}"), parameters]).to_string();
        self.connection
            .get_mut()
            .write_all(format!("{}:{command}", command.len()).as_bytes())
            .unwrap();
        let mut response = self.receive();
        assert!(response[2].is_null(), "{command}: {}", response[2]);
        response[3].take()
    }

    /// The keys of a chord are held down together.
    fn press(&mut self, chords: impl IntoIterator<Item = Vec<char>>) {
        let mut actions = Vec::new();
        for keys in chords {
            actions.extend(keys.iter().map(|key| json!({ "type": "keyDown", "value": key })));
            actions.extend(keys.iter().rev().map(|key| json!({ "type": "keyUp", "value": key })));
        }
        self.call(
            "PerformActions",
            &json!({ "actions": [{ "type": "key", "id": "keys", "actions": actions }] }),
        );
    }
}

impl Driver for Firefox {
    fn evaluate(&mut self, script: &str) -> Value {
        let script = json!({ "script": "return window.eval(arguments[0])", "args": [script] });
        self.call("ExecuteScript", &script)["value"].take()
    }

    fn open(&mut self, address: &str) {
        // If only the fragment differs, the browser would keep the page.
        if address.contains('#') {
            self.open("about:blank");
        }
        self.call("Navigate", &json!({ "url": address }));
    }

    fn open_tab(&mut self) -> String {
        let tab = self.call("NewWindow", &json!({ "type": "tab" }))["handle"]
            .as_str()
            .unwrap()
            .to_owned();
        self.switch_to(&tab);
        tab
    }

    fn switch_to(&mut self, tab: &str) {
        self.call("SwitchToWindow", &json!({ "handle": tab }));
    }

    fn type_keys(&mut self, text: &str) {
        self.press(text.chars().map(|key| vec![if key == '\n' { ENTER } else { key }]));
    }

    fn press_control(&mut self, letter: char) {
        self.press([if letter.is_uppercase() {
            vec![CONTROL, SHIFT, letter]
        } else {
            vec![CONTROL, letter]
        }]);
    }
}
