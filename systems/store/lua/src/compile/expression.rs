//! The parser of expressions.

use alloc::vec::Vec;

use crate::{
    compile::{
        operand::{Location, Operand},
        statement::Parser,
        token::Token,
    },
    instruction::Instruction,
    number,
    value::Value,
};

/// A binary operator.
#[derive(Clone, Copy, Debug, PartialEq)]
enum BinaryOperator {
    Add,
    Subtract,
    Multiply,
    Divide,
    Modulo,
    Power,
    Concat,
    Equal,
    NotEqual,
    Less,
    LessEqual,
    Greater,
    GreaterEqual,
    And,
    Or,
}

/// The precedence of `-`, `not` and `#`.
const UNARY_PRECEDENCE: u8 = 8;
/// The number of items that one instruction stores in a table.
const ITEMS_PER_INSTRUCTION: usize = 50;

impl BinaryOperator {
    fn of(token: Token) -> Option<Self> {
        Some(match token {
            Token::Symbol(b'+') => Self::Add,
            Token::Symbol(b'-') => Self::Subtract,
            Token::Symbol(b'*') => Self::Multiply,
            Token::Symbol(b'/') => Self::Divide,
            Token::Symbol(b'%') => Self::Modulo,
            Token::Symbol(b'^') => Self::Power,
            Token::Concat => Self::Concat,
            Token::Equal => Self::Equal,
            Token::NotEqual => Self::NotEqual,
            Token::Symbol(b'<') => Self::Less,
            Token::LessEqual => Self::LessEqual,
            Token::Symbol(b'>') => Self::Greater,
            Token::GreaterEqual => Self::GreaterEqual,
            Token::And => Self::And,
            Token::Or => Self::Or,
            _ => return None,
        })
    }

    /// The left and right precedence; the right one is lower if the operator is right-associative.
    const fn precedence(self) -> (u8, u8) {
        match self {
            Self::Or => (1, 1),
            Self::And => (2, 2),
            Self::Equal
            | Self::NotEqual
            | Self::Less
            | Self::LessEqual
            | Self::Greater
            | Self::GreaterEqual => (3, 3),
            Self::Concat => (5, 4),
            Self::Add | Self::Subtract => (6, 6),
            Self::Multiply | Self::Divide | Self::Modulo => (7, 7),
            Self::Power => (10, 9),
        }
    }

    /// Folds an operation on two constants; `None` if it must be evaluated at run time.
    fn fold(self, left: f64, right: f64) -> Option<f64> {
        let result = match self {
            Self::Add => left + right,
            Self::Subtract => left - right,
            Self::Multiply => left * right,
            Self::Divide if right != 0.0 => left / right,
            Self::Modulo if right != 0.0 => left - number::floor(left / right) * right,
            Self::Power => libm::pow(left, right),
            _ => return None,
        };
        (!result.is_nan()).then_some(result)
    }

    /// The instruction for two registers.
    fn instruction(self, b: u8, c: u8) -> Instruction {
        let a = 0;
        match self {
            Self::Add => Instruction::Add { a, b, c },
            Self::Subtract => Instruction::Subtract { a, b, c },
            Self::Multiply => Instruction::Multiply { a, b, c },
            Self::Divide => Instruction::Divide { a, b, c },
            Self::Modulo => Instruction::Modulo { a, b, c },
            _ => Instruction::Power { a, b, c },
        }
    }

    /// The instruction whose right operand is a constant, if there is one.
    fn constant_instruction(self, b: u8, k: u8) -> Option<Instruction> {
        let a = 0;
        Some(match self {
            Self::Add => Instruction::AddConstant { a, b, k },
            Self::Subtract => Instruction::SubtractConstant { a, b, k },
            Self::Multiply => Instruction::MultiplyConstant { a, b, k },
            Self::Divide => Instruction::DivideConstant { a, b, k },
            Self::Modulo => Instruction::ModuloConstant { a, b, k },
            _ => return None,
        })
    }

