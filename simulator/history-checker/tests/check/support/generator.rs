//! Histories of a correct store, and the same ones with one wrong response.

use archipel_history_checker::{EventKind, History, OpEnd, OpInput, OpOutput};

use super::{TestRng, perform, push};

/// The parameters of a history.
#[derive(Clone, Copy)]
pub(crate) struct Shape {
    pub(crate) clients: usize,
    pub(crate) keys: usize,
    pub(crate) operations: usize,
    /// One in this many operations has an unknown outcome.
    pub(crate) unknown_one_in: usize,
    /// The number of values. 0 writes each value once.
    pub(crate) values: usize,
}

/// What a simulated client is doing.
enum ClientState {
    Nothing,
    Invoked(OpInput),
    Performed(OpOutput),
}

struct Client {
    process: u64,
    key: usize,
    state: ClientState,
}

struct SimulatedStore {
    rng: TestRng,
    shape: Shape,
    values: Vec<Option<Vec<u8>>>,
    /// Changes of unknown outcome that have not taken effect yet.
    delayed: Vec<(usize, OpInput)>,
    written: usize,
}

impl SimulatedStore {
    fn value(&mut self) -> Vec<u8> {
        self.written += 1;
        let number = match self.shape.values {
            0 => self.written,
            values => self.rng.below(values),
        };
        number.to_string().into_bytes()
    }

    /// Draws a call. Out of six calls, on average two are reads, two are writes, one is a compare-and-set and one is a
    /// delete.
    fn draw_call(&mut self, key: usize) -> OpInput {
        match self.rng.below(6) {
            0 | 1 => OpInput::Read,
            2 | 3 => OpInput::Write(self.value()),
            4 => OpInput::CompareAndSet { expected: self.values[key].clone(), new: self.value() },
            _ => OpInput::Delete,
        }
    }

    /// Applies a change of unknown outcome, perhaps long after its client gave up.
    fn apply_delayed_change(&mut self) {
        if !self.delayed.is_empty() && self.rng.one_in(20) {
            let (key, call) = self.delayed.swap_remove(self.rng.below(self.delayed.len()));
            perform(&mut self.values[key], &call);
        }
    }

    /// The next event of the client, if it notices one.
    fn next_event(&mut self, client: &mut Client) -> Option<EventKind> {
        match core::mem::replace(&mut client.state, ClientState::Nothing) {
            ClientState::Nothing => {
                client.key = self.rng.below(self.shape.keys);
                let op = self.draw_call(client.key);
                client.state = ClientState::Invoked(op.clone());
                Some(EventKind::Invoke { key: client.key.to_string().into_bytes(), op })
            }
            ClientState::Invoked(call) if self.rng.one_in(self.shape.unknown_one_in) => {
                // One in three never takes effect.
                if !self.rng.one_in(3) {
                    self.delayed.push((client.key, call));
                }
                Some(EventKind::Info)
            }
            ClientState::Invoked(_) if self.rng.one_in(50) => Some(EventKind::Fail),
            ClientState::Invoked(call) => {
                client.state = ClientState::Performed(perform(&mut self.values[client.key], &call));
                None
            }
            ClientState::Performed(response) => Some(EventKind::Ok(response)),
        }
    }
}

/// A history of a correct store: each operation takes effect between its two events or, if its outcome is unknown,
/// perhaps much later.
pub(crate) fn correct_history(seed: u64, shape: &Shape) -> History {
    let mut store = SimulatedStore {
        rng: TestRng(seed),
        shape: *shape,
        values: vec![None; shape.keys],
        delayed: Vec::new(),
        written: 0,
    };
    let client = |process| Client { process, key: 0, state: ClientState::Nothing };
    let mut clients: Vec<Client> = (0..shape.clients as u64).map(client).collect();
    let mut processes = shape.clients as u64;
    let mut history = History::default();
    while history.operations().len() < shape.operations {
        store.apply_delayed_change();
        let client = &mut clients[store.rng.below(shape.clients)];
        if let Some(kind) = store.next_event(client) {
            let is_over = kind == EventKind::Info;
            push(&mut history, client.process, kind);
            if is_over {
                client.process = processes;
                processes += 1;
            }
        }
    }
    history
}

/// The same history with one response changed.
pub(crate) fn with_wrong_response(history: &History, rng: &mut TestRng) -> History {
    let responses: Vec<usize> = history
        .operations()
        .iter()
        .filter_map(|operation| match &operation.end {
            OpEnd::Ok(at, OpOutput::Found(_) | OpOutput::Mismatch | OpOutput::Deleted(_)) => {
                Some(*at)
            }
            _ => None,
        })
        .collect();
    let target = responses[rng.below(responses.len())];
    let old_value = earlier_read_value(history, rng);
    let wrong_response = |response: &OpOutput| match response {
        OpOutput::Found(found) if *found != old_value => OpOutput::Found(old_value.clone()),
        OpOutput::Found(_) => OpOutput::Found(Some(b"never written".to_vec())),
        OpOutput::Mismatch => OpOutput::Written,
        OpOutput::Deleted(was_there) => OpOutput::Deleted(!was_there),
        OpOutput::Written => OpOutput::Mismatch,
    };
    let mut mutant = History::default();
    for (at, event) in history.events().iter().enumerate() {
        let mut event = event.clone();
        if let (true, EventKind::Ok(response)) = (at == target, &event.kind) {
            event.kind = EventKind::Ok(wrong_response(response));
        }
        mutant.push(event).expect("a mutant is as well formed as its original");
    }
    mutant
}

/// A value that some read found. Most wrong responses are values that were right once.
fn earlier_read_value(history: &History, rng: &mut TestRng) -> Option<Vec<u8>> {
    let start = rng.below(history.operations().len());
    history.operations()[start..].iter().find_map(|operation| match &operation.end {
        OpEnd::Ok(_, OpOutput::Found(value)) => Some(value.clone()),
        _ => None,
    })?
}
