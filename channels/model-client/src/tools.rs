//! Tools that a model may ask for: a list of names, each with a schema, and nothing beside it.
//!
//! What a model wants is only text until [`Toolbox::check`] has found its name here and held its arguments against the schema; whatever fails
//! is refused by name, and the model is told why in our own words. Whose data a tool works on is never an argument: the hand that carries an
//! [`Act`] out belongs to one conversation ([`Hands`](crate::talk::Hands)). One tool is always there: [`HANDOFF`], by which a model gives the
//! customer to a person. It refuses to know what tools do.

use crate::answer::ToolUse;
use crate::schema::{Misfit, Schema, SchemaError};
use serde_json::{Map, Value, json};

/// The tool by which a model gives up.
pub const HANDOFF: &str = "handoff";
/// Tools in a box.
pub const TOOLS_MAX: usize = 64;
/// Characters of a tool's name: what every provider takes.
pub const NAME_CHARS_MAX: usize = 64;

/// A tool, as an operator describes it.
#[derive(Clone, PartialEq, Debug)]
pub struct Tool {
    /// Its name: letters, digits, `_` and `-`.
    pub name: String,
    /// What it is good for, in words for the model.
    pub description: String,
    /// A schema of its arguments, which are an object.
    pub parameters: Value,
}

/// Why a box cannot be made.
#[derive(Clone, PartialEq, Eq, Debug, thiserror::Error)]
#[non_exhaustive]
pub enum ToolError {
    /// A name that some provider would not take, or that is taken.
    #[error("{name:?} is not a valid tool name: use up to 64 letters, digits, `_` and `-`, each name once, and not `handoff`")]
    Name {
        /// The name.
        name: String,
    },
    /// The arguments' schema.
    #[error("the tool `{name}`: {why}")]
    Schema {
        /// Which tool.
        name: String,
        /// What is wrong.
        why: SchemaError,
    },
    /// More than [`TOOLS_MAX`].
    #[error("{count} tools, but the limit is 64")]
    Many {
        /// How many.
        count: usize,
    },
}

/// A tool's use that was checked.
#[derive(Clone, PartialEq, Debug)]
pub struct Act {
    /// The tool's name, one of the box.
    pub name: String,
    /// Arguments that fit its schema.
    pub arguments: Map<String, Value>,
}

/// Why a tool's use is refused. The words are for the model, and hold nothing that it said.
#[derive(Clone, PartialEq, Eq, Debug, thiserror::Error)]
#[non_exhaustive]
pub enum Refused {
    /// No tool has this name.
    #[error("there is no such tool")]
    Unknown,
    /// The arguments are not a JSON object.
    #[error("the arguments are not a JSON object")]
    NotAnObject,
    /// They are not what the tool takes.
    #[error("{0}")]
    Misfit(#[from] Misfit),
}

impl Refused {
    /// Its name in figures.
    pub fn name(&self) -> &'static str {
        match self {
            Self::Unknown => "unknown",
            Self::NotAnObject => "not_an_object",
            Self::Misfit(_) => "misfit",
        }
    }
}

/// See the module head.
#[derive(Clone, Debug)]
pub struct Toolbox {
    tools: Vec<(String, Schema)>,
    offered: Value,
}

fn handoff() -> Tool {
    let text = |chars: u32| json!({"type": "string", "maxLength": chars});
    Tool {
        name: HANDOFF.to_owned(),
        description:
            "Gives the customer to a person. Use it when the customer asks for one, when you do not know, or when you cannot help."
                .to_owned(),
        parameters: json!({
            "type": "object",
            "properties": {"reason": text(200), "skill": text(64), "summary": text(1_000), "language": text(16)},
            "required": ["reason"],
        }),
    }
}

impl Toolbox {
    /// A box with these tools, and with [`HANDOFF`].
    ///
    /// # Errors
    /// [`ToolError`].
    pub fn new(tools: Vec<Tool>) -> Result<Self, ToolError> {
        if tools.len() > TOOLS_MAX {
            return Err(ToolError::Many { count: tools.len() });
        }
        let (mut known, mut offered) = (Vec::<(String, Schema)>::new(), Vec::new());
        for tool in std::iter::once(handoff()).chain(tools) {
            let Tool { name, description, parameters } = tool;
            let letters = |letter: char| letter.is_ascii_alphanumeric() || "_-".contains(letter);
            let good = (1..=NAME_CHARS_MAX).contains(&name.len()) && name.chars().all(letters);
            if !good || known.iter().any(|(taken, _)| *taken == name) {
                return Err(ToolError::Name { name });
            }
            let schema = Schema::new(&parameters).and_then(|schema| {
                let why = || SchemaError { place: "arguments".to_owned(), problem: "`type` has to be \"object\"".to_owned() };
                if schema.is_object() { Ok(schema) } else { Err(why()) }
            });
            let schema = match schema {
                Ok(schema) => schema,
                Err(why) => return Err(ToolError::Schema { name, why }),
            };
            offered.push(
                json!({"type": "function", "function": {"name": name, "description": description, "parameters": parameters}}),
            );
            known.push((name, schema));
        }
        Ok(Self { tools: known, offered: Value::Array(offered) })
    }

