//! Services in Python and TypeScript run the scripts together with ours.

use std::path::Path;

use harness::{Folder, Process, free_port, http::Client, wait_for};

use super::{
    play,
    services::{Service, ShopAndBank},
};
use crate::support::scripts::script;

/// Starts a service in another language, and returns its port once it is open.
fn start(services: &mut ShopAndBank, name: &str) -> Service {
    let port = free_port();
    let mut command =
        script(&Path::new(env!("CARGO_MANIFEST_DIR")).join("../examples/shop").join(name));
    command
        .env("PORT", port.to_string())
        .env("BANK_URL", format!("127.0.0.1:{}", services.bank.port));
    services.processes.push(Process::watch(&mut command));
    wait_for("an open service", || Client::new(port).get("/cards").ok());
    Service { port, prefix: "" }
}

#[test]
#[ignore = "needs Python and Node: `cargo xtask ci --only real` runs it"]
fn a_python_bank_and_a_typescript_shop_pass_the_same_scripts() {
    let nowhere = Service { port: 0, prefix: "" };
    let mut services = ShopAndBank {
        shop: nowhere.clone(),
        bank: nowhere,
        page: None,
        processes: Vec::new(),
        folder: Folder::new("shop-teams"),
    };
    services.bank = start(&mut services, "bank.py");
    services.shop = start(&mut services, "shop.ts");
    play(services);
}
