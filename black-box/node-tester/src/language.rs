//! The natural languages and the programming languages in which the course is offered.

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

    /// The language of a tag such as `fr` or `fr_FR.UTF-8`. Unsupported languages fall back to English.
    #[must_use]
    pub fn from_tag(tag: &str) -> Self {
        if tag.to_ascii_lowercase().starts_with("fr") { Self::French } else { Self::English }
    }

    /// The language tag, which also names the folder with the book's pages in this language.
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

    /// Picks this language's version of a bilingual text.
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

/// A programming language in which the labs are offered. `black-box/process-runner/src/toolchain/` runs the programs.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum CodeLanguage {
    /// Python.
    Python,
    /// TypeScript.
    TypeScript,
    /// Go, which runs only in a terminal.
    Go,
}

/// Replacements that adapt hints and stories to Go. The original texts use the names of the Python library and starter
/// code.
const GO_NAMES: &[(&str, &str)] = &[
    ("RING_SIZE) % RING_SIZE`", "ringSize) % ringSize`"),
    ("`TIMEOUT`", "`Timeout`"),
    ("`cancel()`", "`Cancel()`"),
    ("`disk.append`", "`disk.Append`"),
    ("`disk.load`", "`disk.Load`"),
    ("`node.after(seconds, action)`", "`node.After(delay, action)`"),
    ("`node.after`", "`node.After`"),
    ("`node.call`", "`node.Call`"),
    ("`node.every`", "`node.Every`"),
    ("`node.ids`", "`node.IDs`"),
    ("`node.on`", "`node.On`"),
    ("`node.peers`", "`node.Peers`"),
    ("`node.run()`", "`node.Run()`"),
    ("`node.send(peer, body)`", "`node.Send(peer, body)`"),
    ("`after_flush` (`afterFlush` in TypeScript)", "`AfterFlush`"),
    ("`after_flush` (`afterFlush` en TypeScript)", "`AfterFlush`"),
    ("`match_index` (`matchIndex` in TypeScript)", "`matchIndex`"),
    ("`match_index` (`matchIndex` en TypeScript)", "`matchIndex`"),
    ("`next_index` (`nextIndex` in TypeScript)", "`nextIndex`"),
    ("`next_index` (`nextIndex` en TypeScript)", "`nextIndex`"),
    ("`start_round` (`startRound` in TypeScript)", "`startRound`"),
    ("`start_round` (`startRound` en TypeScript)", "`startRound`"),
    ("`voted_for` (`votedFor` in TypeScript)", "`votedFor`"),
    ("`voted_for` (`votedFor` en TypeScript)", "`votedFor`"),
    (" `archipel lab debug` stops just before that line.", ""),
    (" `archipel lab debug` s'arrête juste avant.", ""),
    ("the last line of your program", "the last line of `main`"),
    ("la dernière ligne du programme", "la dernière ligne de `main`"),
    (", with its parentheses, and outside any function", ""),
    (", avec ses parenthèses, et hors de toute fonction", ""),
];

impl CodeLanguage {
    /// All supported programming languages.
    pub const ALL: [Self; 3] = [Self::Python, Self::TypeScript, Self::Go];
    /// The languages in which the book shows and runs programs.
    pub const IN_BOOK: [Self; 2] = [Self::Python, Self::TypeScript];

    /// The display name.
    #[must_use]
    pub const fn name(self) -> &'static str {
        match self {
            Self::Python => "Python",
            Self::TypeScript => "TypeScript",
            Self::Go => "Go",
        }
    }

    /// The lowercase name that is used in options and folder names.
    #[must_use]
    pub fn tag(self) -> String {
        self.name().to_lowercase()
    }

    /// The extension of source files, without the dot.
    #[must_use]
    pub const fn extension(self) -> &'static str {
        match self {
            Self::Python => "py",
            Self::TypeScript => "ts",
            Self::Go => "go",
        }
    }

    /// The names and contents of the files that a program needs in its folder. The library comes first.
    #[must_use]
    pub const fn companions(self) -> &'static [(&'static str, &'static str)] {
        match self {
            Self::Python => &[("node.py", include_str!("../../../course/library/node.py"))],
            Self::TypeScript => &[
                ("node.ts", include_str!("../../../course/library/node.ts")),
                ("package.json", "{ \"type\": \"module\" }\n"),
            ],
            #[cfg(target_family = "wasm")]
            Self::Go => &[("node.go", "")],
            #[cfg(not(target_family = "wasm"))]
            Self::Go => &[
                ("node.go", include_str!("../../../course/library/node.go")),
                ("go.mod", "module lab\n\ngo 1.22\n"),
            ],
        }
    }

    /// The language of the book's examples for learners who program in this language.
    #[must_use]
    pub const fn in_book(self) -> Self {
        match self {
            Self::Python | Self::Go => Self::Python,
            Self::TypeScript => Self::TypeScript,
        }
    }

    /// True if the book's examples exist in this language. In other languages, a lab may offer only an outline and no
    /// solution.
    #[must_use]
    pub fn is_in_book(self) -> bool {
        self.in_book() == self
    }

    /// Adapts a hint or a story to this language, by replacing the Python names in it.
    #[must_use]
    pub fn rename(self, text: &str) -> String {
        let names: &[_] = if self == Self::Go { GO_NAMES } else { &[] };
        names.iter().fold(text.to_owned(), |text, (python, own)| text.replace(python, own))
    }

    /// The marker that begins a line comment.
    #[must_use]
    pub const fn comment(self) -> &'static str {
        match self {
            Self::Python => "#",
            Self::TypeScript | Self::Go => "//",
        }
    }
}
