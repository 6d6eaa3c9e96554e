//! Compares what users can read with the ledger: who has which text, which lists hold the unanswered, and what removal leaves.

use super::agents::SNOOZE_MAX_MS;
use super::customers::page;
use super::failure::{Check, Checked};
use super::ledger::{Channel, name_of};
use super::peers::Delivery;
use super::removal::Deleted;
use super::site::{SEATS, list, text, words};
use super::tenant::{Tenant, id_of};
use super::{search, secrets};
use serde_json::Value;
use std::collections::{BTreeMap, BTreeSet};

/// The recent transcripts and the pages of the customers who `count`.
fn stored(tenant: &Tenant, count: impl Fn(u32) -> bool) -> Checked<Vec<Delivery>> {
    let ledger = &tenant.ledger;
    let recent = ledger.texts.iter().filter(|text| count(text.customer) && tenant.now_ms() < text.kept_until_ms);
    let threads: BTreeSet<_> = recent.map(|text| (&text.conversation, text.customer)).collect();
    let mut found = Vec::new();
    for (conversation, who) in threads.into_iter().filter(|(conversation, _)| !conversation.is_empty()) {
        found.push(Delivery { tenant: tenant.setup.label, to: conversation.clone(), text: tenant.transcript(conversation)? });
        if Channel::of(who).is_web() && !ledger.is_gone(who) {
            found.push(Delivery {
                tenant: tenant.setup.label,
                to: name_of(who),
                text: page(&tenant.site, &ledger.customers[&who].key)?,
            });
        }
    }
    Ok(found)
}

fn holds_nothing_erased(tenant: &Tenant, stored: &[Delivery]) -> Checked {
    let erased: BTreeSet<_> = tenant.ledger.texts.iter().filter(|text| text.erased_ms.is_some()).map(|text| &*text.word).collect();
    stored.iter().try_for_each(|place| {
        let left = words(&place.text).find(|word| erased.contains(word));
        Check::Removal.require(left.is_none(), || format!("{} still shows the erased {left:?}", place.to))
    })
}

/// Each text is with all the parties that its sender chose, with nobody else, and in no other tenant.
pub(crate) fn texts_reach_their_parties(tenants: &[Tenant], deleted: &[Deleted]) -> Checked {
    let mut everything = tenants[0].site.peers.deliveries();
    for tenant in tenants {
        let own = stored(tenant, |_| true)?;
        holds_nothing_erased(tenant, &own)?;
        let left = own.iter().flat_map(|place| words(&place.text)).find(|word| deleted.iter().any(|one| one.words.contains(*word)));
        Check::Removal.require(left.is_none(), || format!("tenant {} has {left:?} of a deleted tenant", tenant.id))?;
        everything.extend(own);
    }
    let mut holders = BTreeMap::<&str, BTreeSet<(u32, &str)>>::new();
    for place in &everything {
        secrets::are_not_in(&place.to, &place.text)?;
        words(&place.text).for_each(|word| _ = holders.entry(word).or_default().insert((place.tenant, place.to.as_str())));
    }
    for (tenant, text) in tenants.iter().flat_map(|tenant| tenant.ledger.texts.iter().map(move |text| (tenant, text))) {
        let holders = holders.remove(&*text.word).unwrap_or_default();
        let is_chosen =
            |(id, to): &(u32, &str)| *id == tenant.setup.label && (text.must_reach.contains(*to) || text.may_reach.contains(*to));
        let may_be_gone = !text.is_kept(tenant.now_ms());
        let has_arrived = may_be_gone || text.must_reach.iter().all(|to| holders.contains(&(tenant.setup.label, to.as_str())));
        Check::Delivery.require(has_arrived && holders.iter().all(is_chosen), || {
            format!("{} of tenant {} is for {:?}, and is with {holders:?}", text.word, tenant.id, text.must_reach)
        })?;
    }
    Ok(())
}

