//! `archipel shop`: a demo of payments between two services, a shop and a bank, with a page on which you can inject
//! faults.
//!
//! ```text
//!   browser ─▶ page ─▶ shop's nodes ─▶ bank_proxy ─▶ bank's nodes       each node is a process
//!               │  └────────────────────────────────────▲
//!               └ fault_injector: kills processes, loses responses, cuts the connection
//! ```

mod bank_proxy;
mod fault_injector;
mod lossy_mailboxes;
mod page;
mod service;
mod shopkeeper;

use std::{
    io::{IsTerminal, stdout},
    net::{IpAddr, Ipv4Addr, SocketAddr},
    path::PathBuf,
    process::{Command, Stdio},
    sync::Arc,
    time::Duration,
};

use api::bank::NewCard;
use api::shop::{BankAddress, NewAnimal};
use api::{Integer, Text, to_json};
use clap::{Args, ValueEnum};
use command::exit::{CommandError, CommandResult, Exit};
use framework::origin::Origins;
use node::{OriginOptions, system};
use supervisor::UpOptions;
use tokio::time::sleep;

use fault_injector::FaultInjector;
use service::{ForwardedRequest, Service};
use shopkeeper::Shopkeeper;

/// The offset of each cluster's first port from the port of the page.
const SHOP_PORT_OFFSET: u16 = 11;
const BANK_PORT_OFFSET: u16 = 21;
const STORE_PORT_OFFSET: u16 = 31;

/// Start a demo shop and its bank on this machine, with a page to inject faults.
///
/// The page sells animals and shows the bank's accounts. It also lets you kill processes and drop responses during a
/// checkout.
#[derive(Args, Debug)]
#[command(after_help = "\
Examples:
  archipel shop

The shop calls the bank and waits:
  archipel shop --mode rpc

Messages are lost, late or duplicated:
  archipel shop --mode actors

The shop and the bank share a log:
  archipel shop --mode single-log")]
pub struct ShopOptions {
    /// How the shop and the bank communicate.
    #[arg(long, alias = "by", value_enum, default_value_t = Mode::Saga)]
    mode: Mode,

    /// The folder for all data.
    #[arg(long, value_name = "FOLDER", default_value = "./archipel-shop")]
    dir: PathBuf,

    /// The port of the page. The clusters use the next 31 ports for their clients.
    #[arg(long, value_name = "PORT", default_value_t = 3600, value_parser = clap::value_parser!(u16).range(1..=64_000))]
    port: u16,

    /// The address of the page: 0.0.0.0 for all addresses of this machine. The clusters can be reached only from this
    /// machine.
    #[arg(long, value_name = "ADDRESS", default_value_t = IpAddr::V4(Ipv4Addr::LOCALHOST))]
    listen: IpAddr,

    /// Allow --listen on a network. Then everybody who reaches the page can see the bank's accounts and kill the
    /// processes of the demo.
    #[arg(long, env = "ARCHIPEL_TRUST_NETWORK")]
    trust_network: bool,

    /// The first peer port of the nodes, which also use the next 20 ports. Default: --port plus 1011.
    #[arg(long, value_name = "PORT", value_parser = clap::value_parser!(u16).range(1..=65_000))]
    peer_port: Option<u16>,

    /// A file that contains the password for registering the customer named root at the shop's nodes, as for
    /// `archipel node`. Only root can back up the shop.
    #[arg(long, value_name = "FILE")]
    root_password_file: Option<PathBuf>,

    /// Create a customer named root, and let nobody else sell animals, open accounts, inject faults or administer the
    /// clusters. The password is read from --root-password-file or ARCHIPEL_ROOT_PASSWORD. Default: a random password,
    /// which is written to the file root-password in --dir.
    #[arg(long)]
    require_root: bool,

    /// In a container: the address of the host on which the page is published. Any address other than a loopback
    /// address implies --require-root.
    #[arg(long, value_name = "ADDRESS", value_parser = |text: &str| text.trim_matches(['[', ']']).parse::<IpAddr>())]
    published: Option<IpAddr>,

    #[command(flatten)]
    origins: OriginOptions,
}

