//! The password of the user `root` of a chat or a shop, and the creation of that user.

use std::{env, fs, path::Path, sync::Arc, time::Duration};

use command::exit::{CommandError, CommandResult};
use framework::{CommonServer, access, text_encoding};
use tokio::time::sleep;

/// The environment variable with root's password. There is no command-line option for it, because other users could see
/// that.
const VARIABLE: &str = "ARCHIPEL_ROOT_PASSWORD";
/// The pause between two attempts to create root.
const RETRY_PAUSE: Duration = Duration::from_millis(500);

/// Root's password: the first line of `--root-password-file`, or else, if root is required, the environment variable.
pub fn root_password(file: Option<&Path>, is_required: bool) -> CommandResult<Option<String>> {
    let (source, text) = match (file, env::var_os(VARIABLE)) {
        (Some(file), _) => (format!("--root-password-file {}", file.display()), read(file)),
        (None, Some(value)) if is_required && !value.is_empty() => {
            (VARIABLE.to_owned(), value.into_string().map_err(|_| "It is not text.".to_owned()))
        }
        _ => return Ok(None),
    };
    let error = |what: &str| CommandError::usage(format!("{source}: {what}"));
    match text.map_err(|what| error(&what))?.lines().next() {
        Some(line) if (4..=72).contains(&line.len()) => Ok(Some(line.to_owned())),
        _ => Err(error(
            "Its first line is not a valid password. Write a password of 4 to 72 bytes there.",
        )),
    }
}

fn read(file: &Path) -> Result<String, String> {
    let bytes = fs::read(file).map_err(|why| format!("It cannot be read: {why}."))?;
    text_encoding::decode_lines(bytes).map_err(|why| format!("It is not text: {why}."))
}

/// Creates the required root user as soon as there is a majority. If no password was given, logs how to provide one.
pub(crate) async fn create(server: Arc<CommonServer>, has_password: bool) {
    loop {
        // After this read, the node sees any root user that was created earlier.
        if server.requires_login().await.is_ok() {
            match access::ensure_required_root(&server).await {
                Ok(true) => return,
                Ok(false) if !has_password => break,
                _ => {}
            }
        }
        sleep(RETRY_PAUSE).await;
    }
    tracing::info!(
        "Nobody can administer the cluster, because root has no password. Set one with {VARIABLE} or \
         --root-password-file."
    );
}
