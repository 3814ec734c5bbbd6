//! The cluster of the page as WebAssembly. The page writes a request into [`request_buffer`], calls [`handle_request`],
//! and reads the response from [`response`]; `simulator/player/page/cluster.js` is the other side. With the feature
//! `course`, the module checks the labs of the book instead, for `course/book/editor/worker.js`. With
//! `problems`, it generates problems for `course/book/page/problems.js`.
//!
//! This is the only package of the repository with `unsafe` attributes: a function that the page calls by its name must
//! keep that name, and the compiler cannot check that no other crate uses it. There is no unsafe block.

use std::{cell::RefCell, panic, sync::Once};

#[cfg(not(any(feature = "course", feature = "problems")))]
use archipel_player::{PlayResponder as Responder, panic_response};
#[cfg(feature = "course")]
use course::{Responder, panic_response};
#[cfg(feature = "problems")]
use problems::{Responder, panic_response};

#[cfg(feature = "course")]
mod course;
#[cfg(feature = "problems")]
mod problems;

thread_local! {
    static RESPONDER: RefCell<Responder> = RefCell::default();
    static REQUEST: RefCell<Vec<u8>> = const { RefCell::new(Vec::new()) };
    static RESPONSE: RefCell<String> = const { RefCell::new(String::new()) };
}

static PANIC_HOOK: Once = Once::new();

/// Stores a panic's message as the response. The panic aborts the module, and the page reads the response afterwards.
fn store_panic_message() {
    panic::set_hook(Box::new(|panic| {
        RESPONSE.with(|response| {
            if let Ok(mut response) = response.try_borrow_mut() {
                *response = panic_response(panic);
            }
        });
    }));
}

fn take_request() -> String {
    REQUEST.with_borrow(|request| String::from_utf8_lossy(request).into_owned())
}

/// Returns a buffer for a request of `bytes_len` bytes.
#[expect(unsafe_code, reason = "the page calls it by this name")]
#[unsafe(no_mangle)]
pub extern "C" fn request_buffer(bytes_len: usize) -> *mut u8 {
    PANIC_HOOK.call_once(store_panic_message);
    REQUEST.with_borrow_mut(|request| {
        request.clear();
        request.resize(bytes_len, 0);
        request.as_mut_ptr()
    })
}

/// Handles the request in the buffer. Returns the length of the response in bytes.
#[expect(unsafe_code, reason = "the page calls it by this name")]
#[unsafe(no_mangle)]
pub extern "C" fn handle_request() -> usize {
    let request = take_request();
    let response = RESPONDER.with_borrow_mut(|responder| responder.respond(&request));
    RESPONSE.set(response);
    response_len()
}

/// The address of the last response.
#[expect(unsafe_code, reason = "the page calls it by this name")]
#[unsafe(no_mangle)]
pub extern "C" fn response() -> *const u8 {
    RESPONSE.with_borrow(|response| response.as_ptr())
}

/// The length of the last response in bytes.
#[expect(unsafe_code, reason = "the page calls it by this name")]
#[unsafe(no_mangle)]
pub extern "C" fn response_len() -> usize {
    RESPONSE.with_borrow(String::len)
}
