//! Follows the book's page for a class. Each laptop is a network namespace, and a bridge connects them.

use std::{env, fs, path::PathBuf, process::Command, thread};

use harness::{
    Folder, Process, Switch, TIMEOUT, archipel, foreign, program, require_program, run, run_within,
    wait_for, wait_until,
};
use labs::{CodeLanguage, choice::choose};
use serde_json::{Value, json};

const PAGE: &str = include_str!("../../../course/book/en/class.md");

struct Host(harness::Host);

impl Host {
    fn command(&self, line: &str) -> Command {
        let mut bash = self.0.command("bash");
        bash.args(["-ec", line]);
        bash
    }

    /// Sends the request that the node's page would send, and returns the body of the response.
    fn ask(&self, kind: &str, fields: &Value) -> Value {
        let data = if fields.is_null() { String::new() } else { format!("-d '{fields}'") };
        let output =
            run(&mut self.command(&format!("curl -s --noproxy '*' localhost:3001/{kind} {data}")));
        serde_json::from_str(&output.stdout).unwrap_or_default()
    }

    /// Sends a request to a project's server, and returns the body of the response.
    fn call(&self, url: &str, token: &str, body: &Value) -> Value {
        let data = if body.is_null() {
            String::new()
        } else {
            format!("-H 'Transfer-Encoding: chunked' -d '{body}'")
        };
        let line = format!("curl -s --noproxy '*' -H 'Authorization: Bearer {token}' {url} {data}");
        serde_json::from_str(&run(&mut self.command(&line)).stdout).unwrap_or_default()
    }

    /// Polls with a request until the reply contains `value` at the JSON pointer `pointer`.
    fn wait_for(&self, kind: &str, fields: &Value, pointer: &str, value: impl Into<Value>) {
        let value = value.into();
        wait_until(&format!("{kind} gives {value}"), || {
            self.ask(kind, fields).pointer(pointer) == Some(&value)
        });
    }
}

/// Laptops with the addresses on the page.
struct Class<const COUNT: usize> {
    laptops: [Host; COUNT],
    switch: Switch,
    folder: Folder,
}

impl<const COUNT: usize> Class<COUNT> {
    fn new() -> Self {
        require_program("curl");
        let (switch, hosts) = Switch::with_hosts();
        let laptops = hosts.map(Host);
        Self { laptops, switch, folder: Folder::new("class") }
    }

    fn write_solution(&self, laptop: usize, lab: &str, language: &str) -> PathBuf {
        let folder = self.folder.join(format!("n{laptop}"));
        run(archipel().args(["lab", "solution", lab, language, "--write"]).arg(&folder)).success();
        folder
    }

    /// The page's command that begins with `start`, with the substitutions that a reader would make.
    fn typed(&self, laptop: usize, start: &str, changes: &[(&str, &str)]) -> Command {
        let block = &PAGE[PAGE.find(&format!("\n{start}")).unwrap() + 1..];
        let typed = choose(block.split("\n```").next().unwrap(), CodeLanguage::Python);
        let typed = changes.iter().fold(typed, |typed, (old, new)| typed.replace(old, new));
        let first =
            [program().to_owned(), foreign("node/bin/node")].map(|file| file.with_file_name(""));
        let path = env::join_paths(
            first.into_iter().chain(env::split_paths(&env::var_os("PATH").unwrap())),
        );
        let mut shell = self.laptops[laptop].command(&format!("exec env {typed}"));
        shell.current_dir(self.folder.join(format!("n{laptop}"))).env("PATH", path.unwrap());
        shell
    }

    fn serve(&self, laptop: usize, lab: &str, changes: &[(&str, &str)]) -> Process {
        let start = format!("archipel lab serve --lab {lab} ");
        let node = Process::watch(&mut self.typed(laptop, &start, changes));
        node.wait_for_line("is ready at");
        node
    }

    fn plug(&self, laptop: usize, state: &str) {
        self.switch.set_port(laptop, state);
    }
}

/// Waits for a line that the page quotes.
fn wait_for_quote(node: &Process, quote: &str) {
    assert!(PAGE.contains(quote), "{quote}");
    node.wait_for_line(quote);
}

