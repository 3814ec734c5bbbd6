//! Finds the descendants of a process group that have left it, as each child of PostgreSQL does with `setsid`.

use std::collections::BTreeSet;

use process_table::{RunningProcess, proc_fs, ps};

/// The other process groups that descendants of this group have created. `known` lists the groups that were found
/// earlier.
pub(super) fn find_groups(group: u32, known: &BTreeSet<u32>) -> BTreeSet<u32> {
    let processes = if proc_fs::exists() { proc_fs::started_since(&[group]) } else { ps::all() };
    groups_below(&processes, group, known)
}

fn groups_below(processes: &[RunningProcess], group: u32, known: &BTreeSet<u32>) -> BTreeSet<u32> {
    let mut groups = known.clone();
    loop {
        let members = processes
            .iter()
            .filter(|process| process.group == group || groups.contains(&process.group));
        let members: BTreeSet<u32> = members.map(|member| member.id).collect();
        let founders = processes
            .iter()
            .filter(|process| process.id == process.group && members.contains(&process.parent));
        let count = groups.len();
        groups.extend(founders.map(|founder| founder.group));
        if groups.len() == count {
            return groups;
        }
    }
}

#[cfg(test)]
mod tests {
    use super::{BTreeSet, RunningProcess, groups_below};

    #[test]
    fn only_the_groups_of_descendants_are_found() {
        // Process 14 has joined the lab's own group, and process 15 belongs to another node.
        let rows =
            [(13, 12, 13), (10, 2, 10), (11, 10, 10), (12, 11, 12), (14, 10, 2), (15, 2, 15)];
        let processes = rows.map(|(id, parent, group)| RunningProcess {
            id,
            parent,
            group,
            ..Default::default()
        });
        assert_eq!(groups_below(&processes, 10, &BTreeSet::new()), [12, 13].into());
    }
}
