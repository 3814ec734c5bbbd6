//! Controls Chromium with its DevTools protocol over a pair of sockets, without other programs or ports.
//!
//! With `--remote-debugging-pipe`, Chromium reads commands from file descriptor 3 and writes responses and events to
//! descriptor 4. Each is JSON followed by a zero byte.

use std::{
    env, fs,
    io::{BufRead, BufReader, Write},
    os::{fd::OwnedFd, unix::net::UnixStream},
    path::Path,
    process::Command,
    time::{Duration, Instant},
};

use harness::{Folder, Process, TIMEOUT, require_program, wait_for_within};
use serde_json::{Value, json};

const OPTIONS: &[&str] = &[
    "--headless",
    "--remote-debugging-pipe",
    // Chromium has no sandbox when it runs as root. It only shows our own pages.
    "--no-sandbox",
    // No host name resolves except local ones. 192.0.2.1 is the address of the first test host.
    "--host-resolver-rules=MAP * ~NOTFOUND, EXCLUDE 127.0.0.1, EXCLUDE localhost, EXCLUDE 192.0.2.1",
    "--no-proxy-server",
    // A click by a script may open a tab, as that of a user does.
    "--disable-popup-blocking",
    // These flags reduce the number of processes.
    "--disable-gpu",
    "--disable-software-rasterizer",
    "--in-process-gpu",
    "--disable-site-isolation-trials",
    "--enable-features=NetworkServiceInProcess2",
    "--disable-features=SpareRendererForSitePerProcess,BackForwardCache,Translate,MediaRouter,OptimizationHints,\
     AutofillServerCommunication,SegmentationPlatform,WebUIOmniboxPopup,WebUIOmniboxAimPopup,InitialWebUI",
    // No background activity, only the page.
    "--no-startup-window",
    "--no-first-run",
    "--disable-background-networking",
    "--disable-breakpad",
    "--disable-component-extensions-with-background-pages",
    "--disable-component-update",
    "--disable-default-apps",
    "--disable-extensions",
    "--disable-sync",
    "--password-store=basic",
    // On a busy machine, Chromium must not throttle or abandon the page.
    "--disable-background-timer-throttling",
    "--disable-hang-monitor",
    "--disable-ipc-flooding-protection",
    "--disable-renderer-backgrounding",
];

/// A browser. Commands go to one of its tabs.
#[derive(Debug)]
pub(crate) struct Browser {
    /// Declared before the folder, so that the browser ends before its folder is removed.
    process: Process,
    folder: Folder,
    connection: BufReader<UnixStream>,
    calls: u64,
    page: String,
}

impl Browser {
    /// Starts a browser with an empty page.
    pub(crate) fn start() -> Self {
        Self::start_with(harness::command("sh"))
    }

    /// Starts a browser through this `sh`, which may run on a test host.
    pub(crate) fn start_with(shell: Command) -> Self {
        Self::start_in(Folder::new("browser"), shell)
    }

    /// Closes the browser as a user does, and starts a new one with the same profile.
    pub(crate) fn restart(mut self) -> Self {
        // The browser may end before it responds.
        let close = json!({ "id": 0, "method": "Browser.close" });
        self.connection.get_mut().write_all(format!("{close}\0").as_bytes()).unwrap();
        self.process.wait();
        Self::start_in(self.folder, harness::command("sh"))
    }

    fn start_in(folder: Folder, mut shell: Command) -> Self {
        require_program("chromium");
        let (ours, theirs) = UnixStream::pair().unwrap();
        ours.set_read_timeout(Some(TIMEOUT)).unwrap();
        shell.args(["-c", "exec \"$@\" 3<&0 4>&0 </dev/null >/dev/null 2>&1", "sh"]);
        if cfg!(target_os = "linux") && rustix::process::geteuid().is_root() {
            // Otherwise Chromium raises its own priority, and starves the tests beside it.
            shell.args(["setpriv", "--bounding-set=-sys_nice", "--inh-caps=-sys_nice"]);
        }
        shell
            .arg("chromium")
            .args(OPTIONS)
            .arg(format!("--user-data-dir={}", folder.join("profile").display()));
        let process =
            Process::start(shell.env("TMPDIR", folder.path()).stdin(OwnedFd::from(theirs)));
        let connection = BufReader::new(ours);
        let mut browser = Self { process, folder, connection, calls: 0, page: String::new() };
        browser.open_tab();
        browser
    }

    /// Opens an empty tab, to which all further commands go. Returns its name for [`Self::switch_to`].
    pub(crate) fn open_tab(&mut self) -> String {
        self.page.clear();
        let target = self.call("Target.createTarget", json!({ "url": "about:blank" }));
        self.attach_to(&target["targetId"])
    }

    /// Like [`Self::open_tab`] for a tab that exists, such as one that a page has opened.
    pub(crate) fn attach_to(&mut self, target: &Value) -> String {
        self.page.clear();
        let attached = json!({ "targetId": target, "flatten": true });
        let attached = self.call("Target.attachToTarget", attached);
        self.page = attached["sessionId"].as_str().expect("a page can be driven").to_owned();
        self.page.clone()
    }

    pub(crate) fn switch_to(&mut self, tab: &str) {
        tab.clone_into(&mut self.page);
        self.call("Page.bringToFront", json!({}));
    }

    /// Sends a command to the browser, or to its page once there is one, and returns the result.
    #[track_caller]
    pub(crate) fn call(&mut self, method: &str, parameters: Value) -> Value {
        let mut response = self.exchange(method, parameters);
        assert!(response["error"].is_null(), "{method}: {}", response["error"]);
        response["result"].take()
    }

