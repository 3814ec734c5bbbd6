//! [`MainFile`]: the functions of a program in Python, TypeScript or Go, as far as its text shows them.
//!
//! Nothing is parsed: a function reaches from its header to the end of the indentation below it. What this misses only
//! costs a story one of its leads.

use std::{collections::BTreeSet, ops::RangeInclusive};

/// Methods of the languages' own objects, whose names learners also give to theirs.
const BUILT_IN_METHODS: [&str; 14] = [
    "add", "append", "clear", "count", "delete", "find", "get", "has", "join", "log", "pop",
    "push", "set", "update",
];

/// The calls that load the records from the disk. `json.load(` is not one of them.
const DISK_LOADS: [&str; 2] = ["disk.load(", "disk.Load("];

/// The main file of a learner's program.
pub struct MainFile<'a> {
    pub(super) name: &'a str,
    pub(super) source: &'a str,
    lines: Vec<&'a str>,
    functions: Vec<Function<'a>>,
}

/// A function, a method or a handler, including the callbacks in it.
#[derive(Debug, PartialEq, Eq)]
pub(super) struct Function<'a> {
    /// `None` for a handler that is written inside its registration.
    pub(super) name: Option<&'a str>,
    pub(super) lines: RangeInclusive<usize>,
    /// False if all its lines come from the starter.
    pub(super) is_own: bool,
}

impl<'a> MainFile<'a> {
    /// `own_lines` are the numbers of the lines that the learner has written.
    #[must_use]
    pub fn new(name: &'a str, source: &'a str, own_lines: &BTreeSet<usize>) -> Self {
        let lines: Vec<&str> = source.lines().collect();
        let mut functions = Vec::new();
        let mut index = 0;
        while let Some(line) = lines.get(index) {
            let name = declared_name(line);
            if name.is_none() && (!registers_handler(line) || line.trim_start().starts_with('@')) {
                index += 1;
                continue;
            }
            let end = block_end(&lines, index);
            // A function such as `main` may contain all handlers, each of which counts for itself.
            if lines[index + 1..end].iter().any(|line| registers_handler(line)) {
                index += 1;
                continue;
            }
            let numbers = index + 1..=end;
            let is_own = own_lines.range(numbers.clone()).next().is_some();
            functions.push(Function { name, lines: numbers, is_own });
            index = end;
        }
        Self { name, source, lines, functions }
    }

