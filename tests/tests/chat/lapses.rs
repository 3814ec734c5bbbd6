//! When the modes of a room or the claim to a nickname lapse, the name is freed and messages are hidden, but nothing is
//! deleted. All protocols show a user the same history.

use harness::{Cluster, Folder, wait_until};
use serde_json::{Value, json};

use super::{
    irc::{IrcClient, start_with_irc},
    websocket_client::WebSocketClient,
};

const PASSWORD: &str = "sesame-seed";
/// With this retention a room is reviewed every four seconds, and not every hour.
const KEEP_MS: u64 = 256_000;

/// A node of the chat that has the accounts `root` and `carol`.
struct Node {
    cluster: Cluster,
    irc_port: u16,
}

impl Node {
    async fn start(test: &str) -> Self {
        let folder = Folder::new(&format!("{test}-password"));
        let file = folder.join("password");
        std::fs::write(&file, PASSWORD).unwrap();
        let mut cluster = Cluster::new(test, 1);
        cluster.add_options(&["--require-root", "--root-password-file", file.to_str().unwrap()]);
        let (cluster, ports) = start_with_irc(cluster);
        cluster.wait_for_latest_format();
        let node = Self { cluster, irc_port: ports[0] };
        node.register("carol").await;
        node
    }

    async fn register(&self, name: &str) {
        let mut client = WebSocketClient::connect_as(self.cluster.client_ports()[0], name).await;
        client.send_until(json!({ "type": "register", "password": PASSWORD }), "connected").await;
    }

    /// Returns a connection of an account, and its token.
    async fn log_in(&self, name: &str) -> (WebSocketClient, String) {
        let mut client = WebSocketClient::connect(self.cluster.client_ports()[0]).await.unwrap();
        client.next_of("connected").await;
        let login = json!({ "type": "login", "user": name, "password": PASSWORD });
        let connected = client.send_until(login, "connected").await;
        (client, connected["token"].as_str().unwrap().to_owned())
    }

    /// Connects a guest who becomes the operator of the room.
    fn take_over(&self, name: &str) -> IrcClient {
        let mut client = IrcClient::connect_as(self.irc_port, name);
        let lines = client.ask("JOIN #general");
        assert!(lines.contains(&format!("@{name}")), "{lines}");
        client
    }

    /// Disconnects a guest, and returns another client that has taken their nickname.
    fn quit(&self, mut client: IrcClient, name: &str) -> IrcClient {
        client.send("QUIT");
        client.read_line_with("ERROR");
        let mut next = IrcClient::connect_as(self.irc_port, &format!("after-{name}"));
        wait_until("the nickname is free", || next.ask(&format!("NICK {name}")).contains(" NICK "));
        next
    }

    /// Creates a room without an owner whose modes lapse soon, with one public message.
    async fn create_public_room(&self) {
        let (mut root, _) = self.log_in("root").await;
        root.join("general").await;
        self.wait_for_users(1);
        root.send_until(json!({ "type": "settings", "keepMs": KEEP_MS }), "done").await;
        root.send_until(json!({ "type": "give_up" }), "done").await;
        root.send_until(json!({ "type": "message", "content": "public!", "ref": 1 }), "ack").await;
        root.send_until(json!({ "type": "leave" }), "left").await;
        self.wait_for_users(0);
    }

    fn get(&self, path: &str) -> Value {
        self.cluster.client(0).get(path).unwrap().json()
    }

    fn wait_for_users(&self, count: u64) {
        wait_until("the users are reported", || {
            self.get("/rooms/general/members")["total"] == count
        });
    }

    fn wait_for_lapse(&self) {
        wait_until("the room is listed", || self.get("/rooms")["rooms"][0]["room"] == "general");
    }

    fn http_history(&self, token: &str) -> Vec<String> {
        let bearer = format!("Bearer {token}");
        let headers = [("Authorization", bearer.as_str())];
        let response =
            self.cluster.client(0).request("GET", "/rooms/general/messages", &headers, b"");
        texts(&response.unwrap().json())
    }

    /// Checks what an account reads and finds without joining the room.
    async fn assert_history(&self, name: &str, expected: &[&str]) {
        let (mut client, token) = self.log_in(name).await;
        assert_eq!(self.http_history(&token), expected, "{name}");
        assert_eq!(
            texts(&client.send_until(json!({ "type": "history" }), "history").await),
            expected
        );
        let mut found =
            texts(&client.send_until(json!({ "type": "search", "text": "!" }), "found").await);
        found.reverse();
        assert_eq!(found, expected);
        let mut irc = IrcClient::connect(self.irc_port);
        irc.send(&format!("PASS {PASSWORD}\r\nNICK {name}\r\nUSER {name} 0 * :{name}"));
        irc.read_line_with(" 422 ");
        assert_eq!(irc_history(&mut irc), expected);
    }
}

