//! The check of a lab, which calls the page for each turn of the learner's program.

use std::panic::PanicHookInfo;

use archipel_labs::CheckResponder;
use serde_json::json;

#[expect(unsafe_code, reason = "the page provides it by this name")]
#[link(wasm_import_module = "page")]
unsafe extern "C" {
    /// Passes a request. The page writes its response into [`crate::request_buffer`].
    safe fn call_page(request: *const u8, bytes_len: usize);
}

pub(crate) struct Responder(CheckResponder);

impl Default for Responder {
    fn default() -> Self {
        Self(CheckResponder::new(|request| {
            call_page(request.as_ptr(), request.len());
            crate::take_request()
        }))
    }
}

impl Responder {
    pub(crate) fn respond(&mut self, request: &str) -> String {
        self.0.respond(request)
    }
}

pub(crate) fn panic_response(panic: &PanicHookInfo<'_>) -> String {
    json!({ "error": panic.to_string() }).to_string()
}
