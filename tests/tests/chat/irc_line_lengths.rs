//! No IRC line exceeds 512 bytes, not counting tags, and this limit drops nothing from lists and messages.
//! [`IrcClient`] checks the length of every line that it reads. These tests use the longest names and texts, with all
//! capabilities.

use harness::{Cluster, wait_until};

use super::irc::{IrcClient, start_with_irc};

const CAPABILITIES: &str = "message-tags server-time batch echo-message away-notify cap-notify multi-prefix \
                            userhost-in-names sasl draft/chathistory draft/account-registration";

/// A nickname of 32 bytes.
fn nick(number: usize) -> String {
    format!("{}{number:02}", "n".repeat(30))
}

/// A channel name whose room name is 64 bytes long.
fn channel(number: usize) -> String {
    format!("#{}{number:02}", "c".repeat(62))
}

/// A text of 390 bytes, which is the limit for topics and reasons. Its characters take two bytes each, so it cannot be
/// cut at an arbitrary byte.
fn long_text() -> String {
    "ä".repeat(195)
}

/// Starts a node with a long name, and connects users who are all in the first channel. The first one is its operator.
fn start(test: &str, count: usize) -> (Cluster, Vec<IrcClient>) {
    let (cluster, ports) = start_with_irc(Cluster::with_names(test, ["s".repeat(63)].into_iter()));
    cluster.wait_for_latest_format();
    let connect = |number| {
        let mut client = IrcClient::connect(ports[0]);
        client.send(&format!("CAP LS 302\r\nCAP REQ :{CAPABILITIES}\r\nCAP END"));
        let user_name = "😀".repeat(16);
        client.send(&format!("NICK {}\r\nUSER {user_name} 0 * :{}", nick(number), long_text()));
        client.read_line_with(" 422 ");
        client.join(&channel(0));
        client
    };
    let mut users: Vec<IrcClient> = (0..count).map(connect).collect();
    wait_until("all users are reported", || {
        users[0].ask(&format!("WHO {}", channel(0))).matches(" 352 ").count() == count
    });
    (cluster, users)
}

/// The words in the last parameter of all lines that contain `marker`.
fn items<'a>(lines: &'a str, marker: &str) -> Vec<&'a str> {
    let lines = lines.lines().filter(|line| line.contains(marker));
    lines.flat_map(|line| line.split_once(" :").unwrap().1.split(' ')).collect()
}

#[test]
fn long_lists_are_split_and_lose_no_item() {
    const USERS: usize = 13;
    let (_cluster, mut users) = start("chat-irc-long-lists", USERS);
    let operator = &mut users[0];
    let den = channel(0);
    let nicks: Vec<String> = (0..USERS).map(nick).collect();
    let all_nicks = nicks.join(" ");

    let voices = operator.ask(&format!("MODE {den} +{} {all_nicks}", "v".repeat(USERS - 1)));
    assert!(nicks[..USERS - 1].iter().all(|nick| voices.contains(&format!(" {nick}"))), "{voices}");
    let masks: Vec<String> =
        (0..8).map(|number| format!("{number}{}*!*@*", "x".repeat(122))).collect();
    let bans = operator.ask(&format!("MODE {den} +bbbbbbbb {}", masks.join(" ")));
    for line in bans.lines().filter(|line| line.contains(" MODE ")) {
        let words: Vec<&str> = line.split(' ').skip(3).collect();
        assert_eq!(words[0], format!("+{}", "b".repeat(words.len() - 1)), "a letter for each mask");
    }
    let listed = operator.ask(&format!("MODE {den} b"));
    assert!(masks.iter().all(|mask| bans.contains(mask) && listed.contains(mask)), "{bans}");

    let names = operator.ask(&format!("NAMES {den}"));
    let names: Vec<&str> =
        items(&names, " 353 ").iter().map(|name| name.trim_start_matches(['@', '+'])).collect();
    let sources: Vec<String> =
        nicks.iter().map(|nick| format!("{nick}!{nick}@user-{nick}")).collect();
    assert_eq!(names, sources);
    assert_eq!(items(&operator.ask(&format!("ISON :{all_nicks}")), " 303 "), nicks);
    let hosts: Vec<String> =
        nicks[..5].iter().map(|nick| format!("{nick}=+{nick}@user-{nick}")).collect();
    assert_eq!(items(&operator.ask(&format!("USERHOST :{all_nicks}")), " 302 "), hosts);

    (1..9).for_each(|number| operator.join(&channel(number)));
    let whois = operator.ask(&format!("WHOIS {}", nicks[0]));
    let channels: Vec<&str> =
        items(&whois, " 319 ").iter().map(|name| name.trim_start_matches(['@', '+'])).collect();
    assert_eq!(channels, (0..9).map(channel).collect::<Vec<_>>());
    let request = [CAPABILITIES; 3].join(" ");
    assert_eq!(items(&operator.ask(&format!("CAP REQ :{request}")), " ACK ").join(" "), request);
}

