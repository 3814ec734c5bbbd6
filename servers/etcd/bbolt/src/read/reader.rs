//! The reader: chooses the valid meta, and iterates over buckets and pairs.

use alloc::vec::Vec;

use super::{
    cursor::{Cursor, Entry},
    error::{ElementFlaw, MetaFlaw, PageFlaw, ReadError},
    page::Page,
    source::Source,
};
use crate::{
    format::{
        BUCKET_FLAG, BUCKET_HEADER_BYTES, FREELIST_PAGE, PAGE_HEADER_BYTES, PageHeader, PageId,
        read_u64,
    },
    meta::{META_BYTES, Meta, PAGE_BITS},
};

/// The largest page with its overflow pages, in bytes. bbolt puts up to four values in a leaf however large they are,
/// and etcd's default limit for values is 1.5 MiB.
const PAGE_BYTES_MAX: u64 = 128 << 20;

/// Reads a bbolt file. Bytes after its last page, such as the hash of a snapshot, are ignored.
#[derive(Debug)]
pub struct Reader<S> {
    source: S,
    meta: Meta,
}

/// A bucket of a file.
#[derive(Clone, Debug)]
pub struct Bucket {
    /// The bucket's name.
    pub name: Vec<u8>,
    root: Root,
}

/// Where the pairs of a bucket are.
#[derive(Clone, Debug)]
enum Root {
    /// In a tree with this root page.
    Page(PageId),
    /// In these bytes, which are a page and come from the page `holder`.
    Inline { holder: PageId, bytes: Vec<u8> },
}

/// A key and its value.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Pair<'page> {
    /// The key, which is never empty.
    pub key: &'page [u8],
    /// The value.
    pub value: &'page [u8],
}

/// The buckets of a file, in the order of their names.
#[derive(Debug)]
pub struct Buckets<'reader, S>(Cursor<'reader, S>);

/// The pairs of a bucket, in the order of their keys.
#[derive(Debug)]
pub struct Pairs<'reader, S>(Cursor<'reader, S>);

impl<S: Source> Reader<S> {
    /// Reads the metas, and uses the valid one with the higher transaction.
    ///
    /// # Errors
    /// If both metas are invalid, or the source fails.
    pub fn open(source: S) -> Result<Self, ReadError<S::Error>> {
        let first = meta_at(&source, 0).map_err(ReadError::Source)?;
        let second = second_meta(&source, first).map_err(ReadError::Source)?;
        let meta = match (first, second) {
            (Ok(first), Ok(second)) if second.transaction > first.transaction => second,
            (Ok(meta), _) | (_, Ok(meta)) => meta,
            (Err(first), Err(second)) => return Err(ReadError::Metas { first, second }),
        };
        Ok(Self { source, meta })
    }

    /// The page size of the file, in bytes.
    pub const fn page_bytes(&self) -> u32 {
        self.meta.page_bytes
    }

    /// The last transaction in the file.
    pub const fn transaction(&self) -> u64 {
        self.meta.transaction
    }

    /// Iterates over the buckets.
    ///
    /// # Errors
    /// If the root page is invalid, or the source fails.
    pub fn buckets(&self) -> Result<Buckets<'_, S>, ReadError<S::Error>> {
        Ok(Buckets(Cursor::new(self, self.page(self.meta.root)?)?))
    }

    /// Finds a bucket by its name.
    ///
    /// # Errors
    /// If a page on the way is invalid, or the source fails.
    pub fn bucket(&self, name: &[u8]) -> Result<Option<Bucket>, ReadError<S::Error>> {
        let mut buckets = self.buckets()?;
        while let Some(bucket) = buckets.next_bucket()? {
            if bucket.name == name {
                return Ok(Some(bucket));
            }
        }
        Ok(None)
    }

    /// Iterates over the pairs of a bucket of this file.
    ///
    /// # Errors
    /// If the root page is invalid, or the source fails.
    pub fn pairs(&self, bucket: &Bucket) -> Result<Pairs<'_, S>, ReadError<S::Error>> {
        let root = match &bucket.root {
            Root::Page(page) => self.page(*page)?,
            Root::Inline { holder, bytes } => Page::inline(*holder, bytes.clone())
                .map_err(|flaw| ReadError::Page { page: *holder, flaw })?,
        };
        Ok(Pairs(Cursor::new(self, root)?))
    }

    /// Reads a page of a tree with its overflow pages.
    pub(super) fn page(&self, id: PageId) -> Result<Page, ReadError<S::Error>> {
        let flawed = |flaw| ReadError::Page { page: id, flaw };
        let mut bytes = Vec::new();
        self.read_pages(id, 1, &mut bytes)?;
        let header = PageHeader::decode(&bytes).expect("a page is longer than its header");
        if header.id != id {
            return Err(flawed(PageFlaw::Id { found: header.id }));
        }
        if header.overflow > 0 {
            self.read_pages(id, u64::from(header.overflow) + 1, &mut bytes)?;
        }
        Page::new(id, bytes).map_err(flawed)
    }

    /// Extends `bytes` until it holds `count` pages, starting at page `id`.
    fn read_pages(
        &self,
        id: PageId,
        count: u64,
        bytes: &mut Vec<u8>,
    ) -> Result<(), ReadError<S::Error>> {
        let (start, length) =
            self.byte_range(id, count).map_err(|flaw| ReadError::Page { page: id, flaw })?;
        let read_before = bytes.len();
        bytes.resize(length, 0);
        self.source
            .read(start + read_before as u64, &mut bytes[read_before..])
            .map_err(ReadError::Source)
    }

    /// The position and length of `count` pages from `id` on, in bytes.
    fn byte_range(&self, id: PageId, count: u64) -> Result<(u64, usize), PageFlaw> {
        let end = self.meta.end;
        let file_bytes = self.source.bytes();
        let is_within = id.0.checked_add(count).is_some_and(|end_id| end_id <= end.0);
        if id < FREELIST_PAGE || !is_within {
            return Err(PageFlaw::OutOfBounds { end });
        }
        let page_bytes = u64::from(self.meta.page_bytes);
        let length = count * page_bytes;
        if length > PAGE_BYTES_MAX {
            return Err(PageFlaw::Size { bytes: length });
        }
        let start = id.0.checked_mul(page_bytes).ok_or(PageFlaw::CutOff { file_bytes })?;
        if start.checked_add(length).is_none_or(|end_offset| end_offset > file_bytes) {
            return Err(PageFlaw::CutOff { file_bytes });
        }
        Ok((start, usize::try_from(length).expect("the largest page fits in usize")))
    }
}

