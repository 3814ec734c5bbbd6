//! Finds the first effect of a mutant: where its run first differs from that of the correct code.

use std::iter;

use clusters::Scenario;

use crate::{
    explanation::{Importance, Language},
    panics::KnownPanic,
    player::Player,
    timeline::Timeline,
    violations::describe_operation,
};

/// Runs a scenario with its mutant and without it, and describes the first notable events that differ. Returns nothing
/// if there are none, or if the scenario has no mutant.
pub(crate) fn describe_difference(
    scenario: &Scenario,
    known_panic: Option<&KnownPanic>,
    language: Language,
) -> Option<String> {
    scenario.mutant?;
    let correct = Player::new(Scenario { mutant: None, ..scenario.clone() })?;
    let mutant = Player::open(scenario.clone(), known_panic.cloned())?;
    let [mut expected, mut found] = [correct, mutant].map(|run| notable_events(run, language));
    let pairs = iter::repeat_with(|| [expected.next(), found.next()]);
    let pair = pairs.take_while(|pair| *pair != [None, None]).find(|[one, other]| one != other)?;
    // If one run's event comes earlier, the other run does nothing notable at that moment.
    let at_ns = pair.iter().flatten().map(|(at_ns, _)| *at_ns).min()?;
    let nothing = language.choose(["Nothing of the kind happens.", "Rien de tel ne se produit."]);
    let [expected, found] = pair.map(|event| match event {
        Some((event_ns, text)) if event_ns == at_ns => text,
        _ => nothing.to_owned(),
    });
    let ms = at_ns / 1_000_000;
    Some(match language {
        Language::English => format!("expected: {expected} ({ms} ms)\ninstead: {found}"),
        Language::French => format!("attendu : {expected} ({ms} ms)\nobtenu : {found}"),
    })
}

/// The sentences of a run with their times. The run advances lazily, as the iterator is consumed.
fn notable_events(mut player: Player, language: Language) -> impl Iterator<Item = (u64, String)> {
    let steps = (0..).map_while(move |index| {
        while player.timeline.steps.len() <= index && !player.is_over() {
            player.run(u64::MAX, 1);
        }
        let step = player.timeline.steps.get(index)?;
        Some(iter::repeat(step.at_ns).zip(describe_step(&player.timeline, index, language)))
    });
    steps.flatten()
}

fn describe_step(timeline: &Timeline, index: usize, language: Language) -> Vec<String> {
    // The captions of the queue's clients leave out tokens and attempts, which a mutant may get wrong.
    let step = &timeline.steps[index];
    let details = timeline.requests.details_at(index);
    let operations =
        details.map(|(client, operation)| describe_operation(client, operation, language));
    let notable = step.explanations_from(Importance::Notable).map(|one| one.text(language));
    operations.chain(notable).collect()
}
