//! [`Failure`]: why a command changed nothing, and [`Invalid`]: what is wrong with a request.

use core::fmt;

use kernel::DecodeError;

/// Why a command changed nothing. Each server translates it to the errors of its protocol.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Failure {
    /// There is no such task, or it has been deleted.
    NotFound,
    /// The caller holds no lease on the task: the lease has expired, or another worker holds it.
    NotLeaseOwner,
    /// The queue has reached its maximum length.
    QueueFull,
    /// The task is reserved by a worker.
    Reserved,
    /// The command is not possible in the task's state.
    WrongState,
}

const ALL: [Failure; 5] = [
    Failure::NotFound,
    Failure::NotLeaseOwner,
    Failure::QueueFull,
    Failure::Reserved,
    Failure::WrongState,
];

/// What is wrong with a command or a query.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Invalid {
    /// The bytes cannot be decoded.
    Malformed,
    /// A queue's name is empty or too long.
    QueueName,
    /// A type is too long.
    Kind,
    /// A key is empty or too long.
    Key,
    /// A payload is too long.
    Payload,
    /// A result is too long.
    Result,
    /// An error is too long.
    Error,
    /// There are too many queues, types or tasks, or none where one is required.
    TooMany,
}

const ALL_INVALID: [Invalid; 8] = [
    Invalid::Malformed,
    Invalid::QueueName,
    Invalid::Kind,
    Invalid::Key,
    Invalid::Payload,
    Invalid::Result,
    Invalid::Error,
    Invalid::TooMany,
];

impl Failure {
    /// The number that stands for it in responses, from 1.
    pub(crate) const fn number(self) -> u8 {
        match self {
            Self::NotFound => 1,
            Self::NotLeaseOwner => 2,
            Self::QueueFull => 3,
            Self::Reserved => 4,
            Self::WrongState => 5,
        }
    }

    pub(crate) fn from_number(number: u8) -> Result<Self, DecodeError> {
        let found = ALL.into_iter().find(|failure| failure.number() == number);
        found.ok_or(DecodeError("a failure from 1 to 5"))
    }
}

impl Invalid {
    /// The number that stands for it in responses, from 1.
    pub(crate) const fn number(self) -> u8 {
        match self {
            Self::Malformed => 1,
            Self::QueueName => 2,
            Self::Kind => 3,
            Self::Key => 4,
            Self::Payload => 5,
            Self::Result => 6,
            Self::Error => 7,
            Self::TooMany => 8,
        }
    }

    pub(crate) fn from_number(number: u8) -> Result<Self, DecodeError> {
        let found = ALL_INVALID.into_iter().find(|invalid| invalid.number() == number);
        found.ok_or(DecodeError("a reason from 1 to 8"))
    }
}

impl fmt::Display for Failure {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.write_str(match self {
            Self::NotFound => "there is no such task",
            Self::NotLeaseOwner => "the lease has expired, or somebody else has the task",
            Self::QueueFull => "the queue is full",
            Self::Reserved => "the task is reserved",
            Self::WrongState => "the task's current state does not allow this operation",
        })
    }
}

impl fmt::Display for Invalid {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.write_str(match self {
            Self::Malformed => "the request is malformed",
            Self::QueueName => "a queue's name must be 1 to 200 bytes long",
            Self::Kind => "a type may be at most 200 bytes long",
            Self::Key => "a key must be 1 to 200 bytes long",
            Self::Payload => "a payload may be at most 1 MiB",
            Self::Result => "a result may be at most 1 MiB",
            Self::Error => "an error message may be at most 16 KiB long",
            Self::TooMany => {
                "the number of queues, types or tasks in the request is zero or too large"
            }
        })
    }
}
