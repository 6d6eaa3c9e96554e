//! Checks `[web]` and `[desk]`.

use super::check::Faults;
use super::file::{DeskSettings, WebSettings};
use super::layers::Path as Field;
use crate::channels::web::check_origin;

pub(super) fn check_limits(web: &WebSettings, desk: &DeskSettings, faults: &mut Faults<'_>) {
    let ranges = [
        ("web", "frames_per_second", web.frames_per_second, 1, 1_000_000),
        ("web", "frames_burst", web.frames_burst, 1, 1_000_000),
        ("web", "sessions_per_second", web.sessions_per_second, 1, 1_000_000),
        ("web", "session_life_s", web.session_life_s, 60, 604_800),
        ("web", "connections", web.connections, 1, 1_000_000),
        ("desk", "frames_per_second", desk.frames_per_second, 1, 1_000_000),
        ("desk", "frames_burst", desk.frames_burst, 1, 1_000_000),
        ("desk", "lease_s", desk.lease_s, 1, 3_600),
        ("desk", "connections", desk.connections, 1, 100_000),
    ];
    for (section, key, found, low, high) in ranges {
        if !(low..=high).contains(&found) {
            let at = Field::key(section).then(key);
            faults.add(&at, &at.to_string(), format!("must be {low} to {high}, found {found}"));
        }
    }
    for (index, origin) in desk.origins.iter().enumerate() {
        if let Err(problem) = check_origin(origin) {
            faults.add(&Field::key("desk").then("origins").at(index), "desk.origins", problem);
        }
    }
}
