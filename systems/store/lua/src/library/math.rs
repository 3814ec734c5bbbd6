//! The library `math`. Functions that are not a single instruction of the processor come from `libm`, which returns the
//! same bits on every machine.

use crate::{
    Error,
    library::Function,
    machine::{Call, ReturnValues},
    number,
};

pub(super) const FUNCTIONS: &[(&str, Function)] = &[
    ("abs", |call| apply_unary(call, f64::abs)),
    ("acos", |call| apply_unary(call, libm::acos)),
    ("asin", |call| apply_unary(call, libm::asin)),
    ("atan", |call| apply_unary(call, libm::atan)),
    ("atan2", |call| apply_binary(call, libm::atan2)),
    ("ceil", |call| apply_unary(call, |number| -number::floor(-number))),
    ("cos", |call| apply_unary(call, libm::cos)),
    ("cosh", |call| apply_unary(call, libm::cosh)),
    ("deg", |call| apply_unary(call, |angle| angle / RADIANS)),
    ("exp", |call| apply_unary(call, libm::exp)),
    ("floor", |call| apply_unary(call, number::floor)),
    ("fmod", |call| apply_binary(call, libm::fmod)),
    ("frexp", frexp),
    ("ldexp", ldexp),
    ("log", |call| apply_unary(call, libm::log)),
    ("log10", |call| apply_unary(call, libm::log10)),
    ("max", |call| pick_best(call, |left, right| left > right)),
    ("min", |call| pick_best(call, |left, right| left < right)),
    ("mod", |call| apply_binary(call, libm::fmod)),
    ("modf", modf),
    ("pow", |call| apply_binary(call, libm::pow)),
    ("rad", |call| apply_unary(call, |angle| angle * RADIANS)),
    ("random", random),
    ("randomseed", seed),
    ("sin", |call| apply_unary(call, libm::sin)),
    ("sinh", |call| apply_unary(call, libm::sinh)),
    ("sqrt", |call| apply_unary(call, libm::sqrt)),
    ("tan", |call| apply_unary(call, libm::tan)),
    ("tanh", |call| apply_unary(call, libm::tanh)),
];

/// One degree in radians.
const RADIANS: f64 = core::f64::consts::PI / 180.0;

fn apply_unary(call: &mut Call<'_>, operation: fn(f64) -> f64) -> Result<ReturnValues, Error> {
    Ok(operation(call.number(0)?).into())
}

fn apply_binary(
    call: &mut Call<'_>,
    operation: fn(f64, f64) -> f64,
) -> Result<ReturnValues, Error> {
    Ok(operation(call.number(0)?, call.number(1)?).into())
}

fn pick_best(call: &mut Call<'_>, is_better: fn(f64, f64) -> bool) -> Result<ReturnValues, Error> {
    let mut best = call.number(0)?;
    for argument in 1..call.count() {
        let number = call.number(argument)?;
        if is_better(number, best) {
            best = number;
        }
    }
    Ok(best.into())
}

fn frexp(call: &mut Call<'_>) -> Result<ReturnValues, Error> {
    let (mantissa, exponent) = libm::frexp(call.number(0)?);
    Ok(call.return_many(&[mantissa.into(), f64::from(exponent).into()]))
}

fn ldexp(call: &mut Call<'_>) -> Result<ReturnValues, Error> {
    Ok(libm::ldexp(call.number(0)?, call.int(1)?).into())
}

fn modf(call: &mut Call<'_>) -> Result<ReturnValues, Error> {
    let number = call.number(0)?;
    let whole =
        if number.is_sign_negative() { -number::floor(-number) } else { number::floor(number) };
    let rest = if number.is_infinite() { 0.0 } else { number - whole };
    Ok(call.return_many(&[whole.into(), rest.copysign(number).into()]))
}

/// The generator of Redis, which is derived from `drand48`: the same seed yields the same numbers on every machine.
#[derive(Clone, Debug)]
pub(crate) struct Random {
    state: u64,
}

impl Default for Random {
    /// The initial state of a Redis server.
    fn default() -> Self {
        Self { state: 0x1234_abcd_330e }
    }
}

impl Random {
    pub(crate) fn seed(&mut self, seed: i32) {
        self.state = u64::from(seed as u32) << 16 | 0x330e;
    }

    /// A number from 0 up to, but not including, 1.
    fn next(&mut self) -> f64 {
        const MAX: u64 = i32::MAX as u64;
        self.state = self.state.wrapping_mul(0x5_deec_e66d).wrapping_add(0xb) & 0xffff_ffff_ffff;
        ((self.state >> 17) % MAX) as f64 / MAX as f64
    }
}

fn random(call: &mut Call<'_>) -> Result<ReturnValues, Error> {
    let random = call.lua.settings.random.next();
    let (low, high) = match call.count() {
        0 => return Ok(random.into()),
        1 => (1, call.int(0)?),
        2 => (call.int(0)?, call.int(1)?),
        _ => return Err(call.error("wrong number of arguments")),
    };
    if low > high {
        return Err(call.bad_argument(call.count() - 1, "interval is empty"));
    }
    let width = high.wrapping_sub(low).wrapping_add(1);
    Ok((number::floor(random * f64::from(width)) + f64::from(low)).into())
}

fn seed(call: &mut Call<'_>) -> Result<ReturnValues, Error> {
    let seed = call.int(0)?;
    call.lua.settings.random.seed(seed);
    Ok(ReturnValues::Nothing)
}
