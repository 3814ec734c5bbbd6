//! Records the requests and responses of all clients, and checks the history.

use std::{
    collections::BTreeSet,
    fs,
    path::Path,
    sync::{
        Mutex, MutexGuard, PoisonError,
        atomic::{AtomicU64, Ordering},
    },
    time::Instant,
};

use history_checker::{Event, EventKind, History, Limits, OpInput, Outcomes, Process, Verdict};

/// The history so far, shared by all clients of a test.
#[derive(Debug)]
pub(crate) struct Recorder {
    start: Instant,
    processes: AtomicU64,
    history: Mutex<History>,
}

impl Recorder {
    pub(crate) fn new() -> Self {
        Self {
            start: Instant::now(),
            processes: AtomicU64::new(0),
            history: Mutex::new(History::default()),
        }
    }

    /// Returns a new process number for the history.
    pub(crate) fn process(&self) -> Process {
        Process(self.processes.fetch_add(1, Ordering::Relaxed))
    }

    /// Records that `process` is about to send a request.
    pub(crate) fn record_request(&self, process: Process, key: &str, op: OpInput) {
        self.push(process, EventKind::Invoke { key: key.as_bytes().to_vec(), op });
    }

    /// Records the result of a request. Returns the process to continue as, which is a new one after an unknown
    /// outcome.
    pub(crate) fn record_result(&self, process: Process, event: EventKind) -> Process {
        let is_over = event == EventKind::Info;
        self.push(process, event);
        if is_over { self.process() } else { process }
    }

    fn push(&self, process: Process, kind: EventKind) {
        let mut history = self.history();
        let since_start = self.start.elapsed().as_nanos();
        let time_ns = u64::try_from(since_start).expect("a test ends within 500 years");
        let pushed = history.push(Event { time_ns, process, kind });
        pushed.expect("a client sends one request at a time and records its result");
    }

    fn history(&self) -> MutexGuard<'_, History> {
        self.history.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// All keys in the history.
    pub(crate) fn keys(&self) -> BTreeSet<String> {
        let history = self.history();
        let keys = history.operations().iter().map(|operation| &operation.input.key);
        keys.map(|key| String::from_utf8_lossy(key).into_owned()).collect()
    }

    /// The number of completed writes so far, including failed comparisons.
    pub(crate) fn writes(&self) -> u64 {
        self.history().outcomes().writes
    }

    /// Checks the history: no acknowledged write is lost, and no read is stale. A history that is not linearizable is
    /// written to `folder`.
    pub(crate) fn judge(&self, folder: &Path) -> Outcomes {
        let history = self.history();
        match history_checker::check_linearizability(&history, Limits::default()) {
            Verdict::Linearizable => {}
            Verdict::NotLinearizable(witness) => {
                let file = folder.join("history.txt");
                let lines: Vec<String> =
                    history.operations().iter().map(ToString::to_string).collect();
                fs::write(&file, lines.join("\n")).expect("the folder of the test can be written");
                let key = String::from_utf8_lossy(&witness.key).into_owned();
                panic!(
                    "the history is not linearizable at the key {key}, {witness}\nAll operations: {}",
                    file.display()
                );
            }
            Verdict::Unknown => panic!("the history is too entangled to be judged"),
        }
        history.outcomes()
    }
}

#[cfg(test)]
mod tests {
    use std::panic::catch_unwind;

    use harness::Folder;
    use history_checker::{EventKind, OpInput, OpOutput};

    use super::Recorder;

    /// Records an acknowledged write and a read that returned `found`, and checks the history.
    fn judge_read(folder: &Folder, found: Option<&str>) {
        let recorder = Recorder::new();
        let process = recorder.process();
        recorder.record_request(process, "a", OpInput::Write(b"1".to_vec()));
        recorder.record_result(process, EventKind::Ok(OpOutput::Written));
        recorder.record_request(process, "a", OpInput::Read);
        let found = found.map(|value| value.as_bytes().to_vec());
        recorder.record_result(process, EventKind::Ok(OpOutput::Found(found)));
        let tally = recorder.judge(folder);
        assert_eq!((tally.writes, tally.reads), (1, 1));
    }

    #[test]
    fn a_history_in_which_a_read_sees_the_write_is_accepted() {
        judge_read(&Folder::new("recorder"), Some("1"));
    }

    #[test]
    fn a_write_that_was_lost_is_noticed() {
        let folder = Folder::new("recorder");
        let panic = catch_unwind(|| judge_read(&folder, None)).unwrap_err();
        assert!(panic.downcast_ref::<String>().unwrap().contains("not linearizable at the key a"));
    }
}
