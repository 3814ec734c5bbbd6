//! Readers on Windows can type the commands of every page, in both languages.

use book::{Contents, Language, expand, file};

/// Each page with its name, as readers get it.
fn pages() -> Vec<(String, String)> {
    let of_language = |language: Language| {
        let page = |path: &str| {
            let name = format!("{}/{path}", language.tag());
            let text = expand(file(&name).expect("the page exists"), language, "../");
            (name, text.unwrap_or_else(|error| panic!("{path}: {error}")))
        };
        Contents::of(language).pages().map(|chapter| page(&chapter.path)).collect::<Vec<_>>()
    };
    Language::ALL.into_iter().flat_map(of_language).collect()
}

/// For each command with one of these prefixes: the command, and the note below its block.
fn notes<'a>(page: &'a str, beginnings: &[&str]) -> Vec<(&'a str, &'a str)> {
    let mut notes = Vec::new();
    for beginning in beginnings {
        for (offset, _) in page.match_indices(&format!("\n{beginning}")) {
            let command = page[offset + 1..].lines().next().unwrap_or_default();
            let (_, below) = page[offset..].split_once("```\n").expect("a command is in a block");
            let note = below.trim_start().strip_prefix("<details class=\"windows\">");
            notes.push((
                command,
                note.and_then(|rest| rest.split("</details>").next()).unwrap_or(""),
            ));
        }
    }
    notes
}

#[test]
fn each_command_that_starts_servers_has_its_compose_command() {
    let mut count = 0;
    for (name, page) in pages() {
        for (command, note) in notes(&page, &["archipel up", "archipel shop", "archipel dht up"]) {
            // Other machines must reach the class's store, which they cannot in the course's container.
            if name.ends_with("/class.md") && command.contains("--dir class-store") {
                continue;
            }
            let start = command.split(" -- ").next().unwrap_or_default();
            let expected = format!("\ndocker compose run --rm --service-ports course {start}");
            assert!(note.contains(&expected), "{name}: {command}");
            count += 1;
        }
    }
    assert!(count > 50, "{count}");
}

#[test]
fn each_request_to_the_readers_containers_has_a_powershell_equivalent() {
    let mut count = 0;
    for (name, page) in pages().iter().filter(|(name, _)| name.ends_with("/deploy.md")) {
        for (command, note) in notes(page, &["$ curl "]) {
            let request = &command["$ curl ".len()..];
            let expected = match request.split_once(" -d ") {
                Some((options, body)) => format!("\n{body} | curl.exe {options} -d '@-'\n"),
                None => format!("\ncurl.exe {request}\n"),
            };
            assert!(note.contains(&expected), "{name}: {command}");
            count += 1;
        }
    }
    assert!(count > 50, "{count}");
}
