//! Two replicas change a value and join it.

use alloc::{vec, vec::Vec};

use bytes::Bytes;
use kernel::{NodeId, Wire};

use super::{Change, Field, Kind, Rules, Value};
use crate::{
    context::Context,
    object::Object,
    version_vector::{Actor, RowNumber},
};

const RULES: Rules = Rules { is_last_write_wins: false, is_format_10: true };
const LAST_WRITE_WINS: Rules = Rules { is_last_write_wins: true, ..RULES };

fn actor(node: u64) -> Actor {
    Actor { node: NodeId(node), row: RowNumber(node) }
}

fn change(object: &mut Object, node: u64, change: &Change, seen: Option<&Context>) {
    change.check(object.value.kind()).unwrap();
    object.change(change, seen, actor(node), node, RULES);
}

/// Joins both replicas with each other. They must be equal then, and have the same bytes.
fn join(left: &mut Object, right: &mut Object) {
    let before = left.clone();
    left.join(right);
    right.join(&before);
    assert_eq!(left, right);
    assert_eq!(Object::from_bytes(left.to_bytes()).as_ref(), Ok(&*right));
    let again = left.clone();
    left.join(&again);
    assert_eq!(*left, again, "a second join changes nothing");
}

fn write(text: &'static str) -> Change {
    Change::Write(Bytes::from_static(text.as_bytes()))
}

fn siblings(object: &Object) -> Vec<&str> {
    let Value::Register(siblings) = &object.value else { panic!("it is a register") };
    siblings.values().map(|value| core::str::from_utf8(value).unwrap()).collect()
}

#[test]
fn concurrent_writes_are_siblings_until_a_client_replaces_both() {
    let mut left = Object::new(Kind::Register);
    let mut right = left.clone();
    change(&mut left, 1, &write("milk"), None);
    change(&mut right, 2, &write("flour"), None);
    join(&mut left, &mut right);
    assert_eq!(siblings(&left), ["milk", "flour"]);
    let seen = left.context();
    change(&mut left, 1, &write("milk and flour"), Some(&seen));
    join(&mut left, &mut right);
    assert_eq!(siblings(&right), ["milk and flour"]);
}

#[test]
fn the_last_write_wins_only_where_it_is_asked_for() {
    let mut left = Object::new(Kind::Register);
    let mut right = left.clone();
    // The node with the higher number is not the one with the later clock.
    left.change(&write("late"), None, actor(1), 2_000, RULES);
    right.change(&write("early"), None, actor(2), 1_000, RULES);
    join(&mut left, &mut right);
    assert_eq!(siblings(&left), ["late", "early"]);
    assert_eq!(left.keep_last_write(), 1);
    join(&mut left, &mut right);
    assert_eq!(siblings(&right), ["late"], "the other replica learns what was discarded");
    assert_eq!(right.keep_last_write(), 0);
}

#[test]
fn a_write_replaces_only_what_its_client_has_seen() {
    let mut object = Object::new(Kind::Register);
    change(&mut object, 1, &write("first"), None);
    let seen = object.context();
    change(&mut object, 1, &write("second"), Some(&seen));
    change(&mut object, 1, &write("third"), Some(&seen));
    assert_eq!(siblings(&object), ["second", "third"]);
}

#[test]
fn an_insertion_wins_over_a_removal_that_has_not_seen_it() {
    let element = Bytes::from_static(b"eggs");
    let insert = Change::Insert(vec![element.clone()]);
    let remove = Change::Remove(vec![element.clone()]);
    let mut left = Object::new(Kind::Set);
    change(&mut left, 1, &insert, None);
    let mut right = left.clone();
    change(&mut left, 1, &remove, None);
    change(&mut right, 2, &insert, None);
    join(&mut left, &mut right);
    let Value::Set(elements) = &left.value else { panic!("it is a set") };
    assert!(elements.contains_key(&element));
    change(&mut left, 1, &remove, None);
    join(&mut left, &mut right);
    assert!(right.is_tombstone(), "both insertions were seen");
}

#[test]
fn a_cart_keeps_what_was_added_while_another_device_emptied_it() {
    let eggs = Field { name: Bytes::from_static(b"eggs"), kind: Kind::Counter };
    let add = |number| Change::Fields(vec![(eggs.clone(), Change::Add(number))]);
    let mut phone = Object::new(Kind::Map);
    change(&mut phone, 1, &add(10), None);
    let mut laptop = phone.clone();
    change(&mut laptop, 2, &Change::Fields(vec![(eggs.clone(), Change::Delete)]), None);
    change(&mut phone, 1, &add(1), None);
    join(&mut phone, &mut laptop);
    let Value::Map(fields) = &laptop.value else { panic!("it is a map") };
    assert_eq!(fields[&eggs].sum(), 1, "the ten were removed, the one was not seen");
}

