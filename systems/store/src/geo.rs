//! Positions on the earth as scores of a sorted set, so that places near each other have similar scores.
//!
//! The map between 180° west and east and about 85° south and north is halved 26 times along each axis. The 52 bits of
//! the score record which half was chosen, alternating between longitude and latitude. So a cell of the map is a range
//! of scores, and a search reads the cell that contains its centre and up to eight neighbours.
//!
//! Trigonometric functions come from `libm` in plain Rust, which gives the same bits on every machine.

use alloc::vec::Vec;
use core::ops::Range;

const LONGITUDE_MAX: f64 = 180.0;
const LATITUDE_MAX: f64 = 85.051_128_78;

const EARTH_RADIUS_M: f64 = 6_372_797.560_856;

/// Half of the earth's circumference on the map, in metres.
const MAP_RADIUS_M: f64 = 20_037_726.37;

/// How often the map is halved in each direction for a score.
const STEPS_MAX: u32 = 26;

/// A position in degrees.
#[derive(Clone, Copy, Debug, PartialEq)]
pub(crate) struct Position {
    pub(crate) longitude: f64,
    pub(crate) latitude: f64,
}

/// The area in which a search finds members.
#[derive(Clone, Copy, Debug, PartialEq)]
pub(crate) struct SearchArea {
    pub(crate) centre: Position,
    pub(crate) shape: Shape,
}

/// A shape around a centre, in metres.
#[derive(Clone, Copy, Debug, PartialEq)]
pub(crate) enum Shape {
    Circle { radius: f64 },
    Rectangle { width: f64, height: f64 },
}

/// A cell of the map: its column and row after `steps` halvings.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
struct Cell {
    column: u64,
    row: u64,
    steps: u32,
}

/// The smallest and the largest coordinates of an area.
struct Bounds {
    west: f64,
    east: f64,
    south: f64,
    north: f64,
}

impl Position {
    /// True if the map contains it.
    pub(crate) fn is_on_map(self) -> bool {
        self.longitude.abs() <= LONGITUDE_MAX && self.latitude.abs() <= LATITUDE_MAX
    }

    /// The score of a member at this position.
    pub(crate) fn to_score(self) -> f64 {
        Cell::of(self, LATITUDE_MAX, STEPS_MAX).bits() as f64
    }

    /// The centre of the cell that a score stands for.
    pub(crate) fn from_score(score: f64) -> Self {
        // Any sorted set can be read this way, also one with negative scores.
        let bounds = Cell::from_bits((score as i64).cast_unsigned(), STEPS_MAX).bounds();
        Self {
            longitude: f64::midpoint(bounds.west, bounds.east).clamp(-LONGITUDE_MAX, LONGITUDE_MAX),
            latitude: f64::midpoint(bounds.south, bounds.north).clamp(-LATITUDE_MAX, LATITUDE_MAX),
        }
    }

    /// The standard geohash with 11 characters, of which the last one has no information.
    pub(crate) fn geohash(self) -> [u8; 11] {
        const ALPHABET: &[u8; 32] = b"0123456789bcdefghjkmnpqrstuvwxyz";
        // The standard halves latitudes from pole to pole.
        let bits = Cell::of(self, 90.0, STEPS_MAX).bits();
        let mut text = [ALPHABET[0]; 11];
        for (index, letter) in text[..10].iter_mut().enumerate() {
            let index = bits >> (2 * STEPS_MAX as usize - 5 * (index + 1)) & 0x1f;
            *letter = ALPHABET[usize::try_from(index).expect("it was masked")];
        }
        text
    }

    /// The distance on a sphere, in metres.
    pub(crate) fn distance(self, other: Self) -> f64 {
        let half_width =
            libm::sin((other.longitude.to_radians() - self.longitude.to_radians()) / 2.0);
        if half_width == 0.0 {
            return self.distance_in_latitude(other);
        }
        let from = self.latitude.to_radians();
        let to = other.latitude.to_radians();
        let half_height = libm::sin((to - from) / 2.0);
        let square =
            half_height * half_height + libm::cos(from) * libm::cos(to) * half_width * half_width;
        2.0 * EARTH_RADIUS_M * libm::asin(libm::sqrt(square))
    }

