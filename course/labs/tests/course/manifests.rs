//! Tests of hand-written lab folders, as teachers create them.

use archipel_labs::{CodeLanguage, Lab, LabFolder, Page, Version};
use node_tester::{MILLISECOND_NS, SECOND_NS, language::Language, options::Nemesis};

const MANIFEST: &str = "title = 'Mine'\nscenes = ['echo']\n";
const SOLUTION: &str = "import json\n\n# <mine>\n#en: Reply.\nreply()\n# </mine>\n";

fn folder(files: &[(&str, &[u8])]) -> LabFolder {
    let files = files.iter().map(|(name, bytes)| ((*name).to_owned(), bytes.to_vec())).collect();
    LabFolder { name: "mine".to_owned(), path: "./mine".to_owned(), files }
}

fn read(manifest: &str, solution: &str) -> Result<Lab, String> {
    let files = [
        ("manifest.toml", manifest.as_bytes()),
        ("solution.py", solution.as_bytes()),
        ("fr.md", b""),
    ];
    Lab::read(&folder(&files)).map_err(|error| error.to_string())
}

fn variant(manifest: &str) -> Lab {
    Lab::read(&folder(&[("manifest.toml", manifest.as_bytes())])).unwrap()
}

fn code(lab: &Lab, version: Version) -> String {
    lab.code(CodeLanguage::Python, version, Language::English).unwrap()
}

#[test]
fn a_single_language_folder_written_on_windows_is_a_valid_lab() {
    let saved = |text: &str| format!("\u{feff}{}", text.replace('\n', "\r\n"));
    let more = "hints = ['''One\n two.''']\n[runs]\nworkload = 'echo'\nnode_count = '2'\nnemesis = 'loss, kill'\n";
    let lab = read(&saved(&format!("{MANIFEST}{more}")), &saved(SOLUTION)).unwrap();
    assert_eq!(lab.heading(Language::French), "TP mine : Mine");
    assert_eq!((&*lab.hints[0].french, lab.seeds), ("One two.", 1));
    assert_eq!((lab.runs()[0].concurrency, lab.runs()[0].nemeses.len()), (2, 2));
    assert_eq!(lab.page(Language::English), &Page::File("./mine/fr.md".to_owned()));
    assert_eq!(code(&lab, Version::Starter), "import json\n\n# TODO: Reply.\n");
    assert!(lab.code_languages().eq([CodeLanguage::Python]));
}

#[test]
fn a_variant_inherits_unchanged_settings_from_its_original() {
    let original = Lab::named("raft-log").unwrap();
    let lab = variant(
        "variant-of = 'raft-log'\nseeds = 9\n[all-runs]\nnode-count = 7\nlatency = '15 ms'",
    );
    assert_eq!((lab.number(), lab.seeds, &lab.hints), (None, 9, &original.hints));
    assert_eq!(lab.starter_failure, original.starter_failure);
    assert_eq!(lab.page(Language::French), original.page(Language::French));
    for version in [Version::Starter, Version::Solution] {
        assert_eq!(code(&lab, version), code(original, version));
    }
    let run = &lab.runs()[1];
    assert_eq!((run.node_count, run.concurrency, run.latency_ns), (7, 14, 15 * MILLISECOND_NS));
    assert_eq!(run.nemeses, [Nemesis::Duplicate].into());

    let lab =
        variant("variant-of = 'raft-log'\nscenes = 'raft-vote/election'\n[[runs]]\nnode-count = 3");
    assert_eq!((lab.scenes.len(), lab.runs().len(), &lab.starter_failure), (1, 1, &None));
    assert_eq!(lab.runs()[0].time_limit_ns, 3 * SECOND_NS);
}

