//! Coroutines: functions that yield and are resumed later.
//!
//! ```text
//!   stack   [ frames of the resumer ][ frames of the coroutine ]      while it runs
//!                                     └─ yield ─▶ Coroutine ─ resume ─▶ back, perhaps to another place
//! ```
//! A yield unwinds the interpreter like an error ([`Error::Yielded`]), but the coroutine's frames are kept. As in Lua
//! 5.1, a coroutine cannot yield across a library function or a metamethod, since those use the thread's stack.

use alloc::{sync::Arc, vec::Vec};

use crate::{
    Error, Host, Lua,
    heap::Upvalue,
    instruction::Instruction as Op,
    machine::{Frame, ReturnValues, call::NESTED_MAX, slow_path::Flow},
    value::Value,
};

/// A coroutine. Positions on the stack are relative to its first value.
#[derive(Clone, Debug, Default)]
pub(crate) struct Coroutine {
    pub(crate) status: Status,
    /// The coroutine's stack while it is suspended. Before the first resume, it holds only the function.
    pub(crate) stack: Vec<Value>,
    frames: Vec<Frame>,
    /// Variables on its stack that closures have captured: the position and the upvalue.
    pub(crate) open: Vec<(u32, u32)>,
    /// Set by the garbage collector if the coroutine is reachable.
    pub(crate) is_marked: bool,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) enum Status {
    /// The coroutine has not started.
    Created,
    Paused,
    /// The coroutine is running, or is waiting for another coroutine that it has resumed.
    Active,
    /// The coroutine has finished. Its heap slot can be reused.
    #[default]
    Dead,
}

/// A coroutine that is running, or is waiting for another coroutine that it has resumed.
#[derive(Clone, Copy, Debug)]
pub(super) struct ActiveCoroutine {
    pub(super) id: u32,
    /// The interpreter's recursion depth at which the coroutine's functions run.
    nested: u32,
}

/// The interpreter's state at the moment when it resumed a coroutine.
struct Resumer {
    frames: usize,
    pinned: usize,
    free: usize,
    nested: u32,
}

impl Coroutine {
    pub(crate) const BYTES: u64 = 144;

    pub(crate) fn new(function: Value) -> Self {
        Self { status: Status::Created, stack: Vec::from([function]), ..Self::default() }
    }

    /// The bytes that count towards the memory limit.
    pub(crate) fn bytes(&self) -> u64 {
        let values = self.stack.len() as u64 * 16 + self.open.len() as u64 * 8;
        Self::BYTES + values + self.frames.len() as u64 * 32
    }

    /// The functions of its frames.
    pub(crate) fn functions(&self) -> impl Iterator<Item = Value> {
        self.frames.iter().map(|frame| Value::Closure(frame.closure))
    }
}

