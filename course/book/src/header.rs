//! The book's parts of the header that all pages share. `page/header.js` hands them to that header.

use notation::html::escape;

use crate::{Chapter, CourseSession, navigation::Navigation};

const MAP_PAGE: &str = "sessions/map.md";

const CONTENTS_ICON: &str = "M2.5 4h11M2.5 8h11M2.5 12h11";
const SEARCH_ICON: &str = "M11 11l3 3M12 7.25a4.75 4.75 0 1 1-9.5 0 4.75 4.75 0 0 1 9.5 0";

/// The header of the page at `path`, in the folder of its language.
pub(crate) fn header(links: &Navigation<'_>, path: &str) -> String {
    let Navigation { home, language, .. } = *links;
    let [contents, search, code_language, teach, guide, exam] = [
        ["Contents", "Sommaire"],
        ["Search", "Rechercher"],
        ["Programming language", "Langage de programmation"],
        ["Teach", "Enseigner"],
        ["Teaching with this book", "Enseigner avec ce livre"],
        ["Print an exam", "Imprimer un examen"],
    ]
    .map(|text| language.choose(text));
    format!(
        "<header class=\"site\" data-home=\"{home}\" data-other-language=\"{home}../{other}/{path}\">\n\
         <button id=\"contents-button\" class=\"button quiet\" title=\"{contents}\" aria-controls=\"contents\" \
         aria-expanded=\"false\">{contents_icon}<span class=\"unseen\">{contents}</span></button>\n\
         <nav class=\"trail\">{trail}</nav>\n\
         <label class=\"search\">{search_icon}<input type=\"search\" id=\"search\" data-home=\"{home}\" \
         placeholder=\"{search}\" aria-label=\"{search}\"></label>\n\
         <div id=\"code-language\" class=\"switch\" role=\"group\" aria-label=\"{code_language}\"></div>\n\
         <details id=\"teach\" class=\"menu\"><summary class=\"button quiet\">{teach}</summary>\
         <div><a href=\"{home}teachers.html\">{guide}</a><a href=\"{home}exam.html\">{exam}</a>\
         </div></details>\n</header>\n",
        other = language.other().tag(),
        contents_icon = icon(CONTENTS_ICON),
        search_icon = icon(SEARCH_ICON),
        trail = trail(links),
    )
}

fn icon(path: &str) -> String {
    format!(
        "<svg class=\"icon\" viewBox=\"0 0 16 16\" aria-hidden=\"true\"><path d=\"{path}\"/></svg>"
    )
}

/// The breadcrumb: the course map, the session that lists the current page, and that page.
fn trail(links: &Navigation<'_>) -> String {
    let Navigation { contents, current, .. } = *links;
    let session = CourseSession::listing(&current.path).map(|session| session.path.as_str());
    let link =
        |page: &Chapter| format!("<a href=\"{}\">{}</a>", links.link(page), escape(&page.title));
    let above: String = [Some(MAP_PAGE), session]
        .into_iter()
        .flatten()
        .filter(|path| *path != current.path)
        .filter_map(|path| contents.page(path))
        .map(link)
        .collect();
    format!("{above}<span>{}</span>", escape(&current.title))
}
