//! Compares what a search finds with the ledger. The index may be behind, so each search is repeated until it says that it is current.

use super::failure::{Check, Checked};
use super::ledger::{Channel, Text};
use super::site::{ADMIN, DAY_MS, RETENTION_DAYS, list};
use super::tenant::Tenant;
use super::wait::PATIENCE;

/// How long the background task leaves a contact of a peak in the queue. A search takes it earlier.
const PEAK_MS: u64 = 2 * DAY_MS;

/// Leaves a contact as an overloaded node stores it: in the index's queue, and not in the index.
///
/// A real peak needs hundreds of changes at once, and ends by the system's clock, so no script could say what happens during it.
pub(crate) fn put_off(tenant: &mut Tenant, contact: usize) -> Checked {
    tenant.site.get_current(ADMIN, &tenant.path("history?limit=1"))?;
    let (id, due_ms) = (tenant.id, tenant.now_ms() + PEAK_MS);
    let sql = format!(
        "BEGIN IMMEDIATE;
         DELETE FROM search WHERE rowid = ({id} << 32) + {contact};
         INSERT OR REPLACE INTO progress VALUES ({id}, 'index{contact:010}', {due_ms}, {contact});
         COMMIT"
    );
    let history = rusqlite::Connection::open(tenant.site.path("data/history/history.sqlite"));
    let queued = history.and_then(|history| history.busy_timeout(PATIENCE).and_then(|()| history.execute_batch(&sql)));
    queued.map_err(|error| Check::Server.failed(error))?;
    let conversation = tenant.ledger.contact(contact).conversation.clone();
    tenant.ledger.texts.iter_mut().filter(|text| text.conversation == conversation).for_each(|text| text.was_found = None);
    Ok(())
}

pub(crate) fn finds(tenant: &Tenant, query: &str) -> Checked<bool> {
    let page = tenant.site.get_current(ADMIN, &tenant.path(&format!("history?q=%22{query}%22")))?;
    Ok(!list(&page["contacts"]).is_empty())
}

/// A newer e-mail may quote an expired one.
fn may_be_quoted(text: &Text) -> bool {
    Channel::of(text.customer) == Channel::Mail
}

pub(crate) fn misses_expired(tenant: &Tenant, text: &Text) -> Checked {
    let is_missed = may_be_quoted(text) || !finds(tenant, &text.word)?;
    Check::Search.require(is_missed, || format!("a search finds the expired {}", text.word))
}

/// A kept text is found, and an erased or expired one is not. Each is searched for once in each of these states.
pub(crate) fn equals_the_ledger(tenant: &mut Tenant) -> Checked {
    let now_ms = tenant.now_ms();
    for place in 0..tenant.ledger.texts.len() {
        let text = &tenant.ledger.texts[place];
        let (is_kept, is_erased) = (text.is_kept(now_ms), text.erased_ms.is_some());
        let may_expire = !is_kept && !is_erased && now_ms < text.kept_until_ms + RETENTION_DAYS * DAY_MS;
        if may_expire || text.was_found == Some(is_kept) || !text.must_reach.contains(&text.conversation) {
            continue;
        }
        let word = &text.word;
        if is_kept {
            Check::Search.require(finds(tenant, word)?, || format!("no search finds {word} of customer {}", text.customer))?;
        } else if is_erased {
            Check::Removal.require(!finds(tenant, word)?, || format!("a search finds the erased {word}"))?;
        } else {
            misses_expired(tenant, text)?;
        }
        tenant.ledger.texts[place].was_found = Some(is_kept);
    }
    Ok(())
}