#[test]
#[ignore = "needs root and Node: `cargo xtask ci --only pages` runs it"]
fn three_laptops_form_a_raft_cluster_and_identify_the_faulty_program() {
    let class = Class::<3>::new();
    let languages = ["--python", "--typescript", "--python"];
    let folders =
        [0, 1, 2].map(|laptop| class.write_solution(laptop, "raft-together", languages[laptop]));
    let first = class.serve(0, "raft-together", &[]);
    wait_for_quote(&first, "No node runs there yet");
    let second =
        class.serve(1, "raft-together", &[("--node n0", "--node n1"), ("main.py", "main.ts")]);
    let third = |change| class.serve(2, "raft-together", &[("--node n0", "--node n2"), change]);
    wait_for_quote(&third(("green", "grey")), "Give all nodes the same --secret");
    wait_for_quote(&third((",n1=192.0.2.2:3001", "")), "Give all nodes the same --peers");
    // The firewall drops all outgoing replies from the peer port.
    class.laptops[2].0.run("ip rule add sport 4001 blackhole");
    let mut last = third(("main", "main"));
    wait_for_quote(&first, "a firewall blocks the port");
    class.laptops[2].0.run("ip rule delete sport 4001 blackhole");

    let write = |value| json!({ "key": "colour", "value": value });
    let read = json!({ "key": "colour" });
    class.laptops[0].wait_for("write", &write("blue"), "/type", "write_ok");
    class.laptops.iter().for_each(|laptop| laptop.wait_for("read", &read, "/value", "blue"));
    let stranger =
        run(&mut class.laptops[1].command("curl -s --noproxy '*' 192.0.2.1:3001/status"));
    assert_eq!(stranger.code, Some(7), "only its own laptop reaches the port for clients");

    let role = |laptop: &Host| laptop.ask("status", &Value::Null)["state"]["role"].take();
    let leader = wait_for("a node leads", || {
        class.laptops.iter().position(|laptop| role(laptop) == "leader")
    });
    let other = &class.laptops[(leader + 1) % 3];
    class.plug(leader, "down");
    other.wait_for("write", &write("green"), "/type", "write_ok");
    other.wait_for("status", &Value::Null, &format!("/peers/n{leader}/heard"), false);
    assert!(class.laptops[leader].ask("read", &read)["error"].is_string());
    class.plug(leader, "up");
    class.laptops[leader].wait_for("read", &read, "/value", "green");
    for node in [&first, &second, &last] {
        assert!(!node.output().contains("breaks the rule"), "{}", node.output());
    }

    // The third program is restarted with a bug. It lacks an entry, so it cannot become the leader.
    assert!(last.stop().success());
    class.laptops[0].wait_for("write", &write("red"), "/type", "write_ok");
    let solution = fs::read_to_string(folders[2].join("main.py")).unwrap();
    fs::write(folders[2].join("main.py"), solution.replace("\"success\":", "\"ok\":")).unwrap();
    let _wrong = third(("main", "main"));
    let quote = PAGE.lines().find(|line| line.starts_with("n2 breaks")).unwrap();
    wait_until("the leader's log names the rule", || {
        let logs = first.output() + &second.output();
        logs.lines().any(|line| quote.split('…').all(|part| line.contains(part)))
    });
    class.laptops[1].wait_for("read", &read, "/value", "red");
}

#[test]
#[ignore = "needs root and Node: `cargo xtask ci --only pages` runs it"]
fn a_shop_pays_once_at_a_bank_on_another_laptop() {
    let class = Class::<3>::new();
    class.write_solution(0, "shop", "--python");
    class.write_solution(1, "bank", "--typescript");
    let nodes = [class.serve(0, "shop", &[]), class.serve(1, "bank", &[("main.py", "main.ts")])];
    let [shop, bank, _] = &class.laptops;
    let nothing = json!({});
    let buy =
        |animal| shop.ask("order", &json!({ "order": animal, "card": "ada", "animals": [animal] }));
    buy("cat");
    bank.wait_for("audit", &nothing, "/balances/ada", 490);
    class.plug(1, "down");
    assert_eq!(buy("dog")["status"], "open");
    shop.wait_for("status", &Value::Null, "/peers/n1/heard", false);
    assert_eq!(shop.ask("audit", &nothing)["orders"]["dog"], "open");
    class.plug(1, "up");
    shop.wait_for("audit", &nothing, "/orders/dog", "paid");
    assert_eq!(bank.ask("audit", &nothing)["balances"]["ada"], 480);
    assert!(nodes.iter().all(|node| !node.output().contains("breaks the rule")));
}

