//! [`ClientView`]: a client as the page draws it. Readers see captions; the texts of the trace are for those who want
//! all details.

use clusters::{Caption, CaptionData};
use engine::{InvokedOperation, OperationResult};
use kernel::NodeId;

use crate::{explanation::Explanation, sentences, timeline::clean_text};

/// A client as the page draws it.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct ClientView {
    /// Its current operation.
    pub(crate) operation: Option<String>,
    /// The node to which it has sent the operation.
    pub(crate) node: Option<NodeId>,
    pub(crate) last_result: Option<LastResult>,
    /// The captions of its current or last operation.
    pub(crate) caption: Option<OperationCaption>,
}

/// How the last operation of a client has ended.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct LastResult {
    /// The operation and its response, as the trace has them.
    pub(crate) text: String,
    pub(crate) outcome: OperationResult,
}

/// An operation in a few words.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct OperationCaption {
    pub(crate) call: Caption,
    pub(crate) result: Caption,
}

/// A call that a client sends to a node.
#[derive(Debug)]
pub(crate) struct SentCall {
    pub(crate) call: Caption,
    /// The number of the request, if the client has a session.
    pub(crate) serial: Option<u64>,
}

impl ClientView {
    /// The outcome of the last operation that has ended.
    pub(crate) fn outcome(&self) -> Option<OperationResult> {
        self.last_result.as_ref().map(|result| result.outcome)
    }

    /// Begins an operation. It is shown with the number that makes a retry harmless: `key0 write 1 #3`.
    pub(crate) fn begin_operation(&mut self, operation: &InvokedOperation) {
        let serial = describe_serial(operation.session.map(|session| session.serial));
        self.operation = Some(clean_text(&operation.text) + &serial);
    }

    /// Sends the current operation to a node, and explains it.
    pub(crate) fn send_request(
        &mut self,
        client: usize,
        node: Option<NodeId>,
        sent_call: Option<SentCall>,
    ) -> Explanation {
        self.node = node;
        let SentCall { call, serial } =
            sent_call.expect("every system reports the caption of a call before it is sent");
        let explanation = match node {
            Some(node) => {
                let serial = describe_serial(serial);
                Explanation::new(&sentences::CLIENT_SENDS_REQUEST, &[&client, &node, &serial])
                    .with_captions(&[&call])
            }
            None => Explanation::new(&sentences::CLIENT_FINDS_NO_NODE, &[&client]),
        };
        let result = Caption::new(["no response yet", "pas encore de réponse"], &[]);
        self.caption = Some(OperationCaption { call, result });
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
        let (sentence, result) = match outcome {
            OperationResult::Done => {
                let result = response.unwrap_or_else(|| Caption::new(["{0}"; 2], &[&text]));
                (&sentences::CLIENT_GETS_RESPONSE, result)
            }
            OperationResult::Refused => {
                let result = Caption::new(["request refused", "requête refusée"], &[]);
                (&sentences::CLIENT_IS_REFUSED, result)
            }
            OperationResult::Unknown => {
                let result = Caption::new(["outcome unknown", "issue inconnue"], &[]);
                (&sentences::CLIENT_GETS_UNKNOWN, result)
            }
        };
        let operation = self.operation.take().unwrap_or_default();
        let call = self.caption.take().map(|caption| caption.call);
        let call = call.expect("an operation ends after its request was sent");
        let explanation = Explanation::new(sentence, &[&client]).with_captions(&[&call, &result]);
        *self = Self {
            operation: None,
            node: None,
            last_result: Some(LastResult { text: format!("{operation}: {text}"), outcome }),
            caption: Some(OperationCaption { call, result }),
        };
        explanation
    }
}

/// ` #3`, or nothing for a request without a number.
fn describe_serial(serial: Option<u64>) -> String {
    serial.map_or_else(String::new, |serial| format!(" #{serial}"))
}

/// The values that a read has found, if this is the caption of its response.
pub(crate) fn read_values(caption: &Caption) -> Option<&[String]> {
    match caption.data() {
        CaptionData::Read(values) => Some(values),
        CaptionData::Taken(_) | CaptionData::Other => None,
    }
}

/// The name of an outcome in the page.
pub(crate) const fn outcome_name(outcome: OperationResult) -> &'static str {
    match outcome {
        OperationResult::Done => "done",
        OperationResult::Refused => "refused",
        OperationResult::Unknown => "unknown",
    }
}
