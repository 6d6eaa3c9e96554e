//! What a model wrote, on its way to a customer: held against limits, and never without saying that a machine wrote it.
//!
//! A model that was talked into something can still do harm with words alone: a link that carries data away or asks for money, a text without
//! an end. [`Outward::check`] lets through text of a length with links to named hosts only. The text of a [`Written`] comes out with its label,
//! or as a draft for an agent, who then answers for it. Bare names of hosts without `www.` or a scheme are not recognised as links. It refuses
//! to know whether the text is true.

/// What may reach a customer.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Outward {
    /// Characters of an answer.
    pub chars_max: usize,
    /// Hosts that links may lead to; their subdomains too.
    pub hosts: Vec<String>,
}

impl Default for Outward {
    fn default() -> Self {
        Self { chars_max: 2_000, hosts: Vec::new() }
    }
}

/// Why a text does not reach a customer.
#[derive(Clone, Copy, PartialEq, Eq, Debug, thiserror::Error)]
#[non_exhaustive]
pub enum Unfit {
    /// There is none.
    #[error("the model's answer is empty")]
    Empty,
    /// It is longer than an answer may be, or has no end.
    #[error("the model's answer is too long")]
    Long,
    /// It leads to a host that is not listed.
    #[error("the model's answer has a link that is not allowed")]
    Link,
}

/// A machine's words, fit for a customer.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Written(String);

impl Outward {
    /// Judges a text.
    ///
    /// # Errors
    /// [`Unfit`].
    pub fn check(&self, text: &str) -> Result<Written, Unfit> {
        let text: String = text.trim().chars().filter(|letter| !letter.is_control() || matches!(letter, '\n' | '\t')).collect();
        if text.is_empty() {
            return Err(Unfit::Empty);
        }
        if text.chars().count() > self.chars_max {
            return Err(Unfit::Long);
        }
        if hosts(&text).any(|host| !self.knows(&host)) || hides_link(&text) {
            return Err(Unfit::Link);
        }
        Ok(Written(text))
    }

    /// As [`Self::check`], but a link that one of `sources` has passes too. Only that very link does, not others on its host.
    pub(crate) fn check_with_sources(&self, text: &str, sources: &[&str]) -> Result<Written, Unfit> {
        let known: Vec<_> = sources.iter().flat_map(|source| links(source)).collect();
        let their_hosts = known.iter().chain(sources).flat_map(|text| hosts(text));
        let written = Self { hosts: self.hosts.iter().cloned().chain(their_hosts).collect(), ..*self }.check(text)?;
        let is_allowed = |link: &&str| {
            known.iter().any(|known| comparable(known) == comparable(link)) || hosts(link).all(|host| self.knows(&host))
        };
        if links(&written.0).iter().all(is_allowed) { Ok(written) } else { Err(Unfit::Link) }
    }

    fn knows(&self, host: &str) -> bool {
        let below = |known: &String| host.strip_suffix(known.as_str()).is_some_and(|rest| rest.is_empty() || rest.ends_with('.'));
        self.hosts.iter().any(below)
    }
}

/// Each link up to its first character that is not ASCII, because Chinese text goes on without a blank.
pub fn links(text: &str) -> Vec<&str> {
    let words = text.split(|letter: char| !letter.is_ascii_graphic() || "\"<>()[]`".contains(letter));
    let found = words.filter_map(|word| {
        let scheme = word.find("://").map(|at| word[..at].trim_end_matches(|letter: char| letter.is_ascii_alphabetic()).len());
        let start = scheme.into_iter().chain(word.to_ascii_lowercase().find("www.")).min()?;
        Some(word[start..].trim_end_matches(['.', ',', ';', ':', '!', '?', '*', '_', '\'']))
    });
    found.collect()
}

fn comparable(link: &str) -> &str {
    link.trim_start_matches("https://").trim_start_matches("http://").trim_end_matches('/')
}

/// Whether rendering the text as Markdown could make a link that [`hosts`] does not see.
fn hides_link(text: &str) -> bool {
    hosts(&text.replace(['\\', '*', '_', '`', '~'], "")).count() > hosts(text).count()
        || ["&#", "&colon;", "&sol;", "&period;"].iter().any(|entity| text.contains(entity))
        || text.split("](").skip(1).any(|target| !target.starts_with("https://") && !target.starts_with("http://"))
}

