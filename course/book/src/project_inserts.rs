//! The page of a project: its address, and the inserts for getting started, for its files and for our folded solution.

use labs::{CodeLanguage, Page, choice::choose};
use node_tester::translate;
use projects::{Project, ProjectStage, projects};

use crate::{
    Language,
    code::tabs,
    file,
    markdown::{insert_of, keep_punctuation, render_inline},
    other_languages::replace_python,
};

/// How the heading of a stage begins, in English and in French.
pub(crate) const STAGE_HEADINGS: [&str; 2] = ["## Stage ", "## Étape "];

/// The page that describes the stages of a project.
#[must_use]
pub fn project_page(project: &Project) -> Page {
    Page::Book(format!("{}/{}", project.chapter, project.name))
}

/// The name under which a browser stores that a stage has passed.
#[must_use]
pub fn stage_tick(project: &Project, stage: &ProjectStage) -> String {
    format!("{}/{}", project.name, stage.name)
}

/// The path of a project's page in the folder of a language.
pub(crate) fn path(project: &Project) -> String {
    format!("{}.md", project_page(project).location())
}

/// True if the page with this path is that of a project.
pub(crate) fn is_page(page: &str) -> bool {
    projects().iter().any(|project| path(project) == page)
}

/// The paths and titles of the projects' pages in a chapter.
pub fn projects_of_chapter(
    chapter: &str,
    language: Language,
) -> impl Iterator<Item = (String, String)> {
    projects().iter().filter(move |project| project.chapter == chapter).map(move |project| {
        let title =
            project.file(&format!("{}.md", language.tag())).and_then(|text| text.lines().next());
        (path(project), title.unwrap_or(&project.name).trim_start_matches("# ").to_owned())
    })
}

/// The target for links to a stage, if this line is its heading. mdBook would derive another id from the words.
pub(crate) fn stage_anchor(line: &str, language: Language) -> Option<String> {
    let number = line
        .strip_prefix(language.choose(STAGE_HEADINGS))?
        .split(|character: char| !character.is_ascii_digit())
        .next();
    Some(format!("<div id=\"stage-{}\"></div>\n\n", number.filter(|digits| !digits.is_empty())?))
}

/// The page for one programming language, without HTML and without our solution: the README of a learner's folder.
#[must_use]
pub fn project_as_markdown(
    project: &Project,
    code_language: CodeLanguage,
    language: Language,
) -> String {
    let mut page = page_source(project, language).to_owned();
    if !code_language.is_in_book() {
        page = replace_python(&page, code_language.name(), "go run .");
        for stem in ["main", "node"] {
            page = page.replace(
                &format!("`{stem}.py`"),
                &format!("`{stem}.{}`", code_language.extension()),
            );
        }
    }
    render_markdown(project, &page, code_language, language)
}

pub(crate) fn page_source(project: &Project, language: Language) -> &'static str {
    file(&format!("{}/{}", language.tag(), path(project))).unwrap_or_default()
}

/// Replaces the inserts of a page by plain Markdown.
pub(crate) fn render_markdown(
    project: &Project,
    page: &str,
    code_language: CodeLanguage,
    language: Language,
) -> String {
    let paragraph = |text: &str| match insert_of(text.trim()) {
        None => Some(text.trim_matches('\n').to_owned()).filter(|text| !text.is_empty()),
        Some(("project", _)) => Some(choose(help(language), code_language).trim().to_owned()),
        Some(("project-file", arguments)) => {
            let (_, name) = arguments.split_once(' ')?;
            let languages = [code_language, CodeLanguage::Python];
            languages
                .into_iter()
                .find_map(|code_language| listing(project, name, code_language, language))
        }
        Some(("project-solution", _)) => Some(translate!(
            language,
            "`archipel lab solution` prints our solution.",
            "`archipel lab solution` affiche notre solution."
        )),
        Some(_) => {
            let page = project_page(project).how_to_read();
            Some(translate!(
                language,
                "*(`{page}` shows more here.)*",
                "*(`{page}` en montre plus ici.)*"
            ))
        }
    };
    choose(page, code_language).split("\n\n").filter_map(paragraph).collect::<Vec<_>>().join("\n\n")
        + "\n"
}

/// Replaces `{{#project NAME}}`, `{{#project-file NAME FILE}}` or `{{#project-solution NAME}}`.
pub(crate) fn expand(kind: &str, arguments: &str, language: Language) -> Result<String, String> {
    let (name, file) = arguments.split_once(' ').unwrap_or((arguments, ""));
    let project = Project::named(name).ok_or("there is no such project")?;
    let listings = |file: &str| match CodeLanguage::IN_BOOK
        .map(|code_language| listing(project, file, code_language, language))
    {
        [Some(one), Some(other)] if one == other => Ok(one),
        [Some(one), Some(other)] => {
            Ok(tabs(CodeLanguage::IN_BOOK.map(CodeLanguage::name).into_iter().zip([one, other])))
        }
        _ => Err("the project has no such file".to_owned()),
    };
    match kind {
        "project" => Ok(start(project, language)),
        "project-file" => listings(file),
        _ => {
            let title = language.choose(["Our solution", "Notre solution"]);
            Ok(format!(
                "<details class=\"solution\"><summary>{title}</summary>{}</details>",
                listings("solution")?
            ))
        }
    }
}

