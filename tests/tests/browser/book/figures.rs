//! Figures in a real browser: what each view shows, the size of labels, and that no button stops a run for good.

use serde_json::json;

use crate::browser::{PlayServer, book::lessons::Course, drivers::chromium::Browser, open};

const CLUSTER: &str =
    "no-faults&nodes=3&spares=0&keys=1&scripted-clients&controls=play,time,break,faults";

/// The widths of a figure in the book, on a desktop and on a phone of 375 pixels.
const WIDTHS: [u32; 2] = [734, 345];

/// The parameters of each run, with the texts that its view must show.
const VIEWS: [(&str, &[&str]); 8] = [
    (
        "view=messages&seed=7&sessions-percent=0&actions=1000:write:0@2,1000:power-cut:2&at=1020",
        &["writes key0 = 1", "outcome unknown", "down"],
    ),
    (
        "view=values&seed=7&actions=1000:write:0@1,1200:cut:3,1300:write:0@1,1400:stale-read:1@3&at=1401",
        &[
            "Node 3 key0 = 1 stale",
            "Node 1 key0 = 2 leader",
            "1 of 3: no majority",
            "c1 reads key0 via node 3 1",
        ],
    ),
    (
        "view=votes&seed=7&actions=1000:power-cut:1,1170:expire-timer:2,1170:expire-timer:3&at=1600",
        &["term 2: a majority is 2 for node 2 2 for node 3 3 Election of term 3", "elected"],
    ),
    (
        "view=logs&seed=7&sessions-percent=0&actions=1000:cut:1,1010:write:0@1&at=1500",
        &["1 term 1 no-op term 1 key0=1 1", "2 term 1 no-op term 2 no-op 2"],
    ),
    (
        "view=disk&seed=7&sessions-percent=0&actions=990:stall-disk:2,1000:write:0@1,1050:power-cut:3&at=1060",
        &["2 key0=1 key0=1 not flushed", "3 wiped key0=1 ✓"],
    ),
    (
        "view=queue&system=queue&seed=9&actions=1000:write:0@1,1100:read:0@1,3300:read:1@1&at=3500",
        &["Leased task t1 c1, token 2", "c0 task t1, token 1 lease has ended"],
    ),
    ("view=chat&system=chat&seed=5200&actions=2000:write:0@1&at=2100", &["room r0 no. 1 t1"]),
    (
        "view=shop&system=shop+bank&seed=158&clients=1&sessions-percent=0&reads-percent=0&at=1390&actions=\
         700:write:0@1,750:write:0@1,800:write:0@1,850:write:0@1,900:write:0@1,950:write:0@1,1000:write:0@1,\
         1026:power-cut:1,1300:write:0@2",
        &["purchase 1 1.34 waiting for the bank", "make payment 1", "Bank payment 1 1.34 paid"],
    ),
];

/// A function that lists the visible texts inside some elements, each with its size on the screen in pixels.
const LIST_LABELS: &str =
    "((selector) => [...document.querySelectorAll(selector)].flatMap((root) => {
    const [walker, labels] = [document.createTreeWalker(root, NodeFilter.SHOW_TEXT), []];
    while (walker.nextNode()) {
        const { data, parentElement: parent } = walker.currentNode;
        if (data.trim() === '' || parent.getBoundingClientRect().width === 0) continue;
        const { a, b } = parent.getScreenCTM?.() ?? { a: 1, b: 0 };
        labels.push([data, parseFloat(getComputedStyle(parent).fontSize) * Math.hypot(a, b)]);
    }
    return labels;
}))";

/// A function that is true once a diagram has been drawn for its present width.
const DIAGRAM_FITS: &str =
    "(it) => it.querySelector('ol svg')?.getBoundingClientRect().width <= it.clientWidth";

/// The diagram labels that overlap another label or extend outside their drawing.
const COVERED_LABELS: &str = "[...document.querySelectorAll('.diagram svg')].flatMap((svg) => {
    const lines = [...svg.querySelectorAll('tspan')].map((it) => [it, it.getBoundingClientRect()]);
    const { left, right } = svg.getBoundingClientRect();
    const covers = (a, b) => a.left + 2 < b.right && b.left + 2 < a.right
        && a.top + 4 < b.bottom && b.top + 4 < a.bottom;
    return lines.filter(([line, box]) => box.left < left - 2 || box.right > right + 4
        || lines.some(([other, its]) => other !== line && covers(box, its))).map(([line]) => line.textContent);
})";

fn read(browser: &mut Browser, selector: &str) -> String {
    let text =
        browser.evaluate(&format!("{LIST_LABELS}('{selector}').map(([text]) => text).join(' ')"));
    text.as_str().unwrap().split_whitespace().collect::<Vec<_>>().join(" ")
}

