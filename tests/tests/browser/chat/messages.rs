//! Messages on the chat page: what is sent, what is shown, and what a user finds after a while.

use serde_json::{Value, json};

use crate::browser::{
    chat::keyboard_and_screen_reader::{OTHER, open, start_chat},
    drivers::chromium::Browser,
};

/// Types a text into the field, and sends it.
fn say(browser: &mut Browser, text: &str) {
    enter_text(browser, text);
    browser.press("Enter");
}

fn enter_text(browser: &mut Browser, text: &str) {
    browser.evaluate(&format!(
        "$('text').value = {}; $('text').dispatchEvent(new Event('input')); $('text').focus()",
        json!(text)
    ));
}

/// Connects another user, in the page of `browser`, who joins these rooms.
fn connect_other(browser: &mut Browser, user: &str, rooms: &[&str]) {
    browser.evaluate(OTHER);
    browser.evaluate(&format!(
        "other.seen = []; other.onmessage = event => other.seen.push(JSON.parse(event.data)); \
         says({{ type: 'login', user: {} }}, ...{}.map(room => ({{ type: 'join', room }})))",
        json!(user),
        json!(rooms)
    ));
    browser.wait_for(&format!(
        "other.seen.filter(it => it.type === 'joined').length === {}",
        rooms.len()
    ));
}

/// Waits until all messages of the page are acknowledged and displayed.
fn wait_until_sent(browser: &mut Browser) {
    browser.wait_for("outbox.length === 0 && !shown.list.querySelector('.unsent')");
}

/// The texts of the messages in the room that is shown.
fn shown_texts(browser: &mut Browser) -> Vec<String> {
    let texts = browser
        .evaluate("[...shown.list.querySelectorAll('.message .text')].map(it => it.textContent)");
    texts.as_array().unwrap().iter().map(|text| text.as_str().unwrap().to_owned()).collect()
}

#[test]
#[ignore = "needs Chromium: `cargo xtask ci --only play` runs it"]
fn messages_that_arrived_between_two_visits_are_announced_and_drafts_are_kept() {
    let node = start_chat(&[]);
    let mut anna = Browser::start();
    open(&mut anna, &node);
    let name = anna.evaluate("me.user");
    enter_text(&mut anna, "half a sen");
    anna.wait_for("localStorage.getItem('draft:general') !== null");
    anna.open("about:blank");

    let mut bo = Browser::start();
    open(&mut bo, &node);
    connect_other(&mut bo, "bo", &[]);
    bo.evaluate(&format!(
        "says(...[1, 2].map(ref => ({{ type: 'private', to: {name}, content: 'are you there?', ref }})))"
    ));
    bo.wait_for("other.seen.filter(it => it.type === 'ack').length === 2");

    open(&mut anna, &node);
    anna.wait_for(
        "document.querySelector('#rooms [data-name=\"@bo\"] .count')?.textContent === '2'",
    );
    assert_eq!(anna.evaluate("$('text').value"), "half a sen");
    anna.wait_for("document.title.startsWith('(2)')");
    anna.wait_for("$('status').textContent.includes('2 new messages in @bo')");
    anna.evaluate("document.querySelector('#rooms [data-name=\"@bo\"]').click()");
    anna.wait_for("document.querySelector('#rooms .count') === null");
    // The messages now count as read, also on the next visit.
    open(&mut anna, &node);
    anna.wait_for("rooms.get('@bo')?.last === 2");
    assert_eq!(anna.evaluate("rooms.get('@bo').unread"), 0);
}

#[test]
#[ignore = "needs Chromium: `cargo xtask ci --only play` runs it"]
fn messages_that_were_written_during_an_outage_are_sent_once_and_in_order() {
    let mut node = start_chat(&[]);
    let mut browser = Browser::start();
    open(&mut browser, &node);
    node.kill_all();
    browser.wait_for("!isOpen()");
    let expected: Vec<String> = (0..60).map(|number| format!("message {number}")).collect();
    expected[..30].iter().for_each(|text| say(&mut browser, text));
    // The page is loaded again before the node is back.
    node.start_all();
    expected[30..].iter().for_each(|text| say(&mut browser, text));
    open(&mut browser, &node);
    wait_until_sent(&mut browser);
    browser.wait_for("shown.last >= 60");
    // A freshly loaded page gets the latest 50 messages, and then any newer ones.
    let texts = shown_texts(&mut browser);
    assert!(texts.len() >= 50 && expected.ends_with(&texts), "{texts:?}");
    assert_eq!(browser.evaluate("shown.last"), 60, "no message was sent twice");
}

