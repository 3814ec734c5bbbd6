//! `archipel openapi`: the HTTP API as an OpenAPI document.

use clap::Args;
use command::exit::{CommandResult, Exit};
use node::system::{self, System};

/// Print the HTTP API of a node as an OpenAPI document.
///
/// Nodes also serve it at /openapi.json.
#[derive(Args, Debug)]
#[command(after_help = "\
Examples:
  archipel openapi > kv.json
  archipel openapi queue > queue.json")]
pub(crate) struct OpenapiOptions {
    /// The system whose API is printed.
    #[arg(value_parser = system::parser(), default_value_t)]
    system: System,
}

/// Prints the document.
pub(crate) fn run(options: &OpenapiOptions) -> CommandResult {
    println!("{:#}", framework::route::document(options.system.spec().api));
    Ok(Exit::Success)
}
