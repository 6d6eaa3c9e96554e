//! What the rules make of a row at a given time.

use super::addresses::{History, Known};
use crate::data::Data;
use crate::do_not_call::Source;
use crate::row::{Attempt, Outcome, Row};
use crate::rules::{DAY_MS, Effective, Register, Rules};
use crate::schedule::{Next, Others, next};
use serde_json::{Value, json};

const NEW_YORK: &str = "+12125550100";
const SECOND: &str = "+12125550101";
/// Monday 4 January 2027, 10:00 in New York.
const NOW: u64 = 1_799_074_800_000;

fn rules(written: Value) -> Effective {
    let rules: Rules = serde_json::from_value(written).expect("rules");
    rules.check().expect("valid");
    rules.effective()
}

/// With attempts that have just ended.
fn row(addresses: &[&str], attempts: &[(u8, Outcome)]) -> Row {
    let attempt = |(&(address, result), number)| {
        let (conversation, agent, disposition, detail) = Default::default();
        Attempt { number, address, started_at: NOW, ended_at: NOW, result, conversation, agent, disposition, detail }
    };
    let addresses = addresses.iter().map(|address| (*address).to_owned()).collect();
    Row { addresses, attempts: attempts.iter().zip(1..).map(attempt).collect(), ..Row::default() }
}

/// The address and the wait, or the final result.
fn after(rules: &Effective, row: &Row, others: &impl Others) -> Result<(u8, u64), Outcome> {
    match next(rules, row, NOW, others) {
        Next::Attempt { address, at, .. } => Ok((address, at - NOW)),
        Next::Finish(result) => Err(result),
    }
}

#[test]
fn hours_and_holidays_are_the_callees_in_every_zone_that_a_number_may_be_in() {
    let holidays = ["12-25", "2027-02-06..2027-02-12"];
    let rules = rules(json!({ "hours": { "mon-sun": "08:00-21:00" }, "holidays": holidays, "zones": { "+1646": ["Asia/Tokyo"] } }));
    let ms = |time: &str| format!("2027-{time}Z").parse::<jiff::Timestamp>().expect("a time").as_millisecond().unsigned_abs();
    for (number, zone, from, opens) in [
        (NEW_YORK, None, "01-04T12:00", "01-04T13:00"),
        (NEW_YORK, None, "01-05T01:59:59.999", "01-05T01:59:59.999"),
        (NEW_YORK, None, "01-05T02:00", "01-05T13:00"),
        (NEW_YORK, Some("America/Denver"), "01-04T12:00", "01-04T15:00"),
        (NEW_YORK, None, "03-14T03:00", "03-14T12:00"),
        (NEW_YORK, None, "11-07T03:00", "11-07T13:00"),
        (NEW_YORK, None, "12-25T01:00", "12-25T01:00"),
        (NEW_YORK, None, "12-25T15:00", "12-26T13:00"),
        ("+18505550100", None, "01-04T13:30", "01-04T14:00"),
        ("+18505550100", None, "01-05T02:30", "01-05T14:00"),
        ("+18005550100", None, "01-04T13:30", "01-04T18:00"),
        ("+16465550100", None, "01-04T15:00", "01-04T23:00"),
        ("+8613800138000", None, "02-05T14:00", "02-13T00:00"),
    ] {
        assert_eq!(rules.calendar.next_open(&rules.zones_of(zone, number), ms(from)), Some(ms(opens)), "{number} at {from}");
    }
    assert_eq!(after(&rules, &row(&["+881612345678"], &[]), &()), Err(Outcome::UnknownZone));
}

#[test]
fn the_last_results_decide_on_the_next_number_and_its_time() {
    use Outcome::{Abandoned, Busy, Connected, Invalid, Lost, NoAnswer, Skipped, Unavailable};
    let rules = rules(json!({ "attempts_max": 4, "retry_dispositions_s": { "later": 60 } }));
    for (attempts, expected) in [
        (&[(0, Busy)][..], Ok((1, 0))),
        (&[(0, NoAnswer), (1, Busy)], Ok((1, 900_000))),
        (&[(0, Invalid), (1, Invalid)], Err(Invalid)),
        (&[(0, Abandoned)], Ok((0, DAY_MS))),
        (&[(0, Lost)], Err(Lost)),
        (&[(0, Connected)], Err(Connected)),
        (&[(0, Busy); 3], Ok((1, DAY_MS))),
        (&[(0, Busy); 4], Err(Busy)),
        (&[(0, Unavailable); 3], Ok((0, 10_000))),
        (&[(0, Skipped); 4], Ok((0, 3_600_000))),
        (&[(0, Skipped); 5], Err(Skipped)),
    ] {
        assert_eq!(after(&rules, &row(&[NEW_YORK, SECOND], attempts), &()), expected, "{attempts:?}");
    }
    let mut later = row(&[NEW_YORK, SECOND], &[(0, Connected)]);
    later.attempts[0].disposition = Some("later".into());
    assert_eq!(after(&rules, &later, &()), Ok((0, 60_000)));
}

#[test]
fn a_listing_covers_one_number_and_an_opt_out_the_whole_row() {
    for (source, expected) in [(Source::Import, Ok((1, 0))), (Source::OptOut, Err(Outcome::DoNotCall))] {
        let mut data = Data::default();
        data.list(NEW_YORK, source, NOW).expect("room");
        assert_eq!(after(&rules(json!({})), &row(&[NEW_YORK, SECOND], &[]), &data), expected);
    }
}

#[test]
fn a_register_stops_only_campaigns_that_heed_it() {
    let mut data = Data::default();
    data.do_not_call.add_scoped(NEW_YORK, crate::do_not_call::Scope::Marketing, Source::Import, NOW).expect("room");
    assert!(!data.is_listed(NEW_YORK), "a call by hand");
    for (register, expected) in [(Register::Applies, Err(Outcome::DoNotCall)), (Register::Exempt, Ok((0, 0)))] {
        let mut rules = rules(json!({}));
        rules.register = register;
        assert_eq!(after(&rules, &row(&[NEW_YORK], &[]), &data), expected);
    }
}

#[test]
fn a_call_that_another_campaign_abandoned_holds_back_calls_without_an_agent() {
    let (rules, data, mut history) = (rules(json!({})), Data::default(), History::default());
    history.learn(&row(&[NEW_YORK], &[(0, Outcome::Abandoned)]));
    for (is_agentless, wait) in [(true, 3 * DAY_MS), (false, 0)] {
        let known = Known { data: &data, history: &history, rules: &rules, is_agentless };
        assert_eq!(after(&rules, &row(&[NEW_YORK], &[]), &known), Ok((0, wait)));
    }
}

#[test]
fn presets_are_valid_and_a_fault_names_its_field() {
    assert!(["us", "uk", "cn"].iter().all(|preset| rules(json!({ "preset": preset })).consent_required));
    for (written, field) in [
        (json!({ "hours": { "mon": "21:00-08:00" } }), "/hours"),
        (json!({ "hours": { "mon-fri": "09:00-18:00", "tue": "closed" } }), "/hours"),
        (json!({ "hours": {} }), "/hours"),
        (json!({ "holidays": ["12-25", "02-30"] }), "/holidays/1"),
        (json!({ "zone": "Mars" }), "/zone"),
        (json!({ "preset": "us", "ring_s": 14 }), "/ring_s"),
        (json!({ "retry_after_s": { "opted_out": 1 } }), "/retry_after_s"),
    ] {
        let fault = serde_json::from_value::<Rules>(written).expect("rules").check().expect_err(field);
        assert_eq!(fault.field.as_deref(), Some(field));
    }
}
