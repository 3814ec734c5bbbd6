//! What IRC users do with channels every day: modes, bans, invitations and reasons, on several nodes.

use std::{
    io::{BufRead, BufReader, Write},
    net::TcpStream,
    time::Duration,
};

use harness::{Cluster, TIMEOUT, holds_for, is_ready, wait_for, wait_until};

use super::irc::{IrcClient, start, start_with_irc};

impl IrcClient {
    /// Sends a line followed by a `PING`, and returns all responses up to the `PONG`. By then the client has also
    /// received the earlier events of other users.
    #[track_caller]
    pub(super) fn ask(&mut self, line: &str) -> String {
        self.send(&format!("{line}\r\nPING :asked"));
        let received = self.read_until("PONG");
        received
            .lines()
            .filter(|line| !line.contains("PONG"))
            .map(|line| format!("{line}\n"))
            .collect()
    }

    /// Reads the next line that contains `text`, and asserts that it ends with `end`.
    #[track_caller]
    fn expect(&mut self, text: &str, end: &str) {
        let line = self.read_line_with(text);
        assert!(line.ends_with(end), "{line:?} does not end with {end:?}");
    }
}

/// Three users on three nodes, all in `#den`, which `anna` has created.
fn three_users(test: &str) -> (Cluster, [IrcClient; 3]) {
    let (cluster, ports) = start(test);
    // The addresses of users are stored only once all nodes have announced which format they support.
    cluster.wait_for_latest_format();
    let mut users = [(0, "anna"), (1, "bo"), (2, "vic")]
        .map(|(node, name)| IrcClient::connect_as(ports[node], name));
    for user in &mut users {
        user.join("#den");
    }
    let [anna, bo, _] = &mut users;
    anna.read_line_with(":vic!vic@user-vic JOIN");
    bo.read_line_with(":vic!vic@user-vic JOIN");
    // Each node reports its users a moment after they have joined. A mode change keeps only reported users in the
    // channel, so the test waits for the reports.
    for user in &mut users {
        wait_until("all users are reported", || {
            let list = user.ask("WHO #den");
            ["user-anna", "user-bo", "user-vic"].iter().all(|host| list.contains(host))
        });
    }
    (cluster, users)
}

#[test]
fn a_ban_accepts_the_masks_that_clients_send_and_is_announced_and_listed() {
    let (_cluster, [mut anna, mut bo, mut vic]) = three_users("chat-irc-ban");
    anna.send("MODE #den +b *!*vic@host");
    bo.expect(" MODE ", ":anna!anna@user-anna MODE #den +b vic!*@*");
    vic.expect(" KICK ", ":Not done: you are banned from that room.");
    bo.read_line_with(":vic!vic@user-vic PART #den");
    let list = bo.ask("MODE #den b");
    assert!(list.contains(" 367 bo #den vic!*@* anna "), "{list}");
    assert!(vic.ask("JOIN #den").contains(" 474 "));
    assert!(bo.ask("MODE #den -b *!*vic@host").contains(" 482 "));
    anna.send("MODE #den -b *!vic@*");
    bo.expect(" MODE ", "MODE #den -b vic!*@*");
    vic.join("#den");
    assert!(!bo.ask("MODE #den b").contains(" 367 "));
    // Some clients ban the host name that they see, which identifies a single user.
    anna.send("MODE #den +b *!*@user-vic");
    bo.expect(" MODE ", "MODE #den +b vic!*@*");
    vic.read_line_with(" KICK ");
    bo.ask("PRIVMSG #den :I am still here");
    anna.read_line_with("still here");
}

