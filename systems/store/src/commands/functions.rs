//! Functions: `FUNCTION` and `FCALL`. A library is part of the replicated state, like a key.

use alloc::{format, string::String, vec::Vec};

use bytes::Bytes;
use lua::Program;

use super::scripts::{self, Origin};
use crate::{
    VALUE_BYTES_MAX,
    context::{CommandContext, CommandError, CommandResult, is, refuse, refuse_with},
    glob, memory,
    script::{
        self, CachedScript,
        library::{FunctionEntry, Library, LibraryFunction, LibraryHost, program_digest},
        prepared::{Environment, ProgramKind},
        shebang::{self, ScriptFlags},
        values,
    },
    state_machine::OUT_OF_MEMORY,
};

const CHUNK_NAME: &str = "user_function";
const WRONG_PAYLOAD: &str = "ERR DUMP payload version or checksum are wrong";

/// `FCALL` and `FCALL_RO`.
pub(super) fn fcall(context: &mut CommandContext<'_, '_>) -> CommandResult {
    let name = context.args[1].clone();
    let Some(entry) = FunctionEntry::find(&mut context.keyspace.tables, &name)? else {
        return refuse("ERR Function not found");
    };
    let Some(keys) = crate::context::parse_integer(&context.args[2]) else {
        return refuse("ERR Bad number of keys provided");
    };
    let (keys, arguments) = scripts::split_keys(keys, context.args_from(3))?;
    let is_read_only = context.name().ends_with("_ro");
    if is_read_only && !entry.flags.has(ScriptFlags::NO_WRITES) {
        return refuse(scripts::MAY_WRITE);
    }
    scripts::check_memory(context)?;
    let program = find_program(context, &entry)?;
    let label = String::from_utf8_lossy(&name).into_owned();
    let origin = Origin {
        digest: entry.digest,
        kind: ProgramKind::Library,
        chunk: CHUNK_NAME,
        label: &label,
        is_read_only: entry.flags.has(ScriptFlags::NO_WRITES),
    };
    scripts::run(context, &program, &origin, |lua, host, Environment { redis, library, .. }| {
        let index = library.functions.iter().position(|function| function.name == name);
        let index = index.or_else(|| {
            library.functions.iter().position(|function| function.name.eq_ignore_ascii_case(&name))
        });
        // A library can read the server version, so it may register different functions after an upgrade.
        let Some(callback) = index.map(|index| library.callbacks[index]) else {
            let text = "ERR The library no longer registers this function; load it again";
            return Err(lua::Error::Raised(values::error(lua, text)?));
        };
        let arguments =
            script::prepare_function(lua, *redis, host.redis_version(), keys, arguments)?;
        lua.call_function(host, callback, &arguments)
    })
}

/// The compiled library of a function.
fn find_program(
    context: &mut CommandContext<'_, '_>,
    entry: &FunctionEntry,
) -> Result<Program, CommandError> {
    if let Some(library) = context.keyspace.script_cache.get(ProgramKind::Library, &entry.digest) {
        return Ok(library.program);
    }
    // Replicas with a warm cache skip this, so it does not count as work.
    let library =
        context.keyspace.tables.uncounted(|tables| Library::read(tables, &entry.library))?;
    compile(context, &library.source)
}

fn compile(context: &mut CommandContext<'_, '_>, source: &[u8]) -> Result<Program, CommandError> {
    let digest = program_digest(source);
    if let Some(library) = context.keyspace.script_cache.get(ProgramKind::Library, &digest) {
        return Ok(library.program);
    }
    scripts::reserve_compiling(context, source)?;
    match lua::compile(CHUNK_NAME, &script::without_shebang(source)) {
        Ok(program) => {
            let library = CachedScript { program: program.clone(), flags: Ok(None) };
            context.keyspace.script_cache.insert(ProgramKind::Library, digest, library);
            Ok(program)
        }
        Err(text) => {
            let text = String::from_utf8_lossy(&text).into_owned();
            refuse_with(format!("ERR Error compiling function: {text}"))
        }
    }
}

