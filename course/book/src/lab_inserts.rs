//! The inserts of a lab's page: how to begin, and our solution.

use labs::{CodeLanguage, Lab, Version};
use tester::translate;

use crate::{Language, Session, Translated, code::tabs, markdown::escape};

/// The editor, and the commands for a terminal.
pub(crate) fn start(lab: &Lab, version: Version, language: Language, up: &str) -> String {
    let (name, editor) = (&lab.name, editor(lab, version, language, up));
    let introduction = language.choose([
        "Or begin in a terminal, with an editor of your own:",
        "Ou commencez dans un terminal, avec l'éditeur de votre choix :",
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
    let help = translate!(
        language,
        "`archipel lab check --watch` checks again after every save, and `archipel lab hint` gives a hint.",
        "`archipel lab check --watch` revérifie à chaque enregistrement, et `archipel lab hint` donne un indice."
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
        format!("<details><summary>{hint} {number}</summary><p>{text}</p></details>")
    };
    let hints = if version == Version::ShortStarter { &lab.short_hints } else { &lab.hints };
    let hints = (1..).zip(hints).map(folded).collect::<Vec<_>>().concat();
    let panel = |code_language: CodeLanguage| {
        // An empty line would end the block of HTML.
        let starter =
            escape(&lab.program(code_language, version, language)?).replace('\n', "&#10;");
        Some(format!(
            "<div data-language=\"{}\" data-starter=\"{starter}\"></div>",
            code_language.name()
        ))
    };
    let short = if version == Version::ShortStarter { " data-short" } else { "" };
    let next = Session::using(lab, version).and_then(Session::following);
    let next = next.map(|next| format!(" data-next-session=\"{}\"", next.page().location()));
    let next = next.unwrap_or_default();
    let starters: String = lab.book_languages().filter_map(panel).collect();
    let (name, page, continues) =
        (&lab.name, lab.page(language).location(), lab.continues.join(" "));
    format!(
        "<section class=\"exercise lab\" data-lab=\"{name}\" data-up=\"{up}\" data-page=\"{page}\"{short}{next} \
         data-continues=\"{continues}\"><p class=\"title\">{title}</p><p class=\"no-server\" hidden>{no_server}</p>\
         <div class=\"bench\"><div class=\"tabs\">{starters}</div></div>{hints}</section>\n\n"
    )
}

/// Our solution of a starter in both programming languages, folded.
pub(crate) fn solution(lab: &Lab, starter: Version, language: Language) -> String {
    let version =
        if starter == Version::ShortStarter { Version::ShortSolution } else { Version::Solution };
    let panels = CodeLanguage::IN_BOOK.into_iter().filter_map(|code_language| {
        let (name, code) = (code_language.name(), lab.code(code_language, version, language)?);
        Some((name, format!("```{}\n{code}```", name.to_lowercase())))
    });
    let title = language.choose(["Our solution", "Notre solution"]);
    format!("<details class=\"solution\"><summary>{title}</summary>{}</details>", tabs(panels))
}