#[test]
fn a_ban_can_match_addresses_without_revealing_them_to_operators() {
    let (_cluster, [mut anna, mut bo, mut vic]) = three_users("chat-irc-address");
    for (mask, stored) in [("*!*@127.0.0.*", "*!*@127.0.0.0/24"), ("127.0.0.1", "*!*@127.0.0.1/32")]
    {
        anna.send(&format!("MODE #den +b {mask}"));
        bo.expect(" MODE #den +b ", stored);
        assert!(bo.ask("PRIVMSG #den :hm").contains(" 404 "), "{mask}");
        anna.send("MODE #den +e vic!*@*");
        vic.read_line_with("+e vic");
        vic.send("PRIVMSG #den :I may speak");
        anna.read_line_with("I may speak");
        anna.send(&format!("MODE #den -e vic!*@*\r\nMODE #den -b {mask}"));
        bo.expect(" MODE #den -b ", stored);
        bo.send("PRIVMSG #den :and so may I");
        anna.read_line_with("and so may I");
    }
    // Everybody in this test has the same address. The operator may stay.
    anna.send("MODE #den +b vic!*@address");
    for user in [&mut vic, &mut bo] {
        user.read_line_with(" KICK ");
        assert!(user.ask("JOIN #den").contains(" 474 "));
    }
    assert!(anna.ask("MODE #den b").contains(" 367 anna #den vic!*@address anna "));
    anna.ask("MODE #den -b vic");
    bo.join("#den");
}

#[test]
fn outsiders_do_not_see_who_is_in_a_secret_channel() {
    let (_cluster, [mut anna, mut bo, mut vic]) = three_users("chat-irc-secret");
    vic.ask("PART #den");
    anna.send("MODE #den +s");
    bo.expect(" MODE ", "+s");
    for query in ["WHO #den", "NAMES #den", "LIST", "WHOIS anna"] {
        assert!(!vic.ask(query).contains(" #den anna"), "{query}");
        assert!(!vic.ask(query).contains("@anna") && !vic.ask(query).contains("322"), "{query}");
    }
    // A mask finds only users with whom a client shares a channel.
    assert!(!vic.ask("WHO an*").contains(" 352 ") && vic.ask("WHO anna").contains(" 352 "));
    assert!(bo.ask("WHO an*").contains(" 352 "));
    assert!(bo.ask("WHO #den").contains(" 352 bo #den anna user-anna "));
}

#[test]
fn a_lagging_node_answers_with_what_other_nodes_have_acknowledged() {
    let (cluster, ports) = start_with_irc(Cluster::with_network("chat-irc-behind", 3));
    let leader = cluster.wait_for_leader();
    let behind = (leader + 1) % ports.len();
    let mut anna = IrcClient::connect_as(ports[leader], "anna");
    let mut vic = IrcClient::connect_as(ports[behind], "vic");
    anna.join("#den");
    vic.join("#den");
    cluster.network().slow_down(behind, Duration::from_millis(30));

    anna.ask("PRIVMSG #den :before the ping");
    assert!(vic.ask("TIME").contains("before the ping"));
    anna.ask("TOPIC #den :soup");
    assert!(vic.ask("TOPIC #den").contains(" 332 vic #den :soup"));
    anna.ask("JOIN #attic");
    assert!(vic.ask("WHO #attic").contains(" #attic anna"));
    anna.ask("MODE #attic -n");
    assert!(!vic.ask("PRIVMSG #attic :from outside").contains(" 404 "));
    anna.ask("MODE #attic +s");
    assert!(!vic.ask("WHO #attic").contains(" #attic anna"));
}

#[test]
fn an_invite_only_channel_keeps_its_users_and_lets_invited_ones_in() {
    let (_cluster, [mut anna, mut bo, mut vic]) = three_users("chat-irc-invite");
    vic.send("PART #den :to the shop");
    bo.expect(" PART ", ":vic!vic@user-vic PART #den :to the shop");
    anna.send("MODE #den +i");
    bo.expect(" MODE ", ":anna!anna@user-anna MODE #den +i");
    assert!(vic.ask("JOIN #den").contains(" 473 "));
    // Nobody was removed, and the existing members can still speak.
    bo.send("PRIVMSG #den :still here");
    anna.read_line_with("still here");
    anna.send("MODE #den +o bo");
    bo.expect(" MODE ", "MODE #den +o bo");
    // An operator who is demoted to an ordinary user stays too.
    bo.send("MODE #den -o bo");
    anna.expect("MODE #den -o", "-o bo");
    bo.send("PRIVMSG #den :here as well");
    anna.read_line_with("here as well");
    assert!(anna.ask("INVITE vic #den").contains(" 341 anna vic #den"));
    vic.expect(" INVITE ", ":anna!anna@user-anna INVITE vic #den");
    vic.join("#den");
}

