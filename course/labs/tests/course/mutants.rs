//! Mutation testing: a solution that `mutate.py` has changed is rejected, or `survivors.toml` says why it keeps the
//! rules. `course/labs/README.md` has the commands.

use std::{
    collections::BTreeSet,
    env, fs,
    path::{Path, PathBuf},
    time::{Duration, Instant},
};

use archipel_labs::{CodeLanguage, Lab, Place, Plan, Version};
use harness::{Folder, sweep};
use node_tester::language::Language;
use toml::de::{DeTable, DeValue};

use crate::judge::{self, root};

/// The full CI level tries one in this many mutants.
const STRIDE: usize = 20;

/// The time for which a mutant may compute in one turn. Waiting for a processor does not count.
const STALL: Duration = Duration::from_secs(1);

/// The key and the program of each mutant of the solution, and of the alternatives that `survivors.toml` lists as
/// `mutated`.
fn mutants(lab: &Lab) -> Vec<(String, String)> {
    let program = |version| lab.program(CodeLanguage::Python, version, Language::English).unwrap();
    let solution = program(Version::Solution);
    let mut mutants = mutate(&program(Version::Starter), &solution);
    let folder = root().join(&lab.name);
    let patches = lab.alternatives(&judge::folder(&lab.name));
    let name_of = |name: &DeValue<'_>| name.as_str().unwrap().to_owned();
    for name in read_list(&folder.join("survivors.toml"), "mutated", name_of) {
        let patch = patches.iter().flatten().find(|patch| patch.name.starts_with(&name));
        let own = match patch {
            Some(patch) => mutate(&solution, &patch.program),
            None => {
                mutate("", &fs::read_to_string(folder.join("alternatives").join(&name)).unwrap())
            }
        };
        mutants.extend(own.into_iter().map(|(key, program)| (format!("{name}: {key}"), program)));
    }
    mutants
}

/// The mutants of a program, in the lines that `base` lacks.
fn mutate(base: &str, program: &str) -> Vec<(String, String)> {
    let folder = Folder::new("mutants");
    let mut python = harness::command("python3");
    python.arg(root().join("tests/course/mutate.py"));
    for (file, text) in [("base.py", base), ("program.py", program)] {
        fs::write(folder.join(file), text).unwrap();
        python.arg(folder.join(file));
    }
    serde_json::from_str(&harness::run_with_input(&mut python, "").success()).unwrap()
}

