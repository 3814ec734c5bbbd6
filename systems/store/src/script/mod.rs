//! The interface between scripts and the store: the table `redis`, `KEYS` and `ARGV`.
//!
//! ```text
//!   redis.call("incr", KEYS[1]) ─▶ ScriptHost ─▶ commands/ ─▶ Reply ─▶ values.rs ─▶ Lua value
//! ```

pub(crate) mod library;
pub(crate) mod prepared;
pub(crate) mod shebang;
#[cfg(test)]
mod tests;
pub(crate) mod trace;
pub(crate) mod values;

use alloc::{
    collections::BTreeMap,
    format,
    string::{String, ToString},
    vec::Vec,
};

use bytes::Bytes;
use kernel::{FatalError, FormatVersion, Rng, tables::coding_cost};
use lua::{Error, Host, Lua, Program, TableId, Value};
use prepared::{Environment, Prepared, PreparedKey, ProgramKind};
use sha1::{Digest as _, Sha1};
use shebang::ScriptFlags;

use crate::{
    commands::{CommandSpec, in_scripts, lookup_enabled_command},
    context::is,
    keyspace::Keyspace,
    reply::{ProtocolVersion, Reply},
    state_machine::execute_one,
    tables::StoreTables,
};

/// The name of a script: the SHA-1 of its text.
pub(crate) type Digest = [u8; 20];

/// How many compiled scripts are cached.
const CACHED_SCRIPTS_MAX: usize = 512;

/// How many prepared interpreters are cached.
const PREPARED_MAX: usize = 64;

/// A compiled script or library.
#[derive(Clone, Debug)]
pub(crate) struct CachedScript {
    pub(crate) program: Program,
    /// The flags from the shebang line; `None` for a library and for a script without a shebang. If this is an error,
    /// the script is refused.
    pub(crate) flags: Result<Option<ScriptFlags>, String>,
}

/// Compiled scripts. Their source is in the tables.
#[derive(Clone, Debug, Default)]
pub(crate) struct ScriptCache {
    scripts: BTreeMap<(Digest, ProgramKind), CachedScript>,
    prepared: BTreeMap<PreparedKey, Prepared>,
}

impl ScriptCache {
    pub(crate) fn get(&self, kind: ProgramKind, digest: &Digest) -> Option<CachedScript> {
        self.scripts.get(&(*digest, kind)).cloned()
    }

    pub(crate) fn insert(&mut self, kind: ProgramKind, digest: Digest, script: CachedScript) {
        if self.scripts.len() >= CACHED_SCRIPTS_MAX {
            self.clear();
        }
        self.scripts.insert((digest, kind), script);
    }

    pub(crate) fn remove_script(&mut self, digest: &Digest) {
        self.scripts.remove(&(*digest, ProgramKind::Script));
    }

    pub(crate) fn prepared(&self, key: PreparedKey) -> Option<Prepared> {
        self.prepared.get(&key).cloned()
    }

    pub(crate) fn insert_prepared(&mut self, key: PreparedKey, prepared: Prepared) {
        if self.prepared.len() >= PREPARED_MAX {
            self.prepared.pop_first();
        }
        self.prepared.insert(key, prepared);
    }

    pub(crate) fn clear(&mut self) {
        *self = Self::default();
    }
}

pub(crate) fn digest(text: &[u8]) -> Digest {
    Sha1::digest(text).into()
}

/// A digest in hexadecimal.
pub(crate) fn hex(digest: &Digest) -> String {
    let digits = digest.iter().flat_map(|byte| [byte >> 4, byte & 0xf]);
    digits.map(|digit| char::from(b"0123456789abcdef"[usize::from(digit)])).collect()
}

pub(crate) fn parse_digest(arg: &[u8]) -> Option<Digest> {
    let text = core::str::from_utf8(arg).ok().filter(|text| text.len() == 40)?;
    let mut digest = [0; 20];
    for (index, byte) in digest.iter_mut().enumerate() {
        *byte = u8::from_str_radix(text.get(index * 2..index * 2 + 2)?, 16).ok()?;
    }
    Some(digest)
}

