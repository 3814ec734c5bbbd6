//! [`CostTable`]: what a program that has solved a lab costs, beside our solution. It changes no verdict and no score.
//!
//! The program and our solution are both measured in the first run of each kind. Our figures come from the lab's
//! `cost.toml`, which a test keeps up to date, so that a check does not have to run our solution. A short starter also
//! contains the code of later labs, so it is compared with its own solution.

use node_tester::{MILLISECOND_NS, SECOND_NS, cost::Cost, language::Language, translate};
use serde_json::{Value, json};

use crate::{FolderError, Grade, LabFolder, document::Table};

/// A figure gets a remark if it exceeds ours by this factor. Different timers and random numbers can explain a smaller
/// difference.
const REMARK_FACTOR: f64 = 3.0;

/// A row of the table.
struct Measure {
    /// Its name in JSON and in `cost.toml`.
    key: &'static str,
    label: [&'static str; 2],
    decimals: usize,
    /// What to look for if the figure is high.
    question: Option<[&'static str; 2]>,
}

const MEASURES: [Measure; 5] = [
    Measure {
        key: "messages",
        label: ["messages sent", "messages envoyés"],
        decimals: 1,
        question: Some([
            "Does a timer fire more often than it needs to, or does a message go to nodes that do not need it?",
            "Un minuteur se déclenche-t-il trop souvent, ou un message part-il vers des nœuds qui n'en ont pas \
             besoin ?",
        ]),
    },
    Measure {
        key: "bytes",
        label: ["bytes sent", "octets envoyés"],
        decimals: 0,
        question: Some([
            "Do messages repeat what their receiver already has, such as a whole log?",
            "Les messages répètent-ils ce que leur destinataire a déjà, par exemple tout un journal ?",
        ]),
    },
    Measure {
        key: "flushes",
        label: ["flushes of the disk", "flushs du disque"],
        decimals: 2,
        question: Some([
            "Does a node flush when nothing has changed, or once for each record where one flush would do?",
            "Un nœud fait-il un flush quand rien n'a changé, ou un par enregistrement là où un seul suffirait ?",
        ]),
    },
    Measure {
        key: "diskBytes",
        label: ["bytes written to disk", "octets écrits sur disque"],
        decimals: 0,
        question: Some([
            "Does a node save its whole state when saving only the change would be enough?",
            "Un nœud enregistre-t-il tout son état là où le changement suffirait ?",
        ]),
    },
    // The few requests that hit a fault dominate the mean, so a high mean says little about the program.
    Measure {
        key: "latencyMs",
        label: ["mean latency in ms", "latence moyenne en ms"],
        decimals: 1,
        question: None,
    },
];

/// The messages, their bytes, the flushes, the bytes written to disk, and the mean latency in milliseconds. The first
/// four are per request, or per second if the runs have no requests.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct CostFigures(pub [f64; MEASURES.len()]);

impl CostFigures {
    /// The file in a lab's folder that has the figures of its solution.
    pub const FILE: &str = "cost.toml";

    /// The figures of these totals, with three decimals.
    #[must_use]
    pub fn of(cost: &Cost) -> Self {
        let units = match cost.requests {
            0 => cost.duration_ns.max(1) as f64 / SECOND_NS as f64,
            requests => requests as f64,
        };
        let figures = [
            cost.messages as f64 / units,
            cost.bytes as f64 / units,
            cost.flushes as f64 / units,
            cost.disk_bytes as f64 / units,
            cost.latency_ns as f64 / (cost.replies.max(1) * MILLISECOND_NS) as f64,
        ];
        Self(figures.map(|figure| (figure * 1000.0).round() / 1000.0))
    }

    fn read(table: &Table<'_>) -> Result<Self, FolderError> {
        let mut figures = [0.0; MEASURES.len()];
        for (Measure { key, .. }, figure) in MEASURES.iter().zip(&mut figures) {
            let field = table.require(key)?;
            let number = field.argument()?.parse();
            *figure = number.map_err(|_| field.error(format!("`{key}` must be a number.")))?;
        }
        Ok(Self(figures))
    }

    /// Each figure with its key in JSON and in [`Self::FILE`].
    pub fn entries(self) -> impl Iterator<Item = (&'static str, f64)> {
        MEASURES.iter().map(|measure| measure.key).zip(self.0)
    }
}

/// What a lab's solutions cost in its runs, as far as that was measured.
#[derive(Clone, Copy, Debug, Default)]
pub struct SolutionCosts {
    /// The cost of the lab's full solution.
    pub long: Option<CostFigures>,
    /// The cost of the solution of the lab's short starter.
    pub short: Option<CostFigures>,
}

impl SolutionCosts {
    /// The table in [`CostFigures::FILE`] that has the figures of the short solution.
    pub const SHORT_KEY: &str = "short";

    pub(crate) fn read(folder: &LabFolder) -> Result<Self, FolderError> {
        let Some(document) = folder.document(CostFigures::FILE)? else {
            return Ok(Self::default());
        };
        document.read(|whole| {
            let keys = MEASURES.map(|measure| measure.key);
            let table = whole.table(&[&keys[..], &[Self::SHORT_KEY]].concat())?;
            Ok(Self {
                long: Some(CostFigures::read(&table)?),
                short: table
                    .read(Self::SHORT_KEY, |field| CostFigures::read(&field.table(&keys)?))?,
            })
        })
    }

    /// The baseline figures for a program, depending on whether it began as a short starter.
    #[must_use]
    pub const fn get(self, is_short: bool) -> Option<CostFigures> {
        if is_short { self.short } else { self.long }
    }
}

/// The cost of a program that has solved its lab.
#[derive(Clone, Copy, Debug)]
pub struct CostTable {
    yours: CostFigures,
    /// The figures of our solution; `None` unless it was measured in the same runs.
    ours: Option<CostFigures>,
    has_requests: bool,
    language: Language,
}

impl Grade {
    /// The cost, if the lab is solved and has random runs.
    #[must_use]
    pub fn cost_table(&self) -> Option<CostTable> {
        let plan = &self.plan;
        let has_our_runs = !plan.is_real_time && *plan.seeds.as_ref()?.start() == 1;
        (self.is_solved() && self.seeds_passed > 0).then(|| CostTable {
            yours: CostFigures::of(&self.cost),
            ours: if has_our_runs { plan.lab.cost.get(plan.is_short) } else { None },
            has_requests: self.cost.requests > 0,
            language: plan.language,
        })
    }
}

impl CostTable {
    /// The cells of each row, beginning with the heads of the columns.
    pub(crate) fn rows(&self) -> Vec<Vec<String>> {
        let language = self.language;
        let (title, count) = match self.has_requests {
            true => (["Cost per request", "Coût par requête"], MEASURES.len()),
            false => (["Cost per second", "Coût par seconde"], MEASURES.len() - 1),
        };
        let heads = [title, ["your program", "votre programme"]].into_iter();
        let heads = heads.chain(self.ours.map(|_| ["our solution", "notre solution"]));
        let mut rows = vec![heads.map(|head| language.choose(head).to_owned()).collect()];
        for (index, Measure { label, decimals, .. }) in MEASURES.iter().enumerate().take(count) {
            let mut row = vec![language.choose(*label).to_owned()];
            for figures in [self.yours].into_iter().chain(self.ours) {
                let number = format!("{:.*}", *decimals, figures.0[index]);
                row.push(number.replace('.', language.choose([".", ","])));
            }
            rows.push(row);
        }
        rows
    }

    /// A remark about each figure that is far above ours.
    #[must_use]
    pub fn remarks(&self) -> Vec<String> {
        let language = self.language;
        let remark = |(index, measure): (usize, &Measure)| {
            let ours = Some(self.ours?.0[index]).filter(|ours| *ours > 0.0)?;
            let factor =
                Some(self.yours.0[index] / ours).filter(|factor| *factor >= REMARK_FACTOR)?;
            let label = language.choose(measure.label);
            let question = language.choose(measure.question?);
            Some(translate!(
                language,
                "The number of {label} is {factor:.0} times that of our solution, which is allowed. {question}",
                "Le total des {label} vaut {factor:.0} fois le nôtre, ce qui ne viole aucune règle. {question}"
            ))
        };
        MEASURES.iter().enumerate().filter_map(remark).collect()
    }

    /// The table and its remarks, for a terminal.
    #[must_use]
    pub fn text(&self) -> String {
        let line = |row: Vec<String>| {
            row[1..]
                .iter()
                .fold(format!("  {:<24}", row[0]), |line, cell| format!("{line}{cell:>17}"))
        };
        let table = self.rows().into_iter().map(line).collect::<Vec<_>>().join("\n");
        [vec![table], self.remarks()].concat().join("\n\n")
    }

    /// The field `cost` of `archipel lab check --json`.
    #[must_use]
    pub fn to_json(&self) -> Value {
        let object = |figures: CostFigures| figures.entries().collect::<Value>();
        json!({
            "per": if self.has_requests { "request" } else { "second" },
            "yours": object(self.yours),
            "ours": self.ours.map(object),
            "remarks": self.remarks(),
        })
    }
}