/// Each contact that is owed an answer is on some agent's screen, or is sure to get there.
pub(crate) fn unanswered_are_listed(tenant: &Tenant) -> Checked {
    let (mut shown, mut is_staffed, rows) = (BTreeSet::new(), false, tenant.open_contacts()?);
    for seat in 1..=SEATS {
        let (desk, mine, unassigned) = (tenant.desk(seat)?, tenant.listed(seat, "mine")?, tenant.listed(seat, "unassigned")?);
        is_staffed |= desk["presence"] != "signed_out";
        let all = [list(&desk["offers"]), list(&desk["claims"]), &mine[..], &unassigned[..]];
        shown.extend(all.into_iter().flatten().filter(|row| row["wrap_up_until_ms"].is_null()).map(|row| id_of(&row["contact"])));
    }
    tenant.ledger.open().filter(|contact| contact.is_owed).try_for_each(|contact| {
        let assignment = rows.get(&contact.id).map_or(&Value::Null, |row| &row["assignment"]);
        let is_seen = match &*contact.status {
            "pending" => false,
            "scheduled" => contact.starts_ms.is_some(),
            "snoozed" => assignment["until_ms"].as_u64().is_some_and(|at| at <= tenant.now_ms() + SNOOZE_MAX_MS),
            // Only the supervisor lists a live queue, and an agent's list needs them signed in.
            "waiting" if !is_staffed || !tenant.ledger.policy.is_async(&contact.queue) => true,
            _ => shown.contains(&contact.id),
        };
        Check::Visibility.require(is_seen && assignment["answer_owed"] == true, || format!("nobody sees {contact:?}: {assignment}"))
    })
}

/// A removed agent's token opens nothing, and the seat's next agent inherits nothing.
pub(crate) fn agents_see_only_their_own(tenant: &Tenant) -> Checked {
    for (seat, token) in tenant.removed.iter().rev().take(SEATS as usize) {
        for path in [tenant.path(&format!("seats/{seat}")), "/v1/desk/conversations".into(), "/v1/desk/contacts".into()] {
            let (status, answer) = tenant.site.request(token, "GET", &path, Value::Null)?;
            Check::Removal.require([401, 403].contains(&status), || format!("a removed agent reads {path}: {answer}"))?;
        }
    }
    for (seat, agent) in &tenant.agents {
        let (mine, past) = (tenant.listed(*seat, "mine")?, tenant.site.get_current(&agent.token, "/v1/desk/contacts")?);
        let foreign =
            mine.iter().chain(list(&past["contacts"])).find(|row| !agent.conversations.contains(&text(&row["conversation"])));
        Check::Removal.require(foreign.is_none(), || format!("agent {seat} sees what was never theirs: {foreign:?}"))?;
    }
    Ok(())
}

/// An agent's mentions are the notes that named them, and not their seat's earlier agent. An erased note is in nobody's.
pub(crate) fn mentions_reach_only_the_named(tenant: &Tenant) -> Checked {
    tenant.agents.iter().try_for_each(|(seat, agent)| {
        let page = tenant.site.get_current(&agent.token, "/v1/desk/mentions")?;
        let place = Delivery { tenant: tenant.setup.label, to: format!("agent {seat}'s list of mentions"), text: page.to_string() };
        holds_nothing_erased(tenant, &[place])?;
        let notes = list(&page["mentions"]).iter().map(|row| words(&text(&row["text"])).collect::<String>());
        let shown = BTreeSet::from_iter(notes);
        let is_gone = |word: &String| tenant.ledger.text(word).is_some_and(|note| !note.is_kept(tenant.now_ms()));
        let is_right = shown.is_subset(&agent.mentions) && agent.mentions.difference(&shown).all(is_gone);
        Check::Delivery.require(is_right, || format!("agent {seat} was mentioned in {:?}, and has {page}", agent.mentions))
    })
}

/// No transcript, page, mention, search or directory entry has anything of these customers.
pub(crate) fn erased_are_nowhere(tenant: &Tenant, customers: &[u32]) -> Checked {
    holds_nothing_erased(tenant, &stored(tenant, |who| customers.contains(&who))?)?;
    mentions_reach_only_the_named(tenant)?;
    let recent = tenant.ledger.texts.iter().rev().filter(|text| customers.contains(&text.customer)).take(8);
    let addresses = customers.iter().filter(|who| Channel::of(**who) == Channel::Mail).map(|who| name_of(*who));
    for query in recent.map(|text| text.word.clone()).chain(addresses) {
        Check::Removal.require(!search::finds(tenant, &query)?, || format!("a search finds the erased {query}"))?;
    }
    let directory = tenant.admin("GET", "customers?limit=200", Value::Null)?.to_string();
    let left = customers.iter().find(|who| directory.contains(&format!("\"{}\"", name_of(**who))));
    Check::Removal.require(left.is_none(), || format!("the directory has the erased customer {left:?}: {directory}"))
}

/// The server may say that it does not know a customer only if all their texts are old.
pub(crate) fn is_forgotten(tenant: &Tenant, who: u32) -> Checked {
    let mut kept =
        tenant.ledger.texts.iter().filter(|text| text.customer == who && text.erased_ms.is_none() && !text.must_reach.is_empty());
    Check::Removal.require(kept.all(|text| !text.is_kept(tenant.now_ms())), || format!("customer {who} cannot be erased"))
}
