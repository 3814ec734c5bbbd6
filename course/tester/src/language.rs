//! The languages of the course: those of its book and its explanations, and those of its programs.

/// Formats a text in English or in French: `translate!(language, "{n} votes", "{n} voix")`.
#[macro_export]
macro_rules! translate {
    ($language:expr, $english:literal, $french:literal $(,)?) => {
        match $language {
            $crate::language::Language::English => format!($english),
            $crate::language::Language::French => format!($french),
        }
    };
}

/// A language of the course.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Language {
    /// English.
    #[default]
    English,
    /// French.
    French,
}

impl Language {
    /// Both languages.
    pub const ALL: [Self; 2] = [Self::English, Self::French];

    /// The language of a tag such as `fr` or `fr_FR.UTF-8`; English if the course does not have it.
    #[must_use]
    pub fn from_tag(tag: &str) -> Self {
        if tag.to_ascii_lowercase().starts_with("fr") { Self::French } else { Self::English }
    }

    /// The tag, which is also the folder of the pages.
    #[must_use]
    pub const fn tag(self) -> &'static str {
        match self {
            Self::English => "en",
            Self::French => "fr",
        }
    }

    /// The other language.
    #[must_use]
    pub const fn other(self) -> Self {
        match self {
            Self::English => Self::French,
            Self::French => Self::English,
        }
    }

    /// Chooses from a text in English and in French.
    #[must_use]
    pub const fn choose(self, [english, french]: [&'static str; 2]) -> &'static str {
        match self {
            Self::English => english,
            Self::French => french,
        }
    }
}

/// A text in both languages.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Translated {
    /// In English.
    pub english: String,
    /// In French.
    pub french: String,
}

impl Translated {
    /// The text in a language.
    #[must_use]
    pub fn get(&self, language: Language) -> &str {
        match language {
            Language::English => &self.english,
            Language::French => &self.french,
        }
    }
}

/// A programming language in which the labs are offered. How its programs run is in `course/runner/src/toolchain/`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum CodeLanguage {
    /// Python.
    Python,
    /// TypeScript.
    TypeScript,
    /// Go, which runs only in a terminal.
    Go,
}

impl CodeLanguage {
    /// All of them.
    pub const ALL: [Self; 3] = [Self::Python, Self::TypeScript, Self::Go];
    /// Those in which the book shows and runs its programs.
    pub const IN_BOOK: [Self; 2] = [Self::Python, Self::TypeScript];

    /// Its name for people.
    #[must_use]
    pub const fn name(self) -> &'static str {
        match self {
            Self::Python => "Python",
            Self::TypeScript => "TypeScript",
            Self::Go => "Go",
        }
    }

    /// Its name in options and in the names of folders.
    #[must_use]
    pub fn tag(self) -> String {
        self.name().to_lowercase()
    }

    /// The ending of its files.
    #[must_use]
    pub const fn extension(self) -> &'static str {
        match self {
            Self::Python => "py",
            Self::TypeScript => "ts",
            Self::Go => "go",
        }
    }

    /// The files that a program needs beside it, with their names. The first one is the library.
    #[must_use]
    pub const fn companions(self) -> &'static [(&'static str, &'static str)] {
        match self {
            Self::Python => &[("node.py", include_str!("../../library/node.py"))],
            Self::TypeScript => &[
                ("node.ts", include_str!("../../library/node.ts")),
                ("package.json", "{ \"type\": \"module\" }\n"),
            ],
            #[cfg(target_family = "wasm")]
            Self::Go => &[("node.go", "")],
            #[cfg(not(target_family = "wasm"))]
            Self::Go => &[
                ("node.go", include_str!("../../library/node.go")),
                ("go.mod", "module lab\n\ngo 1.22\n"),
            ],
        }
    }

    /// What begins a comment.
    #[must_use]
    pub const fn comment(self) -> &'static str {
        match self {
            Self::Python => "#",
            Self::TypeScript | Self::Go => "//",
        }
    }
}