    /// The tools as a request names them.
    pub fn offered(&self) -> &Value {
        &self.offered
    }

    /// Holds what a model wants against the box.
    ///
    /// # Errors
    /// [`Refused`].
    pub fn check(&self, wanted: &ToolUse) -> Result<Act, Refused> {
        let (name, schema) = self.tools.iter().find(|(name, _)| *name == wanted.name).ok_or(Refused::Unknown)?;
        let text = wanted.arguments.trim();
        let mut arguments: Value =
            if text.is_empty() { json!({}) } else { serde_json::from_str(text).map_err(|_| Refused::NotAnObject)? };
        // Some models write the object as a text.
        if let Value::String(inner) = &arguments {
            arguments = serde_json::from_str(inner).map_err(|_| Refused::NotAnObject)?;
        }
        if !arguments.is_object() {
            return Err(Refused::NotAnObject);
        }
        schema.check(&arguments)?;
        let Value::Object(arguments) = arguments else { return Err(Refused::NotAnObject) };
        Ok(Act { name: name.clone(), arguments })
    }
}

impl Default for Toolbox {
    /// A box with [`HANDOFF`] alone.
    fn default() -> Self {
        Self::new(Vec::new()).unwrap_or_else(|error| unreachable!("the tool that is always there: {error}"))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn stock() -> Tool {
        let parameters = json!({"type": "object", "properties": {"item": {"type": "string"}}, "required": ["item"]});
        Tool { name: "stock".to_owned(), description: "How many are left".to_owned(), parameters }
    }

    fn check(name: &str, arguments: &str, expected: Result<&str, &str>) {
        let toolbox = Toolbox::new(vec![stock()]).expect("a box");
        let wanted = ToolUse { name: name.to_owned(), arguments: arguments.to_owned(), ..ToolUse::default() };
        let found =
            toolbox.check(&wanted).map(|act| Value::Object(act.arguments).to_string()).map_err(|refused| refused.to_string());
        assert_eq!(found, expected.map(str::to_owned).map_err(str::to_owned), "{name} {arguments}");
    }

    #[test]
    fn only_listed_tools_with_fitting_arguments_are_acts() {
        check("stock", "{\"item\":\"cup\"}", Ok("{\"item\":\"cup\"}"));
        check("stock", "\"{\\\"item\\\":\\\"cup\\\"}\"", Ok("{\"item\":\"cup\"}"));
        check("handoff", "{\"reason\":\"asked\"}", Ok("{\"reason\":\"asked\"}"));
        for name in ["refund", "", "Stock", "stock ", "stock\0", "functions.stock"] {
            check(name, "{\"item\":\"cup\"}", Err("there is no such tool"));
        }
        for arguments in ["{\"item\":\"cup\"", "[]", "\"cup\"", "null", "{\"item\":\"cup\"} {}", "item=cup", "\"\\\"{}\\\"\""] {
            check("stock", arguments, Err("the arguments are not a JSON object"));
        }
        check("stock", "", Err("arguments: `item` is missing"));
        check("stock", "{\"item\":\"cup\",\"customer\":\"li\"}", Err("arguments: a property that it does not have"));
    }

    #[test]
    fn a_box_takes_good_tools_only() {
        let made = |tools: Vec<Tool>| Toolbox::new(tools).err().map(|error| error.to_string()).unwrap_or_default();
        let named = |name: &str| vec![Tool { name: name.to_owned(), ..stock() }];
        assert_eq!(made(named(&"x".repeat(NAME_CHARS_MAX))), "");
        for name in ["", "handoff", "a b", "库存", &"x".repeat(NAME_CHARS_MAX + 1)] {
            assert!(made(named(name)).starts_with(&format!("{name:?} is not a valid tool name")), "{name}");
        }
        assert!(made(vec![stock(), stock()]).starts_with("\"stock\" is not a valid tool name"));
        let bare = Tool { parameters: json!({}), ..stock() };
        assert_eq!(made(vec![bare]), "the tool `stock`: arguments: `type` has to be \"object\"");
        let many = |count: usize| (0..count).map(|at| Tool { name: format!("t{at}"), ..stock() }).collect();
        assert_eq!(made(many(TOOLS_MAX)), "");
        assert_eq!(made(many(TOOLS_MAX + 1)), "65 tools, but the limit is 64");
        assert_eq!(made(many(TOOLS_MAX * 10)), "640 tools, but the limit is 64");
    }
}
