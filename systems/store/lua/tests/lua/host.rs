//! Tests of the API for hosts: functions, errors and values.
#![expect(clippy::unwrap_used, reason = "what a test cannot have fails it")]

use archipel_lua::{Error, Host, Limits, Lua, Program, Value, compile};

const LIMITS: Limits = Limits { steps: 1_000_000, memory_bytes: 8 << 20, depth: 200 };

/// A host whose functions raise a table like `redis.call` does, or return all arguments in a table.
struct Echo;

impl Host for Echo {
    fn call(&mut self, function: u16, lua: &mut Lua, arguments: &[Value]) -> Result<Value, Error> {
        let table = lua.list(arguments)?;
        if function == 1 {
            let text = lua.string(b"ERR no such command")?;
            lua.set_field(table, "err", text)?;
            return Err(Error::Raised(Value::Table(table)));
        }
        Ok(Value::Table(table))
    }
}

fn run(script: &str) -> (Lua, Result<Vec<Value>, Error>) {
    let program = compile("user_script", script.as_bytes()).unwrap();
    let mut lua = Lua::new(&program, LIMITS);
    let redis = lua.table().unwrap();
    lua.set_field(redis, "echo", Value::host(0)).unwrap();
    lua.set_field(redis, "fail", Value::host(1)).unwrap();
    lua.protect(redis);
    lua.set_global("redis", Value::Table(redis)).unwrap();
    let result = lua.run(&mut Echo);
    (lua, result)
}

fn text_of(script: &str) -> String {
    let (lua, result) = run(script);
    String::from_utf8(lua.text(result.unwrap()[0]).unwrap()).unwrap()
}

#[test]
fn arguments_and_results_are_passed_through() {
    assert_eq!(
        text_of(
            "local t = redis.echo('a', 2, nil, true) return t[1] .. t[2] .. tostring(t[4]) .. #t"
        ),
        "a2true4"
    );
    assert_eq!(text_of("return #redis.echo(unpack({}, 1, 5000))"), "0");
}

#[test]
fn a_raised_table_can_be_caught_or_ends_the_run_with_its_line() {
    assert_eq!(
        text_of("local ok, e = pcall(redis.fail) return tostring(ok) .. e.err"),
        "falseERR no such command"
    );
    let (mut lua, result) = run("local a = 1\nredis.fail()");
    let Err(Error::Raised(Value::Table(table))) = result else { panic!("a table was raised") };
    let text = lua.field(table, "err").unwrap();
    assert_eq!(lua.bytes(text), Some(&b"ERR no such command"[..]));
    assert_eq!(lua.raised_at(), Some(2));
}

#[test]
fn tables_of_the_host_can_be_protected() {
    let (lua, result) = run("redis.call = 1");
    let Err(Error::Raised(text)) = result else { panic!("a text was raised") };
    assert_eq!(lua.bytes(text), Some(&b"user_script:1: Attempt to modify a readonly table"[..]));
}

#[test]
fn pairs_walks_in_insertion_order() {
    let keys = "local s = '' for k in pairs(t) do s = s .. k end return s";
    assert_eq!(
        text_of(&format!("local t = {{}} t.z = 1 t.a = 1 t[2] = 1 t[1] = 1 t.m = 1 {keys}")),
        "12zam"
    );
    assert_eq!(
        text_of(&format!(
            "local t = {{}} for i = 20, 1, -1 do t['k' .. i] = i end t.k5 = nil {keys}"
        ))
        .len(),
        49
    );
}

#[test]
fn a_program_can_be_shared_and_run_again() {
    fn is_shared<T: Clone + Send + Sync>() {}
    is_shared::<Program>();
    let program = compile("user_script", b"return math.random(1000)").unwrap();
    let random = || Lua::new(&program, LIMITS).run(&mut Echo).unwrap()[0];
    assert!(matches!((random(), random()), (Value::Number(397.0), Value::Number(397.0))));
}