impl<S: Source> Buckets<'_, S> {
    /// The next bucket; `None` after the last one and after an error.
    ///
    /// # Errors
    /// If a page on the way is invalid, or the source fails.
    pub fn next_bucket(&mut self) -> Result<Option<Bucket>, ReadError<S::Error>> {
        self.0.next_entry()?.map(|entry| bucket_of(&entry)).transpose()
    }
}

impl<S: Source> Pairs<'_, S> {
    /// The next pair; `None` after the last one and after an error.
    ///
    /// # Errors
    /// If a page on the way is invalid, or the source fails.
    pub fn next_pair(&mut self) -> Result<Option<Pair<'_>>, ReadError<S::Error>> {
        let Some(entry) = self.0.next_entry()? else {
            return Ok(None);
        };
        match entry.flags {
            0 => Ok(Some(Pair { key: entry.key, value: entry.value })),
            BUCKET_FLAG => Err(entry.flawed(ElementFlaw::NestedBucket)),
            found => Err(entry.flawed(ElementFlaw::Flags { found })),
        }
    }
}

fn bucket_of<E>(entry: &Entry<'_>) -> Result<Bucket, ReadError<E>> {
    match entry.flags {
        BUCKET_FLAG => {}
        0 => return Err(entry.flawed(ElementFlaw::NoBucket)),
        found => return Err(entry.flawed(ElementFlaw::Flags { found })),
    }
    let Some((header, inline)) = entry.value.split_at_checked(BUCKET_HEADER_BYTES) else {
        return Err(entry.flawed(ElementFlaw::ShortBucket));
    };
    let root = match read_u64(header, 0).expect("a bucket's header begins with its root") {
        0 if inline.len() < PAGE_HEADER_BYTES => {
            return Err(entry.flawed(ElementFlaw::ShortBucket));
        }
        0 => Root::Inline { holder: entry.page, bytes: inline.to_vec() },
        page => Root::Page(PageId(page)),
    };
    Ok(Bucket { name: entry.key.to_vec(), root })
}

/// The meta of page 1. The first meta gives the page size, and hence the position of the second meta. If the first meta
/// is invalid, all page sizes are tried.
fn second_meta<S: Source>(
    source: &S,
    first: Result<Meta, MetaFlaw>,
) -> Result<Result<Meta, MetaFlaw>, S::Error> {
    if let Ok(first) = first {
        return second_meta_at(source, first.page_bytes);
    }
    let mut flaw = MetaFlaw::CutOff;
    for bits in PAGE_BITS {
        match second_meta_at(source, 1 << bits)? {
            Ok(meta) => return Ok(Ok(meta)),
            // Most of the tried offsets hold no meta at all, so a damaged meta is the more useful error.
            Err(MetaFlaw::Magic { .. } | MetaFlaw::CutOff) if flaw != MetaFlaw::CutOff => {}
            Err(found) => flaw = found,
        }
    }
    Ok(Err(flaw))
}

fn second_meta_at<S: Source>(
    source: &S,
    page_bytes: u32,
) -> Result<Result<Meta, MetaFlaw>, S::Error> {
    let meta = meta_at(source, u64::from(page_bytes))?;
    Ok(meta.and_then(|meta| match meta.page_bytes {
        found if found != page_bytes => Err(MetaFlaw::PageSize { found }),
        _ => Ok(meta),
    }))
}

/// The meta of the page that begins at `offset`.
fn meta_at<S: Source>(source: &S, offset: u64) -> Result<Result<Meta, MetaFlaw>, S::Error> {
    let start = offset + PAGE_HEADER_BYTES as u64;
    let mut bytes = [0; META_BYTES];
    if start + META_BYTES as u64 > source.bytes() {
        return Ok(Err(MetaFlaw::CutOff));
    }
    source.read(start, &mut bytes)?;
    Ok(Meta::decode(&bytes))
}
