//! The parser of blocks and statements.

use alloc::{format, vec, vec::Vec};

use crate::{
    compile::{
        builder::{Block, Builder},
        lexer::Lexer,
        operand::{Location, Operand},
        token::Token,
    },
    instruction::Instruction,
    program::{Capture, Function},
    value::StringId,
};

/// The maximum nesting of expressions and blocks.
const LEVELS_MAX: usize = 200;
/// The maximum number of local variables of a function.
const LOCALS_MAX: usize = 200;
/// The maximum number of upvalues of a function.
const CAPTURES_MAX: usize = 60;

/// A recursive-descent parser with one token of lookahead, at times two.
pub(super) struct Parser<'a> {
    pub(super) lexer: Lexer<'a>,
    pub(super) token: Token,
    ahead: Option<Token>,
    /// The line on which the previous token ended.
    pub(super) last_line: u32,
    levels: usize,
    /// The functions that are being compiled, from the outermost to the innermost.
    builders: Vec<Builder>,
    functions: Vec<Function>,
}

impl<'a> Parser<'a> {
    pub(super) fn new(lexer: Lexer<'a>) -> Self {
        let builders = vec![Builder::new(0)];
        Self {
            lexer,
            token: Token::EndOfFile,
            ahead: None,
            last_line: 1,
            levels: 0,
            builders,
            functions: Vec::new(),
        }
    }

    /// Parses the whole chunk.
    pub(super) fn chunk(mut self) -> Result<Vec<Function>, Vec<u8>> {
        self.advance()?;
        self.block()?;
        if self.token != Token::EndOfFile {
            return Err(self.expected(Token::EndOfFile));
        }
        let main = self.builders.pop().expect("the text itself is the last function");
        self.functions.push(main.finish());
        Ok(self.functions)
    }

    /// The builder of the innermost function.
    pub(super) fn builder(&mut self) -> &mut Builder {
        self.builders.last_mut().expect("there is a function until the text ends")
    }

    pub(super) fn advance(&mut self) -> Result<(), Vec<u8>> {
        self.last_line = self.lexer.line;
        let line = self.last_line;
        self.builder().line = line;
        self.token = match self.ahead.take() {
            Some(token) => token,
            None => self.lexer.next()?,
        };
        Ok(())
    }

    /// The token after the current token.
    pub(super) fn peek(&mut self) -> Result<Token, Vec<u8>> {
        let token = self.lexer.next()?;
        self.ahead = Some(token);
        Ok(token)
    }

    pub(super) fn error(&self, message: &str) -> Vec<u8> {
        self.lexer.message_near(message, Some(self.token))
    }

    fn expected(&self, token: Token) -> Vec<u8> {
        self.error(&format!("'{}' expected", token.describe()))
    }

    pub(super) fn expect(&mut self, token: Token) -> Result<(), Vec<u8>> {
        if self.token == token { self.advance() } else { Err(self.expected(token)) }
    }

    /// Expects the token that closes `opening`, which was on `line`.
    pub(super) fn expect_closing(
        &mut self,
        token: Token,
        opening: Token,
        line: u32,
    ) -> Result<(), Vec<u8>> {
        if self.token == token {
            return self.advance();
        }
        if line == self.lexer.line {
            return Err(self.expected(token));
        }
        let token = token.describe();
        let opening = opening.describe();
        Err(self.error(&format!("'{token}' expected (to close '{opening}' at line {line})")))
    }

    pub(super) fn name(&mut self) -> Result<StringId, Vec<u8>> {
        let Token::Name(name) = self.token else {
            return Err(self.error("'<name>' expected"));
        };
        self.advance()?;
        Ok(name)
    }

    /// Enters a nesting level. The limit protects the stack of the thread.
    pub(super) fn enter(&mut self) -> Result<(), Vec<u8>> {
        self.levels += 1;
        let message = "chunk has too many syntax levels";
        if self.levels > LEVELS_MAX {
            Err(self.lexer.message(self.lexer.line, message))
        } else {
            Ok(())
        }
    }

    pub(super) fn leave(&mut self) {
        self.levels -= 1;
    }

    pub(super) fn check_complexity(&mut self) -> Result<(), Vec<u8>> {
        if self.builder().is_too_complex {
            return Err(self.error("function or expression too complex"));
        }
        Ok(())
    }

