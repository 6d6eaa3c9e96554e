//! Every file that is served, by name: what it is and its bytes.
//!
//! One line a file, so that a file which is not listed is not served; a test compares the list with `dist/`. It
//! refuses to know headers and paths: `serve` does.

/// What a file is.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum Kind {
    /// A page.
    Page,
    /// A script.
    Module,
    /// A style sheet.
    Style,
    /// A picture.
    Picture,
    /// Plain text.
    Words,
}

impl Kind {
    /// The media type.
    pub fn media_type(self) -> &'static str {
        match self {
            Self::Page => "text/html; charset=utf-8",
            Self::Module => "text/javascript; charset=utf-8",
            Self::Style => "text/css; charset=utf-8",
            Self::Picture => "image/svg+xml",
            Self::Words => "text/plain; charset=utf-8",
        }
    }
}

/// A file.
#[derive(Clone, Copy, Debug)]
pub struct File {
    /// Its name below `/console/`; pages have their own addresses.
    pub name: &'static str,
    /// What it is.
    pub kind: Kind,
    /// Its bytes.
    pub bytes: &'static [u8],
}

impl File {
    /// What browsers receive.
    pub fn served(&self) -> Vec<u8> {
        self.bytes.to_vec()
    }
}

macro_rules! files {
    ($($kind:ident $name:literal;)*) => {
        &[$(File { name: $name, kind: Kind::$kind, bytes: include_bytes!(concat!("../dist/", $name)) }),*]
    };
}

/// The page of `tidegate planner`, which a node does not serve.
pub(crate) const PLANNER: File = File { name: "planner.html", kind: Kind::Page, bytes: include_bytes!("planner.html") };

/// Every file.
pub const FILES: &[File] = files! {
    Page "chat.html";
    Page "console.html";
    Page "desk.html";
    Page "practice.html";
    Page "sign-in.html";
    Page "start.html";
    Page "wall.html";
    Module "app.js";
    Module "zh.js";
    Module "amr.js";
    Module "settings.js";
    Module "campaigns.js";
    Module "workforce.js";
    Module "chat.js";
    Module "widget.js";
    Style "app.css";
    Style "workforce.css";
    Style "chat.css";
    Style "demonstration.css";
    Picture "icon.svg";
    Words "licences.txt";
};
