//! Tests the program as its users see it: real processes, sockets and folders.
#![expect(clippy::unwrap_used, reason = "what a test cannot have fails it")]

mod access;
mod backup;
mod catching_up;
mod check;
mod cluster;
mod commands;
mod contexts;
mod dht;
mod doctor;
mod elections;
mod faults;
mod files;
mod http;
mod idempotency;
mod irc;
mod joining;
mod keys;
mod lab;
mod lab_scenes;
mod lab_serve;
mod listings;
mod locks;
mod names;
mod night;
mod node;
mod origins;

mod probes;
mod queue;
mod quota;
mod reference;
mod replay;
mod requests;
mod revoked;
mod rights;
mod secure;
mod shell;
mod sim;
mod up;
mod users;
mod written_files;
