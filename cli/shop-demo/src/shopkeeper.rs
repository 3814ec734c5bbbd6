//! The shopkeeper of a public demo: the customer `root`, who alone may administer the services and inject faults.

use std::{
    fs,
    io::{self, Write},
    path::{Path, PathBuf},
};

use api::{controls::PageError, node::Permissions};
use client::ConnectOptions;
use command::exit::{CommandError, CommandResult};

use crate::{ForwardedRequest, Service, ShopOptions, page::ServiceResponse};

/// The login of root.
pub(super) struct Shopkeeper {
    /// The file with the password, unless that is in the environment.
    pub(super) file: Option<PathBuf>,
    /// The header line with the password.
    pub(super) header: String,
}

impl Shopkeeper {
    /// Takes the operator's password, or else a random one that is kept in the demo's folder.
    pub(super) fn new(options: &ShopOptions) -> CommandResult<Self> {
        let mut file = options.root_password_file.clone();
        if node::root_password(file.as_deref(), true)?.is_none() {
            let path = file.insert(options.dir.join("root-password"));
            write_password(&options.dir, path).map_err(|error| {
                let message = format!("{} cannot be written: {error}.", path.display());
                CommandError::from_io_error(&error, message)
            })?;
            println!(
                "The password of root is in {}, unless root was registered earlier.",
                path.display()
            );
        }
        let password = node::root_password(file.as_deref(), true)?.expect("there is one now");
        let login = ConnectOptions::default().with_login("root", &password);
        Ok(Self { file, header: login.expect("the name has no colon").headers().to_owned() })
    }
}

fn write_password(folder: &Path, path: &Path) -> io::Result<()> {
    if fs::metadata(path).is_ok_and(|file| file.len() > 0) {
        return Ok(());
    }
    host_io::create_private_folder(folder)?;
    let mut file = host_io::create_private_file(path)?;
    let line = format!("{:032x}\n", u128::from_le_bytes(host_io::random_secret()));
    file.write_all(line.as_bytes())?;
    file.sync_all()
}

/// The error response if a request requires root but comes from somebody else. The bank and the store have no users, so
/// the page's server asks the shop to identify the sender.
pub(super) async fn refusal(shop: &Service, request: &ForwardedRequest) -> Option<ServiceResponse> {
    if is_for_customers(request) {
        return None;
    }
    let access =
        ForwardedRequest::new("GET", "/access", String::new()).with_headers(&request.headers);
    let Some(response) = shop.send(&access).await.filter(|response| response.status < 500) else {
        let error = "The shop cannot check your login now. Try again soon.";
        return Some(ServiceResponse::of(503, &PageError::json(error)));
    };
    if serde_json::from_slice(&response.body).is_ok_and(|caller: Permissions| caller.root) {
        return None;
    }
    let status = if response.status == 200 { 403 } else { 401 };
    Some(ServiceResponse::of(
        status,
        &PageError::json("Only the shopkeeper may do this. Log in as root."),
    ))
}

/// True if the page sends such a request for a customer. The shop checks the permissions for its own routes.
fn is_for_customers(request: &ForwardedRequest) -> bool {
    let mut parts = request.path.split(['/', '?']).skip(1);
    matches!(
        (request.method.as_str(), parts.next(), parts.next()),
        (_, Some("" | "state"), _)
            | (_, Some("shop"), Some("animals" | "basket" | "customers" | "orders" | "token"))
            | ("GET", Some("bank"), Some("cards" | "payments"))
            | ("GET" | "POST", Some("store"), Some("values"))
    )
}
