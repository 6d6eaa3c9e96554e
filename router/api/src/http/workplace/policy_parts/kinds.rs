//! What is particular to each list of the policy: its paths, the names of its operations, and its fields.

use super::form::{Field, Form, optional, required};
use tidegate_core::policy::{PEAK_RULES_MAX, PeakAction};
use tidegate_model::Level;
use tidegate_model::limits::NAME_BYTES_MAX;
use tidegate_model::policy::DESK_CODES_MAX;
use tidegate_model::survey::Question;
use tidegate_people::PartKind;

const LABEL: Form = Form::Text(128);
const ATTRIBUTE_BYTES_MAX: usize = 256;
const AS_IN_PATH: &str = "As in the path; a request may leave it out.";

/// One list as the API shows it.
pub(super) struct Kind {
    pub(super) part: PartKind,
    /// Of the list, and of an element.
    pub(super) paths: [&'static str; 2],
    /// The id and summary of listing, reading, writing and removing.
    pub(super) operations: [(&'static str, &'static str); 4],
    /// The audit actions of writing and removing.
    pub(super) actions: [&'static str; 2],
    /// The names of the schemas of an element, and of the list.
    pub(super) schemas: [&'static str; 2],
    pub(super) description: &'static str,
    fields: fn() -> Vec<Field>,
}

macro_rules! kind {
    ($part:ident, $path:literal, $action:literal, $noun:literal, $fields:ident, $description:literal) => {
        Kind {
            part: PartKind::$part,
            paths: [concat!("/v1/tenants/{tenant}/policy/", $path), concat!("/v1/tenants/{tenant}/policy/", $path, "/{name}")],
            operations: [
                (concat!("list", stringify!($part), "Definitions"), concat!("List the policy's ", $noun, "s")),
                (concat!("read", stringify!($part)), concat!("Get a ", $noun)),
                (concat!("put", stringify!($part)), concat!("Create or replace a ", $noun)),
                (concat!("remove", stringify!($part)), concat!("Remove a ", $noun)),
            ],
            actions: [concat!($action, ".write"), concat!($action, ".remove")],
            schemas: [concat!(stringify!($part), "Definition"), concat!(stringify!($part), "Definitions")],
            description: $description,
            fields: $fields,
        }
    };
}

pub(super) static KINDS: [Kind; 8] = [
    kind!(
        Survey,
        "surveys",
        "survey",
        "survey",
        survey,
        "A survey is named after its queue, and `*` is the one for all other queues. A new one goes before that."
    ),
    kind!(
        Disposition,
        "dispositions",
        "disposition",
        "disposition",
        code,
        "Agents choose one in wrap-up, unless the queue's desk settings list their own."
    ),
    kind!(
        PauseReason,
        "pause-reasons",
        "pause_reason",
        "pause reason",
        code,
        "Agents choose one when they pause. It cannot be removed while an agent is paused for it."
    ),
    kind!(
        DeclineReason,
        "decline-reasons",
        "decline_reason",
        "decline reason",
        code,
        "Agents choose one when they decline an offer."
    ),
    kind!(
        DeskQueue,
        "desk-queues",
        "desk_queue",
        "desk queue",
        desk_queue,
        "A queue's desk settings: its labels, its own dispositions and its service level target."
    ),
    kind!(
        TicketKind,
        "ticket-kinds",
        "ticket_kind",
        "ticket kind",
        ticket_kind,
        "Open tickets keep their deadlines when their kind changes. It cannot be removed while there are any."
    ),
    kind!(
        PeakPlan,
        "peak-plans",
        "peak_plan",
        "peak plan",
        peak_plan,
        "A plan that is switched on stays on when it changes, and cannot be removed."
    ),
    kind!(
        RoutingRule,
        "routing-rules",
        "routing_rule",
        "routing rule",
        routing_rule,
        "The first rule whose conditions hold applies. A new one goes last, but before a rule without conditions."
    ),
];

impl Kind {
    pub(super) fn form(&self) -> Form {
        let mut fields = vec![optional(self.part.key(), Form::NAME, AS_IN_PATH)];
        fields.extend((self.fields)());
        let position = "Only in a request: its new place in the list, from 1. A number past the end means the last.";
        fields.push(optional("position", Form::Integer(1..=u64::from(u16::MAX)), position));
        Form::Object(self.schemas[0], fields)
    }
}

fn survey() -> Vec<Field> {
    let question = Form::Words(Question::ALL.map(Question::slug).into());
    vec![
        required("asks", Form::List(Box::new(question), 1..=Question::ALL.len()), "The questions."),
        optional("percent", Form::Integer(0..=100), "The share of served contacts that is asked; 100 by default."),
    ]
}

fn code() -> Vec<Field> {
    vec![required("en", LABEL, "The English label."), optional("zh", LABEL, "The Chinese label; the English one by default.")]
}

fn desk_queue() -> Vec<Field> {
    let mut disposition = vec![required("code", Form::NAME, "What is recorded.")];
    disposition.extend(code());
    let dispositions = Form::List(Box::new(Form::Object("QueueDisposition", disposition)), 0..=DESK_CODES_MAX);
    vec![
        optional("en", LABEL, "The English label; the name by default."),
        optional("zh", LABEL, "The Chinese label; the English one by default."),
        optional("transfer", Form::Switch, "Whether desks offer it as a transfer target; true by default."),
        optional("wrap_up", dispositions, "Its dispositions, in place of the tenant's."),
        optional("answer_within", Form::Duration, "The service level's threshold, such as `20s`."),
        optional("answer_percent", Form::Integer(1..=100), "The service level's target."),
    ]
}

fn ticket_kind() -> Vec<Field> {
    vec![
        required("queue", Form::NAME, "The queue in which its tickets wait."),
        optional("class", Form::NAME, "Their priority class."),
        optional("due", Form::Duration, "The time to the deadline; `24h` by default."),
        optional("urgent_due", Form::Duration, "The same for an urgent ticket; a quarter of `due` by default."),
        optional("warn_before", Form::Duration, "The time from the warning to the deadline; an eighth of `due` by default."),
        optional("escalates_to", Form::NAME, "The queue to which a late ticket moves if it still waits."),
        optional("reopens", Form::Integer(0..=u64::from(u8::MAX)), "How often the customer can reopen a ticket; 1 by default."),
    ]
}

fn peak_plan() -> Vec<Field> {
    let rule = vec![
        required("queue", Form::NAME, "The queue that it watches."),
        required("wait_over", Form::Duration, "It applies while the expected wait is longer than this, such as `2min`."),
        required(
            "action",
            Form::Words(PeakAction::ALL.iter().map(|action| action.slug()).collect()),
            "What it does with a new contact.",
        ),
        optional("to", Form::NAME, "The target queue of `ai-first` and `overflow`."),
    ];
    vec![required("rule", Form::List(Box::new(Form::Object("PeakRuleDefinition", rule)), 1..=PEAK_RULES_MAX), "Its rules.")]
}

fn routing_rule() -> Vec<Field> {
    let conditions = "A condition for each attribute, by its dotted path: a value, a list of values, or an object with `not`, \
                      `contains`, `exists`, `over`, `at_least`, `under` or `at_most`.";
    let levels = Form::Map(NAME_BYTES_MAX, Box::new(Form::Integer(1..=u64::from(Level::MAX.0))));
    vec![
        optional("when", Form::Map(ATTRIBUTE_BYTES_MAX, Box::new(Form::Condition)), conditions),
        optional("queue", Form::NAME, "The queue that it chooses."),
        optional("class", Form::NAME, "The priority class that it chooses."),
        optional("skills", levels, "The level of each skill that it requires. New skills are added to the policy."),
        optional("skills_from", Form::Text(ATTRIBUTE_BYTES_MAX), "An attribute that names more skills."),
    ]
}
