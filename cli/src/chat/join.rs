//! `archipel chat join`.

use std::{
    env,
    io::{IsTerminal, Write, stdin, stdout},
    thread,
};

use clap::Args;
use client::{Chat, ChatLine};
use command::{
    cluster::ClusterOptions,
    exit::{CommandError, CommandResult, Exit},
    table::{escape_line, print_json},
};
use serde_json::json;
use tokio::sync::mpsc;

use crate::line_reader::{LineReader, NextLine};

/// Moves the cursor up one line and clears it: the typed text appears again as a message of the room.
const ERASE_PREVIOUS_LINE: &str = "\x1b[1A\x1b[2K";

/// Join a room: print its messages, and send what is typed.
#[derive(Args, Debug)]
#[command(after_help = "\
Examples:
  archipel chat join general
  archipel chat join general --name deploy < report.txt
  archipel chat join general --json | jq -r .content

Each line that is typed or piped is sent as a message. At the end of the input the command leaves the room. If a node \
fails, the command switches to the next node, and no message is lost or duplicated. A nickname with a password \
needs --user.")]
pub(crate) struct JoinOptions {
    /// The room. It is created if it does not exist.
    room: String,
    /// The nickname. Default: the name in --user, or else your user name on this machine.
    #[arg(long, value_name = "NAME")]
    name: Option<String>,
    #[command(flatten)]
    cluster: ClusterOptions,
}

pub(super) async fn run(options: &JoinOptions) -> CommandResult {
    let cluster = options.cluster.cluster()?;
    let login = cluster.connect_options().login().map(|login| login.user.clone());
    let system_user = || env::var("USER").ok().filter(|name| name != "root");
    let name = options.name.clone().or(login).or_else(system_user);
    let name = name.unwrap_or_else(|| format!("guest_{}", std::process::id()));
    let mut chat = Chat::join(&cluster, &name, &options.room).await?;
    let is_interactive = stdin().is_terminal() && stdout().is_terminal();
    let mut input = read_input();
    loop {
        tokio::select! {
            line = chat.next() => print_line(options, &line?),
            text = input.recv() => match text {
                None => return Ok(Exit::Success),
                Some(text) => {
                    let text = text?;
                    chat.say(&text).await?;
                    if is_interactive {
                        print!("{ERASE_PREVIOUS_LINE}");
                        let _ = stdout().flush();
                    }
                }
            },
        }
    }
}

/// Reads the lines of standard input in a thread of its own, since reading from a terminal blocks.
fn read_input() -> mpsc::Receiver<CommandResult<String>> {
    let (sender, input) = mpsc::channel(1);
    thread::spawn(move || {
        let lines = LineReader::new(stdin());
        loop {
            let result = match lines.next(None) {
                NextLine::Line(_, text) => Ok(text),
                NextLine::Invalid(error) => {
                    Err(CommandError::usage(format!("The input is not text: {error}.")))
                }
                NextLine::Timeout => continue,
                NextLine::End => return,
            };
            if sender.blocking_send(result).is_err() {
                return;
            }
        }
    });
    input
}

fn print_line(options: &JoinOptions, line: &ChatLine) {
    let ChatLine { sequence, user, content, kind, time_ms, .. } = line;
    if options.cluster.json {
        print_json(&json!({
            "sequence": sequence, "user": user, "content": content, "kind": kind, "timestamp": time_ms,
        }));
        return;
    }
    if line.is_after_gap {
        println!("(Some messages are missing here: the room no longer stores them.)");
    }
    // Each line of a message is escaped, so that none can pass for the message of somebody else.
    let lines: Vec<String> = content.split('\n').map(escape_line).collect();
    let user = escape_line(user);
    let content = lines.join("\n    ");
    match kind.as_str() {
        "edit" => println!("* {user} edited: {content}"),
        "delete" => println!("* {user} deleted a message"),
        "action" => println!("* {user} {content}"),
        "topic" => println!("* {user} set the topic: {content}"),
        "kick" => println!("* {user} removed a user: {content}"),
        _ => println!("{user}: {content}"),
    }
}
