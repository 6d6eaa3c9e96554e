//! The secrets that administrators write, and the search for them where they must never be.

use super::failure::{Check, Checked};
use data_encoding::{BASE64, HEXLOWER};
use std::path::Path;
use std::process::Command;
use std::sync::LazyLock;

/// How every secret begins.
const MARK: &str = "nobodymayreadthis";

/// The mark as text, in hexadecimal, and in base64 at each of the three offsets.
static FORMS: LazyLock<[String; 5]> = LazyLock::new(|| {
    let base64 = |from: usize| BASE64.encode(&MARK.as_bytes()[from..from + 15]);
    [MARK.to_owned(), HEXLOWER.encode(MARK.as_bytes()), base64(0), base64(1), base64(2)]
});

/// It has 32 bytes, which suits every channel.
pub(crate) fn secret(edition: u64) -> String {
    format!("{MARK}{edition:015}")
}

pub(crate) fn are_not_in(place: &str, text: &str) -> Checked {
    Check::Secrets.require(!FORMS.iter().any(|form| text.contains(form)), || format!("{place} has a secret: {text}"))
}

pub(crate) fn are_in_no_file(directory: &Path) -> Checked {
    let files = files_with(&*FORMS, directory);
    Check::Secrets.require(files.is_empty(), || format!("a secret is in {files:?}"))
}

/// The files that hold one of the texts, as paths below the directory.
///
/// Another process reads them, because closing a file in this one would release SQLite's locks on it.
pub(crate) fn files_with(texts: &[String], directory: &Path) -> Vec<String> {
    let mut grep = Command::new("grep");
    grep.current_dir(directory).env("LC_ALL", "C").args(["-rlsF", "-e", &texts.join("\n"), "."]);
    String::from_utf8_lossy(&grep.output().expect("grep runs").stdout).lines().map(|line| line.replacen("./", "", 1)).collect()
}

#[test]
fn a_secret_is_found_in_a_file_however_it_is_encoded() {
    let directory = tempfile::tempdir().expect("a temporary directory");
    let check = |content: &str| {
        std::fs::write(directory.path().join("log"), format!("\0{content}\0")).expect("written");
        are_in_no_file(directory.path())
    };
    assert!(check("nobody may read this").is_ok());
    for text in ["", "a", "ab"].map(|before| format!("{before}{}", secret(7))) {
        for form in [BASE64.encode(text.as_bytes()), HEXLOWER.encode(text.as_bytes()), text] {
            assert!(check(&form).is_err(), "{form}");
        }
    }
}
