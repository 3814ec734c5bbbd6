//! The seccomp filter: a BPF program that chooses the system calls to report.

use std::{io, mem::offset_of, os::fd::OwnedFd};

use libc::{
    BPF_JEQ, BPF_JGE, BPF_JSET, SECCOMP_RET_ALLOW, SECCOMP_RET_USER_NOTIF, c_long, seccomp_data,
};
use seccompy::{
    FilterWithListenerFlags,
    bpf::{Architecture, BpfInstruction},
};

use super::obstacles::explain_refusal;

/// The native architecture. Other architectures, such as that of a 32-bit program, number their system calls
/// differently.
pub(super) const ARCHITECTURE: u32 = Architecture::compile_time_arch() as u32;
/// The lowest system call number of the x32 ABI, which also has its own numbering.
pub(super) const X32_FIRST: u32 = 0x4000_0000;

const REPORT: BpfInstruction = instruction(libc::BPF_RET, SECCOMP_RET_USER_NOTIF, 0, 0);
const ALLOW: BpfInstruction = instruction(libc::BPF_RET, SECCOMP_RET_ALLOW, 0, 0);

/// The condition under which the filter reports a call. Argument indexes start at 0.
#[derive(Clone, Copy)]
pub(crate) enum Condition {
    Always,
    /// The argument has at least one bit of the mask `any` set, and no bit of the mask `none`.
    Bits {
        argument: usize,
        any: i32,
        none: i32,
    },
}

/// Installs the filter for this thread, and returns the descriptor that receives the calls.
pub(super) fn install(calls: &[(c_long, Condition)]) -> io::Result<OwnedFd> {
    seccompy::set_no_new_privileges().map_err(io::Error::other)?;
    // A signal must not interrupt a stalled flush, or restart a call that the supervisor has already executed.
    let flags = FilterWithListenerFlags {
        ignore_non_fatal_signals: true,
        spec_allow: true,
        ..Default::default()
    };
    seccompy::set_filter_with_listener(flags, &program(calls))
        .map_err(|error| io::Error::other(explain_refusal(&error)))
}

fn program(calls: &[(c_long, Condition)]) -> Vec<BpfInstruction> {
    // Calls of other architectures are always reported, so that the supervisor learns that it cannot interpret them.
    let mut program = vec![
        load(offset_of!(seccomp_data, arch)),
        instruction(libc::BPF_JMP | BPF_JEQ, ARCHITECTURE, 1, 0),
        REPORT,
        load(offset_of!(seccomp_data, nr)),
    ];
    program.extend(when(BPF_JGE, X32_FIRST, vec![REPORT]));
    for &(number, condition) in calls {
        program.extend(when(BPF_JEQ, number as u32, decide(condition)));
    }
    program.push(ALLOW);
    program
}

fn decide(condition: Condition) -> Vec<BpfInstruction> {
    let Condition::Bits { argument, any, none } = condition else { return vec![REPORT] };
    let mut body = vec![load(offset_of!(seccomp_data, args) + argument * size_of::<u64>())];
    body.extend(when(BPF_JSET, none as u32, vec![ALLOW]));
    body.extend(when(BPF_JSET, any as u32, vec![REPORT]));
    body.push(ALLOW);
    body
}

/// Skips `body` unless the loaded word passes the test.
fn when(test: u32, value: u32, mut body: Vec<BpfInstruction>) -> Vec<BpfInstruction> {
    body.insert(0, instruction(libc::BPF_JMP | test, value, 0, body.len() as u8));
    body
}

const fn load(offset: usize) -> BpfInstruction {
    instruction(libc::BPF_LD | libc::BPF_W | libc::BPF_ABS, offset as u32, 0, 0)
}

const fn instruction(code: u32, k: u32, jt: u8, jf: u8) -> BpfInstruction {
    BpfInstruction { code: code as u16, jt, jf, k }
}
