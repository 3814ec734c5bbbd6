//! Golden scripts of shop and bank, in memory: each file in `scripts/` is one scenario with its expected output. After
//! a deliberate change, run the test with `UPDATE_GOLDENFILES=1` and read the difference.

mod order_lists;
mod overhead;
mod script;
mod test_market;

use std::path::Path;

use market::Market;
use script::Script;

fn run<const IS_ATOMIC: bool>(folder: &str) {
    let folder = Path::new(env!("CARGO_MANIFEST_DIR")).join("scripts").join(folder);
    let scripts = folder_listing::sorted_paths(folder).expect("the folder of scripts");
    assert!(!scripts.is_empty(), "there are scripts");
    for script in scripts {
        println!("{}", script.display());
        let mut runner = Script::new(Market::<IS_ATOMIC>);
        goldenscript::run(&mut runner, &script).expect("the output is as expected");
    }
}

#[test]
fn with_an_outbox_the_shop_and_the_bank_eventually_agree() {
    run::<false>("outbox");
}

#[test]
fn with_a_shared_log_an_order_is_placed_and_paid_in_one_entry() {
    run::<true>("one_log");
}