    /// The instruction that compares a register with a constant on the right.
    fn test_constant(self, b: u8, k: u8) -> Instruction {
        let when = true;
        let to = 0;
        match self {
            Self::Equal => Instruction::EqualConstant { b, k, when, to },
            Self::NotEqual => Instruction::EqualConstant { b, k, when: false, to },
            Self::Less => Instruction::LessConstant { b, k, when, to },
            Self::LessEqual => Instruction::LessEqualConstant { b, k, when, to },
            Self::Greater => Instruction::GreaterConstant { b, k, when, to },
            _ => Instruction::GreaterEqualConstant { b, k, when, to },
        }
    }

    fn test(self, b: u8, c: u8) -> Instruction {
        let when = true;
        let to = 0;
        match self {
            Self::Equal => Instruction::Equal { b, c, when, to },
            Self::NotEqual => Instruction::Equal { b, c, when: false, to },
            Self::Less => Instruction::Less { b, c, when, to },
            Self::LessEqual => Instruction::LessEqual { b, c, when, to },
            Self::Greater => Instruction::Less { b: c, c: b, when, to },
            _ => Instruction::LessEqual { b: c, c: b, when, to },
        }
    }

    /// The equivalent operator for swapped operands.
    const fn swapped(self) -> Self {
        match self {
            Self::Less => Self::Greater,
            Self::Greater => Self::Less,
            Self::LessEqual => Self::GreaterEqual,
            Self::GreaterEqual => Self::LessEqual,
            other => other,
        }
    }
}

