//! [`Tool`]: checked settings with their secrets, and the values that go into a call and come out of it.

use super::ToolError;
use super::argument::{ToolArgumentType, shown};
use super::back_end::{Failure, unusable};
use super::evidence::is_failed_quote;
use super::settings::{ToolSettings, ToolWrite};
use super::text::{Language, ToolAmount, ToolText, Values, placeholders};
use hyper::Uri;
use serde_json::{Map, Value, json};
use std::sync::Arc;
use std::time::Duration;
use tidegate_channels::channel::Check;
use tidegate_http::Egress;
use tidegate_http::client::Client;
use tidegate_model_client::tools::{self as model, HANDOFF, NAME_CHARS_MAX};

const ARGUMENTS_MAX: usize = 8;
const FIELDS_MAX: usize = 16;
const TITLE_CHARS_MAX: usize = 40;
const TEXT_CHARS_MAX: usize = 500;
/// As JSON. Both fit into one item of a transcript.
const ARGUMENTS_BYTES_MAX: usize = 1_024;
const FIELDS_BYTES_MAX: usize = 1_536;
/// The placeholder of the quoted amount.
const AMOUNT: &str = "amount";
const KEY: &str = "at least 32 characters of Base64, such as from `openssl rand -base64 32`";

/// A tool that can be called.
pub struct Tool {
    /// As they were given.
    pub settings: ToolSettings,
    pub(super) signing_key: String,
    pub(super) token: Option<String>,
    egress: Egress,
    pub(super) client: Client,
}

impl PartialEq for Tool {
    fn eq(&self, other: &Self) -> bool {
        (&self.settings, &self.signing_key, &self.token, &self.egress)
            == (&other.settings, &other.signing_key, &other.token, &other.egress)
    }
}

impl std::fmt::Debug for Tool {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_tuple("Tool").field(&self.settings.name).finish()
    }
}

impl Tool {
    /// Whether it changes something, so that the customer must confirm.
    pub const fn is_write(&self) -> bool {
        self.settings.write.is_some()
    }

    /// Checks a tool from the file or the API.
    pub fn check(settings: &ToolSettings, check: &mut Check<'_>) -> Option<Arc<Self>> {
        if !is_name(&settings.name) || settings.name == HANDOFF {
            check.error("name", format!("use up to {NAME_CHARS_MAX} letters, digits, _ and -, and not \"{HANDOFF}\""));
        }
        check_text("title", &settings.title, TITLE_CHARS_MAX, check);
        for (key, text) in [("description", &settings.description), ("mcp_tool", &settings.mcp_tool)] {
            text.iter().for_each(|text| check_length(key, text, TEXT_CHARS_MAX, check));
        }
        check_url("url", &settings.url, check);
        check_seconds("timeout_s", settings.timeout_s, 15, check);
        check_arguments(settings, check);
        if settings.fields.len() > FIELDS_MAX || !settings.fields.iter().all(|field| field.split('.').all(is_name)) {
            check.error("fields", format!("list up to {FIELDS_MAX} names, such as status or parcel.carrier"));
        }
        check_template("reply", &settings.reply, &names(settings, true), &[], check);
        if let Some(write) = &settings.write {
            check_write(settings, write, check);
        }
        let token =
            settings.token_file.as_ref().and_then(|file| check.secret_lines("token_file", file, "the token").into_iter().next());
        if token.as_ref().is_some_and(|token| !token.bytes().all(|byte| byte.is_ascii_graphic())) {
            check.error("token_file", "must hold only the token, in ASCII and without \"Bearer\"");
        }
        let signing_key = check.secret_lines("signing_key_file", &settings.signing_key_file, KEY).concat();
        let is_key = signing_key.trim_start_matches("whsec_").len() >= 32 && standardwebhooks::Webhook::new(&signing_key).is_ok();
        if !is_key && !signing_key.is_empty() {
            check.error("signing_key_file", format!("must hold {KEY}"));
        }
        // Connecting ends first, so that a host that is down is known to have got nothing.
        let client = Client::within(Duration::from_secs(settings.timeout_s.into()) / 2, check.egress());
        check
            .errors
            .is_empty()
            .then(|| Arc::new(Self { settings: settings.clone(), signing_key, token, egress: check.egress(), client }))
    }

    /// As a model is offered it, if it is. No argument is required, because the customer is asked for those that are missing.
    pub fn for_model(&self) -> Option<model::Tool> {
        let properties: Map<_, _> = self.settings.argument.iter().map(|one| (one.name.clone(), one.schema())).collect();
        let parameters = json!({ "type": "object", "properties": properties });
        Some(model::Tool { name: self.settings.name.clone(), description: self.settings.description.clone()?, parameters })
    }

    pub(super) fn lists(&self, field: &str) -> bool {
        self.settings.fields.iter().any(|listed| listed == field)
    }

