//! Only an operator can create the user root of a chat or a shop, who may read all data.

use std::fs;

use harness::{Cluster, Folder, Process, archipel, free_shop_ports, wait_until};
use serde_json::json;

use crate::{
    operations::access::{
        rights::chat::{IrcClient, WebSocketClient, register},
        users::{PASSWORD, ROOT_PASSWORD, auth_header, request},
    },
    support::steady::{run, start_node},
};

/// Writes a file with [`ROOT_PASSWORD`], and returns the option that lets a client register root with it.
pub(crate) fn root_password_option(folder: &Folder) -> String {
    let file = folder.join("root-password");
    fs::write(&file, format!("{ROOT_PASSWORD}\r\n")).unwrap();
    format!("--root-password-file={}", file.display())
}

/// Starts a node at which root can be registered with [`ROOT_PASSWORD`]. It cannot be restarted.
pub(crate) fn start_node_for_root(system: &str) -> (Cluster, u16) {
    let folder = Folder::new("root-password");
    start_node(system, &[&root_password_option(&folder)])
}

/// The exit code of a backup by root with this password.
fn back_up_as_root(cluster: &Cluster, password: &str) -> Option<i32> {
    let mut backup = archipel();
    backup.arg("backup").arg(cluster.folder.join("backup")).env("ARCHIPEL_PASSWORD", password);
    let options = ["--user", "root", "--timeout", "90s", "--cluster", &cluster.addresses()];
    harness::run(backup.args(options)).code
}

/// Checks that a visitor cannot become root, first at a node without the operator's password and then at one with it.
/// `register_root` returns whether it has succeeded.
fn check(system: &str, mut cluster: Cluster, port: u16, register_root: impl Fn(u16, &str) -> bool) {
    assert!(!register_root(port, PASSWORD), "{system}");
    cluster.kill_all();
    cluster.add_options(&[&root_password_option(&cluster.folder)]);
    cluster.start_all();
    assert!(!register_root(port, PASSWORD), "{system}");
    assert_eq!(back_up_as_root(&cluster, PASSWORD), Some(5), "{system}");
    assert!(register_root(port, ROOT_PASSWORD), "{system}");

    cluster.kill_all();
    cluster.nodes[0].options.pop();
    cluster.start_all();
    assert_eq!(
        back_up_as_root(&cluster, ROOT_PASSWORD),
        Some(0),
        "an existing root needs no option"
    );
}

#[test]
fn only_the_operator_registers_root_in_a_chat() {
    let (cluster, port) = start_node("chat", &[]);
    register(port, "ann", PASSWORD);
    check("chat", cluster, port, |port, password| {
        let mut client = WebSocketClient::connect(port);
        client.ask(&json!({ "type": "login", "user": "ROOT", "client": "the same" }));
        let responses = client.ask(&json!({ "type": "register", "password": password }));
        assert!(!responses.is_empty());
        responses.iter().all(|response| response["data"]["code"] != "auth")
    });
}

#[test]
fn a_visitor_cannot_register_root_over_irc_and_root_can_change_its_password() {
    let (_node, port) = start_node_for_root("chat");
    let mut client = IrcClient::connect_as(port, "Root", "");
    for (password, expected) in [
        (PASSWORD, "FAIL REGISTER BAD_ACCOUNT_NAME"),
        (ROOT_PASSWORD, "REGISTER SUCCESS"),
        (PASSWORD, "REGISTER SUCCESS"),
    ] {
        let response = client.send(&format!("REGISTER * * {password}"));
        assert!(response.contains(expected), "{response}");
    }
}

#[test]
fn only_the_operator_registers_root_in_a_shop() {
    let join = |port, name: &str, password: &str| {
        let body = json!({ "name": name, "password": password }).to_string();
        request(port, "", "POST", "/customers", &body).status
    };
    for system in ["shop", "market"] {
        let (cluster, port) = start_node(system, &[]);
        assert_eq!(join(port, "Root", PASSWORD), 201, "this is another name");
        check(system, cluster, port, |port, password| join(port, "root", password) != 403);
    }
}

