//! Generates random scripts from a seed.

/// The number of seeds, which the environment variable `LUA_SEEDS` can increase.
pub(crate) fn count() -> u64 {
    std::env::var("LUA_SEEDS").map_or(400, |seeds| seeds.parse().unwrap())
}

/// A random number generator.
struct Random(u64);

impl Random {
    fn below(&mut self, end: usize) -> usize {
        self.0 = self.0.wrapping_add(0x9e37_79b9_7f4a_7c15);
        let mixed = (self.0 ^ self.0 >> 30).wrapping_mul(0xbf58_476d_1ce4_e5b9);
        let mixed = (mixed ^ mixed >> 27).wrapping_mul(0x94d0_49bb_1331_11eb);
        ((mixed ^ mixed >> 31) % end as u64) as usize
    }

    fn pick<'a>(&mut self, from: &[&'a str]) -> &'a str {
        from[self.below(from.len())]
    }
}

const ATOMS: &[&str] = &[
    "nil",
    "true",
    "false",
    "0",
    "1",
    "-1",
    "2",
    "3.5",
    "1e308",
    "0/0",
    "2^53",
    "''",
    "'a'",
    "'10'",
    "'%d+'",
    "'(.)'",
    "a",
    "b",
    "c",
    "d",
    "t",
    "{}",
    "{1, 2, 3}",
    "{x = 1, 2}",
    "...",
    "a",
    "b",
    "t",
    "cjson.null",
    "#t",
    "t.x",
    "t[1]",
    "t[a]",
    "KEYS",
];
const OPERATORS: &[&str] =
    &["+", "-", "*", "/", "%", "^", "..", "==", "~=", "<", "<=", ">", ">=", "and", "or"];
const FUNCTIONS: &[&str] = &[
    "tostring",
    "tonumber",
    "type",
    "pcall",
    "select",
    "unpack",
    "next",
    "rawget",
    "rawset",
    "rawequal",
    "setmetatable",
    "getmetatable",
    "ipairs",
    "pairs",
    "error",
    "assert",
    "loadstring",
    "string.rep",
    "string.sub",
    "string.find",
    "string.match",
    "string.gsub",
    "string.gmatch",
    "string.format",
    "string.byte",
    "string.char",
    "string.reverse",
    "table.concat",
    "table.insert",
    "table.remove",
    "table.sort",
    "table.maxn",
    "table.foreach",
    "math.floor",
    "math.max",
    "math.random",
    "math.fmod",
    "math.modf",
    "bit.band",
    "bit.lshift",
    "bit.tohex",
    "cjson.encode",
    "cjson.decode",
    "cmsgpack.pack",
    "cmsgpack.unpack",
    "cmsgpack.unpack_limit",
    "struct.pack",
    "struct.unpack",
    "struct.size",
    "host",
    "f",
    "xpcall",
    "cjson.encode_sparse_array",
    "cjson.new",
];

fn expression(random: &mut Random, depth: usize) -> String {
    let inner = |random: &mut Random| expression(random, depth + 1);
    match if depth > 4 { 0 } else { random.below(12) } {
        0..=3 => random.pick(ATOMS).into(),
        4 | 5 => format!("({} {} {})", inner(random), random.pick(OPERATORS), inner(random)),
        6 => format!("({}{})", random.pick(&["-", "not ", "#"]), inner(random)),
        7 => format!("{{{}, x = {}, {}}}", inner(random), inner(random), inner(random)),
        8 => format!(
            "(function(a, ...) {} return {}, ... end)",
            statement(random, depth + 1),
            inner(random)
        ),
        9 => format!("({})[{}]", inner(random), inner(random)),
        _ => {
            let arguments: Vec<_> = (0..random.below(4)).map(|_| inner(random)).collect();
            format!("{}({})", random.pick(FUNCTIONS), arguments.join(", "))
        }
    }
}

fn statement(random: &mut Random, depth: usize) -> String {
    let value = |random: &mut Random| expression(random, depth + 1);
    let inner =
        |random: &mut Random| if depth > 3 { String::new() } else { statement(random, depth + 1) };
    let variable = random.pick(&["a", "b", "c", "d", "t.x", "t[1]", "t[a]", "t[#t + 1]"]);
    match random.below(12) {
        0..=2 => format!("{variable} = {};", value(random)),
        3 => format!("a, {variable}, b = {}, {};", value(random), value(random)),
        4 => format!("local c, d = {};", value(random)),
        5 => format!("if {} then {} else {} end", value(random), inner(random), inner(random)),
        6 => format!("for i = 1, {} do {} end", random.below(20), inner(random)),
        7 => format!("for k, v in pairs(t) do {} t[k] = {} end", inner(random), value(random)),
        8 => format!("pcall(function() {} end)", inner(random)),
        9 => format!("repeat {} local z = {} until z or true", inner(random), value(random)),
        10 => format!(
            "do local a = {} {} f = function(...) return a, b, ... end end",
            value(random),
            inner(random)
        ),
        _ => format!("a = pcall({}, {});", random.pick(FUNCTIONS), value(random)),
    }
}

/// Generates a script. Each statement runs in a `pcall`, so it may fail without ending the script.
pub(crate) fn script(seed: u64) -> String {
    let mut random = Random(seed);
    let mut script = String::from(
        "local KEYS, a, b, c, d, t = {}, 1, 'x', {}, nil, {1, 2, 3, x = 4} local f = type\n",
    );
    for _ in 0..4 + random.below(8) {
        script += &format!("pcall(function(...) {} end, 1, t)\n", statement(&mut random, 0));
    }
    script
        + "return tostring(a) .. tostring(b) .. tostring(c) .. tostring(d) .. select(2, pcall(cjson.encode, t))"
}

const TOKENS: &[&str] = &[
    "and",
    "break",
    "do",
    "else",
    "elseif",
    "end",
    "end",
    "end",
    "false",
    "for",
    "function",
    "if",
    "in",
    "local",
    "nil",
    "not",
    "or",
    "repeat",
    "return",
    "then",
    "true",
    "until",
    "while",
    "+",
    "-",
    "*",
    "/",
    "%",
    "^",
    "#",
    "==",
    "~=",
    "<=",
    "<",
    "=",
    "=",
    "=",
    "(",
    ")",
    "(",
    ")",
    "{",
    "}",
    "[",
    "]",
    ";",
    ":",
    ",",
    ",",
    ".",
    "..",
    "...",
    "a",
    "b",
    "c",
    "a",
    "b",
    "1",
    "2.5",
    "'s'",
    "[[l]]",
    "0x1",
    "f()",
    "a.b",
    "a[1]",
    "{1, ...}",
    "a, b",
    "function() return a end",
    "for i = 1, 2 do",
    "while a do",
    "if a then",
    "local a =",
    "local function f(a, ...)",
    "return",
    "a =",
    "a, b =",
    "f{a}",
    "a:b()",
    "until a",
];

/// Generates a random sequence of tokens, some of which compile.
pub(crate) fn random_tokens(seed: u64) -> String {
    let mut random = Random(seed);
    let tokens: Vec<_> = (0..2 + random.below(14)).map(|_| random.pick(TOKENS)).collect();
    tokens.join(" ")
}
