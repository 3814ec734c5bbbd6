//! The scenes of the labs that lead to a work queue. Each has one node.

mod durable;
mod echo;
mod leases;
mod pay_once;
mod workers;

use super::Group;

pub(super) const ECHO: &[Group] = &[Group { name: "replies", scenes: echo::SCENES }];

pub(super) const PAY_ONCE: &[Group] = &[Group { name: "copies", scenes: pay_once::SCENES }];

pub(super) const WORK_QUEUE: &[Group] = &[
    Group { name: "leases", scenes: leases::SCENES },
    Group { name: "disk", scenes: durable::SCENES },
];
