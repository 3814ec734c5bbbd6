//! Monitoring of a node: health checks, its status and its metrics.

mod health;
mod index;
mod metrics;
mod probe;
mod status;
pub(crate) mod storage_limits;

pub(crate) use health::{health, ready};
pub(crate) use index::index;
pub use metrics::MetricsPage;
pub(crate) use metrics::metrics;
pub(crate) use probe::{health_with_parameters, livez, readyz};
pub(crate) use status::status;
pub use status::{bootstrap_json, link_json, machine_json, node_json};
