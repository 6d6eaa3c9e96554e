//! Finds a header block and repairs it, so that the parser sees one UTF-8 line for each field.

use crate::charset;
use base64::Engine;
use base64::prelude::BASE64_STANDARD;
use mail_parser::decoders::{base64::base64_decode, quoted_printable::quoted_printable_decode_char};

/// The header block and the body of a message or part. A line that is no field begins the body, unless a field follows it.
pub fn split(bytes: &[u8]) -> (&[u8], &[u8]) {
    let bytes = bytes.strip_prefix(b"\xef\xbb\xbf").unwrap_or(bytes);
    let (mut lines, mut end) = (bytes.split_inclusive(|byte| *byte == b'\n').peekable(), 0);
    while let Some(line) = lines.next() {
        if matches!(line, b"\n" | b"\r\n") {
            return (&bytes[..end], &bytes[end + line.len()..]);
        }
        let continues = end > 0 && matches!(line[0], b' ' | b'\t');
        if !continues && !is_field(line) && !lines.peek().is_some_and(|next| is_field(next)) {
            break;
        }
        end += line.len();
    }
    bytes.split_at(end)
}

fn is_field(line: &[u8]) -> bool {
    let name = line.iter().take(100).position(|byte| *byte == b':').map(|colon| line[..colon].trim_ascii_end());
    name.is_some_and(|name| !name.is_empty() && !name.starts_with(b"--") && name.iter().all(u8::is_ascii_graphic))
}

/// The block unfolded, with raw 8-bit text decoded and encoded words made whole.
pub fn repair(head: &[u8]) -> String {
    let mut fields: Vec<Vec<u8>> = Vec::new();
    for line in head.split(|byte| *byte == b'\n').map(<[u8]>::trim_ascii_end).filter(|line| !line.is_empty()) {
        match fields.last_mut() {
            // Some clients fold between a parameter's name and its value.
            Some(field)
                if line[0].is_ascii_whitespace()
                    && field.last_chunk::<5>().is_some_and(|end| end.eq_ignore_ascii_case(b"name=")) =>
            {
                field.extend(line.trim_ascii_start());
            }
            Some(field) if line[0].is_ascii_whitespace() => field.extend([b" ", line.trim_ascii_start()].concat()),
            _ if is_field(line) => fields.push(line.to_vec()),
            _ => {}
        }
    }
    let mut fields = fields.join(&b"\r\n"[..]);
    fields.extend(b"\r\n\r\n");
    // The body's charset is the best hint for raw text in the header.
    let label = String::from_utf8_lossy(head).to_ascii_lowercase();
    let label =
        label.split("charset=").nth(1).and_then(|rest| rest.trim_start_matches('"').split(['"', ';', ' ', '\r', '\n']).next());
    let label = label.filter(|label| !label.starts_with("utf-") && !label.starts_with("hz"));
    join_words(&charset::decode(&fields, label))
}

/// Replaces each run of encoded words by one word in UTF-8. Clients split runs inside characters and mislabel them.
fn join_words(mut rest: &str) -> String {
    let mut out = String::with_capacity(rest.len());
    while let Some(at) = rest.find("=?") {
        out.push_str(&rest[..at]);
        let Some((mut label, mut bytes, after)) = word(&rest[at..]) else {
            out.push_str("=?");
            rest = &rest[at + 2..];
            continue;
        };
        let mut text = String::new();
        rest = after;
        while let Some((next_label, next_bytes, after)) = word(rest.trim_start_matches([' ', '\t'])) {
            // Each ISO-2022-JP word ends in an escape, and two escapes in a row are an error.
            if !next_label.eq_ignore_ascii_case(label) || bytes.ends_with(b"\x1b(B") {
                text.push_str(&charset::decode(&std::mem::take(&mut bytes), Some(label)));
            }
            bytes.extend(next_bytes);
            (label, rest) = (next_label, after);
        }
        text.push_str(&charset::decode(&bytes, Some(label)));
        out.push_str(&format!("=?utf-8?B?{}?=", BASE64_STANDARD.encode(text)));
    }
    out + rest
}

/// The charset and bytes of the encoded word at the start of `text`, and what follows it.
fn word(text: &str) -> Option<(&str, Vec<u8>, &str)> {
    let mut pieces = text.strip_prefix("=?")?.splitn(4, '?');
    let (label, encoding, content, rest) = (pieces.next()?, pieces.next()?, pieces.next()?, pieces.next()?.strip_prefix('=')?);
    let bytes = match encoding {
        _ if label.len() > 40 || label.contains('\n') || content.contains('\n') => return None,
        "B" | "b" => base64(content.as_bytes()),
        "Q" | "q" => quoted_printable(content.replace('_', " ").as_bytes()),
        _ => return None,
    };
    Some((label.split('*').next()?, bytes, rest))
}

/// Decodes base64 up to the first line that is none, such as a mailing list's footer. Padding may be missing.
pub fn base64(bytes: &[u8]) -> Vec<u8> {
    let is_base64 = |byte: &u8| byte.is_ascii_alphanumeric() || b"+/=".contains(byte);
    let lines = bytes
        .split(|byte| *byte == b'\n')
        .map(<[u8]>::trim_ascii)
        .take_while(|line| !line.starts_with(b"--") && !line.starts_with(b"__"));
    let mut digits: Vec<u8> = lines.flatten().copied().filter(is_base64).collect();
    digits.resize(digits.len().next_multiple_of(4), b'=');
    base64_decode(&digits).unwrap_or_default()
}

/// Decodes quoted-printable. An `=` that starts no escape stands for itself.
pub fn quoted_printable(mut rest: &[u8]) -> Vec<u8> {
    let mut out = Vec::with_capacity(rest.len());
    while let [first, tail @ ..] = rest {
        rest = tail;
        if *first != b'=' {
            out.push(*first);
        } else if let [high, low, tail @ ..] = tail
            && let Some(byte) = quoted_printable_decode_char(*high, *low)
        {
            out.push(byte);
            rest = tail;
        } else {
            match &tail[tail.iter().take(80).take_while(|byte| b" \t\r".contains(byte)).count()..] {
                [b'\n', tail @ ..] | tail @ [] => rest = tail,
                _ => out.push(b'='),
            }
        }
    }
    out
}
