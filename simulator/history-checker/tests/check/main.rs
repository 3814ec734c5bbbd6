//! Tests of the checkers: with known anomalies, against brute force, and at their limits.

mod anomalies;
mod brute_force;
mod chat;
mod consistency;
mod limits;
mod mutations;
mod queue;
mod sequential;
mod speed;
mod support;
