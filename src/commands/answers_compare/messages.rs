//! The messages of a comparison: from a log, a running node, or a file of questions.

use crate::cli::AnswersCompare;
use crate::commands::history::{Client, Period};
use crate::commands::said::{Listener, Missed, Place, Said, listen};
use crate::failure::Failure;
use crate::say::Lang;
use anyhow::{Context, anyhow, ensure};
use serde::Serialize;
use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::path::Path;
use tidegate_ai_agents::{Case, CaseReader, decode_text};
use tidegate_model::limits::BODY_BYTES_MAX;
use tidegate_model::output::Item;
use tidegate_model::{ConversationId, SeatId, TenantId};

const PAGE_CONTACTS: usize = 100;
/// How many contacts are still searched for newer messages after enough were found, or the period's start was passed.
const OLDER_CONTACTS_MAX: usize = 20_000;

pub(super) struct Message {
    pub case: Case,
    pub origin: Origin,
    /// The right entry's id or intent; empty if nothing should answer.
    pub expected: Option<String>,
}

/// Where a message can be found.
#[derive(Serialize)]
#[serde(untagged)]
pub(super) enum Origin {
    Transcript { conversation: String, n: u32 },
    File { line: u64 },
}

/// Keeps the newest messages of a log.
struct Newest {
    period: Period,
    max: usize,
    open: BTreeMap<(TenantId, ConversationId), CaseReader>,
    tenants: BTreeSet<TenantId>,
    messages: VecDeque<Message>,
}

impl Message {
    fn past(case: Case, conversation: ConversationId, n: u32) -> Self {
        Self { case, origin: Origin::Transcript { conversation: format!("{:032x}", conversation.0), n }, expected: None }
    }
}

impl Listener for Newest {
    fn hear(&mut self, _: Place, _: Said<'_>) {}

    fn item(&mut self, place: Place, number: u32, item: &Item, text: Option<&str>) {
        let key = (place.tenant, place.conversation);
        if matches!(item, Item::Began { .. } | Item::Ended { .. }) {
            self.open.remove(&key);
            return;
        }
        let is_within = self.period.from.is_none_or(|from| from <= place.at) && self.period.to.is_none_or(|to| place.at < to);
        let Some(case) = self.open.entry(key).or_default().read(item, text).filter(|_| is_within) else { return };
        self.tenants.insert(place.tenant);
        self.messages.push_front(Message::past(case, place.conversation, number));
        self.messages.truncate(self.max);
    }
}

/// With what could not be read of a log.
pub(super) fn read(args: &AnswersCompare, tenant: Option<TenantId>, lang: Lang) -> Result<(Vec<Message>, Option<Missed>), Failure> {
    if let Some(path) = &args.questions {
        return Ok((from_file(path).map_err(|error| Failure::Input(anyhow!("{}: {error:#}", path.display())))?, None));
    }
    let (period, max) = (Period::new(args.from, args.node.to, args.zone.as_ref())?, args.messages as usize);
    if let Some(client) = Client::of(&args.node, tenant.map(|tenant| tenant.0), lang)? {
        return Ok((from_node(&client, &period, max)?, None));
    }
    let mut newest = Newest { period, max, open: BTreeMap::new(), tenants: BTreeSet::new(), messages: VecDeque::new() };
    let missed = args.log.as_ref().map(|dir| listen(dir, tenant, &mut newest)).transpose()?;
    if newest.tenants.len() > 1 {
        let ids: Vec<_> = newest.tenants.iter().map(|tenant| tenant.0.to_string()).collect();
        return Err(Failure::Input(anyhow!("--tenant: the node has the tenants {}; choose one", ids.join(", "))));
    }
    Ok((newest.messages.into(), missed))
}

fn from_node(client: &Client, period: &Period, max: usize) -> Result<Vec<Message>, Failure> {
    let (tenant, mut messages, mut after) = (client.tenant()?, BTreeMap::new(), None);
    let (within, mut older) = (period.from.map_or(0, |from| from.0)..period.to.map_or(u64::MAX, |to| to.0), 0);
    // A contact that began before the period may have messages within it.
    let began = Period { from: None, to: period.to, zone: period.zone.clone() };
    loop {
        let query = [began.query(), vec![("cursor", after), ("items", Some("true".to_owned()))]].concat();
        let page = client.page(tenant, query, PAGE_CONTACTS)?;
        for contact in &page.contacts {
            older += usize::from(messages.len() >= max || contact.began_ms < within.start);
            let mut reader = CaseReader::default();
            for row in &contact.items {
                // Only the kind of these two matters here.
                let item = match row.item.as_str() {
                    "mail" => Some(Item::Mail { seat: SeatId::NONE, automatic: false }),
                    "in_reply_to" => Some(Item::InReplyTo { n: 0 }),
                    _ => row.item(),
                };
                let case = item.and_then(|item| reader.read(&item, row.text.as_deref()));
                let Some(case) = case.filter(|_| within.contains(&row.at_ms)) else { continue };
                messages.insert((row.at_ms, contact.contact, row.n), Message::past(case, contact.conversation, row.n));
                if messages.len() > max {
                    messages.pop_first();
                }
            }
        }
        after = page.next_cursor;
        if after.is_none() || older >= OLDER_CONTACTS_MAX {
            return Ok(messages.into_values().rev().collect());
        }
    }
}

fn from_file(path: &Path) -> anyhow::Result<Vec<Message>> {
    let text = decode_text(&std::fs::read(path)?).map_err(anyhow::Error::msg)?.replace("\r\n", "\n");
    let header = text.lines().next().unwrap_or_default();
    // In a file of one column, a comma belongs to its question.
    let separator = b",;".iter().copied().find(|separator| header.as_bytes().contains(separator)).unwrap_or(b'\t');
    let mut rows = csv::ReaderBuilder::new().delimiter(separator).flexible(true).trim(csv::Trim::All).from_reader(text.as_bytes());
    let names = rows.headers()?.clone();
    let column = |known: &[&str]| known.iter().find_map(|known| names.iter().position(|name| name.eq_ignore_ascii_case(known)));
    let question = column(&["question", "text", "问题"]).context("the first line must name the column question")?;
    let label = column(&["expected", "label", "intent", "category", "预期", "意图"]);
    let mut messages = Vec::new();
    for row in rows.records() {
        let row = row?;
        let line = row.position().map_or(0, csv::Position::line);
        ensure!(row.len() <= names.len(), "line {line}: there are more cells than columns; put the question in double quotes");
        let Some(text) = row.get(question).filter(|text| !text.is_empty()) else { continue };
        ensure!(text.len() <= BODY_BYTES_MAX, "line {line}: a question may have {BODY_BYTES_MAX} bytes");
        let expected = label.map(|label| row.get(label).unwrap_or_default().to_owned());
        messages.push(Message { case: Case::alone(text.to_owned()), origin: Origin::File { line }, expected });
    }
    Ok(messages)
}
