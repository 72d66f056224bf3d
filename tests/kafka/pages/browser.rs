//! Drives a headless Chromium over its pipe, with NUL-terminated Chrome DevTools Protocol messages.

use std::io::{BufRead, BufReader, Write};
use std::path::Path;
use std::process::{Child, ChildStdin, Command, Stdio};
use std::sync::mpsc::{Receiver, channel};
use std::time::Duration;
use std::{fs, thread};

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use serde_json::{Value, json};
use tempfile::TempDir;

/// Names of Chromium binaries, smallest first.
const PROGRAMS: [&str; 4] = [
    "chromium-headless-shell",
    "chromium",
    "chromium-browser",
    "google-chrome",
];
/// Timeout for a response, generous for busy machines.
const RESPONSE_TIMEOUT: Duration = Duration::from_secs(60);

/// A browser with one page, killed on drop.
pub(crate) struct Browser {
    child: Child,
    requests: ChildStdin,
    messages: Receiver<Value>,
    last_id: u64,
    session: Option<String>,
    events: Vec<Value>,
    _profile: TempDir,
}

impl Browser {
    /// Starts the browser and records all page events.
    pub(crate) fn start() -> Browser {
        let profile = tempfile::tempdir().unwrap();
        let program = PROGRAMS.iter().find(|program| is_installed(program));
        let program =
            program.expect("Chromium is not installed; run `apt-get install chromium-headless-shell`");
        // The pipe uses descriptors 3 and 4, but safe code can only pass 0 to 2 to a child.
        let mut child = Command::new("sh")
            .args([
                "-c",
                r#"exec "$@" 3<&0 4>&1 </dev/null >/dev/null 2>&1"#,
                "sh",
                program,
            ])
            .args([
                "--headless=new",
                "--no-sandbox",
                "--disable-gpu",
                "--disable-dev-shm-usage",
            ])
            .args(["--hide-scrollbars", "--remote-debugging-pipe"])
            .arg(format!("--user-data-dir={}", profile.path().display()))
            .stdin(Stdio::piped())
            .stdout(Stdio::piped())
            .spawn()
            .unwrap();
        let responses = BufReader::new(child.stdout.take().unwrap());
        let (sender, messages) = channel();
        thread::spawn(move || {
            for message in responses.split(0).map_while(Result::ok) {
                let message = serde_json::from_slice(&message).unwrap();
                if sender.send(message).is_err() {
                    break;
                }
            }
        });
        let mut browser = Browser {
            requests: child.stdin.take().unwrap(),
            child,
            messages,
            last_id: 0,
            session: None,
            events: Vec::new(),
            _profile: profile,
        };
        browser.attach();
        browser
    }

    fn attach(&mut self) {
        let target = self.call("Target.createTarget", json!({ "url": "about:blank" }));
        let parameters = json!({ "targetId": target["targetId"], "flatten": true });
        let session = self.call("Target.attachToTarget", parameters);
        self.session = Some(session["sessionId"].as_str().unwrap().to_owned());
        for domain in ["Page", "Runtime", "Log", "Network"] {
            self.call(&format!("{domain}.enable"), json!({}));
        }
    }

    /// Calls a method and returns its result, recording the events that arrive meanwhile.
    pub(crate) fn call(&mut self, method: &str, parameters: Value) -> Value {
        self.last_id += 1;
        let mut request = json!({ "id": self.last_id, "method": method, "params": parameters });
        if let Some(session) = &self.session {
            request["sessionId"] = json!(session);
        }
        self.requests
            .write_all(format!("{request}\0").as_bytes())
            .unwrap();
        loop {
            let mut message = self.next();
            if message["id"] == self.last_id {
                assert!(message.get("error").is_none(), "{method}: {message}");
                return message["result"].take();
            }
            self.events.push(message);
        }
    }

    fn next(&mut self) -> Value {
        let message = self.messages.recv_timeout(RESPONSE_TIMEOUT);
        message.expect("Chromium did not respond")
    }

    /// Sets the size of the window, in CSS pixels.
    pub(crate) fn resize(&mut self, width: u32, height: u32) {
        let size = json!({ "width": width, "height": height, "deviceScaleFactor": 1, "mobile": false });
        self.call("Emulation.setDeviceMetricsOverride", size);
    }

