//! Scripts: `EVAL`, `EVALSHA`, `SCRIPT`. A script is atomic. If it exceeds a limit, all that it has done is rolled
//! back.

use alloc::{format, string::String, sync::Arc, vec::Vec};

use bytes::Bytes;
use kernel::{Budget, FatalError};
use lua::{Limits, Lua, Program, Value};

use crate::{
    context::{CommandContext, CommandError, CommandResult, is, refuse, refuse_with},
    keyspace::Keyspace,
    memory::MemoryCheck,
    memory_meter::BASE_BYTES,
    script::{
        self, CachedScript, Digest, FOLLOWS_REDIS_7, ScriptHost,
        library::FunctionEntry,
        prepared::{Environment, Prepared, PreparedKey, ProgramKind},
        shebang::{self, ScriptFlags},
        values::{self, UnsupportedValue},
    },
    state_machine::OUT_OF_MEMORY,
    stored_scripts::{self, ScriptClass},
    tables::{SCRIPTS, STEPS_PER_WORK, StoreTables},
};

/// The most steps that a script may take.
const STEPS_MAX: u64 = 50_000_000;

/// How deeply the calls of a script may be nested.
const DEPTH_MAX: u32 = 180;

/// The budget cost of creating an interpreter.
const START_COST: u64 = 32;

/// The longest string that a script may build while it runs under a budget.
const SHORT_STRING_BYTES_MAX: u64 = 64 << 10;

/// Compiling a script costs one budget unit per this many bytes.
const COMPILED_BYTES_PER_UNIT: usize = 4;

/// The name in front of line numbers in error messages.
const CHUNK_NAME: &str = "user_script";

const NO_SCRIPT: &str = "NOSCRIPT No matching script. Please use EVAL.";

pub(super) const MAY_WRITE: &str =
    "ERR Can not execute a script with write flag using *_ro command.";

/// Identifies the running script or function for error messages, and says what it may do.
pub(super) struct Origin<'o> {
    /// The program's key in the script cache.
    pub(super) digest: Digest,
    pub(super) kind: ProgramKind,
    /// The chunk name, which precedes line numbers in error messages.
    pub(super) chunk: &'static str,
    /// The digest of a script, or the name of a function.
    pub(super) label: &'o str,
    pub(super) is_read_only: bool,
}

/// Creates an interpreter and returns it with its step limit. Its limits are lowered if the budget does not cover the
/// full limits.
pub(super) fn start(program: &Program, tables: &StoreTables<'_>) -> Result<(Lua, u64), FatalError> {
    let memory_bytes = tables.memory.script_bytes_max();
    let mut lua = Lua::new(program, Limits { steps: STEPS_MAX, memory_bytes, depth: DEPTH_MAX });
    if tables.memory.is_limited {
        lua.count_held_memory();
    }
    with_limits(lua, tables.budget())
}

fn with_limits(mut lua: Lua, budget: &Budget) -> Result<(Lua, u64), FatalError> {
    budget.reserve(START_COST)?;
    let steps = budget.left().unwrap_or(u64::MAX).saturating_mul(STEPS_PER_WORK).min(STEPS_MAX);
    lua.set_steps_left(steps);
    lua.limit_new_strings(budget.left().map_or(u64::MAX, |_| SHORT_STRING_BYTES_MAX));
    Ok((lua, steps))
}

/// The outcome of preparing an interpreter.
type Preparation = Result<Arc<Environment>, lua::Error>;

/// Like [`start`], but also prepares the interpreter, or clones an already prepared interpreter.
fn start_prepared(
    keyspace: &mut Keyspace<'_>,
    program: &Program,
    origin: &Origin<'_>,
) -> Result<(Lua, u64, Preparation), FatalError> {
    let budget = keyspace.tables.budget();
    let format = keyspace.tables.format;
    let memory = &keyspace.tables.memory;
    let key = PreparedKey {
        digest: origin.digest,
        kind: origin.kind,
        format,
        counts_held_memory: memory.is_limited,
        memory_bytes: memory.script_bytes_max(),
    };
    if let Some(Prepared { lua, environment }) = keyspace.script_cache.prepared(key) {
        let (mut lua, steps) = with_limits(lua, budget)?;
        let environment = lua.charge(environment.steps).map(|()| environment);
        return Ok((lua, steps, environment));
    }
    let (mut lua, steps) = start(program, &keyspace.tables)?;
    let environment = Environment::create(&mut lua, origin.kind, format);
    if let Some(prepared) =
        environment.as_ref().ok().and_then(|environment| Prepared::copy(&lua, environment))
    {
        keyspace.script_cache.insert_prepared(key, prepared);
    }
    Ok((lua, steps, environment))
}

