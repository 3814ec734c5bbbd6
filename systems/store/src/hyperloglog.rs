//! [`HyperLogLog`]: estimates how many different elements were added, in a string with the bytes that Redis stores.
//!
//! ```text
//! header   HYLL | 0 dense, 1 sparse u8 | 0 0 0 | count u64
//! dense    16384 registers of 6 bits, from the lowest bit of each byte on
//! sparse   runs of equal registers:  00nnnnnn             n + 1 zeros
//!                                    01nnnnnn nnnnnnnn    n + 1 zeros
//!                                    1vvvvvnn             n + 1 times the value v + 1
//! ```
//! The count is little-endian. Its highest bit says that registers have changed since it was computed. Only Redis
//! stores a computed count: here counting writes nothing.
//!
//! The estimate is the improved one by Ertl, "New cardinality estimation algorithms for HyperLogLog sketches". It uses
//! only operations that give the same bits on every machine.

use alloc::{boxed::Box, format, string::String, vec, vec::Vec};

const HEADER_BYTES: usize = 16;
const REGISTERS: usize = 1 << 14;
const REGISTER_BITS: usize = 6;

/// The largest register value: the longest run of zeros in the hash bits that do not select the register, plus one.
const VALUE_MAX: usize = 64 - 14 + 1;

const DENSE: u8 = 0;
const SPARSE: u8 = 1;

/// Redis' default for `hll-sparse-max-bytes`: a longer sparse encoding becomes a dense one.
const SPARSE_BYTES_MAX: usize = 3000;

/// The largest register value that the sparse encoding can hold, and the longest run of one value.
const RUN_VALUE_MAX: u8 = 32;
const RUN_LENGTH_MAX: usize = 4;

/// How many runs are examined for neighbours that can be merged.
const RUNS_EXAMINED: usize = 5;

const HASH_SEED: u64 = 0xadc8_3b19;

/// The merged registers of several sketches: the maximum of each register.
pub(crate) type Registers = Box<[u8]>;

/// The runs do not add up to the number of registers.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Corrupt;

/// A sketch in the encoding of Redis.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct HyperLogLog {
    bytes: Vec<u8>,
}

/// A run of consecutive registers with the same value.
#[derive(Clone, Copy)]
struct Run {
    value: u8,
    length: usize,
}

impl Run {
    /// Decodes the next run, and returns it with its encoded length.
    const fn decode(bytes: &[u8]) -> Option<(Self, usize)> {
        match bytes {
            [zeros @ ..0x40, ..] => Some((Self { value: 0, length: *zeros as usize + 1 }, 1)),
            [high @ ..0x80, low, ..] => {
                let length = (*high as usize & 0x3f) << 8 | *low as usize;
                Some((Self { value: 0, length: length + 1 }, 2))
            }
            [byte, ..] if *byte >= 0x80 => {
                let value = *byte >> 2 & 0x1f;
                let length = *byte as usize & 3;
                Some((Self { value: value + 1, length: length + 1 }, 1))
            }
            _ => None,
        }
    }

    fn encode(self, bytes: &mut Vec<u8>) {
        let low = |number: usize| u8::try_from(number & 0xff).expect("it was masked");
        let rest = self.length - 1;
        match self.value {
            0 if rest < 0x40 => bytes.push(low(rest)),
            0 => bytes.extend([0x40 | low(rest >> 8), low(rest)]),
            value => bytes.push(0x80 | (value - 1) << 2 | low(rest)),
        }
    }
}

impl HyperLogLog {
    /// A sketch without elements.
    pub(crate) fn new() -> Self {
        let mut bytes = Vec::from(*b"HYLL\x01\0\0\0\0\0\0\0\0\0\0\0");
        Run { value: 0, length: REGISTERS }.encode(&mut bytes);
        Self { bytes }
    }

    /// Parses a stored string; `None` if it is not a sketch.
    pub(crate) fn from_bytes(bytes: &[u8]) -> Option<Self> {
        let is_valid = bytes.len() >= HEADER_BYTES
            && bytes.starts_with(b"HYLL")
            && match bytes[4] {
                DENSE => bytes.len() == HEADER_BYTES + REGISTERS * REGISTER_BITS / 8,
                // Each run covers at least one register and takes at most two bytes.
                encoding => encoding == SPARSE && bytes.len() <= HEADER_BYTES + 2 * REGISTERS,
            };
        is_valid.then(|| Self { bytes: bytes.to_vec() })
    }

