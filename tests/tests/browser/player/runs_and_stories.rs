//! The player with a simulated cluster: keys, stepping, links and stories, on a phone and in both languages.

use harness::archipel;
use serde_json::Value;

use crate::browser::{PlayServer, click, drivers::chromium::Browser, open};

/// The event hash that `archipel sim` prints for a command line that the page shows.
fn hash_of(command: &str) -> String {
    let arguments = command.strip_prefix("archipel ").expect("it is a command of ours").split(' ');
    let printed = harness::run(archipel().args(arguments).arg("--no-shrink")).stdout;
    let hash = printed.split("event hash ").nth(1).and_then(|rest| rest.split_whitespace().next());
    hash.unwrap_or_else(|| panic!("{printed}")).to_owned()
}

#[test]
#[ignore = "needs Chromium and the cluster for browsers: `cargo xtask ci --only play` runs it"]
fn a_run_controlled_by_keyboard_is_reproduced_in_a_terminal() {
    make_a_run_by_keys(&PlayServer::start());
    make_a_run_by_keys(&PlayServer::native());
}

fn make_a_run_by_keys(server: &PlayServer) {
    let mut browser = Browser::start();
    browser.resize(1280, 900);
    open(server, &mut browser, "#seed=7&no-faults&nodes=5&lang=en&at=900", &[]);
    let ready = browser.evaluate("performance.now()").as_f64().unwrap();
    println!("the first picture took {ready:.0} ms");
    browser.save_screenshot("first");
    // Key 1 opens the actions for node 1; the first of them stops the node.
    browser.press("1");
    browser.wait_for("document.querySelector('dialog[open] button') === document.activeElement");
    browser.save_screenshot("actions");
    browser.press("Enter");
    browser.wait_for(
        "location.hash.includes('power-cut:1') && !document.querySelector('dialog[open]')",
    );
    browser.wait_for("document.querySelector('#now').innerText.includes('Node 1 loses power.')");
    for _ in 0..12 {
        browser.press("ArrowRight");
    }
    browser.press("PageUp");
    browser.wait_for("document.querySelector('#now').innerText.includes('1')");
    let address = browser.evaluate("location.hash");
    click(&mut browser, "#full-run");
    browser.wait_for("document.querySelector('#hash') !== null");
    browser.save_screenshot("whole");
    let text_of = |browser: &mut Browser, id: &str| {
        let text = browser.evaluate(&format!("document.querySelector('{id}').innerText"));
        text.as_str().unwrap().to_owned()
    };
    let hash = text_of(&mut browser, "#hash");
    let command = text_of(&mut browser, "#command");
    assert!(command.contains(":power-cut:1"), "{command}");
    assert_eq!(hash_of(&command), hash, "{command}");
    // Another reader opens the address.
    open(server, &mut browser, address.as_str().unwrap(), &[]);
    click(&mut browser, "#full-run");
    browser.wait_for("document.querySelector('#hash') !== null");
    assert_eq!(text_of(&mut browser, "#hash"), hash);
}

#[test]
#[ignore = "needs Chromium and the cluster for browsers: `cargo xtask ci --only play` runs it"]
fn a_lookup_continues_without_a_stopped_node() {
    let server = PlayServer::start();
    let mut browser = Browser::start();
    browser.resize(400, 800);
    open(&server, &mut browser, "#system=dht&seed=7&no-faults&lang=en&at=4950", &[]);
    let wide = browser.evaluate("document.documentElement.scrollWidth").as_u64().unwrap();
    assert!(wide <= 400, "{wide} pixels");
    browser.press("3");
    browser.wait_for("document.querySelector('dialog[open] button') === document.activeElement");
    browser.press("Enter");
    browser.wait_for("document.querySelector('#now').innerText.includes('Node 3 loses power.')");
    browser.press("PageDown");
    browser.wait_for(
        "document.querySelector('#now').innerText.includes('No response for two seconds')",
    );
    browser.save_screenshot("table");
    let silent = "document.querySelector('.lookup .silent').innerText";
    assert!(browser.evaluate(silent).as_str().unwrap().starts_with('3'));
    click(&mut browser, "#full-run");
    browser.wait_for("document.querySelector('#hash') !== null");
    let [hash, command] = ["#hash", "#command"].map(|id| {
        let text = browser.evaluate(&format!("document.querySelector('{id}').innerText"));
        text.as_str().unwrap().to_owned()
    });
    assert_eq!(hash_of(&command), hash, "{command}");
}

