//! Private messages over IRC, including the differences from other servers that `docs/servers/chat.md` lists.

use harness::wait_until;

use crate::{
    operations::access::rights::chat::{IrcClient, register},
    support::steady::start_node,
};

#[test]
fn echo_and_history_of_a_private_message_use_the_recipients_own_spelling_of_their_name() {
    let (_node, port) = start_node("chat", &[]);
    let _bo = IrcClient::connect_as(port, "BoB", "");
    let mut ada = IrcClient::connect_as(port, "Ada", "");
    ada.send("CAP REQ :echo-message batch server-time draft/chathistory");
    let mut lines = ada.send("PRIVMSG bob :lunch?");
    wait_until("the echo", || {
        lines += &ada.send("");
        lines.contains("lunch?")
    });
    assert!(lines.contains(" PRIVMSG BoB :lunch?"), "{lines}");
    let history = ada.send("CHATHISTORY LATEST bob * 9");
    assert!(history.contains(" chathistory BoB\r\n"), "{history}");
    assert!(history.contains(" PRIVMSG BoB :lunch?"), "{history}");
    let always = "timestamp=2000-01-01T00:00:00.000Z timestamp=2999-01-01T00:00:00.000Z";
    let targets = ada.send(&format!("CHATHISTORY TARGETS {always} 9"));
    assert!(targets.contains(" TARGETS BoB "), "{targets}");

    let mut lines = ada.send("PRIVMSG Ada :note\r\nPRIVMSG Ada :last");
    wait_until("both messages to oneself", || {
        lines += &ada.send("");
        lines.contains(":last")
    });
    assert_eq!(lines.matches(" PRIVMSG Ada :note").count(), 1, "{lines}");
}

#[test]
fn sasl_gives_a_client_the_name_of_its_account() {
    let (_node, port) = start_node("chat", &[]);
    register(port, "anna", "sesame-seed");
    let mut client = IrcClient::connect(port);
    let refusal = client.send("CAP REQ :sasl\r\nNICK other\r\nUSER x\r\nAUTHENTICATE EXTERNAL");
    assert!(refusal.contains(" 908 * ") && refusal.contains(" 904 * "), "{refusal}");
    // `anna`, NUL, `anna`, NUL, `sesame-seed`.
    let login = "AUTHENTICATE PLAIN\r\nAUTHENTICATE YW5uYQBhbm5hAHNlc2FtZS1zZWVk\r\nCAP END";
    let welcome = client.send(login);
    assert!(welcome.contains(" 903 * ") && welcome.contains(" 001 anna "), "{welcome}");
    let late = IrcClient::connect_as(port, "guest", "").send("AUTHENTICATE PLAIN");
    assert!(late.contains(" 907 "), "{late}");
}
