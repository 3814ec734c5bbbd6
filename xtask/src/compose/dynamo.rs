//! The leaderless store: a partitioned node accepts a write, and later also receives the writes of the other nodes.

use super::{
    cluster::{Cluster, CommandOutput, ensure, wait_until},
    exercises::Exercise,
};

pub(super) const MERGE: Exercise = Exercise {
    name: "a leaderless store",
    shows: "a node that was cut off and the other four accepted writes, and both remained",
    play: write_on_both_sides,
};

fn write_on_both_sides(cluster: &Cluster<'_>) -> Result<(), String> {
    let run = |node: u32, args: &[&str]| -> Result<CommandOutput, String> {
        cluster.execute(node, &[&["dynamo"], args, &["--cluster", "127.0.0.1:3000"]].concat())
    };
    cluster.network("disconnect", 1)?;
    for (node, color, quorum) in [(1, "red", "1"), (4, "blue", "2")] {
        let output = run(node, &["put", "color", color, "--blind", "--nodes", quorum])?;
        ensure(output.exit == 0, || format!("node {node} does not accept a write: {output:?}"))?;
    }
    cluster.network("connect", 1)?;
    cluster.wait_until_all_are_ready()?;
    for node in [1, 5] {
        wait_until(&format!("node {node} has both colors"), || {
            let mut colors: Vec<String> =
                run(node, &["get", "color"])?.text.lines().map(str::to_owned).collect();
            colors.sort_unstable();
            Ok(colors == ["blue", "red"])
        })?;
    }
    Ok(())
}
