//! The editor keeps a learner's work: across restarts, with its modules, for each site, and in one file.

use std::{fs, os::unix::fs::symlink, path::PathBuf};

use harness::{Folder, wait_for, wait_until};
use labs::{CodeLanguage::Python, Lab, Version};
use serde_json::json;

use crate::{
    browser::{
        click,
        drivers::chromium::Browser,
        editor::{
            labs_on_disk::{LEARNER, address, check, code, load, open_lab, type_program},
            static_site::Site,
        },
    },
    course::learn::machine_access::Learn,
};

fn wait_for_status(browser: &mut Browser, text: &str) {
    browser
        .wait_for(&format!("document.querySelector('.lab .place').textContent.includes({text:?})"));
}

fn wait_for_text(browser: &mut Browser, text: &str) {
    browser.wait_for(&format!("learner.read() === {}", json!(text)));
}

fn wait_for_file(learn: &Learn, path: &str, text: &str) {
    wait_until(path, || fs::read_to_string(learn.path(path)).is_ok_and(|found| found == text));
}

/// Clicks a button, and returns the file that the browser saves in this empty folder.
fn download(browser: &mut Browser, button: &str, folder: &Folder) -> PathBuf {
    browser.call(
        "Page.setDownloadBehavior",
        json!({ "behavior": "allow", "downloadPath": folder.path() }),
    );
    click(browser, button);
    wait_for("the download", || {
        let mut paths = fs::read_dir(folder.path()).unwrap().map(|entry| entry.unwrap().path());
        paths.find(|path| path.extension() == Some("zip".as_ref()))
    })
}

#[test]
#[ignore = "needs Chromium: `cargo xtask ci --only play` or `--only browser` runs it"]
fn text_typed_in_an_old_tab_after_a_server_restart_is_saved_once_the_new_address_is_opened() {
    let mut learn = Learn::start(|_| {});
    let mut browser = Browser::start();
    browser.resize(1280, 720);
    open_lab(&mut browser, &address(&learn, "queue-labs/echo"), Python);
    type_program(&mut browser, "# before");
    wait_for_status(&mut browser, "Saved in labs/echo/main.py");
    learn.restart();
    open_lab(&mut browser, &format!("http://{}/en/queue-labs/echo.html", learn.host), Python);
    wait_for_text(&mut browser, "# before");
    type_program(&mut browser, "# before\n# after");
    wait_for_status(&mut browser, "Not saved. archipel learn was started again.");
    browser.save_screenshot("draft-old-tab");
    open_lab(&mut browser, &address(&learn, "queue-labs/echo"), Python);
    wait_for_file(&learn, "echo/main.py", "# before\n# after");

    click(&mut browser, ".lab .reset");
    let starter = code(Lab::named("echo").unwrap(), Python, Version::Starter);
    wait_for_file(&learn, "echo/main.py", &starter);
    open_lab(&mut browser, &address(&learn, "queue-labs/echo"), Python);
    click(&mut browser, ".lab .show-attempts");
    click(&mut browser, ".attempts .reset summary");
    browser.save_screenshot("draft-versions");
    click(&mut browser, ".attempts .reset .restore");
    wait_for_file(&learn, "echo/main.py", "# before\n# after");
}

#[test]
#[ignore = "needs Chromium: `cargo xtask ci --only play` runs it"]
fn modules_are_downloaded_loaded_and_carried_over() {
    let learn = Learn::start(|_| {});
    let mut browser = Browser::start();
    harness::run(learn.terminal().args(["lab", "new", "work-queue", "--python"])).success();
    fs::write(learn.path("work-queue/store.py"), "LIMIT = 1\n").unwrap();
    let solution = code(Lab::named("work-queue").unwrap(), Python, Version::Solution);
    open_lab(&mut browser, &address(&learn, "queue-labs/work-queue"), Python);
    let passed = check(&mut browser, &format!("import store\n{solution}"));
    assert!(passed.starts_with("You have solved"), "{passed}");
    let downloads = Folder::new("downloads");
    let zip = download(&mut browser, ".lab .download", &downloads);
    let mut grade = learn.terminal();
    let graded = harness::run(grade.args(["lab", "grade", "--lab", "work-queue"]).arg(&zip));
    assert!(graded.stdout.contains(" 100"), "{graded:?}");

    fs::write(learn.path("work-queue/store.py"), "LIMIT = 2\n").unwrap();
    load(&mut browser, &zip);
    wait_for_file(&learn, "work-queue/store.py", "LIMIT = 1\n");
    assert_eq!(browser.evaluate("learner.versions('.load')")[1], "LIMIT = 2\n");

    open_lab(&mut browser, &address(&learn, "queue-labs/durable-queue"), Python);
    wait_for_status(&mut browser, "Your changes are saved in");
    browser.evaluate("learner.type(`${learner.read()}# more`)");
    wait_for_file(&learn, "durable-queue/store.py", "LIMIT = 1\n");
}