fn assert_legible(browser: &mut Browser, selector: &str, widths: [u32; 2], name: &str) {
    for width in widths {
        browser.resize(width, 800);
        browser.wait_for(&format!("document.body.scrollWidth <= {width}"));
        assert_ne!(read(browser, selector), "", "{name}");
        let small = format!("{LIST_LABELS}('{selector}').filter(([, size]) => size < 11.99)");
        assert_eq!(browser.evaluate(&small), json!([]), "{name} at {width} pixels");
    }
}

fn select_first_node(browser: &mut Browser) {
    browser.evaluate("document.querySelector('.node.up').dispatchEvent(new MouseEvent('click'))");
}

fn press(browser: &mut Browser, label: &str) {
    let buttons = "[...document.querySelectorAll('button')]";
    browser.evaluate(&format!("{buttons}.find((it) => it.textContent === '{label}').click()"));
}

#[test]
#[ignore = "needs Chromium: `cargo xtask ci --only play` runs it"]
fn each_view_shows_its_subject_in_legible_labels() {
    let server = PlayServer::start();
    let mut browser = Browser::start();
    for (run, expected) in VIEWS {
        browser.resize(WIDTHS[0], 800);
        open(&server, &mut browser, &format!("figure.html#{run}&{CLUSTER}&lang=en"), &[]);
        let text = read(&mut browser, "#scene");
        assert!(expected.iter().all(|part| text.contains(part)), "{expected:?} in {text}");
        assert_legible(&mut browser, "body", WIDTHS, run);
        select_first_node(&mut browser);
        let is_about_raft = run.starts_with("view=votes") || run.starts_with("view=logs");
        let text = read(&mut browser, "body");
        assert!(text.contains("All its links"), "{text}");
        for word in ["votedFor", " term "] {
            assert_eq!(text.contains(word), is_about_raft, "{word} in {text}");
        }
    }
    for run in ["system=dht&at=4950", "system=dynamo&at=900", "nodes=5&at=900"] {
        open(&server, &mut browser, &format!("figure.html#{run}&seed=7&no-faults&lang=fr"), &[]);
        assert_legible(&mut browser, "#scene", WIDTHS, run);
    }
    browser.open(&format!("{}figure.html#view=queue&seed=7&{CLUSTER}&lang=en", server.address));
    browser.wait_for("document.body.innerText.includes('Its views are: messages, values')");
}

#[test]
#[ignore = "needs Chromium: `cargo xtask ci --only play` runs it"]
fn the_labels_of_widgets_and_diagrams_are_legible() {
    let course = Course::start();
    let mut browser = Browser::start();
    course.open(&mut browser, "fr/index.html");
    let pages = browser.evaluate(&format!(
        "Promise.all({}.filter((name) => /^fr.*html$/.test(name) && !/print|-slides/.test(name)).map(async (name) =>
            /class=.(widget|diagram)/.test(await (await fetch('../' + name)).text()) ? [name] : []))
            .then((all) => all.flat())",
        json!(book::site_files())
    ));
    let pages: Vec<String> = serde_json::from_value(pages).unwrap();
    assert!(pages.len() > 10, "{pages:?}");
    for page in pages {
        course.open(&mut browser, &page);
        assert_legible(&mut browser, ".widget, .diagram", [1280, 375], &page);
        browser
            .wait_for(&format!("[...document.querySelectorAll('.diagram')].every({DIAGRAM_FITS})"));
        assert_eq!(browser.evaluate(COVERED_LABELS), json!([]), "{page}");
    }
}

#[test]
#[ignore = "needs Chromium: `cargo xtask ci --only play` runs it"]
fn the_figure_of_the_introduction_continues_after_its_end() {
    let course = Course::start();
    let mut browser = Browser::start();
    browser.resize(WIDTHS[0], 800);
    course.open(&mut browser, "en/index.html");
    let figure =
        browser.evaluate("new URL(document.querySelector('iframe').dataset.src, location).href");
    browser.open(&format!("{}&lang=en&speed=0.5&offer=", figure.as_str().unwrap()));
    let count = |selector: &str, count: usize| {
        format!("document.querySelectorAll('#stage {selector}').length === {count}")
    };
    let button_says =
        |label: &str| format!("document.querySelector('#play').textContent === '{label}'");
    browser.wait_for(&format!("{} && {}", count(".node.down", 2), button_says("Play")));
    press(&mut browser, "Repair everything");
    for running in [4, 3] {
        press(&mut browser, "Cut power to the leader");
        let down = count(".node.down", 5 - running);
        browser
            .wait_for(&[count(".node.up", running), down, count(".node.leader", 1)].join(" && "));
    }
    // The second press finds no leader.
    press(&mut browser, "Cut power to the leader");
    press(&mut browser, "Cut power to the leader");
    browser.wait_for("document.querySelector('#notice').textContent.startsWith('No node leads')");
    browser.wait_for(&button_says("Pause"));
    press(&mut browser, "Cause a split vote");
    browser.wait_for(
        &[count(".node.up", 4), count(".node.down", 1), count(".node.leader", 1)].join(" && "),
    );

    // A dialog stops the run only while it is open.
    browser.open(&format!(
        "{}&lang=en&speed=0.0001&controls=play,break&offer=",
        figure.as_str().unwrap()
    ));
    browser.wait_for(&button_says("Pause"));
    select_first_node(&mut browser);
    browser.wait_for(&button_says("Play"));
    press(&mut browser, "Close");
    browser.wait_for(&button_says("Pause"));
}

