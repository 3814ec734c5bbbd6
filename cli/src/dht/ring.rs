//! `archipel dht ring`: consistent hashing, and how few keys move when a node joins.

use std::path::PathBuf;

use clap::Args;
use command::{
    exit::{CommandResult, Exit},
    table::Table,
};
use dht::ring::{SmallRing, VirtualRing, fnv1a_32};

use super::{ring_svg, svg_file};

/// How many sample keys are used to measure how many keys move.
const KEYS: u32 = 100_000;
/// How many positions of the ring share a character of the line.
const POSITIONS_PER_MARK: u8 = 4;

/// Show how consistent hashing assigns keys to nodes.
///
/// Shows which node on a ring of 256 positions owns which key, and how many keys move when a node joins.
#[derive(Args, Debug)]
#[command(after_help = "\
Examples:
  archipel dht ring
  archipel dht ring apple pear --position 10 --position 90 --svg ring.svg")]
pub(crate) struct RingOptions {
    /// The keys.
    #[arg(default_values = ["filename1", "hello", "filename2"])]
    keys: Vec<String>,
    /// The position of a node, from 0 to 255; may be given several times.
    #[arg(long = "position", alias = "place", value_name = "POSITION", default_values_t = [100, 150, 200])]
    positions: Vec<u8>,
    /// The number of nodes before another one joins.
    #[arg(long, alias = "node-count", default_value_t = 3, value_parser = clap::value_parser!(u32).range(1..=100))]
    nodes: u32,
    /// The number of virtual nodes (positions on the ring) per node.
    #[arg(long, default_value_t = 128, value_parser = clap::value_parser!(u32).range(1..=1000))]
    virtual_nodes: u32,
    /// Draw the ring of 256 positions into this file, as SVG.
    #[arg(long, value_name = "FILE")]
    svg: Option<PathBuf>,
}

pub(super) fn run(options: &RingOptions) -> CommandResult {
    options.svg.as_deref().map_or(Ok(()), svg_file::check_writable)?;
    let ring = SmallRing::new(&options.positions);
    println!("{}\n{}", draw_line(&ring, &options.keys), legend());
    owners_table(&ring, &options.keys).print();
    println!();
    moved_keys_table(options.nodes, options.virtual_nodes).print();
    if let Some(path) = &options.svg {
        svg_file::write(path, &ring_svg::draw(&ring, &options.keys))?;
        println!("\nThe ring is drawn in {}.", path.display());
    }
    Ok(Exit::Success)
}

/// Draws the ring as a line that starts at position 0.
fn draw_line(ring: &SmallRing, keys: &[String]) -> String {
    let mark = |position: u8| usize::from(position / POSITIONS_PER_MARK);
    let mut marks = vec!['·'; mark(u8::MAX) + 1];
    for key in keys {
        marks[mark(SmallRing::position(key))] = 'k';
    }
    for node in ring.nodes() {
        marks[mark(*node)] = 'N';
    }
    format!("0 ⟲{}⟳ 255", marks.into_iter().collect::<String>())
}

const fn legend() -> &'static str {
    "    N: a node   k: a key. A key belongs to the next N to the right, and after 255 comes 0.\n"
}

fn owners_table(ring: &SmallRing, keys: &[String]) -> Table {
    let mut table = Table::new(&["key", "fnv-1a", "place", "node", ""]);
    for key in keys {
        let position = SmallRing::position(key);
        let owner = ring.owner(position);
        let wraps = if owner < position { "wraps around" } else { "" };
        let hash = fnv1a_32(key.as_bytes());
        let cells = [key.clone(), hash.to_string(), position.to_string(), owner.to_string()];
        table.add_row(cells.into_iter().chain([wraps.to_owned()]).collect());
    }
    table
}

/// Returns a table of how many keys change owner when a node joins.
fn moved_keys_table(nodes: u32, virtual_nodes: u32) -> Table {
    let title = format!("{nodes} nodes, then one joins");
    let mut table = Table::new(&[&title, "keys that move", "largest share before"]);
    let modulo = (0..KEYS).filter(|key| {
        let hash = fnv1a_32(key_name(*key).as_bytes());
        hash % nodes != hash % (nodes + 1)
    });
    table.add_row(vec![
        "hash modulo the number of nodes".into(),
        percent(modulo.count()),
        percent_of(nodes),
    ]);
    for per_node in [1, virtual_nodes] {
        let (moved, largest) = count_moved_keys(nodes, per_node);
        let description = format!("consistent hashing, positions per node: {per_node}");
        table.add_row(vec![description, percent(moved), percent(largest)]);
    }
    table.add_row(vec!["the ideal".into(), percent_of(nodes + 1), percent_of(nodes)]);
    table
}

fn count_moved_keys(nodes: u32, per_node: u32) -> (usize, usize) {
    let mut before = VirtualRing::new(per_node);
    (1..=nodes).for_each(|node| before.join(&format!("node-{node}")));
    let mut after = before.clone();
    after.join(&format!("node-{}", nodes + 1));
    let keys: Vec<String> = (0..KEYS).map(key_name).collect();
    let moved = keys.iter().filter(|key| before.owner(key) != after.owner(key)).count();
    let share = |node: u32| {
        let node = format!("node-{node}");
        keys.iter().filter(|key| before.owner(key) == Some(&node)).count()
    };
    (moved, (1..=nodes).map(share).max().unwrap_or_default())
}

fn key_name(key: u32) -> String {
    format!("key-{key}")
}

fn percent(keys: usize) -> String {
    let tenths = keys * 1000 / usize::try_from(KEYS).expect("a small number");
    format!("{}.{} %", tenths / 10, tenths % 10)
}

fn percent_of(parts: u32) -> String {
    percent(usize::try_from(KEYS / parts).expect("a small number"))
}

#[cfg(test)]
mod tests {
    use super::{SmallRing, count_moved_keys, draw_line, owners_table};

    #[test]
    fn the_ring_is_drawn_as_a_line_and_each_key_has_a_node() {
        let ring = SmallRing::new(&[100, 150, 200]);
        let keys = ["filename1", "hello", "filename2"].map(str::to_owned);
        let line = draw_line(&ring, &keys);
        assert_eq!(line.matches('N').count(), 3);
        assert_eq!(line.matches('k').count(), 3);
        let rows = owners_table(&ring, &keys).lines(200);
        assert_eq!(rows[1], "filename1  13782587    59     100");
        assert_eq!(rows[3], "filename2  30560206    206    100   wraps around");
    }

    #[test]
    fn about_a_quarter_of_the_keys_moves_on_a_ring_with_virtual_nodes() {
        let (moved, largest) = count_moved_keys(3, 128);
        assert!((20_000..30_000).contains(&moved), "{moved} of 100,000 moved");
        assert!((33_000..42_000).contains(&largest), "{largest} of 100,000 on one node");
    }
}
