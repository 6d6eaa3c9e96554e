//! An hour of a shop's AI agent, tools and form, judged only by what its customers and its back end did and saw.
//!
//! Each [`customer`] has their own random numbers, so a seed gives the same conversations in whichever order they are served.

mod back_end;
mod customer;

use super::customers::page;
use super::failure::{Check, Checked};
use super::faults::Fault;
use super::site::{ADMIN, HOUR_MS, Site, list, text};
use super::wait::wait_for;
use back_end::{BackEnd, Call, Response};
use customer::{Customer, Experience, FORM_QUESTIONS, FOUND, REFUNDED};
use serde_json::json;
use std::collections::BTreeSet;

const CUSTOMERS: u64 = 48;

/// Returns the names of the customers' experiences and of the back end's responses to writes.
pub(crate) fn hour(seed: u64, fault: Option<Fault>) -> Checked<BTreeSet<String>> {
    let back_end = BackEnd::default();
    let site = Site::open(fault, |peers| back_end.serve(peers))?;
    let mut customers = (0..CUSTOMERS).map(|number| Customer::arrive(&site, seed, number)).collect::<Checked<Vec<_>>>()?;
    while customers.iter().any(|customer| customer.is_present) {
        wait_for("the AI agent's reply", || {
            let mut has_replied = false;
            for customer in customers.iter_mut().filter(|customer| customer.is_present) {
                if customer.read(&site)? {
                    has_replied = true;
                    agrees_with_the_back_end(customer, &back_end.calls())?;
                    if customer.is_present {
                        customer.act(&site)?;
                    }
                }
            }
            Ok(has_replied.then_some(()))
        })?;
    }
    site.set_time(site.now_ms() + HOUR_MS + 1);
    site.settle(1)?;
    for customer in &customers {
        await_end_of_question(&site, customer)?;
        agrees_with_the_back_end(customer, &back_end.calls())?;
        form_has_the_answers(&site, customer)?;
    }
    reports_equal_the_experiences(&site, &customers)?;
    erase_half(&site, &customers)?;
    let writes = back_end.calls().into_iter().filter(|call| call.purpose == "write").map(|call| format!("{:?}", call.response));
    Ok(writes.chain(customers.iter().map(|customer| format!("{:?}", customer.experience))).collect())
}

/// The back end has one write for each confirmation so far, and the customer was told of exactly what it did.
fn agrees_with_the_back_end(customer: &Customer, calls: &[Call]) -> Checked {
    let Customer { name, codes, confirmed, shown, .. } = customer;
    let calls = Vec::from_iter(calls.iter().filter(|call| call.customer == *name || codes.contains(&call.order)));
    let writes = calls.iter().filter(|call| call.purpose == "write").map(|call| &call.order);
    Check::Tools.require(writes.eq(confirmed) && calls.iter().all(|call| call.customer == *name), || {
        format!("{name} confirmed {confirmed:?}, and the back end has {calls:?}")
    })?;
    [("read", FOUND), ("write", REFUNDED)].into_iter().try_for_each(|(purpose, result)| {
        let done = Vec::from_iter(calls.iter().filter(|call| call.purpose == purpose && call.response == Response::Done));
        let is_told = done.iter().all(|call| shown.contains(&format!("{}{result}", call.order)));
        Check::Tools.require(is_told && shown.matches(result).count() == done.len(), || {
            format!("{name} read {shown:?}, and the back end has {calls:?}")
        })
    })
}

/// Whoever left a confirmation open is told how it ended. No write can follow that.
fn await_end_of_question(site: &Site, customer: &Customer) -> Checked {
    let Some(order) = customer.order_to_confirm() else { return Ok(()) };
    wait_for("the end of a confirmation", || {
        let items = customer.transcript(site, 0)?;
        let mut after_the_end = list(&items).iter().skip_while(|item| item["item"] != "ended");
        Ok(after_the_end.any(|item| text(&item["text"]).contains(order)).then_some(()))
    })
}