/// Exhausts the budget if a run may have hit a limit that [`start`] lowered, because its outcome would then differ from
/// the outcome on other replicas.
pub(super) fn check_limits(
    budget: &Budget,
    lua: &Lua,
    error: Option<&lua::Error>,
) -> Result<(), FatalError> {
    let has_run_out = lua.steps_left() == 0
        || matches!(error, Some(lua::Error::TooManySteps | lua::Error::TooMuchMemory));
    if has_run_out { budget.reserve(u64::MAX) } else { Ok(()) }
}

/// Reserves the budget for compiling a text.
pub(super) fn reserve_compiling(context: &CommandContext<'_, '_>, text: &[u8]) -> CommandResult {
    Ok(context.keyspace.tables.budget().reserve((text.len() / COMPILED_BYTES_PER_UNIT) as u64)?)
}

/// `EVAL`, `EVALSHA` and their `_RO` variants.
pub(super) fn eval(context: &mut CommandContext<'_, '_>) -> CommandResult {
    let name = context.name();
    if name.starts_with("evalsha") && context.args[1].len() != 40 && context.follows_redis_7() {
        return refuse(NO_SCRIPT);
    }
    let keys = crate::context::parse_integer(&context.args[2]);
    let Some(keys) = keys else {
        return refuse(crate::context::NOT_AN_INTEGER);
    };
    let (keys, arguments) = split_keys(keys, context.args_from(3))?;
    let (digest, script) = if name.starts_with("evalsha") {
        let Some(digest) = script::parse_digest(&context.args[1]) else {
            return refuse(NO_SCRIPT);
        };
        stored_scripts::record_use(context.keyspace, &digest)?;
        (digest, find_script(context, &digest)?)
    } else {
        let digest = script::digest(&context.args[1]);
        (digest, load_script(context, ScriptClass::Evaluated, &digest, &context.args[1])?)
    };
    let mut is_read_only = name.ends_with("_ro");
    if let Some(flags) = checked_flags(context, &script)? {
        if is_read_only && !flags.has(ScriptFlags::NO_WRITES) {
            return refuse(MAY_WRITE);
        }
        is_read_only = flags.has(ScriptFlags::NO_WRITES);
        check_memory(context)?;
    }
    let label = script::hex(&digest);
    let origin = Origin {
        digest,
        kind: ProgramKind::Script,
        chunk: CHUNK_NAME,
        label: &label,
        is_read_only,
    };
    run(context, &script.program, &origin, |lua, host, _| {
        script::set_arguments(lua, keys, arguments)?;
        lua.run(host)
    })
}

/// A function, or a script with flags, does not begin while the memory is full, unless its flags allow that.
pub(super) fn check_memory(context: &CommandContext<'_, '_>) -> CommandResult {
    let is_full = context.keyspace.memory == MemoryCheck::BeforeScript { is_full: true };
    if is_full && context.follows_redis_7_4() { refuse(OUT_OF_MEMORY) } else { Ok(()) }
}

/// Splits the arguments after `numkeys` into keys and other arguments.
pub(super) fn split_keys(keys: i64, rest: &[Bytes]) -> Result<(&[Bytes], &[Bytes]), CommandError> {
    let Ok(keys) = usize::try_from(keys) else {
        return refuse("ERR Number of keys can't be negative");
    };
    let split = rest.split_at_checked(keys);
    split.map_or_else(|| refuse("ERR Number of keys can't be greater than number of args"), Ok)
}

/// The flags of a script; `None` if it has no line with flags. Earlier versions ignored that line.
fn checked_flags(
    context: &CommandContext<'_, '_>,
    script: &CachedScript,
) -> Result<Option<ScriptFlags>, CommandError> {
    if !context.keyspace.tables.writes_format(FOLLOWS_REDIS_7) {
        return Ok(None);
    }
    script.flags.clone().or_else(refuse_with)
}

/// Finds a script that was run or loaded before.
fn find_script(
    context: &mut CommandContext<'_, '_>,
    digest: &Digest,
) -> Result<CachedScript, CommandError> {
    if let Some(script) = context.keyspace.script_cache.get(ProgramKind::Script, digest) {
        return Ok(script);
    }
    match context.keyspace.tables.uncounted(|tables| tables.get(SCRIPTS, digest))? {
        Some(text) => compile(context, digest, &text),
        None => refuse(NO_SCRIPT),
    }
}

