//! Whether a write's result shows that it was carried out.
//!
//! Back ends answer 200 to failures too, each in an envelope of its own. So a result needs the fields of the reply, or else a
//! [`Sign`] of success. What is read here only sends a write to a person: an error code may follow a commit, so it is no refusal.

use super::argument::shown;
use super::consent::{action_names, has_phrase, spaced};
use super::settings::ToolSettings;
use super::text::{Language, Values, comparable, placeholders};
use super::tool::member;
use serde_json::{Map, Value};

// Names of members, in lower case and without `_`. A `*` stands for any beginning.
const FLAGS: &str = "success|issuccess|successful|succeeded|ok|isok|done";
const ERRORS: &str = "*error|*errors|err|errno|errcode|errorcode|errmsg|errormsg|errormessage|exception|failed|refused";
const CODES: &str = "code|ret|rc|retcode|resultcode|returncode|respcode|responsecode|statuscode|subcode|bizcode";
const STATES: &str = "*status|state|result|outcome|data";
const MESSAGES: &str = "*msg|*message|*reason|detail|info|text|desc|description";
const WRAPPERS: &str = "data|result|body|payload|meta|head|header|*response|*resp";
const IDENTIFIERS: &str = "*id|*no|*sn|*number|*ref|*reference";
/// A failure has these too.
const TRACES: &str = "*requestid|reqid|*traceid|logid|correlationid|errorid|userid|customerid|appid|mchid|valid|paid";

// Words of a message or a state.
const FAILURE: &str = "fail|failed|failure|error|exception|unsuccessful|rejected|declined|denied|refused|invalid|insufficient|\
    timeout|timed out|失败|错误|异常|拒绝|驳回|不足|超时|繁忙";
const OBSTACLE: &str = "not|cannot|can't|couldn't|unable|already|expired|too late|ineligible|sorry|\
    不能|无法|不可|不支持|不存在|不允许|不符合|不成功|没有|未|已超|过期|重复|抱歉";
const HARMLESS: [&str; 3] = ["no errors", "no error", "不超过"];
const SUCCESS: &str = "ok|true|success|successful|successfully|succeeded|done|complete|completed|created|updated|changed|saved|\
    submitted|accepted|approved|processed|成功|完成|已受理|已提交|已办理|已处理";
const PENDING: &str = "pending|processing|queued|处理中";

/// What one member of a result says.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Sign {
    Success,
    /// Something was made, such as a refund's number.
    Record,
    Failure,
    /// Words such as "cannot", which also occur in the advice after a success.
    Obstacle,
    /// A code that is success at one back end and failure at another, such as 1.
    UnknownCode,
    /// A message or a state that says neither.
    UnknownText,
}

/// A write that was sent.
pub(super) struct Sent<'a> {
    pub(super) settings: &'a ToolSettings,
    pub(super) arguments: &'a Map<String, Value>,
    /// The fields of its quote.
    pub(super) quoted: &'a Values,
    pub(super) language: Language,
}