    pub(super) fn timeout(&self) -> Duration {
        Duration::from_secs(self.settings.timeout_s.into())
    }

    /// Identifies what a customer has confirmed the use of. Texts, limits and secrets may change while a call is open.
    pub(super) fn fingerprint(&self) -> String {
        let ToolSettings { url, mcp_tool, write, .. } = &self.settings;
        let money = write.as_ref().map(|write| write.amount.as_ref().map(|money| (&money.currency, money.decimals)));
        super::digest(&[0; 32], &json!([url, mcp_tool, write.is_some(), money]))
    }

    /// Exactly the declared arguments, each in its type.
    pub(super) fn arguments(&self, given: &Map<String, Value>) -> Result<Map<String, Value>, ToolError> {
        let wrong = |name: &str, expected| ToolError::Argument { name: name.chars().take(NAME_CHARS_MAX).collect(), expected };
        if let Some(name) = given.keys().find(|name| self.settings.argument.iter().all(|one| one.name != **name)) {
            return Err(wrong(name, "left out, because the tool has no such argument"));
        }
        let mut all = Map::new();
        for one in &self.settings.argument {
            let value = given.get(&one.name).and_then(|value| one.accept(value));
            all.insert(one.name.clone(), value.ok_or_else(|| wrong(&one.name, one.expected()))?);
            if json!(all).to_string().len() > ARGUMENTS_BYTES_MAX {
                return Err(wrong(&one.name, "shorter, because all arguments together may have 1024 bytes"));
            }
        }
        Ok(all)
    }

    /// The listed fields of a result; none if they are too long.
    pub(super) fn fields(&self, result: &Value, language: Language) -> Option<Values> {
        let field = |name: &String| Some((name.clone(), shown(member(result, name)?, language)?));
        let fields: Values = self.settings.fields.iter().filter_map(field).collect();
        (json!(fields).to_string().len() <= FIELDS_BYTES_MAX).then_some(fields)
    }

    /// The amount of a write that moves money. It fails if the quote cannot be used.
    pub(super) fn quoted_amount(&self, quote: &Value) -> Result<Option<ToolAmount>, Failure> {
        let Some(write) = &self.settings.write else { return Ok(None) };
        if is_failed_quote(&self.settings, quote) {
            return Err(unusable("reports a failure"));
        }
        let Some(money) = &write.amount else { return Ok(None) };
        let is_in_currency = quote["currency"].as_str().is_none_or(|theirs| theirs.eq_ignore_ascii_case(&money.currency));
        let minor = member(quote, &money.field).and_then(Value::as_u64).filter(|_| is_in_currency);
        let minor =
            minor.ok_or_else(|| unusable("lacks the amount as a whole number of minor units, or is in another currency"))?;
        Ok(Some(ToolAmount { minor, currency: money.currency.clone(), decimals: money.decimals }))
    }

    /// What fills its texts. A field replaces the argument of its name: the back end knows how an order number is spelled.
    pub(super) fn values(
        &self,
        arguments: &Map<String, Value>,
        fields: &Values,
        amount: Option<&ToolAmount>,
        language: Language,
    ) -> Values {
        let own =
            self.settings.argument.iter().filter_map(|one| Some((one.name.clone(), one.show(arguments.get(&one.name)?, language))));
        let mut values: Values = own.collect();
        values.extend(fields.clone());
        values.extend(amount.map(|amount| (AMOUNT.to_owned(), amount.to_string())));
        values
    }
}

/// The value at a path such as `parcel.carrier` or `items.0.name`. A path may name the wrapper `result`, which has been taken off.
pub(super) fn member<'a>(result: &'a Value, path: &str) -> Option<&'a Value> {
    let at = |path: &str| result.pointer(&format!("/{}", path.replace('.', "/")));
    at(path).or_else(|| at(path.strip_prefix("result.")?))
}

fn is_name(name: &str) -> bool {
    (1..=NAME_CHARS_MAX).contains(&name.len()) && name.chars().all(|c| c.is_ascii_alphanumeric() || "_-".contains(c))
}

/// The placeholders that a text may use.
fn names(settings: &ToolSettings, has_fields: bool) -> Vec<&str> {
    let amount = settings.write.as_ref().and_then(|write| write.amount.as_ref()).map(|_| AMOUNT);
    let fields = settings.fields.iter().filter(|_| has_fields);
    settings.argument.iter().map(|one| &one.name).chain(fields).map(String::as_str).chain(amount).collect()
}

fn check_length(key: &str, text: &str, most: usize, check: &mut Check<'_>) {
    if text.trim().is_empty() || text.chars().count() > most || text.contains(|c: char| c.is_control() && !c.is_whitespace()) {
        check.error(key, format!("must have 1 to {most} printable characters"));
    }
}

