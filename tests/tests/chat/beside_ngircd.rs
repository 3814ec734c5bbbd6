//! Compares our IRC server with Debian's ngircd: the same session on both must give all users the same lines.
//! [`IGNORED`] and [`Line::learned`] list the exceptions.

use std::{
    env, fs,
    io::{BufRead, BufReader, Write},
    net::TcpStream,
    sync::mpsc::{Receiver, channel},
    thread,
    time::Instant,
};

use harness::{Folder, Process, TIMEOUT, command, free_port, require_program, wait_for};
use kernel::Rng;

use super::irc::start;

/// The nicknames of the users. The last one is the operator of both channels and never leaves them.
const NICKNAMES: [&str; 4] = ["anna", "bo", "cy", "op"];

/// The number of requests in a session.
const STEPS: usize = 80;

/// Numeric replies that only one of the two servers sends, and why.
const IGNORED: [(&str, &str); 8] = [
    ("312", "the user's server: ours shows the cluster as one"),
    ("321", "the head of a list of channels, which ngircd does not send"),
    ("329", "when a channel was created, which ngircd does not know of its predefined channels"),
    ("317", "the user's idle time, which ours does not record"),
    ("319", "the user's channels, which ours does not reveal"),
    ("330", "that the nickname is registered, which ngircd does not support"),
    ("378", "the user's host, which ours does not reveal"),
    ("379", "the user's modes: ours has only one, which is always set"),
];

/// Read-only requests. Presence takes a moment to reach all our nodes, so these requests are retried until the
/// responses agree.
const QUERIES: [&str; 6] = ["NAMES", "WHO", "WHOIS", "ISON", "USERHOST", "LIST"];

/// Requests of a session. Words in braces are replaced by random values.
const REQUESTS: [&str; 54] = [
    "JOIN {room}",
    "JOIN {room}",
    "JOIN {room}",
    "JOIN #a,#b",
    "JOIN a",
    "JOIN",
    "PART {room}",
    "PART {room} :bye",
    "PART #nowhere",
    "PART",
    "PRIVMSG {room} :{text}",
    "PRIVMSG {room} :{text}",
    "PRIVMSG {room} :{text}",
    "PRIVMSG {room} :\u{1}ACTION waves\u{1}",
    "PRIVMSG {room},{name} :{text}",
    "PRIVMSG {name} :{text}",
    "PRIVMSG nobody :{text}",
    "PRIVMSG #nowhere :{text}",
    "PRIVMSG {room}",
    "PRIVMSG",
    "NOTICE {room} :{text}",
    "NOTICE {name} :{text}",
    "NOTICE nobody :{text}",
    "TOPIC {room}",
    "TOPIC {room} :{text}",
    "TOPIC",
    "NAMES {room}",
    "NAMES #nowhere",
    "WHO {room}",
    "WHO {name}",
    "WHO #nowhere",
    "WHOIS {name}",
    "WHOIS nobody",
    "ISON anna nobody bo",
    "ISON",
    "USERHOST anna bo",
    "USERHOST",
    "AWAY :out",
    "AWAY",
    "NICK {name}",
    "USER x 0 * :x",
    "KICK {room}",
    "PING",
    "FOO bar",
    "JOIN {room} sesame",
    "JOIN #a,#b sesame,sesame",
    "LIST {room}",
    "MODE {room}",
    "MODE {room} +m",
    "MODE {room} b",
    "MODE #nowhere +m",
    "INVITE {name} {room}",
    "INVITE nobody {room}",
    "WHOWAS nobody",
];

