//! The generator of the book's practice and exam problems.

use std::panic::PanicHookInfo;

use serde_json::json;

#[derive(Default)]
pub(crate) struct Responder;

impl Responder {
    pub(crate) fn respond(&mut self, request: &str) -> String {
        archipel_problems::respond(request)
    }
}

pub(crate) fn panic_response(panic: &PanicHookInfo<'_>) -> String {
    json!({ "panic": { "message": panic.to_string() } }).to_string()
}
