//! The seccomp filter: a BPF program that chooses the system calls to report.

use std::{io, mem::offset_of, os::fd::OwnedFd};

use libc::{BPF_JEQ, BPF_JGE, BPF_JSET, SECCOMP_RET_ALLOW, SECCOMP_RET_USER_NOTIF, seccomp_data};
use seccompy::{
    FilterWithListenerFlags,
    bpf::{Architecture, BpfInstruction},
};

use super::calls::CALLS;

/// The calls of another architecture, such as those of a 32-bit program, have other numbers.
pub(super) const ARCHITECTURE: u32 = Architecture::compile_time_arch() as u32;
/// So have those of the x32 ABI, from this one on.
const X32_FIRST: u32 = 0x4000_0000;

/// Installs the filter for this thread, and returns the descriptor that receives the calls.
pub(super) fn install() -> io::Result<OwnedFd> {
    seccompy::set_no_new_privileges().map_err(io::Error::other)?;
    // A signal must not end a stalled flush with EINTR, which a real disk would never cause.
    let flags = FilterWithListenerFlags {
        ignore_non_fatal_signals: true,
        spec_allow: true,
        ..Default::default()
    };
    seccompy::set_filter_with_listener(flags, &program()).map_err(io::Error::other)
}

fn program() -> Vec<BpfInstruction> {
    let instruction = |code: u32, k, jt, jf| BpfInstruction { code: code as u16, jt, jf, k };
    let load = |offset: usize| {
        instruction(libc::BPF_LD | libc::BPF_W | libc::BPF_ABS, offset as u32, 0, 0)
    };
    let [report, allow] = [SECCOMP_RET_USER_NOTIF, SECCOMP_RET_ALLOW]
        .map(|action| instruction(libc::BPF_RET, action, 0, 0));
    // These two decide whether the next instruction runs.
    let when = |test: u32, value| instruction(libc::BPF_JMP | test, value, 0, 1);
    let unless = |test: u32, value| instruction(libc::BPF_JMP | test, value, 1, 0);

    let mut program =
        vec![load(offset_of!(seccomp_data, arch)), unless(BPF_JEQ, ARCHITECTURE), report];
    program.extend([load(offset_of!(seccomp_data, nr)), when(BPF_JGE, X32_FIRST), report]);
    for (number, _) in CALLS.iter().filter(|(number, _)| *number != libc::SYS_mmap) {
        program.extend([when(BPF_JEQ, *number as u32), report]);
    }
    // Only a shared mapping of a file can change it. The flags are the fourth argument.
    program.extend([unless(BPF_JEQ, libc::SYS_mmap as u32), allow]);
    program.push(load(offset_of!(seccomp_data, args) + 3 * size_of::<u64>()));
    program.extend([when(BPF_JSET, libc::MAP_ANONYMOUS as u32), allow]);
    program.extend([when(BPF_JSET, libc::MAP_SHARED as u32), report, allow]);
    program
}