/// How the shop and the bank communicate.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub(crate) enum Mode {
    /// One node each. The customer's request calls the bank, without retries.
    #[value(alias = "calls")]
    Rpc,
    /// One node each, as actors with mailboxes. Messages are lost, delayed, duplicated and reordered.
    #[value(alias = "letters")]
    Actors,
    /// Three nodes each. The shop sends messages from its outbox until the bank responds.
    #[value(alias = "raft")]
    Saga,
    /// Both services share one log on three nodes: a single entry records both the order and the payment.
    #[value(alias = "one-log")]
    SingleLog,
}

impl Mode {
    /// The name of its data folder, and its name in the state of the page.
    const fn name(self) -> &'static str {
        match self {
            Self::Rpc => "calls",
            Self::Actors => "letters",
            Self::Saga => "raft",
            Self::SingleLog => "one-log",
        }
    }

    /// The number of nodes of each service.
    const fn nodes(self) -> u16 {
        match self {
            Self::Rpc | Self::Actors => 1,
            Self::Saga | Self::SingleLog => 3,
        }
    }
}

/// The services of the demo.
pub(crate) struct ShopDemo {
    mode: Mode,
    shop: Service,
    bank: Service,
    store: Service,
    fault_injector: FaultInjector,
    origins: Origins,
    /// `None` if every visitor may do everything.
    shopkeeper: Option<Shopkeeper>,
}

impl ShopDemo {
    /// Builds a request that the demo itself sends to the shop.
    fn own_request(&self, method: &str, path: &str, body: String) -> ForwardedRequest {
        let header = self.shopkeeper.as_ref().map_or("", |shopkeeper| &shopkeeper.header);
        ForwardedRequest::new(method, path, body).with_headers(header)
    }
}

/// Runs the demo until Ctrl-C.
pub fn run(options: &ShopOptions) -> CommandResult {
    command::block_on(run_demo(options))
}

/// Checks who can reach the page, and returns the shopkeeper if one is required.
fn check_exposure(options: &ShopOptions) -> CommandResult<Option<Shopkeeper>> {
    let ShopOptions { listen, trust_network, require_root, published, .. } = *options;
    if !listen.is_loopback() && !trust_network {
        return Err(CommandError::usage(format!(
            "With --listen {listen}, everybody on the network could kill the processes of the demo. Add \
             --trust-network if that is intended."
        )));
    }
    if require_root || published.is_some_and(|address| !address.is_loopback()) {
        return Shopkeeper::new(options).map(Some);
    }
    if !published.unwrap_or(listen).is_loopback() {
        eprintln!(
            "archipel: Other machines that reach the page at {listen} can administer the clusters without \
             credentials. --require-root prevents that."
        );
    }
    Ok(None)
}

async fn run_demo(options: &ShopOptions) -> CommandResult {
    let ShopOptions { mode, port, listen, .. } = *options;
    let shopkeeper = check_exposure(options)?;
    let shop = Service::new("shop", port + SHOP_PORT_OFFSET, mode.nodes());
    let bank = if mode == Mode::SingleLog {
        shop.clone()
    } else {
        Service::new("bank", port + BANK_PORT_OFFSET, mode.nodes())
    };
    let store = Service::new("store", port + STORE_PORT_OFFSET, 1);
    let demo = Arc::new(ShopDemo {
        mode,
        shop,
        bank,
        store,
        fault_injector: FaultInjector::default(),
        origins: options.origins.origins(),
        shopkeeper,
    });
    let page_listener = page::listen(SocketAddr::new(listen, port))?;
    let proxy_listener = page::listen((Ipv4Addr::LOCALHOST, port + 1).into())?;
    tokio::spawn(page::serve(page_listener, Arc::clone(&demo), page::respond));
    let mailboxes = lossy_mailboxes::LossyMailboxes::open(&demo);
    tokio::spawn(page::serve(proxy_listener, Arc::clone(&demo), move |demo, request| {
        bank_proxy::respond(demo, request, mailboxes.clone())
    }));
    tokio::spawn(set_up(Arc::clone(&demo), port));
    let shop_system = if mode == Mode::SingleLog { "market" } else { "shop" };
    let mut shop = up_options(options, "shop", shop_system, port + SHOP_PORT_OFFSET, mode.nodes());
    shop.node_options.extend(demo.shopkeeper.is_some().then(|| "--require-root".to_owned()));
    if let Some(file) =
        demo.shopkeeper.as_ref().map_or(&options.root_password_file, |shopkeeper| &shopkeeper.file)
    {
        shop.node_options.push(format!("--root-password-file={}", file.display()));
    }
    let bank = up_options(options, "bank", "bank", port + BANK_PORT_OFFSET, mode.nodes());
    let store = up_options(options, "store", "kv", port + STORE_PORT_OFFSET, 1);
    let run_bank = async {
        if mode == Mode::SingleLog {
            Ok(())
        } else {
            supervisor::run_with_prefix("bank", &bank).await
        }
    };
    tokio::try_join!(
        supervisor::run_with_prefix("shop", &shop),
        run_bank,
        supervisor::run_with_prefix("store", &store)
    )?;
    println!("Stopped. The data is in {}.", options.dir.display());
    Ok(Exit::Success)
}

