//! [`ResponderThread`]: responds to a page of `archipel play` in a thread of its own.

use std::{
    any::Any,
    cell::RefCell,
    panic::{AssertUnwindSafe, PanicHookInfo, catch_unwind},
    sync::mpsc::{Receiver, Sender, channel},
    thread,
    time::Duration,
};

use api::controls::PageError;
use player::PlayResponder;
use serde_json::json;
use tokio::sync::oneshot;

thread_local! {
    /// Where the last panic of this thread happened.
    static PANIC_LOCATION: RefCell<String> = const { RefCell::new(String::new()) };
}

/// A handler for a page's requests.
pub trait Responder {
    /// Handles a request and returns the response, both in JSON.
    fn respond(&mut self, request: &str) -> String;
}

impl Responder for PlayResponder {
    fn respond(&mut self, request: &str) -> String {
        self.respond(request)
    }
}

/// Runs one page's responder in a thread that ends when the last clone of this handle is dropped.
#[derive(Clone, Debug)]
pub struct ResponderThread(Sender<PageRequest>);

#[derive(Debug)]
struct PageRequest {
    text: String,
    reply_to: oneshot::Sender<String>,
}

impl ResponderThread {
    /// Starts a thread that creates the responder. It also ends after `idle_timeout` without a request.
    pub fn start(
        make_responder: impl FnOnce() -> Box<dyn Responder> + Send + 'static,
        idle_timeout: Duration,
    ) -> Self {
        let (requests, received) = channel();
        thread::spawn(move || run(make_responder(), &received, idle_timeout));
        Self(requests)
    }

    /// Handles a request of the page.
    pub async fn respond(&self, text: String) -> String {
        let (reply_to, response) = oneshot::channel();
        let is_sent = self.0.send(PageRequest { text, reply_to }).is_ok();
        let closed_error = || PageError::json("this run was closed; reload the page");
        if is_sent { response.await.unwrap_or_else(|_| closed_error()) } else { closed_error() }
    }
}

/// Handles the requests of one page until it is closed.
fn run(
    mut responder: Box<dyn Responder>,
    requests: &Receiver<PageRequest>,
    idle_timeout: Duration,
) {
    while let Ok(PageRequest { text, reply_to }) = requests.recv_timeout(idle_timeout) {
        let result = catch_unwind(AssertUnwindSafe(|| responder.respond(&text)));
        let response = result.unwrap_or_else(|panic| {
            // A node violated one of its own assertions, so this run has ended.
            responder = Box::new(PlayResponder::default());
            json!({ "broken": describe(panic.as_ref()) }).to_string()
        });
        // The tab may have been closed meanwhile.
        let _ = reply_to.send(response);
    }
}

fn describe(panic: &(dyn Any + Send)) -> String {
    let text = panic.downcast_ref::<String>().map(String::as_str);
    let text = text.or_else(|| panic.downcast_ref::<&str>().copied());
    let location = PANIC_LOCATION.with_borrow(Clone::clone);
    format!("{} ({location})", text.unwrap_or("a panic without a message"))
}

/// A panic hook that prints nothing, and lets the page show where its run has panicked.
pub fn store_panic_location(panic: &PanicHookInfo<'_>) {
    let location = panic.location().map(|at| format!("{}:{}", at.file(), at.line()));
    PANIC_LOCATION.set(location.unwrap_or_default());
}