#[test]
fn a_counter_stays_small_and_exact() {
    let mut left = Object::new(Kind::Counter);
    let mut right = left.clone();
    for number in 1..=1_000 {
        change(&mut left, 1, &Change::Add(number), None);
        change(&mut right, 2, &Change::Add(-1), None);
        if number % 10 == 0 {
            join(&mut left, &mut right);
        }
    }
    assert_eq!(left.value.sum(), 1_000 * 1_001 / 2 - 1_000);
    assert!(left.to_bytes().len() < 2_000, "{} bytes", left.to_bytes().len());
}

fn apples(change: Change) -> Change {
    Change::Fields(vec![(
        Field { name: Bytes::from_static(b"apples"), kind: Kind::Counter },
        change,
    )])
}

fn count(cart: &Object) -> i64 {
    let Value::Map(fields) = &cart.value else { panic!("it is a map") };
    fields.values().map(Value::sum).sum()
}

#[test]
fn deleted_items_stay_deleted_after_any_number_of_additions() {
    for additions in 1..70 {
        let mut left = Object::new(Kind::Map);
        (0..additions).for_each(|_| change(&mut left, 1, &apples(Change::Add(1)), None));
        let mut right = left.clone();
        let mut third = left.clone();
        let seen = left.context();
        change(&mut left, 1, &apples(Change::Add(1)), None);
        let mut late = left.clone();
        change(&mut right, 2, &apples(Change::Delete), None);
        change(&mut third, 3, &Change::Delete, None);
        assert!(right.is_tombstone() && third.is_tombstone());
        join(&mut right, &mut third);
        join(&mut left, &mut right);
        assert_eq!(count(&left), 1, "two concurrent deletions after {additions} additions");
        change(&mut late, 1, &apples(Change::Delete), Some(&seen));
        assert_eq!(count(&late), 1, "a deletion with the context after {additions} additions");
    }
}

#[test]
fn a_later_deletion_wins_in_a_last_write_wins_bucket() {
    let user = Field { name: Bytes::from_static(b"user"), kind: Kind::Register };
    let of_user = |change| Change::Fields(vec![(user.clone(), change)]);
    for (kind, login, logout) in [
        (Kind::Register, write("ada"), Change::Delete),
        (Kind::Map, of_user(write("ada")), Change::Delete),
        (Kind::Map, of_user(write("ada")), of_user(Change::Delete)),
    ] {
        for (logout_ms, is_deleted) in [(3_000, true), (500, false)] {
            let mut left = Object::new(kind);
            let mut right = Object::new(kind);
            left.change(&login, None, actor(2), 1_000, LAST_WRITE_WINS);
            right.change(&logout, None, actor(1), logout_ms, LAST_WRITE_WINS);
            join(&mut left, &mut right);
            assert_eq!(left.keep_last_write(), u64::from(is_deleted));
            assert_eq!(left.is_tombstone(), is_deleted, "{logout:?} at {logout_ms}");
        }
    }
}

#[test]
fn objects_keep_their_old_layout_until_all_members_read_format_10() {
    let old = Rules { is_last_write_wins: true, is_format_10: false };
    let mut cart = Object::new(Kind::Map);
    for change in core::iter::repeat_n(apples(Change::Add(1)), 40).chain([Change::Delete]) {
        cart.change(&change, None, actor(1), 1, old);
        let parts = [&1u64.to_le_bytes()[..], &cart.included.to_bytes(), &cart.value.to_bytes()];
        assert_eq!(cart.to_bytes(), parts.concat());
        assert_eq!(cart.context().to_bytes(), cart.context().updates.to_bytes());
    }
}

#[test]
fn a_context_stays_short_however_many_actors_have_written() {
    let mut object = Object::new(Kind::Register);
    for node in 1..=1_000 {
        let seen = object.context();
        assert!(seen.to_bytes().len() < 2_000);
        change(&mut object, node, &write("value"), Some(&seen));
    }
    assert_eq!(siblings(&object), ["value"]);
}

#[test]
fn a_long_map_name_with_many_nested_fields_is_refused() {
    let map = |name: Vec<u8>| Field { name: name.into(), kind: Kind::Map };
    let below_long_name = |count: u32| {
        let fields = (0..count).map(|number| (map(number.to_le_bytes().into()), Change::Delete));
        Change::Fields(vec![(map(vec![b'x'; 120_000]), Change::Fields(fields.collect()))])
    };
    assert_eq!(below_long_name(30).check(Kind::Map), Ok(()));
    assert_eq!(below_long_name(3_500).check(Kind::Map), Err(super::ChangeError::PathsTooLong));
}
