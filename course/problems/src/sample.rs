//! [`Sample`]: a thousand variants of a kind, and the checks that every kind must pass.

use std::collections::{BTreeMap, BTreeSet};

use node_tester::language::Language;

use crate::{Answer, Problem, dice::Dice, kinds::Variant};

const SEEDS: usize = 1000;

/// The keys of a problem's questions, as [`Answer::key`] gives them.
pub(crate) type Keys = Vec<Vec<usize>>;

pub(crate) struct Sample<V> {
    pub(crate) variants: Vec<V>,
    keys: Vec<Keys>,
}

impl<V: Variant> Sample<V> {
    /// Draws the variants. They must be varied, and have the same answers in both languages.
    pub(crate) fn draw() -> Self {
        let variants: Vec<V> =
            (0..SEEDS as u64).map(|seed| V::draw(&mut Dice::new(seed))).collect();
        let mut keys = Vec::new();
        let mut situations = BTreeSet::new();
        for variant in &variants {
            let [english, french] = Language::ALL.map(|language| variant.describe(language));
            assert_eq!(keys_of(&english), keys_of(&french));
            assert_is_well_formed(&english);
            keys.push(keys_of(&english));
            situations.insert(english.as_printed());
        }
        assert!(situations.len() > SEEDS * 8 / 10, "only {} variants differ", situations.len());
        Self { variants, keys }
    }

    pub(crate) fn assert_agrees_with(&self, solver: impl Fn(&V) -> Keys) {
        for (seed, (variant, keys)) in self.variants.iter().zip(&self.keys).enumerate() {
            assert_eq!(*keys, solver(variant), "seed {seed}");
        }
    }

    /// No constant answer to a question is right in more than this share of the variants.
    pub(crate) fn assert_best_guess_at_most(&self, percent_max: usize) {
        for question in 0..self.keys[0].len() {
            let mut counts: BTreeMap<&[usize], usize> = BTreeMap::new();
            for keys in &self.keys {
                *counts.entry(&keys[question]).or_default() += 1;
            }
            let percent = counts.values().max().unwrap() * 100 / SEEDS;
            println!("question {question}: the best guess is right in {percent}%");
            assert!(percent <= percent_max, "question {question}: {counts:?}");
        }
    }

    /// A wrong rule gives a wrong answer to this question in at least this share of the variants.
    pub(crate) fn assert_rule_fails(
        &self,
        name: &str,
        question: usize,
        percent_min: usize,
        rule: impl Fn(&V) -> Vec<usize>,
    ) {
        let variants = self.variants.iter().zip(&self.keys);
        let failures = variants.filter(|(variant, keys)| rule(variant) != keys[question]).count();
        let percent = failures * 100 / SEEDS;
        println!("\"{name}\" fails in {percent}%");
        assert!(percent >= percent_min, "\"{name}\" fails in only {percent}% of the variants");
    }
}

fn keys_of(problem: &Problem) -> Keys {
    problem.questions.iter().map(|question| question.answer.key()).collect()
}

fn assert_is_well_formed(problem: &Problem) {
    for question in &problem.questions {
        let key = question.answer.key();
        assert!(!key.is_empty() && !question.why.is_empty(), "{problem:?}");
        if let Answer::One { choices, .. } | Answer::Several { choices, .. } = &question.answer {
            assert!(key.is_sorted() && key.iter().all(|right| *right < choices.len()));
            assert_eq!(choices.iter().collect::<BTreeSet<_>>().len(), choices.len(), "{problem:?}");
        }
    }
}

/// All subsets of the items that have this size.
pub(crate) fn subsets(items: &[usize], size: usize) -> Vec<Vec<usize>> {
    let subset = |bits: usize| -> Vec<usize> {
        let positions = (0..items.len()).filter(|position| bits >> position & 1 == 1);
        positions.map(|position| items[position]).collect()
    };
    (0..1 << items.len()).map(subset).filter(|subset| subset.len() == size).collect()
}
