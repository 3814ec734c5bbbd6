//! The scripts that are older than the checks, and exempt from them. Their list can only shrink.

use std::collections::BTreeSet;

pub(super) const LIST_PATH: &str = "xtask/exempt-scripts.txt";
const LIST: &str = include_str!("../../exempt-scripts.txt");
/// The length of the list. Lower it when a file leaves the list, and never raise it.
const COUNT: usize = 97;

/// The paths of the exempt files.
///
/// # Errors
/// If the list has grown, or names a file that is not among `present`.
pub(super) fn files(present: &[String]) -> Result<BTreeSet<&'static str>, String> {
    parse(LIST, COUNT, present)
}

fn parse<'a>(list: &'a str, count: usize, present: &[String]) -> Result<BTreeSet<&'a str>, String> {
    let paths: BTreeSet<&str> = list.lines().filter(|line| !line.starts_with('#')).collect();
    if let Some(path) = paths.iter().find(|path| !present.iter().any(|file| file == *path)) {
        return Err(format!("{path} no longer exists: remove it from {LIST_PATH}"));
    }
    if paths.len() > count {
        return Err(format!("{LIST_PATH} has grown: a new file must pass the checks"));
    }
    if paths.len() < count {
        return Err(format!(
            "{LIST_PATH} has shrunk: set `COUNT` in {} to {}",
            file!(),
            paths.len()
        ));
    }
    Ok(paths)
}

#[cfg(test)]
mod tests {
    use super::parse;

    #[test]
    fn the_list_cannot_grow_keep_room_for_later_or_name_a_missing_file() {
        let present = ["old.py".to_owned(), "new.py".to_owned()];
        let fails_with =
            |list, words| parse(list, 1, &present).is_err_and(|error| error.contains(words));
        assert_eq!(parse("# Why.\nold.py\n", 1, &present), Ok(["old.py"].into()));
        assert!(fails_with("old.py\nnew.py\n", "has grown"));
        assert!(fails_with("# Why.\n", "has shrunk"));
        assert!(fails_with("gone.py\n", "no longer exists"));
    }
}