/// Stores a script, so that `EVALSHA` finds it from now on.
fn load_script(
    context: &mut CommandContext<'_, '_>,
    class: ScriptClass,
    digest: &Digest,
    text: &Bytes,
) -> Result<CachedScript, CommandError> {
    // Validate the flags before the cache lookup: the result must not depend on the cache, which differs between
    // replicas.
    if context.keyspace.tables.writes_format(FOLLOWS_REDIS_7)
        && let Err(text) = shebang::script_flags(text)
    {
        return refuse_with(text);
    }
    let cached = context.keyspace.script_cache.get(ProgramKind::Script, digest);
    let is_cached = cached.is_some();
    let script = cached.map_or_else(|| compile(context, digest, text), Ok)?;
    if context.keyspace.tables.overhead.is_some() {
        stored_scripts::store(context.keyspace, class, digest, text)?;
    } else if !is_cached {
        context.keyspace.tables.uncounted(|tables| tables.put(SCRIPTS, digest, text))?;
    }
    Ok(script)
}

fn compile(
    context: &mut CommandContext<'_, '_>,
    digest: &Digest,
    text: &[u8],
) -> Result<CachedScript, CommandError> {
    reserve_compiling(context, text)?;
    match lua::compile(CHUNK_NAME, &script::without_shebang(text)) {
        Ok(program) => {
            let script = CachedScript { program, flags: shebang::script_flags(text) };
            context.keyspace.script_cache.insert(ProgramKind::Script, *digest, script.clone());
            Ok(script)
        }
        Err(text) => {
            let text = String::from_utf8_lossy(&text).into_owned();
            refuse_with(format!("ERR Error compiling script (new function): {text}"))
        }
    }
}

/// Runs a program through `execute` and writes its result as the reply. If the program exceeds a limit, all its effects
/// are rolled back.
pub(super) fn run(
    context: &mut CommandContext<'_, '_>,
    program: &Program,
    origin: &Origin<'_>,
    execute: impl FnOnce(
        &mut Lua,
        &mut ScriptHost<'_, '_>,
        &Environment,
    ) -> Result<Vec<Value>, lua::Error>,
) -> CommandResult {
    let savepoint = context.keyspace.savepoint()?;
    let database = context.keyspace.database;
    let budget = context.keyspace.tables.budget().clone();
    let (mut lua, steps, environment) = start_prepared(context.keyspace, program, origin)?;
    if context.keyspace.tables.writes_format(FOLLOWS_REDIS_7) {
        let seed = context.rng.below(1 << 31);
        lua.seed(i32::try_from(seed).expect("it has 31 bits"));
    }
    let mut host = ScriptHost::new(context.keyspace, context.rng, origin.is_read_only);
    let result = environment.and_then(|environment| {
        host.start_clock(&lua, &environment);
        execute(&mut lua, &mut host, &environment)
    });
    let fatal_error = host.fatal_error.take();
    let version = host.version;
    context.keyspace.tables.add_steps(steps - lua.steps_left())?;
    context.keyspace.database = database;
    if let Some(error) = fatal_error {
        return Err(CommandError::Fatal(error));
    }
    check_limits(&budget, &lua, result.as_ref().err())?;
    let reason = match result {
        Ok(results) => {
            let value = results.first().copied().unwrap_or(Value::Nil);
            let booleans = if context.follows_redis_7() { version } else { context.reply.version };
            // The script's writes have taken a part of the memory since its reply began.
            context.keyspace.tables.limit_reply_to_ceiling(context.reply);
            let written = values::reply(&mut lua, value, booleans, &budget, context.reply);
            check_limits(&budget, &lua, None)?;
            match written {
                Ok(()) => return Ok(()),
                Err(UnsupportedValue) => "its reply is nested too deeply or too large",
            }
        }
        Err(lua::Error::Raised(error)) => {
            let text = values::error_text(&mut lua, error);
            check_limits(&budget, &lua, None)?;
            let line = lua.raised_at().map_or_else(String::new, |line| format!(":{line}"));
            let Origin { chunk, label, .. } = origin;
            return refuse_with(format!("{text} script: {label}, on @{chunk}{line}."));
        }
        Err(error) => limit_reason(error, &context.keyspace.tables),
    };
    context.keyspace.roll_back(savepoint)?;
    refuse_with(format!(
        "ERR The script was stopped and nothing of it was done: {reason}. script: {}",
        origin.label
    ))
}

