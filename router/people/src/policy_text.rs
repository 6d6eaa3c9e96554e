//! Applies changes of single keys to a policy's text, and keeps its comments.

use crate::error::Error;
use serde_json::Value;
use toml_edit::{Array, ArrayOfTables, Document, DocumentMut, InlineTable, Item, RawString, Table};

const DEPTH_MAX: usize = 16;

/// A JSON pointer and its new value. `-` appends to a list, and null removes a key.
pub type Change = (String, Value);

/// A policy's text after some changes. It is TOML, but not necessarily a valid policy.
pub struct EditedText(DocumentMut);

/// An element of an inline list, with the comments that belong to it.
struct Row {
    /// From the end of the line before up to the value.
    above: String,
    value: toml_edit::Value,
    /// The rest of its line.
    beside: String,
}

impl EditedText {
    /// Applies the changes in order.
    pub fn new(text: &str, changes: &[Change]) -> Result<Self, Error> {
        apply(text, changes).map(Self)
    }

    /// Moves an element of the list at `pointer` to another index, with its comments.
    pub(crate) fn move_element(&mut self, pointer: &str, from: usize, to: usize) -> Option<()> {
        match pointer.split('/').skip(1).try_fold(self.0.as_item_mut(), |item, key| item.as_table_like_mut()?.get_mut(key))? {
            Item::ArrayOfTables(tables) if from.max(to) < tables.len() => {
                let mut table = tables.remove(from);
                // Tables are written in the order of their positions, and one without follows the table before it.
                clear_positions(&mut table);
                table.set_position(tables.get(to).and_then(Table::position));
                tables.insert(to, table);
            }
            list => rearrange(list.as_array_mut().filter(|list| from.max(to) < list.len())?, |rows| {
                let row = rows.remove(from);
                rows.insert(to, row);
            }),
        }
        Some(())
    }

    /// As TOML.
    pub fn text(&self) -> String {
        self.0.to_string()
    }

    /// As JSON.
    pub fn to_json(&self) -> Value {
        to_json(self.0.as_item())
    }
}

/// The JSON pointer of the innermost key or value that begins at a line and column of a text, both counted from 1.
pub(crate) fn pointer_at(text: &str, line: u32, column: u32) -> Option<String> {
    fn search(item: &Item, offset: usize) -> Option<String> {
        let inner = match item.as_table_like() {
            Some(table) => table.iter().find_map(|(key, value)| {
                let is_key = || table.get_key_value(key).and_then(|(key, _)| key.span()).is_some_and(|span| span.start == offset);
                Some(child("", key) + &search(value, offset).or_else(|| is_key().then(String::new))?)
            }),
            None => (0..)
                .map_while(|at: usize| Some((at, item.get(at)?)))
                .find_map(|(at, one)| Some(format!("/{at}{}", search(one, offset)?))),
        };
        inner.or_else(|| item.span().is_some_and(|span| span.start == offset).then(String::new))
    }
    let before: usize = text.split_inclusive('\n').take(line.checked_sub(1)? as usize).map(str::len).sum();
    search(Document::parse(text).ok()?.as_item(), before + column.checked_sub(1)? as usize)
}

/// The pointer of a key within `pointer`.
pub(crate) fn child(pointer: &str, key: &str) -> String {
    format!("{pointer}/{}", key.replace('~', "~0").replace('/', "~1"))
}

fn clear_positions(table: &mut Table) {
    table.set_position(None);
    for (_, item) in table.iter_mut() {
        match item {
            Item::Table(inner) => clear_positions(inner),
            Item::ArrayOfTables(tables) => tables.iter_mut().for_each(clear_positions),
            _ => {}
        }
    }
}

/// Changes the rows of an inline list. `toml_edit` alone would give the comment behind an element to the next one.
fn rearrange(list: &mut Array, change: impl FnOnce(&mut Vec<Row>)) {
    let text = |raw: Option<&RawString>| raw.and_then(RawString::as_str).unwrap_or_default().to_owned();
    let mut gaps = vec![String::new(); list.len() + 1];
    for (at, value) in list.iter().enumerate() {
        gaps[at] += &text(value.decor().prefix());
        gaps[at + 1] += &text(value.decor().suffix());
    }
    gaps[list.len()] += &text(Some(list.trailing()));
    let has_lines = gaps.iter().any(|gap| gap.contains('\n'));
    let gaps: Vec<(&str, &str)> = gaps.iter().map(|gap| gap.split_at(gap.find('\n').unwrap_or(0))).collect();
    let row = |(at, value): (usize, &toml_edit::Value)| Row {
        above: gaps[at].1.to_owned(),
        value: value.clone(),
        beside: gaps[at + 1].0.to_owned(),
    };
    let (mut rows, closing): (Vec<Row>, _) = (list.iter().enumerate().map(row).collect(), gaps[list.len()].1);
    change(&mut rows);
    let join = |beside: &str, above: &str| {
        let line_end = if beside.is_empty() || above.starts_with('\n') { "" } else { "\n" };
        format!("{beside}{line_end}{above}")
    };
    list.clear();
    let mut beside = gaps[0].0.to_owned();
    for row in rows {
        list.push_formatted(row.value.decorated(join(&beside, &row.above), ""));
        beside = row.beside;
    }
    list.set_trailing(join(&beside, closing));
    if !has_lines {
        list.fmt();
    }
}