#[test]
fn channel_keys_and_user_limits_and_moderation_are_enforced_on_all_nodes() {
    let (_cluster, [mut anna, mut bo, mut vic]) = three_users("chat-irc-modes");
    vic.send("PART #den");
    anna.read_line_with(" PART ");
    anna.send("MODE #den +kl sesame 3");
    bo.expect(" MODE ", "MODE #den +kl sesame 3");
    assert!(bo.ask("MODE #den").contains(" 324 bo #den +nkl sesame 3"));
    assert!(vic.ask("JOIN #den").contains(" 475 ") && vic.ask("JOIN #den wrong").contains(" 475 "));
    vic.ask("JOIN #den sesame");
    anna.send("MODE #den +l 2");
    bo.expect(" MODE ", "+l 2");
    vic.ask("PART #den");
    assert!(vic.ask("JOIN #den sesame").contains(" 471 "));
    anna.send("MODE #den -kl+m");
    bo.expect(" MODE ", "MODE #den -kl+m *");
    assert!(bo.ask("PRIVMSG #den :hm").contains(" 404 "));
    anna.send("MODE #den +v bo");
    bo.expect(" MODE ", "+v bo");
    bo.send("PRIVMSG #den :I may speak");
    anna.read_line_with("I may speak");
    vic.send("JOIN #den");
    let names = vic.read_until(" 366 ");
    assert!(names.contains(":@anna +bo vic"), "{names}");
}

#[test]
fn other_users_see_departures_with_their_reasons_and_nickname_changes() {
    let (_cluster, [mut anna, mut bo, mut vic]) = three_users("chat-irc-reasons");
    vic.send("NICK Vic");
    bo.expect(" NICK ", ":vic!vic@user-vic NICK :Vic");
    vic.send("NICK victor");
    bo.expect(" NICK ", ":Vic!Vic@user-Vic NICK :victor");
    // The client's own `NAMES` list shows its new nickname too.
    assert!(vic.ask("NAMES #den").contains("victor"));
    let quit = vic.ask("AWAY :at lunch");
    assert!(quit.contains(" 306 "), "{quit}");
    assert!(bo.ask("PRIVMSG victor :hi").contains(" 301 bo victor :at lunch"));
    assert!(bo.ask("WHOIS victor").contains(" 319 bo victor :#den"));
    vic.send("QUIT :see you");
    bo.expect(" QUIT ", ":victor!victor@user-victor QUIT :see you");
    anna.read_line_with(" QUIT ");
    assert!(!anna.ask("NAMES #den").contains("victor"));
    assert!(bo.ask("WHOWAS victor").contains(" 314 bo victor "));
}

#[test]
fn all_recipients_get_a_message_and_reactions_are_forwarded() {
    let (_cluster, ports) = start("chat-irc-recipients");
    let names = ["a1", "a2", "a3", "a4", "a5", "a6"];
    let mut users = names.map(|name| IrcClient::connect_as(ports[1], name));
    let mut anna = IrcClient::connect_as(ports[0], "anna");
    anna.send(&format!("PRIVMSG {} :to all", names.join(",")));
    users.iter_mut().for_each(|user| drop(user.read_line_with("to all")));
    anna.send("CAP REQ :message-tags echo-message\r\nJOIN #a");
    anna.read_line_with(" 366 ");
    users[0].send("CAP REQ message-tags\r\nJOIN #a");
    users[0].read_line_with(" 366 ");
    anna.send("PRIVMSG #a :done?");
    let line = anna.read_line_with("done?");
    let id = line.split("msgid=").nth(1).unwrap().split([';', ' ']).next().unwrap().to_owned();
    users[0].send(&format!("@+draft/reply={id};+draft/react=👍 TAGMSG #a"));
    let reaction = anna.read_line_with("TAGMSG");
    assert!(reaction.contains("+draft/react=👍") && reaction.contains(&id), "{reaction}");
    users[1].send("PRIVMSG anna :\u{1}VERSION\u{1}");
    anna.expect("VERSION", "PRIVMSG anna :\u{1}VERSION\u{1}");
    assert!(!anna.ask("LIST #b").contains(" 322 "));
    // The other node reports who is present a moment after the reaction.
    wait_until("both users are counted", || anna.ask("LIST #a").contains(" 322 anna #a 2"));
}

