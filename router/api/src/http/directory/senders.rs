//! Who somebody without a record is, as their own conversation says. Nothing is stored for it, so an erasure leaves nothing behind.

use super::{CustomerRecord, CustomerView, view};
use crate::http::errors::to_problem;
use crate::http::{Api, summaries};
use serde::Serialize;
use tidegate_history::{Contact, PartQuery, Search, first_address};
use tidegate_http::Problem;
use tidegate_identity::Identity;
use tidegate_model::annotation::Annotation;
use tidegate_model::call::party;
use tidegate_model::output::Item;
use tidegate_model::port::{PortError, TranscriptItem};
use tidegate_model::{ConversationId, CustomerId, TenantId};
use tidegate_node::node::own_id_in;
use tidegate_people::Customer;

/// A conversation names its customer near its start.
const FIRST_ITEMS: usize = 32;
/// The contacts that one page of the list looks at.
const SCANNED_MAX: usize = 200;

/// What a conversation says of its customer.
#[derive(Default, Serialize)]
pub(in crate::http) struct Sender {
    /// As they or their provider gave it.
    name: Option<String>,
    phone: Option<String>,
    email: Option<String>,
    /// The tenant's own id.
    external_id: Option<String>,
    /// The `channel`, `account` and `id` at a provider or an inbox that has verified them.
    verified: Option<serde_json::Value>,
    /// By what their provider reaches them.
    address: Option<String>,
    #[serde(skip)]
    is_erased: bool,
}

impl Sender {
    /// Takes a text as their number, address or own id, if their customer id was derived from it.
    fn recognise(&mut self, tenant: TenantId, customer: CustomerId, text: &str) {
        let readings = [Identity::parse(text), Identity::parse(&format!("+{text}")), Some(Identity::own(text))];
        match readings.into_iter().flatten().find(|own| own.customer_id(tenant) == customer) {
            Some(Identity::Phone(number)) => self.phone = Some(number),
            Some(Identity::Email(address)) => self.email = Some(address),
            Some(own) => self.external_id = Some(own.text()),
            None => {}
        }
    }

    /// Reads the start of a conversation with this customer id.
    pub(in crate::http) async fn of(
        api: &Api,
        tenant: TenantId,
        conversation: ConversationId,
        customer: CustomerId,
    ) -> Result<Self, Problem> {
        let items = match api.node(tenant).any_transcript(tenant, conversation, 0, FIRST_ITEMS).await {
            Err(PortError::Unknown) => Vec::new(),
            items => items.map_err(|error| Problem::of_port(&error))?,
        };
        Ok(Self::in_items(api, tenant, conversation, customer, &items).await)
    }

    /// The same, from its first items.
    pub(in crate::http) async fn in_items(
        api: &Api,
        tenant: TenantId,
        conversation: ConversationId,
        customer: CustomerId,
        items: &[TranscriptItem],
    ) -> Self {
        let mut sender = Self::default();
        let mut texts = Vec::new();
        for item in items.iter().filter(|item| !item.is_erased()) {
            let body = std::str::from_utf8(&item.body).unwrap_or_default();
            match item.item {
                Item::Annotated { kind: Annotation::Verified } => sender.verified = serde_json::from_str(body).ok(),
                Item::Annotated { kind: Annotation::SignIn } => {
                    sender.external_id = body.split_once('\t').map(|(_, id)| id.to_owned())
                }
                // It is bare, or stands beside what a reply needs.
                Item::Address => {
                    let parts = serde_json::from_str::<serde_json::Map<_, _>>(body);
                    sender.address = parts.map_or(Some(body.to_owned()), |parts| Some(parts.get("customer")?.as_str()?.to_owned()));
                }
                Item::Call { event, .. } if matches!(event.slug(), "started" | "dialled") => texts.push(party(body).0.to_owned()),
                _ => texts.extend(own_id_in(item)),
            }
        }
        texts.extend(sender.verified.as_ref().and_then(|verified| verified["id"].as_str().map(str::to_owned)));
        texts.extend(sender.address.clone());
        if items.iter().any(|item| matches!(item.item, Item::Mail { .. })) {
            let items = items.to_vec();
            texts.extend(api.read_history(tenant, move |history| Ok(first_address(history, tenant, &items))).await.ok().flatten());
        }
        texts.iter().for_each(|text| sender.recognise(tenant, customer, text));
        let name = summaries::read(api, tenant, vec![conversation]).await.remove(&conversation).and_then(|it| it.customer_name);
        sender.name = name.filter(|name| !texts.contains(name));
        sender.is_erased = items.iter().any(TranscriptItem::is_erased);
        sender
    }

