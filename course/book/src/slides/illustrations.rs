//! The still figures beside the text of slides, from `illustrations/*.toml`. `page/diagram.js` draws them.

use std::sync::LazyLock;

use notation::html::escape;

use crate::{
    Language,
    diagrams::{in_language, lines},
    questions::{TomlError, tables, text},
};

#[derive(Debug)]
struct Illustration {
    id: String,
    /// `sequence` or `boxes`.
    kind: String,
    /// Whether it is a strip above the text, rather than a column beside it.
    is_wide: bool,
    parts: String,
    draw: String,
}

static ILLUSTRATIONS: LazyLock<Vec<Illustration>> =
    LazyLock::new(|| tables("illustrations/", "illustration", parse));

fn parse(_session: &str, table: &toml::Table) -> Result<Illustration, TomlError> {
    Ok(Illustration {
        id: text(table, "id")?,
        kind: text(table, "kind")?,
        is_wide: table.get("wide").and_then(toml::Value::as_bool).unwrap_or(false),
        parts: lines(table, "parts")?,
        draw: lines(table, "draw")?,
    })
}

/// The insert `{{#illustration …}}`. Screen readers skip it, because the slide's text describes the same situation.
pub(super) fn render(id: &str, language: Language) -> Result<String, String> {
    let illustration = ILLUSTRATIONS.iter().find(|illustration| illustration.id == id);
    let illustration = illustration.ok_or_else(|| format!("there is no illustration {id}"))?;
    Ok(format!(
        "<div class=\"illustration sketch {}\" aria-hidden=\"true\" data-kind=\"{}\" data-parts=\"{}\" \
         data-draw=\"{}\"></div>",
        if illustration.is_wide { "above" } else { "beside" },
        escape(&illustration.kind),
        in_language(&illustration.parts, language),
        in_language(&illustration.draw, language),
    ))
}

#[cfg(test)]
mod tests {
    use super::ILLUSTRATIONS;
    use crate::{diagrams::tests::assert_draws_only_its_parts, pages::WITH_SLIDES};

    #[test]
    fn each_illustration_is_on_a_slide_and_draws_only_its_own_parts() {
        let mut ids = std::collections::BTreeSet::new();
        for illustration in &*ILLUSTRATIONS {
            let insert = format!("{{{{#illustration {}}}}}", illustration.id);
            assert!(ids.insert(&illustration.id), "{insert} is defined twice");
            assert!(WITH_SLIDES.values().any(|page| page.contains(&insert)), "{insert} is unused");
            assert_draws_only_its_parts(&illustration.id, &illustration.parts, &illustration.draw);
        }
    }
}
