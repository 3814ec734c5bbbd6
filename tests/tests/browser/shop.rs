//! The page of `archipel shop`, as customers and the shopkeeper use it.

use std::path::Path;

use harness::{Folder, Process, archipel, free_shop_ports};

use crate::browser::drivers::chromium::Browser;

/// A running demo.
struct Shop {
    /// Declared first, so that the process ends before its folder is removed.
    process: Process,
    folder: Folder,
    port: u16,
}

impl Shop {
    fn start(by: &str) -> Self {
        let folder = Folder::new("shop");
        let port = free_shop_ports();
        Self { process: Self::run(&folder, port, by), folder, port }
    }

    /// Starts the program and waits until the shop is open.
    fn run(folder: &Path, port: u16, by: &str) -> Process {
        let args = ["shop", "--by", by, "--port", &port.to_string(), "--dir"];
        let process = Process::watch(archipel().args(args).arg(folder.join("data")));
        process.wait_for_line("The shop is open");
        process
    }

    fn open(&self, browser: &mut Browser) {
        browser.open(&format!("http://127.0.0.1:{}/", self.port));
        browser.wait_for("document.querySelectorAll('#animals tr').length > 5");
    }
}

/// Types into the fields of a form, and sends it.
fn submit(browser: &mut Browser, form: &str, fields: &[(&str, &str)]) {
    for (name, value) in fields {
        let field = format!("document.querySelector('#{form} [name={name}]').value");
        browser.evaluate(&format!("{field} = {value:?}; 0"));
    }
    browser.evaluate(&format!("document.querySelector('#{form}').requestSubmit()"));
}

fn log_in(browser: &mut Browser, name: &str) {
    submit(browser, "login", &[("name", name), ("password", "secret")]);
    browser.wait_for("!document.querySelector('#inside').hidden");
}

/// Clicks the button with this text in the row of a table that contains `row`.
fn click(browser: &mut Browser, table: &str, row: &str, text: &str) {
    let rows = format!("[...document.querySelectorAll('#{table} tr')]");
    let find =
        format!("{rows}.find((it) => it.innerText.includes({row:?}))?.querySelector('button')");
    browser.wait_for(&format!("{find}?.textContent === {text:?}"));
    browser.evaluate(&format!("{find}.click()"));
}

/// Waits until an element contains this text.
fn wait_for_text(browser: &mut Browser, element: &str, text: &str) {
    browser
        .wait_for(&format!("document.querySelector('{element}').textContent.includes({text:?})"));
}

fn order(browser: &mut Browser, animal: &str) {
    click(browser, "animals", animal, "add to basket");
    wait_for_text(browser, "#basket", animal);
    browser.evaluate("document.querySelector('#order').requestSubmit()");
}

#[test]
#[ignore = "needs Chromium: `cargo xtask ci --only play` or `--only browser` runs it"]
fn a_customer_can_recover_an_order_whose_response_was_lost() {
    let shop = Shop::start("calls");
    let mut browser = Browser::start();
    shop.open(&mut browser);
    log_in(&mut browser, "ann");
    browser.evaluate("document.querySelector('[data-next=lose-answer]').click()");
    browser.wait_for("document.querySelector('[data-next=lose-answer]').ariaPressed === 'true'");
    order(&mut browser, "Zoom");
    wait_for_text(&mut browser, "#message", "The bank has not responded yet");
    // The reloaded page has lost its state, but the shop still stores the order.
    shop.open(&mut browser);
    log_in(&mut browser, "ann");
    wait_for_text(&mut browser, "#orders", "being paid");
    browser.save_screenshot("shop-lost-response");
    click(&mut browser, "orders", "Zoom", "try again");
    wait_for_text(&mut browser, "#message", "Paid once");
    wait_for_text(&mut browser, "#orders", "paid");
    wait_for_text(&mut browser, "#verdict", "Yes. The order was paid once.");
    // Another customer does not see this order.
    shop.open(&mut browser);
    log_in(&mut browser, "bob");
    wait_for_text(&mut browser, "#basket", "empty");
    assert_eq!(browser.evaluate("document.querySelectorAll('#orders tr').length"), 0);
}