impl Sent<'_> {
    /// The error says why the write is in doubt, without any words of the back end.
    pub(super) fn check(&self, result: &Value) -> Result<(), String> {
        let mut signs = Vec::new();
        self.collect(result, &action_names(self.settings), &mut signs);
        let has = |sign| signs.contains(&sign);
        if has(Sign::Failure) {
            return Err("reports a failure".into());
        }
        let is_unexplained = has(Sign::UnknownCode) || has(Sign::UnknownText);
        let is_affirmed = !has(Sign::Obstacle) && (has(Sign::Success) || has(Sign::Record) && !is_unexplained);
        let needed = self.needed();
        let value = |name: &str| member(result, name).filter(|value| shown(value, self.language).is_some());
        let is_filled = |name: &str| value(name).is_some_and(|value| !is_blank(value));
        // An optional field may be empty beside one that is filled.
        let may_be_blank = is_affirmed && needed.iter().any(|name| is_filled(name));
        if let Some(name) = needed.iter().find(|name| value(name).is_none() || !is_filled(name) && !may_be_blank) {
            return Err(format!("lacks the field `{name}`, which `reply` shows"));
        }
        let is_done = if needed.is_empty() {
            // Without a body of its own, the status is the back end's whole answer.
            is_affirmed || result.as_object().is_none_or(|all| all.values().all(|value| self.is_echo(value)))
        } else {
            let has_error_code = has(Sign::UnknownCode) && (has(Sign::UnknownText) || has(Sign::Obstacle)) && !has(Sign::Success);
            !has_error_code && (!has(Sign::Obstacle) || has(Sign::Record))
        };
        if is_done { Ok(()) } else { Err("does not say that the write succeeded".into()) }
    }

    /// The fields of the reply that only the write's result can give.
    fn needed(&self) -> Vec<&str> {
        let is_quoted = |name: &str| self.quoted.get(name).is_some_and(|text| text.contains(char::is_alphanumeric));
        let has_amount = self.settings.write.as_ref().is_some_and(|write| write.amount.is_some());
        let is_known = |name: &str| self.arguments.contains_key(name) || is_quoted(name) || has_amount && name == "amount";
        placeholders(self.settings.reply.get(self.language)).flatten().filter(|name| !is_known(name)).collect()
    }

    fn is_echo(&self, value: &Value) -> bool {
        let is_same = |own: &Value| own.as_str().zip(value.as_str()).is_some_and(|(own, text)| comparable(own) == comparable(text));
        self.arguments.values().any(|own| !own.is_boolean() && !own.is_number() && is_same(own))
    }

    fn collect(&self, object: &Value, actions: &[String], signs: &mut Vec<Sign>) {
        let Some(members) = object.as_object() else { return };
        for (name, value) in members.iter().filter(|(name, value)| self.arguments.get(*name) != Some(*value)) {
            let key = name.to_lowercase().replace(['_', '-'], "");
            let leads_to_field = self.settings.fields.iter().any(|field| field.split('.').any(|part| part == name));
            if value.is_object() && !is_key(&key, ERRORS) {
                if members.len() == 1 || leads_to_field || is_key(&key, WRAPPERS) || is_key(&key, STATES) || actions.contains(&key)
                {
                    self.collect(value, actions, signs);
                }
            } else if !self.is_echo(value) {
                let is_shown = self.needed().iter().any(|field| field.rsplit('.').next() == Some(name.as_str()));
                let record = (leads_to_field && !is_blank(value)).then_some(Sign::Record);
                signs.extend(match sign(&key, value, actions) {
                    // The reply shows it as a voucher's code or the like.
                    Some(Sign::Failure | Sign::UnknownCode) if is_shown && key == "code" => {
                        value.is_number().then_some(Sign::UnknownCode)
                    }
                    sign => sign.or(record),
                });
            }
        }
    }
}

/// Whether a quote's envelope says that it failed. A member that the tool lists is data.
pub(super) fn is_failed_quote(settings: &ToolSettings, quote: &Value) -> bool {
    let mut members = quote.as_object().into_iter().flatten().filter(|(name, _)| !settings.fields.contains(name));
    members.any(|(name, value)| {
        let key = name.to_lowercase().replace(['_', '-'], "");
        (is_key(&key, FLAGS) && key != "done" || is_key(&key, ERRORS)) && sign(&key, value, &[]) == Some(Sign::Failure)
    })
}

/// Null, false, or an empty text, list or object.
pub(super) fn is_blank(value: &Value) -> bool {
    match value {
        Value::Null | Value::Bool(false) => true,
        Value::String(text) => text.trim().is_empty(),
        Value::Array(all) => all.iter().all(is_blank),
        Value::Object(all) => all.is_empty(),
        Value::Bool(true) | Value::Number(_) => false,
    }
}

fn is_key(key: &str, names: &str) -> bool {
    names.split('|').any(|name| name.strip_prefix('*').map_or(key == name, |end| key.ends_with(end)))
}

