//! Users, permissions, TLS, and protection from web pages.

mod bypasses;
mod origins;
mod revoked;
pub(crate) mod rights;
pub(crate) mod root;
mod tls;
pub(crate) mod users;