/// Adds an element with the indentation of the last one.
fn append(list: &mut Array, value: toml_edit::Value) {
    rearrange(list, |rows| {
        let above = rows.last().map_or("\n  ", |last| last.above.rfind('\n').map_or(" ", |at| &last.above[at..])).to_owned();
        rows.push(Row { above, value, beside: String::new() });
    });
}

fn apply(text: &str, changes: &[Change]) -> Result<DocumentMut, Error> {
    let mut document: DocumentMut =
        text.parse().map_err(|error: toml_edit::TomlError| Error::InvalidToml(error.message().to_owned()))?;
    for (place, (pointer, value)) in changes.iter().enumerate() {
        let path: Vec<String> = pointer.split('/').skip(1).map(|key| key.replace("~1", "/").replace("~0", "~")).collect();
        let is_pointer = pointer.starts_with('/') && path.len() <= DEPTH_MAX;
        if !is_pointer || set(document.as_item_mut(), &path, value).is_none() {
            return Err(Error::BadChange(place));
        }
    }
    Ok(document)
}

fn set(item: &mut Item, path: &[String], value: &Value) -> Option<()> {
    let (key, rest) = path.split_first()?;
    let is_inline = item.is_value();
    let Some(table) = item.as_table_like_mut() else { return set_in_list(item, key, rest, value) };
    let fitted = |new: Item| if is_inline { new.into_value().ok().map(Item::Value) } else { Some(new) };
    match (table.get_mut(key), rest.first()) {
        (Some(child), Some(_)) => return set(child, rest, value),
        _ if value.is_null() => drop(table.remove(key)),
        (Some(old), None) if old.is_value() => replace(old, Item::Value(to_value(value)?)),
        (Some(old), None) => replace(old, fitted(to_item(value)?)?),
        (None, None) => drop(table.insert(key, fitted(to_item(value)?)?)),
        (None, Some(next)) => {
            let mut child = match next.as_str() {
                "-" if value.is_object() => ArrayOfTables::new().into(),
                "-" => Array::new().into(),
                _ => Item::Table(Table::new()),
            };
            set(&mut child, rest, value)?;
            table.insert(key, fitted(child)?);
        }
    }
    Some(())
}

fn set_in_list(list: &mut Item, key: &str, rest: &[String], value: &Value) -> Option<()> {
    if key == "-" && rest.is_empty() {
        match list {
            Item::ArrayOfTables(tables) => tables.push(to_table(value)?),
            list => append(list.as_array_mut()?, to_value(value)?),
        }
        return Some(());
    }
    let (place, has_tables) = (key.parse::<usize>().ok()?, list.is_array_of_tables());
    let element = list.get_mut(place)?;
    match (rest, value) {
        ([_, ..], _) => return set(element, rest, value),
        ([], Value::Null) if has_tables => drop(list.as_array_of_tables_mut()?.remove(place)),
        ([], Value::Null) => rearrange(list.as_array_mut()?, |rows| drop(rows.remove(place))),
        ([], _) if has_tables => *element = Item::Table(to_table(value)?),
        ([], _) => replace(element, Item::Value(to_value(value)?)),
    }
    Some(())
}

/// Keeps the comment behind a value.
fn replace(old: &mut Item, mut new: Item) {
    if let (Some(old), Some(new)) = (old.as_value(), new.as_value_mut()) {
        *new.decor_mut() = old.decor().clone();
    }
    *old = new;
}

/// A list of objects becomes `[[tables]]`, and everything else stays on one line.
fn to_item(value: &Value) -> Option<Item> {
    match value.as_array().filter(|list| !list.is_empty() && list.iter().all(Value::is_object)) {
        Some(list) => list.iter().map(to_table).collect::<Option<ArrayOfTables>>().map(Item::ArrayOfTables),
        None => to_value(value).map(Item::Value),
    }
}

fn to_table(value: &Value) -> Option<Table> {
    value.as_object()?.iter().filter(|(_, value)| !value.is_null()).map(|(key, value)| Some((key, to_item(value)?))).collect()
}