    fn distance_in_latitude(self, other: Self) -> f64 {
        EARTH_RADIUS_M * (other.latitude.to_radians() - self.latitude.to_radians()).abs()
    }
}

impl Cell {
    /// The cell that contains a position. `latitude_max` is the latitude of the map's upper edge.
    fn of(position: Position, latitude_max: f64, steps: u32) -> Self {
        let count = (1_u64 << steps) as f64;
        let share = |degrees: f64, max: f64| (degrees + max) / (max + max);
        Self {
            column: (share(position.longitude, LONGITUDE_MAX) * count) as u64,
            row: (share(position.latitude, latitude_max) * count) as u64,
            steps,
        }
    }

    /// The interleaved bits of the row and the column. The lowest bit comes from the row.
    fn bits(self) -> u64 {
        (0..=self.steps).fold(0, |bits, step| {
            bits | (self.row >> step & 1) << (2 * step)
                | (self.column >> step & 1) << (2 * step + 1)
        })
    }

    fn from_bits(bits: u64, steps: u32) -> Self {
        let every_second =
            |bits: u64| (0..32).fold(0, |number, step| number | (bits >> (2 * step) & 1) << step);
        Self { column: every_second(bits >> 1), row: every_second(bits), steps }
    }

    fn bounds(self) -> Bounds {
        let count = (1_u64 << self.steps) as f64;
        let edge = |index: u64, max: f64| -max + index as f64 / count * (max + max);
        Bounds {
            west: edge(self.column, LONGITUDE_MAX),
            east: edge(self.column + 1, LONGITUDE_MAX),
            south: edge(self.row, LATITUDE_MAX),
            north: edge(self.row + 1, LATITUDE_MAX),
        }
    }

    /// A neighbouring cell. The map wraps around at its edges. A position exactly on the edge has a column of its own,
    /// which the neighbours above and below share.
    fn neighbour(self, columns: i64, rows: i64) -> Self {
        let moved = |index: u64, distance: i64| match distance {
            0 => index,
            distance => index.wrapping_add_signed(distance) & ((1 << self.steps) - 1),
        };
        Self { column: moved(self.column, columns), row: moved(self.row, rows), ..self }
    }

    /// The scores of all positions in the cell.
    fn scores(self) -> Range<f64> {
        let bits = self.bits();
        let shift = 2 * (STEPS_MAX - self.steps);
        (bits << shift) as f64..((bits + 1) << shift) as f64
    }
}

impl SearchArea {
    /// The distance of a position from the centre, if the area contains it.
    pub(crate) fn distance_within(&self, position: Position) -> Option<f64> {
        let distance = self.centre.distance(position);
        let is_within = match self.shape {
            Shape::Circle { radius } => distance <= radius,
            Shape::Rectangle { width, height } => {
                let beside = Position { longitude: self.centre.longitude, ..position };
                self.centre.distance_in_latitude(position) <= height / 2.0
                    && position.distance(beside) <= width / 2.0
            }
        };
        is_within.then_some(distance)
    }

    /// The ranges of scores that contain the area, in the order in which Redis reads them.
    pub(crate) fn scores(&self) -> Vec<Range<f64>> {
        /// The offset of each cell, in columns and rows.
        const NEIGHBOURS: [(i64, i64); 9] =
            [(0, 0), (0, 1), (0, -1), (1, 0), (-1, 0), (1, 1), (-1, 1), (1, -1), (-1, -1)];
        let bounds = self.bounds();
        let mut steps = self.estimate_steps();
        let cell = |steps| Cell::of(self.centre, LATITUDE_MAX, steps);
        if steps > 1 && !is_covered(cell(steps), &bounds) {
            steps -= 1;
        }
        let centre = cell(steps);
        let mut cells = Vec::<Cell>::new();
        let own = centre.bounds();
        for (columns, rows) in NEIGHBOURS {
            let is_needed = steps < 2
                || (rows >= 0 || own.south >= bounds.south)
                    && (rows <= 0 || own.north <= bounds.north)
                    && (columns >= 0 || own.west >= bounds.west)
                    && (columns <= 0 || own.east <= bounds.east);
            let cell =
                if (columns, rows) == (0, 0) { centre } else { centre.neighbour(columns, rows) };
            // On a coarse grid, several neighbours can be the same cell.
            if is_needed && cells.last() != Some(&cell) {
                cells.push(cell);
            }
        }
        cells.into_iter().map(Cell::scores).collect()
    }