#[test]
fn long_texts_are_cut_and_long_messages_are_split() {
    let (_cluster, mut users) = start("chat-irc-long-texts", 3);
    let [anna, bo, vic] = &mut users[..] else { unreachable!() };
    let den = channel(0);
    let text = long_text();

    anna.ask(&format!("AWAY :{text}"));
    bo.read_line_with(" AWAY :ä");
    anna.ask(&format!("TOPIC {den} :{text}\r\nPRIVMSG {den} :{}", "ö".repeat(2000)));
    anna.ask(&format!("PRIVMSG {den} :\u{1}ACTION {}\u{1}", "ü".repeat(2000)));
    anna.ask(&format!("PRIVMSG {den} :\u{1}PING {}\u{1}", "é".repeat(2000)));
    anna.ask(&format!("KICK {den} {} :{text}\r\nPRIVMSG {den} :the end", nick(2)));
    let lines = bo.read_until("the end");
    assert_eq!((lines.matches('ö').count(), lines.matches('ü').count()), (2000, 2000));
    for once in [" TOPIC ", " KICK ", "é\u{1}\r\n"] {
        assert_eq!(lines.matches(once).count(), 1, "{once}: {lines}");
    }

    // A node reports only the latest presence of a user, so each change must arrive before the next one.
    vic.read_line_with(" KICK ");
    wait_until("the kick is reported", || {
        bo.ask(&format!("WHO {den}")).matches(" 352 ").count() == 2
    });
    for (command, event) in [(format!("PART {den}"), " PART "), ("QUIT".to_owned(), " QUIT ")] {
        vic.join(&den);
        bo.read_line_with(" JOIN ");
        vic.send(&format!("{command} :{text}"));
        bo.read_line_with(event);
    }
    vic.read_line_with("ERROR");
    for (request, reply) in [
        (format!("TOPIC {den}"), " 332 "),
        ("LIST".to_owned(), " 322 "),
        (format!("WHO {den}"), " 352 "),
        (format!("WHOIS {}", nick(0)), " 301 "),
        (format!("WHOWAS {}", nick(2)), " 314 "),
        (format!("CHATHISTORY LATEST {den} * 9"), " PRIVMSG "),
    ] {
        assert!(bo.ask(&request).contains(reply), "{request}");
    }
}

#[test]
fn no_reply_to_overlong_parameters_is_too_long() {
    let (_cluster, mut users) = start("chat-irc-long-parameters", 1);
    let client = &mut users[0];
    let den = channel(0);
    let long = "ß".repeat(1000);
    client.send("HELP");
    let commands = client.read_line_with(" 705 ");
    let commands = items(&commands, " 705 ");
    assert!(commands.contains(&"WHOWAS"), "{commands:?}");
    for command in commands.into_iter().filter(|command| *command != "QUIT").chain([long.as_str()])
    {
        for params in [
            format!("{long} {long} {long}"),
            format!("#{long} {long}"),
            format!("{den} {long} {long}"),
            format!("{den} +o {long}"),
            format!("REQ {long}"),
            format!("LATEST #{long} * 1"),
        ] {
            client.send(&format!("{command} {params}\r\nPING :done"));
            client.read_until(" :done");
        }
    }
    // A long parameter does not push out the explanation that follows it.
    assert!(client.ask(&format!("WHOIS {long}")).contains(" :No such nick\n"));
}
