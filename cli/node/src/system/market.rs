//! The shop, the bank, and the market, which is both of them in one log.

use std::sync::{Arc, LazyLock, Weak};

use bank::BankMachine;
use framework::HttpApi;
use host_io::InitialTables;
use http_bank::Bank;
use http_shop::{OutboxDispatcher, Shop};
use kernel::{Bytes, FatalError};
use market::AtomicMarket;
use shop::ShopMachine;

use super::{BackupSpec, ClusterAccess, Servers, SystemSpec, UserLocation, start};

static SHOP_API: LazyLock<HttpApi> = LazyLock::new(|| shop_api(&Weak::new()));
static BANK_API: LazyLock<HttpApi> = LazyLock::new(|| bank_api(&Weak::new()));
static MARKET_API: LazyLock<HttpApi> = LazyLock::new(|| market_api(&Weak::new()));

fn shop_api(system: &Weak<Shop>) -> HttpApi {
    HttpApi {
        system: "shop",
        has_leader: true,
        routes: framework::route::bind(http_shop::ROUTES, system),
        metrics: None,
        delivery_paths: &[],
        check_cluster: framework::doctor::check_replicated,
    }
}

fn bank_api(_: &Weak<Bank>) -> HttpApi {
    HttpApi { system: "bank", routes: http_bank::ROUTES.to_vec(), metrics: None, ..*SHOP_API }
}

fn market_api(system: &Weak<Shop>) -> HttpApi {
    let shop = shop_api(system);
    HttpApi { system: "market", routes: [&shop.routes, http_bank::ROUTES].concat(), ..shop }
}

pub(super) static SHOP: SystemSpec = SystemSpec {
    api: &SHOP_API,
    summary: "The shop of `archipel shop`",
    cluster_kind: "cluster of shop",
    users: UserLocation::File,
    keeps_data_resident: false,
    options: |options| {
        vec![
            ("--root-password-file", options.security.root_password_file.is_some()),
            ("--require-root", options.security.require_root),
        ]
    },
    start: |config, raft_config, _| {
        start(config, raft_config, ShopMachine, Servers::http(shop_api), |node| {
            let service = OutboxDispatcher::start(node);
            Arc::new(Shop { service, number_in_shared_log: None })
        })
    },
    native_protocol: None,
    backup: BackupSpec {
        read_stopped: |configs| host_io::read_stopped_nodes(configs, ShopMachine),
        count_row: shop::backup::count_row,
        after_restore: renumber_shop,
    },
    example_commands: |access| {
        let ClusterAccess { cacert_args, first, .. } = access;
        let animal = r#"'{"species": "cat", "name": "Minou", "price": 12000}'"#;
        vec![
            format!("curl{cacert_args} {first}/animals -d {animal}"),
            format!("curl{cacert_args} {first}/animals"),
        ]
    },
};

pub(super) static BANK: SystemSpec = SystemSpec {
    api: &BANK_API,
    summary: "The bank of `archipel shop`",
    cluster_kind: "cluster of bank",
    options: |_| Vec::new(),
    start: |config, raft_config, _| {
        start(config, raft_config, BankMachine, Servers::http(bank_api), |_| Arc::new(Bank))
    },
    backup: BackupSpec {
        read_stopped: |configs| host_io::read_stopped_nodes(configs, BankMachine),
        count_row: bank::backup::count_row,
        after_restore: |_, _| Ok(()),
    },
    example_commands: |access| {
        let ClusterAccess { cacert_args, first, .. } = access;
        let card = r#"'{"cardNumber": "4242 4242 4242 4242", "balance": 50000}'"#;
        vec![
            format!("curl{cacert_args} {first}/cards -d {card}"),
            format!("curl{cacert_args} {first}/cards"),
        ]
    },
    ..SHOP
};

pub(super) static MARKET: SystemSpec = SystemSpec {
    api: &MARKET_API,
    summary: "The shop and the bank in one log",
    cluster_kind: "cluster of market",
    start: |config, raft_config, _| {
        start(config, raft_config, AtomicMarket::default(), Servers::http(market_api), |node| {
            let service = OutboxDispatcher::start(node);
            Arc::new(Shop { service, number_in_shared_log: Some(market::idempotency_key) })
        })
    },
    backup: BackupSpec {
        read_stopped: |configs| host_io::read_stopped_nodes(configs, AtomicMarket::default()),
        count_row: |row| shop::backup::count_row(row).or_else(|| bank::backup::count_row(row)),
        after_restore: renumber_shop,
    },
    ..SHOP
};

/// Gives a restored shop new numbers for its next orders, including the baskets that exist.
fn renumber_shop(initial: &mut InitialTables, bump: u64) -> Result<(), FatalError> {
    shop::backup::skip_numbers(initial.tables()?, bump)?;
    let mut next = (bump > 0).then(Bytes::new);
    while let Some(from) = next {
        next = shop::backup::renumber_basket(initial.tables()?, &from)?;
    }
    Ok(())
}
