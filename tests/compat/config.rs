//! Released keys of the configuration and of scenarios keep their types, values and defaults.

use super::facts::Facts;
use super::schema::{Direction, describe};

fn check(name: &str, command: &str) {
    let schema = super::json(".".as_ref(), command);
    let mut facts = Facts::default();
    describe(&mut facts, name, &schema, &schema, Direction::Input);
    facts.assert_compatible(name);
}

#[test]
fn released_config_keys_still_work() {
    check("config", "config schema");
}

#[test]
fn released_scenario_keys_still_work() {
    check("scenario", "config schema --scenario");
}
