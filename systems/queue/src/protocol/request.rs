//! [`Request`]: a parsed request of a client.

use bytes::Bytes;

use super::{
    ParseError,
    tokens::{Tokens, truncate_to_u32},
};
use crate::NAME_BYTES_MAX;

/// The names of the commands, in the order in which beanstalkd compares them: an earlier name hides a later one that
/// begins with it. The name of a command with arguments ends with a space.
pub const COMMAND_NAMES: [(&str, CommandName); 26] = [
    ("put ", CommandName::Put),
    ("peek ", CommandName::Peek),
    ("peek-ready", CommandName::PeekReady),
    ("peek-delayed", CommandName::PeekDelayed),
    ("peek-buried", CommandName::PeekBuried),
    ("reserve-with-timeout ", CommandName::ReserveWithTimeout),
    ("reserve-job ", CommandName::ReserveJob),
    ("reserve", CommandName::Reserve),
    ("delete ", CommandName::Delete),
    ("release ", CommandName::Release),
    ("bury ", CommandName::Bury),
    ("kick ", CommandName::Kick),
    ("kick-job ", CommandName::KickJob),
    ("touch ", CommandName::Touch),
    ("stats-job ", CommandName::StatsJob),
    ("stats-tube ", CommandName::StatsTube),
    ("stats", CommandName::Stats),
    ("use ", CommandName::Use),
    ("watch ", CommandName::Watch),
    ("ignore ", CommandName::Ignore),
    ("list-tubes-watched", CommandName::ListTubesWatched),
    ("list-tube-used", CommandName::ListTubeUsed),
    ("list-tubes", CommandName::ListTubes),
    ("quit", CommandName::Quit),
    ("pause-tube", CommandName::PauseTube),
    // This is not a beanstalkd command, but a catch-all for every other line.
    ("", CommandName::Unknown),
];

/// The commands.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
#[allow(missing_docs)]
pub enum CommandName {
    Put,
    Peek,
    PeekReady,
    PeekDelayed,
    PeekBuried,
    Reserve,
    ReserveWithTimeout,
    ReserveJob,
    Delete,
    Release,
    Bury,
    Kick,
    KickJob,
    Touch,
    StatsJob,
    StatsTube,
    Stats,
    Use,
    Watch,
    Ignore,
    ListTubesWatched,
    ListTubeUsed,
    ListTubes,
    Quit,
    PauseTube,
    Unknown,
}

/// A job to put. Its body follows the line.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Job {
    /// The priority; jobs with a lower number are reserved first.
    pub priority: u32,
    /// The delay before the job is ready, in seconds.
    pub delay_s: u32,
    /// The time to run (TTR), which is the length of the lease: in seconds, at least 1.
    pub lease_s: u32,
    /// The body.
    pub body: Bytes,
}

/// A request of a client.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Request {
    /// Puts a job into the used tube.
    Put(Job),
    /// Selects the tube for new jobs.
    Use(Bytes),
    /// Reserves a job of a watched tube.
    Reserve {
        /// How long to wait for a job, in seconds; `None` for no limit.
        wait_s: Option<u32>,
    },
    /// Reserves the job with this id.
    ReserveJob(u64),
    /// Deletes a job.
    Delete(u64),
    /// Releases a job.
    Release {
        /// The job's id.
        job: u64,
        /// Its new priority.
        priority: u32,
        /// The delay before the job is ready, in seconds.
        delay_s: u32,
    },
    /// Buries a job.
    Bury {
        /// The job's id.
        job: u64,
        /// Its new priority.
        priority: u32,
    },
    /// Extends the lease of a job.
    Touch(u64),
    /// Adds a tube to the watched ones.
    Watch(Bytes),
    /// Removes a tube from the watched ones.
    Ignore(Bytes),
    /// Reads the job with this id.
    Peek(u64),
    /// Reads the next ready job of the used tube.
    PeekReady,
    /// Reads the delayed job of the used tube that becomes ready first.
    PeekDelayed,
    /// Reads the job of the used tube that was buried first.
    PeekBuried,
    /// Kicks up to this many buried jobs of the used tube, or delayed jobs if none is buried.
    Kick(u32),
    /// Kicks a buried or delayed job.
    KickJob(u64),
    /// Reads the statistics of a job.
    StatsJob(u64),
    /// Reads the statistics of a tube.
    StatsTube(Bytes),
    /// Reads the statistics of the server.
    Stats,
    /// Lists all tubes.
    ListTubes,
    /// Reads the name of the used tube.
    ListTubeUsed,
    /// Lists the watched tubes.
    ListTubesWatched,
    /// Pauses a tube, so that no jobs are reserved from it.
    PauseTube {
        /// The tube.
        tube: Bytes,
        /// The length of the pause, in seconds.
        pause_s: u32,
    },
    /// Closes the connection.
    Quit,
}

/// A parsed line.
pub(super) enum Line {
    /// A complete request.
    Request(Request),
    /// A job, and the length of the body that follows.
    Job(Job, u32),
}

/// Parses a line without its trailing CR LF.
pub(super) fn parse_line(line: &[u8]) -> Result<Line, ParseError> {
    if line.contains(&0) {
        return Err(ParseError::BadFormat);
    }
    let matches = |(name, _): &&(&str, CommandName)| line.starts_with(name.as_bytes());
    let (name, verb) =
        COMMAND_NAMES.iter().find(matches).expect("the last name is empty and matches every line");
    let args = Tokens(&line[name.len()..]);
    if *verb == CommandName::Put {
        return parse_put(args);
    }
    parse_args(*verb, args).map(Line::Request)
}