/// Turns the first line into a comment if it is a shebang.
pub(crate) fn without_shebang(text: &[u8]) -> Vec<u8> {
    let comment: &[u8] = if text.starts_with(b"#!") { b"--" } else { b"" };
    [comment, text].concat()
}

/// From this format on, scripts follow the rules of Redis 7.0 for flags, blocking commands, random numbers and
/// coroutines.
pub(crate) const FOLLOWS_REDIS_7: FormatVersion = FormatVersion(7);

/// The functions of `redis`. The host identifies them by their index.
const FUNCTIONS: [&str; 11] = [
    "call",
    "pcall",
    "log",
    "sha1hex",
    "error_reply",
    "status_reply",
    "setresp",
    "replicate_commands",
    "set_repl",
    "acl_check_cmd",
    "register_function",
];

/// The fields of `redis` that a library can use while it is loaded.
const LIBRARY_FIELDS: [&str; 6] =
    ["register_function", "log", "LOG_DEBUG", "LOG_VERBOSE", "LOG_NOTICE", "LOG_WARNING"];

/// The field of `redis` that scripts can use but functions cannot.
const ONLY_IN_SCRIPTS: &str = "replicate_commands";

/// The constants of `redis`.
const CONSTANTS: [(&str, f64); 8] = [
    ("LOG_DEBUG", 0.0),
    ("LOG_VERBOSE", 1.0),
    ("LOG_NOTICE", 2.0),
    ("LOG_WARNING", 3.0),
    ("REPL_NONE", 0.0),
    ("REPL_AOF", 1.0),
    ("REPL_SLAVE", 2.0),
    ("REPL_ALL", 3.0),
];

/// The host function number of `os.clock`.
const CLOCK: u16 = 100;

/// `os.clock` counts steps, because all replicas must get the same result.
const STEPS_PER_SECOND: f64 = 25e6;

/// The version of Redis that the store reports.
#[derive(Clone, Copy, Debug)]
pub struct RedisVersion {
    /// As in `INFO`.
    pub text: &'static str,
    /// The version as a number, with one byte per component.
    number: u32,
}

impl RedisVersion {
    const CURRENT: Self = Self { text: "7.4.0", number: 0x07_04_00 };
    const EARLIER: Self = Self { text: "7.0.15", number: 0x07_00_0f };

    /// The Redis version whose commands a group supports while it writes this format.
    #[must_use]
    pub fn of_format(format: FormatVersion) -> Self {
        if format >= crate::FOLLOWS_REDIS_7_4 { Self::CURRENT } else { Self::EARLIER }
    }

    pub(crate) fn of(tables: &StoreTables<'_>) -> Self {
        if tables.follows_redis_7_4() { Self::CURRENT } else { Self::EARLIER }
    }
}

/// Sets the fields of the table `redis` for which `is_wanted` returns true.
fn set_fields(
    lua: &mut Lua,
    redis: TableId,
    version: RedisVersion,
    is_wanted: impl Fn(&str) -> bool,
) -> Result<(), Error> {
    for (number, name) in (0..).zip(FUNCTIONS).filter(|(_, name)| is_wanted(name)) {
        lua.set_field(redis, name, Value::host(number))?;
    }
    for (name, number) in CONSTANTS.into_iter().filter(|(name, _)| is_wanted(name)) {
        lua.set_field(redis, name, Value::Number(number))?;
    }
    lua.set_field(redis, "REDIS_VERSION_NUM", Value::Number(version.number.into()))?;
    let version = lua.string(version.text.as_bytes())?;
    lua.set_field(redis, "REDIS_VERSION", version)
}

/// Sets the global `redis` to a table with some fields.
fn set_redis(
    lua: &mut Lua,
    version: RedisVersion,
    is_wanted: impl Fn(&str) -> bool,
) -> Result<TableId, Error> {
    let redis = lua.table()?;
    set_fields(lua, redis, version, is_wanted)?;
    lua.protect(redis);
    lua.set_global("redis", Value::Table(redis))?;
    Ok(redis)
}