    /// The error of a function that exceeds a limit: `main function has more than ...`
    fn too_many(&mut self, level: usize, count: usize, what: &str) -> Vec<u8> {
        let line = self.builders[level].first_line;
        let function =
            if line == 0 { "main function".into() } else { format!("function at line {line}") };
        self.lexer.message(self.lexer.line, &format!("{function} has more than {count} {what}"))
    }

    /// Resolves a name to a local variable, an upvalue or a global.
    pub(super) fn variable(&mut self, name: StringId) -> Result<Location, Vec<u8>> {
        let mut found = None;
        let innermost = self.builders.len() - 1;
        for level in (0..=innermost).rev() {
            let builder = &mut self.builders[level];
            if let Some(register) = builder.locals.iter().rposition(|(local, _)| *local == name) {
                if level == innermost {
                    return Ok(Location::Local(register as u8));
                }
                builder.mark_captured(register);
                found = Some((level, true, register as u8));
                break;
            }
            if let Some(index) = builder.captures.iter().position(|capture| capture.name == name) {
                found = Some((level, false, index as u8));
                break;
            }
        }
        let Some((level, mut is_local, mut index)) = found else {
            return Ok(Location::Global(name));
        };
        // Each function in between captures the variable too.
        for level in level + 1..self.builders.len() {
            if self.builders[level].captures.len() == CAPTURES_MAX {
                return Err(self.too_many(level, CAPTURES_MAX, "upvalues"));
            }
            let captures = &mut self.builders[level].captures;
            captures.push(Capture { name, is_local, index });
            is_local = false;
            index = (captures.len() - 1) as u8;
        }
        Ok(Location::Upvalue(index))
    }

    /// Declares the next register as a local variable.
    fn declare(&mut self, name: StringId) -> Result<(), Vec<u8>> {
        if self.builder().locals.len() >= LOCALS_MAX {
            let level = self.builders.len() - 1;
            return Err(self.too_many(level, LOCALS_MAX, "local variables"));
        }
        self.builder().declare(name);
        Ok(())
    }

    fn is_at_block_end(&self) -> bool {
        matches!(
            self.token,
            Token::Else | Token::ElseIf | Token::End | Token::EndOfFile | Token::Until
        )
    }

    /// Parses statements up to a token that ends the block.
    fn block(&mut self) -> Result<(), Vec<u8>> {
        self.enter()?;
        let mut is_last = false;
        while !is_last && !self.is_at_block_end() {
            is_last = matches!(self.token, Token::Return | Token::Break);
            self.statement()?;
            if self.token == Token::Symbol(b';') {
                self.advance()?;
            }
            self.check_complexity()?;
            let builder = self.builder();
            builder.free = builder.locals.len();
        }
        self.leave();
        Ok(())
    }

    /// Parses a block with a scope of its own.
    fn scoped_block(&mut self) -> Result<(), Vec<u8>> {
        self.builder().open_block(false);
        self.block()?;
        self.builder().close_block();
        Ok(())
    }

    fn statement(&mut self) -> Result<(), Vec<u8>> {
        let line = self.lexer.line;
        match self.token {
            Token::If => self.if_statement(line),
            Token::While => self.while_statement(line),
            Token::Do => {
                self.advance()?;
                self.scoped_block()?;
                self.expect_closing(Token::End, Token::Do, line)
            }
            Token::For => self.for_statement(line),
            Token::Repeat => self.repeat_statement(line),
            Token::Function => self.function_statement(line),
            Token::Local => {
                self.advance()?;
                if self.token != Token::Function {
                    return self.local_statement();
                }
                self.advance()?;
                self.local_function()
            }
            Token::Return => self.return_statement(),
            Token::Break => self.break_statement(),
            _ => self.expression_statement(),
        }
    }

    /// Parses a condition and returns the jumps that are taken if it is false.
    fn condition(&mut self) -> Result<Vec<usize>, Vec<u8>> {
        let mut condition = self.expression()?;
        if matches!(condition.location, Location::Nil) {
            condition.location = Location::False;
        }
        self.builder().go_if_true(&mut condition);
        Ok(condition.if_false)
    }