    /// The text of the line with this number.
    pub(super) fn line(&self, number: usize) -> &'a str {
        self.lines.get(number.wrapping_sub(1)).copied().unwrap_or_default()
    }

    pub(super) fn function_at(&self, number: usize) -> Option<&Function<'a>> {
        self.functions.iter().find(|function| function.lines.contains(&number))
    }

    /// The line at which the code for this type of message begins.
    pub(super) fn handler_of(&self, kind: &str) -> Option<usize> {
        let literals = [format!("\"{kind}\""), format!("'{kind}'")];
        let mentions = self.code_lines().filter_map(|(number, line)| {
            let (before, after) = literals.iter().find_map(|literal| line.split_once(literal))?;
            Some((number, before.trim(), after))
        });
        let handlers = mentions.filter_map(|(number, before, after)| {
            let is_registration = before.ends_with(".on(") || before.ends_with(".On(");
            let is_entry = after.starts_with(':');
            // `node.on("vote", onVote)` and `"vote": self.on_vote` name a function that is elsewhere.
            let argument = after.split(['"', '\'', '{', '=']).next().unwrap_or_default();
            let named = self.named_in(argument).next().filter(|_| is_registration || is_entry);
            match named {
                Some(function) => Some(*function.lines.start()),
                None if is_registration && before.starts_with('@') => {
                    let mut starts = self.functions.iter().map(|function| *function.lines.start());
                    starts.find(|start| *start > number)
                }
                None => (is_registration || before == "case").then_some(number),
            }
        });
        // A later registration replaces an earlier one.
        handlers.last().map(|number| self.delegate_of(number).unwrap_or(number))
    }

    /// The header of the function that a handler calls, if the handler consists of that one line.
    fn delegate_of(&self, header: usize) -> Option<usize> {
        let body = &self.lines[header..block_end(&self.lines, header - 1)];
        let mut statements = body.iter().map(|line| line.trim()).filter(|line| !line.is_empty());
        let statement = match statements.next() {
            Some(first) if statements.all(|line| ["break;", "return;"].contains(&line)) => first,
            Some(_) => return None,
            None => self.line(header).split_once("=>")?.1,
        };
        Some(*self.named_in(statement).next()?.lines.start())
    }

    /// The function that gets the records from the disk after a restart.
    pub(super) fn recovery(&self) -> Option<&Function<'a>> {
        self.code_lines().find_map(|(number, line)| {
            let (_, argument) = DISK_LOADS.iter().find_map(|call| line.split_once(call))?;
            self.named_in(argument).next().or_else(|| self.function_at(number))
        })
    }

    /// The other functions whose names occur in the code of a function.
    pub(super) fn used_by(&self, user: &Function<'a>) -> Vec<&Function<'a>> {
        let code = self.code_lines().filter(|(number, _)| user.lines.contains(number));
        let may_be_built_in = |path: &&str| {
            path.split_once('.').is_some_and(|(receiver, name)| {
                !["self", "this"].contains(&receiver) && BUILT_IN_METHODS.contains(&name)
            })
        };
        let paths = code.flat_map(|(_, line)| paths_in(line)).filter(|path| !may_be_built_in(path));
        paths.filter_map(|path| self.named(path)).filter(|used| *used != user).collect()
    }

    /// The functions whose names occur in some code.
    fn named_in(&self, code: &'a str) -> impl Iterator<Item = &Function<'a>> {
        paths_in(code).filter_map(|path| self.named(path))
    }

    /// The function that `name` stands for, or the method that `receiver.name` stands for.
    fn named(&self, path: &str) -> Option<&Function<'a>> {
        let (name, is_method) = match path.split_once('.') {
            Some(("node" | "disk", _)) => return None,
            Some((_, name)) => (name, true),
            None => (path, false),
        };
        self.functions.iter().find(|function| {
            let header = self.line(*function.lines.start());
            let may_be_method = header.starts_with([' ', '\t']) || header.starts_with("func (");
            function.name == Some(name) && (may_be_method || !is_method)
        })
    }

    fn code_lines(&self) -> impl Iterator<Item = (usize, &'a str)> {
        let lines = (1..).zip(self.lines.iter().map(|line| line.trim()));
        lines.filter(|(_, line)| !line.starts_with(['#', '/', '*']) && !line.starts_with("\"\"\""))
    }
}

/// The names in some code outside its strings, each with its dots, as in `self.log`.
fn paths_in(code: &str) -> impl Iterator<Item = &str> {
    let outside_strings = code.split(['"', '\'']).step_by(2);
    outside_strings
        .flat_map(|code| code.split(|letter| letter != '.' && !is_name_character(letter)))
}

pub(crate) fn is_name_character(letter: char) -> bool {
    letter.is_alphanumeric() || letter == '_'
}

fn registers_handler(line: &str) -> bool {
    [".on(\"", ".on('", ".On(\""].iter().any(|call| line.contains(call))
}

/// The index of the first line after the block whose header is at `start`.
fn block_end(lines: &[&str], start: usize) -> usize {
    let indentation = |line: &str| line.len() - line.trim_start().len();
    let is_inside = |line: &&&str| {
        let text = line.trim_start();
        text.is_empty()
            || text.starts_with([')', '#'])
            || indentation(line) > indentation(lines[start])
    };
    start + 1 + lines[start + 1..].iter().take_while(is_inside).count()
}

