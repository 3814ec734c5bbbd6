//! Operators whose operands are not plain numbers: conversion of strings, metamethods and errors.

use alloc::{format, vec::Vec};

use crate::{
    Error, Host, Lua, library, number,
    value::{StringId, Value},
};

/// An arithmetic operator.
#[derive(Clone, Copy, Debug)]
pub(crate) enum Arithmetic {
    Add,
    Subtract,
    Multiply,
    Divide,
    Modulo,
    Power,
    Negate,
}

impl Arithmetic {
    pub(crate) fn apply(self, left: f64, right: f64) -> f64 {
        match self {
            Self::Add => left + right,
            Self::Subtract => left - right,
            Self::Multiply => left * right,
            Self::Divide => left / right,
            Self::Modulo => modulo(left, right),
            Self::Power => power(left, right),
            Self::Negate => -left,
        }
    }

    const fn event(self) -> StringId {
        match self {
            Self::Add => library::ADD,
            Self::Subtract => library::SUBTRACT,
            Self::Multiply => library::MULTIPLY,
            Self::Divide => library::DIVIDE,
            Self::Modulo => library::MODULO,
            Self::Power => library::POWER,
            Self::Negate => library::NEGATE,
        }
    }
}

/// Lua's `%`, whose result has the sign of the divisor.
#[inline]
pub(crate) fn modulo(left: f64, right: f64) -> f64 {
    left - number::floor(left / right) * right
}

/// Exponentiation, with a fast path for squares, which are the most common case.
#[inline]
pub(crate) fn power(left: f64, right: f64) -> f64 {
    if right == 2.0 { left * left } else { libm::pow(left, right) }
}

impl Lua {
    /// Converts a value to a number, if it is one or a string that represents one.
    pub(crate) fn number(&self, value: Value) -> Option<f64> {
        match value {
            Value::Number(number) => Some(number),
            Value::String(string) => number::parse(self.heap.bytes(string)),
            _ => None,
        }
    }

    /// Evaluates an operator whose operands are not both numbers.
    #[cold]
    pub(super) fn calculate(
        &mut self,
        host: &mut dyn Host,
        kind: Arithmetic,
        left: Value,
        right: Value,
    ) -> Result<Value, Error> {
        self.heap.charge(2)?;
        if let (Some(left), Some(right)) = (self.number(left), self.number(right)) {
            return Ok(Value::Number(kind.apply(left, right)));
        }
        if let Some(result) = self.call_metamethod(host, kind.event(), left, right)? {
            return Ok(result);
        }
        let is_first = self.number(left).is_none();
        let culprit = if is_first { left } else { right };
        Err(self.type_error(culprit, "perform arithmetic on", usize::from(!is_first)))
    }

    /// Calls the metamethod of the first operand or, if it has none, of the second operand.
    fn call_metamethod(
        &mut self,
        host: &mut dyn Host,
        event: StringId,
        left: Value,
        right: Value,
    ) -> Result<Option<Value>, Error> {
        let mut handler = self.metamethod(left, event);
        if handler.is_nil() {
            handler = self.metamethod(right, event);
        }
        if handler.is_nil() {
            return Ok(None);
        }
        self.call_value(host, handler, &[left, right])?;
        Ok(Some(self.return_values.first().copied().unwrap_or_default()))
    }

    /// The metamethod for an event, if both values have the same one.
    fn shared_metamethod(&self, event: StringId, left: Value, right: Value) -> Value {
        let handler = self.metamethod(left, event);
        if handler.is_same(self.metamethod(right, event)) { handler } else { Value::Nil }
    }

    /// Evaluates `left == right`.
    pub(crate) fn is_equal(
        &mut self,
        host: &mut dyn Host,
        left: Value,
        right: Value,
    ) -> Result<bool, Error> {
        if self.heap.is_equal(left, right) {
            return Ok(true);
        }
        let (Value::Table(_), Value::Table(_)) = (left, right) else {
            return Ok(false);
        };
        let handler = self.shared_metamethod(library::EQUAL, left, right);
        if handler.is_nil() {
            return Ok(false);
        }
        self.call_value(host, handler, &[left, right])?;
        Ok(self.return_values.first().is_some_and(|value| value.is_true()))
    }