fn sign(key: &str, value: &Value, actions: &[String]) -> Option<Sign> {
    let text = value.as_str().map_or_else(|| value.to_string(), |text| spaced(&text.replace('_', " ")));
    let number = text.parse::<i64>().ok();
    let is_envelope = is_key(key, CODES) || is_key(key, STATES);
    if is_key(key, FLAGS) || value.is_boolean() && (is_envelope || is_past_of(key, actions)) {
        let is_true = ["true", "1", "y", "t", "yes"].contains(&text.as_str()) || tone(&text, actions) == Sign::Success;
        return Some(if is_true { Sign::Success } else { Sign::Failure });
    }
    if is_key(key, ERRORS) {
        return match number {
            _ if is_blank(value) => None,
            Some(0 | 200) => Some(Sign::Success),
            _ if value.is_string() && tone(&text, actions) == Sign::Success => Some(Sign::Success),
            _ => Some(Sign::Failure),
        };
    }
    if is_blank(value) || value.is_array() {
        return None;
    }
    match number {
        Some(0) if is_key(key, CODES) => Some(Sign::Success),
        Some(200..=299 | 10_000 | 20_000) if is_envelope => Some(Sign::Success),
        Some(..0 | 400..=599 | 40_000..=59_999) if is_envelope && !is_key(key, "data|result") => Some(Sign::Failure),
        Some(_) if is_envelope => Some(Sign::UnknownCode),
        _ if is_envelope && has_phrase(&text, PENDING) && !has_phrase(&text, FAILURE) => None,
        _ if is_envelope || is_key(key, MESSAGES) => match tone(&text, actions) {
            Sign::UnknownText if is_key(key, CODES) => Some(Sign::UnknownCode),
            sign => Some(sign),
        },
        Some(0) => None,
        _ if is_past_of(key, actions) || has_phrase(key, SUCCESS) => Some(Sign::Record),
        _ => (!value.is_boolean() && is_key(key, IDENTIFIERS) && !is_key(key, TRACES)).then_some(Sign::Record),
    }
}

/// Unless a text names a failure, its first clause that says anything decides: "Cancelled. This cannot be undone."
fn tone(text: &str, actions: &[String]) -> Sign {
    let text =
        HARMLESS.iter().fold(text.to_owned(), |text, phrase| text.replace(phrase, if phrase.is_ascii() { "ok" } else { "" }));
    if has_phrase(&text, FAILURE) {
        return Sign::Failure;
    }
    let says_done = |clause: &str| {
        let in_chinese = actions.iter().any(|action| clause.contains(&format!("已{}", action.chars().take(2).collect::<String>())));
        in_chinese || has_phrase(clause, SUCCESS) || clause.split(' ').any(|word| is_past_of(word, actions))
    };
    let of_clause = |clause: &str| {
        if has_phrase(clause, OBSTACLE) || clause.contains("n't") {
            Some(Sign::Obstacle)
        } else {
            (says_done(clause) && !has_phrase(clause, "no|nothing|never")).then_some(Sign::Success)
        }
    };
    text.split([',', '.', ';', '!']).find_map(of_clause).unwrap_or(Sign::UnknownText)
}

