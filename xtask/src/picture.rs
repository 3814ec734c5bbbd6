//! Converts a recorded page to an animated SVG, such as `docs/up.svg`.
//!
//! A page is XHTML: a `<style>`, and then the page at several moments, separated by form feeds. The browser test
//! `the_page_shows_how_another_node_takes_over` writes `page.xhtml` to the folder in `ARCHIPEL_PICTURES`.

/// How long each of several screens is shown, in seconds.
const SCREEN_S: usize = 3;

/// The part of a page that is shown.
const PAGE_PX: (usize, usize) = (1000, 640);

/// Draws the recorded frames of a page. The image follows the reader's preferred colour scheme, light or dark.
pub(crate) fn draw(text: &str) -> String {
    let (style, pages) = text.split_once('\u{c}').unwrap_or((text, ""));
    let pages: Vec<&str> = pages.split('\u{c}').map(str::trim).collect();
    let (width, height) = PAGE_PX;
    let mut svg = format!(
        "<svg xmlns=\"http://www.w3.org/2000/svg\" viewBox=\"0 0 {width} {height}\" width=\"{width}\" \
         height=\"{height}\">\n{style}\n{}",
        animation(pages.len())
    );
    for (index, page) in pages.iter().enumerate() {
        let delay = index * SCREEN_S;
        svg.push_str(&format!(
            "<foreignObject class=\"screen\" style=\"animation-delay:{delay}s\" width=\"{width}\" \
             height=\"{height}\">{page}</foreignObject>\n"
        ));
    }
    svg + "</svg>\n"
}

/// The CSS that shows one screen after the other. Readers who prefer reduced motion see only the last one.
fn animation(count: usize) -> String {
    let all = count * SCREEN_S;
    let share = 100.0 / count as f64;
    format!(
        "<style>@keyframes turn {{ 0% {{ visibility: visible }} {share:.3}%, 100% {{ visibility: hidden }} }}\n\
         .screen {{ visibility: hidden; animation: turn {all}s step-end infinite }}\n\
         @media (prefers-reduced-motion: reduce) {{ .screen {{ animation: none }} .screen:last-of-type \
         {{ visibility: visible }} }}</style>\n"
    )
}

#[cfg(test)]
mod tests {
    use super::draw;

    #[test]
    fn every_recorded_frame_of_a_page_is_embedded() {
        let svg = draw("<style>p {}</style>\u{c}<body>a</body>\n\u{c}<body>b</body>\n");
        assert_eq!(svg.matches("<foreignObject class=\"screen\"").count(), 2);
        assert!(svg.contains("<style>p {}</style>") && svg.contains("><body>b</body></foreign"));
        assert!(svg.contains("animation-delay:3s") && svg.contains("turn 6s"), "{svg}");
    }
}
