//! The commands of beanstalkd and IRC, and the messages of the chat's WebSocket. `$` stands for the name.

use std::{
    io::{BufRead, BufReader, Write},
    net::TcpStream,
};

use harness::TIMEOUT;
use serde_json::json;

use super::{assert_unharmed, names, start};
use crate::chat::websocket_client::WebSocketClient;

const BEANSTALKD: &str = "use $\r\nput 0 0 9 1\r\nx\r\npeek-ready\r\npeek-buried\r\nkick 1|\
    watch $\r\nreserve-with-timeout 0|ignore $|stats-tube $|pause-tube $ 0|stats-job $|$";

const IRC_BEFORE_LOGIN: &str = "NICK $|USER $ 0 * $|PASS $|CAP REQ $|AUTHENTICATE $";

const IRC: &str = "NICK $|JOIN $|JOIN #a $|PART $|PRIVMSG $ hi|NOTICE $ hi|TAGMSG $|TOPIC $|TOPIC $ hi|NAMES $|LIST $|\
    WHO $|WHOIS $|WHOWAS $|ISON $|USERHOST $|INVITE $ #own|INVITE ada $|KICK #own $|KICK $ ada|MODE $|MODE $ b|\
    MODE $ +i|MODE #own +o $|MODE #own +v $|MODE #own +b $|MODE #own -b $|MODE #own +I $|MODE #own +k $|OPER $ x|\
    CHATHISTORY LATEST $ * 5|CHATHISTORY AFTER #own msgid=$ 5|REGISTER $ * x|AWAY $|HELP $|$";

/// Each message type with its string fields.
const WEBSOCKET: &str = "join room epoch key filter|message room session kind replyTo|private to|edit room|delete room|\
    history room|search room text|rooms after|presence room status|typing room|seen room|topic room topic|\
    settings room|role room user|kick room user|ban room user range|unban room user range|bans room|clear room|\
    leave room|give_up room|login user token client session";

/// Sends lines, and reads up to a line with `end`. A server may close the connection after a line that is too long.
fn converse(port: u16, lines: &str, end: &str) -> String {
    let mut stream = TcpStream::connect(("127.0.0.1", port)).unwrap();
    stream.set_read_timeout(Some(TIMEOUT)).unwrap();
    let sent = stream.write_all(lines.as_bytes());
    let mut replies = String::new();
    for line in BufReader::new(stream).split(b'\n').map_while(Result::ok) {
        replies.push_str(&String::from_utf8_lossy(&line));
        if replies.contains(end) {
            return replies;
        }
    }
    assert!(lines.len() > 4096, "{lines:?}: {sent:?}, {replies:?}");
    replies
}

#[test]
#[ignore = "long: `cargo xtask ci --only real` runs it"]
fn the_commands_of_beanstalkd_survive_odd_names() {
    let (cluster, port) = start("queue", Some("--beanstalkd-address"));
    for name in names() {
        for command in BEANSTALKD.split('|') {
            let lines = format!("{}\r\nuse end\r\n", command.replace('$', &name));
            let replies = converse(port, &lines, "USING end");
            assert!(!replies.contains("INTERNAL_ERROR"), "{lines:.400}");
        }
    }
    assert_unharmed(&cluster);
}

#[test]
#[ignore = "long: `cargo xtask ci --only real` runs it"]
fn the_commands_of_irc_survive_odd_names() {
    let (cluster, port) = start("chat", Some("--irc-address"));
    let names = names().into_iter().flat_map(|name| [format!("#{name}"), name]);
    for (number, name) in names.enumerate() {
        for command in IRC_BEFORE_LOGIN.split('|') {
            let lines = format!("{command}\r\nNICK early{number}\r\nUSER u 0 * u\r\nQUIT\r\n");
            converse(port, &lines.replace('$', &name), "ERROR");
        }
        let lines = format!("NICK user{number}|USER u 0 * u|JOIN #own|{IRC}|PING the-end|");
        let lines = lines.replace('|', "\r\n").replace("#own", &format!("#own{number}"));
        converse(port, &lines.replace('$', &name), "the-end");
    }
    assert_unharmed(&cluster);
}

#[tokio::test]
#[ignore = "long: `cargo xtask ci --only real` runs it"]
async fn the_messages_of_the_websocket_survive_odd_names() {
    let (cluster, port) = start("chat", None);
    // A longer message closes the connection.
    let names = names().into_iter().filter(|name| name.len() < 10_000);
    for (number, name) in names.flat_map(|name| [format!("@{name}"), name]).enumerate() {
        let own = format!("own{number}");
        let mut client = WebSocketClient::connect_as(port, &own).await;
        client
            .send_until(json!({ "type": "register", "password": "sesame-seed" }), "connected")
            .await;
        client.join(&own).await;
        for (kind, fields) in WEBSOCKET.split('|').filter_map(|entry| entry.split_once(' ')) {
            for field in fields.split(' ') {
                let mut message = json!({
                    "type": kind, "room": own, "user": "bo", "content": "hi", "text": "hi", "topic": "hi",
                    "role": "member", "sequence": 1,
                });
                message[field] = json!(name);
                client.send(message).await;
                client.send(json!({ "type": "ping" })).await;
                let lost = format!("the connection is lost after {kind} with {field} {name:?}");
                while client.next().await.expect(&lost)["type"] != "pong" {}
            }
        }
    }
    assert_unharmed(&cluster);
}