/// Two customers race for a new animal at a laptop's shop. One gets it, for 100 cents.
fn race_for(laptop: &Host, animal: &str) {
    let call = |path: &str, token: &str, body: Value| {
        laptop.call(&format!("127.0.0.1:4001/{path}"), token, &body)
    };
    assert_eq!(
        call("animals", "", json!({ "name": animal, "species": "cat", "price": 100 })),
        json!({})
    );
    let tokens = ["Ada", "Bob"].map(|name| {
        let token =
            call("login", "", json!({ "name": name }))["token"].as_str().unwrap().to_owned();
        assert_eq!(call("basket", &token, json!({ "animal": animal })), json!({}));
        token
    });
    let replies = thread::scope(|scope| {
        let buyers = tokens
            .each_ref()
            .map(|token| scope.spawn(|| call("purchases", token, json!({ "card": "4242" }))));
        buyers.map(|buyer| buyer.join().unwrap())
    });
    let (token, id) = match replies.each_ref().map(|reply| reply["id"].as_str()) {
        [Some(id), None] => (&tokens[0], id),
        [None, Some(id)] => (&tokens[1], id),
        _ => panic!("{animal} must be sold once: {replies:?}"),
    };
    wait_until("the purchase is paid", || {
        call(&format!("purchases/{id}"), token, Value::Null)["status"] == "paid"
    });
}

#[test]
#[ignore = "needs root and Node: `cargo xtask ci --only pages` runs it"]
fn two_pet_shops_and_a_bank_share_a_store_that_loses_each_node_in_turn() {
    let class = Class::<4>::new();
    let bank = 2;
    let teacher = 3;
    fs::create_dir(class.folder.join(format!("n{teacher}"))).unwrap();
    let cluster = Process::watch(&mut class.typed(teacher, "archipel up ", &[]));
    cluster.wait_for_line("All nodes are up");
    let mut programs = Vec::new();
    for (laptop, group, language, role, port) in [
        (bank, "owls", "--python", "ROLE=bank ", 4003),
        (0, "otters", "--python", "ROLE=shop ", 4001),
        (1, "hérons", "--typescript", "ROLE=shop ", 4001),
    ] {
        class.write_solution(laptop, "pet-shop", language);
        let changes = [("otters", group), ("python3", "node"), (".py", ".ts")];
        let changes = if language == "--python" { &changes[..1] } else { &changes };
        for (start, port) in [("GROUP=", 4005), (role, port)] {
            programs.push(Process::watch(&mut class.typed(laptop, start, changes)));
            let probe = format!("curl -s --noproxy '*' 127.0.0.1:{port}/");
            wait_until("it listens", || {
                run(&mut class.laptops[laptop].command(&probe)).code == Some(0)
            });
        }
    }
    run_within(5 * TIMEOUT, &mut class.typed(1, "archipel lab check ", &[])).success();
    for node in ["node1", "node2", "node3"] {
        let fault = |verb| {
            run(&mut class.typed(teacher, "archipel fault ", &[("kill", verb), ("node1", node)]))
                .success()
        };
        // Both groups use the same names, which only works if their keys differ.
        thread::scope(|scope| {
            for laptop in &class.laptops[..bank] {
                scope.spawn(move || race_for(laptop, &format!("During {node}")));
            }
            fault("kill");
        });
        class.laptops[..bank]
            .iter()
            .for_each(|laptop| race_for(laptop, &format!("Without {node}")));
        fault("restart");
        let url = format!("192.0.2.4:300{}/keys", &node[4..]);
        wait_until("the node serves again", || {
            class.laptops[0].call(&url, "", &Value::Null).to_string().contains("owls/bank")
        });
    }
    let card = class.laptops[0].call("192.0.2.3:4003/cards/4242", "", &Value::Null);
    assert_eq!(card["balance"], 50_000 - 12 * 100);
}
