//! The random runs of the labs that build a bank and a shop.

use archipel_labs::CodeLanguage;
use harness::Folder;

use crate::judge::{edited, grade, mistake, only_runs, program};

/// No scene judges a classmate's program, so the random runs must find its mistakes by themselves.
#[test]
#[ignore = "takes long: `cargo xtask ci --only real` runs it"]
fn random_runs_find_mistakes_of_either_service() {
    let shop = &edited("shop", &[]);
    let bank = &edited("bank", &[]);
    let sells_twice = &edited("shop", &[(r#"if are_available(body["animals"])"#, "if True")]);
    let debits_again = &edited(
        "bank",
        &[(
            "    if order not in payments:\n        is_covered",
            "    if payments.get(order) == 'paid':
        decide({'order': order, 'status': 'paid', 'card': card, 'amount': amount})
    if order not in payments:
        is_covered",
        )],
    );
    let cases = [
        (shop, debits_again, "charge-once"),
        (
            shop,
            &mistake("bank", "forgetting a cancellation that overtook its payment"),
            "decision-stands",
        ),
        (&mistake("shop", "asking only once"), bank, "order-stays-open"),
        (&mistake("shop", "taking a timeout for a refusal"), bank, "bank-decides"),
        (sells_twice, bank, "one-owner"),
    ];
    let folder = Folder::new("workshop");
    for (shop, bank, rule) in cases {
        let [shop, bank] = [("shop", shop), ("bank", bank)]
            .map(|(name, text)| program(&folder, name, CodeLanguage::Python, text));
        let failure = grade(only_runs("shop"), &shop, &[(1, bank)]).first_failure().unwrap();
        println!("Seed {:?}: {}", failure.place.seed(), failure.story);
        assert_eq!(failure.rule, rule);
    }
}
