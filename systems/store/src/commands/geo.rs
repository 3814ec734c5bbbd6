//! Geospatial commands: `GEOADD`, `GEOSEARCH` and the others. They work on sorted sets whose scores encode positions.

use alloc::{format, string::String, vec::Vec};
use core::ops::ControlFlow;

use bytes::Bytes;

use super::sorted_sets;
use crate::{
    context::{
        CommandContext, CommandError, CommandResult, NOT_A_FLOAT, SYNTAX, float, integer, is,
        refuse, refuse_with,
    },
    geo::{Position, SearchArea, Shape},
    keyspace::PreviousEntry,
    sorted_sets::{decode_ordered, encode_ordered},
    tree::Direction,
    value::SortedSet,
};

fn parse_float(arg: &[u8], error: &'static str) -> Result<f64, CommandError> {
    float(arg).map_or_else(|| refuse(error), Ok)
}

fn parse_position(longitude: &[u8], latitude: &[u8]) -> Result<Position, CommandError> {
    let longitude = parse_float(longitude, NOT_A_FLOAT)?;
    let position = Position { longitude, latitude: parse_float(latitude, NOT_A_FLOAT)? };
    if position.is_on_map() {
        return Ok(position);
    }
    let Position { longitude, latitude } = position;
    refuse_with(format!("ERR invalid longitude,latitude pair {longitude:.6},{latitude:.6}"))
}

/// Parses a unit. Returns its length in metres.
fn parse_unit(arg: &[u8]) -> Result<f64, CommandError> {
    match () {
        () if is(arg, "m") => Ok(1.0),
        () if is(arg, "km") => Ok(1000.0),
        () if is(arg, "ft") => Ok(0.3048),
        () if is(arg, "mi") => Ok(1609.34),
        () => refuse("ERR unsupported unit provided. please use M, KM, FT, MI"),
    }
}

/// A distance with four decimal places.
fn format_distance(distance: f64) -> String {
    let rounded = libm::rint(distance * 10_000.0) as u64;
    format!("{}.{:04}", rounded / 10_000, rounded % 10_000)
}

/// `GEOADD`, which is `ZADD` with positions instead of scores.
pub(super) fn geoadd(context: &mut CommandContext<'_, '_>) -> CommandResult {
    let args = context.args_from(2);
    let is_option = |arg: &&Bytes| ["nx", "xx", "ch"].iter().any(|option| is(arg, option));
    let (options, members) = args.split_at(args.iter().take_while(is_option).count());
    let has = |name| options.iter().any(|option| is(option, name));
    if !members.len().is_multiple_of(3) || has("nx") && has("xx") {
        return refuse(SYNTAX);
    }
    let mut args = Vec::from([Bytes::from_static(b"zadd"), context.args[1].clone()]);
    args.extend_from_slice(options);
    for member in members.chunks(3) {
        let score = parse_position(&member[0], &member[1])?.to_score();
        args.extend([Bytes::from(format!("{score}")), member[2].clone()]);
    }
    let CommandContext { keyspace, spec, reply, rng, .. } = context;
    sorted_sets::zadd(&mut CommandContext { keyspace, spec, args: &args, reply, rng })
}

/// Writes a reply for each member that the command names, or null for a missing member.
fn reply_each(
    context: &mut CommandContext<'_, '_>,
    null: fn(&mut CommandContext<'_, '_>),
    write: fn(&mut CommandContext<'_, '_>, Position),
) -> CommandResult {
    let (set, _) = context.sorted_set(&context.args[1])?;
    context.reply.list(context.args.len() as u64 - 2);
    for member in context.args_from(2) {
        match set.score(&context.keyspace.tables, member)? {
            Some(score) => write(context, Position::from_score(score)),
            None => null(context),
        }
    }
    Ok(())
}

fn reply_position(context: &mut CommandContext<'_, '_>, position: Position) {
    context.reply.list(2);
    for degrees in [position.longitude, position.latitude] {
        if context.follows_redis_7_4() {
            context.reply.float(degrees);
        } else {
            context.reply.decimal(degrees);
        }
    }
}

