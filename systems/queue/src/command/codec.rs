//! Encodes commands. The layout is described in `mod.rs`.

use core::ops::RangeInclusive;

use bytes::Bytes;
use kernel::{ClusterTime, DecodeError, Incarnation, NodeId, Reader, Wire, Writer};

use super::{Command, KickSource, Put, Schedule, Take};
use crate::{
    attributes::TaskAttributes,
    numbers::{Number, put_names, take_names},
    task::{LeaseOwner, TaskId},
};

/// The kinds that this build knows.
const KINDS: RangeInclusive<u8> = 1..=19;

/// The kind of an encoded command if this build does not know it.
pub(crate) fn unknown_kind(data: &Bytes) -> Option<u8> {
    data.first().copied().filter(|kind| !KINDS.contains(kind))
}

impl Wire for Command {
    fn encode(&self, writer: &mut Writer) {
        match self {
            Self::Put(put) => {
                writer.put_u8(1);
                put.encode(writer);
            }
            Self::Take(take) => {
                writer.put_u8(2);
                take.encode(writer);
            }
            Self::TakeTask { task, lease_ms, holder } => {
                writer.put_u8(3);
                task.encode(writer);
                writer.put_option(lease_ms.map(Number).as_ref());
                writer.put_option(holder.as_ref());
            }
            Self::Complete { task, claim, result } => {
                encode_lease_command(4, *task, claim, writer);
                writer.put_bytes(result);
            }
            Self::Fail { task, claim, error } => {
                encode_lease_command(5, *task, claim, writer);
                writer.put_bytes(error);
            }
            Self::Extend { task, claim, lease_ms } => {
                encode_lease_command(6, *task, claim, writer);
                writer.put_option(lease_ms.map(Number).as_ref());
            }
            Self::Release { task, claim, priority, delay_ms } => {
                encode_lease_command(7, *task, claim, writer);
                writer.put_option(priority.map(Number).as_ref());
                writer.put_u64(*delay_ms);
            }
            Self::Bury { task, claim, priority, error } => {
                encode_lease_command(8, *task, claim, writer);
                writer.put_option(priority.map(Number).as_ref());
                writer.put_bytes(error);
            }
            Self::PutIgnoringFailed(put) => {
                writer.put_u8(18);
                put.encode(writer);
            }
            other => encode_other(other, writer),
        }
    }

    fn decode(reader: &mut Reader) -> Result<Self, DecodeError> {
        let kind = reader.take_u8()?;
        match kind {
            1 => Ok(Self::Put(Put::decode(reader)?)),
            2 => Ok(Self::Take(Take::decode(reader)?)),
            3 => Ok(Self::TakeTask {
                task: TaskId::decode(reader)?,
                lease_ms: take_optional_number(reader)?,
                holder: reader.take_option()?,
            }),
            4..=8 => decode_lease_command(kind, reader),
            _ => decode_other(kind, reader),
        }
    }
}

fn encode_lease_command(kind: u8, task: TaskId, claim: &LeaseOwner, writer: &mut Writer) {
    writer.put_u8(kind);
    task.encode(writer);
    claim.encode(writer);
}

fn decode_lease_command(kind: u8, reader: &mut Reader) -> Result<Command, DecodeError> {
    let task = TaskId::decode(reader)?;
    let claim = LeaseOwner::decode(reader)?;
    Ok(match kind {
        4 => Command::Complete { task, claim, result: reader.take_bytes()? },
        5 => Command::Fail { task, claim, error: reader.take_bytes()? },
        6 => Command::Extend { task, claim, lease_ms: take_optional_number(reader)? },
        7 => {
            let priority = take_optional_number(reader)?;
            Command::Release { task, claim, priority, delay_ms: reader.take_u64()? }
        }
        _ => {
            let priority = take_optional_number(reader)?;
            Command::Bury { task, claim, priority, error: reader.take_bytes()? }
        }
    })
}

/// Encodes the commands that need no lease.
fn encode_other(command: &Command, writer: &mut Writer) {
    match command {
        Command::Kick { queue, source, count } => {
            writer.put_u8(9);
            writer.put_bytes(queue);
            source.encode(writer);
            writer.put_u32(*count);
        }
        Command::KickTask { task } => {
            writer.put_u8(10);
            task.encode(writer);
        }
        Command::Delete { task, claim } => {
            writer.put_u8(11);
            task.encode(writer);
            writer.put_option(claim.as_ref());
        }
        Command::ReleaseConnection { holder } => {
            writer.put_u8(12);
            holder.encode(writer);
        }
        Command::ReleaseEarlierIncarnations { node, incarnation } => {
            writer.put_u8(13);
            node.encode(writer);
            incarnation.encode(writer);
        }
        Command::Configure { queue, settings } => {
            writer.put_u8(14);
            writer.put_bytes(queue);
            writer.put_option(settings.as_ref());
        }
        Command::Pause { queue, for_ms } => {
            writer.put_u8(15);
            writer.put_bytes(queue);
            writer.put_option(for_ms.map(Number).as_ref());
        }
        Command::Resume { queue } => {
            writer.put_u8(16);
            writer.put_bytes(queue);
        }
        Command::Purge { queue, count } => {
            writer.put_u8(17);
            writer.put_bytes(queue);
            writer.put_u32(*count);
        }
        Command::SetClock { wall_ms } => {
            writer.put_u8(19);
            writer.put_u64(*wall_ms);
        }
        other => panic!("only commands that need no lease get here: {other:?}"),
    }
}