    fn if_statement(&mut self, line: u32) -> Result<(), Vec<u8>> {
        let mut ends = Vec::new();
        loop {
            self.advance()?;
            let if_false = self.condition()?;
            self.expect(Token::Then)?;
            self.scoped_block()?;
            if matches!(self.token, Token::Else | Token::ElseIf) {
                ends.push(self.builder().jump());
            }
            self.builder().patch_jumps_here(&if_false);
            if self.token != Token::ElseIf {
                break;
            }
        }
        if self.token == Token::Else {
            self.advance()?;
            self.scoped_block()?;
        }
        self.expect_closing(Token::End, Token::If, line)?;
        self.builder().patch_jumps_here(&ends);
        Ok(())
    }

    fn while_statement(&mut self, line: u32) -> Result<(), Vec<u8>> {
        self.advance()?;
        let start = self.builder().here();
        let exits = self.condition()?;
        self.builder().open_block(true);
        self.expect(Token::Do)?;
        self.scoped_block()?;
        let back = self.builder().jump();
        self.builder().patch_jumps(&[back], start);
        self.expect_closing(Token::End, Token::While, line)?;
        self.builder().close_block();
        self.builder().patch_jumps_here(&exits);
        Ok(())
    }

    /// Parses `repeat ... until`. The condition is in the scope of the body.
    fn repeat_statement(&mut self, line: u32) -> Result<(), Vec<u8>> {
        let start = self.builder().here();
        self.builder().open_block(true);
        self.builder().open_block(false);
        self.advance()?;
        self.block()?;
        self.expect_closing(Token::Until, Token::Repeat, line)?;
        let if_false = self.condition()?;
        // Only `Jump` instructions may jump backwards, since they count steps. Captured variables are closed on both
        // paths.
        let exit = self.builder().jump();
        self.builder().patch_jumps_here(&if_false);
        if let Some(first) =
            self.builder().blocks.last().filter(|block| block.is_captured).map(Block::first_local)
        {
            self.builder().emit(Instruction::Close { a: first });
        }
        let back = self.builder().jump();
        self.builder().patch_jumps(&[back], start);
        self.builder().patch_jumps_here(&[exit]);
        self.builder().close_block();
        self.builder().close_block();
        Ok(())
    }

    fn break_statement(&mut self) -> Result<(), Vec<u8>> {
        self.advance()?;
        let builder = self.builder();
        let Some(depth) = builder.blocks.iter().rposition(|block| block.breaks.is_some()) else {
            return Err(self.error("no loop to break"));
        };
        if builder.blocks[depth + 1..].iter().any(|block| block.is_captured) {
            let first = builder.blocks[depth].first_local();
            builder.emit(Instruction::Close { a: first });
        }
        let jump = builder.jump();
        builder.blocks[depth].breaks.get_or_insert_default().push(jump);
        Ok(())
    }

    fn for_statement(&mut self, line: u32) -> Result<(), Vec<u8>> {
        self.advance()?;
        self.builder().open_block(true);
        let name = self.name()?;
        match self.token {
            Token::Symbol(b'=') => self.numeric_for(name, line)?,
            Token::Symbol(b',') | Token::In => self.generic_for(name)?,
            _ => return Err(self.error("'=' or 'in' expected")),
        }
        self.expect_closing(Token::End, Token::For, line)?;
        self.builder().close_block();
        Ok(())
    }

    /// Declares the hidden variables of a loop, whose names no script can use.
    fn declare_hidden(&mut self, names: [&str; 3]) -> Result<(), Vec<u8>> {
        for name in names {
            let name = self.lexer.names.name(name.as_bytes());
            self.declare(name)?;
        }
        Ok(())
    }

    fn numeric_for(&mut self, name: StringId, line: u32) -> Result<(), Vec<u8>> {
        self.advance()?;
        let mut start = self.expression()?;
        self.builder().put_in_next_register(&mut start);
        self.expect(Token::Symbol(b','))?;
        let mut limit = self.expression()?;
        self.builder().put_in_next_register(&mut limit);
        let mut step: Operand = Location::Number(1.0).into();
        if self.token == Token::Symbol(b',') {
            self.advance()?;
            step = self.expression()?;
        }
        let a = self.builder().put_in_next_register(&mut step).saturating_sub(2);
        self.declare_hidden(["(for index)", "(for limit)", "(for step)"])?;
        self.expect(Token::Do)?;
        let prepare = self.builder().emit(Instruction::NumericForPrepare { a, to: 0 });
        self.loop_body(&[name])?;
        let end = self.builder().here();
        self.builder().patch_jumps(&[prepare], end);
        let back = self.builder().emit(Instruction::NumericForLoop { a, to: 0 });
        self.builder().correct_line(line);
        self.builder().patch_jumps(&[back], prepare + 1);
        Ok(())
    }

