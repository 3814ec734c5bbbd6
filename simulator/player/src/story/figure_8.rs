//! Figure 8 of the Raft paper: an entry is replaced although a majority has it on disk.

use kernel::{EntryId, NodeId};

use super::{Choices, INTRODUCTION, Part, Story, immediately, part_run::PartRun};
use crate::timeline::ProcessState;

pub(super) static STORY: Story = Story {
    id: "figure-8",
    title: ["Figure 8 of the Raft paper", "La figure 8 de l'article sur Raft"],
    summary: [
        "Three of five nodes have an entry on disk, and it can still be replaced. This is why a leader does not commit \
         entries of earlier terms by counting replicas.",
        "Trois nœuds sur cinq ont une entrée sur disque, et elle peut encore être remplacée. C'est pourquoi un leader \
         ne valide pas les entrées de mandats antérieurs en comptant les réplicas.",
    ],
    scenario: "--seed 1 --no-faults --nodes 5 --spares 0 --clients 1 --scripted-clients --sessions-percent 0",
    later_scenario: None,
    parts: &[
        Part {
            text: [
                "Five nodes. This is the most difficult figure of the paper, here with real code. Take your \
                 time.",
                "Cinq nœuds. C'est la figure la plus difficile de l'article, ici avec du vrai code. Prenez \
                 votre temps.",
            ],
            ..INTRODUCTION
        },
        Part {
            text: [
                "(a) The leader, node {leader}, can reach only one other node. A client sends it a write, and these \
                 two nodes have the entry on disk.",
                "(a) Le leader, le nœud {leader}, ne peut plus joindre qu'un seul autre nœud. Un client lui envoie une \
                 écriture, et ces deux nœuds ont l'entrée sur disque.",
            ],
            question: [
                "Two of five nodes have the entry. Will it be committed?",
                "Deux nœuds sur cinq ont l'entrée. Sera-t-elle validée ?",
            ],
            choices: Choices::Texts(&[["Yes", "Oui"], ["No", "Non"]], 1),
            actions: |run| {
                let leader = run.leader();
                let cut = run
                    .nodes_except(&[leader])
                    .into_iter()
                    .skip(1)
                    .map(|node| format!("0:cut:{leader}-{node}"));
                cut.chain([format!("1:write:0@{leader}")]).collect()
            },
            is_question_ready: |run| {
                let written = newest_entry(run);
                written.index > run.node_before(run.leader()).commit
                    && holders(run, written).len() == 2
            },
            has_ended: |run| run.elapsed_ms() > 60,
            answer: |run| usize::from(run.node(run.leader()).commit < newest_entry(run).index),
            explanation: [
                "A majority is three of five. The entry is not committed, and the client gets no confirmation.",
                "Une majorité, c'est trois sur cinq. L'entrée n'est pas validée, et le client ne reçoit pas de \
                 confirmation.",
            ],
        },
        Part {
            text: [
                "(b) Both nodes that have the entry crash. Three nodes are left.",
                "(b) Les deux nœuds qui ont l'entrée tombent en panne. Il en reste trois.",
            ],
            question: [
                "Can these three elect a leader that does not have the entry?",
                "Ces trois nœuds peuvent-ils élire un leader qui n'a pas l'entrée ?",
            ],
            choices: Choices::Texts(&[["Yes", "Oui"], ["No", "Non"]], 0),
            actions: |run| {
                let holders = holders(run, newest_entry(run));
                let stopped = holders.iter().map(|node| format!("0:power-cut:{node}"));
                // The timers of the other nodes are delayed, so that there is only one candidate.
                let others = run.nodes_except(&holders).into_iter().skip(1);
                stopped.chain(others.map(|node| format!("0:delay-timer:{node}"))).collect()
            },
            is_question_ready: immediately,
            has_ended: |run| {
                let leaders = run.leaders();
                run.elapsed_ms() > 1
                    && leaders
                        .first()
                        .is_some_and(|leader| run.has_entry(*leader, run.last_entry(*leader)))
            },
            answer: |run| usize::from(run.leaders().is_empty()),
            explanation: [
                "They are a majority, and none of them has ever received the entry. The new leader appends an entry of \
                 its own at the same index.",
                "Ils forment une majorité, et aucun n'a jamais reçu l'entrée. Le nouveau leader ajoute sa propre \
                 entrée au même index.",
            ],
        },
        Part {
            text: [
                "(c) The new leader crashes before a majority has its entry. The first two nodes restart, and can \
                 reach all others again. One of them is elected, and sends the old entry to the others.",
                "(c) Le nouveau leader tombe en panne avant qu'une majorité ait son entrée. Les deux premiers nœuds \
                 redémarrent, et peuvent de nouveau joindre tous les autres. L'un d'eux est élu, et envoie l'ancienne \
                 entrée aux autres.",
            ],
            question: [
                "Soon three of five nodes will have the old entry. Will the leader commit it as soon as they do?",
                "Bientôt, trois nœuds sur cinq auront l'ancienne entrée. Le leader la validera-t-il aussitôt ?",
            ],
            choices: Choices::Texts(&[["Yes", "Oui"], ["No", "Non"]], 1),
            actions: |run| {
                let leader = run.leader();
                let down = run.nodes().filter(|node| run.node(*node).state == ProcessState::Down);
                let back =
                    down.flat_map(|node| [format!("0:heal:{node}"), format!("5:restart:{node}")]);
                let others = run.nodes().filter(|node| run.node(*node).state == ProcessState::Up);
                let others = others.filter(|node| *node != leader);
                drop_messages(run)
                    .chain([format!("0:power-cut:{leader}")])
                    .chain(others.map(|node| format!("0:delay-timer:{node}")))
                    .chain(back)
                    .collect()
            },
            is_question_ready: |run| !run.leaders().is_empty() && run.elapsed_ms() > 5,
            has_ended: |run| run.has_uncommitted_majority(),
            answer: |run| {
                let old = old_entry(run);
                usize::from(run.node(run.leader()).commit < old.index)
            },
            explanation: [
                "The entry belongs to an earlier term, and a leader counts replicas only for entries of its own term. \
                 Once a majority has the first entry of its own term, the leader commits that entry, and with it all \
                 entries before it.",
                "L'entrée date d'un mandat antérieur, et un leader ne compte les réplicas que pour les entrées de son \
                 propre mandat. Dès qu'une majorité a la première de celles-ci, il la valide, et avec elle toutes les \
                 précédentes.",
            ],
        },
        Part {
            text: [
                "(d) The first two nodes crash again, before another node receives an entry of the new term. The \
                 leader of (b) restarts, with its own entry at index 2.",
                "(d) Les deux premiers nœuds retombent en panne, avant qu'un autre nœud reçoive une entrée du nouveau \
                 mandat. Le leader de (b) redémarre, avec sa propre entrée à l'index 2.",
            ],
            question: [
                "A majority had the old entry. Can it still be replaced?",
                "Une majorité avait l'ancienne entrée. Peut-elle encore être remplacée ?",
            ],
            choices: Choices::Texts(&[["Yes", "Oui"], ["No", "Non"]], 0),
            actions: |run| {
                let latest = run.node(run.leader()).term;
                let has_latest = |node: &NodeId| {
                    run.last_entry(*node).term == latest
                        && run.node(*node).state == ProcessState::Up
                };
                let stopped =
                    run.nodes().filter(has_latest).map(|node| format!("0:power-cut:{node}"));
                let down = run.nodes().filter(|node| run.node(*node).state == ProcessState::Down);
                let back = down.map(|node| format!("5:restart:{node}"));
                drop_messages(run).chain(stopped).chain(back).collect()
            },
            is_question_ready: |run| {
                run.nodes().all(|node| run.node(node).state != ProcessState::Starting)
            },
            has_ended: |run| running_holders(run).is_empty(),
            answer: |run| usize::from(!running_holders(run).is_empty()),
            explanation: [
                "The last entry of the restarted node has the latest term, so it wins the election. Its entry replaces \
                 the old one. If the leader in (c) had committed the old entry, a committed write would now be lost.",
                "La dernière entrée du nœud redémarré a le mandat le plus récent : il gagne l'élection. Son entrée \
                 remplace l'ancienne. Si le leader de (c) avait validé celle-ci, une écriture validée serait \
                 maintenant perdue.",
            ],
        },
    ],
};

/// The last entry of the leader.
fn newest_entry(run: &PartRun<'_>) -> EntryId {
    run.last_entry(run.leader())
}

/// The nodes that have the entry on disk.
fn holders(run: &PartRun<'_>, id: EntryId) -> Vec<NodeId> {
    run.nodes().filter(|node| run.has_entry(*node, id)).collect()
}

/// The running nodes that still store the entry that was on a majority when the part began.
fn running_holders(run: &PartRun<'_>) -> Vec<NodeId> {
    let is_up = |node: &NodeId| run.node(*node).state == ProcessState::Up;
    let old = run.old_entry_before().expect("a leader had an entry of an earlier term");
    holders(run, old).into_iter().filter(is_up).collect()
}

/// The last entry of the leader that belongs to an earlier term.
fn old_entry(run: &PartRun<'_>) -> EntryId {
    let view = run.node(run.leader());
    let old = view.log.iter().rev().find(|entry| entry.term < view.term);
    old.map_or_else(EntryId::default, |entry| EntryId { term: entry.term, index: entry.index })
}

/// The actions that drop all messages in flight.
fn drop_messages(run: &PartRun<'_>) -> impl Iterator<Item = String> {
    run.messages().map(|message| format!("0:drop:{}", message.id))
}