#[test]
#[ignore = "needs Chromium: `cargo xtask ci --only play` runs it"]
fn a_message_is_sent_as_typed_or_else_stays_in_the_input_field() {
    let node = start_chat(&[]);
    let mut browser = Browser::start();
    open(&mut browser, &node);
    let program = "if a:\n    b()\n\nc()";
    for text in ["/etc/hosts is broken", program, "//kick is a command", "/me waves"] {
        say(&mut browser, text);
        wait_until_sent(&mut browser);
        assert_eq!(browser.evaluate("$('text').value"), "");
    }
    let texts = ["/etc/hosts is broken", program, "/kick is a command", "waves"];
    assert_eq!(shown_texts(&mut browser), texts);
    say(&mut browser, "/help");
    browser.wait_for("$('hint').textContent.startsWith('Commands: ')");
    assert_eq!(browser.evaluate("$('text').value"), "");
    for (text, hint) in
        [("/kcik bo", "There is no command /kcik"), (&"ä".repeat(2049)[..], "4098 bytes")]
    {
        say(&mut browser, text);
        browser.wait_for(&format!("$('hint').textContent.includes({hint:?})"));
        assert_eq!(browser.evaluate("$('text').value"), text);
    }
    say(&mut browser, &"ä".repeat(2048));
    wait_until_sent(&mut browser);
    assert_eq!(browser.evaluate("shown.last"), 5);
}

#[test]
#[ignore = "needs Chromium: `cargo xtask ci --only play` runs it"]
fn links_names_dates_and_directions_of_writing_are_recognised() {
    let node = start_chat(&[]);
    let mut browser = Browser::start();
    browser.resize(1280, 900);
    open(&mut browser, &node);
    browser.evaluate("localStorage.user = JSON.stringify('ann.a')");
    open(&mut browser, &node);
    connect_other(&mut browser, "bo", &["general"]);
    let texts = [
        "see https://example.org/a_(b)?q=1. And (http://127.0.0.1:1/x), javascript:alert(1) <b>",
        "@ann.a: you too? annXa and hannah do not count",
        "שלום, anna!",
    ];
    browser.evaluate(&format!(
        "says(...{}.map(content => ({{ type: 'message', room: 'general', content }})))",
        json!(texts)
    ));
    browser.wait_for("shown.last === 3");
    assert_eq!(shown_texts(&mut browser), texts);
    let copied = browser.evaluate("shown.list.querySelector('.message').innerText");
    assert!(copied.as_str().unwrap().contains(" bo see "), "{copied}");
    let links = browser.evaluate("[...shown.list.querySelectorAll('a')].map(it => it.href)");
    assert_eq!(links, json!(["https://example.org/a_(b)?q=1", "http://127.0.0.1:1/x"]));
    let called = "[...shown.list.querySelectorAll('.called mark')].map(it => it.textContent)";
    assert_eq!(browser.evaluate(called), json!(["@ann.a"]));
    let direction = "getComputedStyle([...shown.list.querySelectorAll('.text')].at(-1)).direction";
    assert_eq!(browser.evaluate(direction), "rtl");
    browser.save_screenshot("chat-looks");
    // Each day's date is shown once, even when older messages are loaded above the others.
    let days = "(() => {
        const line = (sequence, day) => ({ id: `${shown.epoch}-${sequence}`, room: 'general', user: 'bo', sequence,
            content: `${sequence}`, timestamp: new Date(2024, 0, day).getTime() });
        forgetMessages(shown);
        addMessages(shown, [line(5, 2), line(6, 2), line(7, 3)]);
        addEarlier(shown, { epoch: shown.epoch, messages: [line(3, 1), line(4, 2)] });
        return [...shown.list.children].map(it => it.matches('.day') ? it.dataset.day : it.dataset.sequence);
    })()";
    let expected = json!(["2024-1-1", "3", "2024-1-2", "4", "5", "6", "2024-1-3", "7"]);
    assert_eq!(browser.evaluate(days), expected);
}

