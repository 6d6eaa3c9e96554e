//! Random policy and scenario files for property tests, each a function of a seed.
//!
//! Every file is valid, and any scenario runs under any policy. A new setting needs one line in a template here.

/// In a template, `<a|b>` is one of the alternatives, and a line that starts with `?` is left out one time in three.
const POLICY: &str = r#"
name = "sample"
default_queue = "<sales|support>"
default_class = "regular"
skills = ["sales", "support", "english"]
?<selection = "random"|selection = "random"|selection = "round-robin"|selection = "best-skilled"|level_weight = "20s">
?order = "<wait|promise>"
?share_weight = "<1|5>s"
?idle_slope = <1|2>
?affinity = "<10|40>s"
?preferred_for = "<5|20>s"
?last_seat_within = "<1|2>h"
?idle_close_after = "<12|24>h"
?exclude_for = "<0|5|90>s"
?deadlines_in_opening_hours = true

[[class]]
name = "regular"
[[class]]
name = "gold"
head_start = "<15|45>s"
?slope = <1.5|2>
?people_only = true
?direct = true
?offer_timeout = "<2|3>min"
?idle_close_after = "6h"

[[hours]]
name = "office"
zone = "<UTC|Asia/Shanghai|Europe/Berlin>"
open = { mon-sun = "00:<03|06>-23:50" }
?except = { "2026-12-25" = "closed" }

[[queue]]
name = "sales"
overdue_after = "<1|2>min"
promise = "<20|40>s"
overflow = "spare"
?overflow_wait_over = "<2|3>min"
?weight = "<-10|20>s"
?offer_timeout = "<1|5>min"
?wrap_up = "<5|30>s"
?length_max = <40|500>
?share = <30|60>
?takes = "90s"
?selection = "<random|longest-idle|least-loaded|least-skilled>"
?offer_to = <2|3>
?outbound_reserve = <1|2>
?follow_up_within = "<0|30>s"
?replaces = ["orders"]
?interrupted_by = ["support"]
?per_agent_max = <1|2>
?quiet_after = "5min"<|\nquiet_keeps = 50>
?callback_attempts = <1|2>
?callback_again_after = "<1|5>min"
[[queue.step]]
name = "own"
lasts = "<5|15>s"
requires = { sales = 1 }
?preferred_score = <30|70>
[[queue.step]]
name = "experts"
lasts = "<10|20>s"
requires = { sales = 5 }
?skip_if = "<no-seat|no-ready-agent|no-free-agent>"
?weight = "5s"
?urgency = 2
?spares = 1
[[queue.step]]
name = "anyone"
who = "sales or support"
?relax = { english = <0|1> }
?prefers = [{ who = "english", weight = "10s" }]

[[queue]]
name = "support"
overdue_after = "<2|3>min"
promise = "1min"
hours = "office"
closed = "<wait|wait|refuse>"
?gives_up_after = "<2|4>min"
?exclusive = true
?async = true<|\nassignee_wait = "30s">
?selection = "<random|round-robin>"
[[queue.step]]
name = "own"
lasts = "<20|45>s"
requires = { support = 1 }
[[queue.step]]
name = "lent"
who = "support or sales"
?<lender = "sales"\nlender_waits_under = "30s"|relax = { "*" = 0 }>

[[queue]]
name = "spare"
overdue_after = "5min"
promise = "5min"

[[tag]]
name = "vip"
?queue = "sales"
class = "gold"

[[route]]
when = { tier = "gold" }
class = "gold"

[[refuse]]
tag = "spam"
reason = "unwanted"

[[survey]]
?queue = "support"
asks = ["solved"]
?percent = 50

[[order_kind]]
name = "refund"
queue = "support"
?class = "gold"
?due = "8h"
?urgent_due = "1h"
?warn_before = "30min"
?escalates_to = "spare"
?reopens = 2

[[peak_plan]]
name = "rush"
[[peak_plan.rule]]
queue = "sales"
wait_over = "<5|20>s"
action = <"callback"|"message"|"overflow"\nto = "spare"|"ai-first"\nto = "spare">
?[[peak_plan]]\nname = "night"\nrule = [{ queue = "support", wait_over = "10s", action = "callback" }]
"#;

const SCENARIO: &str = r#"
name = "sample"
policy = "policy.toml"
length = "20min"
grid = "10min"
replications = 2
seed = <1|2|3|4|5|6|7>
?within = "<15|30>s"
?warm_up = "1min"
?cool_down = "1min"
?at_end = "stop"

