//! The marks in a solution, from which its starter is derived.
//!
//! Such a file is a working program: the solution of the last lab that it serves. Comments mark what each lab adds.
//! TypeScript and Go have `//` in place of `#`.
//!
//! ```text
//!   # <pay-once>                 the lab that adds the following code; regions may be nested
//!   #en: Remember the payment.   what its starter says to do here, in English
//!   #fr: Retenez le paiement.    and in French
//!   #: charge(amount)            a line that stands here until the lab is solved
//!   charge_once(payment)         a line of the solution
//!   # </pay-once>
//!
//!   # <from shards>              code that this lab adds too, but that its starter already has
//!   # </from shards>
//!
//!   # <short quorums>            what is left to do in the short starter, which has all other code of the file
//!   # </short quorums>
//!
//!   # <optional raft-snapshots>  like the first mark, but the short starters of earlier labs lack this code too
//!   # </optional raft-snapshots>
//! ```

use node_tester::language::Language;

/// The prefix of a mark that applies only to a lab's short starter.
pub(crate) const SHORT: &str = "short ";
/// The prefix of a mark whose code is left out of the programs of all earlier labs.
pub(crate) const OPTIONAL: &str = "optional ";

/// The learner's progress in the lab that a marked region belongs to.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Region {
    Solved,
    Current,
    Later,
}