#[test]
#[ignore = "needs Chromium: `cargo xtask ci --only play` or `--only browser` runs it"]
fn messages_can_be_edited_deleted_and_found() {
    let node = start_chat(&[]);
    let mut browser = Browser::start();
    browser.resize(1280, 900);
    open(&mut browser, &node);
    connect_other(&mut browser, "bo", &["general"]);
    say(&mut browser, "the first wrod");
    wait_until_sent(&mut browser);
    browser.evaluate("says({ type: 'message', room: 'general', content: 'what?', replyTo: 1 })");
    browser.wait_for("shown.last === 2");
    // Edit by keyboard: move to the user's last message, and press its second button.
    ["ArrowUp", "ArrowUp", "ArrowRight", "Enter"].iter().for_each(|key| browser.press(key));
    browser
        .wait_for("$('text').value === 'the first wrod' && document.activeElement === $('text')");
    say(&mut browser, "the first word");
    browser.wait_for("shown.last === 3");
    assert_eq!(shown_texts(&mut browser), ["the first word", "what?"]);
    let quote = "shown.list.querySelector('q').textContent";
    assert!(browser.evaluate(quote).as_str().unwrap().ends_with("the first word"));
    // Only the user's own message has an edit button. Deleting a message takes two clicks.
    assert_eq!(browser.evaluate("shown.list.querySelectorAll('.edit').length"), 1);
    browser.evaluate("shown.list.querySelector('.remove').click()");
    assert_eq!(browser.evaluate("shown.last"), 3);
    browser.evaluate("shown.list.querySelector('.remove').click()");
    browser.wait_for("shown.last === 4 && shown.list.querySelector('.deleted') !== null");
    assert_eq!(shown_texts(&mut browser), ["what?"]);
    assert_eq!(browser.evaluate(quote), "This message was deleted.");
    open(&mut browser, &node);
    browser.wait_for("shown.last === 4");
    assert_eq!(shown_texts(&mut browser), ["what?"]);

    // Finds an old message, and loads the messages in between.
    for begin in [0, 20, 40, 60, 80, 100] {
        // Each user may send only a limited number of messages in a burst.
        connect_other(&mut browser, &format!("carl{begin}"), &["general"]);
        browser.evaluate(&format!(
            "says(...Array(20).keys().map(it => \
             ({{ type: 'message', room: 'general', content: `n${{it + {begin}}}` }})))"
        ));
        browser.wait_for(&format!("shown.last === {}", 4 + begin + 20));
    }
    open(&mut browser, &node);
    browser.wait_for("shown.last === 124");
    browser.evaluate("$('find').click(); $('query').value = 'WHAT'");
    browser.press("Enter");
    browser.wait_for("$('found').querySelectorAll('button').length === 1");
    browser.evaluate("$('found').querySelector('button').click()");
    browser.wait_for("shown.list.querySelector('.sought .text')?.textContent === 'what?'");
    browser.save_screenshot("chat-found");
}

#[test]
#[ignore = "needs Chromium: `cargo xtask ci --only play` runs it"]
fn operators_clear_a_room_and_remove_a_user_on_every_open_page() {
    let node = start_chat(&[]);
    let mut browser = Browser::start();
    open(&mut browser, &node);
    connect_other(&mut browser, "olga", &[]);
    browser.evaluate(
        "says({ type: 'register', password: 'sesame-seed' }, { type: 'join', room: 'den' })",
    );
    browser.wait_for("other.seen.some(it => it.type === 'joined')");
    // A new room appears in the list.
    browser.wait_for("document.querySelector('#others [data-name=den]') !== null");
    browser.evaluate("enter('den')");
    browser.wait_for("shown.name === 'den' && shown.isJoined");
    assert_eq!(browser.evaluate("document.querySelector('#others [data-name=den]')"), Value::Null);
    say(&mut browser, "something");
    wait_until_sent(&mut browser);
    browser.evaluate("says({ type: 'clear', room: 'den' })");
    browser.wait_for("shown.list.querySelectorAll('.message').length === 0");
    let kick = "says({ type: 'kick', room: 'den', user: me.user, reason: 'out' })";
    browser.wait_for(
        "other.seen.some(it => it.type === 'presence' && JSON.stringify(it).includes(me.user))",
    );
    browser.evaluate(kick);
    browser.wait_for("shown.isRemoved");
    // What was written is not lost: it is sent after the user has joined again.
    say(&mut browser, "wait");
    browser.evaluate("shown.list.querySelector('.note button').click()");
    wait_until_sent(&mut browser);
    assert_eq!(shown_texts(&mut browser), ["wait"]);
    browser.evaluate("says({ type: 'ban', room: 'den', user: me.user })");
    browser.wait_for("shown.isRemoved");
    // A banned user cannot return from the same browser under another name.
    browser.evaluate("$('user').value = 'nobody-else'; $('name').requestSubmit()");
    browser.wait_for("me.user === 'nobody-else'");
    browser.evaluate("shown.list.querySelector('.note button').click()");
    browser.wait_for("shown.isRemoved && shown.list.innerText.includes('banned')");
}