/// Measures how long the page takes to show each of several steps. Returns the sorted times in milliseconds.
fn times(browser: &mut Browser, key: &str) -> Vec<f64> {
    let script = format!(
        "(async () => {{
            const times = [];
            for (let i = 0; i < 40; i += 1) {{
                const since = performance.now();
                const shown = new Promise((resolve) => {{
                    const observer = new MutationObserver(() => {{ observer.disconnect(); resolve(); }});
                    observer.observe(document.body, {{ attributeFilter: ['data-step'] }});
                }});
                document.body.dispatchEvent(new KeyboardEvent('keydown', {{ key: '{key}', bubbles: true }}));
                await shown;
                document.body.getBoundingClientRect();
                times.push(performance.now() - since);
            }}
            return times.sort((a, b) => a - b);
        }})()"
    );
    let times: Value = browser.evaluate(&script);
    times.as_array().unwrap().iter().filter_map(Value::as_f64).collect()
}

/// Opens a scenario in a player that draws nothing.
const OPEN_SCENARIO: &str = "(async (scenario) => {
    const { openCluster } = await import('./cluster.js');
    const { Player } = await import('./player.js');
    const ignore = () => {};
    const player = new Player(await openCluster(), { onOpen: ignore, onStep: ignore, onTime: ignore, onPanic: ignore });
    await player.open(scenario);
    window.stepped = { player, steps: 0, last: -1 };
})";

/// Steps through the open scenario event by event, and returns the number of steps once it has ended. Each call takes
/// only a few steps, so that the browser responds quickly however long the run is.
const STEP_FURTHER: &str = "(async () => {
    const { player } = stepped;
    while (player.step !== stepped.last) {
        stepped.last = player.step;
        await player.stepBy(1);
        stepped.steps += 1;
        if (stepped.steps % 200 === 0) return null;
    }
    return [stepped.steps, player.progress.isOver, player.step === player.progress.steps - 1];
})()";

#[test]
#[ignore = "needs Chromium and the cluster for browsers: `cargo xtask ci --only play` runs it"]
fn runs_can_be_stepped_through_to_their_end() {
    step_through(0..3);
}

#[test]
#[ignore = "takes minutes: `cargo xtask soak` runs it"]
fn soak_fifty_runs_can_be_stepped_through_to_their_end() {
    step_through(0..50);
}

fn step_through(seeds: std::ops::Range<u32>) {
    let server = PlayServer::start();
    let mut browser = Browser::start();
    open(&server, &mut browser, "#seed=7&no-faults&nodes=5&lang=en", &[]);
    let own = "--seed 7 --no-faults --nodes 5".to_owned();
    let seeds = seeds.map(|seed| format!("--seed {seed} --time-limit 4s"));
    for scenario in std::iter::once(own).chain(seeds) {
        browser.evaluate(&format!("{OPEN_SCENARIO}('{scenario}')"));
        let ended = std::iter::repeat_with(|| browser.evaluate(STEP_FURTHER))
            .find(Value::is_array)
            .unwrap();
        assert!(ended[0].as_u64().unwrap() > 50, "{scenario}: {ended}");
        assert!(ended[1] == true && ended[2] == true, "{scenario}: {ended}");
    }
}

#[test]
#[ignore = "needs Chromium and the cluster for browsers: `cargo xtask ci --only play` runs it"]
fn an_invalid_url_is_explained_and_a_story_has_a_url_of_its_own() {
    let server = PlayServer::start();
    let mut browser = Browser::start();
    browser.resize(1280, 720);
    let tagline = "document.querySelector('#tagline').innerText";
    for (hash, why) in [
        ("#seed=seven&lang=en", "seven"),
        ("#seed=7&colour=red&lang=en", "colour"),
        ("#story=nothing.3&lang=en", "nothing"),
        ("#%E0%A4%A&lang=en", "This link does not work"),
    ] {
        open(&server, &mut browser, hash, &[]);
        let output = browser.evaluate(tagline);
        let output = output.as_str().unwrap();
        assert!(
            output.contains("This link does not work") && output.contains(why),
            "{hash}: {output}"
        );
        assert_eq!(browser.evaluate("document.querySelectorAll('.node').length"), 5, "{hash}");
    }
    open(&server, &mut browser, "#story=election.2&lang=en", &[]);
    browser.wait_for("document.querySelector('#story').innerText.includes('2 of 3')");
    assert!(browser.evaluate("location.hash").as_str().unwrap().contains("story=election.2"));
    // The picture, question and logs fit on one screen.
    browser.wait_for(
        "document.querySelector('.question') !== null || !document.querySelector('.skip')?.click()",
    );
    browser.wait_for("document.querySelector('.question') !== null");
    browser.save_screenshot("story-on-one-screen");
    let tall = browser.evaluate("document.documentElement.scrollHeight").as_u64().unwrap();
    assert!(tall <= 720, "{tall} pixels");
}

