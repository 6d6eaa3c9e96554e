//! A support team's week on what `tidegate init` writes, judged only by what its people saw.
//!
//! [`office`] is the installation, [`actions`] is what people do, and [`witness`] says whether somebody was let down.

mod actions;
mod office;
mod witness;

use super::failure::Checked;
use super::script::{Random, WAIT_MINUTES, WEEK_MINUTES};
use super::site::{MINUTE_MS, list};
use actions::ACTIONS;
use office::Office;
use serde_json::Value;
use std::collections::BTreeSet;
use witness::Witness;

/// The commands of the desk and the widget that no action gives, and why.
const LEFT_OUT: [(&str, &str); 8] = [
    ("time_out hand_over request_agent", "they need an AI agent, and this team has none"),
    ("callback_missed callback_declined call video", "they need a telephone line or a camera"),
    ("assign join leaves_at", "only a supervisor or a schedule gives them"),
    ("invite", "a guest never keeps or ends a conversation; the ledger's `consult` gives it"),
    ("wrap_up", "this queue has no wrap-up; the ledger's `end` gives it"),
    ("begin files", "they open or continue a conversation as a message does"),
    ("seen typing email_transcript", "they change no conversation's state"),
    ("answer profile", "surveys and replies by e-mail to a visitor have tests of their own"),
];

struct Team {
    office: Office,
    witness: Witness,
}

struct Week {
    /// What went wrong, each with the action after which it was seen.
    losses: Vec<(&'static str, String)>,
    /// The commands that succeeded.
    commands: BTreeSet<String>,
}

fn week(seed: u64) -> Checked<Week> {
    let mut team = Team { office: Office::open()?, witness: Witness::default() };
    let urn: Vec<_> = ACTIONS.iter().flat_map(|action| std::iter::repeat_n(action, action.weight)).collect();
    let mut random = Random(seed);
    let mut minutes_left = WEEK_MINUTES;
    let mut losses = Vec::new();
    while minutes_left > 0 {
        team.office.pass(1_000)?;
        let choice = random.below(240);
        let name = if random.below(14) == 0 {
            let minutes = WAIT_MINUTES[choice as usize % WAIT_MINUTES.len()];
            minutes_left = minutes_left.saturating_sub(minutes);
            team.office.pass(u64::from(minutes) * MINUTE_MS).map(|()| "wait")?
        } else {
            let action = urn[random.below(urn.len() as u32) as usize];
            (action.run)(&mut team, random.below(60), choice).map(|()| action.name)?
        };
        team.witness.check_lists(&team.office)?;
        losses.extend(team.witness.take_losses().into_iter().map(|loss| (name, loss)));
    }
    team.witness.check_report(&team.office)?;
    losses.extend(team.witness.take_losses().into_iter().map(|loss| ("report", loss)));
    Ok(Week { losses, commands: team.office.commands.take() })
}

/// Returns the commands that succeeded.
pub(crate) fn assert_loses_nothing(seed: u64) -> BTreeSet<String> {
    let week = week(seed).unwrap_or_else(|failure| panic!("seed {seed}: {failure:?}"));
    assert_eq!(week.losses, [], "seed {seed}");
    week.commands
}

/// An agent's commands and a visitor's requests, from the API document.
fn all_commands() -> BTreeSet<String> {
    let document: Value = serde_json::from_str(include_str!("../../../docs/api/openapi.json")).expect("JSON");
    let schemas = document["components"]["schemas"].as_object().expect("schemas").values();
    let of_agents = schemas.flat_map(|schema| list(&schema["properties"]["act"]["enum"])).filter_map(Value::as_str);
    let posted = document["paths"].as_object().expect("paths").iter().filter(|(_, methods)| methods["post"].is_object());
    of_agents.chain(posted.filter_map(|(path, _)| path.strip_prefix("/v1/web/"))).map(str::to_owned).collect()
}

#[test]
fn nobody_is_let_down_and_every_command_has_an_action_or_a_reason() {
    let given: BTreeSet<_> = (1..=3).flat_map(assert_loses_nothing).collect();
    let explained = LEFT_OUT.iter().flat_map(|(commands, _)| commands.split(' '));
    let mut missing = all_commands();
    for command in given.iter().map(String::as_str).chain(explained) {
        assert!(missing.remove(command), "{command} is no command, or has both an action and a reason");
    }
    assert_eq!(missing, BTreeSet::new());
}

/// The team answers and ends a conversation behind the witness's back, which then looks like each kind of loss.
#[test]
fn planted_losses_are_found() -> Checked {
    let run = |team: &mut Team, name: &str| {
        (ACTIONS.iter().find(|action| action.name == name).expect("an action").run)(team, 0, 0)?;
        team.office.pass(1_000)
    };
    let mut team = Team { office: Office::open()?, witness: Witness::default() };
    run(&mut team, "write")?;
    let screen = team.office.screen(&team.office.listed(1, "all")?[0])?;
    let mut witness = std::mem::take(&mut team.witness);
    witness.check_lists(&team.office)?;
    assert_eq!(witness.take_losses(), Vec::<String>::new());

    run(&mut team, "reply")?;
    run(&mut team, "end")?;
    witness.replied(&team.office, &screen, &team.office.site.new_word(), false)?;
    witness.check_lists(&team.office)?;
    witness.check_report(&team.office)?;
    let losses = witness.take_losses().join("\n");
    for kind in ["did not reach", "is in no list", "no answer was delivered"] {
        assert!(losses.contains(kind), "{kind}: {losses}");
    }
    Ok(())
}
