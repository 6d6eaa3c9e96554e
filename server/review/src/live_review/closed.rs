//! Automatic replies on provider channels when the queue is closed, full or slow.
//!
//! The chat page reads both from the transcript. A provider's customer sees only messages, so the notice is logged as an automatic
//! answer and goes through the outbox. A customer gets the same notice once an hour at most, so two auto-responders cannot loop.

use super::replies::Services;
use jiff::tz::Offset;
use tidegate_ai::explain::{Has, LOOK_BACK};
use tidegate_answers::signals::{Language, Signals};
use tidegate_model::hours::{CLOSED, Closure, QUEUE_FULL};
use tidegate_model::input::InboundAct;
use tidegate_model::name::symbol;
use tidegate_model::output::{About, Item, Wake};
use tidegate_model::record::Exit;
use tidegate_model::{Millis, QueueName};
use tidegate_router::behaviour::{Step, StepError};

const REPEAT_AFTER: Millis = Millis(3_600_000);

/// Why no agent will answer now.
#[derive(Clone, Copy)]
pub(super) enum Notice {
    Full,
    /// A peak plan's offers, and the answer to a customer who accepts one.
    OffersCallback,
    OffersMessage,
    PlaceKept,
    /// The opening is unknown if the contact was refused by another queue than its account's.
    Closed(Option<Closure>),
}

/// A contact enters a queue, which may be closed.
pub(super) async fn on_queued(services: &Services, step: &mut Step, queue: QueueName) -> Result<(), StepError> {
    let policy = services.policy(step.tenant()).await?;
    let real = step.at().shifted(services.node.cell().clock_offset_ms());
    match policy.waits_while_closed.as_ref().and_then(|policy| Closure::of(policy.view(), queue, real)) {
        Some(closure) if closure.takes_messages => send(services, step, Notice::Closed(Some(closure))).await,
        _ => Ok(()),
    }
}

/// A contact ends, perhaps because its queue is closed or full.
pub(super) async fn on_ended(services: &Services, step: &mut Step, exit: Exit) -> Result<(), StepError> {
    match exit {
        Exit::Refused(QUEUE_FULL) => send(services, step, Notice::Full).await,
        Exit::Refused(CLOSED) => {
            let real = step.at().shifted(services.node.cell().clock_offset_ms());
            let conversation = step.conversation();
            let closure = services.node.query(step.tenant(), move |machine| {
                let own = machine.conversation(conversation)?.account;
                let account = machine.accounts().into_iter().find(|view| view.account == own)?;
                Closure::of(machine.policy()?.view(), account.queue, real).filter(|closure| !closure.takes_messages)
            });
            send(services, step, Notice::Closed(closure.await?)).await
        }
        _ => Ok(()),
    }
}

/// Answers the customer's last message, unless an agent has it or the same notice was sent lately.
pub(super) async fn send(services: &Services, step: &mut Step, notice: Notice) -> Result<(), StepError> {
    let tenant = step.tenant();
    let at = step.at();
    let Some(view) = services.view(step).await? else { return Ok(()) };
    let is_served = view.contact.is_some() && services.has(tenant, &view).is_none_or(|has| has == Has::Machine);
    if is_served || !services.is_provider(tenant, view.account) {
        return Ok(());
    }
    let items = services.transcript(tenant, view.conversation, view.n.saturating_sub(LOOK_BACK), LOOK_BACK).await?;
    let Some(last) = items.iter().rfind(|item| matches!(item.item, Item::FromCustomer | Item::FileFromCustomer)) else {
        return Ok(());
    };
    if items.iter().any(|item| item.n > last.n && is_unprompted(item.item)) {
        return Ok(());
    }
    let [english, chinese] = notice.texts();
    let recent = items.iter().filter(|item| matches!(item.item, Item::Explained { .. }) && at.since(item.at) < REPEAT_AFTER);
    if recent.map(|item| String::from_utf8_lossy(&item.body)).any(|sent| sent.contains(&english) || sent.contains(&chinese)) {
        return Ok(());
    }
    let id = u128::from(at.0 / REPEAT_AFTER.0) << 64 ^ u128::from(symbol(&english));
    // A placeholder for a picture or a voice message is in both languages.
    let written = std::str::from_utf8(&last.body).ok().filter(|text| last.item == Item::FromCustomer && !text.starts_with('['));
    let text = match written.map(|text| Signals::of(text).language) {
        Some(Language::Chinese) => chinese,
        Some(Language::English) => english,
        _ => format!("{chinese}\n\n{english}"),
    };
    super::submit(step, id, InboundAct::Explain { of: last.n, about: About::Wait, body: text.as_bytes() })
}

