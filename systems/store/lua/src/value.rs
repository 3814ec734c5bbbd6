//! Lua values. A value has 16 bytes and is `Copy`: strings, tables and functions are stored in the heap, and the value
//! holds their id.

/// The id of a string in the heap.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct StringId(pub(crate) u32);

/// The id of a table in the heap.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct TableId(pub(crate) u32);

/// The id of a closure: a Lua function with its captured variables.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ClosureId(pub(crate) u32);

/// The id of a library function: its index among all library functions.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct LibraryId(pub(crate) u16);

/// A value of Lua. Strings, tables and functions belong to the [`Lua`](crate::Lua) that made them.
// A tag of 64 bits lets the compiler copy a value as two machine words.
#[repr(u64)]
#[derive(Clone, Copy, Debug, Default)]
pub enum Value {
    /// `nil`.
    #[default]
    Nil,
    /// `true` or `false`.
    Boolean(bool),
    /// A number, which is always a float.
    Number(f64),
    /// A string of bytes.
    String(StringId),
    /// A table.
    Table(TableId),
    /// A function of the script.
    Closure(ClosureId),
    /// A function of the library.
    Library(LibraryId),
    /// A function of the [`Host`](crate::Host), by the number that the host chose.
    Host(u16),
    /// The position of a `pairs` loop in its table. It is stored in a hidden variable of the loop, and scripts never
    /// see it.
    #[doc(hidden)]
    Walk(u32),
    /// `cjson.null`, which represents a null where a table cannot hold `nil`.
    Null,
    /// A coroutine.
    #[doc(hidden)]
    Coroutine(u32),
}

impl Value {
    /// A function that calls [`Host::call`](crate::Host::call) with this number.
    #[must_use]
    pub const fn host(function: u16) -> Self {
        Self::Host(function)
    }

    /// True for all values but `nil` and `false`.
    #[must_use]
    #[inline]
    pub const fn is_true(self) -> bool {
        !matches!(self, Self::Nil | Self::Boolean(false))
    }

    /// True for `nil`.
    #[must_use]
    #[inline]
    pub const fn is_nil(self) -> bool {
        matches!(self, Self::Nil)
    }

    /// The result of Lua's `type()`.
    #[must_use]
    pub const fn type_name(self) -> &'static str {
        match self {
            Self::Nil => "nil",
            Self::Boolean(_) => "boolean",
            Self::Number(_) => "number",
            Self::String(_) => "string",
            Self::Table(_) => "table",
            Self::Closure(_) | Self::Library(_) | Self::Host(_) => "function",
            Self::Null | Self::Walk(_) => "userdata",
            Self::Coroutine(_) => "thread",
        }
    }

    /// True if both are the same number, boolean, table or function. Strings are compared by id, which is right only
    /// for interned ones.
    #[inline]
    pub(crate) fn is_same(self, other: Self) -> bool {
        match (self, other) {
            (Self::String(one), Self::String(other)) => one == other,
            (Self::Number(one), Self::Number(other)) => one == other,
            (Self::Table(one), Self::Table(other)) => one == other,
            (Self::Boolean(one), Self::Boolean(other)) => one == other,
            (Self::Closure(one), Self::Closure(other)) => one == other,
            (Self::Library(one), Self::Library(other)) => one == other,
            (Self::Host(one), Self::Host(other)) => one == other,
            (Self::Coroutine(one), Self::Coroutine(other)) => one == other,
            (Self::Nil, Self::Nil) | (Self::Null, Self::Null) => true,
            _ => false,
        }
    }
}

impl From<f64> for Value {
    fn from(number: f64) -> Self {
        Self::Number(number)
    }
}

impl From<bool> for Value {
    fn from(truth: bool) -> Self {
        Self::Boolean(truth)
    }
}