/// Which limit a script has exceeded.
pub(super) fn limit_reason(error: lua::Error, tables: &StoreTables<'_>) -> &'static str {
    match error {
        lua::Error::TooManySteps => "it takes too many steps",
        lua::Error::TooMuchMemory if tables.memory.script_bytes_max() < BASE_BYTES => {
            "it needs too much memory for the node with the lowest --memory-mib"
        }
        lua::Error::TooMuchMemory => "it needs too much memory",
        lua::Error::TooDeep => "its calls are nested too deeply",
        lua::Error::Raised(_) | lua::Error::Yielded => "it has raised an error",
    }
}

/// Validates the subcommands of `SCRIPT` as Redis 7 does, and handles `HELP` and `DEBUG`.
fn check_script(context: &mut CommandContext<'_, '_>) -> Result<bool, CommandError> {
    let known =
        [("debug", 3), ("exists", -3), ("flush", -2), ("help", 2), ("kill", 2), ("load", 3)];
    match (context.subcommand(&known)?, context.args_from(2)) {
        ("help", _) => context.reply_help(&[
            ("DEBUG NO", "Does nothing, since there is no debugger."),
            ("EXISTS <digest> [<digest> ...]", "Tells which scripts are stored."),
            ("FLUSH [ASYNC|SYNC]", "Deletes all scripts."),
            ("KILL", "An error: no script runs for long."),
            ("LOAD <script>", "Stores a script, and returns its digest."),
        ]),
        ("debug", [mode]) if is(mode, "no") => context.reply.ok(),
        ("debug", [mode]) if is(mode, "yes") || is(mode, "sync") => {
            return refuse("ERR 'script|debug' is not supported: this store has no debugger.");
        }
        ("debug", _) => return refuse("ERR Use SCRIPT DEBUG YES/SYNC/NO"),
        ("flush", modes)
            if modes.len() > 1
                || modes.iter().any(|mode| !is(mode, "async") && !is(mode, "sync")) =>
        {
            return refuse("ERR SCRIPT FLUSH only support SYNC|ASYNC option");
        }
        _ => return Ok(false),
    }
    Ok(true)
}

/// `SCRIPT LOAD`, `SCRIPT EXISTS`, `SCRIPT FLUSH`.
pub(super) fn script(context: &mut CommandContext<'_, '_>) -> CommandResult {
    if context.follows_redis_7() && check_script(context)? {
        return Ok(());
    }
    match (context.args[1].to_ascii_lowercase().as_slice(), context.args_from(2)) {
        (b"load", [text]) => {
            let digest = script::digest(text);
            load_script(context, ScriptClass::Loaded, &digest, text)?;
            context.reply.bulk(script::hex(&digest).as_bytes());
        }
        (b"exists", digests @ [_, ..]) => {
            context.reply.list(digests.len() as u64);
            for arg in digests {
                let is_there = match script::parse_digest(arg) {
                    Some(digest) => {
                        context.keyspace.tables.with_value(SCRIPTS, &digest, |row| row.is_some())?
                    }
                    None => false,
                };
                context.reply.flag(is_there);
            }
        }
        (b"flush", [] | [_])
            if context.args_from(2).iter().all(|arg| is(arg, "async") || is(arg, "sync")) =>
        {
            stored_scripts::flush(context.keyspace)?;
            context.reply.ok();
        }
        (b"kill", []) => return refuse("NOTBUSY No scripts in execution right now."),
        _ => {
            let arg = String::from_utf8_lossy(&context.args[1]).into_owned();
            return refuse_with(format!(
                "ERR unknown subcommand or wrong number of arguments for '{arg}'. Try SCRIPT HELP."
            ));
        }
    }
    Ok(())
}

/// True if a script or a function may run when the memory is full: `#!lua flags=allow-oom`.
pub(crate) fn allows_oom(keyspace: &mut Keyspace<'_>, args: &[Bytes]) -> Result<bool, FatalError> {
    let Some(source) = args.get(1) else {
        return Ok(false);
    };
    if is(&args[0], "fcall") || is(&args[0], "fcall_ro") {
        let entry = FunctionEntry::find(&mut keyspace.tables, source)?;
        let flags = entry.map(|entry| entry.flags).unwrap_or_default();
        return Ok(flags.has(ScriptFlags::ALLOW_OOM) || flags.has(ScriptFlags::NO_WRITES));
    }
    let text = if is(&args[0], "evalsha") || is(&args[0], "evalsha_ro") {
        match script::parse_digest(source) {
            Some(digest) => keyspace.tables.get(SCRIPTS, &digest)?.unwrap_or_default(),
            None => Bytes::new(),
        }
    } else {
        source.clone()
    };
    let shebang = text.split(|byte| *byte == b'\n').next().unwrap_or_default();
    let mut options =
        shebang.strip_prefix(b"#!").unwrap_or_default().split(u8::is_ascii_whitespace);
    let flags = options.find_map(|option| option.strip_prefix(b"flags="));
    let allows = |flag: &[u8]| flag == b"allow-oom" || flag == b"no-writes";
    Ok(flags.is_some_and(|flags| flags.split(|byte| *byte == b',').any(allows)))
}