    fn generic_for(&mut self, name: StringId) -> Result<(), Vec<u8>> {
        let mut names = vec![name];
        while self.token == Token::Symbol(b',') {
            self.advance()?;
            names.push(self.name()?);
        }
        self.expect(Token::In)?;
        let line = self.lexer.line;
        let (count, mut last) = self.expressions()?;
        self.builder().adjust(3, count, &mut last);
        let a = self.builder().free.saturating_sub(3) as u8;
        self.declare_hidden(["(for generator)", "(for state)", "(for control)"])?;
        self.expect(Token::Do)?;
        let jump = self.builder().jump();
        self.loop_body(&names)?;
        self.builder().patch_jumps_here(&[jump]);
        let back =
            self.builder().emit(Instruction::GenericForLoop { a, count: names.len() as u8, to: 0 });
        self.builder().correct_line(line);
        self.builder().patch_jumps(&[back], jump + 1);
        Ok(())
    }

    fn loop_body(&mut self, names: &[StringId]) -> Result<(), Vec<u8>> {
        self.builder().open_block(false);
        // The iterator is called in the registers above the state of the loop and needs three of them.
        self.builder().reserve(names.len().max(3));
        for name in names {
            self.declare(*name)?;
        }
        let builder = self.builder();
        builder.free = builder.locals.len();
        self.block()?;
        self.builder().close_block();
        Ok(())
    }

    /// Parses `function a.b.c:d() ... end`.
    fn function_statement(&mut self, line: u32) -> Result<(), Vec<u8>> {
        self.advance()?;
        let name = self.name()?;
        let mut variable = self.variable(name)?;
        let mut is_method = false;
        while !is_method && matches!(self.token, Token::Symbol(b'.' | b':')) {
            is_method = self.token == Token::Symbol(b':');
            self.advance()?;
            let table = self.builder().put_in_any_register(&mut variable.into());
            variable = Location::Field { table, key: self.name()? };
        }
        let mut function = self.function(is_method, line)?;
        self.builder().store(variable, &mut function);
        self.builder().correct_line(line);
        Ok(())
    }

    /// Parses `local function`. The name is in scope in the body.
    fn local_function(&mut self) -> Result<(), Vec<u8>> {
        let name = self.name()?;
        let register = self.builder().reserve(1);
        self.declare(name)?;
        let line = self.lexer.line;
        let mut function = self.function(false, line)?;
        self.builder().store(Location::Local(register), &mut function);
        Ok(())
    }

    fn local_statement(&mut self) -> Result<(), Vec<u8>> {
        let mut names = vec![self.name()?];
        while self.token == Token::Symbol(b',') {
            self.advance()?;
            names.push(self.name()?);
        }
        if self.token == Token::Symbol(b'=') {
            self.advance()?;
            let (count, mut last) = self.expressions()?;
            self.builder().adjust(names.len(), count, &mut last);
        } else {
            let first = self.builder().reserve(names.len());
            self.check_complexity()?;
            self.builder().emit_nil(first, names.len());
        }
        names.into_iter().try_for_each(|name| self.declare(name))
    }

    fn return_statement(&mut self) -> Result<(), Vec<u8>> {
        self.advance()?;
        if self.is_at_block_end() || self.token == Token::Symbol(b';') {
            self.builder().emit(Instruction::Return { a: 0, count: 1 });
            return Ok(());
        }
        let (count, mut last) = self.expressions()?;
        let builder = self.builder();
        let locals = builder.locals.len() as u8;
        if builder.open_results(&mut last) {
            if count == 1
                && let Some(Instruction::Call { a, arguments, .. }) = builder.code.last().copied()
            {
                let index = builder.code.len() - 1;
                builder.code[index] = Instruction::TailCall { a, arguments };
            }
            builder.emit(Instruction::Return { a: locals, count: 0 });
        } else if count == 1 {
            let a = builder.put_in_any_register(&mut last);
            builder.emit(Instruction::Return { a, count: 2 });
        } else {
            builder.put_in_next_register(&mut last);
            builder.emit(Instruction::Return { a: locals, count: (count + 1) as u8 });
        }
        Ok(())
    }