fn parse_args(verb: CommandName, mut args: Tokens<'_>) -> Result<Request, ParseError> {
    let request = match verb {
        CommandName::Use => return parse_tube(args).map(Request::Use),
        CommandName::Watch => return parse_tube(args).map(Request::Watch),
        CommandName::Ignore => return parse_tube(args).map(Request::Ignore),
        CommandName::StatsTube => return parse_tube(args).map(Request::StatsTube),
        CommandName::ReserveWithTimeout => return parse_reserve_with_timeout(args),
        CommandName::Kick => return parse_kick(args),
        // As in beanstalkd, any arguments are ignored.
        CommandName::Quit => return Ok(Request::Quit),
        CommandName::Unknown | CommandName::Put => return Err(ParseError::UnknownCommand),
        CommandName::ReserveJob => Request::ReserveJob(args.number(u64::MAX)?),
        CommandName::Delete => Request::Delete(args.number(u64::MAX)?),
        CommandName::Touch => Request::Touch(args.number(u64::MAX)?),
        CommandName::Peek => Request::Peek(args.number(u64::MAX)?),
        CommandName::KickJob => Request::KickJob(args.number(u64::MAX)?),
        CommandName::StatsJob => Request::StatsJob(args.number(u64::MAX)?),
        CommandName::Release => Request::Release {
            job: args.number(u64::MAX)?,
            priority: args.number_u32()?,
            delay_s: args.number_u32()?,
        },
        CommandName::Bury => {
            Request::Bury { job: args.number(u64::MAX)?, priority: args.number_u32()? }
        }
        CommandName::PauseTube => parse_pause(&mut args)?,
        CommandName::Reserve => Request::Reserve { wait_s: None },
        CommandName::PeekReady => Request::PeekReady,
        CommandName::PeekDelayed => Request::PeekDelayed,
        CommandName::PeekBuried => Request::PeekBuried,
        CommandName::Stats => Request::Stats,
        CommandName::ListTubes => Request::ListTubes,
        CommandName::ListTubeUsed => Request::ListTubeUsed,
        CommandName::ListTubesWatched => Request::ListTubesWatched,
    };
    args.end()?;
    Ok(request)
}

fn parse_put(mut args: Tokens<'_>) -> Result<Line, ParseError> {
    let job = Job {
        priority: args.number_u32()?,
        delay_s: args.number_u32()?,
        lease_s: args.number_u32()?.max(1),
        body: Bytes::new(),
    };
    let bytes = args.number_u32()?;
    args.end()?;
    Ok(Line::Job(job, bytes))
}

/// Parses `reserve-with-timeout`. As in beanstalkd, text counts as 0, and a negative number means no timeout.
fn parse_reserve_with_timeout(mut args: Tokens<'_>) -> Result<Request, ParseError> {
    let number = args.signed()?.unwrap_or(0);
    i64::try_from(number).map_err(|_| ParseError::BadFormat)?;
    let wait_s = Some(truncate_to_u32(number)).filter(|wait_s| *wait_s < 1 << 31);
    Ok(Request::Reserve { wait_s })
}

fn parse_kick(mut args: Tokens<'_>) -> Result<Request, ParseError> {
    let number = args.signed()?.ok_or(ParseError::BadFormat)?;
    Ok(Request::Kick(truncate_to_u32(number)))
}

fn parse_pause(args: &mut Tokens<'_>) -> Result<Request, ParseError> {
    args.skip_while(|byte| byte == b' ');
    let name = args.take_while(is_name_byte);
    let pause_s = args.number_u32()?;
    Ok(Request::PauseTube { tube: parse_name(name)?, pause_s })
}

fn parse_tube(args: Tokens<'_>) -> Result<Bytes, ParseError> {
    parse_name(args.0)
}

/// Checks the name of a tube.
fn parse_name(name: &[u8]) -> Result<Bytes, ParseError> {
    let is_name = !name.is_empty()
        && name.len() <= NAME_BYTES_MAX
        && name[0] != b'-'
        && name.iter().all(|byte| is_name_byte(*byte));
    if is_name { Ok(Bytes::copy_from_slice(name)) } else { Err(ParseError::BadFormat) }
}

fn is_name_byte(byte: u8) -> bool {
    byte.is_ascii_alphanumeric() || b"-+/;.$_()".contains(&byte)
}

impl Request {
    /// The command of this request.
    #[must_use]
    pub const fn command_name(&self) -> CommandName {
        match self {
            Self::Put(_) => CommandName::Put,
            Self::Use(_) => CommandName::Use,
            Self::Reserve { wait_s: None } => CommandName::Reserve,
            Self::Reserve { wait_s: Some(_) } => CommandName::ReserveWithTimeout,
            Self::ReserveJob(_) => CommandName::ReserveJob,
            Self::Delete(_) => CommandName::Delete,
            Self::Release { .. } => CommandName::Release,
            Self::Bury { .. } => CommandName::Bury,
            Self::Touch(_) => CommandName::Touch,
            Self::Watch(_) => CommandName::Watch,
            Self::Ignore(_) => CommandName::Ignore,
            Self::Peek(_) => CommandName::Peek,
            Self::PeekReady => CommandName::PeekReady,
            Self::PeekDelayed => CommandName::PeekDelayed,
            Self::PeekBuried => CommandName::PeekBuried,
            Self::Kick(_) => CommandName::Kick,
            Self::KickJob(_) => CommandName::KickJob,
            Self::StatsJob(_) => CommandName::StatsJob,
            Self::StatsTube(_) => CommandName::StatsTube,
            Self::Stats => CommandName::Stats,
            Self::ListTubes => CommandName::ListTubes,
            Self::ListTubeUsed => CommandName::ListTubeUsed,
            Self::ListTubesWatched => CommandName::ListTubesWatched,
            Self::PauseTube { .. } => CommandName::PauseTube,
            Self::Quit => CommandName::Quit,
        }
    }
}
