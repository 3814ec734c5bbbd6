//! Session 1: how much a bank charges when requests and responses are lost, with and without idempotency keys.

use node_tester::{language::Language, translate};

use super::Variant;
use crate::{Answer, Figure, Problem, Question, dice::Dice, wording::letter};

const ATTEMPTS: usize = 6;

/// A shop's attempts to charge a card for three purchases.
#[derive(Debug)]
pub(super) struct Retries {
    attempts: Vec<Attempt>,
}

#[derive(Clone, Copy, Debug)]
struct Attempt {
    euros: usize,
    key: char,
    fate: Fate,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Fate {
    RequestLost,
    ResponseLost,
    Answered,
}

impl Variant for Retries {
    fn draw(dice: &mut Dice) -> Self {
        dice.until(|dice| {
            let retries = Self::play(dice);
            let is_instructive = retries.attempts.len() == ATTEMPTS
                && retries.attempts.iter().any(|attempt| attempt.fate == Fate::RequestLost)
                && retries.total(false) != retries.total(true);
            is_instructive.then_some(retries)
        })
    }

    fn describe(&self, language: Language) -> Problem {
        let statement = language.choose([
            "A shop asks a bank to charge a card for three purchases. When no response comes, the shop tries again, \
             not always with the same idempotency key, or it gives up. A cross marks a lost message, and the bank \
             never crashes.",
            "Une boutique demande à une banque de débiter une carte pour trois achats. Sans réponse, elle réessaie, \
             pas toujours avec la même clé d'idempotence, ou bien elle abandonne. Une croix marque un message perdu, \
             et la banque ne tombe jamais en panne.",
        ]);
        let questions = [false, true].map(|remembers_keys| self.question(remembers_keys, language));
        Problem {
            statement: vec![statement.to_owned()],
            figure: self.figure(language),
            questions: questions.into(),
        }
    }
}

impl Retries {
    fn play(dice: &mut Dice) -> Self {
        let mut attempts = Vec::new();
        let mut keys = (0..).map(letter);
        for euros in dice.shuffled([10, 20, 30, 40, 50, 70]).into_iter().take(3) {
            let mut key = 'A';
            for number in 0..dice.roll(1..=3) {
                // The shop sometimes makes the mistake of retrying with a new key.
                if number == 0 || dice.one_in(4) {
                    key = keys.next().expect("the keys never end");
                }
                let fate = dice.pick(&[Fate::RequestLost, Fate::ResponseLost, Fate::Answered]);
                attempts.push(Attempt { euros, key, fate });
                if fate == Fate::Answered {
                    break;
                }
            }
        }
        Self { attempts }
    }

    /// For each attempt, whether the bank charges the card.
    fn charges(&self, remembers_keys: bool) -> Vec<bool> {
        let mut known_keys = Vec::new();
        let is_charged = |attempt: &Attempt| {
            if attempt.fate == Fate::RequestLost || known_keys.contains(&attempt.key) {
                return false;
            }
            if remembers_keys {
                known_keys.push(attempt.key);
            }
            true
        };
        self.attempts.iter().map(is_charged).collect()
    }

    fn total(&self, remembers_keys: bool) -> usize {
        let attempts = self.attempts.iter().zip(self.charges(remembers_keys));
        attempts.filter(|(_, is_charged)| *is_charged).map(|(attempt, _)| attempt.euros).sum()
    }

    fn figure(&self, language: Language) -> Figure {
        let mut lines = Vec::new();
        let mut description = Vec::new();
        for attempt in &self.attempts {
            let request = attempt.label(language);
            let (arrow, response, fate) = match attempt.fate {
                Fate::RequestLost => ("-x", None, ["the request is lost", "la requête se perd"]),
                Fate::ResponseLost => {
                    ("->", Some("-x"), ["the response is lost", "la réponse se perd"])
                }
                Fate::Answered => {
                    ("->", Some("-->"), ["the response arrives", "la réponse arrive"])
                }
            };
            lines.push(format!("shop {arrow} bank: {request}"));
            lines.extend(response.map(|arrow| format!("bank {arrow} shop")));
            let fate = language.choose(fate);
            description.push(translate!(language, "{request}: {fate}.", "{request} : {fate}."));
        }
        let parts = [["shop: Shop", "shop: Boutique"], ["bank: Bank", "bank: Banque"]];
        let parts = parts.map(|part| language.choose(part).to_owned()).into();
        Figure::Diagram { kind: "sequence", parts, lines, description }
    }

    fn question(&self, remembers_keys: bool, language: Language) -> Question {
        let asks = language.choose(if remembers_keys {
            [
                "How many euros does the bank charge in total if it remembers every key that it has received?",
                "Combien d'euros la banque débite-t-elle en tout si elle retient chaque clé reçue ?",
            ]
        } else {
            [
                "How many euros does the bank charge in total if it ignores the keys?",
                "Combien d'euros la banque débite-t-elle en tout si elle ignore les clés ?",
            ]
        });
        let explain = |(attempt, is_charged): (&Attempt, bool)| {
            let request = attempt.label(language);
            let effect = language.choose(match (attempt.fate, is_charged) {
                (Fate::RequestLost, _) => ["never reaches the bank", "n'atteint pas la banque"],
                (_, false) => {
                    ["not charged, since the key is known", "pas de débit, la clé est connue"]
                }
                (Fate::ResponseLost, true) => [
                    "charged, although the shop does not learn it",
                    "débit, même si la boutique ne l'apprend pas",
                ],
                (Fate::Answered, true) => ["charged", "débit"],
            });
            translate!(language, "{request}: {effect}.", "{request} : {effect}.")
        };
        Question {
            asks: asks.to_owned(),
            answer: Answer::Numbers(vec![self.total(remembers_keys)]),
            why: self.attempts.iter().zip(self.charges(remembers_keys)).map(explain).collect(),
        }
    }
}

impl Attempt {
    fn label(&self, language: Language) -> String {
        let Self { euros, key, .. } = self;
        translate!(language, "€{euros}, key {key}", "{euros} €, clé {key}")
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::{Attempt, Fate, Retries};
    use crate::sample::Sample;

    fn arrived(retries: &Retries) -> impl Iterator<Item = &Attempt> {
        retries.attempts.iter().filter(|attempt| attempt.fate != Fate::RequestLost)
    }

    #[test]
    fn the_totals_match_brute_force_and_cannot_be_guessed() {
        let sample = Sample::<Retries>::draw();
        sample.assert_agrees_with(|retries| {
            let distinct: BTreeSet<(char, usize)> =
                arrived(retries).map(|attempt| (attempt.key, attempt.euros)).collect();
            let without_keys = arrived(retries).map(|attempt| attempt.euros).sum();
            vec![vec![without_keys], vec![distinct.iter().map(|(_, euros)| euros).sum()]]
        });
        sample.assert_best_guess_at_most(20);
        sample.assert_rule_fails("no response means no charge", 0, 90, |retries| {
            let answered = arrived(retries).filter(|attempt| attempt.fate == Fate::Answered);
            vec![answered.map(|attempt| attempt.euros).sum()]
        });
        sample.assert_rule_fails(
            "keys give exactly one charge for each purchase",
            1,
            35,
            |retries| {
                let prices: BTreeSet<usize> =
                    retries.attempts.iter().map(|attempt| attempt.euros).collect();
                vec![prices.iter().sum()]
            },
        );
    }
}
