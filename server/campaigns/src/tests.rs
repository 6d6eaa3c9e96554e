//! National numbers, and the limits and the retention of a tenant's data, which take too long on a node.

use super::address::{Channel, normalise};
use super::data::{BYTES_MAX, CAMPAIGNS_MAX, Data, ROWS_MAX};
use super::error::ErrorKind;
use super::removal::expire;
use super::row::{Outcome, Row, Status};
use super::settings::Settings;
use tidegate_model::{Millis, Timestamp};

const DAY: u64 = 86_400_000;

fn data_with(retention_days: &[Option<u32>]) -> Data {
    let mut data = Data::default();
    for days in retention_days {
        data.create(Settings { retention_days: *days, ..Settings::default() }, 0).expect("room");
    }
    data
}

fn append(data: &mut Data, id: u32, keys: std::ops::Range<usize>, like: &Row) -> Result<(), ErrorKind> {
    let rows = keys.map(|key| Row { key: Some(key.to_string()), ..like.clone() }).collect();
    data.campaign_mut(id).and_then(|campaign| campaign.append(rows)).map(drop).map_err(|error| error.kind)
}

#[test]
fn national_numbers_are_read_with_or_without_their_prefix() {
    for (country, forms, expected) in [
        ("GB", ["07400 123456", "7400123456", "+44 (0)7400 123456"], "+447400123456"),
        ("US", ["(212) 555-0123", "1-212-555-0123", "212.555.0123"], "+12125550123"),
        ("CN", ["010-65550123", "1065550123", "+86 010 6555 0123"], "+861065550123"),
        ("DE", ["01512/3456789", "015123456789", "4915123456789"], "+4915123456789"),
        ("FR", ["01.23.45.67.00", "123456700", "0033123456700"], "+33123456700"),
        ("IT", ["02 1234 5678", "0212345678", "+39 02 1234 5678"], "+390212345678"),
    ] {
        for written in forms {
            assert_eq!(normalise(Channel::Voice, written, Some(country)).as_deref(), Ok(expected), "{written}");
        }
    }
    for (written, country) in
        [("13800138000", None), ("138001380001", Some("CN")), ("1380013", Some("CN")), ("555-0123", Some("US"))]
    {
        assert_eq!(normalise(Channel::Voice, written, country).ok(), None, "{written}");
    }
}

#[test]
fn finished_rows_expire_by_their_campaigns_retention_or_the_tenants_and_stay_counted() {
    let mut data = data_with(&[Some(1), None, Some(100)]);
    for id in 1..=3 {
        append(&mut data, id, 0..300, &Row::default()).expect("room");
        (1..300).for_each(|row| data.campaign_mut(id).expect("known").update(row, |row| row.finish(Outcome::Busy, DAY)));
    }
    for (day, left) in [(2, [300, 300, 300]), (3, [1, 300, 300]), (32, [1, 1, 300]), (102, [1, 1, 1])] {
        expire(&mut data, Some(Millis(30 * DAY)), Timestamp(day * DAY)).expect("done");
        assert_eq!(data.campaigns().map(|campaign| campaign.rows().count()).collect::<Vec<_>>(), left, "day {day}");
    }
    append(&mut data, 1, 0..1, &Row::default()).expect("room");
    let campaign = data.campaign(1).expect("known");
    assert_eq!(campaign.rows().map(|row| row.number).collect::<Vec<_>>(), [300, 301]);
    assert_eq!((campaign.counts().results[&Outcome::Busy], campaign.pages.len(), data.held().0), (299, 1, 4));
}

#[test]
fn a_late_answer_does_not_return_to_an_erased_row() {
    let mut data = data_with(&[None]);
    append(&mut data, 1, 0..1, &Row::default()).expect("room");
    let campaign = data.campaign_mut(1).expect("known");
    campaign.update(1, |row| row.erase(5));
    campaign.update(1, |row| {
        row.answers.insert("score".to_owned(), "9".to_owned());
        row.finish(Outcome::Completed, 6);
    });
    let row = campaign.row(1).expect("known");
    assert_eq!((row.status, row.values().count(), campaign.counts().done), (Status::Erased, 0, 1));
}

#[test]
fn a_full_tenant_takes_more_after_a_deletion() {
    let large = Row { addresses: vec!["x".repeat(BYTES_MAX / 64 - 100)], ..Row::default() };
    for (fitting, like) in [(ROWS_MAX, Row::default()), (64, large)] {
        let mut data = data_with(&[None; CAMPAIGNS_MAX]);
        assert_eq!(data.create(Settings::default(), 0).err().map(|error| error.kind), Some(ErrorKind::Limit));
        assert_eq!(append(&mut data, 1, 0..fitting, &like), Ok(()));
        assert_eq!(append(&mut data, 2, 0..1, &like), Err(ErrorKind::Limit));
        data.campaigns.remove(&1);
        assert_eq!(append(&mut data, 2, 0..1, &like), Ok(()));
        assert_eq!(data.create(Settings::default(), 0).expect("room").id as usize, CAMPAIGNS_MAX + 1);
    }
}
