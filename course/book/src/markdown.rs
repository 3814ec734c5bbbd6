//! Renders Markdown with the library that mdBook uses.

use pulldown_cmark::{CowStr, Event, Options, Parser, Tag, TagEnd, html};

fn options() -> Options {
    Options::ENABLE_TABLES | Options::ENABLE_GFM | Options::ENABLE_SMART_PUNCTUATION
}

/// Renders a page. Links to other pages lead to their HTML files, and each heading has an id.
pub(crate) fn render(markdown: &str) -> String {
    let mut events: Vec<Event<'_>> = Parser::new_ext(markdown, options()).collect();
    for index in 0..events.len() {
        let text = heading_text(&events[index..]);
        match &mut events[index] {
            Event::Start(Tag::Heading { id, .. }) => *id = Some(slug(&text).into()),
            Event::Start(Tag::Link { dest_url, .. }) => *dest_url = html_link(dest_url),
            _ => {}
        }
    }
    let mut page = String::new();
    html::push_html(&mut page, events.into_iter());
    page
}

/// Renders a single paragraph without the enclosing `<p>` element.
pub(crate) fn render_inline(markdown: &str) -> String {
    let events = Parser::new_ext(markdown, options()).filter(|event| {
        !matches!(event, Event::Start(Tag::Paragraph) | Event::End(TagEnd::Paragraph))
    });
    let mut text = String::new();
    html::push_html(&mut text, events);
    // A blank line would end the block of HTML that contains this text.
    text.trim().replace('\n', " ")
}

/// The words of a page, for the search.
pub(crate) fn plain_text(markdown: &str) -> String {
    let mut text = String::new();
    for event in Parser::new_ext(markdown, options()) {
        match event {
            Event::Text(words) | Event::Code(words) => text.push_str(&words),
            Event::SoftBreak | Event::HardBreak | Event::End(_) => text.push(' '),
            _ => {}
        }
    }
    text.split_whitespace().collect::<Vec<_>>().join(" ")
}

/// Cuts a page at its headings. Each section has the text of its heading, and the Markdown below that. The first is
/// what comes before all headings.
pub(crate) fn sections(markdown: &str) -> Vec<(String, &str)> {
    let (events, ranges): (Vec<_>, Vec<_>) =
        Parser::new_ext(markdown, options()).into_offset_iter().unzip();
    let mut sections = Vec::new();
    let mut heading = String::new();
    let mut start = 0;
    for (index, range) in ranges.into_iter().enumerate() {
        if matches!(events[index], Event::Start(Tag::Heading { .. })) {
            sections.push((heading, &markdown[start..range.start]));
            heading = heading_text(&events[index..]);
            start = range.end;
        }
    }
    sections.push((heading, &markdown[start..]));
    sections
}

/// The kind and the arguments of a line such as `{{#question last-seat}}`.
pub(crate) fn insert_of(line: &str) -> Option<(&str, &str)> {
    let insert = line.strip_prefix("{{#")?.strip_suffix("}}")?;
    Some(insert.split_once(' ').unwrap_or((insert, "")))
}

/// The text of the heading that begins with the first event; empty for other events.
fn heading_text(events: &[Event<'_>]) -> String {
    if !matches!(events[0], Event::Start(Tag::Heading { .. })) {
        return String::new();
    }
    let inside = events.iter().take_while(|event| !matches!(event, Event::End(TagEnd::Heading(_))));
    let texts = inside.filter_map(|event| match event {
        Event::Text(text) | Event::Code(text) => Some(text.as_ref()),
        _ => None,
    });
    texts.collect()
}

/// The id of a heading: its words in lower case, joined by hyphens.
pub(crate) fn slug(heading: &str) -> String {
    let words =
        heading.split(|letter: char| !letter.is_alphanumeric()).filter(|word| !word.is_empty());
    words.map(str::to_lowercase).collect::<Vec<_>>().join("-")
}

fn html_link<'a>(link: &CowStr<'a>) -> CowStr<'a> {
    let (path, heading) =
        link.split_once('#').map_or((&**link, None), |(path, id)| (path, Some(id)));
    match path.strip_suffix(".md") {
        Some(page) if !path.contains("://") => {
            let heading = heading.map_or_else(String::new, |id| format!("#{id}"));
            format!("{page}.html{heading}").into()
        }
        _ => link.clone(),
    }
}

/// Makes the spaces of French punctuation non-breaking in a line of Markdown, except in code.
pub(crate) fn keep_punctuation(line: &str) -> String {
    let mut parts: Vec<String> = line.split('`').map(str::to_owned).collect();
    for text in parts.iter_mut().step_by(2) {
        for mark in ["?", "!", ";"] {
            *text = text.replace(&format!(" {mark}"), &format!("\u{202f}{mark}"));
        }
        // Leave a table's delimiter row alone: there, a colon next to a hyphen sets the column's alignment.
        if !text.contains("--") {
            *text = text.replace(" :", "\u{a0}:");
        }
        *text = text.replace(" »", "\u{a0}»").replace("« ", "«\u{a0}");
    }
    parts.join("`")
}

#[cfg(test)]
mod tests {
    use super::{keep_punctuation, plain_text, render, render_inline};

    #[test]
    fn links_lead_to_pages_and_headings_have_ids() {
        let page =
            render("## Who was *first*?\n\n[next](a/b.md#c) [web](https://example.com/a.md)\n");
        assert!(page.contains("<h2 id=\"who-was-first\">"), "{page}");
        assert!(page.contains("href=\"a/b.html#c\""), "{page}");
        assert!(page.contains("href=\"https://example.com/a.md\""), "{page}");
    }

    #[test]
    fn the_text_of_a_question_is_one_line_and_cannot_break_its_form() {
        assert_eq!(render_inline("a `b <c>`\nd"), "a <code>b &lt;c&gt;</code> d");
        assert_eq!(plain_text("# A *b*\n\n- `c`\n- d"), "A b c d");
    }

    #[test]
    fn french_punctuation_never_begins_a_line() {
        assert_eq!(
            keep_punctuation("Qui ? « Lui » : `a ?`"),
            "Qui\u{202f}? «\u{a0}Lui\u{a0}»\u{a0}: `a ?`"
        );
        assert_eq!(keep_punctuation("| :-- | :--: |"), "| :-- | :--: |");
    }
}
