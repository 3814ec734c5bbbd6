//! TLS: which nodes and clients may connect, and as whom.
//!
//! ```text
//! authority ──issues──▶ files ──▶ credentials ─┬▶ for_dialing   connections to other nodes
//!                                  ▲           ├▶ for_nodes     connections from other nodes
//!                                  └ renew     └▶ for_clients   connections from clients
//! certificate   parses the fields of a certificate       refusal   explains a failed connection
//! ```
//! A cluster has one authority. A certificate that is valid for servers identifies a node; any other one identifies a
//! client, and its common name is the name of a user. Only TLS 1.3 is accepted, so no connection can be downgraded.
//! Sessions are not resumed: each connection is checked against the certificates as they are at that moment.

mod authority;
mod certificate;
mod clock;
mod credentials;
mod nodes_only;
mod refusal;

#[cfg(test)]
mod tests;

pub use authority::{Authority, IssuedCertificate};
pub use certificate::Certificate;
pub use credentials::{CertificateFiles, Credentials, client_config};
pub use refusal::{describe_error, is_tls, plaintext_error};
/// The TLS configuration of whoever opens a connection.
pub use rustls::ClientConfig;
