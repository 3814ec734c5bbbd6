//! Generates Rust code from the proto files: messages, services, and their JSON. Does not need `protoc`. The arguments
//! are the folder of the proto files and the output folder.

mod used;

use std::{
    env,
    error::Error,
    fs,
    path::{Path, PathBuf},
};

use prost::Message;
use protox::prost_reflect::DescriptorPool;

/// The services' proto files, which import all others.
const SERVICES: &[&str] = &[
    "kv.proto",
    "watch.proto",
    "lease.proto",
    "cluster.proto",
    "maintenance.proto",
    "auth.proto",
    "lock.proto",
    "election.proto",
    "health.proto",
];
/// The packages whose messages need JSON. The service Health is called only by gRPC.
const JSON_PACKAGES: &[&str] =
    &[".etcdserverpb", ".mvccpb", ".authpb", ".v3lockpb", ".v3electionpb"];
/// The field names that the generators derive from `peerURLs` and `clientURLs`, each with a better replacement.
const FIELD_RENAMES: &[(&str, &str)] =
    &[("peer_ur_ls", "peer_urls"), ("client_ur_ls", "client_urls")];

fn main() -> Result<(), Box<dyn Error>> {
    let folders: Vec<PathBuf> = env::args_os().skip(1).map(PathBuf::from).collect();
    let [proto_folder, output_folder] = folders.as_slice() else {
        return Err("two folders: that of the proto files, and the one to write to".into());
    };
    let files = protox::compile(SERVICES, [proto_folder])?;
    pbjson_build::Builder::new()
        .out_dir(output_folder)
        .register_descriptors(&files.encode_to_vec())?
        .preserve_proto_field_names()
        .ignore_unknown_fields()
        .build(JSON_PACKAGES)?;
    let pool = DescriptorPool::from_file_descriptor_set(files.clone())?;
    for package in JSON_PACKAGES {
        let path = output_folder.join(format!("{}.serde.rs", &package[1..]));
        fs::write(&path, used::used_json(&fs::read_to_string(&path)?, &pool))?;
    }
    prost_build::Config::new()
        .out_dir(output_folder)
        .service_generator(Box::new(used::UsedServices))
        .bytes(["."])
        .compile_fds(files)?;
    rename_fields(output_folder)?;
    Ok(())
}

/// Renames fields in the generated Rust code. Their names in JSON are separate strings and stay.
fn rename_fields(folder: &Path) -> Result<(), Box<dyn Error>> {
    for name in ["etcdserverpb.rs", "etcdserverpb.serde.rs"] {
        let path = folder.join(name);
        let text = fs::read_to_string(&path)?;
        let renamed = FIELD_RENAMES.iter().fold(text, |text, (from, to)| text.replace(from, to));
        fs::write(&path, renamed)?;
    }
    Ok(())
}