    /// Evaluates `left < right`.
    pub(crate) fn is_less(
        &mut self,
        host: &mut dyn Host,
        left: Value,
        right: Value,
    ) -> Result<bool, Error> {
        match (left, right) {
            (Value::Number(left), Value::Number(right)) => return Ok(left < right),
            (Value::String(left), Value::String(right)) => {
                let left = self.heap.bytes(left);
                let right = self.heap.bytes(right);
                let is_less = left < right;
                let steps = left.len().min(right.len()) as u64 / 64;
                self.heap.charge(steps)?;
                return Ok(is_less);
            }
            _ => {}
        }
        match self.compare(host, library::LESS, left, right)? {
            Some(is_less) => Ok(is_less),
            None => Err(self.comparison_error(left, right)),
        }
    }

    /// Evaluates `left <= right`.
    pub(crate) fn is_less_equal(
        &mut self,
        host: &mut dyn Host,
        left: Value,
        right: Value,
    ) -> Result<bool, Error> {
        match (left, right) {
            (Value::Number(left), Value::Number(right)) => return Ok(left <= right),
            (Value::String(_), Value::String(_)) => {
                return self.is_less(host, right, left).map(|is_less| !is_less);
            }
            _ => {}
        }
        if let Some(is_less_equal) = self.compare(host, library::LESS_EQUAL, left, right)? {
            return Ok(is_less_equal);
        }
        match self.compare(host, library::LESS, right, left)? {
            Some(is_less) => Ok(!is_less),
            None => Err(self.comparison_error(left, right)),
        }
    }

    fn compare(
        &mut self,
        host: &mut dyn Host,
        event: StringId,
        left: Value,
        right: Value,
    ) -> Result<Option<bool>, Error> {
        if left.type_name() != right.type_name() {
            return Ok(None);
        }
        let handler = self.shared_metamethod(event, left, right);
        if handler.is_nil() {
            return Ok(None);
        }
        self.call_value(host, handler, &[left, right])?;
        Ok(Some(self.return_values.first().is_some_and(|value| value.is_true())))
    }

    fn comparison_error(&mut self, left: Value, right: Value) -> Error {
        let left = left.type_name();
        let right = right.type_name();
        let message = if left == right {
            format!("attempt to compare two {left} values")
        } else {
            format!("attempt to compare {left} with {right}")
        };
        self.runtime_error(&message)
    }

    /// Concatenates a range of the stack, from right to left, and returns the result.
    pub(super) fn concat(
        &mut self,
        host: &mut dyn Host,
        first: usize,
        last: usize,
    ) -> Result<Value, Error> {
        let mut end = last;
        while end > first {
            let is_text = |value: &Value| matches!(value, Value::String(_) | Value::Number(_));
            let texts =
                self.stack[first..=end].iter().rev().take_while(|value| is_text(value)).count();
            let start = if texts >= 2 { end + 1 - texts } else { end - 1 };
            let joined = if texts >= 2 {
                self.join(start, end)?
            } else {
                let left = self.stack[start];
                let right = self.stack[end];
                match self.call_metamethod(host, library::CONCAT, left, right)? {
                    Some(joined) => joined,
                    None => {
                        let culprit = if is_text(&left) { end } else { start };
                        let register = culprit - first;
                        return Err(self.type_error(self.stack[culprit], "concatenate", register));
                    }
                }
            };
            self.stack[start] = joined;
            end = start;
        }
        Ok(self.stack[first])
    }

    fn join(&mut self, first: usize, last: usize) -> Result<Value, Error> {
        let length = |value: &Value| match value {
            Value::String(string) => self.heap.bytes(*string).len(),
            _ => 24,
        };
        let length: usize = self.stack[first..=last].iter().map(length).sum();
        if length as u64 > self.heap.bytes_left() {
            return Err(Error::TooMuchMemory);
        }
        let mut text = Vec::with_capacity(length);
        for value in &self.stack[first..=last] {
            match value {
                Value::String(string) => text.extend_from_slice(self.heap.bytes(*string)),
                Value::Number(number) => number::write(&mut text, *number),
                _ => {}
            }
        }
        self.heap.string_from(text)
    }

    /// Evaluates `#value`.
    pub(super) fn length_of(&mut self, value: Value) -> Result<Value, Error> {
        match value {
            Value::String(string) => Ok(Value::Number(self.heap.bytes(string).len() as f64)),
            Value::Table(table) => {
                self.build(table)?;
                Ok(Value::Number(self.heap.at(table).length() as f64))
            }
            _ => Err(self.type_error(value, "get length of", 0)),
        }
    }
}
