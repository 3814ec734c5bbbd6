//! Runs nodes of the crate mainline, as clients of any network or as a network for other clients.
//!
//! ```text
//! mainline-calls 127.0.0.1:PORT put TEXT | get ID | sign SECRET NUMBER TEXT | signed PUBLIC
//!                               announce ID PORT | peers ID
//! mainline-calls nodes COUNT
//! ```
//! Prints each result on its own line, and exits with an error if there is no result.

use std::{error::Error, io::Read as _, net::Ipv4Addr, str::FromStr as _};

use futures_lite::{StreamExt as _, future::block_on};
use mainline::{Dht, Id, MutableItem, SigningKey, async_dht::AsyncDht};

type Done<T = ()> = Result<T, Box<dyn Error>>;

fn main() -> Done {
    let words: Vec<String> = std::env::args().skip(1).collect();
    let words: Vec<&str> = words.iter().map(String::as_str).collect();
    match words[..] {
        ["nodes", count] => block_on(nodes(count.parse()?)),
        [address, ref call @ ..] => block_on(ask(address, call)),
        [] => Err("a node's address or `nodes` is missing".into()),
    }
}

async fn node(known: &[&str], responses: bool) -> Done<AsyncDht> {
    let mut builder = Dht::builder();
    builder.bootstrap(known).bind_address(Ipv4Addr::LOCALHOST).port(0);
    if responses {
        builder.server_mode();
    }
    let node = builder.build()?.as_async();
    if !known.is_empty() && !node.bootstrapped().await {
        return Err("nobody has answered".into());
    }
    Ok(node)
}

async fn ask(address: &str, call: &[&str]) -> Done {
    let dht = node(&[address], false).await?;
    match *call {
        ["put", text] => println!("{}", dht.put_immutable(text.as_bytes()).await?),
        ["get", id] => {
            let value = dht.get_immutable(Id::from_str(id)?).await.ok_or("there is no value")?;
            println!("{}", String::from_utf8_lossy(&value));
        }
        ["sign", secret, number, text] => {
            let key = SigningKey::from_bytes(&bytes(secret)?);
            let item = MutableItem::new(key, text.as_bytes(), number.parse()?, None);
            println!("{}", item.target());
            dht.put_mutable(item, None).await?;
        }
        ["signed", public] => {
            let item = dht.get_mutable_most_recent(&bytes(public)?, None).await;
            let item = item.ok_or("there is no value")?;
            println!("{} {}", item.seq(), String::from_utf8_lossy(item.value()));
        }
        ["announce", id, port] => {
            println!("{}", dht.announce_peer(Id::from_str(id)?, Some(port.parse()?)).await?);
        }
        ["peers", id] => {
            let mut peers = dht.get_peers(Id::from_str(id)?);
            while let Some(some) = peers.next().await {
                some.iter().for_each(|peer| println!("{peer}"));
            }
        }
        _ => return Err(format!("{call:?} is no call").into()),
    }
    Ok(())
}

/// Runs a network until standard input ends, and prints the address of its first node.
async fn nodes(count: usize) -> Done {
    let first = node(&[], true).await?;
    let address = format!("127.0.0.1:{}", first.info().await.local_addr().port());
    let mut nodes = vec![first];
    while nodes.len() < count {
        nodes.push(node(&[&address], true).await?);
    }
    println!("{address}");
    std::io::stdin().read_to_end(&mut Vec::new())?;
    drop(nodes);
    Ok(())
}

fn bytes(digits: &str) -> Done<[u8; 32]> {
    let byte = |place: usize| u8::from_str_radix(&digits[place * 2..place * 2 + 2], 16);
    let bytes: Vec<u8> = (0..32).map(byte).collect::<Result<_, _>>()?;
    Ok(bytes.try_into().expect("there are 32"))
}