#[test]
#[ignore = "needs Chromium: `cargo xtask ci --only play` runs it"]
fn a_pause_is_drawn_at_full_length_even_if_no_event_happens_during_it() {
    let server = PlayServer::start();
    let mut browser = Browser::start();
    let run = "view=messages&seed=7&at=1200&until=1300&speed=0.00001&lang=en";
    browser.open(&format!("{}figure.html#{run}&{CLUSTER}", server.address));
    browser.wait_for("document.body.classList.contains('ready')");
    let select = "document.querySelector('.node').dispatchEvent(new MouseEvent('click'))";
    let width = "document.querySelector('.band.paused').getBBox().width";
    browser.evaluate(select);
    press(&mut browser, "Pause");
    browser.wait_for("document.querySelector('#play').textContent === 'Pause'");
    browser.evaluate("time.value = 1260000; time.dispatchEvent(new Event('input'))");
    browser.wait_for(&format!("{width} > 100"));
    browser.evaluate(select);
    press(&mut browser, "Resume");
    browser.wait_for(&format!("!document.querySelector('#stage .node.paused') && {width} > 100"));
}

#[test]
#[ignore = "needs Chromium: `cargo xtask ci --only play` runs it"]
fn a_figure_of_an_earlier_version_offers_the_same_faults_under_their_current_names() {
    let server = PlayServer::start();
    let mut browser = Browser::start();
    let run = "seed=7&at=1200&actions=1000:kill:3&offer=kill,start,crash-leader&lang=en";
    browser.open(&format!("{}figure.html#{run}&{CLUSTER}", server.address));
    browser.wait_for("document.body.classList.contains('ready')");
    assert!(read(&mut browser, "button").contains("Cut power to the leader"));
    for (state, buttons) in [("up", "Cut the power Close"), ("down", "Restart Close")] {
        let node = format!("document.querySelector('#stage .node.{state}')");
        browser.evaluate(&format!("{node}.dispatchEvent(new MouseEvent('click'))"));
        assert_eq!(read(&mut browser, "dialog button"), buttons);
        press(&mut browser, "Close");
    }
}

/// Opens the nth figure of a page by itself.
fn open_figure(course: &Course, browser: &mut Browser, page: &str, index: usize) {
    course.open(browser, page);
    let frame = format!("document.querySelectorAll('iframe')[{index}]");
    let address = browser.evaluate(&format!("new URL({frame}.dataset.src, location).href"));
    browser.open(&format!("{}&lang={}", address.as_str().unwrap(), &page[..2]));
    browser.wait_for("document.body.classList.contains('ready')");
}

#[test]
#[ignore = "needs Chromium: `cargo xtask ci --only play` runs it"]
fn a_figure_draws_the_story_of_its_page_and_nothing_else() {
    let course = Course::start();
    let mut browser = Browser::start();
    browser.resize(WIDTHS[0], 900);
    open_figure(&course, &mut browser, "en/partition/last-television.html", 1);
    let text = read(&mut browser, "body");
    let names = ["Small town", "Large town", "in stock", "sold to Ben"];
    assert!(names.iter().all(|name| text.contains(name)), "{text}");
    assert!(!["c0", "key0", "no value", "✕"].iter().any(|word| text.contains(word)), "{text}");
    for width in WIDTHS {
        browser.resize(width, 900);
        browser.wait_for(
            "(() => { const boxes = (name) => [...stage.querySelectorAll(name)].map((it) => it.getBoundingClientRect());
             const inTown = (town, name) => boxes(name).filter((it) => it.left > town.left && it.right < town.right
                 && it.top > town.top && it.bottom < town.bottom && town.right <= innerWidth).length;
             const towns = boxes('.place rect').map((town) => [inTown(town, '.body'), inTown(town, '.client rect')]);
             return `${towns}` === '2,1,3,1' && boxes('.gap').length === 1; })()",
        );
    }

    open_figure(&course, &mut browser, "en/distributed-systems/one-of-many.html", 1);
    select_first_node(&mut browser);
    assert_eq!(read(&mut browser, "dialog button"), "Cut the power Close");

    open_figure(&course, &mut browser, "en/raft-in-pictures/who-leads.html", 1);
    for _ in 0..16 {
        browser.evaluate("document.querySelector('#back').click()");
    }
    browser.wait_for("!document.querySelector('#stage .leader')");
    let text = read(&mut browser, "body");
    assert!(
        !["would vote", "pre-", "no-op", "entry"].iter().any(|term| text.contains(term)),
        "{text}"
    );
}