/// A file as a code block. `starter`, `Dockerfile` and a name without an extension refer to the file for the chosen
/// programming language.
fn listing(
    project: &Project,
    name: &str,
    code_language: CodeLanguage,
    language: Language,
) -> Option<String> {
    let ending = code_language.extension();
    let tag = code_language.tag();
    let files = match name {
        "starter" => project.starter_files(code_language, language),
        _ => project.solution_files(code_language, language),
    };
    let names = match name {
        "starter" | "solution" => vec![project.own_file(code_language)],
        _ => vec![name.to_owned(), format!("{name}.{ending}")],
    };
    let given =
        files.iter().find(|(own, _)| names.contains(own)).map(|(name, text)| (name, text.as_str()));
    let (name, text) =
        given.or_else(|| names.iter().find_map(|name| Some((name, project.file(name)?))))?;
    let kind = match name.rsplit('.').next().unwrap_or_default() {
        own if own == ending => tag,
        other => other.to_lowercase(),
    };
    Some(format!("```{kind}\n{}\n```", text.trim_end()))
}

/// The stages with their ticks, and the commands for a terminal.
fn start(project: &Project, language: Language) -> String {
    let name = &project.name;
    let spaced = |text: &str| {
        if language == Language::French { keep_punctuation(text) } else { text.to_owned() }
    };
    let item = |(number, stage): (usize, &ProjectStage)| {
        let tick = stage_tick(project, stage);
        let title = render_inline(&spaced(stage.title.get(language)));
        format!("<li data-tasks=\"{tick}\"><a href=\"#stage-{number}\">{title}</a></li>")
    };
    let items = (1..).zip(&project.stages).map(item).collect::<Vec<_>>().concat();
    let commands = tabs(CodeLanguage::IN_BOOK.map(|code_language| {
        let flag = code_language.tag();
        let help = spaced(&choose(help(language), code_language));
        let commands = format!("archipel lab new {name} --{flag}\ncd {name}\narchipel lab check");
        (code_language.name(), format!("```sh\n{commands}\n```\n\n{help}"))
    }));
    let [title, begin] = [
        ["The stages", "Les étapes"],
        [
            "Begin in a terminal. The first command makes a folder, which you then open in your editor.",
            "Commencez dans un terminal. La première commande crée un dossier, à ouvrir ensuite dans votre éditeur.",
        ],
    ]
    .map(|text| language.choose(text));
    let other = spaced(&translate!(
        language,
        "For Go, write `--go` in the first command. For any other language, name the command that starts your \
         server: `archipel lab new {name} --command \"cargo run\"`.",
        "Pour Go, écrivez `--go` dans la première commande. Pour tout autre langage, donnez la commande qui lance \
         votre serveur : `archipel lab new {name} --command \"cargo run\"`."
    ));
    format!(
        "<section class=\"exercise stages\"><p class=\"title\" data-tasks=\"{name}\">{title}</p><ol>{items}</ol>\
         </section>\n\n{begin}\n\n{commands}\n\n{other}"
    )
}

/// The commands that a learner uses in the folder.
fn help(language: Language) -> &'static str {
    let text = [
        "`archipel lab check` starts your server, tries the stages in order, and tells you which one is next. Add\n\
         `--watch` to check again after every save, or `--stage 2` to check one stage alone. If you are stuck,\n\
         `archipel lab hint` gives a hint.{{typescript}} If your editor underlines `process` or the imports,\n\
         `npm install --save-dev @types/node` gives it Node's types. The program runs without them. To start it with\n\
         `node main.ts`, you need Node.js 22.18 or later.{{end}}",
        "`archipel lab check` lance votre serveur, essaie les étapes dans l'ordre, et vous indique la prochaine.\n\
         Ajoutez `--watch` pour revérifier à chaque enregistrement, ou `--stage 2` pour vérifier une seule étape. Si\n\
         vous bloquez, `archipel lab hint` donne un indice.{{typescript}} Si votre éditeur souligne `process` ou les\n\
         imports, `npm install --save-dev @types/node` lui fournit les types de Node. Le programme tourne aussi sans\n\
         eux. Pour le lancer avec `node main.ts`, il faut Node.js 22.18 au minimum.{{end}}",
    ];
    language.choose(text)
}