/// Whether this item queues a contact although its customer has sent nothing new to acknowledge.
const fn is_unprompted(item: Item) -> bool {
    match item {
        Item::Woken { why, .. } => !matches!(why, Wake::Reply | Wake::SignedOut),
        other => matches!(other, Item::FromThirdParty),
    }
}

impl Notice {
    /// In English and in Chinese.
    fn texts(self) -> [String; 2] {
        let texts = match self {
            Self::Closed(closure) => return Self::closed(closure),
            Self::Full => ["Our queue is full. Please write again later.", "当前排队人数已满，请稍后再联系我们。"],
            Self::OffersCallback => [
                "The wait is long at the moment. Reply 1 to keep your place without waiting, and we will get back to you here.",
                "当前等待时间较长。回复 1 可保留排队位置，无需在线等待，我们会在这里回复您。",
            ],
            Self::OffersMessage => [
                "The wait is long at the moment. Leave a message, and we will get back to you here.",
                "当前等待时间较长。您可以直接留言，我们会在这里回复您。",
            ],
            Self::PlaceKept => ["You keep your place, and we will reply here.", "您的位置会保留，我们会在这里回复。"],
        };
        texts.map(String::from)
    }

    fn closed(closure: Option<Closure>) -> [String; 2] {
        let [english, chinese] = match closure.and_then(opening) {
            Some([english, chinese]) => {
                [format!("We are closed until {english}."), format!("现在是非服务时间，{chinese}恢复服务。")]
            }
            None => ["We are closed at the moment.".into(), "现在是非服务时间。".into()],
        };
        if closure.is_some_and(|closure| closure.takes_messages) {
            [english + " We have your message and will reply when we open.", chinese + "您的留言已收到，我们会在服务时间回复。"]
        } else {
            [english + " Please write again when we are open.", chinese + "请在服务时间再联系我们。"]
        }
    }
}

/// The next opening in the queue's time zone, in English and in Chinese.
fn opening(closure: Closure) -> Option<[String; 2]> {
    let at = jiff::Timestamp::from_millisecond(i64::try_from(closure.opens_at?.0).ok()?).ok()?;
    let local = Offset::from_seconds(closure.utc_offset_s).ok()?.to_datetime(at);
    let minutes = closure.utc_offset_s.unsigned_abs() / 60;
    let zone = format!("UTC{}{:02}:{:02}", if closure.utc_offset_s < 0 { '-' } else { '+' }, minutes / 60, minutes % 60);
    let weekday = "一二三四五六日".chars().nth(usize::try_from(local.weekday().to_monday_zero_offset()).ok()?)?;
    Some([
        format!("{} ({zone})", local.strftime("%A %-d %B, %H:%M")),
        format!("{}月{}日（周{weekday}）{}（{zone}）", local.month(), local.day(), local.strftime("%H:%M")),
    ])
}

#[cfg(test)]
mod tests {
    use super::*;
    use tidegate_model::Timestamp;

    /// Saturday 12 December 2026, 12:00 UTC.
    const SATURDAY: Timestamp = Timestamp(1_797_076_800_000);

    fn closure(sales: &str, at: Timestamp) -> Option<Closure> {
        let text = format!(
            r#"name = "p"
            default_queue = "sales"
            default_class = "regular"
            class = [{{ name = "regular" }}]
            hours = [
              {{ name = "china", zone = "Asia/Shanghai", open = {{ mon-fri = "09:00-18:00" }} }},
              {{ name = "canada", zone = "America/St_Johns", open = {{ sun = "10:00-12:00" }} }},
            ]
            queue = [{{ name = "sales", hours = "china", {sales} }}, {{ name = "weekend", hours = "canada" }}]"#
        );
        Closure::of(tidegate_core::policy::WholePolicy::parse("policy.toml", &text).expect("a policy").view(), QueueName::NONE, at)
    }

    #[test]
    fn the_notice_names_the_first_opening_of_the_queue_or_its_overflow() {
        let texts = |sales| Notice::Closed(closure(sales, SATURDAY)).texts();
        assert_eq!(
            texts("closed = 'refuse'"),
            [
                "We are closed until Monday 14 December, 09:00 (UTC+08:00). Please write again when we are open.",
                "现在是非服务时间，12月14日（周一）09:00（UTC+08:00）恢复服务。请在服务时间再联系我们。"
            ]
        );
        assert!(texts("closed = 'wait'")[0].ends_with("09:00 (UTC+08:00). We have your message and will reply when we open."));
        let overflow = "closed = 'overflow', overflow = 'weekend'";
        assert!(texts(overflow)[0].contains("Sunday 13 December, 10:00 (UTC-03:30)"), "{:?}", texts(overflow));
        assert_eq!(closure(overflow, SATURDAY + Millis(26 * 3_600_000)), None, "the overflow is open");
    }
}