#[test]
fn client_tags_of_any_shape_arrive_up_to_the_limit_of_ircv3() {
    let mut cluster = Cluster::new("chat-irc-tags", 1);
    let port = cluster.add_ports("--irc-address")[0];
    cluster.start_all_steady(&super::SYSTEM);
    cluster.wait_for_latest_format();
    let [mut anna, mut bo] = ["anna", "bo"].map(|name| {
        let mut client = IrcClient::connect_as(port, name);
        client.ask("CAP REQ message-tags");
        client.join("#den");
        client
    });
    let many: Vec<String> = (0..700).map(|number| format!("+{number}")).collect();
    for tags in [
        format!("+a={}", "x".repeat(300)),
        format!("+{}", "n".repeat(300)),
        format!("+a={}", "x".repeat(4091)),
        format!(r"+a={};+b=1:=\:\s\\", "😀".repeat(1015)),
        many.join(";"),
        ["+a"; 1365].join(";"),
    ] {
        for command in ["PRIVMSG #den :hello", "NOTICE bo :hello", "TAGMSG #den"] {
            assert!(!anna.ask(&format!("@{tags} {command}")).contains(" 400 "), "{command}");
            let line = bo.read_line_with(command);
            assert!(line.contains(&tags), "{line}");
        }
        assert!(bo.ask("CHATHISTORY LATEST #den * 1").contains(&tags));
    }
    assert!(anna.ask(&format!("@+a={} PRIVMSG #den :x", "x".repeat(4092))).contains(" 417 "));
    let stored = cluster.client(0).get("/rooms/den/messages").unwrap().json();
    assert_eq!(stored["messages"][0]["fields"], serde_json::json!({ "+a": "x".repeat(300) }));
}

#[test]
fn a_client_of_a_restarted_node_keeps_its_real_name() {
    let mut cluster = Cluster::new("chat-irc-restarted", 3);
    let ports = cluster.add_ports("--irc-address");
    cluster.add_options(&super::SYSTEM);
    cluster.start_all();
    cluster.wait_for_latest_format();
    cluster.kill_all();
    // The short timeout causes many failed attempts to read the group's format, after which the node backs off.
    cluster.nodes[0].add_options(&["--request-timeout-ms", "100"]);
    cluster.nodes[0].start();
    let port = cluster.nodes[0].client_port;
    holds_for(Duration::from_millis(2800), "there is no majority", || !is_ready(port));
    cluster.nodes[1].start();
    // Without a majority, the node refuses the nickname or closes the connection.
    let _anna = wait_for("the client is registered", || {
        let mut stream = TcpStream::connect(("127.0.0.1", ports[0])).ok()?;
        stream.set_read_timeout(Some(TIMEOUT)).unwrap();
        stream.write_all(b"PASS mine\r\nNICK anna\r\nUSER anna 0 * :Anna Real\r\n").ok()?;
        let mut line = String::new();
        BufReader::new(&stream).read_line(&mut line).ok()?;
        line.contains(" 001 ").then_some(stream)
    });
    cluster.wait_until_nodes_are_ready(&[1]);
    let mut bo = IrcClient::connect_as(ports[1], "bo");
    wait_until("the real name is shown", || bo.ask("WHOIS anna").contains(":Anna Real"));
}
