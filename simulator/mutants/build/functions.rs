//! [`MutatedFile`]: a source file whose functions have a body for each mutant. The sources are formatted by rustfmt, so
//! lines are enough to find functions: one ends at the first closing brace that is indented like its beginning.

use std::{collections::BTreeMap, ops::Range};

/// A source file with all its mutants.
#[derive(Debug)]
pub(crate) struct MutatedFile<'a> {
    lines: Vec<&'a str>,
    functions: Vec<Function>,
    /// The mutated bodies by the number of their function, each with the name of its mutant.
    mutated: BTreeMap<usize, Vec<(&'static str, String)>>,
}

/// The lines of a function.
#[derive(Debug)]
struct Function {
    /// The first line of its signature.
    signature: usize,
    /// Its body, without the braces.
    body: Range<usize>,
}

impl<'a> MutatedFile<'a> {
    /// A file without mutants.
    pub(crate) fn new(text: &'a str) -> Self {
        let lines: Vec<&str> = text.lines().collect();
        let functions = find_functions(&lines);
        Self { lines, functions, mutated: BTreeMap::new() }
    }

    /// Adds a mutant, given the file with its bug.
    ///
    /// # Errors
    /// If the mutant changes anything other than function bodies.
    pub(crate) fn add(&mut self, name: &'static str, text: &str) -> Result<(), String> {
        let mutant = MutatedFile::new(text);
        if self.lines_outside() != mutant.lines_outside() {
            return Err(format!("{name} changes more than the bodies of functions"));
        }
        for (number, (original, mutated)) in
            self.functions.iter().zip(&mutant.functions).enumerate()
        {
            let body = &mutant.lines[mutated.body.clone()];
            if self.lines[original.body.clone()] != *body {
                self.mutated.entry(number).or_default().push((name, body.join("\n")));
            }
        }
        Ok(())
    }

    /// The lines outside function bodies, with an empty line in place of each body.
    fn lines_outside(&self) -> Vec<&str> {
        let mut outside = Vec::new();
        let mut next = 0;
        for Function { body, .. } in &self.functions {
            outside.extend(&self.lines[next..body.start]);
            outside.push("");
            next = body.end;
        }
        outside.extend(&self.lines[next..]);
        outside
    }

    /// The file with all bodies.
    pub(crate) fn text(&self) -> String {
        let mut text = String::new();
        let mut next = 0;
        for (number, mutated) in &self.mutated {
            let Function { signature, body } = &self.functions[*number];
            let mut head = self.lines[next..body.start].to_vec();
            // A `const fn` cannot check which mutant is active, so it becomes a plain function.
            let first_line = head[signature - next].replace("const fn", "fn");
            head[signature - next] = &first_line;
            text += &head.join("\n");
            for (name, body) in mutated {
                text += &format!("\nif crate::is_active({name:?}) {{\n{body}\n}} else");
            }
            text += &format!(" {{\n{}\n}}\n", self.lines[body.clone()].join("\n"));
            next = body.end;
        }
        text + &self.lines[next..].join("\n") + "\n"
    }
}

/// Finds all functions that have a body. Functions inside others are part of their bodies.
fn find_functions(lines: &[&str]) -> Vec<Function> {
    let mut functions = Vec::new();
    let mut at = 0;
    while at < lines.len() {
        let line = lines[at];
        at += 1;
        let Some(indentation) = function_indentation(line) else { continue };
        let is_own = |line: &&str| line.len() - line.trim_start().len() == indentation;
        // The signature ends at its own indentation, with the brace of the body or the semicolon of a trait.
        let ends_signature = |line: &&str| is_own(line) && line.ends_with(['{', '}', ';']);
        let Some(signature) = lines[at - 1..].iter().position(ends_signature) else {
            continue;
        };
        let start = at + signature;
        if !lines[start - 1].ends_with('{') {
            continue;
        }
        let is_end = |line: &&str| is_own(line) && line.trim_start() == "}";
        if let Some(len) = lines[start..].iter().position(is_end) {
            functions.push(Function { signature: at - 1, body: start..start + len });
            at = start + len + 1;
        }
    }
    functions
}

/// The indentation of a line with which a function begins.
fn function_indentation(line: &str) -> Option<usize> {
    let text = line.trim_start();
    let mut words = text.split(' ').skip_while(|word| word.starts_with("pub") || *word == "const");
    (words.next() == Some("fn")).then(|| line.len() - text.len())
}
