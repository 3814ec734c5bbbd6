//! [`ProposedRequest`]: an example that the page of a running system offers to send. The key `requests` of a manifest
//! lists them.

use serde_json::{Map, Value};

use crate::{FolderError, SystemNode, document::Field};

/// Its key in a manifest.
pub(crate) const KEY: &str = "requests";

/// A request that the lab's solution answers without an error, once it has received the earlier ones of the list.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ProposedRequest {
    /// The `type` of its body.
    pub kind: String,
    /// The other fields of its body: a JSON object, as the manifest spells it.
    pub fields: String,
    /// The node that must receive it, unless any node will do.
    pub node: Option<String>,
}

impl ProposedRequest {
    pub(crate) fn read(field: Field<'_>, nodes: &[SystemNode]) -> Result<Self, FolderError> {
        let keys = field.table(&["type", "fields", "node"])?;
        let request = Self {
            kind: keys.require("type")?.text()?.to_owned(),
            fields: keys.read("fields", read_object)?.unwrap_or("{}").to_owned(),
            node: keys.read("node", Field::text)?.map(str::to_owned),
        };
        if !request.can_be_sent_to(nodes) {
            let name = request.node.unwrap_or_default();
            return Err(field
                .error(format!("The system has no node `{name}`. Nodes are called n0, n1, ...")));
        }
        Ok(request)
    }

    /// False if the request needs a node that is not among these.
    pub(crate) fn can_be_sent_to(&self, nodes: &[SystemNode]) -> bool {
        self.node.as_ref().is_none_or(|name| nodes.iter().any(|node| node.name == *name))
    }
}

fn read_object(field: Field<'_>) -> Result<&str, FolderError> {
    let text = field.text()?;
    match serde_json::from_str::<Map<String, Value>>(text) {
        Ok(_) => Ok(text),
        Err(error) => Err(field.error(format!(
            "`fields` must be a JSON object in quotes, such as '{{\"key\": \"a\"}}': {error}."
        ))),
    }
}

#[cfg(test)]
mod tests {
    use crate::{FolderError, Lab, LabFolder, MANIFEST, labs};

    /// The types of the requests that a teacher's lab with this manifest proposes.
    fn proposed(manifest: &str) -> Result<Option<Vec<String>>, FolderError> {
        let files = vec![
            (MANIFEST.to_owned(), manifest.into()),
            ("en.md".to_owned(), "# Own\n\nThe task.\n".into()),
            ("solution.py".to_owned(), "# <own>\n#en: Write it.\npass\n# </own>\n".into()),
        ];
        let lab = Lab::read(&LabFolder { name: "own".into(), path: "own".into(), files })?;
        let requests = lab.system.requests;
        Ok(requests.map(|all| all.into_iter().map(|request| request.kind).collect()))
    }

    #[test]
    fn each_lab_of_the_course_proposes_requests_unless_it_has_no_clients() {
        for lab in labs() {
            let requests = lab.system.requests.as_ref().expect(&lab.name);
            assert_eq!(requests.is_empty(), lab.name == "raft-vote", "{}", lab.name);
        }
    }

    #[test]
    fn a_teachers_lab_without_requests_inherits_the_requests_that_fit_its_task() {
        let with_workload = |name: &str| format!("title = 'T'\n[[runs]]\nworkload = '{name}'");
        for (manifest, expected) in [
            ("variant-of = 'pay-once'".to_owned(), Some("pay")),
            ("variant-of = 'pay-once'\nrequests = { type = 'refund' }".to_owned(), Some("refund")),
            ("variant-of = 'dht'\nsystem.nodes = 1".to_owned(), Some("join write read find")),
            ("variant-of = 'raft-vote'".to_owned(), Some("")),
            (format!("continues = 'raft-vote'\n{}", with_workload("raft")), Some("write read cas")),
            (with_workload("broadcast"), Some("broadcast read")),
            (with_workload("g-counter"), None),
        ] {
            let kinds = proposed(&manifest).unwrap().map(|kinds| kinds.join(" "));
            assert_eq!(kinds.as_deref(), expected, "{manifest}");
        }
    }

    #[test]
    fn a_mistake_in_a_request_is_reported_with_its_line() {
        for (request, expected) in [
            ("{ type = 'pay', fields = '[1]' }", "must be a JSON object"),
            ("{ type = 'pay', node = 'n3' }", "no node `n3`"),
            ("{ fields = '{}' }", "`type`"),
        ] {
            let error = proposed(&format!("variant-of = 'echo'\nrequests = [{request}]"));
            let error = error.unwrap_err();
            assert!(error.message.contains(expected) && error.line == Some(2), "{error}");
        }
    }
}
