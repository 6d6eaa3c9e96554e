//! An AI agent's choices at a provider that can show them as buttons: which labels a message offers, and which one a [`Tap`] means.
//!
//! Both are read from the transcript, so a button works after a restart and on any node.

use crate::item::member;
use std::time::Duration;
use tidegate_model::annotation::Annotation;
use tidegate_model::output::Item;
use tidegate_model::port::{Delivery, Ingress, PortError};
use tidegate_model::{ConversationId, TenantId};
use tokio::time::timeout;

/// Items that may stand between the annotation and its message.
const LOOK_BACK: u32 = 32;
/// A message waits no longer than this for its labels, and then goes as text.
const LOOK_UP_TIME: Duration = Duration::from_secs(1);

/// One button: the number of its message in the transcript, and its place in the list, from 0.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) struct Tap {
    pub(crate) n: u32,
    pub(crate) index: usize,
}

/// A message that ends with choices.
pub(crate) struct Question<'a> {
    /// The text before the list.
    pub(crate) lead: &'a str,
    /// Each choice with its number, as the list shows it.
    pub(crate) buttons: Vec<(Tap, String)>,
}

impl Tap {
    /// The id that the provider gives back.
    pub(crate) fn id(self) -> String {
        format!("tg_{}_{}", self.n, self.index)
    }

    /// None for a button that another system has sent.
    pub(crate) fn read(id: &str) -> Option<Self> {
        let (n, index) = id.strip_prefix("tg_")?.split_once('_')?;
        Some(Self { n: n.parse().ok().filter(|n| *n > 0)?, index: index.parse().ok()? })
    }
}

impl<'a> Question<'a> {
    /// Reads a delivery's text. A numbered list is a question only if the transcript announces it as one.
    pub(crate) async fn of(ingress: &dyn Ingress, delivery: &Delivery, text: &'a str) -> Option<Self> {
        let (lead, _) = text.rsplit_once("\n1. ")?;
        let labels = timeout(LOOK_UP_TIME, labels(ingress, delivery.tenant, delivery.conversation, delivery.n)).await.ok()?.ok()?;
        let button = |(index, label)| (Tap { n: delivery.n, index }, format!("{}. {label}", index + 1));
        let buttons: Vec<_> = labels.iter().enumerate().map(button).collect();
        // The list may still have its Markdown escapes.
        let bare = |line: &str| line.replace('\\', "");
        let is_listed = text[lead.len() + 1..].split('\n').map(bare).eq(buttons.iter().map(|(_, line)| bare(line)));
        is_listed.then_some(Self { lead, buttons })
    }
}

/// The labels that were announced for message `n`; none if they are erased or have expired.
pub(super) async fn labels(
    ingress: &dyn Ingress,
    tenant: TenantId,
    conversation: ConversationId,
    n: u32,
) -> Result<Vec<String>, PortError> {
    let before = n.saturating_sub(1);
    let after = before.saturating_sub(LOOK_BACK);
    let items = ingress.transcript(tenant, conversation, after, (before - after) as usize).await?;
    let mut since_last_message =
        items.iter().rev().skip_while(|item| item.n >= n).take_while(|item| !matches!(item.item, Item::FromSeat { .. }));
    Ok(since_last_message
        .find(|item| item.item == Item::Annotated { kind: Annotation::Choices })
        .and_then(|item| member(item, "options"))
        .unwrap_or_default())
}
