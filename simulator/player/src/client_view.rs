//! [`ClientView`]: a client as the page draws it. Readers see captions; the texts of the trace are for those who want
//! all details.

use clusters::Caption;
use engine::OperationResult;
use kernel::NodeId;

use crate::{explanation::Explanation, sentences, timeline::clean_text};

/// A client as the page draws it.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct ClientView {
    /// Its current operation.
    pub(crate) operation: Option<String>,
    /// The node to which it has sent the operation.
    pub(crate) node: Option<NodeId>,
    /// Its last operation with the response, and the outcome: done, refused or unknown.
    pub(crate) last_result: Option<(String, &'static str)>,
    /// The captions of the client's current or last operation: the call, and the result.
    pub(crate) caption: Option<[Caption; 2]>,
}

/// A call that a client sends to a node.
#[derive(Debug)]
pub(crate) struct SentCall {
    pub(crate) call: Caption,
    /// The number of the request, if the client has a session.
    pub(crate) serial: Option<u64>,
}

impl ClientView {
    /// Begins an operation, given its text in the trace.
    pub(crate) fn begin_operation(&mut self, text: &str) {
        self.operation = Some(with_serial(&clean_text(text)));
    }

    /// Sends the current operation to a node, and explains it. Clients of the hash table have no captions.
    pub(crate) fn send_request(
        &mut self,
        client: usize,
        node: Option<NodeId>,
        sent_call: Option<SentCall>,
    ) -> Explanation {
        self.node = node;
        let SentCall { call, serial } = sent_call.unwrap_or_else(|| {
            let operation = self.operation.as_deref().unwrap_or_default();
            let call = match operation.split_once(' ') {
                Some(("get", key)) => Caption::new(["looks up {0}", "cherche {0}"], &[&key]),
                Some(("put", item)) => Caption::new(["stores {0}", "enregistre {0}"], &[&item]),
                _ => Caption::new(["requests {0}", "demande {0}"], &[&operation]),
            };
            SentCall { call, serial: None }
        });
        let explanation = match node {
            Some(node) => {
                let serial = serial.map_or_else(String::new, |serial| format!(" #{serial}"));
                Explanation::new(&sentences::CLIENT_SENDS_REQUEST, &[&client, &node, &serial])
                    .with_captions(&[&call])
            }
            None => Explanation::new(&sentences::CLIENT_FINDS_NO_NODE, &[&client]),
        };
        let result = Caption::new(["no response yet", "pas encore de réponse"], &[]);
        self.caption = Some([call, result]);
        explanation
    }

    /// Ends the current operation, and explains its outcome. `text` is the result in the trace.
    pub(crate) fn end_operation(
        &mut self,
        client: usize,
        outcome: OperationResult,
        text: &str,
        response: Option<Caption>,
    ) -> Explanation {
        let text = clean_text(text);
        let (name, sentence, result) = match outcome {
            OperationResult::Done => {
                let result = response.unwrap_or_else(|| Caption::new(["{0}"; 2], &[&text]));
                ("done", &sentences::CLIENT_GETS_RESPONSE, result)
            }
            OperationResult::Refused => {
                let result = Caption::new(["request refused", "requête refusée"], &[]);
                ("refused", &sentences::CLIENT_IS_REFUSED, result)
            }
            OperationResult::Unknown => {
                let result = Caption::new(["outcome unknown", "issue inconnue"], &[]);
                ("unknown", &sentences::CLIENT_GETS_UNKNOWN, result)
            }
        };
        let operation = self.operation.take().unwrap_or_default();
        let call = self.caption.take().map(|[call, _]| call);
        let call = call.expect("an operation ends after its request was sent");
        let explanation = Explanation::new(sentence, &[&client]).with_captions(&[&call, &result]);
        *self = Self {
            operation: None,
            node: None,
            last_result: Some((format!("{operation}: {text}"), name)),
            caption: Some([call, result]),
        };
        explanation
    }
}

/// A client's operation, with the number that makes a retry harmless: `key0 write 1 #3`.
fn with_serial(text: &str) -> String {
    let Some((operation, session)) = text.split_once(" (client ") else {
        return text.to_owned();
    };
    let serial = session.split(' ').nth(2).unwrap_or_default().trim_end_matches(')');
    format!("{operation} #{serial}")
}
