//! A correct work queue has no violation, and the bug of each faulty one is found.

mod faulty_queue;
mod rules;
mod script;
