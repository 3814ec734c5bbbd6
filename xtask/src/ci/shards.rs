//! Divides the full level into shards, which GitHub runs on separate machines. Steps that need the same build are in
//! the same shard.

use super::steps::{Level, Step, TOOLS};

/// The catch-all shard for steps that no other shard lists, so that a new step cannot be forgotten.
const REST: &str = "sources";

const SHARDS: [(&str, &[&str]); 6] = [
    ("tests", &["test", "chores", "models", "next", "upgrade"]),
    ("real", &["real"]),
    ("clients", &["clients", "foreign", "protocol"]),
    ("course", &["projects", "lab-mutants", "runtimes", "pages", "book"]),
    ("release", &["wasm", "release", "play", "course", "compose", "package", "seeds"]),
    ("platforms", &["macos", "arm", "windows"]),
];

fn names() -> Vec<&'static str> {
    [REST].into_iter().chain(SHARDS.map(|(name, _)| name)).collect()
}

/// The steps of a shard. Each installs its own tools.
pub(super) fn steps(shard: &str) -> Result<Vec<&'static Step>, String> {
    if !names().contains(&shard) {
        return Err(format!(
            "the shard `{shard}` does not exist; the shards are: {}",
            names().join(", ")
        ));
    }
    let shard_of = |step| {
        SHARDS.iter().find(|(_, steps)| steps.contains(&step)).map_or(REST, |(name, _)| name)
    };
    let mut steps = Level::Full.steps();
    steps.retain(|step| step.name == TOOLS || shard_of(step.name) == shard);
    Ok(steps)
}

#[cfg(test)]
mod tests {
    use super::{Level, SHARDS, names, steps};

    #[test]
    fn the_matrix_on_github_runs_each_step_of_the_full_level_once() {
        let workflow = include_str!("../../../.github/workflows/full.yml");
        assert!(workflow.contains(&format!("shard: [{}]", names().join(", "))));
        let count_without_tools = |shard| steps(shard).unwrap().len() - 1;
        for (shard, listed) in SHARDS {
            assert_eq!(count_without_tools(shard), listed.len(), "{shard}");
        }
        let count: usize = names().into_iter().map(count_without_tools).sum();
        assert_eq!(count, Level::Full.steps().len() - 1);
    }
}