/// The options of `archipel up` for one of the clusters.
fn up_options(
    options: &ShopOptions,
    name: &str,
    system_name: &str,
    port: u16,
    nodes: u16,
) -> UpOptions {
    UpOptions {
        replicas: None,
        system: Some(system::by_name(system_name).expect("a system of this build")),
        nodes: Some(nodes.to_string()),
        dir: options.dir.join(options.mode.name()).join(name),
        port: Some(port),
        peer_port: options.peer_port.map(|first| first + (port - options.port - SHOP_PORT_OFFSET)),
        native_port: None,
        tls: false,
        forward_links: false,
        controls: None,
        origins: options.origins.clone(),
        node_options: Vec::new(),
    }
}

/// Gives the shop the bank's address, adds sample data, and opens the page.
async fn set_up(demo: Arc<ShopDemo>, port: u16) {
    // With a shared log, no proxy is needed: the shop's nodes also serve the bank's routes.
    let bank_address = if demo.mode == Mode::SingleLog {
        demo.shop.addresses.join(",")
    } else {
        format!("127.0.0.1:{}", port + 1)
    };
    let uses_outbox = matches!(demo.mode, Mode::Actors | Mode::Saga);
    let body = BankAddress { at: Text(bank_address), posts: uses_outbox };
    let request = demo.own_request("PUT", "/bank", to_json(&body));
    loop {
        match demo.shop.send(&request).await.map(|response| response.status) {
            Some(200) => break,
            Some(401) => {
                println!(
                    "This shop has a customer named root, and only root can sell animals and see all orders. Only root \
                     can set the bank's address too, so the address from the last start is kept."
                );
                break;
            }
            _ => sleep(Duration::from_millis(200)).await,
        }
    }
    add_samples(&demo).await;
    let page = format!("http://127.0.0.1:{port}");
    println!("The shop is open: {page}. Ctrl-C stops everything; the data is kept.");
    if stdout().is_terminal() {
        let opener = if cfg!(target_os = "macos") { "open" } else { "xdg-open" };
        let mut opener = Command::new(opener);
        // If there is no browser, the address has been printed.
        let _ = opener
            .arg(page)
            .stdin(Stdio::null())
            .stdout(Stdio::null())
            .stderr(Stdio::null())
            .spawn();
    }
}

/// Adds some animals and a card, if the bank has no card yet.
async fn add_samples(demo: &ShopDemo) {
    const ANIMALS: [(&str, &str, u64); 6] = [
        ("cat", "Minou", 12_000),
        ("dog", "Rex", 30_000),
        ("parrot", "Coco", 25_000),
        ("rabbit", "Flocon", 4_500),
        ("turtle", "Zoom", 8_000),
        ("hedgehog", "Igel", 9_900),
    ];
    let cards =
        demo.bank.send(&ForwardedRequest::new("GET", "/cards?limit=1", String::new())).await;
    if cards.is_none_or(|cards| cards.body != b"{\"cards\":[]}\n") {
        return;
    }
    for (species, name, price) in ANIMALS {
        let species = Text(species.into());
        let name = Text(name.into());
        let body = NewAnimal { species, name, price: Integer(price), picture: None };
        demo.shop.send(&demo.own_request("POST", "/animals", to_json(&body))).await;
    }
    let body = NewCard { card_number: "4242 4242 4242 4242".into(), balance: Integer(100_000) };
    demo.bank.send(&ForwardedRequest::new("POST", "/cards", to_json(&body))).await;
}
