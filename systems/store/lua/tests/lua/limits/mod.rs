//! Tests that no script exceeds its limits: steps, memory, depth and the stack of the thread.
#![expect(clippy::unwrap_used, reason = "what a test cannot have fails it")]

mod random_scripts;

use std::{thread, time::Instant};

use archipel_lua::{Error, Host, Limits, Lua, Value, compile};

const LIMITS: Limits = Limits { steps: 4_000_000, memory_bytes: 32 << 20, depth: 10_000 };

struct NoHost;

impl Host for NoHost {
    fn call(
        &mut self,
        _function: u16,
        _lua: &mut Lua,
        arguments: &[Value],
    ) -> Result<Value, Error> {
        Ok(arguments.first().copied().unwrap_or_default())
    }
}

/// Runs a script and returns its first result as a string, or the error that stopped it.
fn run(script: &str) -> String {
    run_within(LIMITS, script)
}

fn run_within(limits: Limits, script: &str) -> String {
    let script = script.to_owned();
    // The same stack size as that of the thread that applies entries.
    let thread = thread::Builder::new()
        .stack_size(2 << 20)
        .spawn(move || run_to_end(limits, script.as_bytes()));
    thread.unwrap().join().unwrap()
}

fn run_to_end(limits: Limits, script: &[u8]) -> String {
    let program = match compile("user_script", script) {
        Ok(program) => program,
        Err(error) => return String::from_utf8_lossy(&error).into_owned(),
    };
    let mut lua = Lua::new(&program, limits);
    lua.set_global("host", Value::host(0)).unwrap();
    lua.add_coroutines().unwrap();
    match lua.run(&mut NoHost) {
        Ok(values) => values.first().map_or_else(String::new, |value| display(&lua, *value)),
        Err(Error::Raised(value)) => display(&lua, value),
        Err(error) => format!("{error:?}"),
    }
}

fn display(lua: &Lua, value: Value) -> String {
    lua.text(value).map_or_else(
        || value.type_name().into(),
        |text| String::from_utf8_lossy(&text).into_owned(),
    )
}

/// Asserts the result of each script, and that none takes too long for its steps.
fn assert_all_end(expected: &str, steps: u64, scripts: &[&str]) {
    for script in scripts {
        let start = Instant::now();
        let end = run_within(Limits { steps, ..LIMITS }, script);
        assert!(end.contains(expected), "{script}: {end}");
        let seconds = start.elapsed().as_secs();
        assert!(seconds < 60, "{script}: {seconds} s");
    }
}

#[test]
#[ignore = "long: `cargo xtask ci --only models` or `--only simulations` runs it"]
fn endless_scripts_run_out_of_steps() {
    assert_all_end(
        "TooManySteps",
        LIMITS.steps,
        &[
            "while true do end",
            "repeat until false",
            "for i = 1, math.huge do end",
            "local function f() return f() end f()",
            "while true do pcall(error) end",
            "pcall(function() while true do end end) return 1",
            "for i = 1, 1e9 do local t = {} end",
            "local t = {1} for k in function() return 1 end do end",
            "local s = ('a'):rep(1e6) while true do local x = s == s .. '' end",
            "while true do table.concat({1, 2, 3}) end",
            "local t = {} for i = 1, 1e5 do t[i] = i % 7 end while true do table.sort(t) end",
            "table.sort({3, 2, 1}, function() while true do end end)",
            "return (('a'):rep(30000)):find(('a*'):rep(30) .. 'b')",
            "return (('a'):rep(5000)):match(('.-'):rep(20) .. 'b')",
            "while true do (('x'):rep(1000)):gsub('x', 'y') end",
            "local t = {} for i = 1, 1e5 do t[i] = i end while true do unpack(t, 1, 5000) end",
            "local t = {} for i = 1, 1e5 do t[i] = i end while true do table.insert(t, 1, 0) table.remove(t, 1) end",
            "local s = cjson.encode({1, 2, 3}) while true do cjson.decode(s) end",
            "while true do cmsgpack.unpack(cmsgpack.pack({1, 2, {3}})) end",
            "local t = {} for i = 1, 1e5 do t['k' .. i] = i end while true do t[next(t)] = nil t.k = 1 end",
            "while true do string.format('%99.99f', 1) end",
            "while true do host(1) end",
            "while true do loadstring('return 1') end",
            "local s = (' '):rep(1e6) load(function() local t = {} return s end)",
            "while true do coroutine.wrap(function() end)() end",
            "local f = coroutine.wrap(function() while true do coroutine.yield() end end) while true do f() end",
            "local function g(n) if n > 0 then g(n - 1) end while true do coroutine.yield() end end \
             local f = coroutine.wrap(g) while true do f(150) end",
        ],
    );
}