fn texts(page: &Value) -> Vec<String> {
    let messages = page["messages"].as_array().unwrap_or_else(|| panic!("{page}"));
    messages.iter().map(|message| message["content"].as_str().unwrap().to_owned()).collect()
}

fn irc_history(client: &mut IrcClient) -> Vec<String> {
    let lines = client.ask("CHATHISTORY AFTER #general timestamp=2000-01-01T00:00:00.000Z 50");
    assert!(!lines.contains("FAIL"), "{lines}");
    let messages = lines.lines().filter_map(|line| line.split_once("PRIVMSG #general :"));
    messages.map(|(_, text)| text.to_owned()).collect()
}

#[tokio::test]
async fn reconnecting_as_an_operator_without_a_password_deletes_no_history() {
    let node = Node::start("chat-lapse-reconnect").await;
    let (mut carol, _) = node.log_in("carol").await;
    let mut bob = node.take_over("bob");
    bob.ask("MODE #general +iI bob!*@*");
    wait_until("carol is online", || bob.ask("ISON carol").contains("carol"));
    bob.ask("INVITE carol #general\r\nPRIVMSG #general :secret!");
    let mut bob = node.quit(bob, "bob");
    assert!(bob.ask("JOIN #general").contains("@bob"));
    // The reconnected bob may be a different person, so he can neither read the message, nor make it public, nor take
    // it away from carol.
    bob.ask("MODE #general -i\r\nPRIVMSG #general :later!");
    assert_eq!(irc_history(&mut bob), ["later!"]);
    assert_eq!(texts(&node.get("/rooms/general/messages")), ["later!"]);
    let resumed = carol.send_until(json!({ "type": "join", "since": 0 }), "history").await;
    assert_eq!(texts(&resumed), ["secret!", "later!"]);
    bob.ask("MODE #general +b carol!*@*");
    node.assert_history("carol", &["secret!"]).await;
}

#[tokio::test]
#[ignore = "long: `cargo xtask ci --only real` runs it"]
async fn a_visitor_cannot_hide_a_public_history_and_root_can_delete_hidden_messages() {
    let node = Node::start("chat-lapse-visitor").await;
    node.create_public_room().await;
    let mut vic = node.take_over("vic");
    vic.ask("MODE #general +isbI troll!*@* carol!*@*");
    let (mut carol, _) = node.log_in("carol").await;
    carol.send_until(json!({ "type": "message", "content": "secret!", "ref": 1 }), "ack").await;
    node.assert_history("root", &["public!"]).await;
    node.quit(vic, "vic");
    node.wait_for_lapse();
    let mut eve = node.take_over("eve");
    eve.ask("PRIVMSG #general :later!");
    node.assert_history("root", &["public!", "later!"]).await;
    node.assert_history("carol", &["public!", "secret!", "later!"]).await;

    let (mut root, _) = node.log_in("root").await;
    let joined = root.send_until(json!({ "type": "join", "since": 1 }), "joined").await;
    assert_eq!(joined["recovered"], true);
    assert_eq!(texts(&root.next_of("history").await), ["later!"]);
    root.send_until(json!({ "type": "ping" }), "pong").await;
    carol
        .send_until(json!({ "type": "edit", "sequence": 2, "content": "secret?", "ref": 2 }), "ack")
        .await;
    assert!(!eve.ask("PRIVMSG #general :last!").contains("secret"));
    assert_eq!(root.next_of("message").await["content"], "last!");

    let purge = json!({ "type": "clear", "hidden": true });
    assert_eq!(carol.send_until(purge.clone(), "error").await["code"], "auth");
    root.send_until(purge, "done").await;
    let history = json!({ "type": "history" });
    assert_eq!(
        texts(&carol.send_until(history.clone(), "history").await),
        ["public!", "later!", "", "last!"]
    );
    root.send_until(json!({ "type": "clear" }), "done").await;
    assert_eq!(carol.send_until(history, "history").await["messages"], json!([]));

    eve.ask("PRIVMSG carol :direct!");
    root.send_until(json!({ "type": "clear", "room": "@eve@carol" }), "done").await;
    assert_eq!(
        carol.send_until(json!({ "type": "partners" }), "partners").await["conversations"],
        json!([])
    );
}

