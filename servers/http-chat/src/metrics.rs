//! Metrics of the chat.

use framework::{BoxFuture, MetricsPage};
use system_access::chat::ChatServer;

/// Writes how many clients are connected to this node.
pub fn write<'a>(server: &'a ChatServer, page: &'a mut MetricsPage) -> BoxFuture<'a, ()> {
    Box::pin(async move {
        let connections = server.system.service.connection_count();
        let connections = u64::try_from(connections).unwrap_or(u64::MAX);
        page.gauge(
            "chat_connections",
            "Connections of people and programs in the chat.",
            connections,
        );
    })
}
