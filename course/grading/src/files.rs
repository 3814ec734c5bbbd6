//! Lists and reads the files of a submission, which may be in folders, zip files or nested zip files.
//!
//! An archive is never unpacked onto the disk. Its entries are read into memory one by one, within the limits below.

use std::{
    collections::BTreeMap,
    fs::{self, File},
    io::{self, Read},
    path::{Path, PathBuf},
};

use bytes::Bytes;
use folder::Assignment;
use node_tester::{language::Language, translate};
use rawzip::{CompressionMethod, ZipArchive};

use crate::program::is_program_ending;

/// The maximum size of a zip file with the submissions of a class.
const EXPORT_BYTES_MAX: u64 = 1 << 30;
/// The maximum unpacked size of an export or metadata file that is nested in a zip file.
const NESTED_BYTES_MAX: u64 = 256 << 20;
/// The maximum number of entries in a zip file, including ignored entries.
const ENTRIES_MAX: usize = 200_000;
/// The maximum unpacked size of one submission.
const SUBMISSION_BYTES_MAX: u64 = 64 << 20;
/// The maximum number of files and folders in one submission.
const FILES_MAX: usize = 2000;
/// Files above this size are ignored unless they are programs or zip files, because they are usually reports or videos.
const OTHER_FILE_BYTES_MAX: u64 = 1 << 20;
/// The maximum nesting depth of folders and zip files.
const DEPTH_MAX: usize = 16;

/// Folders that interpreters and package managers generate.
const CLUTTER: [&str; 5] = ["__pycache__", "node_modules", "site-packages", "venv", "archipel-lab"];
/// Hidden folders that no build needs.
const HIDDEN_CLUTTER: [&str; 3] = [".git", ".venv", process_runner::OWN_FOLDER];

/// The characters of code page 850, starting at 0x80. Windows in western Europe uses this encoding for file names in
/// zip files. Code page 437 has nearly the same letters.
const CODE_PAGE: &str = "ÇüéâäàåçêëèïîìÄÅÉæÆôöòûùÿÖÜø£Ø×ƒáíóúñÑ";

/// The contents of a submission's files, by slash-separated path.
pub(crate) type Files = BTreeMap<String, Bytes>;

/// A file or a folder that has not been read yet.
#[derive(Clone, Debug)]
pub(crate) struct Item {
    /// The components of the item's path.
    pub(crate) path: Vec<String>,
    pub(crate) content: Content,
}

#[derive(Clone, Debug)]
pub(crate) enum Content {
    File(PathBuf),
    Folder(PathBuf),
    Zipped(Zipped),
    /// A folder inside a zip file. The files in it are separate items.
    ZippedFolder,
    /// A symbolic link that is not followed, or a special file.
    Link,
}

#[derive(Clone, Debug)]
pub(crate) struct Zipped {
    data: Bytes,
    method: CompressionMethod,
    is_encrypted: bool,
    size: u64,
    checksum: u32,
}

impl Item {
    pub(crate) fn is_folder(&self) -> bool {
        matches!(self.content, Content::Folder(_) | Content::ZippedFolder)
    }
}

/// True for hidden files, and for files and folders that tools generate.
#[must_use]
pub fn is_clutter(name: &str) -> bool {
    (name.starts_with('.') && name != "..")
        || folder_listing::is_clutter(name)
        || CLUTTER.contains(&&*name.to_lowercase())
}

/// True for a name that identifies a file as a submission, or as the code in one.
#[must_use]
pub fn is_program_or_zip(name: &str) -> bool {
    let kind = extension(name);
    kind == "zip" || is_program_ending(&kind)
}

/// Lists the contents of one entry, with paths relative to that entry. Returns `None` unless the entry is a folder or a
/// readable zip file.
pub(crate) fn open(items: &[Item], language: Language) -> Option<Vec<Item>> {
    match items {
        [Item { content: Content::Folder(folder), .. }] => {
            list_folder(folder, &[], Some(folder)).ok()
        }
        [item @ Item { path, .. }] if path.len() == 1 => {
            if extension(&path[0]) != "zip" {
                return None;
            }
            let zip = Reader::read_whole(item, language).ok()?;
            list_zip(&zip, &[], &path[0], language).ok()
        }
        _ => {
            let inner = items.iter().filter(|item| item.path.len() > 1);
            Some(inner.map(|item| Item { path: item.path[1..].to_vec(), ..item.clone() }).collect())
        }
    }
}