fn list(lua: &mut Lua, args: &[Bytes]) -> Result<Value, Error> {
    let args = args.iter().map(|arg| lua.string(arg)).collect::<Result<Vec<_>, _>>()?;
    lua.list(&args).map(Value::Table)
}

/// Sets `KEYS` and `ARGV` for a script.
pub(crate) fn set_arguments(
    lua: &mut Lua,
    keys: &[Bytes],
    arguments: &[Bytes],
) -> Result<(), Error> {
    for (name, args) in [("KEYS", keys), ("ARGV", arguments)] {
        let list = list(lua, args)?;
        lua.set_global(name, list)?;
    }
    Ok(())
}

/// Sets the globals for loading a library. As in Redis, only a few are available. Returns the table `redis`.
pub(crate) fn prepare_library(lua: &mut Lua, version: RedisVersion) -> Result<TableId, Error> {
    lua.hide_library();
    let redis = set_redis(lua, version, |name| LIBRARY_FIELDS.contains(&name))?;
    lua.set_strict(redis, true);
    Ok(redis)
}

/// Sets the globals with which the functions of a loaded library run. Returns the arguments of the function.
pub(crate) fn prepare_function(
    lua: &mut Lua,
    redis: TableId,
    version: RedisVersion,
    keys: &[Bytes],
    arguments: &[Bytes],
) -> Result<[Value; 2], Error> {
    lua.show_library();
    lua.set_strict(redis, false);
    lua.set_field(redis, "register_function", Value::Nil)?;
    set_fields(lua, redis, version, |name| name != "register_function" && name != ONLY_IN_SCRIPTS)?;
    Ok([list(lua, keys)?, list(lua, arguments)?])
}

/// Converts the arguments of `redis.call` to command arguments; `None` if any is neither a string nor a number.
fn to_args(lua: &Lua, arguments: &[Value]) -> Option<Vec<Bytes>> {
    let arg = |argument: &Value| match (argument, lua.bytes(*argument)) {
        (_, Some(bytes)) => Some(Bytes::copy_from_slice(bytes)),
        (Value::Number(number), _) => Some(Bytes::from(values::number(*number))),
        _ => None,
    };
    arguments.iter().map(arg).collect()
}

/// True if `XREAD` or `XREADGROUP` has the option `BLOCK`.
fn blocks(args: &[Bytes]) -> bool {
    let options = args.iter().take_while(|arg| !is(arg, "streams"));
    options.skip(1).any(|arg| is(arg, "block"))
}

/// Executes `redis.call` and the other functions for a script.
pub(crate) struct ScriptHost<'h, 't> {
    keyspace: &'h mut Keyspace<'t>,
    rng: &'h mut Rng,
    is_read_only: bool,
    /// The steps that were left when the script began.
    steps_at_start: u64,
    /// The version of the protocol that the script has chosen.
    pub(crate) version: ProtocolVersion,
    /// The replica must stop, whatever the script returns.
    pub(crate) fatal_error: Option<FatalError>,
}

impl<'h, 't> ScriptHost<'h, 't> {
    pub(crate) const fn new(
        keyspace: &'h mut Keyspace<'t>,
        rng: &'h mut Rng,
        is_read_only: bool,
    ) -> Self {
        Self {
            keyspace,
            rng,
            is_read_only,
            steps_at_start: 0,
            version: ProtocolVersion::Resp2,
            fatal_error: None,
        }
    }