#[test]
#[ignore = "needs Chromium and the cluster for browsers: `cargo xtask ci --only play` runs it"]
fn another_page_can_embed_a_figure_and_receive_the_answer() {
    let server = PlayServer::start();
    let mut browser = Browser::start();
    browser.resize(900, 700);
    open(&server, &mut browser, "#seed=7&no-faults&nodes=3&lang=en", &[]);
    let script = "(async () => {
        document.body.replaceChildren();
        const heard = [];
        const frame = document.createElement('iframe');
        frame.width = 800; frame.height = 500;
        const next = (type) => new Promise((resolve) => addEventListener('message', function hear({ data }) {
            if (data.type === type) { removeEventListener('message', hear); resolve(data); }
        }));
        const ready = next('archipel-ready');
        frame.src = 'figure.html#seed=7&no-faults&nodes=3&at=1000&lang=en&theme=dark&controls=play,break';
        document.body.append(frame);
        await ready;
        const inside = frame.contentDocument;
        const question = { type: 'archipel-question', text: 'Who leads?', answers: ['1', '2'], right: 0, until: 1100 };
        frame.contentWindow.postMessage(question, '*');
        const answered = next('archipel-answer');
        while (!inside.querySelector('.answers button')) await new Promise((done) => setTimeout(done, 10));
        inside.querySelector('.answers button').click();
        heard.push(await answered);
        const done = Promise.all([next('archipel-action'), next('archipel-deed')]).then(([action]) => action);
        inside.querySelector('.node').dispatchEvent(new MouseEvent('click', { bubbles: true }));
        inside.querySelector('dialog fieldset button').click();
        heard.push(await done);
        return [heard, inside.querySelectorAll('#transport button').length, inside.documentElement.scrollHeight];
    })()";
    let text = browser.evaluate(script);
    browser.save_screenshot("figure");
    assert_eq!(text[0][0]["isRight"], true, "{text}");
    assert!(text[0][1]["scenario"].as_str().unwrap().contains(":power-cut:1"), "{text}");
    assert_eq!(text[1], 2, "only what was asked for, and a button to undo the action: {text}");
    assert!(text[2].as_u64().unwrap() <= 500, "{text}");
}

#[test]
#[ignore = "needs Chromium and the cluster for browsers: `cargo xtask ci --only play` or `--only browser` runs it"]
fn single_keys_inject_and_repair_faults() {
    let server = PlayServer::start();
    let mut browser = Browser::start();
    browser.resize(1280, 900);
    for (key, action) in [("k", ":power-cut:"), ("p", ":cut:"), ("v", ":expire-timer:")] {
        open(&server, &mut browser, "#seed=7&no-faults&nodes=5&lang=en&at=900", &[]);
        browser.press(key);
        browser.wait_for(&format!("location.hash.includes('{action}')"));
        browser.press("r");
        browser.wait_for("location.hash.includes(':heal:')");
    }
}

#[test]
#[ignore = "needs Chromium and the cluster for browsers: `cargo xtask ci --only play` runs it"]
fn every_system_shows_what_it_contains_and_runs_as_in_a_terminal() {
    let server = PlayServer::start();
    let mut browser = Browser::start();
    browser.resize(1280, 900);
    for system in ["kv", "queue", "store", "chat", "market"] {
        open(
            &server,
            &mut browser,
            &format!("#system={system}&seed=7&no-faults&lang=en&at=6000"),
            &[],
        );
        browser.wait_for("document.querySelectorAll('#contents td').length > 2");
        browser.save_screenshot(&format!("contents-{system}"));
        click(&mut browser, "#full-run");
        browser.wait_for("document.querySelector('#hash') !== null");
        let [hash, command] = ["#hash", "#command"].map(|id| {
            let text = browser.evaluate(&format!("document.querySelector('{id}').innerText"));
            text.as_str().unwrap().to_owned()
        });
        assert_eq!(hash_of(&command), hash, "{command}");
    }
}