/// The kind of a line in a solution.
enum Line<'a> {
    /// The text between the angle brackets.
    Open(&'a str),
    Close(&'a str),
    /// The tag of a language, and the text.
    Task(&'a str, &'a str),
    Placeholder(&'a str),
    Code,
}

impl<'a> Line<'a> {
    fn parse(line: &'a str, comment: &str) -> Self {
        let Some(mark) = line.trim().strip_prefix(comment) else { return Self::Code };
        if let Some(code) = mark.strip_prefix(':') {
            return Self::Placeholder(code.strip_prefix(' ').unwrap_or(code));
        }
        // gofmt adds this space above a declaration.
        if let Some(code) = mark.strip_prefix(" : ") {
            return Self::Placeholder(code);
        }
        let mark = mark.trim_start();
        if let Some(name) = mark.strip_prefix('<').and_then(|rest| rest.strip_suffix('>')) {
            return name.strip_prefix('/').map_or(Self::Open(name), Self::Close);
        }
        match mark.split_once(':') {
            Some((tag @ ("en" | "fr"), task)) => Self::Task(tag, task.trim_start()),
            _ => Self::Code,
        }
    }
}

/// True if the line is a mark of any kind.
pub(crate) fn is_mark(line: &str, comment: &str) -> bool {
    !matches!(Line::parse(line, comment), Line::Code)
}

/// Checks that the marks are paired, and that `check_lab` accepts the labs that they name.
///
/// # Errors
/// The number of a line, and what is wrong with it.
pub(crate) fn check(
    source: &str,
    comment: &str,
    check_lab: impl Fn(&str) -> Result<(), String>,
) -> Result<(), (usize, String)> {
    let mut open = Vec::new();
    for (number, line) in (1..).zip(source.lines()) {
        match Line::parse(line, comment) {
            Line::Open(name) => {
                let lab =
                    ["from ", SHORT, OPTIONAL].iter().find_map(|prefix| name.strip_prefix(prefix));
                check_lab(lab.unwrap_or(name)).map_err(|message| (number, message))?;
                open.push((number, name));
            }
            Line::Close(name) => match open.pop() {
                Some((_, last)) if last == name => {}
                Some((first, last)) => {
                    return Err((
                        number,
                        format!("Write </{last}> here, to end the region of line {first}."),
                    ));
                }
                None => return Err((number, format!("No <{name}> comes before this mark."))),
            },
            Line::Task(..) | Line::Placeholder(_) if open.is_empty() => {
                let message = "This line is outside every marked region, so no starter would show it. Move it \
                               between the marks <LAB> and </LAB>.";
                return Err((number, message.to_owned()));
            }
            _ => {}
        }
    }
    open.pop().map_or(Ok(()), |(number, name)| {
        Err((number, format!("This region does not end. Add `{comment} </{name}>` below it.")))
    })
}

/// The program of a learner for whom each lab has this `state`. Each line comes with its index in the source,
/// whose marks have passed [`check`].
pub(crate) fn render(
    source: &str,
    comment: &str,
    language: Language,
    state: impl Fn(&str) -> Region,
) -> Vec<(usize, String)> {
    let lines = || source.lines().map(|line| (line, Line::parse(line, comment)));
    // A teacher may write in one language only.
    let is_translated =
        lines().any(|(_, kind)| matches!(kind, Line::Task(tag, _) if tag == language.tag()));
    let language = if is_translated { language } else { language.other() };
    let mut open: Vec<Region> = Vec::new();
    let mut text = Vec::new();
    let mut is_in_task = false;
    for (index, (line, kind)) in lines().enumerate() {
        let indent = &line[..line.len() - line.trim_start().len()];
        let (innermost, outer) = open.split_last().unwrap_or((&Region::Solved, &[]));
        let innermost = *innermost;
        let is_shown = outer.iter().all(|region| *region == Region::Solved);
        let shown = match kind {
            Line::Open(name) => {
                let region = match name.strip_prefix("from ") {
                    // The starter of a lab already contains the code in that lab's `<from LAB>` regions.
                    Some(lab) => match state(lab) {
                        Region::Current | Region::Solved => Region::Solved,
                        Region::Later => Region::Later,
                    },
                    None => state(name),
                };
                open.push(region);
                is_in_task = false;
                None
            }
            Line::Close(_) => {
                open.pop();
                is_in_task = false;
                None
            }
            Line::Task(tag, task) if innermost == Region::Current && tag == language.tag() => {
                let label = if is_in_task { "" } else { " TODO:" };
                is_in_task = true;
                Some(format!("{indent}{comment}{label} {task}"))
            }
            Line::Placeholder(code) if innermost != Region::Solved => {
                Some(format!("{indent}{code}"))
            }
            Line::Code if innermost == Region::Solved => Some(line.to_owned()),
            Line::Task(..) | Line::Placeholder(_) | Line::Code => None,
        };
        if let Some(line) = shown
            && is_shown
        {
            text.push((index, line.trim_end().to_owned()));
        }
    }
    text
}

#[cfg(test)]
mod tests {
    use node_tester::language::Language;

    use super::Region;

    fn render(
        source: &str,
        comment: &str,
        language: Language,
        state: impl Fn(&str) -> Region,
    ) -> String {
        let lines = super::render(source, comment, language, state);
        lines.into_iter().map(|(_, line)| line + "\n").collect()
    }

    const SOURCE: &str = "\
def vote():
    # <one>
    #en: Decide,
    #en: and reply.
    #fr: Décidez.
    #: pass
    # Once in a term.
    # <two>
    #en: Flush.
    #: reply()
    flush(reply)
    # </two>
    # </one>
";

    fn text(one: Region, two: Region, language: Language) -> String {
        render(SOURCE, "#", language, |name| if name == "one" { one } else { two })
    }

    #[test]
    fn a_starter_contains_its_task_and_the_solutions_of_earlier_labs() {
        let first = text(Region::Current, Region::Later, Language::English);
        assert_eq!(first, "def vote():\n    # TODO: Decide,\n    # and reply.\n    pass\n");
        let french = text(Region::Current, Region::Later, Language::French);
        assert_eq!(french, "def vote():\n    # TODO: Décidez.\n    pass\n");
        let second = text(Region::Solved, Region::Current, Language::English);
        assert_eq!(second, "def vote():\n    # Once in a term.\n    # TODO: Flush.\n    reply()\n");
    }

    #[test]
    fn a_solution_contains_no_code_of_later_labs() {
        let first = text(Region::Solved, Region::Later, Language::English);
        assert_eq!(first, "def vote():\n    # Once in a term.\n    reply()\n");
        let second = text(Region::Solved, Region::Solved, Language::English);
        assert_eq!(second, "def vote():\n    # Once in a term.\n    flush(reply)\n");
    }

    #[test]
    fn code_marked_as_from_a_lab_appears_in_that_labs_starter_but_in_no_earlier_program() {
        let source = "# <from two>\n#: here()\nforward()\n# </from two>\n";
        let text = |two| render(source, "#", Language::English, |_| two);
        assert_eq!([Region::Later, Region::Current].map(text), ["here()\n", "forward()\n"]);
    }

    #[test]
    fn a_task_written_in_one_language_is_used_for_both_languages() {
        let source = "#<one> \n# fr:Votez.\nvote()\n#</one>\n";
        assert_eq!(render(source, "#", Language::English, |_| Region::Current), "# TODO: Votez.\n");
    }
}
