//! The handshake at the start of a connection between two nodes. If a secret is configured, each node proves to the
//! other that it holds the secret.
//!
//! ```text
//!   n0 ── hello {node_ids, nonce} ─────▶ n1
//!      ◀─ challenge {nonce} ───────────       only with a secret
//!      ── proof {proof} ───────────────▶
//!      ◀─ hello_ok {proof}, or error ──
//! ```
//! A proof is an HMAC of both names and both nonces, so the secret is never sent, and a recorded proof is of no use.
//! Later lines are neither signed nor encrypted. A connection that begins with anything but `hello` is closed, so a web
//! page cannot send messages through a browser.

use std::{fmt, io};

use hmac::{Hmac, KeyInit, Mac};
use node_tester::{
    message::{Message, abbreviate, code},
    translate,
};
use serde_json::{Value, json};
use sha2::Sha256;
use tokio::{
    io::{AsyncWriteExt, BufReader},
    net::TcpStream,
};

use crate::{
    queue::{Line, read_line},
    router::Router,
};

const LINE_BYTES_MAX: usize = 16 << 10;
const NO_NODE: [&str; 2] = [
    "it does not answer like a node of `archipel lab serve`",
    "il ne répond pas comme un nœud d'`archipel lab serve`",
];
const SAME_SECRET: [&str; 2] =
    ["Give all nodes the same --secret.", "Donnez le même --secret à tous les nœuds."];

/// The shared secret with which the nodes of a cluster authenticate each other.
#[derive(Clone)]
pub struct Secret(String);

impl Secret {
    /// Whitespace around and between the secret's words is normalised, because people copy the secret from a board.
    #[must_use]
    pub fn new(text: &str) -> Self {
        Self(text.split_whitespace().collect::<Vec<_>>().join(" "))
    }

    /// Its length, with one space between its words.
    #[must_use]
    pub fn character_count(&self) -> usize {
        self.0.chars().count()
    }

    /// The HMAC of one side. `role` prevents a reflection attack, in which a proof is sent back as the other side's
    /// proof.
    fn hmac(&self, role: &str, hello: &Message, challenge: &Value) -> Hmac<Sha256> {
        let mut hmac =
            Hmac::new_from_slice(self.0.as_bytes()).expect("HMAC accepts keys of any length");
        let signed = json!([role, hello.src, hello.dest, hello.body["nonce"], challenge]);
        Mac::update(&mut hmac, signed.to_string().as_bytes());
        hmac
    }

    fn prove(&self, role: &str, hello: &Message, challenge: &Value) -> Value {
        json!(self.hmac(role, hello, challenge).finalize().into_bytes().to_vec())
    }

    fn accepts(&self, role: &str, hello: &Message, challenge: &Value, proof: &Value) -> bool {
        let proof: Vec<u8> = serde_json::from_value(proof.clone()).unwrap_or_default();
        self.hmac(role, hello, challenge).verify_slice(&proof).is_ok()
    }
}

impl fmt::Debug for Secret {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.write_str("Secret")
    }
}

fn nonce() -> Value {
    format!("{:032x}", u128::from_le_bytes(host_io::random_secret())).into()
}

/// Greets a peer on a connection that this node has opened.
pub(crate) async fn greet(
    stream: &mut BufReader<TcpStream>,
    peer: &str,
    router: &Router,
) -> io::Result<()> {
    let language = router.language;
    let advice = router.language.choose(SAME_SECRET);
    let hello = json!({ "type": "hello", "node_ids": router.names, "nonce": nonce() });
    let hello = Message::new(&router.name, peer, hello);
    let mut reply = exchange(stream, &hello, router).await?;
    let challenge = reply.body["nonce"].take();
    if reply.kind() == "challenge" {
        let lacks_secret = || {
            io::Error::other(translate!(
                language,
                "it asks for a secret. {advice}",
                "il demande un secret. {advice}"
            ))
        };
        let proof =
            router.secret.as_ref().ok_or_else(lacks_secret)?.prove("caller", &hello, &challenge);
        let proof = Message::new(&router.name, peer, json!({ "type": "proof", "proof": proof }));
        reply = exchange(stream, &proof, router).await?;
    }
    if reply.kind() != "hello_ok" {
        let text = abbreviate(&reply.body["text"], 300);
        return Err(io::Error::other(translate!(language, "it says {text}", "il répond {text}")));
    }
    match &router.secret {
        Some(secret) if !secret.accepts("listener", &hello, &challenge, &reply.body["proof"]) => {
            Err(io::Error::other(translate!(
                language,
                "it does not have the secret. {advice}",
                "il n'a pas le secret. {advice}"
            )))
        }
        _ => Ok(()),
    }
}

/// Answers the greeting on an incoming connection. Returns the peer's name if the peer belongs to this cluster.
pub(crate) async fn answer(stream: &mut BufReader<TcpStream>, router: &Router) -> Option<String> {
    let language = router.language;
    let advice = router.language.choose(SAME_SECRET);
    let hello = read(stream).await.filter(|message| message.kind() == "hello")?;
    let name = &router.name;
    let names = router.names.join(", ");
    let is_member = hello.dest == *name
        && router.links.contains_key(&hello.src)
        && hello.body["node_ids"] == json!(router.names);
    let verdict = match &router.secret {
        _ if !is_member => Err(translate!(
            language,
            "This is {name}, in a cluster of the nodes {names}. Give all nodes the same --peers.",
            "Ici {name}, parmi les nœuds {names}. Donnez les mêmes --peers à tous les \
             nœuds."
        )),
        None => Ok(Value::Null),
        Some(secret) => {
            let nonce = nonce();
            let challenge = hello.reply(json!({ "type": "challenge", "nonce": nonce }));
            let proof = exchange(stream, &challenge, router).await.ok()?;
            let is_proven = secret.accepts("caller", &hello, &nonce, &proof.body["proof"]);
            let proof = is_proven.then(|| secret.prove("listener", &hello, &nonce));
            proof.ok_or_else(|| {
                translate!(
                    language,
                    "{name} uses a different secret. {advice}",
                    "{name} utilise un autre secret. {advice}"
                )
            })
        }
    };
    let reply = match &verdict {
        Ok(proof) => hello.reply(json!({ "type": "hello_ok", "proof": proof })),
        Err(text) => hello.error(code::MALFORMED_REQUEST, text),
    };
    stream.write_all(&router.line_of(&reply)).await.ok()?;
    verdict.is_ok().then_some(hello.src)
}

async fn exchange(
    stream: &mut BufReader<TcpStream>,
    message: &Message,
    router: &Router,
) -> io::Result<Message> {
    stream.write_all(&router.line_of(message)).await?;
    read(stream).await.ok_or_else(|| io::Error::other(router.language.choose(NO_NODE)))
}

async fn read(stream: &mut BufReader<TcpStream>) -> Option<Message> {
    let Ok(Line::Whole(line)) = read_line(stream, LINE_BYTES_MAX).await else { return None };
    Message::parse(&line).ok()
}