/// "Cancelled" is a success for a cancellation, but not for a refund.
fn is_past_of(word: &str, actions: &[String]) -> bool {
    const STEM_BYTES: usize = 5;
    let stems = actions.iter().filter_map(|action| action.split(' ').next()).filter(|verb| verb.is_ascii() && verb.len() > 2);
    word.ends_with("ed") && stems.map(|verb| &verb[..verb.len().min(STEM_BYTES)]).any(|stem| word.starts_with(stem))
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;

    /// A refund of the order A1001, whose quote has said that it is a mug.
    #[track_caller]
    fn assert_done(reply: &str, is_done: bool, results: &[Value]) {
        let fields: Vec<_> = placeholders(reply).flatten().collect();
        let title = json!({ "en": "Refund", "zh": "退款" });
        let reply = json!({ "en": reply, "zh": reply });
        let settings =
            json!({ "name": "refund", "title": title, "url": "", "signing_key_file": "", "fields": fields, "reply": reply });
        let settings = serde_json::from_value(settings).expect("settings");
        let arguments = Map::from_iter([("order".to_owned(), json!("A1001"))]);
        let quoted = Values::from([("item".into(), "mug".into()), ("reference".into(), "–".into())]);
        let sent = Sent { settings: &settings, arguments: &arguments, quoted: &quoted, language: Language::En };
        let wrong: Vec<_> = results.iter().filter(|result| sent.check(result).is_ok() != is_done).map(Value::to_string).collect();
        assert!(wrong.is_empty(), "{wrong:#?}");
    }

    #[test]
    fn a_write_needs_the_fields_of_its_reply() {
        let done = [
            json!({ "reference": "R7" }),
            json!({ "reference": 7, "code": 1 }),
            json!({ "reference": "R7", "status": "pending", "error": null }),
            json!({ "reference": "R7", "message": "Do not send the mug back." }),
        ];
        assert_done("{order}, {item}: {reference}", true, &done);
        let in_doubt = [
            Value::Null,
            json!({}),
            json!({ "success": true }),
            json!({ "success": true, "reference": null }),
            json!({ "reference": " " }),
            json!({ "reference": [] }),
            json!({ "reference": false }),
            json!({ "reference": { "id": 7 } }),
            json!({ "reference": "R7", "status": "failed" }),
            json!({ "reference": "R7", "success": false }),
            json!({ "reference": "R7", "code": 1001, "msg": "商户已冻结" }),
        ];
        assert_done("{order}, {item}: {reference}", false, &in_doubt);
        assert_done("{data.no}", true, &[json!({ "code": 1, "msg": "操作成功", "data": { "no": "R7" } })]);
        assert_done("{reference} {note}", true, &[json!({ "reference": "R7", "note": null })]);
        assert_done("{reference} {message}", false, &[json!({ "reference": null, "message": "Ask the shop" })]);
        assert_done("{code}", true, &[json!({ "code": "RMA-7", "message": "Show it at the counter" }), json!({ "code": 512 })]);
        assert_done("{msg}", false, &[json!({ "code": 1001, "msg": "商户已冻结" })]);
        assert_done("{text}", true, &[json!({ "text": "R7" }), json!({ "text": "退款成功，不超过3天到账" })]);
        assert_done("{text}", false, &[json!({ "text": "已超过退款期限。" }), json!({ "text": "Order not found" })]);
    }

    #[test]
    fn a_reply_without_fields_needs_a_sign_of_success() {
        let done = [
            Value::Null,
            json!({}),
            json!({ "order": "a1001" }),
            json!({ "reference": "R1" }),
            json!({ "ok": true }),
            json!({ "refunded": true }),
            json!({ "result": true }),
            json!({ "code": 0, "data": null }),
            json!({ "code": "0000", "msg": "" }),
            json!({ "code": 200, "msg": "操作成功" }),
            json!({ "errcode": 0, "errmsg": "ok" }),
            json!({ "return_code": "SUCCESS", "result_code": "SUCCESS" }),
            json!({ "id": "re_1", "status": "succeeded", "reason": "requested_by_customer" }),
            json!({ "text": "Order A1001 was refunded. This cannot be undone." }),
            json!({ "text": "订单 A1001 已退款" }),
        ];
        assert_done("Refunded {order}.", true, &done);
        let in_doubt = [
            json!({ "code": 50012, "success": false, "msg": "商户余额不足" }),
            json!({ "code": 0, "msg": "订单已发货，无法退款" }),
            json!({ "code": 200, "data": false }),
            json!({ "code": 0, "data": { "success": "false" } }),
            json!({ "code": 1 }),
            json!({ "status": 0 }),
            json!({ "ret": -1 }),
            json!({ "errcode": 40001, "errmsg": "bad credential" }),
            json!({ "return_code": "SUCCESS", "result_code": "FAIL" }),
            json!({ "trade_refund_response": { "code": "40004", "trade_no": "7" }, "sign": "x" }),
            json!({ "ok": false }),
            json!({ "error": { "type": "card" } }),
            json!({ "data": null, "errors": [{ "message": "x" }] }),
            json!({ "id": "re_1", "status": "canceled" }),
            json!({ "id": 7, "refunded": false }),
            json!({ "order": "A1001", "reason": "outside the period" }),
            json!({ "request_id": "7", "提示": "请联系商家" }),
            json!({ "expired": true }),
            json!({ "refused": "" }),
            json!({ "result": null }),
            json!({ "text": "Nothing was refunded" }),
            json!({ "text": "请联系商家" }),
        ];
        assert_done("Refunded {order}.", false, &in_doubt);
    }
}
