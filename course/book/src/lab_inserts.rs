//! The inserts of a lab's page: how to begin, and our solution.

use labs::{CodeLanguage, Lab, SolutionLine, Version};
use node_tester::translate;
use notation::html::escape;

use crate::{CourseSession, Language, Translated, code::tabs, starter_lines::indent};

/// The editor, and the commands for a terminal.
pub(crate) fn start(lab: &Lab, version: Version, language: Language, up: &str) -> String {
    let name = &lab.name;
    let editor = editor(lab, version, language, up);
    let introduction = language.choose([
        "Or begin in a terminal, with an editor of your own. In a clone of archipel, work in the folder `my-labs`, as \
         this page does:",
        "Ou commencez dans un terminal, avec l'éditeur de votre choix. Dans un clone d'archipel, travaillez dans le \
         dossier `my-labs`, comme le fait cette page :",
    ]);
    let short = if version == Version::ShortStarter { " --short" } else { "" };
    let commands = tabs(CodeLanguage::IN_BOOK.map(CodeLanguage::name).map(|code_language| {
        let flag = code_language.to_lowercase();
        (
            code_language,
            format!(
                "```sh\narchipel lab new {name} --{flag}{short}\ncd {name}\narchipel lab check\n```"
            ),
        )
    }));
    let home = up.strip_prefix("../").unwrap_or(up);
    let help = translate!(
        language,
        "`archipel lab check --watch` checks again after every save, and `archipel lab hint` gives a hint. If \
         something does not work, see [Troubleshooting]({home}troubleshooting.md).",
        "`archipel lab check --watch` revérifie à chaque enregistrement, et `archipel lab hint` donne un indice. Si \
         quelque chose ne fonctionne pas, voyez la page [Dépannage]({home}troubleshooting.md)."
    );
    format!("{editor}{introduction}\n\n{commands}\n\n{help}")
}

/// The starters and the hints. `editor/lab.js` adds the rest.
fn editor(lab: &Lab, version: Version, language: Language, up: &str) -> String {
    let [title, no_server, hint] = [
        ["Solve it in this page", "Résolvez-le dans cette page"],
        [
            "The editor needs a web server. Run <code>archipel learn</code> to start one.",
            "L'éditeur a besoin d'un serveur web. Lancez <code>archipel learn</code> pour en démarrer un.",
        ],
        ["Hint", "Indice"],
    ]
    .map(|text| language.choose(text));
    let folded = |(number, text): (usize, &Translated)| {
        let text = crate::markdown::render_inline(text.get(language));
        format!("<details class=\"hint\"><summary>{hint} {number}</summary><p>{text}</p></details>")
    };
    let hints = if version == Version::ShortStarter { &lab.short_hints } else { &lab.hints };
    let hints = (1..).zip(hints).map(folded).collect::<Vec<_>>().concat();
    let panel = |code_language: CodeLanguage| {
        // Escape the line breaks, because in Markdown an empty line would end the HTML block.
        let starter =
            escape(&lab.program(code_language, version, language)?).replace('\n', "&#10;");
        Some(format!(
            "<div data-language=\"{}\" data-starter=\"{starter}\"></div>",
            code_language.name()
        ))
    };
    let short = if version == Version::ShortStarter { " data-short" } else { "" };
    let next = CourseSession::using(lab, version).and_then(CourseSession::following);
    let next = next.map(|next| format!(" data-next-session=\"{}\"", next.page().location()));
    let next = next.unwrap_or_default();
    let next_lab = lab.number().and_then(|number| Lab::numbered(number + 1));
    let next_lab = next_lab.map_or_else(String::new, |next_lab| {
        format!(" data-next-lab=\"{}\"", next_lab.page(language).location())
    });
    let starters: String = lab.book_languages().filter_map(panel).collect();
    let name = &lab.name;
    let page = lab.page(language).location();
    let continues = lab.continues.join(" ");
    format!(
        "<section class=\"exercise lab\" data-lab=\"{name}\" data-up=\"{up}\" data-page=\"{page}\"{short}{next}\
         {next_lab} data-continues=\"{continues}\"><p class=\"title\">{title}</p>\
         <p class=\"no-server\" hidden>{no_server}</p>\
         <div class=\"bench\"><div class=\"tabs\">{starters}</div></div>{hints}</section>\n\n"
    )
}

/// The place of the button that checks the program in the page's editor against a later lab. `editor/harder-check.js`
/// adds it.
pub(crate) fn harder_check(name: &str) -> Result<String, String> {
    let Lab { name, .. } = Lab::named(name).ok_or("there is no such lab")?;
    Ok(format!("<p class=\"harder-check\" data-against=\"{name}\"></p>"))
}

/// Our solution of a starter in both programming languages, folded. If most of it is ready-made, the learner's lines
/// come first.
pub(crate) fn solution(lab: &Lab, starter: Version, language: Language) -> String {
    let [title, own, all] = [
        ["Our solution", "Notre solution"],
        [
            "The lines that you write, under the headers of their blocks:",
            "Les lignes que vous écrivez, sous l'en-tête de leur bloc\u{a0}:",
        ],
        ["The whole program", "Le programme entier"],
    ]
    .map(|text| language.choose(text));
    let panels = CodeLanguage::IN_BOOK.into_iter().filter_map(|code_language| {
        let name = code_language.name();
        let lines = lab.solution_lines(code_language, starter, language)?;
        let listing = |code: String| format!("```{}\n{code}```", name.to_lowercase());
        let whole = listing(lines.iter().flat_map(|line| [&line.text, "\n"]).collect());
        let gaps = filled_gaps(&lines, code_language.comment());
        if gaps.is_empty() || gaps.lines().count() > lines.len() / 2 {
            return Some((name, whole));
        }
        let gaps = listing(gaps);
        Some((
            name,
            format!(
                "{own}\n\n{gaps}\n\n<details><summary>{all}</summary>\n\n{whole}\n\n</details>"
            ),
        ))
    });
    format!(
        "<details class=\"solution\" data-solution-of=\"{}\"><summary>{title}</summary>{}</details>",
        lab.name,
        tabs(panels)
    )
}

/// The lines that the starter lacks, plus the lines that open and close the blocks around them. A comment replaces the
/// omitted lines in between.
fn filled_gaps(lines: &[SolutionLine], comment: &str) -> String {
    let mut is_shown: Vec<bool> = lines.iter().map(|line| line.fills_gap).collect();
    let mut blocks: Vec<usize> = Vec::new();
    for (index, line) in lines.iter().enumerate().filter(|(_, line)| !line.text.is_empty()) {
        let outer = blocks.partition_point(|at| indent(&lines[*at].text) < indent(&line.text));
        if line.text.trim_start().starts_with(['}', ')', ']']) {
            is_shown[index] |= blocks.get(outer).is_some_and(|at| is_shown[*at]);
        }
        blocks.truncate(outer);
        blocks.push(index);
        blocks.iter().for_each(|at| is_shown[*at] |= line.fills_gap);
    }
    let shown: Vec<usize> =
        (0..lines.len()).filter(|at| is_shown[*at] && !lines[*at].text.is_empty()).collect();
    let mut text = String::new();
    for (position, at) in shown.iter().enumerate() {
        text.extend([&lines[*at].text, "\n"]);
        let between = shown.get(position + 1).map_or(&[][..], |next| &lines[at + 1..*next]);
        if let Some(first) = between.iter().find(|line| !line.text.is_empty()) {
            text.extend([&first.text[..indent(&first.text)], comment, " …\n"]);
        }
        if between.iter().any(|line| line.text.is_empty()) {
            text.push('\n');
        }
    }
    text
}
