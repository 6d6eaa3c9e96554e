//! A tuned policy goes back into the file that it came from: numbers change, everything else is the same bytes, and the router
//! reads what was meant.

use tidegate_core::policy::WholePolicy;
use tidegate_model::policy::{ONE_Q16, Selection};
use tidegate_plan::tune::{Knob, RewriteError, changes, rewrite};

const FILE: &str = r#"# What the shop does.
name = "shop"
default_queue = "sales"
default_class = "regular"
skills = ["sales", "support"]
class = [{ name = "regular" }, { name = "gold", head_start = "60s", slope = 2 }]

[[queue]]                       # orders
name = "sales"
weight = "0s"                   # as the others
overdue_after = "10min"

[[queue]]
name = "support"
gives_up_after = "2h"
  [[queue.step]]
  name = "own"
  requires = { support = 3 }
  lasts = "30s"                 # then anybody
  [[queue.step]]
  name = "anybody"

[desk]
warn_after = "60s"
"#;

#[test]
fn numbers_change_and_the_rest_stays() {
    let from = WholePolicy::parse("shop.toml", FILE).expect("a policy");
    let mut to = from.clone();
    to.selection = Selection::LeastLoaded;
    to.classes[1].head_start = tidegate_model::Millis(90_000);
    to.classes[1].slope_q16 = ONE_Q16 / 4;
    to.queues[0].weight_ms = -300_000;
    to.queues[0].overdue_after = Some(tidegate_model::Millis(1_500));
    to.queues[1].steps[0].lasts = Some(tidegate_model::Millis(120_000));
    let text = rewrite("shop.toml", FILE, &to, &["Tuned.".to_owned()]).expect("written");
    let expected = FILE
        .replace("# What", "# Tuned.\n# What")
        .replace("head_start = \"60s\", slope = 2", "head_start = \"90s\", slope = 0.25")
        .replace("weight = \"0s\" ", "weight = \"-5min\" ")
        .replace("\"10min\"", "\"1500ms\"")
        .replace("lasts = \"30s\" ", "lasts = \"2min\" ");
    // What was not there is added, after what was.
    let rest: String =
        text.lines().filter(|line| *line != "selection = \"least-loaded\"").map(|line| format!("{line}\n")).collect();
    assert_eq!(rest, expected);
    let fields: Vec<String> = changes(&from, &to).into_iter().map(|change| change.field).collect();
    assert_eq!(fields[0], "selection");
    assert!(fields.contains(&"queue \"support\".step \"own\".lasts".to_owned()), "{fields:?}");
}

#[test]
fn contacts_that_are_late_get_a_step_of_their_own() {
    let from = WholePolicy::parse("shop.toml", FILE).expect("a policy");
    let to = Knob::Late(0, 20_000).set(&from, 9 * 86_400_000);
    let to = Knob::Late(1, 20_000).set(&to, 30_000);
    let text = rewrite("shop.toml", FILE, &to, &[]).expect("written");
    for said in ["name = \"late\"\nweight = \"-9d\"", "lasts = \"20s\"", "  name = \"late\"\n  weight = \"-30s\""] {
        assert!(text.contains(said), "{said} in\n{text}");
    }
    assert_eq!(changes(&from, &to).last().map(|change| change.to.as_str()), Some("-30s"));
    assert_eq!(Knob::Late(0, 20_000).set(&to, 0).queues[0], from.queues[0], "and back");
}

#[test]
fn nothing_changed_is_the_same_file() {
    let policy = WholePolicy::parse("shop.toml", FILE).expect("a policy");
    assert_eq!(rewrite("shop.toml", FILE, &policy, &[]).expect("written"), FILE);
}

#[test]
fn a_policy_that_the_text_cannot_say_is_refused() {
    let mut other = WholePolicy::parse("shop.toml", FILE).expect("a policy");
    other.name = "another".to_owned();
    assert!(matches!(rewrite("shop.toml", FILE, &other, &[]), Err(RewriteError::Differs)));
    other.queues[1].steps[0].lasts = Some(tidegate_model::Millis(0));
    assert!(matches!(rewrite("shop.toml", FILE, &other, &[]), Err(RewriteError::Policy(_))));
    assert!(matches!(rewrite("shop.toml", "name = 3", &other, &[]), Err(RewriteError::Policy(_))));
}
