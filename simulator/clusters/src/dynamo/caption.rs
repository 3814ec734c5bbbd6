//! [`ClientCaption`]: what a client does or gets, in a few words for readers.

use std::{collections::BTreeSet, fmt};

use dynamo::{Change, Request};

use super::{clients, history::ChangeId};
use crate::Caption;

/// The caption of a client's request or response.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum ClientCaption {
    /// The request that the client is about to send.
    Call(Caption),
    /// The response that the client is about to receive.
    Response(Caption),
}

/// Gets each caption.
pub(super) struct CaptionListener(pub(super) Box<dyn Fn(ClientCaption)>);

impl fmt::Debug for CaptionListener {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.write_str("CaptionListener")
    }
}

/// For example `writes key0 = 17`. A change writes its own number.
pub(super) fn caption_call(request: &Request, id: Option<ChangeId>) -> Caption {
    let key = request.key().map(clients::name).unwrap_or_default();
    match (request, id) {
        (Request::Change { change: Change::Delete | Change::Remove(_), .. }, _) => {
            Caption::new(["deletes {0}", "supprime {0}"], &[&key])
        }
        (Request::Change { .. }, Some(id)) => {
            Caption::new(["writes {0} = {1}", "écrit {0} = {1}"], &[&key, &id])
        }
        _ => Caption::new(["reads {0}", "lit {0}"], &[&key]),
    }
}

/// For example `done` or, for a read, the values.
pub(super) fn caption_response(is_change: bool, shown: &BTreeSet<ChangeId>) -> Caption {
    let values: Vec<String> = shown.iter().map(ToString::to_string).collect();
    match &values[..] {
        _ if is_change => Caption::done(),
        [] => Caption::new(["no value", "aucune valeur"], &[]),
        [value] => Caption::new(["{0}"; 2], &[value]),
        [values @ .., last] => {
            Caption::new(["{0} and {1}", "{0} et {1}"], &[&values.join(", "), last])
        }
    }
}