#[test]
#[ignore = "needs Chromium: `cargo xtask ci --only play` runs it"]
fn a_figure_works_with_the_keyboard() {
    let course = Course::start();
    let mut browser = Browser::start();
    browser.resize(WIDTHS[0], 900);
    open_figure(&course, &mut browser, "en/election/split-vote.html", 2);
    let is_on_request = "document.activeElement.ariaLabel === '3 → 2: vote request'";
    let reaches_request = (0..8).any(|_| {
        browser.press("Tab");
        browser.evaluate(is_on_request) == true
    });
    assert!(reaches_request);
    browser.press("Enter");
    assert_eq!(read(&mut browser, "dialog[open] button"), "Deliver now Close");
    press(&mut browser, "Close");
    let caption = "document.querySelector('#caption').textContent";
    browser.press("ArrowRight");
    browser.wait_for(&format!("{caption}.startsWith('Node ')"));
    let first = browser.evaluate(caption);
    browser.press("ArrowRight");
    browser.wait_for(&format!("{caption} !== {first}"));
    browser.press("ArrowLeft");
    browser.wait_for(&format!("{caption} === {first}"));
}

#[test]
#[ignore = "needs Chromium: `cargo xtask ci --only play` runs it"]
fn answering_a_prediction_scrolls_to_its_run_which_can_be_replayed() {
    let course = Course::start();
    let mut browser = Browser::start();
    browser.resize(390, 740);
    browser.prefer(&[("prefers-reduced-motion", "reduce")]);
    course.open(&mut browser, "en/election/split-vote.html");
    let frame = "document.querySelector('.exercise iframe')";
    let inside = |selector: &str| format!("{frame}.contentDocument.querySelector('{selector}')");
    let is_in_view = format!("Math.abs({frame}.getBoundingClientRect().top - 50) < 50");
    browser.evaluate(
        "(() => { const form = document.querySelector('.exercise form'); form.scrollIntoView();
         [...form.elements.answer].find((it) => it.value === form.dataset.right).click(); form.requestSubmit(); })()",
    );
    let slider = inside("#time");
    let button = inside("#play");
    browser.wait_for(&format!(
        "{is_in_view} && {slider} && {slider}.value === {slider}.max && {button}.textContent === 'Play'"
    ));
    browser.evaluate(
        "(() => { const again = document.querySelector('.replay'); again.scrollIntoView(); again.click(); })()",
    );
    browser.wait_for(&format!("{is_in_view} && {button}.textContent === 'Pause'"));
}

#[test]
#[ignore = "needs Chromium: `cargo xtask ci --only play` runs it"]
fn a_printed_figure_shows_the_end_of_its_story() {
    let course = Course::start();
    let mut browser = Browser::start();
    course.open(&mut browser, "en/distributed-systems/one-of-many.html");
    browser.evaluate("archipelPrepareFigures()");
    // Record the text of each frame at the moment when the browser prints.
    browser.evaluate(
        "window.printed = []; for (const { contentWindow: it } of document.querySelectorAll('iframe'))
         it.addEventListener('beforeprint', () => printed.push(it.document.body.innerText))",
    );
    browser.call("Page.printToPDF", json!({}));
    let printed = browser.evaluate("printed.join()");
    let printed = printed.as_str().unwrap();
    assert!(printed.contains("Ben reads table") && !printed.contains("Play"), "{printed}");
    browser.call("Emulation.setEmulatedMedia", json!({ "media": "print" }));
    let are_shown = "[...document.querySelectorAll('iframe')].map((it) => it.offsetHeight > 200)";
    assert_eq!(browser.evaluate(are_shown), json!([true, true]));
}

#[test]
#[ignore = "needs Chromium: `cargo xtask ci --only play` runs it"]
fn the_text_of_a_story_begins_on_the_first_screen_of_a_phone() {
    let server = PlayServer::start();
    let mut browser = Browser::start();
    browser.resize(390, 740);
    browser.open(&format!("{}#story=election&lang=fr", server.address));
    browser.wait_for("document.querySelector('#story p') !== null");
    let bottom = "document.querySelector('#story p').getBoundingClientRect().bottom + scrollY";
    assert!(browser.evaluate(bottom).as_f64().unwrap() < 370.0);
}