/// `FUNCTION`
pub(super) fn function(context: &mut CommandContext<'_, '_>) -> CommandResult {
    let known = [
        ("load", -3),
        ("delete", 3),
        ("flush", -2),
        ("list", -2),
        ("stats", 2),
        ("dump", 2),
        ("restore", -3),
        ("kill", 2),
        ("help", 2),
    ];
    let subcommand = context.subcommand(&known)?;
    if matches!(subcommand, "load" | "restore")
        && context.follows_redis_7_4()
        && !memory::has_room(context.keyspace, context.rng)?
    {
        return refuse(OUT_OF_MEMORY);
    }
    match (subcommand, context.args_from(2)) {
        ("load", [source]) => load(context, source, false),
        ("load", [option, source]) if is(option, "replace") => load(context, source, true),
        ("load", rest) => {
            let option = rest.first().map(|option| String::from_utf8_lossy(option).into_owned());
            refuse_with(format!("ERR Unknown option given: {}", option.unwrap_or_default()))
        }
        ("delete", [name]) => delete(context, name),
        ("flush", []) => flush(context),
        ("flush", [mode]) if is(mode, "async") || is(mode, "sync") => flush(context),
        ("flush", [_, _, ..]) if context.follows_redis_7_4() => context.wrong_subcommand(),
        ("flush", _) => refuse("ERR FUNCTION FLUSH only supports SYNC|ASYNC option"),
        ("list", options) => list(context, options),
        ("stats", _) => stats(context),
        ("dump", _) => dump(context),
        ("restore", [payload]) => restore(context, payload, b"append"),
        ("restore", [payload, policy]) => restore(context, payload, &policy.to_ascii_lowercase()),
        ("kill", _) => refuse("NOTBUSY No scripts in execution right now."),
        ("help", _) => {
            help(context);
            Ok(())
        }
        _ => context.wrong_subcommand(),
    }
}

fn help(context: &mut CommandContext<'_, '_>) {
    context.reply_help(&[
        ("LOAD [REPLACE] <source>", "Stores a library of functions."),
        ("DELETE <library>", "Deletes a library."),
        ("LIST [LIBRARYNAME <pattern>] [WITHCODE]", "Lists the libraries with their functions."),
        ("STATS", "Counts the libraries and functions."),
        ("DUMP", "Returns all libraries as a payload."),
        ("RESTORE <payload> [FLUSH|APPEND|REPLACE]", "Stores the libraries of a payload."),
        ("FLUSH [ASYNC|SYNC]", "Deletes all libraries."),
    ]);
}

/// `FUNCTION DELETE`
fn delete(context: &mut CommandContext<'_, '_>, name: &[u8]) -> CommandResult {
    let Some(library) = Library::find(&context.keyspace.tables, name)? else {
        return refuse("ERR Library not found");
    };
    library.delete(&mut context.keyspace.tables, name)?;
    context.reply.ok();
    Ok(())
}

/// `FUNCTION DUMP`
fn dump(context: &mut CommandContext<'_, '_>) -> CommandResult {
    let libraries = Library::all(&mut context.keyspace.tables)?;
    let sources = libraries.iter().map(|(_, library)| &library.source[..]);
    context.reply.bulk(&rdb::seal(rdb::encode_libraries(sources)));
    Ok(())
}

/// `FUNCTION LOAD`
fn load(context: &mut CommandContext<'_, '_>, source: &Bytes, replaces: bool) -> CommandResult {
    let name = add_library(context, source, replaces)?;
    context.reply.bulk(&name);
    Ok(())
}

