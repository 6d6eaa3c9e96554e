//! Reads a file that an operator wrote. Another encoding than UTF-8 is named and refused: a wrong guess would garble names.

use anyhow::anyhow;
use encoding_rs::{Encoding, GB18030, UTF_8};
use std::io::{self, ErrorKind};
use std::path::Path;

/// As [`std::fs::read_to_string`], with an error that names the encoding.
pub fn read_utf8(path: impl AsRef<Path>) -> io::Result<String> {
    decode(&std::fs::read(path)?).map_err(|what| io::Error::new(ErrorKind::InvalidData, format!("{what}; save the file as UTF-8")))
}

fn decode(bytes: &[u8]) -> Result<String, String> {
    if Encoding::for_bom(bytes).is_some_and(|(marked, _)| marked != UTF_8)
        || matches!(bytes, [0, 1..=127, 0, 1..=127, ..] | [1..=127, 0, 1..=127, 0, ..])
    {
        return Err("the file is in UTF-16".to_owned());
    }
    str::from_utf8(bytes).map(str::to_owned).map_err(|error| {
        let line = bytes[..error.valid_up_to()].split(|byte| *byte == b'\n').count();
        match GB18030.decode_without_bom_handling_and_without_replacement(bytes) {
            Some(_) => format!("line {line} is not UTF-8, and looks like GBK"),
            None => format!("line {line} is not UTF-8"),
        }
    })
}

pub(super) fn read_configuration(path: &Path) -> anyhow::Result<String> {
    read_utf8(path).map_err(|error| match error.kind() {
        ErrorKind::InvalidData | ErrorKind::PermissionDenied => anyhow!("{}: {error}", path.display()),
        _ => anyhow!(error).context(format!("{}: cannot be read; check the path", path.display())),
    })
}