    /// Parses a call or an assignment.
    fn expression_statement(&mut self) -> Result<(), Vec<u8>> {
        let first = self.suffixed()?;
        if let Location::Call(location) = first.location {
            if let Instruction::Call { results, .. } = &mut self.builder().code[location] {
                *results = 1;
            }
            return Ok(());
        }
        let mut variables = vec![self.assignment_target(&first)?];
        while self.token == Token::Symbol(b',') {
            self.advance()?;
            let next = self.suffixed()?;
            let next = self.assignment_target(&next)?;
            if let Location::Local(register) = next {
                self.builder().copy_if_overwritten(&mut variables, register);
            }
            variables.push(next);
            if variables.len() > LEVELS_MAX {
                return Err(self
                    .lexer
                    .message(self.lexer.line, "too many variables in assignment"));
            }
        }
        self.expect(Token::Symbol(b'='))?;
        let (count, mut last) = self.expressions()?;
        let builder = self.builder();
        let last_variable = variables.len() - 1;
        if count == variables.len() {
            // The last value is assigned without a temporary register.
            builder.read(&mut last);
            builder.store(variables[last_variable], &mut last);
            variables.pop();
        } else {
            builder.adjust(variables.len(), count, &mut last);
        }
        for variable in variables.into_iter().rev() {
            let builder = self.builder();
            let mut value = Location::Register(builder.free.saturating_sub(1) as u8).into();
            builder.store(variable, &mut value);
        }
        Ok(())
    }

    fn assignment_target(&self, operand: &Operand) -> Result<Location, Vec<u8>> {
        match operand.location {
            Location::Local(_) | Location::Upvalue(_) | Location::Global(_) => Ok(operand.location),
            Location::Field { .. } | Location::Item { .. } | Location::Index { .. } => {
                Ok(operand.location)
            }
            _ => Err(self.error("syntax error")),
        }
    }

    /// Parses the parameters and the body. `line` is where the function begins.
    pub(super) fn function(&mut self, is_method: bool, line: u32) -> Result<Operand, Vec<u8>> {
        self.builders.push(Builder::new(line));
        if is_method {
            let name = self.lexer.names.name(b"self");
            self.builder().reserve(1);
            self.declare(name)?;
        }
        self.parameters()?;
        self.block()?;
        let last_line = self.lexer.line;
        self.expect_closing(Token::End, Token::Function, line)?;
        let mut builder = self.builders.pop().expect("the function was pushed above");
        builder.line = last_line;
        self.functions.push(builder.finish());
        let function = (self.functions.len() - 1) as u32;
        let line = self.last_line;
        self.builder().line = line;
        Ok(Location::Pending(self.builder().emit(Instruction::Closure { a: 0, function })).into())
    }

    fn parameters(&mut self) -> Result<(), Vec<u8>> {
        self.expect(Token::Symbol(b'('))?;
        while self.token != Token::Symbol(b')') {
            if self.token == Token::Ellipsis {
                self.advance()?;
                self.builder().is_vararg = true;
                break;
            }
            let Token::Name(name) = self.token else {
                return Err(self.error("<name> or '...' expected"));
            };
            self.advance()?;
            self.builder().reserve(1);
            self.declare(name)?;
            if self.token != Token::Symbol(b',') {
                break;
            }
            self.advance()?;
            if self.token == Token::Symbol(b')') {
                return Err(self.error("<name> or '...' expected"));
            }
        }
        let builder = self.builder();
        builder.parameters = builder.locals.len() as u8;
        if builder.is_vararg {
            // Lua 5.0 passed extra arguments in the table `arg`, and 5.1 still creates it for functions that do not use
            // `...`.
            builder.needs_arg_table = true;
            builder.reserve(1);
            let name = self.lexer.names.name(b"arg");
            self.declare(name)?;
        }
        self.expect(Token::Symbol(b')'))
    }
}