/// Runs a library to learn its functions, and stores it. Returns its name. A library that is refused changes nothing.
fn add_library(
    context: &mut CommandContext<'_, '_>,
    source: &Bytes,
    replaces: bool,
) -> Result<Bytes, CommandError> {
    let name = match shebang::library_name(source, context.follows_redis_7_4()) {
        Ok(name) => source.slice_ref(name),
        Err(text) => return refuse_with(text),
    };
    let old = Library::find(&context.keyspace.tables, &name)?;
    if old.is_some() && !replaces {
        return refuse_with(format!(
            "ERR Library '{}' already exists",
            String::from_utf8_lossy(&name)
        ));
    }
    let program = compile(context, source)?;
    let functions = register(context, &program)?;
    for function in &functions {
        let entry = FunctionEntry::find(&mut context.keyspace.tables, &function.name)?;
        if entry.is_some_and(|entry| entry.library != name) {
            let function = String::from_utf8_lossy(&function.name).into_owned();
            return refuse_with(format!("ERR Function {function} already exists"));
        }
    }
    if let Some(old) = old {
        old.delete(&mut context.keyspace.tables, &name)?;
    }
    let library = Library { functions, source: source.clone() };
    library.store(&mut context.keyspace.tables, &name)?;
    Ok(name)
}

/// The functions that a library registers.
fn register(
    context: &CommandContext<'_, '_>,
    program: &Program,
) -> Result<Vec<LibraryFunction>, CommandError> {
    let budget = context.keyspace.tables.budget();
    let (mut lua, steps) = scripts::start(program, &context.keyspace.tables)?;
    let mut host = LibraryHost::default();
    let result =
        script::prepare_library(&mut lua, script::RedisVersion::of(&context.keyspace.tables))
            .and_then(|_| lua.run(&mut host));
    context.keyspace.tables.add_steps(steps - lua.steps_left())?;
    scripts::check_limits(budget, &lua, result.as_ref().err())?;
    match result {
        Ok(_) if host.functions.is_empty() => refuse("ERR No functions registered"),
        Ok(_) => Ok(host.functions),
        Err(lua::Error::Raised(error)) => {
            let text = values::error_text(&mut lua, error);
            scripts::check_limits(budget, &lua, None)?;
            refuse_with(format!("ERR Error registering functions: {text}"))
        }
        Err(error) => {
            let reason = scripts::limit_reason(error, &context.keyspace.tables);
            refuse_with(format!(
                "ERR Error registering functions: the library was stopped: {reason}"
            ))
        }
    }
}

fn delete_all(context: &mut CommandContext<'_, '_>) -> CommandResult {
    for (name, library) in Library::all(&mut context.keyspace.tables)? {
        library.delete(&mut context.keyspace.tables, &name)?;
    }
    Ok(())
}

fn flush(context: &mut CommandContext<'_, '_>) -> CommandResult {
    delete_all(context)?;
    context.reply.ok();
    Ok(())
}