/// The cluster learns about an account that a wildcard admits only when that account's read is reported.
#[tokio::test]
#[ignore = "long: `cargo xtask ci --only real` runs it"]
async fn reading_a_closed_room_counts_as_using_it() {
    let node = Node::start("chat-lapse-reads").await;
    node.register("cleo").await;
    node.create_public_room().await;
    let mut vic = node.take_over("vic");
    vic.ask("MODE #general +iI c*!*@*\r\nPRIVMSG #general :secret!");
    let (_, of_carol) = node.log_in("carol").await;
    let (mut cleo, of_cleo) = node.log_in("cleo").await;
    node.http_history(&of_carol);
    cleo.send_until(json!({ "type": "history" }), "history").await;
    node.quit(vic, "vic");
    node.wait_for_lapse();
    for token in [of_carol, of_cleo] {
        assert_eq!(node.http_history(&token), ["public!", "secret!"]);
    }
}

#[tokio::test]
#[ignore = "long: `cargo xtask ci --only real` runs it"]
async fn a_registered_visitor_cannot_keep_a_channel_closed_after_leaving_it() {
    let node = Node::start("chat-lapse-account").await;
    node.create_public_room().await;
    let mut vic = node.take_over("vic");
    vic.ask(&format!("REGISTER * * {PASSWORD}\r\nMODE #general +i\r\nPRIVMSG #general :secret!"));
    let mut eve = IrcClient::connect_as(node.irc_port, "eve");
    assert!(eve.ask("JOIN #general").contains(" 473 "));
    vic.ask("PART #general");
    wait_until("eve can join", || eve.ask("JOIN #general").contains("@eve"));
    assert_eq!(irc_history(&mut eve), ["public!"]);
    node.assert_history("vic", &["public!", "secret!"]).await;
}

#[tokio::test]
#[ignore = "long: `cargo xtask ci --only real` runs it"]
async fn a_ban_of_all_addresses_lapses_although_strangers_keep_reading() {
    let node = Node::start("chat-lapse-range").await;
    node.create_public_room().await;
    let mut vic = WebSocketClient::connect_as(node.cluster.client_ports()[0], "vic").await;
    vic.send_until(json!({ "type": "join", "key": "" }), "joined").await;
    vic.send_until(json!({ "type": "ban", "range": "0.0.0.0/0" }), "done").await;
    vic.send_until(json!({ "type": "message", "content": "banned!", "ref": 1 }), "ack").await;
    let mut eve = IrcClient::connect_as(node.irc_port, "eve");
    assert!(eve.ask("JOIN #general").contains(" 474 "));
    vic.send_until(json!({ "type": "leave" }), "left").await;
    wait_until("eve can join", || {
        node.get("/rooms/general/messages");
        eve.ask("JOIN #general").contains("@eve")
    });
    assert_eq!(irc_history(&mut eve), ["public!"]);
}

#[tokio::test]
#[ignore = "long: `cargo xtask ci --only real` runs it"]
async fn the_users_of_a_silenced_channel_are_notified_when_its_modes_lapse() {
    let node = Node::start("chat-lapse-silenced").await;
    node.create_public_room().await;
    let mut vic = node.take_over("vic");
    let mut eve = IrcClient::connect_as(node.irc_port, "eve");
    eve.join("#general");
    vic.ask("MODE #general +ml 2");
    assert!(eve.ask("PRIVMSG #general :hello?").contains(" 404 "));
    vic.ask("PART #general");
    assert_eq!(eve.read_line_with("MODE #general -m"), ":node1.archipel MODE #general -ml");
    assert!(!eve.ask("PRIVMSG #general :hello!").contains(" 404 "));
}

#[tokio::test]
#[ignore = "long: `cargo xtask ci --only real` runs it"]
async fn a_guest_who_keeps_their_nickname_keeps_the_history_of_a_channel_with_a_key() {
    let node = Node::start("chat-lapse-guest").await;
    node.create_public_room().await;
    let mut vic = node.take_over("vic");
    vic.ask("MODE #general +ks sesame\r\nPRIVMSG #general :secret!");
    let connect_with_pass = || {
        let mut gus = IrcClient::connect(node.irc_port);
        gus.send("PASS mine\r\nNICK gus\r\nUSER gus 0 * :gus\r\nJOIN #general sesame");
        gus.read_line_with(" 366 ");
        gus
    };
    let mut gus = connect_with_pass();
    gus.send("QUIT");
    gus.read_line_with("ERROR");
    let mut next_vic = node.quit(vic, "vic");
    node.wait_for_lapse();
    assert_eq!(irc_history(&mut connect_with_pass()), ["public!", "secret!"]);
    // The new vic sees only the public message: nothing shows that this is the same person, and the channel key has
    // lapsed.
    next_vic.ask("JOIN #general sesame");
    assert_eq!(irc_history(&mut next_vic), ["public!"]);
}