#[test]
#[ignore = "needs Chromium: `cargo xtask ci --only play` runs it"]
fn each_site_keeps_its_own_drafts_and_one_download_moves_all_work_to_another_computer() {
    let site = Site::start();
    let mut browser = Browser::start();
    symlink(site.folder.join("course"), site.folder.join("course2")).unwrap();
    let page = site.page(Lab::named("echo").unwrap());
    browser.open(&page);
    browser.evaluate("localStorage['archipel-lab-echo-python'] = '# of 0.2.0'");
    for (page, text) in [(page.replace("/course/", "/course2/"), "# other"), (page, "# mine")] {
        open_lab(&mut browser, &page, Python);
        wait_for_text(&mut browser, "# of 0.2.0");
        browser.evaluate("navigator.storage.persist = async () => { window.hasAsked = true; }");
        type_program(&mut browser, text);
        browser.wait_for("window.hasAsked");
    }
    open_lab(&mut browser, &format!("{}/en/sessions/02.html#exercise", site.address), Python);
    type_program(&mut browser, "# of session 2");
    browser
        .evaluate("document.dispatchEvent(new CustomEvent('archipel-solved', { detail: 'echo' }))");
    click(&mut browser, ".lab .show-attempts");
    let downloads = Folder::new("downloads");
    let backup = download(&mut browser, ".download-all", &downloads);

    let learn = Learn::start(|_| {});
    open_lab(&mut browser, &address(&learn, "queue-labs/echo"), Python);
    type_program(&mut browser, "# newer");
    wait_for_file(&learn, "echo/main.py", "# newer");
    browser.evaluate("window.alert = (text) => { sessionStorage.said = text; }");
    load(&mut browser, &backup);
    click(&mut browser, ".lab .mine");
    assert!(browser.evaluate("sessionStorage.said").as_str().unwrap().ends_with(": echo-python"));
    wait_for_file(&learn, "echo/main.py", "# mine");
    wait_for_file(&learn, "work-queue/main.py", "# of session 2");
    assert_eq!(
        browser.evaluate(&format!("{LEARNER}; learner.versions('.conflict')")),
        json!(["# newer"])
    );
    let listed = harness::run(learn.terminal().args(["lab", "list"])).success();
    assert!(
        listed.lines().any(|line| line.contains("echo") && line.contains("solved")),
        "{listed}"
    );
}

#[test]
#[ignore = "needs Chromium: `cargo xtask ci --only play` runs it"]
fn the_changed_program_of_a_lesson_is_there_after_a_reload() {
    let learn = Learn::start(|_| {});
    let mut browser = Browser::start();
    // The programs on a page get their buttons in no fixed order, so wait for all of them.
    let all_started = "!document.querySelector('.program:not(.started)')";
    let helpers =
        format!("{LEARNER}; learner.area = () => document.querySelector('.sheet textarea')");
    browser.open(&address(&learn, "messages/replies"));
    browser.wait_for(all_started);
    click(&mut browser, ".program [data-language=Python] .edit");
    browser.evaluate(&helpers);
    browser.wait_for("learner.read()?.length > 0");
    type_program(&mut browser, "print('mine')");
    browser.open(&address(&learn, "messages/replies"));
    browser.wait_for(all_started);
    browser.evaluate(&helpers);
    wait_for_text(&mut browser, "print('mine')");
    click(&mut browser, ".program [data-language=Python] .edit");
    browser.wait_for("learner.versions('.reset')[0] === \"print('mine')\"");
}

#[test]
#[ignore = "needs Chromium: `cargo xtask ci --only play` runs it"]
fn deleted_or_overwritten_code_is_kept_and_a_draft_can_be_downloaded_while_the_server_is_down() {
    let mut learn = Learn::start(|_| {});
    let mut browser = Browser::start();
    let page = address(&learn, "queue-labs/echo");
    let lines = |name: &str| {
        (0..40).map(|number| format!("{name}_{number} = 0\n")).collect::<Vec<_>>().concat()
    };
    let first = lines("first");
    let rest = lines("rest");
    open_lab(&mut browser, &page, Python);
    type_program(&mut browser, &format!("{first}{rest}"));
    // Commenting out and indenting must not count as deletions, or they would push the real deletion out of the saved
    // versions.
    for prefix in ["", "# ", "", "  ", "    ", "  # ", ""] {
        type_program(&mut browser, &rest.replace("rest", &format!("{prefix}rest")));
    }
    assert_eq!(browser.evaluate("learner.versions('.deleted')"), json!([format!("{first}{rest}")]));
    wait_for_file(&learn, "echo/main.py", &rest);
    browser.wait_for("!Object.keys(localStorage).some((key) => key.includes(' unsaved '))");
    browser.open("about:blank");
    fs::write(learn.path("echo/main.py"), "# stale").unwrap();
    open_lab(&mut browser, &page, Python);
    assert_eq!(browser.evaluate("learner.versions('.outside')"), json!([rest]));

    learn.process.kill();
    type_program(&mut browser, "# without a server");
    let downloads = Folder::new("downloads");
    let zip = fs::read(download(&mut browser, ".lab .download", &downloads)).unwrap();
    assert!(String::from_utf8_lossy(&zip).contains("# without a server"));
}