#[test]
fn a_mistake_in_a_manifest_is_reported_with_its_line() {
    let run = "[[runs]]\nworkload = 'echo'\n";
    for (lines, expected) in [
        ("sedes = 3", "line 3: There is no key `sedes` here. The keys are title, "),
        ("hints = [“Look.”]", "Write straight quotes"),
        ("variant-of = echo", "line 3: This is not TOML: "),
        ("[hints]\nen = 'a'\n[hints]\nen = 'b'", "double brackets"),
        ("[[hints]]\nde = 'a'", "line 4: There is no key `de` here. The keys are en, fr."),
        ("[[hints]]\nen = 'a'\nseeds = 3", "line 5: `seeds` is inside a table. Move it above"),
        ("[explanations]\nseeds = 3", "line 4: `seeds` is inside a table."),
        (
            "hints = ['a']\nshort-hints = [2]",
            "line 4: There is no hint with this number. `short-hints` takes numbers from 1 to 1.",
        ),
        ("hints = [1]", "line 3: `hints` must be a string in quotes, but has the type integer."),
        (
            "variant-of = 'pay_once'",
            "line 3: No lab is called `pay_once`. This key must name a lab of the course: ",
        ),
        ("variant-of = 'echo'\ncontinues = 'echo'", "line 4: This lab sets both"),
        (
            "starter-failure = { scene = 'helo', rule = 'reply' }",
            "no scene `helo`. Its scenes are hello",
        ),
        ("starter-failure = { scene = 'hello' }", "line 3: The key `rule` is missing."),
        ("seeds = 3", "line 3: `seeds` counts random runs"),
        (
            &format!("seeds = 1\n{run}{run}"),
            "line 3: `seeds` must be a whole number, and at least 2",
        ),
        (&format!("supplied.n5 = 'echo'\n{run}"), "line 3: No run has a node `n5`."),
        ("[all-runs]\nrate = 3", "line 3: `[all-runs]` has no effect"),
        ("[[runs]]\nrate = 3", "line 3: This run needs the key `workload`."),
        ("[[runs]]\nworkload = 'eco'", "line 4: `workload` cannot be `eco`: choose one of echo, "),
        (&format!("{run}nemesis = ['kil']"), "line 5: `nemesis` cannot be `kil`: choose one of "),
        (&format!("{run}latency = -1"), "line 5: `latency` cannot be `-1`: write a duration"),
        (&format!("{run}node-count = 0"), "line 3: node-count must be between 1 and 100."),
        (&format!("{run}actions = ['1:kill:n9']"), "line 3: An action names a node"),
    ] {
        let error = read(&format!("{MANIFEST}{lines}"), SOLUTION).unwrap_err();
        assert!(
            error.starts_with("./mine/manifest.toml, line ") && error.contains(expected),
            "{error}"
        );
    }
    for (manifest, expected) in [
        ("", "manifest.toml: The key `title` is missing."),
        (
            "title = 'T'",
            "manifest.toml: This lab has nothing to check. Add `scenes`, `[[runs]]`, or `variant-of`.",
        ),
        ("title = 'T'\nscenes = ['hello']", "line 2: `hello` is not a lab with scenes."),
        ("title = 'T'\nscenes = ['echo/helo']", "line 2: `echo` has no scene `helo`."),
    ] {
        let error = read(manifest, SOLUTION).unwrap_err();
        assert!(error.contains(expected), "{error}");
    }
}

#[test]
fn a_mistake_in_the_marks_is_reported_with_its_line() {
    for (solution, expected) in [
        ("a\n# <mine>\nb\n", "line 2: This region does not end. Add `# </mine>`"),
        ("# <mine>\n# </mime>\n", "line 2: Write </mine> here"),
        ("# </mine>\n", "line 1: No <mine> comes before"),
        ("# <mime>\n# </mime>\n", "line 1: The mark <mime> names no lab. Write <mine>"),
        ("# <echo>\n# </echo>\n", "line 1: This lab is `mine`. Write <mine> in the marks, or add"),
        ("#en: Reply.\n", "line 1: This line is outside every marked region"),
    ] {
        let error = read(MANIFEST, solution).unwrap_err();
        assert!(error.starts_with(&format!("./mine/solution.py, {expected}")), "{error}");
    }
}

#[test]
fn a_missing_or_unreadable_file_is_named() {
    let manifest = ("manifest.toml", MANIFEST.as_bytes());
    let page = ("en.md", &b""[..]);
    let utf_16: Vec<u8> = MANIFEST.encode_utf16().flat_map(u16::to_le_bytes).collect();
    for (files, expected) in [
        (&[page][..], "manifest.toml: This file is missing."),
        (&[manifest, page], "solution.py: This file is missing."),
        (&[manifest, ("solution.ts", b"")], "en.md: This file is missing."),
        (
            &[("manifest.toml", &utf_16)],
            "manifest.toml: This file is not valid UTF-8. Save it in the encoding UTF-8.",
        ),
        (
            &[("manifest.toml", b"title = '\xe9cho'")],
            "manifest.toml: This file is not valid UTF-8. Save it in",
        ),
    ] {
        let error = Lab::read(&folder(files)).unwrap_err().to_string();
        assert!(error.starts_with(&format!("./mine/{expected}")), "{error}");
    }
}

#[test]
fn an_edit_must_match_the_solution_exactly_once() {
    let lab = read(MANIFEST, SOLUTION).unwrap();
    let mistakes = |old: &str| {
        let text = format!(
            "[[mistakes]]\nname = 'n'\nrule = 'r'\nedits = [{{ old = '{old}', new = 'x' }}]"
        );
        lab.mistakes(&folder(&[("mistakes.toml", text.as_bytes())]))
    };
    assert!(mistakes("reply").unwrap()[0].patch.program.ends_with("\nx()\n"));
    let error = mistakes("answer").unwrap_err().to_string();
    assert!(
        error.starts_with("./mine/mistakes.toml, line 4: ") && error.contains("occurs 0 times"),
        "{error}"
    );
}