pub(super) fn geopos(context: &mut CommandContext<'_, '_>) -> CommandResult {
    reply_each(context, |context| context.reply.null_list(), reply_position)
}

pub(super) fn geohash(context: &mut CommandContext<'_, '_>) -> CommandResult {
    let write = |context: &mut CommandContext<'_, '_>, position: Position| {
        context.reply.bulk(&position.geohash());
    };
    reply_each(context, |context| context.reply.null(), write)
}

pub(super) fn geodist(context: &mut CommandContext<'_, '_>) -> CommandResult {
    let unit = match context.args_from(4) {
        [] => 1.0,
        [unit] => parse_unit(unit)?,
        _ => return refuse(SYNTAX),
    };
    let (set, _) = context.sorted_set(&context.args[1])?;
    let tables = &context.keyspace.tables;
    let from = set.score(tables, &context.args[2])?.map(Position::from_score);
    let to = set.score(tables, &context.args[3])?.map(Position::from_score);
    match from.zip(to) {
        Some((from, to)) => {
            context.reply.bulk(format_distance(from.distance(to) / unit).as_bytes());
        }
        None => context.reply.null(),
    }
    Ok(())
}

/// The arguments of a search.
#[derive(Default)]
struct Search<'a> {
    /// The centre of the search; `None` if it is given as a member and the key does not exist.
    centre: Option<Position>,
    from_member: bool,
    from_position: bool,
    /// The shape, and the length of the unit in which distances are returned.
    shape: Option<(Shape, f64)>,
    with_distance: bool,
    with_score: bool,
    with_position: bool,
    order: Option<Direction>,
    count: Option<usize>,
    /// The search ends as soon as there are enough members.
    is_any: bool,
    destination: Option<&'a Bytes>,
    stores_distances: bool,
}

/// A member that a search has found.
struct FoundMember {
    name: Bytes,
    score: f64,
    distance: f64,
}

fn parse_radius(radius: &[u8], unit: &[u8]) -> Result<(Shape, f64), CommandError> {
    let radius = parse_float(radius, "ERR need numeric radius")?;
    if radius < 0.0 {
        return refuse("ERR radius cannot be negative");
    }
    let unit = parse_unit(unit)?;
    Ok((Shape::Circle { radius: radius * unit }, unit))
}

fn parse_rectangle(args: &[Bytes]) -> Result<(Shape, f64), CommandError> {
    let width = parse_float(&args[0], "ERR need numeric width")?;
    let height = parse_float(&args[1], "ERR need numeric height")?;
    if width < 0.0 || height < 0.0 {
        return refuse("ERR height or width cannot be negative");
    }
    let unit = parse_unit(&args[2])?;
    Ok((Shape::Rectangle { width: width * unit, height: height * unit }, unit))
}

impl<'a> Search<'a> {
    /// Centres the search on a member. Does nothing if the set does not exist.
    fn start_at_member(
        &mut self,
        context: &CommandContext<'_, '_>,
        set: Option<&SortedSet>,
        member: &[u8],
    ) -> CommandResult {
        self.from_member = true;
        let Some(set) = set else {
            return Ok(());
        };
        match set.score(&context.keyspace.tables, member)? {
            Some(score) => {
                self.centre = Some(Position::from_score(score));
                Ok(())
            }
            None => refuse("ERR could not decode requested zset member"),
        }
    }

    /// Parses an option that is common to all searches. Returns false if the next argument is not such an option.
    fn parse_common(&mut self, rest: &mut &'a [Bytes]) -> Result<bool, CommandError> {
        let (arg, tail) = rest.split_first().expect("there is an option");
        let mut tail = tail;
        match () {
            () if is(arg, "withdist") => self.with_distance = true,
            () if is(arg, "withhash") => self.with_score = true,
            () if is(arg, "withcoord") => self.with_position = true,
            () if is(arg, "any") => self.is_any = true,
            () if is(arg, "asc") => self.order = Some(Direction::Forward),
            () if is(arg, "desc") => self.order = Some(Direction::Backward),
            () if is(arg, "count") && !tail.is_empty() => {
                match integer(&tail[0])? {
                    count @ 1.. => self.count = Some(usize::try_from(count).unwrap_or(usize::MAX)),
                    _ => return refuse("ERR COUNT must be > 0"),
                }
                tail = &tail[1..];
            }
            () => return Ok(false),
        }
        *rest = tail;
        Ok(true)
    }