    fn complete(self, record: &mut CustomerRecord) {
        let verified = self.verified.as_ref().and_then(|verified| verified["id"].as_str()).or(self.address.as_deref());
        let is_known = self.phone.is_some() || self.email.is_some() || self.external_id.is_some();
        record.name = self.name.or(verified.filter(|_| !is_known).map(str::to_owned)).unwrap_or_default();
        for (list, own) in
            [(&mut record.phones, self.phone), (&mut record.emails, self.email), (&mut record.external_ids, self.external_id)]
        {
            list.extend(own.filter(|own| !list.contains(own)));
        }
    }
}

/// An unsaved customer with the name and the identity that their newest conversation gives, so that their first record has both.
pub(super) async fn introduced(api: &Api, tenant: TenantId, customer: Customer) -> Result<Customer, Problem> {
    if !customer.is_saved()
        && let Some((conversation, id)) = api.directory(tenant)?.newest_conversation(&customer).await.map_err(to_problem)?
        && let Ok(Sender { name, phone, email, external_id, .. }) = Sender::of(api, tenant, conversation, id).await
    {
        let mut known =
            [phone.map(Identity::Phone), email.map(Identity::Email), external_id.map(Identity::External)].into_iter().flatten();
        return Ok(customer.introduced(name.unwrap_or_default(), known.find(|identity| identity.customer_id(tenant) == id)));
    }
    Ok(customer)
}

/// A customer's view. That of an unsaved one has what their newest conversation says.
pub(super) async fn described(api: &Api, tenant: TenantId, customer: &Customer) -> Result<CustomerView, Problem> {
    let directory = api.directory(tenant)?;
    let mut shown = view(&directory, customer);
    if !customer.is_saved()
        && let Some((conversation, id)) = directory.newest_conversation(customer).await.map_err(to_problem)?
        && let Ok(sender) = Sender::of(api, tenant, conversation, id).await
    {
        sender.complete(&mut shown.record);
    }
    Ok(shown)
}

/// The contacts below `before` that are their customer's newest, and where the next ones begin.
async fn newest_contacts(api: &Api, tenant: TenantId, before: u64) -> Result<(Vec<Contact>, Option<u64>), Problem> {
    api.read_history(tenant, move |history| {
        history.catch_up();
        let mut page = Search::default();
        page.ids = Some(0..before);
        page.max = SCANNED_MAX;
        let (found, next) = history.search(tenant, &page)?;
        let mut newest = Vec::new();
        for contact in found.into_iter().map(|found| found.contact) {
            let mut later = Search::default();
            later.ids = Some(contact.id.0 + 1..u64::MAX);
            later.max = 1;
            later.customer = Some(contact.customer).filter(|customer| !customer.is_none());
            later.conversation = contact.customer.is_none().then_some(contact.conversation);
            // A ticket without a customer id is a part of another conversation.
            if (later.customer.is_some() || contact.ticket.is_none()) && history.search(tenant, &later)?.0.is_empty() {
                newest.push(contact);
            }
        }
        Ok((newest, next.map(|next| next.0)))
    })
    .await
}

/// Up to `max` customers who have written and are not saved, by their newest contact below `before`, and where the next ones begin.
pub(super) async fn unsaved(
    api: &Api,
    tenant: TenantId,
    before: u64,
    max: usize,
    text: Option<&PartQuery>,
) -> Result<(Vec<CustomerView>, Option<u64>), Problem> {
    let directory = api.directory(tenant)?;
    let (contacts, next) = newest_contacts(api, tenant, before).await?;
    let mut found = Vec::new();
    for contact in contacts {
        if found.len() >= max {
            return Ok((found, Some(contact.id.0 + 1)));
        }
        let customer = directory.find(&Identity::Conversation(contact.conversation.0)).await.map_err(to_problem)?;
        let Some(customer) = customer.filter(|customer| !customer.is_saved()) else { continue };
        let conversation = contact.ticket.map_or(contact.conversation, |(_, _, from)| from);
        let sender = Sender::of(api, tenant, conversation, contact.customer).await?;
        if sender.is_erased && directory.newest_conversation(&customer).await.map_err(to_problem)?.is_none() {
            continue;
        }
        let mut shown = view(&directory, &customer);
        sender.complete(&mut shown.record);
        let CustomerRecord { name, phones, emails, external_ids, .. } = &shown.record;
        if text.is_none_or(|text| text.matches([name].into_iter().chain(phones).chain(emails).chain(external_ids).cloned())) {
            found.push(shown);
        }
    }
    Ok((found, next))
}