    fn exchange(&mut self, method: &str, parameters: Value) -> Value {
        self.calls += 1;
        let mut command = json!({ "id": self.calls, "method": method, "params": parameters });
        if !self.page.is_empty() {
            command["sessionId"] = self.page.as_str().into();
        }
        self.connection.get_mut().write_all(format!("{command}\0").as_bytes()).unwrap();
        loop {
            let mut bytes = Vec::new();
            let read = self.connection.read_until(0, &mut bytes);
            read.unwrap_or_else(|error| panic!("{command} has no response: {error}"));
            let response: Value =
                serde_json::from_slice(bytes.strip_suffix(&[0]).expect("the browser has ended"))
                    .expect("the browser speaks JSON");
            if response["id"] == self.calls {
                return response;
            }
        }
    }

    /// Returns the result of a script in the page.
    #[track_caller]
    pub(crate) fn evaluate(&mut self, script: &str) -> Value {
        match self.try_evaluate(script) {
            Ok(value) => value,
            Err(error) => panic!("{script}: {error}"),
        }
    }

    fn try_evaluate(&mut self, script: &str) -> Result<Value, Value> {
        let script = json!({ "expression": script, "awaitPromise": true, "returnByValue": true });
        let mut response = self.exchange("Runtime.evaluate", script);
        if response["error"].is_null() && response["result"]["exceptionDetails"].is_null() {
            Ok(response["result"]["result"]["value"].take())
        } else {
            Err(response)
        }
    }

    /// Waits until a script returns true.
    #[track_caller]
    pub(crate) fn wait_for(&mut self, script: &str) {
        assert_eq!(self.wait_for_value(script), true, "{script}");
    }

    /// Waits until a script returns something other than false or nothing. It may fail before that, because the page
    /// is being loaded or an element does not exist yet.
    #[track_caller]
    pub(crate) fn wait_for_value(&mut self, script: &str) -> Value {
        self.wait_for_value_within(TIMEOUT, script)
    }

    /// Like [`Self::wait_for_value`], for something that takes long even on an idle machine.
    #[track_caller]
    pub(crate) fn wait_for_value_within(&mut self, timeout: Duration, script: &str) -> Value {
        let start = Instant::now();
        wait_for_within(timeout, script, || {
            let result = self.try_evaluate(script);
            if start.elapsed() >= timeout {
                let page = self.try_evaluate("document.body.innerText").unwrap_or_default();
                eprintln!("The result is {result:?}, and the page says:\n{page}");
            }
            result.ok().filter(|value| !value.is_null() && *value != false)
        })
    }

    /// Loads a page anew, and waits until it has replaced the previous one.
    #[track_caller]
    pub(crate) fn open(&mut self, address: &str) {
        let current = self.wait_for_value("window.isReplaced = true; location.href");
        // If only the fragment differs, the browser would keep the page.
        if address.contains('#')
            && current.as_str().unwrap().split('#').next() == address.split('#').next()
        {
            self.open("about:blank");
            self.evaluate("window.isReplaced = true");
        }
        let result = self.call("Page.navigate", json!({ "url": address }));
        assert!(result["errorText"].is_null(), "{address}: {result}");
        self.wait_for("!window.isReplaced && document.readyState !== 'loading'");
    }

    /// Sets the window size. A narrow window behaves like a phone.
    pub(crate) fn resize(&mut self, width: u32, height: u32) {
        let mobile = width < 600;
        let size =
            json!({ "width": width, "height": height, "deviceScaleFactor": 1, "mobile": mobile });
        self.call("Emulation.setDeviceMetricsOverride", size);
    }

    /// Sets the user's preferences, such as `("prefers-color-scheme", "dark")`.
    pub(crate) fn prefer(&mut self, preferences: &[(&str, &str)]) {
        let features =
            preferences.iter().map(|(name, value)| json!({ "name": name, "value": value }));
        let features: Vec<Value> = features.collect();
        self.call("Emulation.setEmulatedMedia", json!({ "features": features }));
    }

    /// Presses a key on the keyboard.
    pub(crate) fn press(&mut self, key: &str) {
        let text = match key {
            "Enter" => "\r",
            one if one.chars().count() == 1 => one,
            _ => "",
        };
        for kind in ["keyDown", "keyUp"] {
            let text = if kind == "keyDown" { text } else { "" };
            self.call("Input.dispatchKeyEvent", json!({ "type": kind, "key": key, "text": text }));
        }
    }

    /// Saves a screenshot if `ARCHIPEL_PICTURES` names a folder.
    pub(crate) fn save_screenshot(&mut self, name: &str) {
        self.save_screenshot_as(name, "png");
    }

    /// Like [`Self::save_screenshot`], in the format `png` or the smaller `webp`.
    pub(crate) fn save_screenshot_as(&mut self, name: &str, format: &str) {
        let Some(folder) = env::var_os("ARCHIPEL_PICTURES") else {
            return;
        };
        let taken = self.call("Page.captureScreenshot", json!({ "format": format }));
        let packed = taken["data"].as_str().expect("a picture was taken");
        let folder = Path::new(&folder);
        fs::create_dir_all(folder).unwrap();
        fs::write(
            folder.join(format!("{name}.{format}")),
            base64::Engine::decode(&base64::prelude::BASE64_STANDARD, packed).unwrap(),
        )
        .unwrap();
    }
}