    pub(crate) fn as_bytes(&self) -> &[u8] {
        &self.bytes
    }

    pub(crate) fn is_dense(&self) -> bool {
        self.bytes[4] == DENSE
    }

    /// Notes that the count must be computed again.
    pub(crate) fn invalidate_count(&mut self) {
        self.bytes[HEADER_BYTES - 1] |= 1 << 7;
    }

    /// Adds an element. True if a register has changed.
    pub(crate) fn add(&mut self, element: &[u8]) -> Result<bool, Corrupt> {
        let hash = murmur_hash(element);
        let index = usize::try_from(hash % REGISTERS as u64).expect("it is a small number");
        let zeros = (hash / REGISTERS as u64).trailing_zeros() as usize + 1;
        self.raise(index, u8::try_from(zeros.min(VALUE_MAX)).expect("it is a small number"))
    }

    /// Raises a register to `value`. Returns false if the register is already at least that high.
    pub(crate) fn raise(&mut self, index: usize, value: u8) -> Result<bool, Corrupt> {
        if !self.is_dense() {
            return self.raise_sparse(index, value);
        }
        let is_lower = self.dense_register(index) < value;
        if is_lower {
            let byte = HEADER_BYTES + index * REGISTER_BITS / 8;
            let shift = index * REGISTER_BITS % 8;
            let mask = 0x3f_u16 << shift;
            let new = u16::from(value) << shift;
            let [low_mask, high_mask] = mask.to_le_bytes();
            let [low, high] = new.to_le_bytes();
            self.bytes[byte] = self.bytes[byte] & !low_mask | low;
            if high_mask != 0 {
                self.bytes[byte + 1] = self.bytes[byte + 1] & !high_mask | high;
            }
        }
        Ok(is_lower)
    }

    fn dense_register(&self, index: usize) -> u8 {
        let byte = HEADER_BYTES + index * REGISTER_BITS / 8;
        let shift = index * REGISTER_BITS % 8;
        let high = self.bytes.get(byte + 1).copied().unwrap_or(0);
        let bits = u16::from_le_bytes([self.bytes[byte], high]) >> shift;
        bits.to_le_bytes()[0] & 0x3f
    }

    /// Splits the run that contains the register. The result matches Redis byte for byte, and depends on the order in
    /// which registers were raised.
    fn raise_sparse(&mut self, index: usize, value: u8) -> Result<bool, Corrupt> {
        if value > RUN_VALUE_MAX {
            self.make_dense()?;
            return self.raise(index, value);
        }
        let mut previous = HEADER_BYTES;
        let mut at = HEADER_BYTES;
        let mut first = 0;
        let (run, run_bytes) = loop {
            let (run, run_bytes) = Run::decode(&self.bytes[at..]).ok_or(Corrupt)?;
            if index < first + run.length {
                break (run, run_bytes);
            }
            previous = at;
            at += run_bytes;
            first += run.length;
        };
        if run.value >= value {
            return Ok(false);
        }
        let before = index - first;
        let behind = first + run.length - 1 - index;
        let mut new = Vec::with_capacity(5);
        for (value, length) in [(run.value, before), (value, 1), (run.value, behind)] {
            if length > 0 {
                Run { value, length }.encode(&mut new);
            }
        }
        if new.len() > run_bytes && self.bytes.len() + new.len() - run_bytes > SPARSE_BYTES_MAX {
            self.make_dense()?;
            return self.raise(index, value);
        }
        self.bytes.splice(at..at + run_bytes, new);
        self.merge_runs(previous);
        Ok(true)
    }

    /// Merges neighbours with the same value, near a run that has changed.
    fn merge_runs(&mut self, mut at: usize) {
        for _ in 0..RUNS_EXAMINED {
            let Some((run, run_bytes)) = Run::decode(&self.bytes[at..]) else {
                return;
            };
            let next = Run::decode(&self.bytes[at + run_bytes..]);
            match next.map(|(next, _)| (next.value, run.length + next.length)) {
                Some((value, length))
                    if run.value > 0 && value == run.value && length <= RUN_LENGTH_MAX =>
                {
                    let mut merged = Vec::with_capacity(1);
                    Run { value, length }.encode(&mut merged);
                    self.bytes.splice(at..at + 2, merged);
                }
                _ => at += run_bytes,
            }
        }
    }

