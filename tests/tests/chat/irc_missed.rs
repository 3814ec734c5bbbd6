//! What an IRC client gets after it was away, or after its node has failed.

use std::{thread, time::Duration};

use super::irc::{IrcClient, start};

/// A client that logs in with the password of its nickname.
fn log_in(port: u16, name: &str) -> IrcClient {
    let mut client = IrcClient::connect(port);
    client.send(&format!("PASS sesame-seed\r\nNICK {name}\r\nUSER {name} 0 * :{name}"));
    client.read_line_with(" 422 ");
    client
}

/// Lets these guests wait side by side for their nicknames, and asserts that each guest is welcomed.
fn reclaim_nicknames(port: u16, names: &[String]) {
    let connect = |name: &String| {
        // Sleep: it spreads the claims over the 100 ms after which the node repeats each of them.
        thread::sleep(Duration::from_millis(5));
        let mut guest = IrcClient::connect(port);
        guest.send(&format!("NICK {name}\r\nUSER {name} 0 * :{name}"));
        guest
    };
    let guests: Vec<IrcClient> = names.iter().map(connect).collect();
    for (mut guest, name) in guests.into_iter().zip(names) {
        let line = guest.read_line_with(&format!(" {name} "));
        assert!(line.contains(" 001 "), "{line}");
    }
}

#[test]
fn a_client_without_capabilities_gets_the_messages_it_missed_in_a_previously_quiet_channel() {
    let (_cluster, ports) = start("chat-irc-quiet");
    let mut anna = IrcClient::connect_as(ports[0], "anna");
    // One channel has no message yet, and in the others nothing is said while anna is there.
    let mut bo = IrcClient::connect_as(ports[1], "bo");
    bo.join("#first");
    bo.join("#old");
    bo.send("PRIVMSG #first,#old :before anna came");
    bo.ask("JOIN #new");
    // Anna joins the first channel and receives a private message before her nickname has a password.
    anna.join("#first");
    bo.send("PRIVMSG anna :welcome");
    anna.read_line_with("welcome");
    anna.send("REGISTER * * sesame-seed");
    anna.read_line_with("REGISTER SUCCESS");
    anna.join("#old");
    anna.join("#new");
    anna.ask("PING :joined");
    anna.send("QUIT");
    anna.read_line_with("ERROR");
    bo.ask("PRIVMSG #first,#old,#new :missed");
    let mut anna = log_in(ports[2], "anna");
    assert!(!anna.ask("TIME").contains("welcome"));
    for channel in ["#first", "#old", "#new"] {
        let lines = anna.ask(&format!("JOIN {channel}"));
        // A client without capabilities gets no tags, because some clients mistake them for the sender.
        assert!(
            lines.contains(&format!("\n:bo!bo@user-bo PRIVMSG {channel} :missed\n")),
            "{lines}"
        );
        assert!(!lines.contains("before anna came") && !lines.contains("BATCH"), "{lines}");
    }
}

#[test]
#[ignore = "long: `cargo xtask ci --only real` runs it"]
fn a_client_whose_node_fails_keeps_its_name_and_sees_no_message_twice() {
    let (mut cluster, ports) = start("chat-irc-failover");
    let mut anna = IrcClient::connect_as(ports[0], "anna");
    anna.send("REGISTER * * sesame-seed");
    anna.read_line_with("REGISTER SUCCESS");
    // With many guests, some claim a nickname at the very moment when the cluster removes its owner.
    let guest_names: Vec<String> = (1..=20).map(|number| format!("guest{number}")).collect();
    let mut guests: Vec<IrcClient> =
        guest_names.iter().map(|name| IrcClient::connect_as(ports[0], name)).collect();
    let mut bo = IrcClient::connect_as(ports[1], "bo");
    for user in guests.iter_mut().chain([&mut anna, &mut bo]) {
        user.join("#den");
    }
    for number in 1..=3 {
        bo.send(&format!("PRIVMSG #den :seen {number}"));
        anna.read_line_with(&format!("seen {number}"));
    }
    // The node pings the client to find out what it has read, and reports the result no later than anna's next change
    // of presence.
    anna.read_line_with("PING ");
    bo.join("#hall");
    anna.join("#hall");
    bo.read_line_with(":anna!anna@user-anna JOIN #hall");
    cluster.nodes[0].kill();
    bo.ask("PRIVMSG #den :missed");
    let mut anna = log_in(ports[2], "anna");
    let lines = anna.ask("JOIN #den");
    assert!(lines.contains(":missed") && !lines.contains(":seen"), "{lines}");
    // A guest cannot prove their identity. They get the nickname back as soon as the cluster has removed the users of
    // the failed node.
    reclaim_nicknames(ports[1], &guest_names);
    // A node that has been restarted has none of its former users.
    cluster.nodes[0].start();
    cluster.wait_until_ready();
    let mut third = IrcClient::connect_as(ports[0], "third");
    third.ask("TIME");
    cluster.nodes[0].kill();
    cluster.nodes[0].start();
    cluster.wait_until_ready();
    reclaim_nicknames(ports[0], &["third".to_owned()]);
}

#[test]
fn a_nickname_is_free_as_soon_as_its_connection_is_lost() {
    let (_cluster, ports) = start("chat-irc-lost");
    for port in [ports[0], ports[1], ports[1], ports[2]] {
        let mut me = IrcClient::connect(port);
        me.send("NICK me\r\nUSER me 0 * :me");
        let line = me.read_line_with(" 0");
        assert!(line.contains(" 001 me "), "{line}");
        // The connection ends without `QUIT` here.
    }
}