#[test]
#[ignore = "needs Chromium: `cargo xtask ci --only play` runs it"]
fn a_room_that_needs_a_key_or_is_full_can_be_joined_later() {
    let node = start_chat(&[]);
    let mut browser = Browser::start();
    open(&mut browser, &node);
    browser.evaluate(
        "var irc = new WebSocket(`ws://${location.host}/`, 'text.ircv3.net'), lines = '';
         var say = text => text.split(' / ').forEach(line => irc.send(line));
         irc.onmessage = ({ data }) => { lines += data; if (data.startsWith('PING')) say('PONG' + data.slice(4)); };
         irc.onopen = () => say('NICK iris / USER iris 0 * :iris / JOIN #den / MODE #den +k sesame / \
                                 JOIN #full / MODE #full +l 1')",
    );
    browser.wait_for("lines.includes('MODE #den +k') && lines.includes('MODE #full +l 1')");
    browser.evaluate("enter('full')");
    browser.wait_for("shown.isRemoved && shown.list.innerText.includes('full')");
    browser.evaluate("say('MODE #full -l')");
    browser.wait_for("lines.includes('MODE #full -l')");
    browser.evaluate("shown.list.querySelector('.note button').click()");
    browser.wait_for("shown.isJoined");
    browser.evaluate("enter('den')");
    browser.wait_for("shown.isRemoved && shown.list.innerText.includes('key')");
    for key in ["wrong", "sesame"] {
        browser.evaluate(&format!(
            "window.prompt = () => '{key}'; shown.list.querySelector('.note button').click()"
        ));
        browser.wait_for("shown.isJoined || shown.list.querySelector('.note button') !== null");
    }
    browser.wait_for("shown.isJoined");
    // The page remembers the key for the next visit.
    browser.evaluate("saveSetting('shown', 'den')");
    open(&mut browser, &node);
    browser.wait_for("shown.name === 'den' && shown.isJoined");
}

#[test]
#[ignore = "needs Chromium: `cargo xtask ci --only play` runs it"]
fn private_messages_and_mentions_are_reported_by_the_browser() {
    let node = start_chat(&[]);
    let mut browser = Browser::start();
    open(&mut browser, &node);
    let origin = format!("http://127.0.0.1:{}", node.nodes[0].client_port);
    browser.call(
        "Browser.grantPermissions",
        json!({ "permissions": ["notifications"], "origin": origin }),
    );
    browser.evaluate("$('notify').click()");
    browser.wait_for("$('notify').textContent === 'Notifications: on'");
    browser.evaluate(
        "var reported = []; window.Notification = class extends Notification {
            constructor(title, options) { super(title, options); reported.push([title, options.body]); }
        }",
    );
    connect_other(&mut browser, "bo", &["general"]);
    // The room that is visible needs no notification, and nor do messages for others.
    browser.evaluate(
        "var post = content => says({ type: 'message', room: 'general', content }); \
         post(`${me.user}, I see you`); says({ type: 'private', to: me.user, content: 'psst' })",
    );
    browser.wait_for("reported.length === 1");
    browser.evaluate("enter('elsewhere'); post('for all'); post(`${me.user}, come back`)");
    browser.wait_for("reported.length === 2");
    let name = browser.evaluate("me.user");
    let called = format!("{}, come back", name.as_str().unwrap());
    let expected = json!([["bo", "psst"], ["bo · general", called]]);
    assert_eq!(browser.evaluate("reported"), expected);
}

