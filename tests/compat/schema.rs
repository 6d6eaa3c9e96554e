//! Turns a JSON Schema into [`Facts`], one subject per field.
//!
//! References are followed, so renaming or moving a definition changes nothing. Prose and numeric limits are ignored.

use super::facts::Facts;
use serde_json::{Value, json};

/// Who writes the value that a schema describes.
#[derive(Clone, Copy, PartialEq)]
pub enum Direction {
    /// The user does: a field may not become required.
    Input,
    /// Tidegate does: a field may not become optional or null.
    Output,
}

/// Adds the facts of `schema`, whose references point into `document`.
pub fn describe(facts: &mut Facts, subject: &str, document: &Value, schema: &Value, direction: Direction) {
    Walk { facts, document, direction, open_references: Vec::new() }.schema(subject, schema, true);
}

/// The entries of an object; none for any other value.
pub fn entries(value: &Value) -> impl Iterator<Item = (&String, &Value)> {
    value.as_object().into_iter().flatten()
}

/// The elements of an array; none for any other value.
pub fn elements(value: &Value) -> impl Iterator<Item = &Value> {
    value.as_array().into_iter().flatten()
}

/// What `value` refers to, or `value` itself when it is not a reference.
pub fn resolve<'a>(document: &'a Value, value: &'a Value) -> &'a Value {
    let Some(reference) = value["$ref"].as_str() else { return value };
    document.pointer(reference.trim_start_matches('#')).unwrap_or_else(|| panic!("{reference} is not defined"))
}

struct Walk<'a> {
    facts: &'a mut Facts,
    document: &'a Value,
    direction: Direction,
    /// Stops the walk of a recursive schema.
    open_references: Vec<&'a Value>,
}

impl<'a> Walk<'a> {
    /// `alone` is false when other object variants share `subject`, so that this one's required fields do not bind them.
    fn schema(&mut self, subject: &str, schema: &'a Value, alone: bool) {
        self.facts.subject(subject);
        if let Some(reference) = schema.get("$ref").filter(|reference| !self.open_references.contains(reference)) {
            self.open_references.push(reference);
            self.schema(subject, resolve(self.document, schema), alone);
            self.open_references.pop();
        }
        self.values(subject, schema);
        if let Some(default) = schema.get("default") {
            self.default(subject, default);
        }
        for (name, field) in entries(&schema["properties"]) {
            self.schema(&format!("{subject}.{name}"), field, alone);
        }
        for name in elements(&schema["required"]).filter_map(Value::as_str).filter(|_| alone) {
            match self.direction {
                Direction::Input => self.facts.add(subject, format!("!requires {name}")),
                Direction::Output => self.facts.add(&format!("{subject}.{name}"), "always"),
            }
        }
        for (keyword, suffix) in [("items", "[]"), ("additionalProperties", ".*")] {
            if schema[keyword].is_object() {
                self.schema(&format!("{subject}{suffix}"), &schema[keyword], alone);
            }
        }
        for (index, item) in elements(&schema["prefixItems"]).enumerate() {
            self.schema(&format!("{subject}[{index}]"), item, alone);
        }
        for part in elements(&schema["allOf"]) {
            self.schema(subject, part, alone);
        }
        self.variants(subject, schema, alone);
    }

    /// Variants are described together under `subject`. Where several are objects, each is also described under its label.
    fn variants(&mut self, subject: &str, schema: &'a Value, alone: bool) {
        let document = self.document;
        let variants = || elements(&schema["oneOf"]).chain(elements(&schema["anyOf"]));
        let is_object = |variant: &&Value| resolve(document, variant)["properties"].is_object();
        let several = variants().filter(is_object).count() > 1;
        for variant in variants() {
            self.schema(subject, variant, alone && !several);
        }
        for variant in variants().filter(is_object).filter(|_| several) {
            for label in labels(document, resolve(document, variant)) {
                self.schema(&format!("{subject}{{{label}}}"), variant, alone);
            }
        }
    }

