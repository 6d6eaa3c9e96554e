//! Chooses queue, class, skills and tags for a message, by the mailbox's rules.

use crate::message::{Message, Person};
use crate::settings::Route;
use tidegate_model::input::ContactRequest;
use tidegate_model::name::TagName;
use tidegate_model::{ClassName, Level, QueueName, SkillName};

/// The languages that are told apart, by their ISO 639-1 and 639-3 codes.
pub const LANGUAGES: [(&str, &str); 16] = [
    ("ar", "ara"),
    ("de", "deu"),
    ("en", "eng"),
    ("es", "spa"),
    ("fr", "fra"),
    ("hi", "hin"),
    ("it", "ita"),
    ("ja", "jpn"),
    ("ko", "kor"),
    ("nl", "nld"),
    ("pt", "por"),
    ("ru", "rus"),
    ("sv", "swe"),
    ("tr", "tur"),
    ("vi", "vie"),
    ("zh", "cmn"),
];

/// The request of the first rule that matches. `text` is what the customer wrote, `recipients` are in lower case.
pub fn request(
    routes: &[Route],
    message: &Message,
    customer: Option<&Person>,
    text: &str,
    recipients: &[String],
) -> ContactRequest {
    let subject = message.subject.to_lowercase();
    // A sender whom no rule names may be a web form, with the customer in `Reply-To`.
    let is_named = |who: &Person| routes.iter().filter_map(|route| route.from.as_deref()).any(|from| is_from(who, from));
    let sender = customer.filter(|who| message.from.as_ref() != Some(*who) || is_named(who)).or(message.customer());
    let matches = |route: &&Route| {
        route.to.as_ref().is_none_or(|to| recipients.contains(&to.to_lowercase()))
            && route.from.as_ref().is_none_or(|from| sender.is_some_and(|who| is_from(who, from)))
            && (route.subject.is_empty() || route.subject.iter().any(|word| subject.contains(&word.to_lowercase())))
            && route.automatic.is_none_or(|automatic| automatic == message.automatic.is_some())
            && route.language.as_ref().is_none_or(|code| code == language(text))
    };
    let mut request = ContactRequest::default();
    let Some(route) = routes.iter().find(matches) else { return request };
    request.queue = route.queue.as_deref().map(QueueName::of).unwrap_or_default();
    request.class = route.class.as_deref().map(ClassName::of).unwrap_or_default();
    request.tags.iter_mut().zip(&route.tags).for_each(|(place, tag)| *place = TagName::of(tag));
    request.skills.iter_mut().zip(&route.skills).for_each(|(place, (skill, level))| *place = (SkillName::of(skill), Level(*level)));
    request
}

/// `from` is an address or `@domain`.
fn is_from(who: &Person, from: &str) -> bool {
    let own = who.address.to_lowercase();
    let from = from.to_lowercase();
    own == from || from.starts_with('@') && own.ends_with(&from)
}

fn language(text: &str) -> &'static str {
    let count = |is: fn(char) -> bool| text.chars().filter(|c| is(*c)).count();
    // Order numbers, product names and links are Latin in any language, so a character counts as a whole word.
    if count(|c| ('\u{4e00}'..='\u{9fff}').contains(&c)) * 6 > count(|c| c.is_ascii_alphabetic()) {
        return if count(|c| ('\u{3041}'..='\u{30fa}').contains(&c)) > 0 { "ja" } else { "zh" };
    }
    let found = whichlang::detect_language(text).three_letter_code();
    LANGUAGES.iter().find(|(_, long)| *long == found).map_or("en", |(short, _)| short)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn languages_are_told_apart_despite_latin_product_names() {
        assert_eq!(language("订单 SF1042 的 iPhone Pro Max 还没到"), "zh");
        assert_eq!(language("注文した商品がまだ届きません"), "ja");
        assert_eq!(language("My parcel has not arrived yet. Could you check the order, please? 王伟"), "en");
        assert_eq!(language("Mein Paket ist noch nicht angekommen. Können Sie die Bestellung prüfen?"), "de");
    }
}
