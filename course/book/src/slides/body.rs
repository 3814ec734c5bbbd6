//! The body of a slide, with what it takes from its prose. `course/book/README.md` lists these inserts.

use super::Slide;
use crate::{markdown::insert_of, windows};

impl Slide {
    /// The body with its tables, lists and commands. `render` replaces each other insert, given its kind and arguments.
    ///
    /// # Errors
    /// Names the first insert that does not occur in the slide's prose.
    pub(super) fn fill(
        &self,
        render: impl Fn(&str, &str) -> Result<String, String>,
    ) -> Result<String, String> {
        let fill_line = |line: &str| {
            let filled = match insert_of(line) {
                None => Some(line.to_owned()),
                // The deck places an illustration outside the text, and the lesson plan has no room for it.
                Some(("illustration", _)) => Some(String::new()),
                Some(("table", _)) => self.first_block(&["|"]),
                Some(("list", _)) => self.first_block(&["- ", "1. "]),
                Some(("commands", positions)) => select(commands(&self.notes), positions)
                    .map(|commands| format!("```console\n$ {}\n```", commands.join("\n$ "))),
                Some((kind, name)) if kind == "code" || self.notes.contains(line) => {
                    Some(render(kind, name)?)
                }
                Some(_) => None,
            };
            filled.map(|text| text + "\n").ok_or_else(|| {
                format!("the slide \"{}\" shows {line}, which is missing from the prose below the slide", self.title)
            })
        };
        self.body.lines().map(fill_line).collect()
    }

    fn first_block(&self, starts: &[&str]) -> Option<String> {
        let mut blocks = self.notes.split("\n\n").map(str::trim);
        blocks.find(|block| starts.iter().any(|start| block.starts_with(start))).map(str::to_owned)
    }
}

/// The commands in all blocks of a text.
pub(super) fn commands(markdown: &str) -> Vec<String> {
    let blocks =
        markdown.split("\n```").skip(1).step_by(2).filter_map(|block| block.split_once('\n'));
    blocks
        .flat_map(|(kind, text)| windows::commands(kind, &text.lines().collect::<Vec<_>>()))
        .collect()
}

/// The items at these positions, from 1, or all if no position is given.
fn select(items: Vec<String>, positions: &str) -> Option<Vec<String>> {
    if positions.is_empty() {
        return (!items.is_empty()).then_some(items);
    }
    let item = |position: &str| items.get(position.parse::<usize>().ok()?.checked_sub(1)?).cloned();
    positions.split(' ').map(item).collect()
}

#[cfg(test)]
mod tests {
    use super::Slide;

    #[test]
    fn a_slide_can_insert_only_elements_from_its_own_prose() {
        let notes = "\n{{#figure a}}\n\n- b\n- c\n\n```console\n$ d\noutput\n$ e\n```\n";
        let fill = |body: &str| {
            Slide { body: body.into(), notes: notes.into(), ..Slide::default() }
                .fill(|_, name| Ok(name.to_owned()))
        };
        let filled = fill("{{#figure a}}\n{{#list}}\n{{#commands 2}}").unwrap();
        assert_eq!(filled, "a\n- b\n- c\n```console\n$ e\n```\n");
        for body in ["{{#figure b}}", "{{#table}}", "{{#commands 3}}"] {
            assert!(fill(body).is_err(), "{body}");
        }
    }
}
