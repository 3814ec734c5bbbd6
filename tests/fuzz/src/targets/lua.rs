//! Scripts of `EVAL`: the compiler, the interpreter, and the libraries with their decoders of JSON, MessagePack,
//! structures and patterns. The first part of an input is the script, and the others are `ARGV`.

use lua::{Error, Host, Limits, Lua, Program, Value};

use crate::split_parts;

/// The depth limit is the same as in the store. The step and memory limits are far lower, so a script that is slow or
/// needs much memory must be doing uncounted work.
const LIMITS: Limits = Limits { steps: 20_000, memory_bytes: 1 << 20, depth: 180 };

/// A host whose function returns its first argument.
struct Echo;

impl Host for Echo {
    fn call(&mut self, _: u16, lua: &mut Lua, arguments: &[Value]) -> Result<Value, Error> {
        arguments.first().copied().ok_or_else(|| lua.error("an argument is missing"))
    }
}

fn start(lua: &mut Lua, args: &[&[u8]]) -> Result<Vec<Value>, Error> {
    lua.add_coroutines()?;
    lua.set_global("echo", Value::host(0))?;
    let table = lua.table()?;
    lua.set_global("ARGV", Value::Table(table))?;
    for arg in args {
        let arg = lua.string(arg)?;
        lua.push(table, arg)?;
    }
    lua.run(&mut Echo)
}

/// What replicas must agree on: the steps that are left, and the results or the error.
fn outcome(program: &Program, args: &[&[u8]]) -> (u64, Vec<Option<Vec<u8>>>, String) {
    let mut lua = Lua::new(program, LIMITS);
    let result = start(&mut lua, args);
    assert!(!matches!(result, Err(Error::Yielded)), "a coroutine does not pause the run");
    let values = match &result {
        Ok(values) => &values[..],
        Err(Error::Raised(value)) => std::slice::from_ref(value),
        Err(_) => &[],
    };
    let texts = values.iter().map(|value| lua.text(*value)).collect();
    (lua.steps_left(), texts, format!("{result:?}"))
}

pub(super) fn run(data: &[u8]) {
    let parts: Vec<&[u8]> = split_parts(data).collect();
    let Some((script, args)) = parts.split_first() else { return };
    let Ok(program) = lua::compile("user_script", script) else { return };
    assert_eq!(outcome(&program, args), outcome(&program, args), "each run has the same outcome");
}