#[test]
#[ignore = "needs Chromium: `cargo xtask ci --only play` runs it"]
fn the_chat_fits_a_small_phone_in_both_orientations() {
    let node = start_chat(&[]);
    let mut browser = Browser::start();
    open(&mut browser, &node);
    say(&mut browser, &format!("{} https://example.org/{}", "w".repeat(90), "x".repeat(90)));
    wait_until_sent(&mut browser);
    for (width, height, part) in [(320, 568, 0.6), (568, 320, 0.5), (360, 740, 0.6)] {
        browser.resize(width, height);
        for language in ["en", "fr"] {
            browser.evaluate(&format!("language = '{language}'; applyLanguage()"));
            for panel in ["", "rooms", "people", "settings"] {
                browser.evaluate(&format!("showPanel(); showPanel('{panel}')"));
                let wide =
                    browser.evaluate("document.documentElement.scrollWidth").as_u64().unwrap();
                assert!(wide <= width.into(), "{panel} in {language}: {wide} of {width} pixels");
                browser.save_screenshot(&format!("chat-phone-{width}-{language}-{panel}"));
            }
        }
        browser.evaluate("showPanel()");
        let lines = browser.evaluate("$('lines').clientHeight / innerHeight").as_f64().unwrap();
        assert!(lines >= part, "{width}x{height}: the messages have {lines} of the height");
    }
}

/// Computing the layout for each message would take seconds. The time is only printed: it depends on the machine.
#[test]
#[ignore = "needs Chromium: `cargo xtask ci --only play` runs it"]
fn catching_up_with_a_long_conversation_is_quick() {
    let node = start_chat(&[]);
    let mut browser = Browser::start();
    browser.resize(1280, 900);
    open(&mut browser, &node);
    // The history pages are built like the pages that a node sends.
    let script = "(async () => {
        const line = sequence => ({ id: `${shown.epoch}-${sequence}`, room: 'general', user: 'bo' + sequence % 7,
            sequence, content: `message ${sequence} for somebody`, timestamp: Date.now() - 1e6 + sequence });
        const frames = Array.from({ length: 6 }, (_, page) => ({ type: 'history', data: { room: 'general',
            epoch: shown.epoch, first: 1, last: 1300,
            messages: Array.from({ length: page === 5 ? 300 : 200 }, (_, index) => line(page * 200 + index + 1)) } }));
        const began = performance.now();
        for (const frame of frames) {
            handleMessage(frame);
            document.body.getBoundingClientRect();
        }
        return [performance.now() - began, shown.last, shown.list.querySelectorAll('.message').length];
    })()";
    browser.call("Performance.enable", json!({}));
    let layouts_before = layout_count(&mut browser);
    let result: Value = browser.evaluate(script);
    let layouts = layout_count(&mut browser) - layouts_before;
    let took_ms = result[0].as_f64().unwrap();
    println!("1300 messages took {took_ms:.0} ms, with {layouts} layouts");
    assert_eq!((&result[1], &result[2]), (&json!(1300), &json!(1300)));
    assert!(layouts < 100, "{layouts} layouts for 6 pages");
}

/// How often the browser has computed the layout of the page.
fn layout_count(browser: &mut Browser) -> u64 {
    let metrics = browser.call("Performance.getMetrics", json!({}));
    let metrics = metrics["metrics"].as_array().unwrap();
    let count = metrics.iter().find(|metric| metric["name"] == "LayoutCount").unwrap();
    count["value"].as_f64().unwrap() as u64
}

#[test]
#[ignore = "needs Chromium: `cargo xtask ci --only play` runs it"]
fn a_direct_chat_shows_who_is_online_and_the_nickname_field_reverts_after_a_refusal() {
    let node = start_chat(&[]);
    let mut browser = Browser::start();
    open(&mut browser, &node);
    connect_other(&mut browser, "bo", &["general"]);
    browser.evaluate("enter('@bo')");
    browser.wait_for("$('people').querySelectorAll('.online').length === 2");
    browser.evaluate("$('user').value = 'no spaces!'; $('name').requestSubmit()");
    browser.wait_for("$('user').value === me.user");
}
