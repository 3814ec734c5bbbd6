//! Golden scripts in `scripts/`: the exact response of one node to each datagram.

use std::{error::Error, fmt::Write as _};

use bytes::Bytes;
use dht::{Dht, Id, Scope, Settings, lookup::PATHS};
use kernel::{Datagram, Effect, Endpoint, Incarnation, Input, Instant, Node as _, PeerId};

const SECOND: u64 = 1_000_000_000;

struct Runner {
    node: Dht,
    now: Instant,
}

#[test]
fn all_golden_scripts_give_their_expected_output() -> Result<(), Box<dyn Error>> {
    let mut scripts: Vec<_> =
        folder_listing::read_dir("scripts")?.collect::<Result<Vec<_>, _>>()?;
    scripts.sort_by_key(std::fs::DirEntry::path);
    assert!(!scripts.is_empty(), "there are scripts");
    for script in scripts {
        let settings = Settings {
            id: Id(*b"abcdefghij0123456789"),
            endpoint: Endpoint { ip: [127, 0, 0, 1], port: 6881 },
            scope: Scope::Loopback,
            bootstrap: Vec::new(),
            is_read_only: false,
            paths: PATHS,
        };
        let mut runner = Runner { node: Dht::new(settings, [5; 20]), now: Instant(0) };
        goldenscript::run(&mut runner, script.path())?;
    }
    Ok(())
}

#[derive(Debug, goldenscript::Command)]
enum ScriptCommand {
    /// from PORT DATAGRAM: receives a datagram from this port; ~xx is a byte in hexadecimal digits
    From { port: u16, datagram: String },
    /// wait SECONDS: advances the time and fires the node's timeout
    Wait(u64),
    /// status: prints what the node stores
    Status,
}

impl goldenscript::Runner for Runner {
    type Command = ScriptCommand;

    fn run(
        &mut self,
        command: &ScriptCommand,
        _: &goldenscript::Context,
    ) -> Result<String, Box<dyn Error>> {
        Ok(match command {
            ScriptCommand::From { port, datagram } => {
                self.deliver(Endpoint { ip: [127, 0, 0, 1], port: *port }, parse_bytes(datagram)?)
            }
            ScriptCommand::Wait(seconds) => {
                self.now = Instant(self.now.0 + seconds * SECOND);
                let mut effects = Vec::new();
                self.node.handle(self.now, Input::Timeout, &mut effects);
                format_effects(effects)
            }
            ScriptCommand::Status => {
                let status = self.node.status();
                format!(
                    "nodes {} items {} torrents {}\n",
                    status.nodes, status.items, status.torrents
                )
            }
        })
    }
}

impl Runner {
    fn deliver(&mut self, from: Endpoint, datagram: Vec<u8>) -> String {
        let from = PeerId { node: from.node_id(), incarnation: Incarnation(0) };
        let mut effects = Vec::new();
        let message = Datagram(Bytes::from(datagram));
        self.node.handle(self.now, Input::Message { from, message }, &mut effects);
        self.node.check();
        let text = format_effects(effects);
        if text.is_empty() { "silence\n".to_owned() } else { text }
    }
}

fn format_effects(effects: Vec<Effect<Datagram>>) -> String {
    let mut text = String::new();
    for effect in effects {
        let Effect::Send { to, message, .. } = effect else {
            panic!("a script makes no requests");
        };
        let port = Endpoint::from_node_id(to).expect("an address").port;
        let bytes = message.0.iter().map(|byte| match byte {
            b'~' => "~7e".to_owned(),
            b' '..=b'~' => char::from(*byte).to_string(),
            _ => format!("~{byte:02x}"),
        });
        writeln!(text, "to {port}: {}", bytes.collect::<String>())
            .expect("writing to a string cannot fail");
    }
    text
}

fn parse_bytes(text: &str) -> Result<Vec<u8>, Box<dyn Error>> {
    let mut bytes = Vec::new();
    let mut rest = text.as_bytes();
    while let [first, after @ ..] = rest {
        if *first == b'~' {
            let digits = std::str::from_utf8(after.get(..2).ok_or("two digits")?)?;
            bytes.push(u8::from_str_radix(digits, 16)?);
            rest = &after[2..];
        } else {
            bytes.push(*first);
            rest = after;
        }
    }
    Ok(bytes)
}