#[test]
#[ignore = "measures time: `cargo xtask soak` runs it"]
fn benchmark_steps_in_both_directions_and_past_actions_are_fast() {
    let server = PlayServer::start();
    let mut browser = Browser::start();
    browser.resize(1280, 900);
    open(&server, &mut browser, "#seed=7&no-faults&nodes=5&lang=en&at=20000", &[]);
    for key in ["ArrowLeft", "ArrowRight"] {
        let times = times(&mut browser, key);
        println!("{key}: {:.1} ms in the middle, {:.1} at most", times[20], times[39]);
        assert!(times[39] < 100.0, "{key}: {times:?}");
    }
    browser.press("2");
    browser.wait_for("document.querySelector('dialog[open] button') === document.activeElement");
    browser.evaluate("window.since = performance.now(); document.activeElement.click()");
    browser.wait_for("document.querySelector('#now').innerText.includes('Node 2 loses power.')");
    let took = browser.evaluate("performance.now() - window.since").as_f64().unwrap();
    println!("an action after 20 seconds of cluster time: {took:.0} ms");
    assert!(took < 1_000.0, "{took}");
}

/// Skips an animation of a story, if it is still running.
fn skip_to(browser: &mut Browser, what: &str) {
    browser.wait_for(&format!(
        "(document.querySelector('#story .skip')?.click(), document.querySelector('{what}') !== null)"
    ));
}

#[test]
#[ignore = "needs Chromium and the cluster for browsers: `cargo xtask ci --only play` runs it"]
fn every_story_can_be_played_to_its_end_in_both_languages() {
    let server = PlayServer::start();
    let mut browser = Browser::start();
    browser.resize(1280, 720);
    for (language, right) in [("en", "Correct."), ("fr", "Exact.")] {
        open(&server, &mut browser, &format!("#lang={language}&seed=7&no-faults&nodes=3"), &[]);
        click(&mut browser, "#stories");
        browser.wait_for("document.querySelectorAll('dialog[open] li button').length === 8");
        browser.save_screenshot(&format!("stories-{language}"));
        click(&mut browser, "dialog[open] li button");
        let mut answered = 0;
        for index in 0..40 {
            // The subject of the question is shown first, then its consequences.
            skip_to(&mut browser, ".answers, .continue");
            if browser.evaluate("document.querySelectorAll('.answers button').length") != 0 {
                browser.save_screenshot(&format!("story-{language}-{index}-asks"));
                // Tries the answers one after the other.
                browser.evaluate("document.querySelector('.answers button').click()");
                skip_to(&mut browser, ".answers .right");
                let is_first = browser
                    .evaluate("document.querySelector('.answers button').className === 'right'");
                let text =
                    browser.evaluate("document.querySelector('#story .explanation').innerText");
                assert_eq!(is_first == true, text.as_str().unwrap().starts_with(right), "{text}");
                answered += 1;
                browser.save_screenshot(&format!("story-{language}-{index}-told"));
            }
            browser.wait_for("document.querySelector('.continue') !== null");
            let before = browser.evaluate("document.querySelector('#story').innerText");
            browser.evaluate("document.querySelector('.continue').click()");
            browser.wait_for(&format!(
                "document.querySelector('#story').hidden || document.querySelector('#story').innerText !== {before}"
            ));
            if browser.evaluate("document.querySelector('#story').hidden") == true {
                break;
            }
        }
        assert!(answered >= 17, "{answered} questions in {language}");
        assert_eq!(
            browser.evaluate("document.querySelector('#story').hidden"),
            true,
            "the last story ends"
        );
    }
}

#[test]
#[ignore = "needs Chromium and the cluster for browsers: `cargo xtask ci --only play` runs it"]
fn the_page_fits_a_phone_and_dark_mode() {
    let server = PlayServer::start();
    let mut browser = Browser::start();
    browser.resize(400, 800);
    let ground = "getComputedStyle(document.body).backgroundColor";
    let mut grounds = Vec::new();
    for scheme in ["light", "dark"] {
        open(
            &server,
            &mut browser,
            "#seed=7&no-faults&nodes=5&lang=fr&at=1200",
            &[("prefers-color-scheme", scheme)],
        );
        browser.save_screenshot(&format!("telephone-{scheme}"));
        let wide = browser.evaluate("document.documentElement.scrollWidth").as_u64().unwrap();
        assert!(wide <= 400, "{wide} pixels");
        grounds.push(browser.evaluate(ground));
    }
    assert_ne!(grounds[0], grounds[1]);
    // Readers who cannot see the picture get a text for each node, and the logs as a table.
    let named = browser.evaluate(
        "[...document.querySelectorAll('.node')].map((one) => one.getAttribute('aria-label'))",
    );
    let named = named.as_array().unwrap();
    assert_eq!(named.len(), 5);
    assert!(named.iter().any(|name| name.as_str().unwrap().contains("leader")), "{named:?}");
    assert!(browser.evaluate("document.querySelectorAll('#logs th[scope=row]').length") == 5);
}
