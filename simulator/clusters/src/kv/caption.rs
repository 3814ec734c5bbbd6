//! Captions for operations on one key. The Redis-compatible store uses them too.

use engine::RegisterCall;
use history_checker::{OpInput, OpOutput};
use kernel::{Bytes, Wire};
use kv::Command;

use crate::caption::{Caption, WrittenValue, value_text};

/// For example `writes key1 = 17`.
pub(crate) fn caption_call(call: &RegisterCall) -> Caption {
    let key = String::from_utf8_lossy(&call.key_name()).into_owned();
    match &call.call {
        OpInput::Read => Caption::new(["reads {0}", "lit {0}"], &[&key]),
        OpInput::Write(value) => {
            Caption::new(["writes {0} = {1}", "écrit {0} = {1}"], &[&key, &value_text(value)])
        }
        OpInput::CompareAndSet { expected: None, new } => {
            Caption::new(["creates {0} = {1}", "crée {0} = {1}"], &[&key, &value_text(new)])
        }
        OpInput::CompareAndSet { expected: Some(expected), new } => Caption::new(
            ["changes {0} from {1} to {2}", "passe {0} de {1} à {2}"],
            &[&key, &value_text(expected), &value_text(new)],
        ),
        OpInput::Delete => Caption::new(["deletes {0}", "supprime {0}"], &[&key]),
    }
}

/// For example `done` or, for a read, the value.
pub(crate) fn caption_response(call: &RegisterCall, response: &OpOutput) -> Caption {
    match (response, &call.call) {
        (OpOutput::Found(value), _) => {
            Caption::read(value.iter().map(|value| value_text(value)).collect())
        }
        (OpOutput::Written | OpOutput::Deleted(true), _) => Caption::done(),
        (OpOutput::Deleted(false), _) => {
            Caption::new(["there was no value", "il n'y avait aucune valeur"], &[])
        }
        (OpOutput::Mismatch, OpInput::CompareAndSet { expected: Some(expected), .. }) => {
            let texts = ["refused, it was not {0}", "refusé, ce n'était pas {0}"];
            Caption::new(texts, &[&value_text(expected)])
        }
        (OpOutput::Mismatch, _) => Caption::new(["refused, it exists", "refusé, elle existe"], &[]),
    }
}

/// What a command of the key/value store writes, if it is a simulated client's plain write.
pub(super) fn written_value(command: &[u8]) -> Option<WrittenValue> {
    let Ok(Command::Put { key, value, .. }) = Command::from_bytes(Bytes::copy_from_slice(command))
    else {
        return None;
    };
    Some(WrittenValue { key: value_text(&key), value: value_text(&value).parse().ok()? })
}
