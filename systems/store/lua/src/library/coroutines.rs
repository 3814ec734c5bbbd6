//! The library `coroutine`.

use alloc::vec::Vec;

use crate::{
    Error,
    heap::LIBRARY,
    library::Function,
    machine::{Call, Coroutine, ReturnValues},
    value::{LibraryId, Value},
};

/// The number of this library, which follows those of `LIBRARIES`.
pub(super) const NUMBER: u8 = 8;

/// Functions with a name in parentheses are not in the table.
pub(super) const FUNCTIONS: &[(&str, Function)] = &[
    ("(wrapped)", resume_wrapped),
    ("create", create),
    ("resume", resume),
    ("running", running),
    ("status", status),
    ("wrap", wrap),
    ("yield", yield_values),
];

/// The function that `wrap` returns.
const WRAPPED: LibraryId = LibraryId((NUMBER as u16) << 8);

fn new_coroutine(call: &mut Call<'_>) -> Result<Value, Error> {
    match call.get(0) {
        function @ Value::Closure(closure)
            if call.lua.heap.closures[closure.0 as usize].chunk != LIBRARY =>
        {
            call.lua.heap.coroutine(Coroutine::new(function))
        }
        _ => Err(call.bad_argument(0, "Lua function expected")),
    }
}

fn create(call: &mut Call<'_>) -> Result<ReturnValues, Error> {
    new_coroutine(call).map(ReturnValues::One)
}

fn coroutine(call: &mut Call<'_>) -> Result<u32, Error> {
    match call.get(0) {
        Value::Coroutine(id) => Ok(id),
        _ => Err(call.bad_argument(0, "coroutine expected")),
    }
}

/// Resumes a coroutine. The inner error is the reason why it failed.
fn run(call: &mut Call<'_>, id: u32, arguments: &[Value]) -> Result<Result<(), Value>, Error> {
    match call.lua.coroutine_status(id) {
        "suspended" => call.lua.resume(call.host, id, arguments),
        status => {
            let text = alloc::format!("cannot resume {status} coroutine");
            call.lua.string(text.as_bytes()).map(Err)
        }
    }
}

fn resume(call: &mut Call<'_>) -> Result<ReturnValues, Error> {
    let id = coroutine(call)?;
    let arguments: Vec<Value> = call.rest(1).into();
    match run(call, id, &arguments)? {
        Ok(()) => {
            call.lua.return_values.insert(0, Value::Boolean(true));
            Ok(ReturnValues::Many)
        }
        Err(error) => Ok(call.return_many(&[Value::Boolean(false), error])),
    }
}

fn wrap(call: &mut Call<'_>) -> Result<ReturnValues, Error> {
    let coroutine = new_coroutine(call)?;
    call.lua.heap.bind_function(WRAPPED, &[coroutine]).map(ReturnValues::One)
}

fn resume_wrapped(call: &mut Call<'_>) -> Result<ReturnValues, Error> {
    let Value::Coroutine(id) = call.bound_value(0) else {
        return Err(call.bad_argument(0, "coroutine expected"));
    };
    let arguments: Vec<Value> = call.rest(0).into();
    match run(call, id, &arguments)? {
        Ok(()) => Ok(ReturnValues::Many),
        // A string error is prefixed with the position of this call.
        Err(error @ Value::String(_)) => {
            let position = if call.is_direct { call.lua.position(1) } else { Vec::new() };
            Err(call.lua.raise_at(position, error))
        }
        Err(error) => Err(Error::Raised(error)),
    }
}

fn yield_values(call: &mut Call<'_>) -> Result<ReturnValues, Error> {
    if !call.is_direct || !call.lua.can_yield() {
        let text = b"attempt to yield across metamethod/C-call boundary";
        return Err(call.lua.raise(text.to_vec()));
    }
    call.return_rest(0);
    Err(Error::Yielded)
}

fn status(call: &mut Call<'_>) -> Result<ReturnValues, Error> {
    let id = coroutine(call)?;
    let status = call.lua.coroutine_status(id);
    call.lua.string(status.as_bytes()).map(ReturnValues::One)
}

fn running(call: &mut Call<'_>) -> Result<ReturnValues, Error> {
    Ok(call.lua.running_coroutine().map_or(Value::Nil, Value::Coroutine).into())
}