/// The extension of a file name, in lower case.
pub(crate) fn extension(name: &str) -> String {
    name.rsplit_once('.').map(|(_, extension)| extension.to_lowercase()).unwrap_or_default()
}

/// Lists a folder, prefixing each item's path with `above`. A link is followed only if it stays within `root`.
pub(crate) fn list_folder(
    folder: &Path,
    above: &[String],
    root: Option<&Path>,
) -> io::Result<Vec<Item>> {
    let item = |entry: io::Result<fs::DirEntry>| {
        let entry = entry?;
        let name = entry.file_name();
        let file = entry.path();
        let target = file.canonicalize().ok();
        let content = match target.filter(|file| root.is_none_or(|root| file.starts_with(root))) {
            // Inside a submission, links to folders are never followed, because they could form a cycle.
            Some(target) if target.is_dir() && (root.is_none() || !file.is_symlink()) => {
                Content::Folder(target)
            }
            Some(target) if target.is_file() => Content::File(target),
            _ => Content::Link,
        };
        Ok(Item { path: [above, &[name.to_string_lossy().into_owned()]].concat(), content })
    };
    fs::read_dir(folder)?.map(item).collect()
}

/// The entries of a zip file on the disk.
pub(crate) fn list_export(file: &Path, language: Language) -> Result<Vec<Item>, String> {
    let name = file.display();
    let size = fs::metadata(file).map_err(|error| format!("{name}: {error}."))?.len();
    if size > EXPORT_BYTES_MAX {
        let limit = EXPORT_BYTES_MAX >> 20;
        return Err(translate!(
            language,
            "{name} is larger than {limit} MiB. Unpack it, and grade the resulting folder.",
            "{name} dépasse {limit} Mio. Décompressez-le, puis indiquez le dossier obtenu."
        ));
    }
    let bytes = fs::read(file).map_err(|error| format!("{name}: {error}."))?;
    list_zip(&bytes.into(), &[], &name.to_string(), language)
}

pub(crate) fn list_zip(
    zip: &Bytes,
    above: &[String],
    name: &str,
    language: Language,
) -> Result<Vec<Item>, String> {
    let archive = ZipArchive::from_slice(&zip[..]).map_err(|_| damaged(name, language))?;
    let mut items = Vec::new();
    for (count, record) in archive.entries().enumerate() {
        if count == ENTRIES_MAX {
            return Err(translate!(
                language,
                "{name} has more than {ENTRIES_MAX} entries.",
                "{name} contient plus de {ENTRIES_MAX} entrées."
            ));
        }

        let record = record.map_err(|_| damaged(name, language))?;
        let path = decode_name(record.file_path().as_bytes());
        let content = if path.ends_with(['/', '\\']) {
            Content::ZippedFolder
        } else if record.mode().is_symlink() {
            Content::Link
        } else {
            let entry = archive.get_entry(record.wayfinder());
            Content::Zipped(Zipped {
                data: zip.slice_ref(entry.map_err(|_| damaged(name, language))?.data()),
                method: record.compression_method(),
                is_encrypted: record.flags().is_encrypted(),
                size: record.uncompressed_size_hint(),
                checksum: record.crc32(),
            })
        };

        // Older versions of PowerShell write backslashes.
        let parts = path.split(['/', '\\']).filter(|part| !["", "."].contains(part));

        // Keep one component beyond the limit, so that the reader can reject the path as too deep.
        let parts = parts.take(DEPTH_MAX + 1).map(str::to_owned);
        let item = Item { path: above.iter().cloned().chain(parts).collect(), content };
        if item.path.len() > above.len() {
            items.push(item);
        }
    }
    Ok(items)
}

