//! Common IRC programs work unchanged.

use std::{
    fs::{self, File},
    io::Write,
    path::{Path, PathBuf},
    process::Stdio,
};

use harness::{Cluster, Process, command, require_program, wait_for, wait_until};

use super::irc::{IrcClient, start};

/// An IRC user who is in the room before the program joins, and talks with it.
struct ProgramTest {
    cluster: Cluster,
    port: u16,
    anna: IrcClient,
}

impl ProgramTest {
    fn with(program: &str) -> Self {
        require_program(program);
        let (cluster, ports) = start(&format!("chat-{program}"));
        let mut anna = IrcClient::connect_as(ports[0], "anna");
        anna.send("JOIN #general");
        anna.read_line_with(" 366 ");
        Self { cluster, port: ports[2], anna }
    }

    fn folder(&self) -> PathBuf {
        let folder = self.cluster.folder.join("program");
        fs::create_dir_all(&folder).unwrap();
        folder
    }

    /// Waits until the program joins as `name`, makes it send a message, and waits until the file `shows` contains
    /// anna's reply.
    fn talk(&mut self, name: &str, type_line: impl FnOnce(&str), shows: &Path) {
        assert_eq!(
            self.anna.read_line_with(" JOIN "),
            format!(":{name}!{name}@user-{name} JOIN #general")
        );
        type_line("hello from a program");
        let line = format!(":{name}!{name}@user-{name} PRIVMSG #general :hello from a program");
        assert_eq!(self.anna.read_line_with("PRIVMSG"), line);
        self.anna.send("PRIVMSG #general :hello, program");
        wait_until("the answer", || {
            let Ok(text) = fs::read(shows) else { return false };
            String::from_utf8_lossy(&text).contains("hello, program")
        });
    }
}

/// `ii` uses files: text written to one is sent, and received lines are appended to another.
#[test]
#[ignore = "needs ii: `cargo xtask ci --only real` or `--only interop` runs it"]
fn the_program_ii_works_unchanged() {
    let mut meeting = ProgramTest::with("ii");
    let folder = meeting.folder();
    let mut command = command("ii");
    command.args(["-s", "127.0.0.1", "-p", &meeting.port.to_string(), "-n", "filer", "-i"]);
    let _ii = Process::watch(command.arg(&folder));
    let host = folder.join("127.0.0.1");
    let tell = |index: &str, line: &str| {
        let path = host.join(index).join("in");
        wait_until("a place to write", || path.exists());
        fs::write(path, format!("{line}\n")).unwrap();
    };
    tell("", "/j #general");
    meeting.talk("filer", |line| tell("#general", line), &host.join("#general/out"));
}

/// irssi needs a terminal, which `script` provides.
#[test]
#[ignore = "needs irssi: `cargo xtask ci --only real` runs it"]
fn the_program_irssi_works_unchanged() {
    let mut meeting = ProgramTest::with("irssi");
    let folder = meeting.folder();
    let port = meeting.port;
    let config = format!(
        "servers = ( {{ address = \"127.0.0.1\"; chatnet = \"here\"; port = \"{port}\"; autoconnect = \"yes\"; }} );\n\
         chatnets = {{ here = {{ type = \"IRC\"; }}; }};\n\
         channels = ( {{ name = \"#general\"; chatnet = \"here\"; autojoin = \"yes\"; }} );\n\
         settings = {{ core = {{ nick = \"iris\"; user_name = \"iris\"; real_name = \"iris\"; }}; }};\n"
    );
    fs::write(folder.join("config"), config).unwrap();
    let screen = folder.join("screen");
    let mut command = command("script");
    let arguments = format!("stty rows 30 cols 120; exec irssi --home={}", folder.display());
    command.args(["--quiet", "--flush", "--command", &arguments, "/dev/null"]).env("TERM", "xterm");
    let mut irssi =
        Process::start(command.stdin(Stdio::piped()).stdout(File::create(&screen).unwrap()));
    let mut keyboard = irssi.take_stdin();
    let type_line = |line: &str| write!(keyboard, "/window goto #general\r{line}\r").unwrap();
    meeting.talk("iris", type_line, &screen);
}

/// WeeChat reads commands from a pipe and logs what it receives.
#[test]
#[ignore = "needs weechat: `cargo xtask ci --only real` runs it"]
fn the_program_weechat_works_unchanged() {
    let mut meeting = ProgramTest::with("weechat-headless");
    let folder = meeting.folder();
    let port = meeting.port;
    let server = format!("/server add here 127.0.0.1/{port} -nicks=weeny -autojoin=#general");
    let mut command = command("weechat-headless");
    // WeeChat otherwise writes its log only from time to time.
    let at_once = "/set logger.file.flush_delay 0";
    command.arg("--dir").arg(&folder).args(["-r", at_once, "-r", &server, "-r", "/connect here"]);
    let _weechat = Process::watch(&mut command);
    let pipe = || {
        let mut files = fs::read_dir(&folder).ok()?.flatten().map(|file| file.path());
        files.find(|path| path.to_string_lossy().contains("/weechat_fifo_"))
    };
    let log = folder.join("logs/irc.here.#general.weechatlog");
    let type_line = |line: &str| {
        // Others may see the join before WeeChat does, and until then it refuses to send to the room.
        wait_until("its join", || {
            fs::read_to_string(&log).is_ok_and(|text| text.contains("has joined"))
        });
        let pipe = wait_for("its pipe", pipe);
        fs::write(pipe, format!("irc.here.#general *{line}\n")).unwrap();
    };
    meeting.talk("weeny", type_line, &log);
}
