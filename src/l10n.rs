//! Chinese help and error messages, read from the Fluent files in `l10n/zh/`.
//!
//! The English texts stay in the code. Help is looked up by command and flag. Errors come from many libraries as finished
//! English text, so [`errors`] translates them clause by clause when they are printed; an unknown clause stays in English.

use crate::say::Lang;
use fluent_bundle::{FluentArgs, FluentBundle, FluentResource};

const HELP: &str = include_str!("l10n/zh/help.ftl");
const ERRORS: &str = include_str!("l10n/zh/errors.ftl");

/// The variables of an error clause, in the order in which the English text uses them.
const VARIABLES: [&str; 5] = ["a", "b", "c", "d", "e"];

/// Marks the place of a variable in an English clause.
const GAP: &str = "\0";

/// The messages of one Fluent file.
pub struct Catalog(FluentBundle<FluentResource>);

impl Catalog {
    /// The Chinese help texts.
    pub fn help() -> Self {
        Self::parse(HELP)
    }

    fn parse(source: &str) -> Self {
        let mut bundle = FluentBundle::default();
        bundle.set_use_isolating(false);
        // A syntax error loses only its own message; a test checks that there is none.
        bundle.add_resource_overriding(FluentResource::try_new(source.to_owned()).unwrap_or_else(|(valid, _)| valid));
        Self(bundle)
    }

    /// The text of a message, or of one of its attributes.
    pub fn text(&self, id: &str, attribute: Option<&str>) -> Option<String> {
        self.format(id, attribute, &FluentArgs::new())
    }

    fn format(&self, id: &str, attribute: Option<&str>, args: &FluentArgs<'_>) -> Option<String> {
        let message = self.0.get_message(id)?;
        let pattern = match attribute {
            Some(name) => message.get_attribute(name)?.value(),
            None => message.value()?,
        };
        let mut errors = Vec::new();
        let text = self.0.format_pattern(pattern, Some(args), &mut errors);
        errors.is_empty().then(|| text.into_owned())
    }
}

/// An English error message in the given language.
pub fn errors(english: &str, lang: Lang) -> String {
    match lang {
        Lang::En => english.to_owned(),
        Lang::Zh => {
            let clauses = Clauses::new();
            english.split('\n').map(|line| clauses.line(line)).collect::<Vec<_>>().join("\n")
        }
    }
}

/// The known error clauses.
struct Clauses {
    catalog: Catalog,
    /// Message id and English text, with a [`GAP`] for each variable. Longest first, so that the most specific one matches.
    english: Vec<(&'static str, String)>,
}

impl Clauses {
    fn new() -> Self {
        let catalog = Catalog::parse(ERRORS);
        let gaps: FluentArgs<'_> = VARIABLES.into_iter().map(|name| (name, GAP)).collect();
        let mut english: Vec<_> = ids(ERRORS).filter_map(|id| Some((id, catalog.format(id, Some("en"), &gaps)?))).collect();
        english.sort_by_key(|(_, text)| std::cmp::Reverse(text.len()));
        Self { catalog, english }
    }

    /// Translates the clauses between ": " and "; ". Locations and field names keep their punctuation, for editors and grep.
    fn line(&self, line: &str) -> String {
        let mut rest = line.trim_start();
        let mut out = line[..line.len() - rest.len()].to_owned();
        loop {
            let separators = [(": ", "："), ("; ", "；")].into_iter();
            let next = separators.filter_map(|(narrow, wide)| Some((rest.find(narrow)?, narrow, wide))).min();
            let Some((at, narrow, wide)) = next else { return out + &self.clause(rest) };
            let translated = self.clause(&rest[..at]);
            let separator = if translated == rest[..at] { narrow } else { wide };
            out.extend([translated.as_str(), separator]);
            rest = &rest[at + narrow.len()..];
        }
    }

    /// Translates one clause, which may end in a remark in parentheses.
    fn clause(&self, clause: &str) -> String {
        if let Some(translated) = self.known(clause) {
            translated
        } else if let Some((head, remark)) = clause.split_once(" (") {
            format!("{} ({}", self.clause(head), self.clause(remark))
        } else if let Some(head) = clause.strip_suffix(')') {
            self.clause(head) + ")"
        } else if let Some(head) = clause.strip_suffix(':').and_then(|head| self.known(head)) {
            head + "："
        } else {
            clause.to_owned()
        }
    }