/// Decodes a file name in a zip file. The archive's UTF-8 flag is ignored, because macOS writes UTF-8 without setting
/// it.
fn decode_name(bytes: &[u8]) -> String {
    let from_code_page = |byte: &u8| match byte.checked_sub(0x80) {
        Some(index) => CODE_PAGE.chars().nth(index.into()).unwrap_or(char::REPLACEMENT_CHARACTER),
        None => char::from(*byte),
    };
    String::from_utf8(bytes.to_vec()).unwrap_or_else(|_| bytes.iter().map(from_code_page).collect())
}

pub(crate) fn damaged(name: &str, language: Language) -> String {
    translate!(
        language,
        "{name} is damaged or is not a zip file.",
        "{name} est endommagé ou n'est pas un fichier zip."
    )
}

/// The folder that defines a teacher's own lab, or `None` for a built-in lab.
///
/// # Errors
/// If the folder no longer exists.
pub fn definition_folder(assignment: Assignment) -> Result<Option<PathBuf>, String> {
    let argument = assignment.argument();
    if Assignment::all().any(|ours| ours.argument() == argument) {
        return Ok(None);
    }
    let mut folder = fs::canonicalize(argument).map_err(|error| format!("{argument}: {error}."))?;
    if folder.is_file() {
        folder.pop();
    }
    Ok(Some(folder))
}

/// Reads the files that define a teacher's own lab. The result is empty for a built-in lab.
pub(crate) fn read_definition(assignment: Assignment, language: Language) -> Result<Files, String> {
    let Some(folder) = definition_folder(assignment)? else { return Ok(Files::new()) };
    let item = Item { path: Vec::new(), content: Content::Folder(folder) };
    Ok(Reader::read(&[item], language)?.files)
}

/// Reads the files of one submission.
pub(crate) struct Reader {
    language: Language,
    /// True if hidden and large files are read too.
    is_for_build: bool,
    bytes_left: u64,
    files_left: usize,
    /// The links that were not followed.
    pub(crate) links: Vec<String>,
    pub(crate) files: Files,
}

impl Reader {
    /// Reads these items recursively.
    pub(crate) fn read(items: &[Item], language: Language) -> Result<Self, String> {
        Self::read_as(items, false, language)
    }

    /// Like `read`, but includes the hidden and large files, which a build may need.
    pub(crate) fn read_for_build(items: &[Item], language: Language) -> Result<Self, String> {
        Self::read_as(items, true, language)
    }

    fn read_as(items: &[Item], is_for_build: bool, language: Language) -> Result<Self, String> {
        let mut reader = Self {
            language,
            is_for_build,
            bytes_left: SUBMISSION_BYTES_MAX,
            files_left: FILES_MAX,
            links: Vec::new(),
            files: Files::new(),
        };
        items.iter().try_for_each(|item| reader.add(item, None))?;
        Ok(reader)
    }

    /// Reads one file that may be as large as an export.
    pub(crate) fn read_whole(item: &Item, language: Language) -> Result<Bytes, String> {
        let name = item.path.join("/");
        match &item.content {
            Content::File(file)
                if file.metadata().is_ok_and(|metadata| metadata.len() <= EXPORT_BYTES_MAX) =>
            {
                fs::read(file).map(Bytes::from).map_err(|error| format!("{name}: {error}."))
            }
            Content::Zipped(zipped) if zipped.size <= NESTED_BYTES_MAX => {
                zipped.unpack(&name, language)
            }
            _ => Err(translate!(
                language,
                "{name} is too large, or is not a regular file.",
                "{name} est trop gros, ou n'est pas un fichier."
            )),
        }
    }

