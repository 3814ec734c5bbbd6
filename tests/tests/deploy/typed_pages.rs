//! One test for each page whose commands are typed, so that pages run in parallel.

use std::fs;

use crate::deploy::typed::{BASH, ZSH, follow, root};

macro_rules! pages {
    ($($name:ident: $page:literal,)*) => {
        const PAGES: &[&str] = &[$($page),*];
        $(
            #[test]
            #[ignore = "needs root: `cargo xtask ci --only pages` runs it"]
            fn $name() {
                follow($page, BASH);
            }
        )*
    };
}

pages! {
    readme: "README.md",
    kv: "docs/servers/kv.md",
    queue: "docs/servers/queue.md",
    dht: "docs/servers/dht.md",
    histories: "docs/test/histories.md",
    learn: "docs/learn/book.md",
    store: "docs/store.md",
    shop: "docs/servers/shop.md",
    dynamo: "docs/servers/dynamo.md",
    lab_serve: "docs/learn/lab-serve.md",
    lab: "docs/test/maelstrom.md",
    faults: "docs/faults.md",
    // Both languages of the course have the same commands; another test compares them.
    distributed_systems_one_of_many: "course/book/en/distributed-systems/one-of-many.md",
    distributed_systems_dead_or_slow: "course/book/en/distributed-systems/dead-or-slow.md",
    messages_have_i_paid: "course/book/en/messages/have-i-paid.md",
    messages_press_once: "course/book/en/messages/press-once.md",
    queue_accepted: "course/book/en/queue/accepted.md",
    queue_worker_died: "course/book/en/queue/worker-died.md",
    queue_worker_slow: "course/book/en/queue/worker-slow.md",
    queue_dead_letter: "course/book/en/queue/dead-letter.md",
    queue_growing_queue: "course/book/en/queue/growing-queue.md",
    storage_saved: "course/book/en/storage/saved.md",
    storage_half_a_file: "course/book/en/storage/half-a-file.md",
    storage_last_ticket: "course/book/en/storage/last-ticket.md",
    sharding_find_the_machine: "course/book/en/sharding/find-the-machine.md",
    replication_whose_version: "course/book/en/replication/whose-version.md",
    replication_confirmed_and_gone: "course/book/en/replication/confirmed-and-gone.md",
    partition_last_television: "course/book/en/partition/last-television.md",
    partition_price: "course/book/en/partition/price.md",
    consistency_going_back: "course/book/en/consistency/going-back.md",
    consistency_one_order: "course/book/en/consistency/one-order.md",
    consistency_each_request: "course/book/en/consistency/each-request.md",
    connections_server_speaks: "course/book/en/connections/server-speaks.md",
    connections_quiet_or_dead: "course/book/en/connections/quiet-or-dead.md",
    connections_forgotten: "course/book/en/connections/forgotten.md",
    subscriptions_nobody_listens: "course/book/en/subscriptions/nobody-listens.md",
    chat_one_counter: "course/book/en/chat/one-counter.md",
    chat_nothing_happens: "course/book/en/chat/nothing-happens.md",
    chat_is_she_gone: "course/book/en/chat/is-she-gone.md",
    chat_lost_nothing: "course/book/en/chat/lost-nothing.md",
    agreement_half_of_whom: "course/book/en/agreement/half-of-whom.md",
    election_how_long: "course/book/en/election/how-long.md",
    whole_system_judge: "course/book/en/whole-system/judge.md",
    whole_system_famous_mistakes: "course/book/en/whole-system/famous-mistakes.md",
    hash_table_lookup: "course/book/en/hash-table/lookup.md",
    hash_table_liars: "course/book/en/hash-table/liars.md",
    teachers: "course/book/en/teachers.md",
}

#[test]
#[ignore = "needs root: `cargo xtask ci --only pages` runs it"]
fn the_faults_page_works_in_an_interactive_zsh() {
    follow("docs/faults.md", ZSH);
}

#[test]
fn every_page_of_the_course_with_commands_is_tested() {
    let contents = fs::read_to_string(root().join("course/book/en/SUMMARY.md")).unwrap();
    for name in contents.split("](").skip(1).filter_map(|rest| rest.split(')').next()) {
        // The entries without a file stand for the labs, whose own tests type their commands.
        if name.is_empty() {
            continue;
        }
        let page = format!("course/book/en/{name}");
        let text = fs::read_to_string(root().join(&page)).unwrap();
        let has_commands = text.lines().any(|line| line == "```sh" || line == "```console");
        assert!(!has_commands || PAGES.contains(&page.as_str()), "add {page} to the list above");
    }
}