/// The name of the function that this line begins.
pub(crate) fn declared_name(line: &str) -> Option<&str> {
    let mut line = line.trim();
    // A method in Go has its receiver before its name.
    if line.starts_with("func (") {
        line = line.split_once(')')?.1;
    }
    let (head, _) = line.split_once('(')?;
    let words: Vec<&str> = head.split_whitespace().collect();
    let is_declared = words.iter().any(|word| ["def", "func", "function"].contains(word));
    let is_method = line.ends_with('{')
        && words.first().is_some_and(|word| !["if", "for", "while", "switch"].contains(word));
    let name = match words[..] {
        ["const", name, "="] | ["const", name, "=", "async"] if line.contains("=>") => name,
        _ if head.contains(['.', '=', '}', '#', '/']) => return None,
        [.., name] if is_declared || is_method => name,
        _ => return None,
    };
    let is_keyword = ["func", "function"].contains(&name);
    (!is_keyword && name.chars().all(is_name_character)).then_some(name)
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::MainFile;

    fn read(source: &str) -> MainFile<'_> {
        MainFile::new("main", source, &BTreeSet::from([2]))
    }

    #[test]
    fn a_handler_is_found_however_it_is_registered() {
        for (source, line) in [
            ("@node.on(\"vote\")\ndef count(message):\n  pass", 2),
            ("x = 1\ndef count(message):\n  pass\nnode.on('vote')(count)", 2),
            (
                "class R:\n  def ask(self): pass\n  def count(self): pass\nh = {\"ask\": r.ask, \"vote\": r.count}",
                3,
            ),
            (
                "function count() {\n}\nnode.on(\"vote\", (message) => {\n  count();\n  lead();\n});",
                3,
            ),
            ("class R {\n  count(m: Message): void {\n  }\n}\nnode.on(\"vote\", raft.count);", 2),
            (
                "function handle(m) {\n  switch (m.type) {\n    case \"vote\":\n      break;\n  }\n}",
                3,
            ),
            (
                "func (r *Raft) count(m Message) {\n}\nfunc main() {\n\tnode.On(\"vote\", r.count)\n}",
                1,
            ),
            ("function count() {\n}\nnode.on(\"vote\", (message) => count(message));", 1),
            (
                "func count() {\n}\nfunc handle() {\n\tswitch kind {\n\tcase \"vote\":\n\t\tcount()\n\t}\n}",
                1,
            ),
        ] {
            assert_eq!(read(source).handler_of("vote"), Some(line), "{source}");
        }
    }

    #[test]
    fn a_line_that_only_sends_or_mentions_a_type_is_not_its_handler() {
        let source = "def count(): pass\n# node.on(\"vote\")\nsend({\"type\": \"vote\", \"n\": count()})\n\
                      save({\"vote\": 1, \"n\": count()})";
        assert_eq!(read(source).handler_of("vote"), None);
    }

    #[test]
    fn only_a_load_from_the_disk_is_taken_for_the_recovery() {
        let file = read(
            "def settings():\n  return json.load(file)\ndef restore(records):\n  pass\nself.disk.load(restore)",
        );
        assert_eq!(file.recovery().and_then(|function| function.name), Some("restore"));
    }

    #[test]
    fn a_callback_belongs_to_its_function_but_a_handler_in_main_does_not() {
        let source = "def write():\n  def done():\n    pass\n\n  done()\n\
                      def main():\n  @node.on(\"x\")\n  def x():\n    pass";
        let file = read(source);
        let function = |number| file.function_at(number).map(|found| (found.name, found.is_own));
        assert_eq!(function(3), Some((Some("write"), true)));
        assert_eq!(function(5), Some((Some("write"), true)));
        assert_eq!(function(9), Some((Some("x"), false)));
    }

    #[test]
    fn a_method_of_the_library_or_the_language_is_no_use_of_a_function_with_the_same_name() {
        let file = read(
            "def write(): pass\nclass A:\n  def send(self): pass\n  def add(self): pass\n  def save(self): pass\n  \
             def put(self):\n    node.send('add')\n    sys.stdout.write(out.write(seen.add(1)))\n    self.save()",
        );
        let used = file.used_by(file.function_at(6).unwrap());
        assert_eq!(used.iter().map(|function| function.name).collect::<Vec<_>>(), [Some("save")]);
    }
}
