//! `archipel dht put`.

use clap::Args;
use command::exit::{CommandError, CommandResult, Exit};
use dht::{Item, Outcome, Request, StoreRefusal, item::public_key};
use host_io::{DatagramResponse, random_secret};
use kernel::Wire as _;
use torrent::{
    join::{JoinOptions, LOOKUP_TIMEOUT, any_port, no_node_error, start_node},
    key::{parse_secret, to_hex},
};

use super::value;

/// Store a value for two hours, and print its id.
#[derive(Args, Debug)]
#[command(after_help = "\
Examples:
  archipel dht put hello --node 127.0.0.1:6881
  archipel dht put hello --sign new --node 127.0.0.1:6881
  archipel dht put hi --sign SECRET --seq 2 --if-seq 1 --node 127.0.0.1:6881")]
pub(crate) struct PutOptions {
    /// The value, a string of at most 996 bytes.
    value: String,
    /// Store a mutable item, signed with this secret key of 64 hexadecimal digits; `new` generates one.
    #[arg(long, value_name = "SECRET")]
    sign: Option<String>,
    /// The salt, which distinguishes items that are signed with the same key.
    #[arg(
        long,
        value_name = "TEXT",
        requires = "sign",
        default_value = "",
        hide_default_value = true
    )]
    salt: String,
    /// The sequence number of the value. A value with a higher number replaces a value with a lower number.
    #[arg(long, value_name = "NUMBER", requires = "sign", default_value_t = 1,
        value_parser = clap::value_parser!(i64).range(0..))]
    seq: i64,
    /// Replace the stored value only if it has this sequence number (compare-and-set).
    #[arg(long, value_name = "NUMBER", requires = "sign",
        value_parser = clap::value_parser!(i64).range(0..))]
    if_seq: Option<i64>,
    #[command(flatten)]
    join: JoinOptions,
}

pub(super) fn run(options: &PutOptions) -> CommandResult {
    let item = item(options)?;
    let (host, ..) = start_node(any_port(&options.join), &options.join, true)?;
    let response =
        host.request(Request::Put { item, cas: options.if_seq, republish: false }, LOOKUP_TIMEOUT);
    let Outcome::Stored { target, copies, refusals } = parse_outcome(response)? else {
        return Err(CommandError::new(
            Exit::InternalError,
            "The node returned an unexpected response.",
        ));
    };
    // A conflict is an error, even if other nodes have stored the value.
    let conflict = refusals.iter().find(|refusal| matches!(refusal.code, 301 | 302));
    if let Some(StoreRefusal { code, text }) = conflict {
        let note = match copies {
            0 => String::new(),
            _ => format!(" {} had no value yet and stored this one.", count_noun(copies, "node")),
        };
        return Err(CommandError::new(
            Exit::Missing,
            format!("Not stored: {text} ({code}).{note}"),
        ));
    }
    if copies == 0 {
        let to_error = |StoreRefusal { code, text }: &StoreRefusal| {
            CommandError::new(Exit::Refused, format!("Not stored: {text} ({code})."))
        };
        return Err(refusals.first().map_or_else(no_node_error, to_error));
    }
    println!("{target}");
    eprintln!("Stored on {} for two hours.", count_noun(copies, "node"));
    Ok(Exit::Success)
}

fn item(options: &PutOptions) -> CommandResult<Item> {
    let value = value::encode_text(&options.value).into();
    let Some(text) = &options.sign else {
        return Ok(Item::immutable(value));
    };
    let key = if text == "new" { random_secret() } else { parse_secret(text)? };
    if text == "new" {
        eprintln!(
            "The secret key is {}. Save it now, because archipel does not store it.",
            to_hex(&key)
        );
    }
    eprintln!("The public key is {}.", to_hex(&public_key(&key)));
    Ok(Item::signed(&key, options.salt.clone().into(), options.seq, value))
}

/// A number with its noun.
pub(super) fn count_noun(count: u32, thing: &str) -> String {
    format!("{count} {thing}{}", if count == 1 { "" } else { "s" })
}

/// Parses the node's response, or returns why there is none.
pub(super) fn parse_outcome(response: Option<DatagramResponse>) -> CommandResult<Outcome> {
    let bytes = match response {
        None => {
            let message = "The node did not finish within a minute. Try again.";
            return Err(CommandError::new(Exit::Unknown, message));
        }
        Some(Err(refusal)) => {
            return Err(CommandError::new(Exit::Refused, format!("Not done: {refusal}.")));
        }
        Some(Ok(bytes)) => bytes,
    };
    Outcome::from_bytes(bytes).map_err(|error| {
        CommandError::new(Exit::InternalError, format!("The response is invalid: {error}."))
    })
}
