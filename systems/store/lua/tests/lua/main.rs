//! Tests of the interpreter: its host's functions, its limits, and scripts whose results are those of Redis.

mod host;
mod limits;
mod redis;