/// Reads each table of a list in a TOML file, which may be missing.
fn read_list<T>(path: &Path, key: &str, read: impl Fn(&DeValue<'_>) -> T) -> Vec<T> {
    let text = fs::read_to_string(path).unwrap_or_default();
    let file = DeTable::parse(&text).unwrap_or_else(|error| panic!("{}: {error}", path.display()));
    items(&DeValue::Table(file.into_inner()), key).map(read).collect()
}

fn items<'a, 'i>(
    table: &'a DeValue<'i>,
    key: &str,
) -> impl Iterator<Item = &'a DeValue<'i>> + use<'a, 'i> {
    let list = table.get(key).map(|list| list.get_ref().as_array().unwrap());
    list.into_iter().flat_map(|list| list.iter()).map(toml::Spanned::get_ref)
}

fn text<'a>(table: &'a DeValue<'_>, key: &str) -> &'a str {
    table.get(key).and_then(|text| text.get_ref().as_str()).unwrap_or_else(|| panic!("add `{key}`"))
}

/// The keys in `survivors.toml`. Each key must belong to one of the mutants.
fn listed(lab: &Lab, mutants: &[(String, String)]) -> BTreeSet<String> {
    let lists = read_list(&root().join(&lab.name).join("survivors.toml"), "survivors", |entry| {
        assert!(!text(entry, "reason").trim().is_empty(), "{}: a reason is empty", lab.name);
        items(entry, "mutants").map(|key| key.as_str().unwrap().to_owned()).collect::<Vec<_>>()
    });
    let keys: BTreeSet<String> = lists.into_iter().flatten().collect();
    let stale: Vec<_> =
        keys.iter().filter(|key| !mutants.iter().any(|(known, _)| known == *key)).collect();
    assert!(stale.is_empty(), "{}/survivors.toml names no mutant with {stale:#?}", lab.name);
    keys
}

/// Checks each program up to its first failure, and returns the names of those that pass.
fn accepted<'a>(lab: &'static Lab, programs: &[&'a (String, String)]) -> Vec<&'a String> {
    let plan =
        judge::plan_of_chosen_scenes(lab).unwrap_or_else(|| Plan::whole(lab, Language::English));
    let mut plan = Plan { shrinks: false, ..plan };
    let mut accepted = Vec::new();
    let is_verbose =
        ["ARCHIPEL_MUTANTS", "ARCHIPEL_MISTAKES"].iter().any(|name| env::var_os(name).is_some());
    for (name, program) in programs {
        let grade = judge::grade_with(plan.clone(), CodeLanguage::Python, program, |program, _| {
            program.limits.stall = STALL;
        });
        plan.first_scene = None;
        let Some(failure) = grade.first_failure() else {
            if is_verbose {
                println!("ACCEPTED {name}");
            }
            accepted.push(name);
            continue;
        };
        if is_verbose {
            println!(
                "rejected {name}    [{} in {}]",
                failure.rule,
                failure.place.scene().unwrap_or("a run")
            );
        }
        // The next mutant changes the same lines, so the same scene probably catches it.
        if let Place::Scene(catching) = failure.place {
            plan.first_scene = Some(catching);
            plan.scenes.sort_by_key(|scene| scene.name != catching.name);
        }
    }
    accepted
}

/// `ARCHIPEL_MUTANTS` selects the `listed` or `unlisted` mutants, the `last` survivors, or the mutants whose key
/// contains the variable's value.
pub(crate) fn assert_each_is_rejected_or_listed(name: &str) {
    let lab = Lab::named(name).unwrap();
    let began_at = Instant::now();
    if let Some(folder) = env::var_os("ARCHIPEL_MISTAKES") {
        return assert_mistakes_are_rejected(lab, &PathBuf::from(folder));
    }
    let mutants = mutants(lab);
    let listed = listed(lab, &mutants);
    let memory = Path::new(env!("CARGO_TARGET_TMPDIR")).join(format!("survivors-of-{name}.txt"));
    let last = fs::read_to_string(&memory).unwrap_or_default();
    let selection = env::var("ARCHIPEL_MUTANTS").unwrap_or_default();
    let is_selected = |key: &String| match &*selection {
        "last" => last.lines().any(|line| line == key) && !listed.contains(key),
        "listed" => listed.contains(key),
        "unlisted" => !listed.contains(key),
        part => key.contains(part),
    };
    let selected: Vec<_> = mutants.iter().filter(|(key, _)| is_selected(key)).collect();
    let selected =
        if selection.is_empty() { sweep::one_in(STRIDE, name, selected) } else { selected };
    let survivors = accepted(lab, &selected);
    let untried = last.lines().filter(|line| !selected.iter().any(|(key, _)| key == line));
    let remembered: Vec<&str> = untried.chain(survivors.iter().map(|key| key.as_str())).collect();
    fs::write(&memory, remembered.join("\n")).unwrap();
    let count = selected.len();
    let seconds = began_at.elapsed().as_secs();
    println!("{name}: {count} mutants, {} survivors, {seconds} s", survivors.len());

    let unlisted = survivors.iter().filter(|key| !listed.contains(**key));
    let unlisted: Vec<String> = unlisted.map(|key| format!("    '''{key}''',\n")).collect();
    assert!(
        unlisted.is_empty(),
        "Let the lab reject these, or list them in {name}/survivors.toml:\n{}",
        unlisted.concat()
    );
    let rejected: Vec<_> = selected
        .iter()
        .map(|(key, _)| key)
        .filter(|key| listed.contains(*key) && !survivors.contains(key))
        .collect();
    assert!(
        rejected.is_empty(),
        "{name} rejects mutants that are listed as correct: {rejected:#?}"
    );
}

/// The folder has files `LAB.toml` in the form of `mistakes.toml`, which need no `rule`.
fn assert_mistakes_are_rejected(lab: &'static Lab, folder: &Path) {
    assert!(folder.is_dir(), "{} is no folder", folder.display());
    let solution = judge::solution(&lab.name, CodeLanguage::Python);
    let mistakes = read_list(&folder.join(format!("{}.toml", lab.name)), "mistakes", |mistake| {
        let name = text(mistake, "name").to_owned();
        let program = items(mistake, "edits").try_fold(solution.clone(), |program, edit| {
            let old = text(edit, "old");
            let new = text(edit, "new");
            (program.matches(old).count() == 1).then(|| program.replace(old, new))
        });
        program.map(|program| (name.clone(), program)).ok_or(name)
    });
    let fitting: Vec<_> = mistakes.iter().flatten().collect();
    let unfit: Vec<_> = mistakes.iter().filter_map(|mistake| mistake.as_ref().err()).collect();
    let accepted = accepted(lab, &fitting);
    println!("{}: {} mistakes, {} accepted", lab.name, fitting.len(), accepted.len());
    assert!(
        accepted.is_empty() && unfit.is_empty(),
        "accepted: {accepted:#?}\nwith an edit that does not fit: {unfit:#?}"
    );
}

#[test]
#[ignore = "takes long: `cargo xtask ci --only real` or `--only labs` runs it"]
fn a_sample_of_mutants_is_rejected() {
    for name in ["pay-once", "durable-queue", "quorums", "raft-vote"] {
        let lab = Lab::named(name).unwrap();
        let mutants = mutants(lab);
        let listed = listed(lab, &mutants);
        let unlisted: Vec<_> = mutants.iter().filter(|(key, _)| !listed.contains(key)).collect();
        let sample: Vec<_> = unlisted.iter().copied().step_by(unlisted.len().div_ceil(3)).collect();
        assert_eq!(accepted(lab, &sample), Vec::<&String>::new(), "{name}");
    }
}