fn to_value(value: &Value) -> Option<toml_edit::Value> {
    Some(match value {
        Value::Null => return None,
        Value::Bool(switch) => (*switch).into(),
        Value::Number(number) => number.as_i64().map(Into::into).or_else(|| number.as_f64().map(Into::into))?,
        Value::String(text) => text.as_str().into(),
        Value::Array(list) => list.iter().map(to_value).collect::<Option<Array>>()?.into(),
        Value::Object(members) => {
            let members = members.iter().filter(|(_, value)| !value.is_null());
            members.map(|(key, value)| Some((key, to_value(value)?))).collect::<Option<InlineTable>>()?.into()
        }
    })
}

fn to_json(item: &Item) -> Value {
    use toml_edit::Value as Toml;
    match item {
        Item::Value(Toml::String(text)) => text.value().as_str().into(),
        Item::Value(Toml::Integer(number)) => (*number.value()).into(),
        Item::Value(Toml::Float(number)) => (*number.value()).into(),
        Item::Value(Toml::Boolean(switch)) => (*switch.value()).into(),
        Item::Value(Toml::Datetime(time)) => time.value().to_string().into(),
        item => match item.as_table_like() {
            Some(table) => table.iter().map(|(key, item)| (key, to_json(item))).collect(),
            None => (0..).map_while(|place: usize| item.get(place)).map(to_json).collect(),
        },
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;

    const POLICY: &str = "# The shop.\nskills = ['a']\n[[queue]]\nname = 'x'\nwrap_up = '1s' # short\n[[queue.step]]\nname = 's'\n\
                          requires = { a = 1 }\n[desk]\npause = [{ code = 'tea' }]\n";

    fn edited(changes: &[(&str, Value)]) -> Result<String, Error> {
        let changes: Vec<Change> = changes.iter().map(|(path, value)| ((*path).to_owned(), value.clone())).collect();
        apply(POLICY, &changes).map(|document| document.to_string())
    }

    #[test]
    fn changes_reach_their_keys_and_comments_stay() {
        let text = edited(&[
            ("/queue/0/wrap_up", json!("\"]\n[[queue]]")),
            ("/queue/0/step/0/requires/a", Value::Null),
            ("/queue/0/step/0/requires/b~1c", json!(2)),
            ("/queue/-", json!({ "name": "y", "step": [{ "name": "t", "requires": { "a": 3 } }] })),
            ("/queue/0/step/-", json!({ "name": "u" })),
            ("/queue/1/hours/open/-", json!("mon")),
            ("/skills/-", json!("b/c")),
            ("/desk/pause/0/en", json!("Tea")),
            ("/desk/queue/-", json!({ "name": "y" })),
            ("/absent/key", Value::Null),
        ]);
        let text = text.expect("applied");
        assert!(text.starts_with("# The shop.") && text.contains("# short"), "{text}");
        let steps = json!([{ "name": "s", "requires": { "b/c": 2 } }, { "name": "u" }]);
        let queues = json!([
            { "name": "x", "wrap_up": "\"]\n[[queue]]", "step": steps },
            { "name": "y", "step": [{ "name": "t", "requires": { "a": 3 } }], "hours": { "open": ["mon"] } },
        ]);
        let desk = json!({ "pause": [{ "code": "tea", "en": "Tea" }], "queue": [{ "name": "y" }] });
        let read = to_json(apply(&text, &[]).expect("TOML").as_item());
        assert_eq!(read, json!({ "skills": ["a", "b/c"], "queue": queues, "desk": desk }), "{text}");
    }

    #[test]
    fn comments_follow_the_elements_of_an_inline_list() {
        let text = "list = [ # all\n  # above a\n  'a', # a\n  'b', # b\n  'c' # c\n]\n";
        let mut edited =
            EditedText::new(text, &[("/list/1".into(), Value::Null), ("/list/-".into(), json!("d"))]).expect("applied");
        edited.move_element("/list", 0, 2).expect("moved");
        assert_eq!(edited.text(), "list = [ # all\n  'c', # c\n  \"d\",\n  # above a\n  'a' # a\n]\n");
    }

    #[test]
    fn a_table_moves_with_its_comment_and_subtables_among_others() {
        let (a, b) = ("# a\n[[r]]\nn = 'a'\n[r.when]\nx = 1\n", "# b\n[[r]]\nn = 'b'\n[r.when]\nx = 2\n");
        for (from, to) in [(0, 1), (1, 0)] {
            let mut edited = EditedText::new(&format!("[[q]]\n{a}[[q]]\n{b}[[q]]\n"), &[]).expect("TOML");
            edited.move_element("/r", from, to).expect("moved");
            assert!(edited.text().contains(&format!("{b}{a}")), "{}", edited.text());
        }
    }

    #[test]
    fn a_path_that_leads_nowhere_is_refused() {
        for path in ["queue", "/queue/1/name", "/queue/x", "/queue/0/name/more", "/queue/-", "/skills/1"] {
            assert!(matches!(edited(&[(path, json!(1))]), Err(Error::BadChange(0))), "{path}");
        }
        assert!(!edited(&[("/queue/0", Value::Null)]).expect("removed").contains("queue"));
    }
}