/// The summaries that staff see have each answer, also of a form that was abandoned.
fn form_has_the_answers(site: &Site, customer: &Customer) -> Checked {
    let given = &customer.form_answers;
    let stored = wait_for("a form's summary", || {
        let items = customer.transcript(site, 0)?;
        let summaries = list(&items).iter().filter(|item| item["item"] == "form").filter_map(|item| item["summary"]["en"].as_str());
        let rows = summaries.flat_map(str::lines).filter(|row| FORM_QUESTIONS.iter().any(|question| row.starts_with(question)));
        Ok(Some(Vec::from_iter(rows.map(str::to_owned))).filter(|rows| rows.len() >= given.len()))
    })?;
    Check::Forms.require(stored == *given, || format!("{} answered {given:?}, and the form has {stored:?}", customer.name))
}

fn reports_equal_the_experiences(site: &Site, customers: &[Customer]) -> Checked {
    use Experience::{Answered, SaidSolved, Unanswered};
    let report = |name: &str| site.get_current(ADMIN, &format!("/v1/tenants/1/reports/{name}?from=2035-01-01&to=2035-01-02"));
    let contacts = report("contacts")?;
    for Customer { name, conversation, experience, shown, .. } in customers {
        let rows = Vec::from_iter(list(&contacts["rows"]).iter().filter(|row| row["conversation"] == *conversation));
        let found = rows.iter().map(|row| (row["outcome"] == "served", row["automation"] == "contained"));
        Check::Reports.require(found.eq([(*experience == SaidSolved, matches!(experience, SaidSolved | Answered))]), || {
            format!("{name} is {experience:?} after {shown:?}, and the report has {}", json!(rows))
        })?;
    }
    let total = report("queues")?["total"].take();
    let columns: [(&str, &[Experience]); 4] = [
        ("ai_contained", &[SaidSolved, Answered]),
        ("ai_confirmed", &[SaidSolved]),
        ("ai_assumed", &[Answered]),
        ("ai_unanswered", &[Unanswered]),
    ];
    columns.into_iter().try_for_each(|(column, experiences)| {
        let count = customers.iter().filter(|customer| experiences.contains(&customer.experience)).count();
        Check::Reports.require(total[column] == count, || format!("`{column}` is {}, for {count} customers", total[column]))
    })
}

/// No transcript, page, search or tool call has an erased customer's orders and models. The other customers' calls stay.
fn erase_half(site: &Site, customers: &[Customer]) -> Checked {
    let (erased, kept) = customers.split_at(customers.len() / 2);
    for customer in erased {
        let path = format!("/v1/tenants/1/customers/{}/erase", customer.conversation);
        site.demand(ADMIN, "POST", &path, json!({ "cancel_contacts": true }))?;
    }
    let pages = [0, 50, 100].map(|offset| site.get(ADMIN, &format!("/v1/tenants/1/tool-calls?cursor={offset}")));
    let calls = json!(pages.into_iter().collect::<Checked<Vec<_>>>()?).to_string();
    for customer in erased {
        let places = format!("{} {} {calls}", customer.transcript(site, 0)?, page(site, &customer.token)?);
        for word in customer.codes.iter().chain([&customer.name]) {
            let found = site.get_current(ADMIN, &format!("/v1/tenants/1/history?q=%22{word}%22"))?;
            let is_gone = !places.contains(word) && list(&found["contacts"]).is_empty();
            Check::Removal.require(is_gone, || format!("the erased {word} is in {found} or in {places}"))?;
        }
    }
    let lost = kept.iter().flat_map(|customer| &customer.confirmed).find(|order| !calls.contains(*order));
    Check::Tools.require(lost.is_none(), || format!("the call for {lost:?} is not in {calls}"))
}

pub(crate) fn assert_found(fault: Fault) {
    let failure = (1..=5).find_map(|seed| hour(seed, Some(fault)).err()).expect("a seed finds the fault");
    assert_eq!(failure.check, fault.check(), "{fault:?}: {}", failure.detail);
}

#[test]
fn customers_the_back_end_and_the_reports_agree() {
    let mut unseen = vec!["Unanswered", "Answered", "SaidSolved", "Transferred", "Done", "Refused", "Failed", "ServerError"];
    for seed in 1..=5 {
        let seen = hour(seed, None).unwrap_or_else(|failure| panic!("seed {seed}: {failure:?}"));
        unseen.retain(|name| !seen.contains(*name));
        if unseen.is_empty() {
            return;
        }
    }
    panic!("no seed had {unseen:?}");
}

#[test]
fn a_refund_that_was_declined_is_found() {
    assert_found(Fault::DeclineConfirms);
}
