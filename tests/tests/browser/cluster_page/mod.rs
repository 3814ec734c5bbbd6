//! The page of a running cluster, at `/cluster/`.

mod failing_nodes;
mod fault_controls;
mod panels;
mod recording;
mod views;