    fn values(&mut self, subject: &str, schema: &Value) {
        let listed: Vec<_> = listed_values(schema).collect();
        for value in &listed {
            self.facts.add(subject, format!("= {value}"));
        }
        for kind in elements(&schema["type"]).chain([&schema["type"]]).filter_map(Value::as_str) {
            match (kind, self.direction) {
                ("null", Direction::Output) => self.facts.add(subject, "!may be null"),
                ("number", Direction::Input) => self.facts.subject(subject).extend(["number", "integer"].map(String::from)),
                ("string", Direction::Input) if listed.is_empty() => self.facts.add(subject, "any string"),
                _ => self.facts.add(subject, kind),
            }
        }
    }

    /// An object is taken field by field, so that it can gain fields.
    fn default(&mut self, subject: &str, value: &Value) {
        match value {
            Value::Object(fields) => fields.iter().for_each(|(name, value)| self.default(&format!("{subject}.{name}"), value)),
            _ => self.facts.add(subject, format!("default {value}")),
        }
    }
}

fn listed_values(schema: &Value) -> impl Iterator<Item = &Value> {
    elements(&schema["enum"]).chain(schema.get("const"))
}

/// Names for an object variant that do not depend on its position: the values of its tag, or else its required fields.
fn labels(document: &Value, variant: &Value) -> Vec<String> {
    let mut required: Vec<_> = elements(&variant["required"]).filter_map(Value::as_str).collect();
    let tag_values = |name: &&str| {
        let values = listed_values(resolve(document, &variant["properties"][name])).filter_map(Value::as_str);
        values.map(|value| format!("{name}={value}")).collect::<Vec<_>>()
    };
    let tagged = required.iter().map(tag_values).find(|labels| !labels.is_empty());
    required.sort_unstable();
    tagged.unwrap_or_else(|| vec![required.join(",")])
}

#[test]
fn planted_schema_breaks_fail_and_additions_pass() {
    let variant = |tag: &str| json!({"properties": {"kind": {"const": tag}, "n": {"type": "integer"}}, "required": ["kind"]});
    let released = json!({
        "$defs": {"Mode": {"type": "string", "enum": ["a", "b"]}},
        "properties": {
            "mode": {"$ref": "#/$defs/Mode", "default": "a"},
            "name": {"type": "string"},
            "shape": {"oneOf": [variant("x"), variant("y")]},
        },
        "required": ["name"],
    });
    let breaks = |direction, pointer: &str, value: Value| {
        let mut changed = released.clone();
        *changed.pointer_mut(pointer).expect("a part of the schema") = value;
        let [now, before] = [&changed, &released].map(|schema| {
            let mut facts = Facts::default();
            describe(&mut facts, "s", schema, schema, direction);
            facts
        });
        now.breaks(&before).join("; ")
    };
    use Direction::{Input, Output};
    for (direction, pointer, value, expected) in [
        (Input, "/$defs/Mode/enum", json!(["a"]), "s.mode: lost `= \"b\"`"),
        (Input, "/properties/mode/default", json!("b"), "s.mode: lost `default \"a\"`"),
        (Input, "/properties/name", json!({"type": "string", "enum": ["z"]}), "s.name: lost `any string`"),
        (Input, "/required", json!(["name", "mode"]), "s: now requires mode"),
        (Input, "/properties/shape/oneOf/1/required", json!(["kind", "n"]), "s.shape{kind=y}: now requires n"),
        (Input, "/properties/shape/oneOf/0/properties", json!({"kind": {"const": "x"}}), "s.shape{kind=x}.n: gone"),
        (Output, "/properties/name/type", json!("integer"), "s.name: lost `string`"),
        (Output, "/properties/name/type", json!(["string", "null"]), "s.name: now may be null"),
        (Output, "/required", json!([]), "s.name: lost `always`"),
        (Input, "/required", json!([]), ""),
        (Input, "/$defs/Mode/enum", json!(["c", "b", "a"]), ""),
        (Input, "/properties/mode", json!({"type": "string", "enum": ["a", "b"], "default": "a", "description": "Inlined."}), ""),
        (Input, "/properties/shape/oneOf", json!([variant("z"), variant("y"), variant("x")]), ""),
        (Output, "/required", json!(["name", "mode"]), ""),
    ] {
        assert_eq!(breaks(direction, pointer, value), expected, "{pointer}");
    }
}
