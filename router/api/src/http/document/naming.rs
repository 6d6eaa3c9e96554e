//! Gives names to inline schemas, because client generators turn names into classes.
//!
//! A schema with a `title` becomes a component of that name. So does each object in a `oneOf`, as `SeatCommandAccept`, and each
//! inline response, as `PutAgentResponse`. What a schema accepts stays the same.

use serde_json::{Map, Value, json};

/// A variant is named after the first value of its tag. These have further values for which that name would mislead.
const GROUPS: [(&str, &str); 2] = [("sign_in", "presence"), ("mute", "control")];

/// The named schemas.
struct Components(Map<String, Value>);

pub(super) fn name_schemas(document: &mut Value) {
    let declared = document["components"]["schemas"].as_object().cloned().unwrap_or_default();
    let mut components = Components(declared.clone());
    for (name, mut schema) in declared {
        components.visit_parts(&name, &mut schema);
        components.0.insert(name, schema);
    }
    for operation in members(document, "paths").flat_map(|(_, item)| item.as_object_mut().into_iter().flat_map(Map::values_mut)) {
        let name = format!("{}Response", pascal(operation["operationId"].as_str().unwrap_or_default()));
        let schemas = members(operation, "responses").filter_map(|(_, one)| one.pointer_mut("/content/application~1json/schema"));
        schemas.for_each(|schema| components.visit(&name, schema, true));
    }
    document["components"]["schemas"] = components.0.into();
}

impl Components {
    fn visit(&mut self, name: &str, schema: &mut Value, needs_name: bool) {
        let title = schema.as_object_mut().and_then(|schema| schema.remove("title"));
        let name = title.as_ref().and_then(Value::as_str).unwrap_or(name);
        self.visit_parts(name, schema);
        let is_named = title.is_some() || needs_name && schema["properties"].is_object();
        // If another schema has the name, this one stays inline, and a test says so.
        if is_named && self.0.entry(name).or_insert_with(|| schema.clone()) == schema {
            *schema = json!({ "$ref": format!("#/components/schemas/{name}") });
        }
    }

    fn visit_parts(&mut self, name: &str, schema: &mut Value) {
        members(schema, "properties").for_each(|(field, part)| self.visit(&format!("{name}{}", pascal(field)), part, false));
        if let Some(item) = schema.get_mut("items") {
            self.visit(&format!("{name}Item"), item, false);
        }
        let Some(variants) = schema["oneOf"].as_array().cloned() else { return };
        let is_tag = |field: &&str| variants.iter().all(|one| requires(one, field) && one["properties"][field]["enum"].is_array());
        let tag = variants.iter().flat_map(required).find(is_tag);
        let mut named = Vec::new();
        for variant in &variants {
            let Some(tag) = tag else {
                let own = required(variant).find(|field| !variants.iter().all(|other| requires(other, field)));
                let mut one = variant.clone();
                self.visit(&format!("{name}{}", pascal(own.unwrap_or("value"))), &mut one, true);
                named.push(one);
                continue;
            };
            let values = || strings(&variant["properties"][tag]["enum"]);
            let (mut one, first) = (variant.clone(), values().next().unwrap_or_default());
            let group = GROUPS.iter().find(|(value, _)| *value == first).map(|(_, group)| *group);
            if group.is_none() {
                // A generated constructor then fills in the tag.
                one["properties"][tag]["default"] = first.into();
            }
            self.visit(&format!("{name}{}", pascal(group.unwrap_or(first))), &mut one, true);
            schema["discriminator"]["propertyName"] = tag.into();
            values().for_each(|value| schema["discriminator"]["mapping"][value] = one["$ref"].clone());
            named.push(one);
        }
        schema["oneOf"] = named.into();
    }
}

fn members<'a>(value: &'a mut Value, key: &str) -> impl Iterator<Item = (&'a String, &'a mut Value)> {
    value.get_mut(key).and_then(Value::as_object_mut).into_iter().flatten()
}

fn strings(list: &Value) -> impl Iterator<Item = &str> {
    list.as_array().into_iter().flatten().filter_map(Value::as_str)
}

fn required(schema: &Value) -> impl Iterator<Item = &str> {
    strings(&schema["required"])
}

fn requires(schema: &Value, field: &str) -> bool {
    required(schema).any(|other| other == field)
}

/// `claim.wrap_up` gives `ClaimWrapUp`.
pub(super) fn pascal(name: &str) -> String {
    let words = name.split(|letter: char| !letter.is_ascii_alphanumeric()).filter(|word| !word.is_empty());
    words.map(|word| word[..1].to_ascii_uppercase() + &word[1..]).collect()
}