    /// Sets the preferred color scheme, `dark` or `light`.
    pub(crate) fn set_color_scheme(&mut self, scheme: &str) {
        let features = json!([{ "name": "prefers-color-scheme", "value": scheme }]);
        self.call("Emulation.setEmulatedMedia", json!({ "features": features }));
    }

    /// Loads a page and waits until it and its script have finished.
    pub(crate) fn load(&mut self, url: &str) {
        assert!(self.try_load(url), "cannot load {url}");
    }

    /// Like [`Browser::load`], but returns false if the navigation fails.
    pub(crate) fn try_load(&mut self, url: &str) -> bool {
        self.events.clear();
        let response = self.call("Page.navigate", json!({ "url": url }));
        if response.get("errorText").is_some() {
            return false;
        }
        while !self
            .events
            .iter()
            .any(|event| event["method"] == "Page.loadEventFired")
        {
            let event = self.next();
            self.events.push(event);
        }
        true
    }

    /// Evaluates an expression, awaiting it if it is a promise.
    pub(crate) fn evaluate(&mut self, expression: &str) -> Value {
        let parameters = json!({ "expression": expression, "returnByValue": true, "awaitPromise": true });
        let mut result = self.call("Runtime.evaluate", parameters);
        assert!(result.get("exceptionDetails").is_none(), "{expression}: {result}");
        result["result"]["value"].take()
    }

    /// Presses and releases Enter.
    pub(crate) fn press_enter(&mut self) {
        for (kind, text) in [("keyDown", "\r"), ("keyUp", "")] {
            let key = json!({
                "type": kind, "key": "Enter", "code": "Enter", "text": text, "windowsVirtualKeyCode": 13,
            });
            self.call("Input.dispatchKeyEvent", key);
        }
    }

    /// Saves a screenshot of the window.
    pub(crate) fn screenshot(&mut self, path: &Path) {
        let image = self.call("Page.captureScreenshot", json!({ "format": "png" }));
        let bytes = STANDARD.decode(image["data"].as_str().unwrap()).unwrap();
        fs::write(path, bytes).unwrap();
    }

    /// Returns the URLs requested since the page was loaded, including the page itself.
    pub(crate) fn requested(&self) -> Vec<String> {
        let events = self.events.iter();
        let requests = events.filter(|event| event["method"] == "Network.requestWillBeSent");
        requests
            .map(|event| event["params"]["request"]["url"].as_str().unwrap().to_owned())
            .collect()
    }

    /// Returns the exceptions, console messages, CSP violations and dialogs since the page was loaded.
    pub(crate) fn problems(&self) -> Vec<&Value> {
        const PROBLEM_EVENTS: [&str; 4] = [
            "Runtime.exceptionThrown",
            "Runtime.consoleAPICalled",
            "Log.entryAdded",
            "Page.javascriptDialogOpening",
        ];
        let events = self.events.iter();
        events
            .filter(|event| PROBLEM_EVENTS.iter().any(|method| event["method"] == *method))
            .collect()
    }
}

impl Drop for Browser {
    fn drop(&mut self) {
        // The process may have exited already.
        drop(self.child.kill());
        drop(self.child.wait());
    }
}

/// Asserts that nothing is wider than the window, and saves a screenshot.
pub(crate) fn check_layout(browser: &mut Browser, width: u32, name: &str) {
    let wide = browser.evaluate(
        "[...document.querySelectorAll('body *')]
           .filter((it) => it.checkVisibility() && !it.closest('svg') && it.getBoundingClientRect().right > innerWidth + 0.5)
           .map((it) => it.outerHTML.slice(0, 200))",
    );
    assert_eq!(wide, json!([]), "{width} pixels");
    let scroll_width = browser
        .evaluate("document.documentElement.scrollWidth")
        .as_u64()
        .unwrap();
    assert!(
        scroll_width <= u64::from(width),
        "{scroll_width} pixels wide at {width}"
    );
    browser.screenshot(&Path::new(env!("CARGO_TARGET_TMPDIR")).join(name));
}

/// Returns the `file://` URL of a page.
pub(crate) fn url(page: &Path) -> String {
    format!("file://{}", page.display())
}

fn is_installed(program: &str) -> bool {
    let found = Command::new(program)
        .arg("--version")
        .stdout(Stdio::null())
        .stderr(Stdio::null())
        .status();
    found.is_ok_and(|status| status.success())
}