    /// Changes the encoding to the dense one.
    pub(crate) fn make_dense(&mut self) -> Result<(), Corrupt> {
        if self.is_dense() {
            return Ok(());
        }
        let mut registers = vec![0; REGISTERS].into_boxed_slice();
        self.merge_into(&mut registers)?;
        self.bytes.truncate(HEADER_BYTES);
        self.bytes.resize(HEADER_BYTES + REGISTERS * REGISTER_BITS / 8, 0);
        self.bytes[4] = DENSE;
        for (index, value) in registers.iter().enumerate() {
            self.raise(index, *value)?;
        }
        Ok(())
    }

    /// The runs of a sparse sketch as `PFDEBUG DECODE` writes them; `None` for a dense one.
    pub(crate) fn runs_text(&self) -> Result<Option<String>, Corrupt> {
        let mut at = HEADER_BYTES;
        let mut runs = Vec::new();
        while !self.is_dense() && at < self.bytes.len() {
            let (run, run_bytes) = Run::decode(&self.bytes[at..]).ok_or(Corrupt)?;
            runs.push(match (run.value, run_bytes) {
                (0, 1) => format!("z:{}", run.length),
                (0, _) => format!("Z:{}", run.length),
                (value, _) => format!("v:{value},{}", run.length),
            });
            at += run_bytes;
        }
        Ok((!self.is_dense()).then(|| runs.join(" ")))
    }

    /// Registers that are all 0.
    pub(crate) fn no_registers() -> Registers {
        vec![0; REGISTERS].into_boxed_slice()
    }

    /// Merges this sketch into `registers`, keeping the maximum of each register.
    pub(crate) fn merge_into(&self, registers: &mut Registers) -> Result<(), Corrupt> {
        if self.is_dense() {
            for (index, register) in registers.iter_mut().enumerate() {
                *register = self.dense_register(index).max(*register);
            }
            return Ok(());
        }
        let mut at = HEADER_BYTES;
        let mut first = 0;
        while at < self.bytes.len() {
            let (run, run_bytes) = Run::decode(&self.bytes[at..]).ok_or(Corrupt)?;
            let covered = registers.get_mut(first..first + run.length).ok_or(Corrupt)?;
            covered.iter_mut().for_each(|register| *register = run.value.max(*register));
            at += run_bytes;
            first += run.length;
        }
        if first == REGISTERS { Ok(()) } else { Err(Corrupt) }
    }

    /// The estimated number of elements.
    pub(crate) fn count(&self) -> Result<u64, Corrupt> {
        let stored = self.bytes[8..].first_chunk().expect("a sketch has a header");
        let stored = u64::from_le_bytes(*stored);
        if stored >> 63 == 0 {
            return Ok(stored);
        }
        let mut registers = Self::no_registers();
        self.merge_into(&mut registers)?;
        Ok(estimate(&registers))
    }
}

/// Adds many elements to sketches of both encodings. False if their registers differ, or if an estimate is far from the
/// number of elements.
pub(crate) fn passes_self_test() -> Result<bool, Corrupt> {
    /// Redis allows six standard errors, each 1.04 / 128.
    const ERRORS_MAX: f64 = 6.0 * 1.04 / 128.0;
    let mut sparse = HyperLogLog::new();
    let mut dense = HyperLogLog::new();
    dense.make_dense()?;
    let mut next_check = 1;
    for number in 1..=100_000_u32 {
        if sparse.add(&number.to_le_bytes())? != dense.add(&number.to_le_bytes())? {
            return Ok(false);
        }
        if number == next_check {
            let mut registers = [HyperLogLog::no_registers(), HyperLogLog::no_registers()];
            sparse.merge_into(&mut registers[0])?;
            dense.merge_into(&mut registers[1])?;
            let error_max = libm::ceil(f64::from(number) * ERRORS_MAX) as u64;
            let is_close = estimate(&registers[0]).abs_diff(number.into()) <= error_max;
            if registers[0] != registers[1] || !is_close {
                return Ok(false);
            }
            next_check *= 10;
        }
    }
    Ok(true)
}

