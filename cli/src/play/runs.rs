//! [`Runs`]: simulated clusters for browsers without WebAssembly, and recordings. Each tab has one, in a thread of its
//! own.
//!
//! ```text
//!   tab ── POST /run/ID ──▶ Runs ──▶ the tab's thread: player::PlayResponder ──▶ response
//! ```

use std::{
    fmt,
    panic::set_hook,
    sync::{Arc, Mutex, PoisonError},
    time::Duration,
};

use player::PlayResponder;
use responder_thread::{Responder, ResponderThread, store_panic_location};

/// The maximum number of tabs with a run. Opening another closes the least recently used run.
const RUNS_MAX: usize = 16;

/// The runs of all tabs, ordered by their last use.
pub(crate) struct Runs {
    runs: Mutex<Vec<Run>>,
    /// Creates the responder of a tab, in its thread.
    make_responder: Arc<dyn Fn() -> Box<dyn Responder> + Send + Sync>,
}

impl Default for Runs {
    fn default() -> Self {
        Self {
            runs: Mutex::default(),
            make_responder: Arc::new(|| Box::new(PlayResponder::default())),
        }
    }
}

impl fmt::Debug for Runs {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.runs.fmt(formatter)
    }
}

/// The run of one tab.
#[derive(Debug)]
struct Run {
    tab: String,
    responder: ResponderThread,
}

impl Runs {
    /// Creates an empty list. From now on, a panic in a run is shown on its page rather than in this terminal.
    pub(crate) fn new() -> Self {
        set_hook(Box::new(store_panic_location));
        Self::default()
    }

    /// Like `new`, for pages that use other responders.
    pub(crate) fn of_responders(
        make_responder: impl Fn() -> Box<dyn Responder> + Send + Sync + 'static,
    ) -> Self {
        Self { make_responder: Arc::new(make_responder), ..Self::new() }
    }

    /// Handles a request of a tab, in the run that it started with `open`.
    pub(super) async fn respond(&self, tab: &str, text: String) -> String {
        self.responder(tab).respond(text).await
    }

    /// Ends the run of a closed tab.
    pub(super) fn close(&self, tab: &str) {
        self.lock().retain(|run| run.tab != tab);
    }

    fn responder(&self, tab: &str) -> ResponderThread {
        let mut runs = self.lock();
        let run = match runs.iter().position(|run| run.tab == tab) {
            Some(position) => runs.remove(position),
            None => {
                if runs.len() == RUNS_MAX {
                    runs.remove(0);
                }
                let make_responder = Arc::clone(&self.make_responder);
                let responder = ResponderThread::start(move || make_responder(), Duration::MAX);
                Run { tab: tab.to_owned(), responder }
            }
        };
        let responder = run.responder.clone();
        runs.push(run);
        responder
    }

    fn lock(&self) -> std::sync::MutexGuard<'_, Vec<Run>> {
        self.runs.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

#[cfg(test)]
mod tests {
    use serde_json::Value;

    use super::{RUNS_MAX, Runs};

    async fn ask(runs: &Runs, tab: &str, request: &str) -> Value {
        serde_json::from_str(&runs.respond(tab, request.to_owned()).await).unwrap()
    }

    #[tokio::test]
    async fn each_tab_has_a_run_of_its_own_until_it_is_closed() {
        let runs = Runs::default();
        let open = |seed| format!(r#"{{"ask": "open", "scenario": "--seed {seed} --no-faults"}}"#);
        for (tab, seed) in [("a", 1), ("b", 2)] {
            assert_eq!(ask(&runs, tab, &open(seed)).await["nodes"], 5, "{tab}");
        }
        let step = r#"{"ask": "run", "until": 1000000, "events": 100}"#;
        assert_eq!(ask(&runs, "a", step).await["isThere"], false);
        runs.close("a");
        assert_eq!(ask(&runs, "a", step).await["error"], "no scenario is open");
        assert_eq!(ask(&runs, "b", step).await["isThere"], false);
        for tab in 0..RUNS_MAX {
            ask(&runs, &tab.to_string(), step).await;
        }
        assert_eq!(ask(&runs, "b", step).await["error"], "no scenario is open");
    }
}