#[test]
#[ignore = "long: `cargo xtask ci --only models` or `--only simulations` runs it"]
fn growing_scripts_run_out_of_memory() {
    assert_all_end(
        "TooMuchMemory",
        LIMITS.steps * 20,
        &[
            "return ('x'):rep(1e9)",
            "return ('x'):rep(2 ^ 62)",
            "return (('x'):rep(1e4)):rep(1e15)",
            "local s = 'x' while true do s = s .. s end",
            "local t = {} while true do t[#t + 1] = coroutine.create(function() end) end",
            "local t = {} while true do t[#t + 1] = {} end",
            "local t = {} local i = 0 while true do i = i + 1 t['k' .. i] = i end",
            "local t = {} while true do t = {t} end",
            "local f while true do local g = f f = function() return g end end",
            "local s = ('x'):rep(1e7) return (s:gsub('x', '%0%0%0%0%0%0%0%0%0'))",
            "local t = {} for i = 1, 1000 do t[i] = ('x'):rep(1e5) end return table.concat(t)",
            "local t = {} for i = 1, 100 do t[i] = t[i - 1] and {t[i - 1], t[i - 1]} or {('x'):rep(100)} end \
             return cjson.encode(t[100])",
            "pcall(function() return ('x'):rep(1e9) end) return 1",
        ],
    );
}

/// The first script would allocate a terabyte if its result were counted only after allocation.
#[test]
fn a_result_is_counted_before_it_is_allocated() {
    assert_all_end(
        "TooMuchMemory",
        LIMITS.steps * 20,
        &[
            "return #string.gsub(('x'):rep(1e7), '.+', ('%0'):rep(1e5))",
            "return #string.format('%q', ('\\0'):rep(1e7))",
            "return #cjson.encode(('\\1'):rep(1e7))",
            "return #table.concat({1, 2, 3}, ('x'):rep(2e7))",
            "local s = ('x'):rep(2e7) return #cmsgpack.pack(s, s)",
            "assert(false, ('\\255'):rep(1e7))",
            "return _G[('\\255'):rep(1e7)]",
        ],
    );
}

#[test]
fn memory_outside_of_values_is_counted() {
    let run = |script: &str| {
        let mut lua = Lua::new(
            &compile("user_script", script.as_bytes()).unwrap(),
            Limits { steps: 80_000_000, ..LIMITS },
        );
        lua.count_held_memory();
        lua.run(&mut NoHost)
    };
    for script in [
        "local s = ('x'):rep(2e6) local function f(depth) local n = 0 \
         return (('xx'):gsub('x', function() n = n + 1 if n == 1 then return s end \
         if depth < 20 then f(depth + 1) end end)) end f(0)",
        "local s = ('a = b '):rep(2e4) for i = 1, 50 do loadstring(s) end",
    ] {
        assert!(matches!(run(script), Err(Error::TooMuchMemory)), "{script}");
    }
    // The held memory is released when the function ends, even if it ends with an error.
    let script = "local s = ('x'):rep(1e6) for i = 1, 50 do local n = 0 \
                  pcall(string.gsub, 'xx', 'x', function() n = n + 1 return assert(n == 1 and s) end) end";
    assert!(run(script).is_ok());
}

#[test]
fn deep_calls_are_stopped() {
    assert_all_end(
        "TooDeep",
        LIMITS.steps,
        &[
            "local function f() return 1 + f() end return f()",
            "local function f() pcall(f) end f()",
            "local function f() coroutine.wrap(f)() end f()",
            "local t = {} setmetatable(t, {__index = function(t, k) return t[k + 1] end}) return t[1]",
            "local t = setmetatable({}, {}) getmetatable(t).__add = function(a, b) return a + b end return t + t",
            "local function f(t) table.sort({2, 1}, f) end f()",
            "local function f() return (('a'):gsub('a', f)) end f()",
            "local t = setmetatable({}, {}) getmetatable(t).__tostring = tostring return tostring(t)",
            "local function f() return loadstring('return ...')(f()) end return f()",
        ],
    );
}