    /// How often the map can be halved until the area is larger than a cell.
    fn estimate_steps(&self) -> u32 {
        let mut radius = match self.shape {
            Shape::Circle { radius } => radius,
            Shape::Rectangle { width, height } => {
                libm::sqrt(width / 2.0 * (width / 2.0) + height / 2.0 * (height / 2.0))
            }
        };
        if radius == 0.0 {
            return STEPS_MAX;
        }
        let mut steps = 1_u32;
        while radius < MAP_RADIUS_M {
            radius *= 2.0;
            steps += 1;
        }
        // Cells are narrower near the poles.
        let latitude = self.centre.latitude.abs();
        let wider = 2 + u32::from(latitude > 66.0) + u32::from(latitude > 80.0);
        steps.saturating_sub(wider).clamp(1, STEPS_MAX)
    }

    fn bounds(&self) -> Bounds {
        let Position { longitude, latitude } = self.centre;
        let (width, height) = match self.shape {
            Shape::Circle { radius } => (radius, radius),
            Shape::Rectangle { width, height } => (width / 2.0, height / 2.0),
        };
        let rows = (height / EARTH_RADIUS_M).to_degrees();
        // The edge that is nearer to the pole spans more degrees.
        let edge = if latitude < 0.0 { latitude - rows } else { latitude + rows };
        let columns = (width / EARTH_RADIUS_M / libm::cos(edge.to_radians())).to_degrees();
        Bounds {
            west: longitude - columns,
            east: longitude + columns,
            south: latitude - rows,
            north: latitude + rows,
        }
    }
}

/// True if a cell and its neighbours contain an area.
fn is_covered(cell: Cell, area: &Bounds) -> bool {
    cell.neighbour(0, 1).bounds().north >= area.north
        && cell.neighbour(0, -1).bounds().south <= area.south
        && cell.neighbour(1, 0).bounds().east >= area.east
        && cell.neighbour(-1, 0).bounds().west <= area.west
}

#[cfg(test)]
mod tests {
    use super::{Position, SearchArea, Shape};

    const PALERMO: Position = Position { longitude: 13.361389, latitude: 38.115556 };
    const CATANIA: Position = Position { longitude: 15.087269, latitude: 37.502669 };

    #[test]
    fn positions_get_the_same_scores_as_in_redis() {
        assert_eq!(PALERMO.to_score(), 3_479_099_956_230_698.0);
        assert_eq!(&PALERMO.geohash(), b"sqc8b49rny0");
        let decoded = Position::from_score(3_479_099_956_230_698.0);
        assert!(decoded.distance(PALERMO) < 1.0);
        assert_eq!((PALERMO.distance(CATANIA) / 1000.0).round(), 166.0);
    }

    #[test]
    fn the_score_ranges_of_a_search_cover_its_whole_area() {
        for radius in [1.0, 1_000.0, 200_000.0, 3_000_000.0] {
            let area = SearchArea { centre: CATANIA, shape: Shape::Circle { radius } };
            let ranges = area.scores();
            for number in 0..400_u32 {
                let column = f64::from(number % 20) - 9.5;
                let row = f64::from(number / 20) - 9.5;
                let degrees = radius / 111_000.0 / 10.0;
                let position = Position {
                    longitude: CATANIA.longitude + column * degrees,
                    latitude: CATANIA.latitude + row * degrees,
                };
                let score = position.to_score();
                if area.distance_within(position).is_some() {
                    assert!(
                        ranges.iter().any(|range| range.contains(&score)),
                        "{radius} {position:?}"
                    );
                }
            }
        }
    }
}