    /// The error if the script must not run this command.
    fn refusal(&self, args: &[Bytes]) -> Result<Option<&'static str>, FatalError> {
        Ok(match lookup_enabled_command(&args[0], &self.keyspace.tables)? {
            None => Some("ERR Unknown Redis command called from script"),

            Some(spec)
                if spec.has(CommandSpec::NOSCRIPT)
                    && (!spec.has(CommandSpec::BLOCKING) || self.refuses_blocking())
                    || !spec.runs_in_store()
                        && !in_scripts::is_available(spec, &self.keyspace.tables) =>
            {
                Some("ERR This Redis command is not allowed from script")
            }
            Some(spec) if !spec.accepts_arg_count(args.len()) => {
                Some("ERR Wrong number of args calling Redis command from script")
            }
            Some(spec) if !self.permits(spec, args) => Some(if spec.has(CommandSpec::PUBSUB) {
                "ERR The user executing the script can't publish to the channel mentioned in the command"
            } else {
                "ERR The user executing the script can't access at least one of the keys mentioned in the command \
                 arguments"
            }),
            Some(spec) if self.is_read_only && spec.has(CommandSpec::WRITE) => {
                Some("ERR Write commands are not allowed from read-only scripts.")
            }
            Some(spec) if spec.reads_streams() && self.refuses_blocking() && blocks(args) => {
                Some(if spec.has(CommandSpec::WRITE) {
                    "ERR xreadgroup command is not allowed with BLOCK option from scripts"
                } else {
                    "ERR xread command is not allowed with BLOCK option from scripts"
                })
            }
            Some(_) => None,
        })
    }

    /// Only Redis 7.0 refuses commands that can block. Otherwise they return at once.
    fn refuses_blocking(&self) -> bool {
        let tables = &self.keyspace.tables;
        tables.writes_format(FOLLOWS_REDIS_7) && !tables.follows_redis_7_4()
    }

    pub(crate) fn redis_version(&self) -> RedisVersion {
        RedisVersion::of(&self.keyspace.tables)
    }

    /// Starts `os.clock` for an interpreter that has just been prepared.
    pub(crate) const fn start_clock(&mut self, lua: &Lua, environment: &Environment) {
        self.steps_at_start = lua.steps_left() + environment.clock_steps;
    }

    /// True if the user who runs the script may run this command.
    fn permits(&self, spec: &CommandSpec, args: &[Bytes]) -> bool {
        self.keyspace.permissions.as_ref().is_none_or(|permissions| {
            spec.required_permissions(args)
                .iter()
                .all(|(access, names)| permissions.allow(*access, names))
        })
    }

    /// Ends the script, because the replica must stop.
    fn broken(&mut self, error: FatalError) -> Error {
        self.fatal_error = Some(error);
        Error::TooManySteps
    }

    /// Executes a command and returns its reply as a Lua value.
    fn execute(&mut self, lua: &mut Lua, arguments: &[Value]) -> Result<Value, Error> {
        let Some(args) = to_args(lua, arguments) else {
            return values::error(
                lua,
                "ERR Lua redis lib command arguments must be strings or integers",
            );
        };
        if args.is_empty() {
            return values::error(
                lua,
                "ERR Please specify at least one argument for this redis.call() call",
            );
        }
        // `WAIT` and `WAITAOF` report 0: scripts cannot block, and no replica has confirmed the writes of a running
        // script.
        match &args[..] {
            _ if !self.keyspace.tables.follows_redis_7_4() => {}
            [name, _, _] if is(name, "wait") => return Ok(Value::Number(0.0)),
            [name, _, _, _] if is(name, "waitaof") => {
                return lua.list(&[Value::Number(0.0); 2]).map(Value::Table);
            }
            _ => {}
        }
        let refused = self.refusal(&args).map_err(|error| self.broken(error))?;
        if let Some(text) = refused {
            return values::error(lua, text);
        }
        let database = self.keyspace.database;
        if let Some(trace) = &mut self.keyspace.script_trace {
            trace.add(database, &args);
        }
        let mut reply = Reply::new(self.version);
        if let Err(error) = execute_one(self.keyspace, &args, &mut reply, self.rng) {
            return Err(self.broken(error));
        }
        // The work of a command counts as steps of the script.
        lua.charge(100 + reply.total_bytes() as u64 / 8)?;
        if reply.was_excessive() {
            return Err(Error::TooMuchMemory);
        }
        values::from_reply(lua, &reply.bytes)
    }
}

