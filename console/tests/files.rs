//! The embedded files: all are listed, each page is within its size limit, and the messages are valid Fluent.
//!
//! The rules for the TypeScript sources are tested in `app/`, and what the pages do in `tests/browser`.

use flate2::Compression;
use flate2::write::GzEncoder;
use fluent_bundle::FluentResource;
use std::collections::BTreeSet;
use std::fs;
use std::io::Write;
use std::path::{Path, PathBuf};
use tidegate_console::{FILES, Kind};

fn files_in(directory: &str) -> Vec<PathBuf> {
    let entries = fs::read_dir(Path::new(env!("CARGO_MANIFEST_DIR")).join(directory)).expect("a directory of the crate");
    entries.map(|entry| entry.expect("readable").path()).collect()
}

fn text(name: &str) -> &'static str {
    let file = FILES.iter().find(|file| file.name == name).unwrap_or_else(|| panic!("no file {name}"));
    std::str::from_utf8(file.bytes).expect("files are UTF-8")
}

fn gzip_size(name: &str) -> usize {
    let mut encoder = GzEncoder::new(Vec::new(), Compression::best());
    encoder.write_all(text(name).as_bytes()).expect("memory takes it");
    encoder.finish().expect("memory takes it").len()
}

/// The files that a page links to.
fn linked(page: &str) -> impl Iterator<Item = &'static str> {
    text(page).split('"').filter_map(|value| value.trim_start_matches("../").strip_prefix("console/")?.split('?').next())
}

#[test]
fn every_built_file_is_served() {
    let built = files_in("dist");
    let built: BTreeSet<_> = built.iter().filter_map(|path| path.file_name()?.to_str()).collect();
    assert_eq!(built, FILES.iter().map(|file| file.name).collect());
}

#[test]
fn pages_stay_within_their_size_limits() {
    for (page, limit) in [("chat.html", 60_000), ("desk.html", 360_000), ("console.html", 360_000)] {
        assert!(linked(page).any(|name| name.ends_with(".js")), "{page} has no script");
        let size: usize = linked(page).chain([page]).map(gzip_size).sum();
        assert!(size <= limit, "{page} loads {size} bytes; the limit is {limit}");
    }
    assert!(gzip_size("app.js") <= 300_000, "the application's script has {} bytes", gzip_size("app.js"));
    assert!(gzip_size("settings.js") <= 100_000, "the settings' script has {} bytes", gzip_size("settings.js"));
    assert!(gzip_size("campaigns.js") <= 50_000, "the campaigns' script has {} bytes", gzip_size("campaigns.js"));
    assert!(gzip_size("workforce.js") <= 100_000, "the workforce pages' script has {} bytes", gzip_size("workforce.js"));
    assert!(gzip_size("widget.js") <= 3_000, "the widget's loader has {} bytes", gzip_size("widget.js"));
}

#[test]
fn pages_have_nothing_inline_or_foreign() {
    for page in FILES.iter().filter(|file| file.kind == Kind::Page) {
        let source = text(page.name);
        for banned in ["<style", "style=", " on", "//"] {
            assert!(!source.contains(banned), "{}: {banned}", page.name);
        }
        assert_eq!(source.matches("<script").count(), source.matches("<script defer src=\"").count(), "{}", page.name);
    }
}

/// The browser's parser skips what it cannot read; this one reports it.
#[test]
fn every_fluent_file_is_valid() {
    let paths = [files_in("l10n/en"), files_in("l10n/zh")].concat();
    assert!(paths.len() > 20);
    for path in paths {
        let errors = FluentResource::try_new(fs::read_to_string(&path).expect("text")).err().map(|(_, errors)| errors);
        assert_eq!(errors, None, "{}", path.display());
    }
}