impl Parser<'_> {
    /// Parses an expression.
    pub(super) fn expression(&mut self) -> Result<Operand, Vec<u8>> {
        self.subexpression(0)
    }

    /// Parses operands while the operators between them have a higher precedence than `limit`.
    fn subexpression(&mut self, limit: u8) -> Result<Operand, Vec<u8>> {
        self.enter()?;
        let mut left = match self.token {
            Token::Not | Token::Symbol(b'-' | b'#') => self.unary()?,
            _ => self.simple_expression()?,
        };
        while let Some(operator) = BinaryOperator::of(self.token)
            && operator.precedence().0 > limit
        {
            self.advance()?;
            self.fix_left_operand(operator, &mut left);
            let right = self.subexpression(operator.precedence().1)?;
            left = self.apply_operator(operator, left, right);
        }
        self.leave();
        self.check_complexity()?;
        Ok(left)
    }

    fn unary(&mut self) -> Result<Operand, Vec<u8>> {
        let sign = self.token;
        self.advance()?;
        let mut operand = self.subexpression(UNARY_PRECEDENCE)?;
        let builder = self.builder();
        if sign == Token::Not {
            builder.negate(&mut operand);
            return Ok(operand);
        }
        if sign == Token::Symbol(b'-')
            && let Some(number) = operand.number()
        {
            return Ok(Location::Number(-number).into());
        }
        let b = builder.put_in_any_register(&mut operand);
        builder.release(b);
        let instruction = if sign == Token::Symbol(b'-') {
            Instruction::Negate { a: 0, b }
        } else {
            Instruction::Length { a: 0, b }
        };
        Ok(Location::Pending(builder.emit(instruction)).into())
    }

    /// Moves the left operand to where it is not overwritten by the right operand, which may need registers.
    fn fix_left_operand(&mut self, operator: BinaryOperator, left: &mut Operand) {
        let builder = self.builder();
        match operator {
            BinaryOperator::And => builder.go_if_true(left),
            BinaryOperator::Or => builder.go_if_false(left),
            BinaryOperator::Concat => {
                builder.put_in_next_register(left);
            }
            _ if left.number().is_some() => {}
            BinaryOperator::Equal | BinaryOperator::NotEqual
                if matches!(left.location, Location::String(_)) && !left.has_jumps() => {}
            _ => {
                builder.put_in_any_register(left);
            }
        }
    }

    fn apply_operator(
        &mut self,
        operator: BinaryOperator,
        mut left: Operand,
        mut right: Operand,
    ) -> Operand {
        match operator {
            BinaryOperator::And => {
                self.builder().read(&mut right);
                right.if_false.append(&mut left.if_false);
                right
            }
            BinaryOperator::Or => {
                self.builder().read(&mut right);
                right.if_true.append(&mut left.if_true);
                right
            }
            BinaryOperator::Concat => self.concat(&left, right),
            BinaryOperator::Add
            | BinaryOperator::Subtract
            | BinaryOperator::Multiply
            | BinaryOperator::Divide
            | BinaryOperator::Modulo
            | BinaryOperator::Power => self.arithmetic(operator, left, right),
            _ => self.compare(operator, left, right),
        }
    }

    /// Compiles `a .. b .. c` to one instruction over adjacent registers.
    fn concat(&mut self, left: &Operand, mut right: Operand) -> Operand {
        let builder = self.builder();
        let Location::Register(first) = left.location else {
            unreachable!("it was put into the next register")
        };
        builder.fix_value(&mut right);
        if let Location::Pending(index) = right.location
            && let Instruction::Concat { b, .. } = &mut builder.code[index]
            && *b == first.wrapping_add(1)
        {
            *b = first;
            builder.release(first);
            return Location::Pending(index).into();
        }
        let last = builder.put_in_next_register(&mut right);
        builder.release(last);
        builder.release(first);
        Location::Pending(builder.emit(Instruction::Concat { a: 0, b: first, c: last })).into()
    }

    fn arithmetic(
        &mut self,
        operator: BinaryOperator,
        mut left: Operand,
        mut right: Operand,
    ) -> Operand {
        if let (Some(left_number), Some(right_number)) = (left.number(), right.number())
            && let Some(result) = operator.fold(left_number, right_number)
        {
            return Location::Number(result).into();
        }
        let builder = self.builder();
        if let Some(number) = right.number()
            && let Ok(k) = u8::try_from(builder.constant(Value::Number(number)))
            && operator.constant_instruction(0, k).is_some()
        {
            let b = builder.put_in_any_register(&mut left);
            builder.release(b);
            let instruction =
                operator.constant_instruction(b, k).expect("there is one, as was seen above");
            return Location::Pending(builder.emit(instruction)).into();
        }
        let c = builder.put_in_any_register(&mut right);
        let b = builder.put_in_any_register(&mut left);
        builder.release_both(b, c);
        Location::Pending(builder.emit(operator.instruction(b, c))).into()
    }

    fn compare(
        &mut self,
        operator: BinaryOperator,
        mut left: Operand,
        mut right: Operand,
    ) -> Operand {
        let is_equality = matches!(operator, BinaryOperator::Equal | BinaryOperator::NotEqual);
        let constant = |operand: &Operand| match operand.location {
            _ if operand.has_jumps() => None,
            Location::Number(number) => Some(Value::Number(number)),
            Location::String(text) if is_equality => Some(Value::String(text)),
            Location::Nil if is_equality => Some(Value::Nil),
            Location::True if is_equality => Some(Value::Boolean(true)),
            Location::False if is_equality => Some(Value::Boolean(false)),
            _ => None,
        };
        let builder = self.builder();
        let constant_operand = match (constant(&left), constant(&right)) {
            (_, Some(value)) => Some((operator, &mut left, value)),
            (Some(value), None) => Some((operator.swapped(), &mut right, value)),
            (None, None) => None,
        };
        if let Some((operator, operand, value)) = constant_operand
            && let Ok(k) = u8::try_from(builder.constant(value))
        {
            let b = builder.put_in_any_register(operand);
            builder.release(b);
            return Location::Jump(builder.emit(operator.test_constant(b, k))).into();
        }
        let c = builder.put_in_any_register(&mut right);
        let b = builder.put_in_any_register(&mut left);
        builder.release_both(b, c);
        Location::Jump(builder.emit(operator.test(b, c))).into()
    }

    fn simple_expression(&mut self) -> Result<Operand, Vec<u8>> {
        let location = match self.token {
            Token::Number(number) => Location::Number(number),
            Token::String(text) => Location::String(text),
            Token::Nil => Location::Nil,
            Token::True => Location::True,
            Token::False => Location::False,
            Token::Ellipsis => {
                let builder = self.builder();
                if !builder.is_vararg {
                    return Err(self.error("cannot use '...' outside a vararg function"));
                }
                builder.needs_arg_table = false;
                Location::Varargs(builder.emit(Instruction::Varargs { a: 0, count: 0 }))
            }
            Token::Symbol(b'{') => return self.table(),
            Token::Function => {
                self.advance()?;
                let line = self.lexer.line;
                return self.function(false, line);
            }
            _ => return self.suffixed(),
        };
        self.advance()?;
        Ok(location.into())
    }

    /// Parses a name or an expression in parentheses.
    fn primary(&mut self) -> Result<Operand, Vec<u8>> {
        match self.token {
            Token::Name(name) => {
                self.advance()?;
                let location = self.variable(name)?;
                Ok(location.into())
            }
            Token::Symbol(b'(') => {
                let line = self.lexer.line;
                self.advance()?;
                let mut operand = self.expression()?;
                self.expect_closing(Token::Symbol(b')'), Token::Symbol(b'('), line)?;
                self.builder().read(&mut operand);
                Ok(operand)
            }
            _ => Err(self.error("unexpected symbol")),
        }
    }

    /// Parses a primary expression and its suffixes: fields, indexes and calls.
    pub(super) fn suffixed(&mut self) -> Result<Operand, Vec<u8>> {
        let mut operand = self.primary()?;
        loop {
            match self.token {
                Token::Symbol(b'.') => {
                    let table = self.builder().put_in_any_register(&mut operand);
                    self.advance()?;
                    let key = self.name()?;
                    operand = Location::Field { table, key }.into();
                }
                Token::Symbol(b'[') => {
                    let table = self.builder().put_in_any_register(&mut operand);
                    operand = self.index_key(table)?.into();
                }
                Token::Symbol(b':') => {
                    self.advance()?;
                    let key = self.name()?;
                    let b = self.builder().put_in_any_register(&mut operand);
                    self.builder().release(b);
                    let a = self.builder().reserve(2);
                    self.builder().emit(Instruction::Method { a, b, key });
                    operand = self.call(a)?;
                }
                Token::Symbol(b'(' | b'{') | Token::String(_) => {
                    let function = self.builder().put_in_next_register(&mut operand);
                    operand = self.call(function)?;
                }
                _ => return Ok(operand),
            }
            self.check_complexity()?;
        }
    }

    /// Parses `[expression]` after a table.
    fn index_key(&mut self, table: u8) -> Result<Location, Vec<u8>> {
        self.advance()?;
        let mut key = self.expression()?;
        let location = match key.location {
            Location::String(key) => Location::Field { table, key },
            Location::Number(item)
                if !key.has_jumps()
                    && (1.0..1e9).contains(&item)
                    && number::floor(item) == item =>
            {
                Location::Item { table, item: item as u32 }
            }
            _ => Location::Index { table, key: self.builder().put_in_any_register(&mut key) },
        };
        self.expect(Token::Symbol(b']'))?;
        Ok(location)
    }

    /// Parses the arguments of a call, whose function is in a register.
    fn call(&mut self, function: u8) -> Result<Operand, Vec<u8>> {
        let line = self.lexer.line;
        let mut last = None;
        match self.token {
            Token::Symbol(b'(') => {
                if line != self.last_line {
                    return Err(self.error("ambiguous syntax (function call x new statement)"));
                }
                self.advance()?;
                if self.token != Token::Symbol(b')') {
                    last = Some(self.expressions()?.1);
                }
                self.expect_closing(Token::Symbol(b')'), Token::Symbol(b'('), line)?;
            }
            Token::Symbol(b'{') => last = Some(self.table()?),
            Token::String(text) => {
                self.advance()?;
                last = Some(Location::String(text).into());
            }
            _ => return Err(self.error("function arguments expected")),
        }
        let builder = self.builder();
        let is_open = last.as_mut().is_some_and(|last| builder.open_results(last));
        if let Some(mut last) = last
            && !is_open
        {
            builder.put_in_next_register(&mut last);
        }
        let arguments =
            if is_open { 0 } else { builder.free.saturating_sub(usize::from(function)) as u8 };
        let index = builder.emit(Instruction::Call { a: function, arguments, results: 2 });
        builder.correct_line(line);
        // The first result replaces the function and its arguments.
        builder.free = usize::from(function) + 1;
        Ok(Location::Call(index).into())
    }

    /// Parses a list of expressions and puts all but the last into registers. Returns the number of expressions and the
    /// last operand.
    pub(super) fn expressions(&mut self) -> Result<(usize, Operand), Vec<u8>> {
        let mut last = self.expression()?;
        let mut count = 1;
        while self.token == Token::Symbol(b',') {
            self.advance()?;
            self.builder().put_in_next_register(&mut last);
            last = self.expression()?;
            count += 1;
        }
        Ok((count, last))
    }

    /// Parses a table constructor, `{...}`.
    fn table(&mut self) -> Result<Operand, Vec<u8>> {
        let line = self.lexer.line;
        let index = self.builder().emit(Instruction::NewTable { a: 0, items: 0, fields: 0 });
        let mut table: Operand = Location::Pending(index).into();
        let register = self.builder().put_in_next_register(&mut table);
        self.advance()?;
        let mut fields = 0_usize;
        let mut items = 0_usize;
        let mut pending = 0;
        // The last item may yield several values, so each item is held back until another item follows.
        let mut last_item: Option<Operand> = None;
        loop {
            if let Some(mut item) = last_item.take() {
                self.builder().put_in_next_register(&mut item);
                pending += 1;
                if pending == ITEMS_PER_INSTRUCTION {
                    self.store_items(register, &mut pending, items);
                }
            }
            let is_field = match self.token {
                Token::Symbol(b'}') => break,
                Token::Name(_) => self.peek()? == Token::Symbol(b'='),
                token => token == Token::Symbol(b'['),
            };
            if is_field {
                self.table_field(register)?;
                fields += 1;
            } else {
                last_item = Some(self.expression()?);
                items += 1;
            }
            if !self.skip_separator()? {
                break;
            }
        }
        if let Some(mut item) = last_item {
            if self.builder().open_results(&mut item) {
                let first = (items - pending) as u32;
                self.builder().emit(Instruction::Items {
                    a: register,
                    count: 0,
                    is_open: true,
                    first,
                });
                self.builder().free = usize::from(register) + 1;
                pending = 0;
            } else {
                self.builder().put_in_next_register(&mut item);
                pending += 1;
            }
        }
        self.store_items(register, &mut pending, items);
        self.expect_closing(Token::Symbol(b'}'), Token::Symbol(b'{'), line)?;
        let items = items.min(60_000) as u16;
        let fields = fields.min(60_000) as u16;
        self.builder().code[index] = Instruction::NewTable { a: register, items, fields };
        Ok(Location::Register(register).into())
    }

    fn skip_separator(&mut self) -> Result<bool, Vec<u8>> {
        let is_separator = matches!(self.token, Token::Symbol(b',' | b';'));
        if is_separator {
            self.advance()?;
        }
        Ok(is_separator)
    }

    /// Emits the instruction that moves pending items from their registers into the table.
    fn store_items(&mut self, table: u8, pending: &mut usize, items: usize) {
        if *pending > 0 {
            let count = *pending as u8;
            let first = (items - *pending + 1) as u32;
            self.builder().emit(Instruction::Items { a: table, count, is_open: false, first });
            self.builder().free = usize::from(table) + 1;
            *pending = 0;
        }
    }

    /// Parses `name = value` or `[key] = value`.
    fn table_field(&mut self, table: u8) -> Result<(), Vec<u8>> {
        let free = self.builder().free;
        let location = if let Token::Name(key) = self.token {
            self.advance()?;
            Location::Field { table, key }
        } else {
            self.index_key(table)?
        };
        self.expect(Token::Symbol(b'='))?;
        let mut value = self.expression()?;
        self.builder().store(location, &mut value);
        self.builder().free = free;
        Ok(())
    }
}
