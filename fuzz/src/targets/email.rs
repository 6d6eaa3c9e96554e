//! E-mail: the readers that we wrote around the libraries.

use tidegate_email::{Message, Quoting, read_authentication_results, unwrap_post};

/// Any bytes as a message: parts, headers, charsets, HTML and quotes.
///
/// # Panics
/// When a field could end a header line, or folding loses text.
pub fn mail_message(data: &[u8]) {
    let message = Message::parse(data).unwrap_or_else(|_| Message::of_header(data));
    let people = message.from.iter().chain(&message.reply_to).chain(&message.to).chain(&message.cc);
    let names = people.flat_map(|who| [&who.name, &who.address]).chain(message.attachments.iter().map(|file| &file.name));
    for field in names.chain([&message.subject]).chain(&message.id).chain(&message.references) {
        assert!(!field.contains(['\r', '\n']), "{field:?}");
    }
    let parts = Quoting::new(["shop"], !message.references.is_empty()).fold(&message.text);
    assert_eq!(parts.into_iter().map(|(_, part)| part).collect::<String>(), message.text);
    for header in &message.authentication_results {
        read_authentication_results(header);
    }
}

/// Any bytes as the body of an inbound-parse service's post.
///
/// # Panics
/// When more comes out than went in.
pub fn mail_post(data: &[u8]) {
    for kind in ["multipart/form-data; boundary=x", "application/json", "application/x-www-form-urlencoded"] {
        assert!(unwrap_post(kind, data.to_vec()).is_none_or(|raw| raw.len() <= data.len()));
    }
}
