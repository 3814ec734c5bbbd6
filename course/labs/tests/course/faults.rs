//! Mistakes in designs other than our solutions, and the faults that later seeds get.

use archipel_labs::{CodeLanguage, Lab, LabFolder};

use crate::judge;

#[test]
#[ignore = "takes long: `cargo xtask ci --only real` runs it"]
fn a_basket_without_tombstones_must_drop_old_dots_of_an_item_present_on_both_sides() {
    let dots = std::fs::read_to_string(judge::root().join("basket/alternatives/dots.py")).unwrap();
    let program = dots
        .replace("live - theirs if", "live - theirs if dot[0] not in {it[0] for it in theirs} and");
    let failure =
        judge::assert_fails(judge::lab("basket"), CodeLanguage::Python, &program, "a wrong merge");
    assert_eq!(failure.rule, "removed-item-returns");
}

#[test]
fn a_variant_that_changes_the_runs_gets_no_swarm_faults() {
    let files =
        vec![("manifest.toml".to_owned(), b"variant-of = 'cache'\n[all-runs]\nrate = 9".to_vec())];
    let folder = LabFolder { name: "variant".to_owned(), path: "variant".to_owned(), files };
    assert_eq!(Lab::read(&folder).unwrap().runs()[0].first_swarm_seed, None);
    assert_eq!(judge::lab("cache").runs()[0].first_swarm_seed, Some(4));
}