/// The estimated number of elements whose sketches have these registers.
pub(crate) fn estimate(registers: &Registers) -> u64 {
    /// 1 / (2 ln 2)
    const ALPHA: f64 = 0.721_347_520_444_481_7;
    let mut counts = [0_u32; 1 << REGISTER_BITS];
    registers.iter().for_each(|value| counts[usize::from(*value)] += 1);
    let total = f64::from(1_u32 << 14);
    let mut sum = total * tau((total - f64::from(counts[VALUE_MAX])) / total);
    for count in counts[1..VALUE_MAX].iter().rev() {
        sum = (sum + f64::from(*count)) * 0.5;
    }
    sum += total * sigma(f64::from(counts[0]) / total);
    libm::round(ALPHA * total * total / sum) as u64
}

/// The estimator's correction term for the share of registers that are 0.
fn sigma(mut share: f64) -> f64 {
    if share == 1.0 {
        return f64::INFINITY;
    }
    let mut sum = share;
    let mut factor = 1.0;
    loop {
        share *= share;
        let next = sum + share * factor;
        if next == sum {
            return sum;
        }
        sum = next;
        factor = factor + factor;
    }
}

/// The estimator's correction term for the share of registers at the maximum value.
fn tau(mut share: f64) -> f64 {
    if share == 0.0 || share == 1.0 {
        return 0.0;
    }
    let mut sum = 1.0 - share;
    let mut factor = 1.0;
    loop {
        share = libm::sqrt(share);
        factor *= 0.5;
        let next = sum - (1.0 - share) * (1.0 - share) * factor;
        if next == sum {
            return sum / 3.0;
        }
        sum = next;
    }
}

/// The 64-bit version of `MurmurHash2`.
fn murmur_hash(bytes: &[u8]) -> u64 {
    const FACTOR: u64 = 0xc6a4_a793_5bd1_e995;
    let mut hash = HASH_SEED ^ (bytes.len() as u64).wrapping_mul(FACTOR);
    let (words, rest) = bytes.as_chunks::<8>();
    for word in words {
        let mut word = u64::from_le_bytes(*word).wrapping_mul(FACTOR);
        word ^= word >> 47;
        hash = (hash ^ word.wrapping_mul(FACTOR)).wrapping_mul(FACTOR);
    }
    if !rest.is_empty() {
        let mut word = [0; 8];
        word[..rest.len()].copy_from_slice(rest);
        hash = (hash ^ u64::from_le_bytes(word)).wrapping_mul(FACTOR);
    }
    hash ^= hash >> 47;
    hash = hash.wrapping_mul(FACTOR);
    hash ^ hash >> 47
}

#[cfg(test)]
mod tests {
    use alloc::format;

    use super::{HyperLogLog, Run};

    #[test]
    fn run_length_encoding_round_trips() {
        for (value, lengths) in [(0, 1..=16_384), (1, 1..=4), (32, 1..=4)] {
            for length in lengths {
                let mut bytes = alloc::vec::Vec::new();
                Run { value, length }.encode(&mut bytes);
                let (run, size) = Run::decode(&bytes).unwrap();
                assert_eq!((run.value, run.length, size), (value, length, bytes.len()));
            }
        }
    }

    #[test]
    fn both_encodings_have_the_same_registers() {
        let mut sparse = HyperLogLog::new();
        let mut dense = HyperLogLog::new();
        dense.make_dense().unwrap();
        for number in 0..900 {
            let element = format!("element {number}");
            let changed = sparse.add(element.as_bytes()).unwrap();
            assert_eq!(dense.add(element.as_bytes()).unwrap(), changed);
        }
        assert!(!sparse.is_dense());
        sparse.make_dense().unwrap();
        assert_eq!(sparse, dense);
    }

    #[test]
    fn estimates_are_within_a_few_percent() {
        let mut sketch = HyperLogLog::new();
        for number in 1..=200_000_u64 {
            sketch.add(&number.to_le_bytes()).unwrap();
            sketch.invalidate_count();
            if [1, 10, 1_000, 20_000, 200_000].contains(&number) {
                let estimate = sketch.count().unwrap();
                assert!(estimate.abs_diff(number) <= number / 40, "{estimate} instead of {number}");
            }
        }
    }
}
