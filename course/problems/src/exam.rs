//! The papers of an exam. Their seeds come from the teacher's secret, which no paper reveals.
//!
//! The generator is public, so whoever knows a problem's seed can read its answer. A seed is therefore a SHA-256 hash
//! of the secret, the variant and the kind, and is never printed.

use std::collections::BTreeSet;

use node_tester::language::Language;
use sha2::{Digest, Sha256};

use crate::{KINDS, Kind, Problem};

/// The most variants of one exam.
pub const VARIANTS_MAX: u64 = 60;

/// The least number of characters in a secret. A learner could try all shorter ones until the paper appears.
pub const SECRET_LENGTH_MIN: usize = 12;

/// One variant of an exam.
#[derive(Debug)]
pub(crate) struct Paper {
    pub(crate) problems: Vec<(&'static Kind, Problem)>,
    /// A checksum of what the paper shows. A key with the same code belongs to this paper.
    pub(crate) code: String,
}

/// The first `count` papers, each with one problem of every kind of these sessions. No problem is on two papers. A
/// paper does not depend on `count`, and a problem depends neither on the other kinds nor on the language.
pub(crate) fn papers(
    secret: &str,
    sessions: &[usize],
    count: u64,
    language: Language,
) -> Vec<Paper> {
    let is_chosen = |kind: &&Kind| kind.sessions.iter().any(|session| sessions.contains(session));
    let mut used = BTreeSet::new();
    let mut papers = Vec::new();
    for variant in 1..=count {
        let mut problems = Vec::new();
        let mut checksum = Sha256::new();
        for kind in KINDS.iter().filter(is_chosen) {
            let seeds = (0..).map(|attempt| seed(secret, variant, kind, attempt));
            let mut candidates =
                seeds.map(|seed| (seed, kind.problem(seed, Language::English).as_printed()));
            let (seed, printed) = candidates
                .find(|(_, printed)| !used.contains(printed))
                .expect("the seeds never end");
            checksum.update(&printed);
            used.insert(printed);
            problems.push((kind, kind.problem(seed, language)));
        }
        let checksum = checksum.finalize();
        papers.push(Paper { problems, code: format!("{:02X}{:02X}", checksum[0], checksum[1]) });
    }
    papers
}

fn seed(secret: &str, variant: u64, kind: &Kind, attempt: u64) -> u64 {
    let hash = Sha256::digest(format!("{} {variant} {attempt} {secret}", kind.id));
    u64::from_le_bytes(*hash.first_chunk().expect("a hash has 32 bytes"))
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use node_tester::language::Language::{English, French};

    use super::{Paper, VARIANTS_MAX, papers};

    const SECRET: &str = "correct-horse-battery";

    #[test]
    fn all_papers_have_the_same_kinds_and_different_problems() {
        let papers = papers(SECRET, &[4, 5, 10], VARIANTS_MAX, English);
        let mut problems = BTreeSet::new();
        for paper in &papers {
            let kinds: Vec<&str> = paper.problems.iter().map(|(kind, _)| kind.id).collect();
            assert_eq!(kinds, ["quorums", "history", "append", "commit"]);
            assert!(
                paper.problems.iter().all(|(_, problem)| problems.insert(problem.as_printed()))
            );
        }
    }

    #[test]
    fn a_paper_can_be_made_again_with_its_secret_and_with_no_other() {
        let second = |secret, count, language| -> Paper {
            papers(secret, &[2, 9], count, language).remove(1)
        };
        let paper = second(SECRET, 5, English);
        assert_eq!(second(SECRET, 2, English).code, paper.code);
        assert_eq!(second(SECRET, 2, French).code, paper.code);

        let other = second("correct-horse-batterz", 2, English);
        assert_ne!(other.code, paper.code);
        assert!(
            other.problems.iter().zip(&paper.problems).all(|((_, own), (_, first))| own != first)
        );
    }

    /// Links and printed papers outlive a release. If this fails, say in the changelog that they have changed.
    #[test]
    fn the_problems_of_a_secret_stay_the_same() {
        let sessions: Vec<usize> = (1..=10).collect();
        let codes: Vec<String> =
            papers(SECRET, &sessions, 3, English).into_iter().map(|paper| paper.code).collect();
        assert_eq!(codes, ["74D8", "F6B0", "B068"]);
    }
}