#[test]
fn a_root_password_that_cannot_take_effect_is_refused() {
    let folder = Folder::new("root-refused");
    let option = root_password_option(&folder);
    let dir = folder.join("data").display().to_string();
    let check = |system| run(&["node", "--check", "--system", system, "--dir", &dir, &option]);
    check("bank").expect(2, "has no option --root-password-file");
    fs::write(folder.join("root-password"), "\n").unwrap();
    check("chat").expect(2, "is not a valid password");
}

#[test]
fn only_root_administers_a_chat_or_a_shop_that_requires_root() {
    for system in ["chat", "shop"] {
        let (mut cluster, port) = start_node(system, &["--require-root"]);
        let remove = |header: &str| request(port, header, "DELETE", "/members/n3", "").status;
        assert_eq!(remove(""), 401, "{system}");
        if system == "chat" {
            register(port, "ann", PASSWORD);
            let response = IrcClient::connect_as(port, "eve", "").send("NICK Root");
            assert!(response.contains(" 433 "), "{response}");
        } else {
            for (name, status) in [("root", 403), ("ann", 201)] {
                let body = json!({ "name": name, "password": PASSWORD }).to_string();
                assert_eq!(request(port, "", "POST", "/customers", &body).status, status);
            }
        }
        assert_eq!(remove(&auth_header("ann", PASSWORD)), 403, "{system}");

        cluster.kill_all();
        cluster.add_options(&[&root_password_option(&cluster.folder)]);
        cluster.start_all();
        assert_eq!(
            (remove(""), remove(&auth_header("root", ROOT_PASSWORD))),
            (401, 404),
            "{system}"
        );
    }
}

#[test]
fn the_log_and_the_doctor_warn_until_a_chat_on_a_network_has_a_root() {
    const WARNING: &str = "can administer the cluster without credentials";
    let (mut cluster, port) = start_node("chat", &["--listen=0.0.0.0", "--trust-network"]);
    let doctor = || run(&["doctor", "--cluster", &port.to_string()]).stdout;
    wait_until("the log warns", || cluster.nodes[0].lines().contains(WARNING));
    let report = doctor();
    assert!(report.contains(WARNING) && !report.contains("No problems"), "{report}");
    // A visitor who has already taken the nickname root loses it to the operator.
    let _visitor = IrcClient::connect_as(port, "root", "reserves it for a day");

    cluster.kill_all();
    cluster.add_options(&["--require-root", &root_password_option(&cluster.folder)]);
    cluster.start_all();
    let access = request(port, &auth_header("root", ROOT_PASSWORD), "GET", "/access", "");
    assert_eq!(access.body["user"], "root");
    let report = doctor();
    assert!(!report.contains(WARNING) && report.contains("open-peer-port"), "{report}");
    assert_eq!(cluster.nodes[0].lines().matches(WARNING).count(), 1);
}

#[test]
fn visitors_of_a_published_demo_administer_none_of_its_services() {
    let folder = Folder::new("public-shop");
    let port = free_shop_ports();
    let mut command = archipel();
    command.args(["shop", "--mode=rpc", "--published=0.0.0.0", "--port", &port.to_string()]);
    let mut demo = Process::watch(command.arg("--dir").arg(folder.join("data")));
    demo.wait_for_line("The shop is open");
    for (method, path) in [
        ("DELETE", "/shop/members/node1"),
        ("DELETE", "/bank/members/node1"),
        ("DELETE", "/store/members/node1"),
        ("POST", "/shop/animals"),
        ("POST", "/bank/cards"),
        ("POST", "/deeds/kill-shop"),
    ] {
        assert_eq!(request(port, "", method, path, "").status, 401, "{path}");
    }
    assert_eq!(request(port, "", "GET", "/shop/animals?limit=1", "").status, 200);
    let password = fs::read_to_string(folder.join("data/root-password")).unwrap();
    let root = auth_header("root", password.trim());
    assert_eq!(request(port, &root, "GET", "/shop/members", "").status, 200);
    demo.stop();
}