/// Requests of the operator.
const OPERATOR_REQUESTS: [&str; 22] = [
    "MODE {room} +i",
    "MODE {room} -i",
    "MODE {room} +m",
    "MODE {room} -m",
    "MODE {room} +k sesame",
    "MODE {room} -k sesame",
    "MODE {room} +l 3",
    "MODE {room} -l",
    "MODE {room} +t",
    "MODE {room} -t",
    "MODE {room} +v {name}",
    "MODE {room} -v {name}",
    "MODE {room} +o {name}",
    "MODE {room} -o {name}",
    "MODE {room} +b {name}*!*@*",
    "MODE {room} -b {name}*!*@*",
    "MODE {room} b",
    "MODE {room} +v nobody",
    "INVITE {name} {room}",
    "KICK {room} {name} :{text}",
    "KICK {room} nobody",
    "TOPIC {room} :{text}",
];

/// An IRC client whose lines are read by a thread.
struct IrcUser {
    stream: TcpStream,
    lines: Receiver<String>,
}

impl IrcUser {
    fn connect(port: u16, name: &str) -> Self {
        let stream = TcpStream::connect(("127.0.0.1", port)).unwrap();
        let (line, lines) = channel();
        let mut own = stream.try_clone().unwrap();
        thread::spawn(move || {
            let read = BufReader::new(own.try_clone().unwrap()).lines().map_while(Result::ok);
            for received in read {
                match received.strip_prefix("PING") {
                    Some(word) => drop(own.write_all(format!("PONG{word}\r\n").as_bytes())),
                    None => drop(line.send(received)),
                }
            }
        });
        let mut user = Self { stream, lines };
        user.send(&format!("NICK {name}\r\nUSER {name} 0 * :{name}"));
        let greeted = user.read_until_pong("greeted");
        assert!(greeted.iter().any(|line| line.contains(" 001 ")), "{greeted:?}");
        user
    }

    fn send(&mut self, line: &str) {
        // If the server has closed the connection, the missing lines reveal it.
        let _ = self.stream.write_all(format!("{line}\r\n").as_bytes());
    }

    /// Sends `PING` and returns all lines before the matching `PONG`.
    fn read_until_pong(&mut self, word: &str) -> Vec<String> {
        self.send(&format!("PING {word}"));
        let mut lines = Vec::new();
        loop {
            let Ok(line) = self.lines.recv_timeout(TIMEOUT) else {
                lines.push(format!("nothing, not even to {word}"));
                return lines;
            };
            if line.contains(" PONG ") && line.ends_with(word) {
                return lines;
            }
            lines.push(line);
        }
    }
}

/// A parsed line, without the parts in which the two servers differ.
struct Line<'a> {
    source: &'a str,
    parts: Vec<&'a str>,
    last: Option<&'a str>,
}

impl<'a> Line<'a> {
    fn read(line: &'a str) -> Self {
        let (source, rest) =
            line.strip_prefix(':').and_then(|line| line.split_once(' ')).unwrap_or(("", line));
        let (head, last) = match rest.split_once(" :") {
            Some((head, last)) => (head, Some(last)),
            None => (rest, None),
        };
        // Server names differ, so only names of users are kept.
        let source = source.split_once('!').map_or("", |(name, _)| name);
        Self { source, parts: head.split(' ').collect(), last }
    }

    /// The comparable content of the line; nothing if only one of the two servers sends it.
    fn learned(&self) -> Option<String> {
        let Self { source, parts, last } = self;
        let last = last.unwrap_or_default();
        let word = |index: usize| parts.get(index).copied().unwrap_or_default();
        let number = word(0);
        if IGNORED.iter().any(|(left_out, _)| *left_out == number) {
            return None;
        }
        let text = match number {
            // The final text differs for all other replies.
            "301" | "303" | "332" => format!("{number} {} {last}", word(2)),
            "322" => format!("322 {} {}", word(2), word(3)),
            "314" => format!("314 {}", word(2)),
            "367" => format!("367 {} {}", word(2), word(3)),
            // The order of the letters is not specified.
            "324" => {
                let mut letters: Vec<char> = word(3).chars().collect();
                letters.sort_unstable();
                format!("324 {} {letters:?} {:?}", word(2), parts.get(4..))
            }
            // The order of names is not specified.
            "353" => {
                let mut names: Vec<&str> = last.split_whitespace().collect();
                names.sort_unstable();
                format!("353 {} {names:?}", word(3))
            }
            // Our server does not reveal host names.
            "302" => {
                let people = last.split_whitespace().filter_map(|word| word.split_once('='));
                let people: Vec<_> = people.map(|(name, rest)| (name, &rest[..1])).collect();
                format!("302 {people:?}")
            }
            "352" => format!("352 {} {} {}", word(2), word(6), word(7)),
            "311" => format!("311 {}", word(2)),
            "333" => format!("333 {} {}", word(2), word(3)),
            // A channel that does not exist has no members either, so all these errors are equivalent.
            "401" | "403" | "404" | "442" if parts.contains(&"#nowhere") => {
                "no such channel".into()
            }
            _ if number.parse::<u16>().is_ok() => parts.join(" "),
            "JOIN" => format!("{source} JOIN {}{last}", word(1)),
            _ => format!("{source} {} :{last}", parts.join(" ")),
        };
        Some(text.trim_end().to_owned())
    }
}