fn decode_other(kind: u8, reader: &mut Reader) -> Result<Command, DecodeError> {
    Ok(match kind {
        9 => Command::Kick {
            queue: reader.take_bytes()?,
            source: KickSource::decode(reader)?,
            count: reader.take_u32()?,
        },
        10 => Command::KickTask { task: TaskId::decode(reader)? },
        11 => Command::Delete { task: TaskId::decode(reader)?, claim: reader.take_option()? },
        12 => Command::ReleaseConnection { holder: Wire::decode(reader)? },
        13 => Command::ReleaseEarlierIncarnations {
            node: NodeId::decode(reader)?,
            incarnation: Incarnation::decode(reader)?,
        },
        14 => Command::Configure { queue: reader.take_bytes()?, settings: reader.take_option()? },
        15 => Command::Pause { queue: reader.take_bytes()?, for_ms: take_optional_number(reader)? },
        16 => Command::Resume { queue: reader.take_bytes()? },
        17 => Command::Purge { queue: reader.take_bytes()?, count: reader.take_u32()? },
        18 => Command::PutIgnoringFailed(Put::decode(reader)?),
        19 => Command::SetClock { wall_ms: reader.take_u64()? },
        _ => return Err(DecodeError("a command of kind 1 to 19")),
    })
}

fn take_optional_number<T>(reader: &mut Reader) -> Result<Option<T>, DecodeError>
where
    Number<T>: Wire,
{
    Ok(reader.take_option()?.map(|Number(number)| number))
}

impl Wire for Put {
    fn encode(&self, writer: &mut Writer) {
        writer.put_bytes(&self.queue);
        self.attributes.encode(writer);
        writer.put_bytes(&self.payload);
        writer.put_u32(self.priority);
        self.schedule.encode(writer);
        writer.put_option(self.lease_ms.map(Number).as_ref());
        writer.put_option(self.retry.as_ref());
        writer.put_option(self.ttl_ms.map(Number).as_ref());
    }

    fn decode(reader: &mut Reader) -> Result<Self, DecodeError> {
        Ok(Self {
            queue: reader.take_bytes()?,
            attributes: TaskAttributes::decode(reader)?,
            payload: reader.take_bytes()?,
            priority: reader.take_u32()?,
            schedule: Schedule::decode(reader)?,
            lease_ms: take_optional_number(reader)?,
            retry: reader.take_option()?,
            ttl_ms: take_optional_number(reader)?,
        })
    }
}

impl Wire for Take {
    fn encode(&self, writer: &mut Writer) {
        put_names(&self.queues, writer);
        put_names(&self.kinds, writer);
        writer.put_u32(self.count);
        writer.put_option(self.lease_ms.map(Number).as_ref());
        writer.put_option(self.holder.as_ref());
    }

    fn decode(reader: &mut Reader) -> Result<Self, DecodeError> {
        Ok(Self {
            queues: take_names(reader)?,
            kinds: take_names(reader)?,
            count: reader.take_u32()?,
            lease_ms: take_optional_number(reader)?,
            holder: reader.take_option()?,
        })
    }
}

impl Wire for Schedule {
    fn encode(&self, writer: &mut Writer) {
        match self {
            Self::AtOnce => writer.put_u8(1),
            Self::AfterMs(wait_ms) => {
                writer.put_u8(2);
                writer.put_u64(*wait_ms);
            }
            Self::At(cluster_time) => {
                writer.put_u8(3);
                cluster_time.encode(writer);
            }
        }
    }

    fn decode(reader: &mut Reader) -> Result<Self, DecodeError> {
        match reader.take_u8()? {
            1 => Ok(Self::AtOnce),
            2 => Ok(Self::AfterMs(reader.take_u64()?)),
            3 => Ok(Self::At(ClusterTime::decode(reader)?)),
            _ => Err(DecodeError("a schedule of kind 1 to 3")),
        }
    }
}

impl Wire for KickSource {
    fn encode(&self, writer: &mut Writer) {
        writer.put_u8(match self {
            Self::Any => 1,
            Self::Buried => 2,
            Self::Delayed => 3,
        });
    }

    fn decode(reader: &mut Reader) -> Result<Self, DecodeError> {
        match reader.take_u8()? {
            1 => Ok(Self::Any),
            2 => Ok(Self::Buried),
            3 => Ok(Self::Delayed),
            _ => Err(DecodeError("a source of a kick of kind 1 to 3")),
        }
    }
}