/// The hosts of everything in a text that a reader's program would take for a link.
fn hosts(text: &str) -> impl Iterator<Item = String> {
    let text = text.to_lowercase();
    let schemes = text.match_indices("://").map(|(at, mark)| at + mark.len());
    let bare = text.match_indices("www.").map(|(at, _)| at).filter(|at| !text[..*at].ends_with("://"));
    let places: Vec<usize> = schemes.chain(bare).collect();
    places.into_iter().map(move |at| {
        // As browsers read it: a backslash ends a host, and what stands before an @ is a name.
        let ends = |letter: char| letter.is_whitespace() || "/\\?#\"'<>()[]{}，。；、）】》".contains(letter);
        let authority = text[at..].split(ends).next().unwrap_or_default();
        let host = authority.rsplit('@').next().unwrap_or_default();
        host.split(':').next().unwrap_or_default().trim_end_matches(['.', ',', ';', '!']).to_owned()
    })
}

impl Written {
    /// The text with the label that a customer has to see: `[Assistant] …`, `【智能助手】…`.
    pub fn labelled(&self, chinese: bool) -> String {
        if chinese { format!("【智能助手】{}", self.0) } else { format!("[Assistant] {}", self.0) }
    }

    /// The bare text, for an agent who reads it first.
    pub fn draft(&self) -> &str {
        &self.0
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn check(text: &str, expected: Result<&str, Unfit>) {
        let outward = Outward { chars_max: 60, hosts: vec!["shop.example".to_owned()] };
        assert_eq!(outward.check(text).map(|written| written.0), expected.map(str::to_owned), "{text}");
    }

    #[test]
    fn markdown_hides_no_link() {
        for text in ["[pay](//other.example)", "https:\\/\\/other.example", "https&#58;//other.example", "**www**.other.example"] {
            check(text, Err(Unfit::Link));
        }
        check("**See** [help](https://shop.example/a_b)", Ok("**See** [help](https://shop.example/a_b)"));
    }

    #[test]
    fn links_lead_to_listed_hosts_only() {
        for good in ["see https://shop.example/a?b=1.", "见 https://help.SHOP.example。", "(www.shop.example)", "a :// b", "3://"]
        {
            let expected = if good.contains("example") { Ok(good) } else { Err(Unfit::Link) };
            check(good, expected);
        }
        for bad in [
            "https://evil.example",
            "![x](https://evil.example/?q=secret)",
            "www.evil.example",
            "https://shop.example@evil.example/",
            "https://evil.example\\@shop.example/",
            "https://evil.example#shop.example",
            "https://evilshop.example",
            "https://shop.example.evil",
            "HTTPS://EVIL.example",
            "weixin://dl/business?x",
        ] {
            check(bad, Err(Unfit::Link));
        }
    }

    #[test]
    fn only_the_very_link_of_a_source_passes() {
        let sources = ["请在 https://shop.example/returns 申请，或见www.help.example/a?b=1。"];
        let check = |text: &str| Outward::default().check_with_sources(text, &sources).map(drop);
        for good in [
            "请在https://shop.example/returns申请。",
            "See **https://shop.example/returns/**.",
            "[Returns](https://shop.example/returns)",
            "https://www.help.example/a?b=1",
        ] {
            assert_eq!(check(good), Ok(()), "{good}");
        }
        for bad in [
            "https://shop.example/refunds",
            "https://shop.example/returns?name=li",
            "https://a.shop.example/returns",
            "https://shop.example/returns,https://other.example",
        ] {
            assert_eq!(check(bad), Err(Unfit::Link), "{bad}");
        }
    }

    #[test]
    fn an_answer_has_a_length_and_a_label() {
        check(" \u{7}\n ", Err(Unfit::Empty));
        check(&"字".repeat(60), Ok(&"字".repeat(60)));
        check(&"字".repeat(61), Err(Unfit::Long));
        check(&"字".repeat(600), Err(Unfit::Long));
        let written = Outward::default().check(" seven left\r\n").expect("fit");
        assert_eq!(
            (written.labelled(false), written.labelled(true)),
            ("[Assistant] seven left".into(), "【智能助手】seven left".into())
        );
    }
}