#[test]
fn deeply_nested_code_does_not_overflow_the_stack() {
    let nested = |open: &str, middle: &str, close: &str| {
        format!("return {}{middle}{}", open.repeat(100_000), close.repeat(100_000))
    };
    let levels = "chunk has too many syntax levels";
    for script in [
        nested("(", "1", ")"),
        nested("{", "", "}"),
        nested("function() return ", "1", " end"),
        nested("- ", "1", ""),
        nested("not ", "1", ""),
        nested("1 ..", "1", ""),
        nested("2 ^", "1", ""),
        nested("f(", "1", ")"),
        nested("a[", "1", "]"),
        nested("#", "a", ""),
    ] {
        assert!(run(&script).contains(levels), "{}: {}", &script[..20], run(&script));
    }
    assert!(run(&"do ".repeat(100_000)).contains(levels));
    assert!(run(&"if x then ".repeat(100_000)).contains(levels));
    assert!(run(&"while x do ".repeat(100_000)).contains(levels));
    // A long expression does not count as deeply nested.
    assert_eq!(run(&format!("return 1{}", " + 1".repeat(100_000))), "100001");
    assert_eq!(run(&format!("local t = {{}} t.t = t return #t{}", ".t".repeat(100_000))), "0");
    assert_eq!(run(&format!("local x = 1 {} return x", "x = x + 1 ".repeat(100_000))), "100001");
}

#[test]
fn deeply_nested_values_do_not_overflow_the_stack() {
    let depth = "local t = {} for i = 1, 1e5 do t = {t} end ";
    assert_eq!(run(&format!("{depth} return type(t)")), "table");
    assert!(run(&format!("{depth} return cjson.encode(t)")).contains("excessive nesting"));
    assert_eq!(
        run(&format!("cjson.encode_max_depth(1e9) {depth} return #cjson.encode(t)")),
        "200002"
    );
    assert!(run("return cjson.decode(('['):rep(1e5))").contains("too many nested"));
    assert!(
        run("cjson.decode_max_depth(1e9) return cjson.decode(('['):rep(1e5))")
            .contains("found T_END")
    );
    assert_eq!(run("return type(cmsgpack.unpack(('\\145'):rep(1e5) .. '\\1'))"), "table");
    assert!(run("return ('a'):match(('('):rep(1e5))").contains("too many captures"));
    assert!(run("return (('a'):rep(1e5)):match(('a?'):rep(1e5))").contains("too complex"));
}

#[test]
fn unreachable_values_are_collected() {
    let run = |script: &str| run_within(Limits { steps: 100_000_000, ..LIMITS }, script);
    // Allocates ten times the memory limit in total, but little at a time.
    assert_eq!(
        run("local n = 0 for i = 1, 3e5 do local t = {('x'):rep(1000)} n = n + #t[1] end return n"),
        "300000000"
    );
    assert_eq!(run("local s for i = 1, 1e6 do s = 'k' .. i end return s"), "k1000000");
    let kept = "local kept = {} for i = 1, 2e5 do kept[i % 100] = {i, tostring(i), function() return i end} end \
                local s = 0 for i = 0, 99 do s = s + kept[i][1] + kept[i][2] + kept[i][3]() end return s";
    assert_eq!(run(kept), "59985150");
    let sorted = "local t = {} for i = 1, 300 do t[i] = {v = (i * 71) % 301} end \
                  table.sort(t, function(a, b) local s = ('x'):rep(2000) return a.v < b.v end) \
                  local s = {} for i = 1, 300 do s[i] = t[i].v end return table.concat(s, ',', 1, 5)";
    assert_eq!(run(sorted), "1,2,3,4,5");
}

#[test]
fn random_tokens_compile_or_are_refused() {
    for seed in 0..random_scripts::count() * 20 {
        let soup = random_scripts::random_tokens(seed);
        if let Ok(program) = compile("soup", soup.as_bytes()) {
            let limits = Limits { steps: 10_000, memory_bytes: 1 << 20, depth: 100 };
            // Any result is fine, as long as the script ends.
            drop(Lua::new(&program, limits).run(&mut NoHost));
        }
    }
}

#[test]
fn random_scripts_are_deterministic() {
    for seed in 0..random_scripts::count() {
        let script = random_scripts::script(seed);
        let limits = Limits { steps: 200_000, memory_bytes: 4 << 20, depth: 200 };
        let first = run_within(limits, &script);
        let second = run_within(limits, &script);
        assert_eq!(first, second, "seed {seed}: {script}");
    }
}