#[test]
#[ignore = "needs Chromium: `cargo xtask ci --only play` runs it"]
fn messages_are_visible_and_disappear_when_their_cause_is_gone() {
    let mut shop = Shop::start("raft");
    let mut browser = Browser::start();
    shop.open(&mut browser);
    // Error messages are visible even before the login.
    let message = "document.querySelector('#message')";
    submit(&mut browser, "sell", &[("species", "cat"), ("name", "Tom"), ("price", "-3")]);
    wait_for_text(&mut browser, "#message", "The price must be at least 0.01.");
    assert_eq!(browser.evaluate(&format!("{message}.checkVisibility()")), true);
    submit(&mut browser, "sell", &[("price", "1,200")]);
    wait_for_text(&mut browser, "#message", "The price must be a number, like 120 or 120.50.");
    submit(&mut browser, "login", &[("name", "root"), ("password", "secret")]);
    wait_for_text(&mut browser, "#message", "The name root is reserved for the shopkeeper.");
    // A 5000-pixel photo that is larger than a mebibyte.
    let photo = "(async () => {
        const canvas = Object.assign(document.createElement('canvas'), { width: 5000, height: 3000 });
        const pixels = new ImageData(5000, 3000);
        for (let at = 0; at < pixels.data.length; at += 65536)
            crypto.getRandomValues(pixels.data.subarray(at, Math.min(at + 65536, pixels.data.length)));
        canvas.getContext('2d').putImageData(pixels, 0, 0);
        const blob = await new Promise((done) => canvas.toBlob(done, 'image/jpeg'));
        const files = new DataTransfer();
        files.items.add(new File([blob], 'tom.jpg'));
        document.querySelector('#sell [name=picture]').files = files.files;
        return blob.size > 1 << 20;
    })()";
    assert_eq!(browser.evaluate(photo), true);
    submit(&mut browser, "sell", &[("price", "120.5")]);
    wait_for_text(&mut browser, "#message", "Tom is for sale.");
    browser.wait_for("document.querySelector('#animals img')?.naturalWidth === 256");
    log_in(&mut browser, "ann");
    // The message about an order is updated when the order's state changes.
    browser.evaluate("document.querySelector('#cut').click()");
    browser.wait_for("document.querySelector('#cut').ariaPressed === 'true'");
    order(&mut browser, "Minou");
    wait_for_text(&mut browser, "#message", "The bank does not respond.");
    browser.evaluate("document.querySelector('#cut').click()");
    browser.wait_for("document.querySelector('#cut').ariaPressed === 'false'");
    assert_eq!(browser.evaluate(&format!("{message}.textContent")), "");
    browser.evaluate("document.querySelector('[data-next=cut-line]').click()");
    browser.wait_for("document.querySelector('[data-next=cut-line]').ariaPressed === 'true'");
    browser.evaluate("document.querySelector('#order').requestSubmit()");
    wait_for_text(&mut browser, "#message", "The bank has not responded yet.");
    browser.evaluate("fetch('/deeds/cut', { method: 'POST' })");
    wait_for_text(&mut browser, "#message", "Paid once.");
    // Another shop has an order with the same number at the same bank.
    let other = "(async () => {
        const { cards } = await (await fetch('/bank/cards')).json();
        const body = JSON.stringify({ card: cards[0].card, amount: 5 });
        return (await fetch('/bank/payments/0000000001-another', { method: 'PUT', body })).status;
    })()";
    assert_eq!(browser.evaluate(other), 200);
    wait_for_text(&mut browser, "#payments", "of another shop");
    wait_for_text(&mut browser, "#verdict", "Yes. The order was paid once.");
    browser.save_screenshot("shop");
    // Everything is still there after a restart.
    shop.process.stop();
    shop.process = Shop::run(&shop.folder, shop.port, "raft");
    shop.open(&mut browser);
    wait_for_text(&mut browser, "#verdict", "Yes. The order was paid once.");
}