    fn add(&mut self, item: &Item, root: Option<&Path>) -> Result<(), String> {
        let is_needed = |part: &str| {
            self.is_for_build
                && part.starts_with('.')
                && !folder_listing::is_clutter(part)
                && !HIDDEN_CLUTTER.contains(&part)
        };
        if item.path.iter().any(|part| is_clutter(part) && !is_needed(part)) {
            return Ok(());
        }

        let name = item.path.join("/");
        self.admit(item, &name)?;
        let unreadable = |error: io::Error| format!("{name}: {error}.");
        let size = match &item.content {
            Content::File(file) => fs::metadata(file).map_err(unreadable)?.len(),
            Content::Zipped(zipped) => zipped.size.max(zipped.data.len() as u64),
            Content::Folder(folder) => {
                let root = Some(root.unwrap_or(folder));
                let items = list_folder(folder, &item.path, root).map_err(unreadable)?;
                return items.iter().try_for_each(|item| self.add(item, root));
            }
            Content::ZippedFolder => return Ok(()),
            Content::Link => {
                self.links.push(name);
                return Ok(());
            }
        };

        if size > OTHER_FILE_BYTES_MAX && !self.is_for_build && !is_program_or_zip(&name) {
            return Ok(());
        }
        let bytes = self.load(&item.content, size, &name)?;
        if extension(&name) == "zip" {
            let items = list_zip(&bytes, &item.path, &name, self.language)?;
            return items.iter().try_for_each(|item| self.add(item, root));
        }
        self.files.insert(name, bytes);
        Ok(())
    }

    /// Counts an item, and checks that its path stays within the folder to which it is written.
    fn admit(&mut self, item: &Item, name: &str) -> Result<(), String> {
        let language = self.language;
        if item.path.iter().any(|part| part == ".." || part.ends_with(':')) {
            return Err(translate!(
                language,
                "The path {name} leads out of the submission.",
                "Le chemin {name} sort du rendu."
            ));
        }
        if self.files_left == 0 || item.path.len() > DEPTH_MAX {
            return Err(translate!(
                language,
                "The submission has more than {FILES_MAX} files, or more than {DEPTH_MAX} levels of folders.",
                "Le rendu contient plus de {FILES_MAX} fichiers, ou plus de {DEPTH_MAX} niveaux de dossiers."
            ));
        }
        self.files_left -= 1;
        Ok(())
    }

    fn load(&mut self, content: &Content, size: u64, name: &str) -> Result<Bytes, String> {
        let language = self.language;
        let limit = SUBMISSION_BYTES_MAX >> 20;
        self.bytes_left = self.bytes_left.checked_sub(size).ok_or_else(|| {
            translate!(
                language,
                "{name} brings the submission to more than {limit} MiB.",
                "Avec {name}, le rendu dépasse {limit} Mio."
            )
        })?;
        let mut bytes = Vec::new();
        match content {
            Content::Zipped(zipped) => return zipped.unpack(name, language),
            Content::File(file) => {
                let read =
                    File::open(file).and_then(|file| file.take(size).read_to_end(&mut bytes));
                read.map_err(|error| format!("{name}: {error}."))?;
            }
            Content::Folder(_) | Content::ZippedFolder | Content::Link => {}
        }
        Ok(bytes.into())
    }
}

impl Zipped {
    /// Unpacks the entry and verifies its checksum. Inflating stops at the declared size, which defeats zip bombs.
    fn unpack(&self, name: &str, language: Language) -> Result<Bytes, String> {
        let limit = usize::try_from(self.size).unwrap_or(usize::MAX);
        let bytes = match (self.is_encrypted, self.method) {
            (false, CompressionMethod::STORE) => Some(self.data.clone()),
            (false, CompressionMethod::DEFLATE) => {
                let inflated =
                    miniz_oxide::inflate::decompress_to_vec_with_limit(&self.data, limit);
                inflated.ok().map(Bytes::from)
            }
            _ => {
                return Err(translate!(
                    language,
                    "{name} is encrypted or uses an unsupported compression method. Ask for a plain zip file.",
                    "{name} est chiffré ou sa compression n'est pas prise en charge. Demandez un zip ordinaire."
                ));
            }
        };
        bytes
            .filter(|bytes| rawzip::crc32(bytes) == self.checksum)
            .ok_or_else(|| translate!(language, "{name} is damaged.", "{name} est endommagé."))
    }
}