    /// Parses the options of `GEORADIUS` and `GEORADIUSBYMEMBER`.
    fn parse_radius_options(&mut self, mut rest: &'a [Bytes], stores: bool) -> CommandResult {
        while !rest.is_empty() {
            if self.parse_common(&mut rest)? {
                continue;
            }
            rest = match rest {
                [arg, key, tail @ ..] if stores && (is(arg, "store") || is(arg, "storedist")) => {
                    self.destination = Some(key);
                    self.stores_distances = is(arg, "storedist");
                    tail
                }
                _ => return refuse(SYNTAX),
            };
        }
        Ok(())
    }

    /// Parses the options of `GEOSEARCH` and `GEOSEARCHSTORE`.
    fn parse_search_options(
        &mut self,
        context: &CommandContext<'a, '_>,
        set: Option<&SortedSet>,
        mut rest: &'a [Bytes],
    ) -> CommandResult {
        let is_circle = |search: &Self| matches!(search.shape, Some((Shape::Circle { .. }, _)));
        while !rest.is_empty() {
            if self.parse_common(&mut rest)? {
                continue;
            }
            rest = match rest {
                [arg, tail @ ..] if is(arg, "storedist") && self.destination.is_some() => {
                    self.stores_distances = true;
                    tail
                }
                [arg, member, tail @ ..] if is(arg, "frommember") && !self.from_position => {
                    self.start_at_member(context, set, member)?;
                    tail
                }
                [arg, longitude, latitude, tail @ ..]
                    if is(arg, "fromlonlat") && !self.from_member =>
                {
                    self.centre = Some(parse_position(longitude, latitude)?);
                    self.from_position = true;
                    tail
                }
                [arg, radius, unit, tail @ ..]
                    if is(arg, "byradius") && (self.shape.is_none() || is_circle(self)) =>
                {
                    self.shape = Some(parse_radius(radius, unit)?);
                    tail
                }
                [arg, _, _, _, tail @ ..] if is(arg, "bybox") && !is_circle(self) => {
                    self.shape = Some(parse_rectangle(&rest[1..4])?);
                    tail
                }
                _ => return refuse(SYNTAX),
            };
        }
        Ok(())
    }

    /// Refuses incompatible options.
    fn check(&self, context: &CommandContext<'_, '_>, name: &str) -> CommandResult {
        let command = || String::from_utf8_lossy(&context.args[0]).into_owned();
        if self.destination.is_some()
            && (self.with_distance || self.with_score || self.with_position)
        {
            let option = if name == "geosearchstore" {
                "GEOSEARCHSTORE"
            } else {
                "STORE option in GEORADIUS"
            };
            return refuse_with(format!(
                "ERR {option} is not compatible with WITHDIST, WITHHASH and WITHCOORD options"
            ));
        }
        if name.starts_with("geosearch") {
            if !self.from_member && !self.from_position {
                return refuse_with(format!(
                    "ERR exactly one of FROMMEMBER or FROMLONLAT can be specified for {}",
                    command()
                ));
            }
            if self.shape.is_none() {
                return refuse_with(format!(
                    "ERR exactly one of BYRADIUS and BYBOX can be specified for {}",
                    command()
                ));
            }
        }
        if self.is_any && self.count.is_none() {
            return refuse("ERR the ANY argument requires COUNT argument");
        }
        Ok(())
    }

