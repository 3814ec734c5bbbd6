//! Captions for the operations of the clients.

use std::collections::BTreeSet;

use dynamo::{Change, Request};

use super::{clients, history::ChangeId};
use crate::Caption;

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
    if is_change {
        return Caption::done();
    }
    Caption::read(shown.iter().map(ToString::to_string).collect())
}