impl Host for ScriptHost<'_, '_> {
    fn call(&mut self, function: u16, lua: &mut Lua, arguments: &[Value]) -> Result<Value, Error> {
        if function == CLOCK {
            return Ok(Value::Number(
                (self.steps_at_start - lua.steps_left()) as f64 / STEPS_PER_SECOND,
            ));
        }
        // Reserve budget for the arguments: the functions copy or hash them, and that is not charged as steps.
        let bytes = arguments.iter().filter_map(|value| lua.bytes(*value)).map(<[u8]>::len).sum();
        let reserved = self.keyspace.tables.budget().reserve(coding_cost(bytes));
        reserved.map_err(|error| self.broken(error))?;
        // One long string can be passed thousands of times. The copies and the reply are freed after the call.
        let held_bytes = self.keyspace.tables.memory.held_bytes.get();
        self.keyspace.tables.hold(bytes).map_err(|error| self.broken(error))?;
        let result = self.call_function(function, lua, arguments);
        self.keyspace.tables.memory.held_bytes.set(held_bytes);
        result
    }
}

impl ScriptHost<'_, '_> {
    /// Executes one of [`FUNCTIONS`].
    fn call_function(
        &mut self,
        function: u16,
        lua: &mut Lua,
        arguments: &[Value],
    ) -> Result<Value, Error> {
        let text = |lua: &Lua| arguments.first().and_then(|value| lua.text(*value));
        match FUNCTIONS[usize::from(function)] {
            "call" => {
                let reply = self.execute(lua, arguments)?;
                match reply {
                    Value::Table(table) if !lua.field(table, "err")?.is_nil() => {
                        Err(Error::Raised(reply))
                    }
                    reply => Ok(reply),
                }
            }
            "pcall" => self.execute(lua, arguments),
            "sha1hex" => match (arguments, text(lua)) {
                ([_], Some(text)) => lua.string(hex(&digest(&text)).as_bytes()),
                _ => Err(lua.error("wrong number of arguments")),
            },
            kind @ ("error_reply" | "status_reply") => {
                let text = match text(lua) {
                    Some(text) if arguments.len() == 1 => text,
                    _ => return values::error(lua, "ERR wrong number or type of arguments"),
                };
                let text = lua.lossy_text(&text)?;
                if kind == "status_reply" {
                    return values::table_with(lua, "ok", &text);
                }
                // An error without a code gets the code `ERR`.
                let text = match text.strip_prefix('-') {
                    Some(text) => text.to_string(),
                    None if text.contains(' ') => text,
                    None => format!("ERR {text}"),
                };
                values::error(lua, &text)
            }
            "setresp" => {
                self.version = match arguments {
                    [Value::Number(2.0)] => ProtocolVersion::Resp2,
                    [Value::Number(3.0)] => ProtocolVersion::Resp3,
                    _ => return Err(lua.error("RESP version must be 2 or 3.")),
                };
                Ok(Value::Nil)
            }
            "acl_check_cmd" if self.keyspace.permissions.is_some() => {
                let args = to_args(lua, arguments).unwrap_or_default();
                let found =
                    args.first().map(|name| lookup_enabled_command(name, &self.keyspace.tables));
                match found.transpose().map_err(|error| self.broken(error))?.flatten() {
                    Some(spec) if spec.accepts_arg_count(args.len()) => {
                        Ok(Value::Boolean(self.permits(spec, &args)))
                    }
                    _ => Err(lua.error("ERR Invalid command passed to redis.acl_check_cmd()")),
                }
            }
            "register_function" => {
                Err(lua
                    .error("redis.register_function can only be called on FUNCTION LOAD command"))
            }
            "replicate_commands" | "acl_check_cmd" => Ok(Value::Boolean(true)),
            _ => Ok(Value::Nil),
        }
    }
}