    fn known(&self, clause: &str) -> Option<String> {
        let (id, values) = self.english.iter().find_map(|(id, english)| Some((id, capture(english, clause)?)))?;
        let values = values.into_iter().map(|value| self.known(value).unwrap_or_else(|| value.to_owned()));
        self.catalog.format(id, None, &VARIABLES.into_iter().zip(values).collect())
    }
}

/// The message ids of a Fluent file.
fn ids(source: &str) -> impl Iterator<Item = &str> {
    source.lines().filter(|line| line.starts_with(char::is_alphabetic)).filter_map(|line| Some(line.split_once(" =")?.0))
}

/// The values that fill the gaps of `english` to give `clause`, if there are any.
fn capture<'a>(english: &str, clause: &'a str) -> Option<Vec<&'a str>> {
    let Some((head, tail)) = english.split_once(GAP) else { return (english == clause).then(Vec::new) };
    let (middle, last) = tail.rsplit_once(GAP).map_or((None, tail), |(middle, last)| (Some(middle), last));
    let mut rest = clause.strip_prefix(head)?.strip_suffix(last)?;
    let mut values = Vec::new();
    for literal in middle.into_iter().flat_map(|middle| middle.split(GAP)) {
        let (value, after) = rest.split_once(literal)?;
        values.push(value);
        rest = after;
    }
    values.push(rest);
    // A value must not swallow a remark, or the parenthesis that closes one.
    let is_value = |value: &&str| !value.contains(" (") && (value.contains('(') || !value.ends_with(')'));
    values.iter().all(is_value).then_some(values)
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::path::Path;

    #[test]
    fn the_fluent_files_are_valid() {
        for source in [HELP, ERRORS] {
            let resource = FluentResource::try_new(source.to_owned()).map_err(|(_, errors)| errors).expect("valid syntax");
            FluentBundle::default().add_resource(resource).expect("unique ids");
        }
    }

    #[test]
    fn every_clause_is_translated_with_all_its_values() {
        let clauses = Clauses::new();
        assert_eq!(clauses.english.len(), ids(ERRORS).count(), "a message has no valid .en");
        for (id, english) in &clauses.english {
            let values: Vec<String> = (0..english.matches(GAP).count()).map(|n| format!("<{n}>")).collect();
            let sample = values.iter().fold(english.clone(), |text, value| text.replacen(GAP, value, 1));
            let args = VARIABLES.into_iter().zip(values.clone()).collect();
            let chinese = clauses.catalog.format(id, None, &args).expect(id);
            assert!(!chinese.is_ascii() && values.iter().all(|value| chinese.contains(value)), "{id}: {chinese}");
            assert_eq!(clauses.line(&sample), chinese, "{id}");
        }
    }

    /// The Rust sources under `dir`, with continued string literals joined and each `{placeholder}` replaced by a gap.
    fn sources(dir: &Path) -> String {
        let mut all = String::new();
        for path in dir.read_dir().expect("a directory").map(|entry| entry.expect("an entry").path()) {
            if path.is_dir() && !path.ends_with("tests") {
                all += &sources(&path);
            } else if path.extension().is_some_and(|extension| extension == "rs") {
                let text = std::fs::read_to_string(&path).expect("a source file");
                let code = text.split("#[cfg(test)]\nmod tests {").next().unwrap_or_default();
                let joined = code.split("\\\n").map(str::trim_start).collect::<String>().replace("\\\"", "\"");
                for part in joined.split('{') {
                    match part.split_once('}').filter(|(name, _)| !name.contains(char::is_whitespace)) {
                        Some((_, after)) => all.extend([GAP, after]),
                        None => all.extend(["{", part]),
                    }
                }
            }
        }
        all
    }

    /// Rewording an English message would otherwise lose its translation silently.
    #[test]
    fn every_english_clause_is_still_in_the_code() {
        let root = Path::new(env!("CARGO_MANIFEST_DIR"));
        let code = [
            "src",
            "router",
            "server",
            "channels/src",
            "channels/email/src",
            "channels/encoder/src",
            "channels/voice",
            "channels/model-client/src",
            "http/src",
            "drill",
            "sim/src",
        ]
        .map(|dir| sources(&root.join(dir)))
        .concat();
        let mut stale = Clauses::new().english;
        stale.retain(|(id, english)| !id.starts_with("ext-") && !code.contains(english.trim_matches(['\0', ' '])));
        assert!(stale.is_empty(), "update .en in src/l10n/zh/errors.ftl: {stale:#?}");
    }

    #[test]
    fn locations_values_and_unknown_clauses_are_kept() {
        let zh = |english| errors(english, Lang::Zh);
        assert_eq!(
            zh("p.toml:9:17: queue.wrap_up: \"20\" is not a duration (write a whole number and a unit: 30s, -5min)"),
            "p.toml:9:17: queue.wrap_up: \"20\" 不是有效的时长 (请写整数加单位：30s, -5min)"
        );
        assert_eq!(
            zh("a.toml: segment_mib: must be 1 to 1024 (MiB), found 0\n  something new; check the path\n"),
            "a.toml: segment_mib: 应为 1 到 1024（MiB），实际为 0\n  something new; 请检查路径\n"
        );
        assert_eq!(zh("the audit log cannot be read"), "无法读取 审计日志");
        assert_eq!(errors("check the path", Lang::En), "check the path");
    }
}
