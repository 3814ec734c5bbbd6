//! The chat for IRC clients (RFC 2812, IRCv3), on its own port or inside a WebSocket. IRC clients and browsers share
//! the same rooms.
//!
//! ```text
//!   lines ─▶ LineStream ─▶ Client ─┬▶ registration   CAP, AUTHENTICATE, PASS, NICK, USER, REGISTER
//!                                  ├▶ channels       JOIN, PART, TOPIC, NAMES, KICK, INVITE
//!                                  ├▶ modes, list    MODE, LIST
//!                                  ├▶ users          WHO, WHOIS, WHOWAS, ISON, USERHOST, LUSERS, AWAY
//!                                  ├▶ privmsg        PRIVMSG, NOTICE, TAGMSG
//!                                  └▶ history        CHATHISTORY
//!   RoomEvent ─▶ events: sent to the client as IRC messages
//! ```
//! A room is the channel of the same name with `#` in front. There are no netsplits. A client whose node fails
//! reconnects to another node and gets the messages that it missed: on request if it supports `CHATHISTORY`, and
//! otherwise automatically if its nickname has a password. The `PONG` to a `PING` shows which messages the client has
//! read.

mod capabilities;
mod channel_users;
mod channels;
mod client;
mod events;
pub mod fuzzing;
mod history;
mod line_stream;
mod list;
mod message;
mod message_lines;
mod modes;
mod privmsg;
mod registration;
pub mod server_time;
mod users;

use std::sync::Arc;

use framework::websocket::Subprotocol;
use framework::{
    ClientInfo,
    connection::set_idle_timeouts,
    handshake, server,
    stream::{Stream, socket},
};
use system_access::chat::ChatServer;
use tokio::{
    net::{TcpListener, TcpStream},
    sync::watch,
    time::timeout,
};

use client::Client;
use line_stream::LineStream;

/// The commands that clients may send.
pub const COMMANDS: &[&str] = &[
    "AUTHENTICATE",
    "AWAY",
    "CAP",
    "CHATHISTORY",
    "HELP",
    "INFO",
    "INVITE",
    "ISON",
    "JOIN",
    "KICK",
    "LIST",
    "LUSERS",
    "MODE",
    "MOTD",
    "NAMES",
    "NICK",
    "NOTICE",
    "OPER",
    "PART",
    "PASS",
    "PING",
    "PONG",
    "PRIVMSG",
    "QUIT",
    "REGISTER",
    "TAGMSG",
    "TIME",
    "TOPIC",
    "USER",
    "USERHOST",
    "VERSION",
    "WHO",
    "WHOIS",
    "WHOWAS",
];

/// The error for a client above the connection limit.
const FULL: &[u8] = b"ERROR :This node has no connections left. Try another node.\r\n";

/// IRC inside a WebSocket: each message is a line, as text or binary.
pub const SUBPROTOCOL: Subprotocol<ChatServer> = Subprotocol {
    protocols: &["text.ircv3.net", "binary.ircv3.net"],
    serve: |node_server, client_info, socket, protocol, stop| {
        Box::pin(async move {
            let connection = LineStream::web(socket, protocol.starts_with("text"));
            Client::connect(&node_server, &client_info, connection).await.serve(stop).await;
        })
    },
};

/// Serves IRC clients on `listener` until `stop` becomes true or its sender is dropped. `node_server` must belong to a
/// node of the chat.
pub async fn serve(
    listener: TcpListener,
    node_server: Arc<ChatServer>,
    stop: watch::Receiver<bool>,
) {
    let shared_server = Arc::clone(&node_server);
    let converse = |stream, stop| serve_one(stream, Arc::clone(&shared_server), stop);
    server::serve_separate_port(listener, Arc::clone(&node_server), stop, FULL, converse).await;
}

async fn serve_one(stream: TcpStream, node_server: Arc<ChatServer>, stop: watch::Receiver<bool>) {
    if !node_server.is_open() {
        return;
    }
    let Some((stream, client_info)) = receive(stream, &node_server).await else {
        return;
    };
    // Without `TCP_NODELAY` short lines are delayed, but the client can still be served.
    let _ = socket(&stream).set_nodelay(true);
    set_idle_timeouts(socket(&stream), node_server.limits.client_timeout);
    Client::connect(
        &node_server,
        &client_info,
        LineStream::plain(stream, node_server.limits.client_timeout),
    )
    .await
    .serve(stop)
    .await;
}

/// Accepts a client, with a TLS handshake if the node has a certificate.
async fn receive(stream: TcpStream, node_server: &ChatServer) -> Option<(Stream, Arc<ClientInfo>)> {
    let Some(credentials) = &node_server.credentials else {
        let address = stream.peer_addr().ok()?.ip();
        let rate_limiter = node_server.rate_limiter_of(address);
        let client_info = ClientInfo { address: Some(address), certificate: None, rate_limiter };
        return Some((Stream::Left(stream), Arc::new(client_info)));
    };
    let plain = b"ERROR :This port speaks TLS. Turn it on in your client.\r\n";
    let handshake = Box::pin(handshake::accept_tls(stream, node_server, credentials, plain));
    let connection = timeout(node_server.limits.client_timeout, handshake).await.ok()??;
    Some((connection.stream, connection.client))
}
