//! Packs a folder into one small file and unpacks it without other programs. A node's files consist mostly of zeros:
//! these blocks are left out, and the rest is compressed.
//!
//! ```text
//! packed:  zlib( file, file, ... )                    numbers are little-endian
//! file:    name bytes u32 | name | bytes u64 | blocks u32 | block, block, ...
//! block:   number u32 | 4096 bytes, the last block of a file fewer
//! ```

use std::{
    fs::{self, File},
    io::{Seek, SeekFrom, Write},
    path::Path,
};

use miniz_oxide::{deflate::compress_to_vec_zlib, inflate::decompress_to_vec_zlib};

const BLOCK: usize = 4096;
/// The best compression, because each format is packed only once.
const LEVEL: u8 = 9;
const WHOLE: &str = "a packed folder is whole, or it could not have been decompressed";

/// Recreates a packed folder.
pub(crate) fn unpack(packed: &[u8], folder: &Path) {
    let bytes = decompress_to_vec_zlib(packed).expect("a packed folder has not been changed");
    let mut rest = bytes.as_slice();
    while !rest.is_empty() {
        let name_bytes = take_u32(&mut rest);
        let name = str::from_utf8(take(&mut rest, name_bytes)).expect(WHOLE);
        let length = u64::from_le_bytes(take(&mut rest, 8).try_into().expect(WHOLE));
        let path = folder.join(name);
        fs::create_dir_all(path.parent().expect("it is in the folder")).expect("there is room");
        let mut file = File::create(&path).expect("there is room");
        file.set_len(length).expect("there is room");
        for _ in 0..take_u32(&mut rest) {
            let from = take_u32(&mut rest) * BLOCK;
            let left = usize::try_from(length).expect("files here are small") - from;
            file.seek(SeekFrom::Start(from as u64)).expect("a file can be written anywhere");
            file.write_all(take(&mut rest, left.min(BLOCK))).expect("there is room");
        }
    }
}

/// Packs all files of a folder and its subfolders.
pub(crate) fn pack(folder: &Path) -> Vec<u8> {
    let mut bytes = Vec::new();
    let mut names = Vec::new();
    list(folder, "", &mut names);
    names.sort();
    for name in names {
        let file = fs::read(folder.join(&name)).expect("nobody writes there any more");
        put_u32(&mut bytes, name.len());
        bytes.extend_from_slice(name.as_bytes());
        bytes.extend_from_slice(&(file.len() as u64).to_le_bytes());
        let blocks = file.chunks(BLOCK).enumerate();
        let remaining: Vec<_> =
            blocks.filter(|(_, block)| block.iter().any(|byte| *byte != 0)).collect();
        put_u32(&mut bytes, remaining.len());
        for (number, block) in remaining {
            put_u32(&mut bytes, number);
            bytes.extend_from_slice(block);
        }
    }
    compress_to_vec_zlib(&bytes, LEVEL)
}

/// The names of all files, with `/` between folders.
fn list(folder: &Path, before: &str, names: &mut Vec<String>) {
    for entry in fs::read_dir(folder).expect("the folder is there") {
        let entry = entry.expect("a folder can be listed");
        let name = format!("{before}{}", entry.file_name().to_str().expect("names are text"));
        if entry.path().is_dir() {
            list(&entry.path(), &format!("{name}/"), names);
        } else {
            names.push(name);
        }
    }
}

fn take<'a>(rest: &mut &'a [u8], count: usize) -> &'a [u8] {
    rest.split_off(..count).expect(WHOLE)
}

fn take_u32(rest: &mut &[u8]) -> usize {
    let number = u32::from_le_bytes(take(rest, 4).try_into().expect(WHOLE));
    usize::try_from(number).expect("this machine has 32 bits at least")
}

fn put_u32(bytes: &mut Vec<u8>, number: usize) {
    let number = u32::try_from(number).expect("files here are small");
    bytes.extend_from_slice(&number.to_le_bytes());
}