/// Three users of one server.
struct Server(Vec<IrcUser>);

type ReceivedLines = Vec<Vec<String>>;

impl Server {
    fn perform(&mut self, user_index: usize, request: &str, step: usize) -> ReceivedLines {
        self.0[user_index].send(request);
        let mut received = vec![Vec::new(); self.0.len()];
        received[user_index] = self.0[user_index].read_until_pong(&format!("first{step}"));
        for (user, received) in self.0.iter_mut().zip(&mut received) {
            received.extend(user.read_until_pong(&format!("then{step}")));
        }
        received
    }

    /// Repeats a query until the response is the expected one, or until a timeout.
    fn repeat_until_equal(
        &mut self,
        user_index: usize,
        query: &str,
        expected: &ReceivedLines,
        step: usize,
    ) -> ReceivedLines {
        let deadline = Instant::now() + TIMEOUT;
        loop {
            let received = self.perform(user_index, query, step);
            if summarize(&received) == *expected || Instant::now() > deadline {
                return received;
            }
        }
    }

    /// Reads lines until all users have received the expected ones, or until a timeout.
    fn read_until_equal(&mut self, received: &mut ReceivedLines, expected: &ReceivedLines) {
        let deadline = Instant::now() + TIMEOUT;
        while summarize(received) != *expected && Instant::now() < deadline {
            for (user, received) in self.0.iter_mut().zip(&mut *received) {
                received.extend(user.read_until_pong("more"));
            }
        }
    }
}

/// What each user has learned from the lines, sorted: the order of simultaneous events is not specified.
fn summarize(received: &ReceivedLines) -> ReceivedLines {
    let summarize_lines = |lines: &Vec<String>| {
        let mut lines: Vec<String> =
            lines.iter().filter_map(|line| Line::read(line).learned()).collect();
        lines.sort();
        lines
    };
    received.iter().map(summarize_lines).collect()
}

/// A running ngircd with two channels. It stops when this value is dropped.
struct Ngircd {
    _process: Process,
    port: u16,
    _folder: Folder,
}

impl Ngircd {
    fn start() -> Self {
        let folder = Folder::new("ngircd");
        let port = free_port();
        let config = folder.join("ngircd.conf");
        let text = format!(
            "[Global]\nName = irc.test.here\nInfo = here\nListen = 127.0.0.1\nPorts = {port}\n[Limits]\n\
             MaxConnectionsIP = 0\nMaxPenaltyTime = 0\n[Options]\nDNS = no\nIdent = no\nPAM = no\n"
        );
        fs::write(&config, text).unwrap();
        let process =
            Process::watch(command("ngircd").args(["--nodaemon", "--config"]).arg(config));
        let ngircd = Self { _process: process, port, _folder: folder };
        wait_for("ngircd", || TcpStream::connect(("127.0.0.1", port)).ok());
        ngircd
    }
}