[[demand]]
name = "sales"
channel = "phone"
arrivals = { rate = "<4|6>/min"<|, backlog = 3|, busyness = { shape = 20 }> }
handle = { <kind = "uniform", min = "30s", max = "150s"|kind = "exponential", mean = "90s"> }
patience = { <kind = "uniform", min = "1min", max = "4min"|kind = "weibull", scale = "3min", shape = 0.9> }
?wrap_up = { kind = "uniform", min = "0s", max = "20s" }
?handle_profile = { grid = "10min", factors = [1.0, 1.2] }
?patience_profile = { grid = "10min", factors = [1.0, 0.8] }
?redial = { share = 0.3, after = { kind = "uniform", min = "10s", max = "1min" } }
?transfer = { share = 0.3, to = "gold" }

[[demand]]
name = "gold"
queue = "sales"
class = "gold"
channel = "accounts"
arrivals = { rate = "1/min", phase = [{ name = "rush", from = "5min", lasts = "5min", factor = <2|3> }] }
handle = { kind = "mixture", part = [{ share = 1.0, spread = { kind = "uniform", min = "20s", max = "100s" } }] }
?needs = { english = 2 }
?within = "10s"
?deadline = "1min"
?repeat = { share = 0.1, after = { kind = "constant", value = "2min" } }

[[demand]]
name = "support"
arrivals = { contacts = [<8|15>, 10], grid = "10min" }
handle = { kind = "gamma", mean = "1min", cv = 0.5 }
?callback = { after = "1min", accepts = 0.2 }
?turns = <1.2|1.5>\nreply_after = { kind = "exponential", mean = "1min" }<|\nemail = true>

[[group]]
name = "seniors"
skills = { sales = 7, english = 3 }
staffing = { agents = <2|3> }
?units = 2
?cost = "5s"
?accept = { kind = "uniform", min = "1s", max = "6s" }
?handle_cv = 0.2
?shrinkage = [{ code = "break", share = 0.1 }]

[[group]]
name = "juniors"
skills = { sales = 2, support = 3 }
staffing = { by_interval = [<2|3>, 3], grid = "10min" }
?hidden_idle = { kind = "constant", value = "5s" }
?handle_factor = { sales = 1.2 }
?learning = { extra = 0.3, over = 10 }

?[[ai]]\nname = "bot"\nslots = 5\ncontainment = { sales = 0.4 }\nlatency = { kind = "uniform", min = "5s", max = "30s" }

[[channel]]
name = "phone"
?slow_down = [1.0, 1.3]
?trunks = <8|14>

[[channel]]
name = "accounts"
?preferred_agents = [{ group = "seniors", score = 90 }, { group = "juniors", score = 40 }]

?[[peak_plan]]\nname = "rush"\nfrom = "<0|2>min"\nlasts = "<12|30>min"\naccepts = <0.4|0.9>

?[[campaign]]\nname = "calls"\nqueue = "spare"\nrows = 20\nanswers = 0.4\ntalk = { kind = "exponential", mean = "30s" }<|\nmode = "preview">

?[fairness]\njain = 0.9

[plan]
interval = "20min"
begins = "2026-03-02T00:00<Z|+08:00|+01:00>"
target = [{ demand = "sales", served_within = 0.3 }]
"#;

/// A policy file that may have any routing setting. It always has the queues `sales`, `support` and `spare`, the classes `regular`
/// and `gold`, and the peak plan `rush`.
pub fn sample_policy(seed: u64) -> String {
    fill(POLICY, seed)
}

/// A scenario file of 20 minutes for a [`sample_policy`], with a target to plan for.
pub fn sample_scenario(seed: u64) -> String {
    fill(SCENARIO, !seed)
}

fn fill(template: &str, mut state: u64) -> String {
    // SplitMix64.
    let mut below = |count: usize| {
        state = state.wrapping_add(0x9E37_79B9_7F4A_7C15);
        let mixed = (state ^ state >> 30).wrapping_mul(0xBF58_476D_1CE4_E5B9);
        let mixed = (mixed ^ mixed >> 27).wrapping_mul(0x94D0_49BB_1331_11EB);
        ((mixed ^ mixed >> 31) % count as u64) as usize
    };
    let mut text = String::new();
    for line in template.lines() {
        if line.starts_with('?') && below(3) == 0 {
            continue;
        }
        // Every second piece was between angle brackets.
        for (at, piece) in line.trim_start_matches('?').split(['<', '>']).enumerate() {
            let alternatives: Vec<&str> = piece.split('|').collect();
            text += if at % 2 == 0 { piece } else { alternatives[below(alternatives.len())] };
        }
        text.push('\n');
    }
    text.replace("\\n", "\n")
}
