//! Limits the generated code to what the workspace uses. The generators write both sides of every call, and each build
//! would have to check the side that nothing calls.

use std::collections::BTreeSet;

use prost_build::{Service, ServiceGenerator};
use protox::prost_reflect::{DescriptorPool, Kind, MessageDescriptor};

/// The services that commands, tests and benchmarks call over gRPC.
const CLIENTS: &[&str] = &["KV", "Watch", "Lease", "Maintenance", "Auth"];
/// The services of the null server in the benchmarks. A node has its own table of methods.
const SERVERS: &[&str] = &["KV", "Watch", "Lease"];
/// The methods that commands call through the JSON gateway.
const JSON_CLIENTS: &[&str] = &["Txn", "LeaseGrant", "LeaseKeepAlive", "LeaseRevoke", "Lock"];

/// Generates tonic's clients and servers, where they are used.
pub struct UsedServices;

impl ServiceGenerator for UsedServices {
    fn generate(&mut self, service: Service, code: &mut String) {
        let name = service.proto_name.as_str();
        let mut generator = tonic_prost_build::configure()
            .build_transport(false)
            .build_client(CLIENTS.contains(&name))
            .build_server(SERVERS.contains(&name))
            .service_generator();
        generator.generate(service, code);
        generator.finalize(code);
    }
}

/// Keeps the parts of pbjson's code that read requests and write responses, and the opposite for [`JSON_CLIENTS`].
pub fn used_json(code: &str, pool: &DescriptorPool) -> String {
    let mut read = BTreeSet::new();
    let mut written = BTreeSet::new();
    for service in pool.services() {
        for method in service.methods() {
            add_with_fields(&mut read, &method.input());
            add_with_fields(&mut written, &method.output());
            if JSON_CLIENTS.contains(&method.name()) {
                add_with_fields(&mut written, &method.input());
                add_with_fields(&mut read, &method.output());
            }
        }
    }
    let is_used = |block: &&str| {
        let (head, _) = block.split_once(" {").expect("each block is an `impl`");
        let name = head.rsplit([' ', ':']).next().unwrap_or_default().to_lowercase();
        if head.contains("Deserialize") { read.contains(&name) } else { written.contains(&name) }
    };
    code.split_inclusive("\n}\n").filter(is_used).collect()
}

/// Adds the names of a message and of all types in it, in lower case, since Rust capitalizes them differently.
fn add_with_fields(names: &mut BTreeSet<String>, message: &MessageDescriptor) {
    if !names.insert(message.name().to_lowercase()) {
        return;
    }
    for field in message.fields() {
        match field.kind() {
            Kind::Message(inner) => add_with_fields(names, &inner),
            Kind::Enum(inner) => names.extend([inner.name().to_lowercase()]),
            _ => {}
        }
    }
}