impl Lua {
    /// The result of `coroutine.status`.
    pub(crate) fn coroutine_status(&self, id: u32) -> &'static str {
        match self.heap.coroutines[id as usize].status {
            Status::Created | Status::Paused => "suspended",
            Status::Active if self.running_coroutine() == Some(id) => "running",
            Status::Active => "normal",
            Status::Dead => "dead",
        }
    }

    /// The innermost coroutine; `None` in the main function.
    pub(crate) fn running_coroutine(&self) -> Option<u32> {
        self.active.last().map(|active| active.id)
    }

    /// True if the running coroutine can yield: there is no library function or metamethod between it and this call.
    pub(crate) fn can_yield(&self) -> bool {
        self.active.last().is_some_and(|active| active.nested == self.nested)
    }

    /// Resumes a suspended coroutine and runs it until it yields or ends. The yielded or returned values are in
    /// `return_values`. The inner error is an error that the coroutine raised.
    pub(crate) fn resume(
        &mut self,
        host: &mut dyn Host,
        id: u32,
        arguments: &[Value],
    ) -> Result<Result<(), Value>, Error> {
        if self.nested >= NESTED_MAX {
            return Err(Error::TooDeep);
        }
        let resumer = Resumer {
            frames: self.frames.len(),
            pinned: self.pinned.len(),
            free: self.free,
            nested: self.nested,
        };
        let coroutine = &mut self.heap.coroutines[id as usize];
        let has_begun = coroutine.status == Status::Paused;
        coroutine.status = Status::Active;
        let moved = coroutine.stack.len() as u64;
        self.heap.charge(8 + moved / 4)?;
        self.active.push(ActiveCoroutine { id, nested: self.nested + 1 });
        let result = if has_begun {
            self.continue_coroutine(host, id, arguments)
        } else {
            let function = self.heap.coroutines[id as usize].stack[0];
            self.call_value(host, function, arguments)
        };
        self.active.pop();
        let outcome = match result {
            Ok(()) => Ok(()),
            Err(Error::Yielded) => {
                self.suspend(id, &resumer)?;
                Ok(())
            }
            Err(Error::Raised(value)) => Err(value),
            Err(error) => return Err(error),
        };
        self.frames.truncate(resumer.frames);
        self.pinned.truncate(resumer.pinned);
        self.close(resumer.free);
        self.free = resumer.free;
        self.nested = resumer.nested;
        self.is_in_library = true;
        self.raised_at = None;
        if self.heap.coroutines[id as usize].status == Status::Active {
            self.heap.coroutines[id as usize] = Coroutine::default();
        }
        Ok(outcome)
    }

    /// Moves a coroutine from the stack to the heap.
    fn suspend(&mut self, id: u32, resumer: &Resumer) -> Result<(), Error> {
        let first = resumer.free;
        let last = self.frames.last().expect("a coroutine that yields has a function");
        let registers = self.function_of(last).registers;
        let end = last.base as usize + usize::from(registers);
        let mut frames = self.frames.split_off(resumer.frames);
        for frame in &mut frames {
            frame.base -= first as u32;
            frame.results_base -= first as u32;
        }
        let mut open =
            self.open.split_off(self.open.partition_point(|(at, _)| (*at as usize) < first));
        for (at, upvalue) in &mut open {
            self.heap.upvalues[*upvalue as usize] = Upvalue::Closed(self.stack[*at as usize]);
            *at -= first as u32;
        }
        let stack = self.stack[first..end].to_vec();
        let coroutine = Coroutine { status: Status::Paused, stack, frames, open, is_marked: false };
        self.heap.grow(coroutine.bytes())?;
        self.heap.coroutines[id as usize] = coroutine;
        Ok(())
    }

    /// Moves a coroutine back onto the stack. The arguments become the results of the call in which it yielded.
    fn continue_coroutine(
        &mut self,
        host: &mut dyn Host,
        id: u32,
        arguments: &[Value],
    ) -> Result<(), Error> {
        let first = self.free;
        let coroutine = &mut self.heap.coroutines[id as usize];
        let stack = core::mem::take(&mut coroutine.stack);
        let mut frames = core::mem::take(&mut coroutine.frames);
        let open = core::mem::take(&mut coroutine.open);
        if self.frames.len() + frames.len() > self.depth_max {
            return Err(Error::TooDeep);
        }
        self.reserve(first + stack.len())?;
        self.stack[first..first + stack.len()].copy_from_slice(&stack);
        for frame in &mut frames {
            frame.base += first as u32;
            frame.results_base += first as u32;
        }
        self.frames.append(&mut frames);
        for (at, upvalue) in open {
            let at = at + first as u32;
            // Closures may have changed the variable meanwhile.
            if let Upvalue::Closed(value) = self.heap.upvalues[upvalue as usize] {
                self.stack[at as usize] = value;
            }
            self.heap.upvalues[upvalue as usize] = Upvalue::Open(at);
            self.open.push((at, upvalue));
        }
        self.free = first + stack.len();
        self.nested += 1;
        self.is_in_library = false;
        self.return_values.clear();
        self.return_values.extend_from_slice(arguments);
        self.finish_yield(host)?;
        Ok(())
    }

    /// Completes the pending call to `yield` and continues the coroutine.
    fn finish_yield(&mut self, host: &mut dyn Host) -> Result<(), Error> {
        let frame = *self.frames.last().expect("a paused coroutine has a function");
        let chunk_id = self.heap.closures[frame.closure.0 as usize].chunk;
        let chunk = Arc::clone(self.heap.chunk(chunk_id));
        let base = frame.base as usize;
        let flow = match self.function_of(&frame).code[frame.next as usize - 1] {
            Op::Call { a, results, .. } => {
                self.place_results(ReturnValues::Many, base + usize::from(a), results)?;
                Flow::Next
            }
            Op::TailCall { a, .. } => {
                let slot = base + usize::from(a);
                self.place_results(ReturnValues::Many, slot, 0)?;
                self.return_from_function(slot, 0)?
            }
            other => unreachable!("{other:?} does not call yield directly"),
        };
        if matches!(flow, Flow::Return) {
            return Ok(());
        }
        let result = self.execute(host, chunk_id, &chunk);
        if result.is_err() && self.raised_at.is_none() {
            self.raised_at = self.line(0);
        }
        result
    }

    /// The function of a frame.
    fn function_of(&self, frame: &Frame) -> &crate::program::Function {
        let chunk = self.heap.chunk(self.heap.closures[frame.closure.0 as usize].chunk);
        &chunk.functions[frame.function as usize]
    }
}