/// Draws a random user and a request for that user. The operator sends only operator requests.
fn draw_request(rng: &mut Rng, step: usize) -> (usize, String) {
    let user_index = usize::try_from(rng.below(4)).unwrap();
    let others = &NICKNAMES[..NICKNAMES.len() - 1];
    let parts = [
        ("{room}", (*rng.pick(&["#a", "#b"]).unwrap()).to_owned()),
        ("{name}", (*rng.pick(others).unwrap()).to_owned()),
        ("{text}", format!("text {step}")),
    ];
    let is_operator = user_index == others.len();
    let requests = if is_operator { &OPERATOR_REQUESTS[..] } else { &REQUESTS[..] };
    let request = (*rng.pick(requests).unwrap()).to_owned();
    (user_index, parts.iter().fold(request, |request, (word, drawn)| request.replace(word, drawn)))
}

/// Waits until all users see the same presence and away status on both servers.
fn compare_presence(theirs: &mut Server, ours: &mut Server) -> Result<(), String> {
    let queries = ["USERHOST anna bo cy op", "WHO #a", "WHO #b"];
    let result =
        (0..NICKNAMES.len()).flat_map(|user_index| queries.map(|query| (user_index, query)));
    for (user_index, query) in result {
        let expected = summarize(&theirs.perform(user_index, query, 0));
        compare(
            &summarize(&ours.repeat_until_equal(user_index, query, &expected, 0)),
            &expected,
            query,
        )?;
    }
    Ok(())
}

fn compare(ours: &ReceivedLines, theirs: &ReceivedLines, what: &str) -> Result<(), String> {
    if ours == theirs {
        return Ok(());
    }
    Err(format!("{what}\nngircd    {theirs:?}\narchipel  {ours:?}"))
}

/// Runs one session on both servers.
fn run(seed: u64) -> Result<(), String> {
    let ngircd = Ngircd::start();
    let (_cluster, ports) = start(&format!("chat-beside-{seed}"));
    let connect = |(port, name): (&u16, &&str)| IrcUser::connect(*port, name);
    let mut theirs = Server([ngircd.port; 4].iter().zip(&NICKNAMES).map(connect).collect());
    let mut ours = Server(ports.iter().cycle().zip(&NICKNAMES).map(connect).collect());
    for server in [&mut theirs, &mut ours] {
        let created = server.perform(NICKNAMES.len() - 1, "JOIN #a,#b", 0);
        assert!(created.last().unwrap().iter().any(|line| line.ends_with(":@op")), "{created:?}");
        // Our server never accepts messages from outside a channel, even without this mode.
        for line in ["MODE #a +n", "MODE #b +n"] {
            server.perform(NICKNAMES.len() - 1, line, 0);
        }
    }
    let mut rng = Rng::new(seed);
    compare_presence(&mut theirs, &mut ours)?;
    for step in 0..STEPS {
        let (user_index, request) = draw_request(&mut rng, step);
        let expected = summarize(&theirs.perform(user_index, &request, step));
        let is_query = QUERIES.iter().any(|word| request.starts_with(word));
        let received = if is_query {
            ours.repeat_until_equal(user_index, &request, &expected, step)
        } else {
            let mut received = ours.perform(user_index, &request, step);
            ours.read_until_equal(&mut received, &expected);
            received
        };
        let what = format!("step {step}: {} says {request:?}", NICKNAMES[user_index]);
        compare(&summarize(&received), &expected, &what)?;
        if ["AWAY", "JOIN", "KICK", "PART"].iter().any(|word| request.starts_with(word)) {
            compare_presence(&mut theirs, &mut ours)?;
        }
    }
    Ok(())
}

#[test]
#[ignore = "needs ngircd: `cargo xtask ci --only real` runs it"]
fn users_receive_the_same_lines_as_from_ngircd() {
    require_program("ngircd");
    let seeds = env::var("ARCHIPEL_IRC_SEEDS").map_or(1, |seeds| seeds.parse().unwrap());
    for seed in 0..seeds {
        if let Err(difference) = run(seed) {
            panic!("seed {seed}: {difference}");
        }
    }
}
