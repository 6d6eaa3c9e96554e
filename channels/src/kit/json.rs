//! Paths into a provider's JSON.
//!
//! A path may go on inside a text that holds JSON itself (`@json`), as several providers send it.

pub(super) use tidegate_http::json::quoted;
pub use tidegate_http::json::{DEPTH_MAX, Json, VALUES_MAX};

/// A step of a path.
#[derive(Clone, PartialEq, Eq, Debug)]
enum Step {
    /// A member of an object.
    Name(String),
    /// An element, from 0.
    Index(usize),
    /// Every element.
    Each,
    /// The text is JSON itself. What is no text is taken as it is: some providers send either.
    Embedded,
}

/// A path into a value, such as `entry[0].changes` or `content.@json.text`.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct Path(Vec<Step>);

impl Path {
    /// Reads a path; `[]` for every element is taken only where `lists` says so.
    pub(super) fn parse(text: &str, lists: bool) -> Result<Self, String> {
        let mut steps = Vec::new();
        for part in text.split('.').filter(|_| !text.is_empty()) {
            let (name, mut rest) = part.split_at(part.find('[').unwrap_or(part.len()));
            match name {
                "@json" => steps.push(Step::Embedded),
                "" => return Err(format!("`{text}` has an empty name")),
                name if name.starts_with('@') => return Err(format!("`{name}` is not a path step; the only one with @ is @json")),
                name => steps.push(Step::Name(name.to_owned())),
            }
            while let Some((index, after)) = rest.strip_prefix('[').and_then(|rest| rest.split_once(']')) {
                steps.push(match index {
                    "" if lists => Step::Each,
                    "" => return Err(format!("`{text}` names every element; choose one, such as [0], or add |list")),
                    index => Step::Index(index.parse().map_err(|_| format!("`[{index}]` is not a list index"))?),
                });
                rest = after;
            }
            if !rest.is_empty() {
                return Err(format!("`{part}` ends in `{rest}`; write a list index as [0]"));
            }
        }
        if steps.len() > DEPTH_MAX {
            return Err(format!("more than {DEPTH_MAX} steps"));
        }
        Ok(Self(steps))
    }

    /// Calls `found` for each value at the path, with the object or list in which the innermost list of the path stands.
    pub(super) fn visit<'v>(&self, json: &Json<'v>, found: &mut dyn FnMut(&Json<'_>, &Json<'_>)) {
        walk(json, json, &self.0, found);
    }

    /// The one value at the path, handed to `read`.
    pub(super) fn at<T>(&self, json: &Json<'_>, read: impl FnOnce(&Json<'_>) -> T) -> Option<T> {
        let (mut read, mut result) = (Some(read), None);
        self.visit(json, &mut |value, _| result = read.take().map(|read| read(value)).or(result.take()));
        result
    }
}

fn walk(json: &Json<'_>, up: &Json<'_>, steps: &[Step], found: &mut dyn FnMut(&Json<'_>, &Json<'_>)) {
    let Some((step, rest)) = steps.split_first() else { return found(json, up) };
    match (step, json) {
        (Step::Name(name), Json::Object(_)) => {
            if let Some(inner) = json.get(name) {
                // The holder of a list is the object that it is a member of.
                let holder = if matches!(rest.first(), Some(Step::Each)) { json } else { up };
                walk(inner, holder, rest, found);
            }
        }
        (Step::Index(at), Json::List(items)) => {
            if let Some(inner) = items.get(*at) {
                walk(inner, up, rest, found);
            }
        }
        (Step::Each, Json::List(items)) => items.iter().for_each(|inner| walk(inner, up, rest, found)),
        (Step::Embedded, Json::Text(text)) => {
            if let Ok(inner) = Json::parse(text.as_bytes()) {
                walk(&inner, &inner, rest, found);
            }
        }
        (Step::Embedded, _) => walk(json, up, rest, found),
        _ => {}
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[track_caller]
    fn check(text: &str, path: &str, expected: &[&str]) {
        let json = Json::parse(text.as_bytes()).expect("JSON");
        let mut found = Vec::new();
        Path::parse(path, true).expect("a path").visit(&json, &mut |value, _| found.push(value.to_string()));
        assert_eq!(found, expected, "{path} in {text}");
    }

    #[test]
    fn paths_find_what_they_name() {
        check(r#"{"a":{"b":1}}"#, "a.b", &["1"]);
        check(r#"{"a":[{"b":1},{"b":"x"},{}]}"#, "a[].b", &["1", "\"x\""]);
        check(r#"{"a":[[1,2],[3]]}"#, "a[][0]", &["1", "3"]);
        check(r#"{"a":"{\"b\":[7]}"}"#, "a.@json.b[0]", &["7"]);
        check(r#"{"a":{"b":[7]}}"#, "a.@json.b[0]", &["7"]);
        check(r#"{"a":"no json"}"#, "a.@json.b", &[]);
        check(r#"{"a":1}"#, "", &[r#"{"a":1}"#]);
        check(r#"{"a":1}"#, "a.b", &[]);
        check(r#"{"id":18446744073709551615}"#, "id", &["18446744073709551615"]);
    }

    #[test]
    fn the_holder_of_an_item_is_the_object_of_its_list() {
        let json = Json::parse(br#"{"entry":[{"id":"a","changes":[{"value":{"to":"b","messages":[1]}}]}]}"#).expect("JSON");
        let mut holders = Vec::new();
        let path = Path::parse("entry[].changes[].value.messages[]", true).expect("a path");
        path.visit(&json, &mut |_, up| holders.push(up.get("to").map(ToString::to_string)));
        assert_eq!(holders, [Some("\"b\"".to_owned())]);
    }

    #[test]
    fn what_two_readers_could_see_differently_is_refused() {
        for text in [r#"{"a":1,"a":2}"#, r#"{"a":1,"\u0061":2}"#, "1e400", "18446744073709551616", "{} {}", "{'a':1}", ""] {
            assert!(Json::parse(text.as_bytes()).is_err(), "{text}");
        }
        assert!(Json::parse(b"\"\xff\"").is_err());
        let nested = |depth: usize| format!("{}{}", "[".repeat(depth), "]".repeat(depth));
        assert!(Json::parse(nested(DEPTH_MAX).as_bytes()).is_ok());
        for depth in [DEPTH_MAX + 1, 10 * DEPTH_MAX] {
            assert_eq!(Json::parse(nested(depth).as_bytes()), Err("nested too deep"));
        }
    }

    #[test]
    fn values_are_counted() {
        let list = |values: u32| format!("[{}0]", "0,".repeat(values as usize - 2));
        assert!(Json::parse(list(VALUES_MAX).as_bytes()).is_ok());
        for values in [VALUES_MAX + 1, 10 * VALUES_MAX] {
            assert_eq!(Json::parse(list(values).as_bytes()), Err("too many values"));
        }
    }

    #[test]
    fn mistakes_in_paths_are_named() {
        for (path, said) in [
            ("a..b", "empty name"),
            ("a[x]", "not a list index"),
            ("a[]", "every element"),
            ("a[0]b", "ends in"),
            ("@xml", "@json"),
        ] {
            let error = Path::parse(path, false).expect_err(path);
            assert!(error.contains(said), "{path}: {error}");
        }
    }
}
