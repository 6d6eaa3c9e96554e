//! A [`Floor`] under the newest version with an asynchronous queue, and shorthands for the stories about it.

use crate::scenario::{Floor, PUSH, WEB};
use crate::support::guard;
use tidegate_core::policy::WholePolicy;
use tidegate_core::tenant::{AccessChange, ContactState};
use tidegate_core::{SEM_VERSION, Tenant};
use tidegate_model::file::{FileHash, FileRef};
use tidegate_model::input::{Admin, ContactRequest, FirstOwner, InboundAct, Input, SeatAct};
use tidegate_model::limits::Limits;
use tidegate_model::mail::{Mail, Origin};
use tidegate_model::output::{Item, Outcome, Output, Progress, Refusal};
use tidegate_model::record::Exit;
use tidegate_model::task::{PreferredAgents, Task, TaskAction};
use tidegate_model::{ClaimId, ContactId, ConversationId, SeatId};

pub(crate) const MINUTE: u64 = 60_000;
pub(crate) const HOUR: u64 = 60 * MINUTE;
pub(crate) const DAY: u64 = 24 * HOUR;

/// The asynchronous queue `inbox` is last, so that a story can add keys to it.
pub(crate) const POLICY: &str = "name = 'desk'\ndefault_queue = 'inbox'\ndefault_class = 'all'\nidle_close_after = '48h'\n\
    skills = ['english']\n[[class]]\nname = 'all'\n[[queue]]\nname = 'live'\n[[queue]]\nname = 'inbox'\nasync = true\n";

pub(crate) fn file() -> Vec<u8> {
    let mut file = Vec::new();
    FileRef { hash: FileHash([7; 32]), bytes: 900, media_type: "message/rfc822", name: "1.eml" }.encode(&mut file);
    file
}

pub(crate) fn refusal(outcome: Outcome) -> Option<Refusal> {
    if let Outcome::Refused(refusal) = outcome { Some(refusal) } else { None }
}

impl Floor {
    pub(crate) fn help_desk(text: &str, seats: u64) -> Self {
        Self::help_desk_with(text, seats, Limits { conversations: 64, ..Limits::SMALL })
    }

    pub(crate) fn help_desk_with(text: &str, seats: u64, limits: Limits) -> Self {
        let mut floor = Self::with(crate::scenario::PLAIN, seats, limits);
        floor.send(&Input::Admin(Admin::Version(SEM_VERSION)));
        assert_eq!(floor.activate(text), None);
        floor
    }

    pub(crate) fn activate(&mut self, text: &str) -> Option<Refusal> {
        let plan = WholePolicy::parse("desk.toml", text).expect("a policy").encode(SEM_VERSION);
        refusal(self.send(&Input::Admin(Admin::Policy { hash: [9; 32], plan: &plan })))
    }

    pub(crate) fn restart(&mut self) {
        let mut snapshot = Vec::new();
        self.tenant.snapshot(&mut snapshot);
        let restored = Tenant::restore(&snapshot, guard()).expect("its own snapshot");
        assert_eq!(restored.full_digest(), self.tenant.full_digest());
        self.tenant = restored;
    }

    pub(crate) fn change_access(&mut self, seat: u64, change: AccessChange) -> Outcome {
        let profile = change.payload(self.tenant.seat_access(SeatId(seat)).removals);
        self.send(&Input::Admin(Admin::Agent { seat: SeatId(seat), profile: &profile }))
    }

    pub(crate) fn write(&mut self, conversation: u128) -> ContactId {
        match self.customer(WEB, conversation, InboundAct::Message { body: b"Hello" }) {
            Outcome::Done { contact, .. } => contact,
            other => panic!("conversation {conversation} took no message: {other:?}"),
        }
    }

    pub(crate) fn create_task(&mut self, conversation: u128, data: &[u8]) {
        let request = ContactRequest::default();
        let create = TaskAction::Create { with: FirstOwner::Queue, request, preferred: PreferredAgents::default() };
        assert_eq!(refusal(self.customer(WEB, conversation, InboundAct::Task(Task::new(create, 0).with_data(0, data)))), None);
    }

    pub(crate) fn mail(&mut self, conversation: u128, origin: Origin, agent: u64) -> Outcome {
        let request = ContactRequest { preferred: SeatId(agent), ..ContactRequest::default() };
        self.customer(
            PUSH,
            conversation,
            InboundAct::Mail { mail: Mail::new(&file(), b"Hello"), origin, request, retry_minutes: 5 },
        )
    }

    pub(crate) fn reply(&mut self, seat: u64, claim: ClaimId) {
        assert_eq!(refusal(self.seat(seat, SeatAct::Send { claim, body: b"It ships today" })), None);
    }

    /// A customer writes, and this agent accepts, replies and waits for them.
    pub(crate) fn pending_for(&mut self, seat: u64, conversation: u128) -> ContactId {
        let contact = self.write(conversation);
        let claim = self.accept(seat);
        self.reply(seat, claim);
        assert_eq!(refusal(self.seat(seat, SeatAct::Snooze { claim, until: None })), None);
        contact
    }

    pub(crate) fn come_back(&mut self, seat: u64) {
        self.seat(seat, SeatAct::SignIn);
        self.seat(seat, SeatAct::Ready);
    }

    /// The agent's one claim.
    pub(crate) fn claim(&self, seat: u64) -> ClaimId {
        let claims = self.tenant.seat_snapshot(SeatId(seat)).expect("an agent").claims;
        assert_eq!(claims.len(), 1, "{claims:?}");
        claims[0].claim
    }

    /// The open contact's state and assignee, 0 for none.
    pub(crate) fn state(&self, conversation: u128) -> (ContactState, u64) {
        let status = self.tenant.contact_status(ConversationId(conversation)).expect("an open contact");
        (status.state(), status.assignee().unwrap_or_default().0)
    }

    pub(crate) fn ended(&self) -> Vec<Exit> {
        self.exits().iter().map(|record| record.exit).collect()
    }

    pub(crate) fn items(&self) -> Vec<Item> {
        self.outputs
            .iter()
            .filter_map(|output| if let Output::Transcript { item, .. } = output { Some(*item) } else { None })
            .collect()
    }

    pub(crate) fn progress(&self) -> Vec<Progress> {
        let of = |output: &Output| if let Output::Progress { progress, .. } = output { Some(*progress) } else { None };
        self.outputs.iter().filter_map(of).collect()
    }
}
