//! What campaigns by e-mail, SMS, WhatsApp and WeChat have in common: the message, the note that agents see, and opt-outs.

pub(crate) mod content;
pub(crate) mod keyword;
pub(crate) mod recipients;
