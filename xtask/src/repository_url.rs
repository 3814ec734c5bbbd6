//! `cargo xtask repository URL`: sets `repository` in `Cargo.toml`, and writes the links that follow from it. While the
//! setting is empty, the pages say that there is nothing to download.

use std::{fs, path::Path};

use crate::{
    files,
    tidy::{Finding, Repository},
};

const MANIFEST: &str = "Cargo.toml";
const SETTING: &str = "\nrepository = ";

/// In these pages, the links are the rest of the line after the marker.
const PAGES: [&str; 2] = ["README.md", "docs/install.md"];
const MARKER: &str = "<!-- repository links -->";
const NO_DOWNLOADS: &str = " There are no prebuilt packages to download yet.";

/// Sets the URL.
///
/// # Errors
/// If the URL does not point to a GitHub repository, or a file cannot be changed.
pub(crate) fn set(root: &Path, url: &str) -> Result<(), String> {
    let url = url.trim_end_matches('/').trim_end_matches(".git");
    let links = links(url)?;
    let quoted = format!("{url:?}");
    let pages = PAGES.map(|page| (page, MARKER, &links));
    for (path, marker, new) in [(MANIFEST, SETTING, &quoted)].into_iter().chain(pages) {
        let text =
            fs::read_to_string(root.join(path)).map_err(|error| format!("{path}: {error}"))?;
        let old = rest_of_line(&text, marker)
            .ok_or_else(|| format!("{path} lacks `{}`", marker.trim()))?;
        let text = text.replacen(&format!("{marker}{old}"), &format!("{marker}{new}"), 1);
        files::write_if_changed(&root.join(path), text.as_bytes())?;
        println!("Wrote {path}.");
    }
    Ok(())
}

/// Reports each page whose links do not match the `repository` setting.
pub(crate) fn check(repository: &Repository) -> Vec<Finding> {
    let after = |path, marker| rest_of_line(repository.text(path)?, marker);
    let links = match links(after(MANIFEST, SETTING).unwrap_or_default().trim_matches('"')) {
        Ok(links) => links,
        Err(message) => return vec![Finding::new(MANIFEST, 1, message)],
    };
    let message =
        "the links differ from `repository` in Cargo.toml: run `cargo xtask repository URL`";
    let stale = PAGES.into_iter().filter(|page| after(page, MARKER) != Some(&links));
    stale.map(|page| Finding::new(page, 1, message)).collect()
}

fn rest_of_line<'a>(text: &'a str, marker: &str) -> Option<&'a str> {
    text.split_once(marker)?.1.lines().next()
}

/// A sentence with links to the downloads, and to the site on GitHub Pages.
fn links(url: &str) -> Result<String, String> {
    if url.is_empty() {
        return Ok(NO_DOWNLOADS.to_owned());
    }
    let is_name = |name: &str| {
        !name.is_empty()
            && name
                .chars()
                .all(|character| character.is_ascii_alphanumeric() || "-_.".contains(character))
    };
    let (owner, name) = url
        .strip_prefix("https://github.com/")
        .and_then(|path| path.split_once('/'))
        .filter(|(owner, name)| is_name(owner) && is_name(name))
        .ok_or_else(|| format!("{url:?} does not have the form https://github.com/OWNER/NAME"))?;
    let host = format!("{}.github.io", owner.to_lowercase());
    let site = if name.eq_ignore_ascii_case(&host) { host } else { format!("{host}/{name}") };
    Ok(format!(
        " Without Rust, [download a package]({url}/releases/latest), or [take the course online](https://{site}/)."
    ))
}

#[cfg(test)]
mod tests {
    use std::fs;

    use harness::Folder;

    use super::{MANIFEST, MARKER, NO_DOWNLOADS, PAGES, links, set};
    use crate::files::write_if_changed;

    #[test]
    fn a_new_url_replaces_the_links_of_the_old_one() {
        let root = Folder::new("repository-url");
        let page = format!("Text. {MARKER}{NO_DOWNLOADS}\nMore.\n");
        for (path, text) in
            [(MANIFEST, "\nrepository = \"\"\n"), (PAGES[0], &page), (PAGES[1], &page)]
        {
            write_if_changed(&root.join(path), text.as_bytes()).unwrap();
        }
        let read = |path| fs::read_to_string(root.join(path)).unwrap();
        set(&root, "https://github.com/OWNER/NAME.git").unwrap();
        assert_eq!(read(MANIFEST), "\nrepository = \"https://github.com/OWNER/NAME\"\n");
        assert!(read(PAGES[0]).contains("(https://github.com/OWNER/NAME/releases/latest)"));
        assert!(read(PAGES[1]).ends_with("(https://owner.github.io/NAME/).\nMore.\n"));
        set(&root, "").unwrap();
        assert_eq!(read(PAGES[0]), page);
    }

    #[test]
    fn only_the_address_of_a_repository_is_accepted() {
        for wrong in [
            "git@github.com:OWNER/NAME",
            "https://github.com/OWNER",
            "https://github.com/OWNER/NAME/tree",
        ] {
            assert!(links(wrong).is_err(), "{wrong}");
        }
    }
}