fn check_text(key: &str, text: &ToolText, most: usize, check: &mut Check<'_>) {
    check_length(&format!("{key}.en"), &text.en, most, check);
    check_length(&format!("{key}.zh"), &text.zh, most, check);
}

fn check_seconds(key: &str, seconds: u32, most: u32, check: &mut Check<'_>) {
    if !(1..=most).contains(&seconds) {
        check.error(key, format!("must be 1 to {most} seconds, found {seconds}"));
    }
}

fn check_template(key: &str, text: &ToolText, known: &[&str], needed: &[&str], check: &mut Check<'_>) {
    check_text(key, text, TEXT_CHARS_MAX, check);
    for (key, template) in [(format!("{key}.en"), &text.en), (format!("{key}.zh"), &text.zh)] {
        let Some(used) = placeholders(template).collect::<Option<Vec<_>>>() else {
            check.error(&key, "has a { that is not closed; write a placeholder as {name}");
            continue;
        };
        if let Some(name) = used.iter().find(|name| !known.contains(*name)) {
            check.error(&key, format!("{{{name}}} is not an argument or a field that is known here; add it, or correct the name"));
        } else if let Some(name) = needed.iter().find(|name| !used.contains(*name)) {
            check.error(&key, format!("must show {{{name}}}, so that customers see what they confirm"));
        }
    }
}

fn check_url(key: &str, url: &str, check: &mut Check<'_>) {
    let uri = url.parse::<Uri>().ok().filter(|uri| matches!(uri.scheme_str(), Some("http" | "https")) && !url.contains('{'));
    match uri.as_ref().and_then(Uri::authority).filter(|authority| !authority.as_str().contains('@')) {
        Some(authority) => check.host(key, authority.host()),
        None => check.error(key, "must be a URL such as https://shop.example/tools, without a password or placeholders"),
    }
}

fn check_arguments(settings: &ToolSettings, check: &mut Check<'_>) {
    if settings.argument.len() > ARGUMENTS_MAX {
        return check.error("argument", format!("a tool may have {ARGUMENTS_MAX} arguments"));
    }
    for (at, one) in settings.argument.iter().enumerate() {
        let key = |name: &str| format!("argument[{at}].{name}");
        if one.name == "customer" || one.name == AMOUNT && settings.write.is_some() {
            check.error(&key("name"), "Tidegate adds the verified customer and the quoted amount itself; remove this argument");
        } else if !is_name(&one.name) || settings.argument[..at].iter().any(|other| other.name == one.name) {
            check.error(&key("name"), format!("use up to {NAME_CHARS_MAX} letters, digits, _ and -, and each name once"));
        }
        check_text(&key("question"), &one.question, TEXT_CHARS_MAX, check);
        let options = if one.kind == ToolArgumentType::Choice { 2..=10 } else { 0..=0 };
        if !options.contains(&one.option.len()) {
            check.error(&key("type"), "a choice needs 2 to 10 options, and other types have none");
        }
        for (place, option) in one.option.iter().enumerate() {
            check_length(&key(&format!("option[{place}].value")), &option.value, NAME_CHARS_MAX, check);
            check_text(&key(&format!("option[{place}].label")), &option.label, TITLE_CHARS_MAX, check);
        }
    }
}

fn check_write(settings: &ToolSettings, write: &ToolWrite, check: &mut Check<'_>) {
    if settings.public {
        check.error("public", "only verified customers can change something; turn this off");
    }
    let known = names(settings, write.quote.is_some());
    check_template("write.confirm", &write.confirm, &known, &names(settings, false), check);
    check_seconds("write.confirm_s", write.confirm_s, 86_400, check);
    check_seconds("write.approval_s", write.approval_s, 2_592_000, check);
    match &write.quote {
        Some(quote) if quote == settings.mcp_tool.as_ref().unwrap_or(&settings.url) => {
            check.error("write.quote", "must differ from the tool itself, because it is called before the customer confirms");
        }
        Some(quote) if settings.mcp_tool.is_none() => check_url("write.quote", quote, check),
        Some(quote) => check_length("write.quote", quote, TEXT_CHARS_MAX, check),
        None if write.amount.is_some() => {
            check.error("write.quote", "is needed, because the amount comes from the back end's quote")
        }
        None => {}
    }
    if write.once_per.as_deref().map_or(!write.repeatable, |name| name == AMOUNT || !known.contains(&name)) {
        check.error("write.once_per", "must name the argument or quoted field that says what is changed, such as order");
    }
    let Some(money) = &write.amount else { return };
    if !money.field.split('.').all(is_name) {
        check.error("write.amount.field", "must name a member of the quote, such as total_cents");
    }
    if money.currency.len() != 3 || !money.currency.bytes().all(|byte| byte.is_ascii_uppercase()) {
        check.error("write.amount.currency", "must be three capital letters, such as USD or CNY");
    }
    if money.decimals > 4 {
        check.error("write.amount.decimals", "must be 0 to 4");
    }
}
