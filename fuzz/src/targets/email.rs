//! E-mail: the readers that we wrote around the libraries.

use tidegate_email::{Message, Quoting, read_authentication_results, sanitised, sanitised_mail, unwrap_post};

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

/// Any text as an e-mail's HTML. The result is read here without the sanitiser's own lists or tokeniser.
///
/// # Panics
/// When a script, a handler, a style or a remote source survives, or a second pass changes the result.
pub fn mail_html(data: &[u8]) {
    check_html(&String::from_utf8_lossy(data), sanitised);
    check_html(&String::from_utf8_lossy(data), sanitised_mail);
    let _with_text = Message::parse(&[b"Content-Type: text/html; charset=utf-8\r\n\r\n", data].concat());
}

fn check_html(source: &str, sanitised: fn(&str) -> Option<String>) {
    const INERT: &str = "a b blockquote br caption code dd del div dl dt em font h1 h2 h3 h4 h5 h6 hr i img ins li mark ol p pre s \
                         small span strong sub sup table tbody td tfoot th thead tr u ul";
    let Some(html) = sanitised(source) else { return };
    for after in html.split('<').skip(1) {
        let (tag, text) = after.split_once('>').unwrap_or_else(|| panic!("a tag is not closed: {html:?}"));
        let (name, mut attributes) = tag.split_at(tag.find(' ').unwrap_or(tag.len()));
        assert!(INERT.split(' ').any(|inert| inert == name.trim_start_matches('/')) && !text.contains('>'), "{html:?}");
        while !attributes.is_empty() {
            let read = attributes.split_once("=\"").and_then(|(key, rest)| Some((key, rest.split_once('"')?)));
            let (key, (value, rest)) = read.unwrap_or_else(|| panic!("an attribute is not quoted: {html:?}"));
            let starts = |starts: &[&str]| starts.iter().any(|start| value.to_ascii_lowercase().starts_with(start));
            let is_inert = match (name, key) {
                ("a", " href") => starts(&["https://", "http://", "mailto:", "tel:"]),
                ("img", " src") => starts(&["cid:", "data:image/png;", "data:image/jpeg;", "data:image/gif;", "data:image/webp;"]),
                ("font", " color") | ("mark", " data-color") => {
                    ["red", "orange", "yellow", "green", "blue", "purple"].contains(&value)
                }
                ("ol" | "li", " type") => ["1", "a", "A", "i", "I"].contains(&value),
                ("ol", " reversed") => value.is_empty(),
                (_, " colspan" | " rowspan" | " start" | " value" | " width" | " height") => value.parse::<u16>().is_ok(),
                (_, key) => [" alt", " dir", " rel"].contains(&key),
            };
            assert!(is_inert, "{key} of {name}: {html:?}");
            attributes = rest;
        }
    }
    assert_eq!(sanitised(&html).as_ref(), Some(&html), "a second pass");
}
