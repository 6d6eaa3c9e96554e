//! A customer of the demonstration: a real web connection that follows its story, and keeps what it saw.

use super::stories::{End, Story};
use std::time::Duration;
use tidegate_channels::client::{Begin, ClientError, ItemSeen, NewVisitor, WebClient, WebEvent, open_session};
use tokio::time::timeout;

/// How long a customer waits for anything: a guard against hanging, and a broken promise.
const PATIENCE: Duration = Duration::from_secs(60);

/// What a customer saw.
#[derive(Debug, Default)]
pub struct Visit {
    /// Its conversation.
    pub conversation: String,
    /// Every item, in order.
    pub items: Vec<ItemSeen>,
    /// Why the story did not come to its end.
    pub fault: Option<String>,
}

impl Visit {
    /// How the contact left; empty while it has not.
    pub fn exit(&self) -> &str {
        self.items.iter().rfind(|item| item.kind == "ended").map_or("", |item| &item.exit)
    }

    /// Whether a human agent wrote to the customer.
    pub fn met_a_human(&self) -> bool {
        self.items.iter().any(|item| item.kind == "agent" && !item.ai)
    }
}

/// Plays a story.
pub async fn play(base: String, story: Story) -> Visit {
    let mut visit = Visit::default();
    let fault = match timeout(PATIENCE, follow(&base, story, &mut visit)).await {
        Ok(Ok(())) => None,
        Ok(Err(error)) => Some(error.to_string()),
        Err(_) => Some("timed out waiting for a reply".to_owned()),
    };
    Visit { fault, ..visit }
}

async fn follow(base: &str, story: Story, visit: &mut Visit) -> Result<(), ClientError> {
    let session = open_session(base, &NewVisitor { inbox: "shop".into(), ..NewVisitor::default() }).await?;
    let mut page = WebClient::connect(base, &session.token, 0).await?;
    page.conversation().clone_into(&mut visit.conversation);
    let class = (story.end == End::Elder).then(|| "elder".to_owned());
    page.begin(&Begin { class, ..Begin::default() }).await?;
    until(&mut page, visit, |item| item.kind == "assigned").await?;
    let (last, before) = story.says.split_last().unwrap_or((&"", &[]));
    for text in before {
        page.send_text(text).await?;
        until(&mut page, visit, |item| item.kind == "agent").await?;
    }
    page.send_text(last).await?;
    match story.end {
        End::Confirms => {}
        End::Leaves => {
            until(&mut page, visit, |item| item.kind == "agent").await?;
            page.leave().await?;
        }
        End::Person(_) | End::Elder => {
            until(&mut page, visit, |item| item.kind == "agent" && !item.ai).await?;
            page.send_text(if last.is_ascii() { "Thank you" } else { "谢谢" }).await?;
        }
    }
    until(&mut page, visit, |item| item.kind == "ended").await?;
    if let Some(solved) = story.solved() {
        let contact = until(&mut page, visit, |item| item.kind == "survey").await?;
        page.answer(contact, "solved", u8::from(solved)).await?;
    }
    page.close().await;
    Ok(())
}

/// Keeps what comes until the awaited one has; the contact that it names.
async fn until(page: &mut WebClient, visit: &mut Visit, awaited: impl Fn(&ItemSeen) -> bool) -> Result<u64, ClientError> {
    loop {
        if let WebEvent::Item(item) = page.next_event().await? {
            let (is_it, contact) = (awaited(&item), item.contact);
            visit.items.push(item);
            if is_it {
                return Ok(contact);
            }
        }
    }
}
