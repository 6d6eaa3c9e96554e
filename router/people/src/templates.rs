//! The policies that a new tenant can start from.

macro_rules! policy {
    ($name:literal, $default_queue:literal, $queues:literal) => {
        concat!(
            "name = \"",
            $name,
            "\"\ndefault_queue = \"",
            $default_queue,
            "\"\ndefault_class = \"normal\"\nskills = [\"ai\"]\n",
            "\n[[class]]\nname = \"normal\"\n\n[[class]]\nname = \"high\"\nhead_start = \"5min\"\n",
            $queues
        )
    };
}

/// A built-in policy. Each has the classes `normal` and `high`. Any person can serve its queues, and no AI agent.
#[derive(Clone, Copy)]
pub struct Template {
    /// What a request calls it.
    pub name: &'static str,
    /// What it is for.
    pub description: &'static str,
    /// The policy's text.
    pub policy: &'static str,
}

/// All templates, the default one first.
pub const TEMPLATES: [Template; 4] = [
    Template {
        name: "default",
        description: "One live queue.",
        policy: policy!(
            "default",
            "default",
            r#"
[[queue]]
name = "default"
step = [{ name = "people", who = "not ai" }]
"#
        ),
    },
    Template {
        name: "help-desk",
        description: "E-mail and messaging: agents keep their conversations in asynchronous queues for support and billing.",
        policy: policy!(
            "help-desk",
            "support",
            r#"
[[queue]]
name = "support"
async = true
step = [{ name = "people", who = "not ai" }]

[[queue]]
name = "billing"
async = true
step = [{ name = "people", who = "not ai" }]
"#
        ),
    },
    Template {
        name: "shop",
        description: "An online shop: live chat before a sale, and an asynchronous queue for orders and returns.",
        policy: policy!(
            "shop",
            "pre-sales",
            r#"
[[queue]]
name = "pre-sales"
offer_timeout = "15s"
step = [{ name = "people", who = "not ai" }]

[[queue]]
name = "after-sales"
async = true
step = [{ name = "people", who = "not ai" }]
"#
        ),
    },
    Template {
        name: "call-centre",
        description: "Calls for sales and support: one at a time for each agent, with wrap-up.",
        policy: policy!(
            "call-centre",
            "support",
            r#"
[[queue]]
name = "support"
exclusive = true
offer_timeout = "20s"
wrap_up = "30s"
step = [{ name = "people", who = "not ai" }]

[[queue]]
name = "sales"
exclusive = true
offer_timeout = "20s"
wrap_up = "30s"
step = [{ name = "people", who = "not ai" }]
"#
        ),
    },
];

#[cfg(test)]
mod tests {
    use super::*;
    use tidegate_core::policy::WholePolicy;

    #[test]
    fn every_template_is_a_valid_policy_of_its_name() {
        for template in TEMPLATES {
            let policy = WholePolicy::parse("policy.toml", template.policy).unwrap_or_else(|faults| panic!("{faults}"));
            assert_eq!(policy.name, template.name);
        }
    }
}