/// `FUNCTION LIST [LIBRARYNAME pattern] [WITHCODE]`
fn list(context: &mut CommandContext<'_, '_>, mut options: &[Bytes]) -> CommandResult {
    let mut pattern = None;
    let mut with_code = false;
    loop {
        options = match options {
            [] => break,
            [option, rest @ ..] if is(option, "withcode") && !with_code => {
                with_code = true;
                rest
            }
            [option] if is(option, "libraryname") && pattern.is_none() => {
                return refuse("ERR library name argument was not given");
            }
            [option, name, rest @ ..] if is(option, "libraryname") && pattern.is_none() => {
                pattern = Some(name);
                rest
            }
            [option, ..] => {
                let option = String::from_utf8_lossy(option).into_owned();
                return refuse_with(format!("ERR Unknown argument {option}"));
            }
        };
    }
    let mut libraries = Library::all(&mut context.keyspace.tables)?;
    let name_bytes = libraries.iter().map(|(name, _)| name.len()).sum();
    context
        .keyspace
        .tables
        .reserve_matching(pattern.map_or(0, |pattern| pattern.len()), name_bytes)?;
    let fold =
        if context.follows_redis_7_4() { <[u8]>::to_ascii_lowercase } else { <[u8]>::to_vec };
    if let Some(pattern) = pattern.map(|pattern| fold(pattern)) {
        libraries.retain(|(name, _)| glob::matches(&pattern, &fold(name)));
    }
    let reply = &mut *context.reply;
    reply.list(libraries.len() as u64);
    for (name, library) in &libraries {
        reply.map(if with_code { 4 } else { 3 });
        reply.bulk(b"library_name");
        reply.bulk(name);
        reply.bulk(b"engine");
        reply.bulk(b"LUA");
        reply.bulk(b"functions");
        reply.list(library.functions.len() as u64);
        for function in &library.functions {
            reply.map(3);
            reply.bulk(b"name");
            reply.bulk(&function.name);
            reply.bulk(b"description");
            reply.bulk_or_null(function.description.as_deref());
            reply.bulk(b"flags");
            let flags = ScriptFlags::NAMES.iter().filter(|(_, flag)| function.flags.has(*flag));
            reply.set(flags.clone().count() as u64);
            flags.for_each(|(name, _)| reply.status(name));
        }
        if with_code {
            reply.bulk(b"library_code");
            reply.bulk(&library.source);
        }
    }
    Ok(())
}

/// `FUNCTION STATS`: no function runs at the same time as this command.
fn stats(context: &mut CommandContext<'_, '_>) -> CommandResult {
    let libraries = Library::all(&mut context.keyspace.tables)?;
    let functions = libraries.iter().map(|(_, library)| library.functions.len() as u64).sum();
    let reply = &mut *context.reply;
    reply.map(2);
    reply.bulk(b"running_script");
    reply.null();
    reply.bulk(b"engines");
    reply.map(1);
    reply.bulk(b"LUA");
    reply.map(2);
    reply.bulk(b"libraries_count");
    reply.length(libraries.len() as u64);
    reply.bulk(b"functions_count");
    reply.length(functions);
    Ok(())
}

/// `FUNCTION RESTORE payload [FLUSH|APPEND|REPLACE]`: all libraries of the payload, or none.
fn restore(context: &mut CommandContext<'_, '_>, payload: &Bytes, policy: &[u8]) -> CommandResult {
    if !matches!(policy, b"flush" | b"append" | b"replace") {
        return refuse(
            "ERR Wrong restore policy given, value should be either FLUSH, APPEND or REPLACE.",
        );
    }
    let Some((content, _)) = crate::payload::unseal(&context.keyspace.tables, payload) else {
        return refuse(WRONG_PAYLOAD);
    };
    let limit = usize::try_from(VALUE_BYTES_MAX).expect("a value fits in memory");
    // Reserve the budget for decoding first, because the sources may be compressed.
    context.keyspace.tables.budget().reserve(content.len() as u64)?;
    let Ok(sources) = rdb::decode_libraries(&content, limit) else {
        return refuse("ERR given type is not a function");
    };
    let savepoint = context.keyspace.savepoint()?;
    if policy == b"flush" {
        delete_all(context)?;
    }
    let replaces = policy == b"replace";
    match sources.iter().try_for_each(|source| restore_library(context, source, replaces)) {
        Ok(()) => context.reply.ok(),
        Err(CommandError::Refused(text)) => {
            context.keyspace.roll_back(savepoint)?;
            return Err(CommandError::Refused(text));
        }
        Err(error) => return Err(error),
    }
    Ok(())
}

fn restore_library(
    context: &mut CommandContext<'_, '_>,
    source: &Bytes,
    replaces: bool,
) -> CommandResult {
    if let Ok(name) = shebang::library_name(source, context.follows_redis_7_4())
        && !replaces
        && Library::find(&context.keyspace.tables, name)?.is_some()
    {
        return refuse_with(format!(
            "ERR Library {} already exists",
            String::from_utf8_lossy(name)
        ));
    }
    add_library(context, source, replaces).map(drop)
}
