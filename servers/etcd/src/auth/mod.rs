//! The service Auth: users, roles, and whether authentication is on.
//!
//! ```text
//! Authenticate ─▶ password ─▶ token ─▶ client ─▶ any request ─▶ caller ─▶ the store's gate
//! ```
//! The store decides what a user may do. This module only authenticates: it checks passwords against their hashes, and
//! makes and verifies tokens.

mod caller;
mod service;

pub(super) use service::{permission_from_etcd, permission_into_etcd};
