//! [`ProgramError`]: why a command cannot be turned into a [`Program`](crate::Program).

use std::{error::Error, fmt, path::PathBuf};

use crate::wasi;

/// Why a program cannot be run. Its text is in English, and consists of complete sentences.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum ProgramError {
    /// The program's interpreter or compiler is not installed.
    MissingToolchain {
        /// The program's file.
        file: PathBuf,
        /// What must be installed, such as "the interpreter python3".
        needed: String,
    },
    /// The interpreter is installed, but fails before it runs any code.
    BrokenInterpreter {
        /// The interpreter's file.
        executable: PathBuf,
        /// The error of the interpreter or of the operating system.
        cause: String,
    },
    /// Node is too old to run TypeScript.
    OutdatedNode {
        /// Node's major and minor version.
        version: (u32, u32),
        /// The program's file.
        script: PathBuf,
    },
    /// The Node with this path was built without TypeScript support.
    NodeWithoutTypeScript(PathBuf),
    /// The program with this path runs as WebAssembly, and Node is missing or too old to run it.
    MissingWasmRuntime(PathBuf),
    /// An error that no installation would fix, such as a missing file.
    Other(String),
}

impl fmt::Display for ProgramError {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::MissingToolchain { file, needed } => {
                write!(formatter, "{} needs {needed}, which is not installed.", file.display())
            }
            Self::BrokenInterpreter { executable, cause } => {
                let cause = cause.trim().trim_end_matches('.');
                write!(
                    formatter,
                    "The interpreter {} does not start: {cause}.",
                    executable.display()
                )
            }
            Self::OutdatedNode { version: (major, minor), script } => write!(
                formatter,
                "Node {major}.{minor} cannot run TypeScript. Install Node 22.6 or later, or compile {} to JavaScript.",
                script.display()
            ),
            Self::NodeWithoutTypeScript(executable) => write!(
                formatter,
                "{} has no TypeScript support. Install Node.js from https://nodejs.org.",
                executable.display()
            ),
            Self::MissingWasmRuntime(file) => write!(
                formatter,
                "{} runs as WebAssembly, for which the lab needs Node.js {} or later. Install Node.js from \
                 https://nodejs.org.",
                file.display(),
                wasi::NODE_VERSION_MIN.0
            ),
            Self::Other(message) => formatter.write_str(message),
        }
    }
}

impl Error for ProgramError {}

impl From<String> for ProgramError {
    fn from(message: String) -> Self {
        Self::Other(message)
    }
}

impl From<ProgramError> for String {
    fn from(error: ProgramError) -> Self {
        error.to_string()
    }
}
