//! The time zones that people write in a campaign's rows and rules.

use jiff::tz::TimeZone;
pub(super) use tidegate_channels::{number_prefixes as prefixes, zones_of_number as of_number};

/// What people in North America call a region, whose clocks change in summer, and the zones that may be meant.
const ABBREVIATIONS: [(&str, &[&str]); 7] = [
    ("est edt et eastern", &["America/New_York", "America/Jamaica"]),
    ("cst cdt ct central", &["America/Chicago", "America/Regina"]),
    ("mst mdt mt mountain", &["America/Denver", "America/Phoenix"]),
    ("pst pdt pt pacific", &["America/Los_Angeles"]),
    ("ast adt atlantic", &["America/Halifax", "America/Puerto_Rico"]),
    ("akst akdt alaska", &["America/Anchorage"]),
    ("hst hawaii", &["Pacific/Honolulu"]),
];

/// The name of the zone that a row means. An abbreviation needs the row's number: CST is also the time of China.
pub(super) fn of_row(written: &str, addresses: &[String]) -> Option<String> {
    let word = written.to_lowercase();
    let number = |code: &str| addresses.iter().find(|address| address.starts_with(code));
    if let Some((_, meant)) = ABBREVIATIONS.iter().find(|(words, _)| words.split(' ').any(|known| known == word))
        && (word != "hst" || number("+1").is_some())
    {
        let own = of_number(number("+1")?)?;
        return Some((*meant.iter().find(|zone| own.contains(zone)).unwrap_or(&meant[0])).to_owned());
    }
    let name = if matches!(&*word, "gmt" | "bst") && number("+44").is_some() { "Europe/London" } else { written };
    TimeZone::get(name).ok()?.iana_name().map(str::to_owned)
}

pub(super) fn named(name: &str) -> Option<TimeZone> {
    // The database has these two without summer time, which whoever writes them does not mean.
    let name = match name.to_ascii_uppercase().as_str() {
        "EST" => "America/New_York",
        "MST" => "America/Denver",
        _ => name,
    };
    TimeZone::get(name).ok().filter(|zone| !zone.is_unknown())
}

#[cfg(test)]
mod tests {
    #[test]
    fn every_country_has_a_zone_and_new_area_codes_have_their_own() {
        for plan in phonenumber::metadata::DATABASE.iter().filter(|plan| plan.id() != "001") {
            assert!(super::of_number(&format!("+{}", plan.country_code())).is_some(), "{}", plan.id());
        }
        for (prefix, zone) in [("+1738", "America/Los_Angeles"), ("+1821", "America/New_York"), ("+86", "Asia/Shanghai")] {
            assert_eq!(super::of_number(&format!("{prefix}5550100")), Some(&[zone][..]), "{prefix}");
        }
    }

    #[test]
    fn a_stored_est_has_summer_time() {
        let july = "2027-07-16T01:30Z".parse::<jiff::Timestamp>().expect("a time");
        assert_eq!(super::named("EST").expect("a zone").to_datetime(july).hour(), 21);
    }
}
