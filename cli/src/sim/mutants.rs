//! Lists the mutants: known bugs that the code of a simulated cluster can contain.

use clusters::{MUTANTS, Mutant};
use command::invocation::adapt;

use super::print_line;

/// Prints all mutants with their descriptions.
pub(crate) fn print_mutants() {
    print_line("You can enable one of these known bugs in a simulated cluster. Try:\n");
    print_line(adapt("  archipel sim --mutant b16"));
    print_line(adapt("  archipel play --mutant b16 --nodes 5\n"));
    print_group(
        "In Raft, with the systems kv, queue, redis, chat and shop+bank:",
        Mutant::is_in_raft,
    );
    print_group("In the work queue, with --system queue:", |mutant| mutant.system == "queue");
}

fn print_group(title: &str, is_listed: impl Fn(&Mutant) -> bool) {
    print_line(title);
    for Mutant { name, description, .. } in MUTANTS.iter().filter(|mutant| is_listed(mutant)) {
        print_line(format_args!("  {name:<5} {}", description[0]));
    }
    print_line("");
}