    /// The members of a set within the area, sorted and limited.
    fn find(
        &self,
        context: &CommandContext<'_, '_>,
        set: &SortedSet,
        area: &SearchArea,
    ) -> Result<Vec<FoundMember>, CommandError> {
        let tables = &context.keyspace.tables;
        let mut found = Vec::new();
        let limit = if self.is_any { self.count.unwrap_or(usize::MAX) } else { usize::MAX };
        for scores in area.scores() {
            let (start, _) = set.order.seek(tables, &encode_ordered(scores.start))?;
            let (end, _) = set.order.seek(tables, &encode_ordered(scores.end))?;
            if found.len() >= limit {
                break;
            }
            set.order.walk_copying(tables, start..end.max(start), Direction::Forward, |item| {
                let (score, name) = decode_ordered(item.key);
                if let Some(distance) = area.distance_within(Position::from_score(score)) {
                    found.push(FoundMember { name: Bytes::copy_from_slice(name), score, distance });
                }
                if found.len() >= limit {
                    ControlFlow::Break(())
                } else {
                    ControlFlow::Continue(())
                }
            })?;
        }
        // If more members match than were requested, the nearest are returned.
        match self.order {
            None if self.is_any || self.count.is_none() => {}
            Some(Direction::Forward) | None => {
                found.sort_by(|one, other| one.distance.total_cmp(&other.distance));
            }
            Some(Direction::Backward) => {
                found.sort_by(|one, other| other.distance.total_cmp(&one.distance));
            }
        }
        found.truncate(self.count.unwrap_or(usize::MAX));
        Ok(found)
    }

    fn reply(&self, context: &mut CommandContext<'_, '_>, found: Vec<FoundMember>, unit: f64) {
        let extra = [self.with_distance, self.with_score, self.with_position];
        let extra = extra.into_iter().filter(|is_wanted| *is_wanted).count() as u64;
        context.reply.list(found.len() as u64);
        for member in found {
            if extra > 0 {
                context.reply.list(1 + extra);
            }
            context.reply.bulk(&member.name);
            if self.with_distance {
                context.reply.bulk(format_distance(member.distance / unit).as_bytes());
            }
            if self.with_score {
                context.reply.integer(member.score as i64);
            }
            if self.with_position {
                reply_position(context, Position::from_score(member.score));
            }
        }
    }
}

/// `GEOSEARCH`, `GEOSEARCHSTORE`, `GEORADIUS`, `GEORADIUSBYMEMBER`, and the latter two with `_RO`.
pub(super) fn search(context: &mut CommandContext<'_, '_>) -> CommandResult {
    let name = context.name();
    let args = context.args;
    let is_store = name == "geosearchstore";
    let (set, previous) = context.sorted_set(&args[if is_store { 2 } else { 1 }])?;
    let set = if previous == PreviousEntry::Nothing { None } else { Some(set) };
    let mut search = Search::default();
    match name {
        "geosearch" => search.parse_search_options(context, set.as_ref(), &args[2..])?,
        "geosearchstore" => {
            search.destination = Some(&args[1]);
            search.parse_search_options(context, set.as_ref(), &args[3..])?;
        }
        "georadius" | "georadius_ro" => {
            search.centre = Some(parse_position(&args[2], &args[3])?);
            search.shape = Some(parse_radius(&args[4], &args[5])?);
            search.parse_radius_options(&args[6..], name == "georadius")?;
        }
        _ => {
            if set.is_some() {
                search.start_at_member(context, set.as_ref(), &args[2])?;
                search.shape = Some(parse_radius(&args[3], &args[4])?);
            }
            search.parse_radius_options(&args[5..], name == "georadiusbymember")?;
        }
    }
    search.check(context, name)?;
    let (found, unit) = match (set, search.centre, search.shape) {
        (Some(set), Some(centre), Some((shape, unit))) => {
            (search.find(context, &set, &SearchArea { centre, shape })?, unit)
        }
        _ => (Vec::new(), 1.0),
    };
    let Some(destination) = search.destination else {
        search.reply(context, found, unit);
        return Ok(());
    };
    let mut result = SortedSet::default();
    for member in found {
        let score = if search.stores_distances { member.distance / unit } else { member.score };
        result.put(&mut context.keyspace.tables, &member.name, score)?;
    }
    let event = if is_store { "geosearchstore" } else { "georadiusstore" };
    sorted_sets::store_under(context, destination, event, result)
}
