//! The book: contacts of one tenant from the moment they come until nothing can change their judgement any more.
//!
//! It hears what the tenant's machine puts out, in the order of the log, and nothing else, so whoever hears it, live or from the log, writes the
//! same book. A contact that left is remembered for seven days: whoever comes again in that time changes what is thought of it.
//! Who a customer is, is his id where it is known, and his thread always. Memory is bounded; what had to be judged early is counted.
//!
//! Drive it: [`Book::entry`] before what an entry put out, [`Book::output`] for each output, [`Book::report`] at any time.

use crate::figures::{Explained, Figures, HandOvers, Judged, OfClass, Orders, Report};
use crate::intents::{Days, Had, Machines};
use crate::judge::{Automation, Known, WEEK, is_inbound};
use crate::metrics::Passage;
use crate::tally::{Tally, counted_exit};
use std::collections::{BTreeMap, BTreeSet, HashMap, VecDeque};
use tidegate_core::payload;
use tidegate_model::input::{Admin, Inbound, InboundAct, Input, SeatAct, SeatInput};
use tidegate_model::output::{Effect, HandOver, HandOverReason, Item, Life, Output, Progress, SeatNotice};
use tidegate_model::policy::{AI_SKILL, AgentProfile};
use tidegate_model::record::{ContactRecord, Direction, Exit};
use tidegate_model::survey::{Question, Word};
use tidegate_model::{AccountId, ClaimId, ClassName, ContactId, ConversationId, CustomerId, Millis, ReasonName, SeatId, Timestamp};

/// Contacts that a book remembers, unless it is told otherwise: a week of 150,000 a day, some 190 MB.
pub const KEPT_MAX: usize = 1 << 20;
/// Contacts of one person that are looked through when he comes again; nobody has more unanswered ones.
const LOOKED_THROUGH: usize = 64;

/// By what a customer is known again.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
enum Person {
    Customer(CustomerId),
    Thread(ConversationId),
}

/// What is known of a thread while its machine has it.
#[derive(Clone, Copy, Debug, Default)]
struct Thread {
    customer: CustomerId,
    /// Who has had the open contact.
    machine: bool,
    person: bool,
    /// Whether a machine has passed the contact on, and it is still open.
    is_handed_over: bool,
    /// Whether it began as a call.
    is_call: bool,
    is_outbound: bool,
    /// Whether it stands in a queue, or waits for a callback.
    waits: bool,
    /// The deadline, if the thread is an order's own.
    due: Option<Timestamp>,
    /// Why a machine hands it on, until it does.
    why: Option<HandOverReason>,
    /// What the customer was told about his contact.
    explained: Explained,
    /// How long who had the open contact, and whether a machine has it, since when.
    had: Had,
    has: Option<(bool, Timestamp)>,
}

impl Thread {
    /// Who has had the contact has it no more.
    fn until(&mut self, at: Timestamp) {
        if let Some((machine, since)) = self.has.take() {
            self.had.by(machine, at.since(since));
        }
    }
}

/// A contact that left.
#[derive(Clone, Copy, Debug)]
struct Kept {
    contact: ContactId,
    class: ClassName,
    ended_at: Timestamp,
    exit: Exit,
    automation: Automation,
    had: Had,
    asked: bool,
    /// It was served through a provider. Such a survey is sent outside the log, so only its answers are known.
    by_provider: bool,
    again_after: Option<Millis>,
    words: [Option<Word>; Question::ALL.len()],
    /// The one before it, of the same customer and of the same thread.
    before: [u64; 2],
}

/// No contact: they are counted from 1.
const NOBODY: u64 = 0;

#[derive(Clone, Debug)]
struct Sums {
    tally: Tally,
    judged: Judged,
}

/// See the module.
#[derive(Clone, Debug)]
pub struct Book {
    within: Millis,
    kept_max: usize,
    now: Timestamp,
    machines: BTreeSet<SeatId>,
    /// Accounts whose replies have gone through a provider.
    provider_accounts: BTreeSet<AccountId>,
    /// What machines have, and the wrap-up that the entry under way asks for.
    claims: HashMap<ClaimId, (ConversationId, ContactId)>,
    wrapped_up: Option<(ClaimId, ReasonName)>,
    /// Who asks a bot for a person in the entry under way.
    asks: Option<ConversationId>,
    /// What the newest return overwrote. A contact's direction is heard only after its beginning.
    overwritten: Vec<(u64, Option<Millis>)>,
    hand_overs: HandOvers,
    days: Days,
    threads: HashMap<ConversationId, Thread>,
    kept: VecDeque<Kept>,
    /// Number of the first one that is kept.
    first: u64,
    newest: HashMap<Person, u64>,
    classes: BTreeMap<ClassName, Sums>,
    cut_short: u64,
    late_words: u64,
    orders: Orders,
    /// Contacts of orders that customers were asked about.
    orders_asked: BTreeSet<ContactId>,
}

impl Book {
    /// An empty book. Service level is counted against `within`; at most `kept_max` contacts are remembered.
    pub fn new(within: Millis, kept_max: usize) -> Self {
        Self {
            within,
            kept_max: kept_max.max(1),
            now: Timestamp(0),
            machines: BTreeSet::new(),
            provider_accounts: BTreeSet::new(),
            claims: HashMap::new(),
            wrapped_up: None,
            asks: None,
            overwritten: Vec::new(),
            hand_overs: HandOvers::default(),
            days: Days::default(),
            threads: HashMap::new(),
            kept: VecDeque::new(),
            first: NOBODY + 1,
            newest: HashMap::new(),
            classes: BTreeMap::new(),
            cut_short: 0,
            late_words: 0,
            orders: Orders::default(),
            orders_asked: BTreeSet::new(),
        }
    }

    /// What an entry says that its outputs do not: who the customer is, which agents are machines.
    pub fn entry(&mut self, input: &Input<'_>) {
        (self.wrapped_up, self.asks) = (None, None);
        match input {
            Input::Seat(SeatInput { act: SeatAct::WrapUp { claim, code }, .. }) => self.wrapped_up = Some((*claim, *code)),
            Input::Inbound(Inbound { conversation, customer, act, .. }) => {
                self.asks = matches!(act, InboundAct::RequestAgent { .. }).then_some(*conversation);
                self.customer(*conversation, *customer);
            }
            Input::Admin(Admin::Agent { seat, profile }) => {
                if let Some(profile) = payload::read_agent(profile) {
                    self.agent(*seat, &profile);
                }
            }
            _ => {}
        }
    }

    /// Who writes in a thread, when it is known.
    pub fn customer(&mut self, conversation: ConversationId, customer: CustomerId) {
        if !customer.is_none() {
            self.threads.entry(conversation).or_default().customer = customer;
        }
    }

    /// An agent of the roster: one with the skill [`AI_SKILL`] is a machine.
    pub fn agent(&mut self, seat: SeatId, profile: &AgentProfile) {
        self.agent_is(seat, profile.skills.iter().any(|skill| skill.skill == AI_SKILL));
    }

    /// Whether an agent is a machine.
    pub fn agent_is(&mut self, seat: SeatId, machine: bool) {
        if machine {
            self.machines.insert(seat);
        } else {
            self.machines.remove(&seat);
        }
    }

    /// Hears an output. O(1), but for a customer's earlier contacts when he comes again: at most 64 of them.
    pub fn output(&mut self, output: &Output) {
        match output {
            Output::Transcript { conversation, at, item, .. } => {
                self.now = self.now.max(*at);
                self.item(*conversation, *at, item);
            }
            Output::EffectOpened { effect: Effect::Deliver { account, .. }, .. } => _ = self.provider_accounts.insert(*account),
            Output::Progress { conversation, progress: Progress::Opened { direction, is_call, .. }, .. } => {
                let thread = self.threads.entry(*conversation).or_default();
                (thread.is_call, thread.is_outbound) = (*is_call, *direction == Direction::Outbound);
                // The customer has not come again.
                while let Some((number, before)) = self.overwritten.pop().filter(|_| *direction != Direction::Inbound) {
                    self.at(number).into_iter().for_each(|kept| kept.again_after = before);
                }
            }
            Output::Contact(record) => self.left(record),
            Output::Seat { seat, notice } if self.machines.contains(seat) => self.machine(notice),
            Output::Conversation { conversation, life: Life::Closed, .. } => {
                self.threads.remove(conversation);
            }
            _ => {}
        }
    }

    fn machine(&mut self, notice: &SeatNotice) {
        match *notice {
            SeatNotice::Assigned { claim, contact, conversation } => drop(self.claims.insert(claim, (conversation, contact))),
            SeatNotice::Released { claim } => {
                let Some((conversation, contact)) = self.claims.remove(&claim) else { return };
                let Some((_, intent)) = self.wrapped_up.filter(|(of, intent)| *of == claim && !intent.is_none()) else { return };
                match self.find(conversation, contact) {
                    Some(kept) => kept.had.intent = intent,
                    // A person goes on with it.
                    None => self.threads.get_mut(&conversation).into_iter().for_each(|thread| thread.had.intent = intent),
                }
            }
            _ => {}
        }
    }

    fn item(&mut self, conversation: ConversationId, at: Timestamp, item: &Item) {
        match *item {
            Item::Began { .. } => {
                self.overwritten.clear();
                let thread = self.threads.entry(conversation).or_default();
                *thread = Thread { customer: thread.customer, due: thread.due, ..Thread::default() };
                let (customer, is_order) = (thread.customer, thread.due.is_some());
                if !is_order {
                    self.came(conversation, customer, at);
                }
            }
            Item::Explained { about, .. } => self.threads.entry(conversation).or_default().explained.take(about),
            Item::FromCustomer | Item::FileFromCustomer => {
                let thread = self.threads.entry(conversation).or_default();
                // What was written before anybody had the contact is answered by who has it first.
                let to_machine = thread.has.map_or(!thread.machine && !thread.person, |(machine, _)| machine);
                thread.had.questions = thread.had.questions.saturating_add(u32::from(to_machine));
            }
            Item::HandedOver { .. } | Item::HandedOverFor { .. } => {
                self.threads.entry(conversation).or_default().why = item.hand_over_reason();
            }
            Item::Pending { .. } => self.threads.entry(conversation).or_default().until(at),
            Item::Woken { .. } => self.threads.entry(conversation).or_default().waits = true,
            Item::Queued { .. } | Item::CallbackMissed { .. } => {
                let thread = self.threads.entry(conversation).or_default();
                // A bot has no seat: whoever leaves it for a queue has asked for that himself.
                if self.asks == Some(conversation) && !thread.is_call {
                    self.hand_overs.take(Some(HandOver::Asked.into()));
                }
                thread.waits = true;
                thread.until(at);
            }
            Item::Transferred => {
                let thread = self.threads.entry(conversation).or_default();
                let by_machine = thread.has.is_some_and(|(machine, _)| machine);
                let why = thread.why.take();
                thread.until(at);
                if by_machine && !thread.is_outbound {
                    thread.had.why = why;
                    thread.is_handed_over = true;
                    self.hand_overs.take(why);
                }
            }
            Item::Assigned { seat } => {
                let is_machine = self.machines.contains(&seat);
                let thread = self.threads.entry(conversation).or_default();
                thread.waits = false;
                thread.until(at);
                thread.has = Some((is_machine, at));
                if is_machine {
                    thread.machine = true;
                } else {
                    thread.person = true;
                }
            }
            Item::Surveyed { contact, .. } => {
                match self.find(conversation, contact) {
                    Some(kept) => kept.asked = true,
                    // It ended in another thread: an order's.
                    None => drop(self.orders_asked.insert(contact)),
                }
            }
            Item::Order { due, .. } => {
                self.threads.entry(conversation).or_default().due = Some(due);
                self.orders.again += 1;
            }
            // The order's own thread has begun in the same entry.
            Item::OrderMade { .. } => {
                self.orders.made += 1;
                self.orders.again -= 1;
            }
            Item::Answered { contact, word } if self.orders_asked.contains(&contact) => self.order_answered(contact, word),
            Item::Answered { contact, word } => {
                let in_time = |kept: &&mut Kept| (kept.asked || kept.by_provider) && at.since(kept.ended_at) <= WEEK;
                match self.find(conversation, contact).filter(in_time) {
                    Some(kept) => kept.words[word.question() as usize] = Some(word),
                    None => self.late_words += 1,
                }
            }
            _ => {}
        }
    }

    /// The customer of a finished order says whether his matter is solved.
    fn order_answered(&mut self, contact: ContactId, word: Word) {
        if word.question() == Question::Solved {
            self.orders_asked.remove(&contact);
            self.orders.solved.take(word.value() == 1);
        }
    }

    fn at(&mut self, number: u64) -> Option<&mut Kept> {
        self.kept.get_mut(usize::try_from(number.checked_sub(self.first)?).ok()?)
    }

    /// The contact of a thread, if it is still remembered.
    fn find(&mut self, conversation: ConversationId, contact: ContactId) -> Option<&mut Kept> {
        let mut number = *self.newest.get(&Person::Thread(conversation))?;
        for _ in 0..LOOKED_THROUGH {
            let kept = self.at(number)?;
            if kept.contact == contact {
                return self.at(number);
            }
            number = kept.before[1];
        }
        None
    }

    /// Somebody came: it is the return of whoever was here before.
    fn came(&mut self, conversation: ConversationId, customer: CustomerId, at: Timestamp) {
        self.overwritten.clear();
        for (way, person) in [Person::Customer(customer), Person::Thread(conversation)].into_iter().enumerate() {
            if person == Person::Customer(CustomerId::NONE) {
                continue;
            }
            let mut number = self.newest.get(&person).copied().unwrap_or(NOBODY);
            for _ in 0..LOOKED_THROUGH {
                let Some(kept) = self.at(number) else { break };
                let (before, earlier) = (kept.again_after, kept.before[way]);
                if kept.ended_at <= at {
                    let after = at.since(kept.ended_at);
                    kept.again_after = Some(kept.again_after.map_or(after, |earlier| earlier.min(after)));
                }
                self.overwritten.push((number, before));
                number = earlier;
            }
        }
    }

    fn left(&mut self, record: &ContactRecord) {
        self.now = self.now.max(record.ended_at);
        let mut thread = self.threads.get(&record.conversation).copied().unwrap_or_default();
        thread.until(record.ended_at);
        self.threads.entry(record.conversation).and_modify(|thread| thread.is_handed_over = false);
        if let Some(due) = thread.due {
            if record.exit == Exit::Served {
                self.orders.in_time.take(record.ended_at <= due);
            }
            return;
        }
        let sums = self.classes.entry(record.class).or_insert_with(|| Sums::new(self.within));
        sums.tally.record_as(&Passage::of(record), counted_exit(record.exit, record.assigned_at.is_some() && !thread.waits));
        sums.judged.explained.add(&thread.explained);
        if thread.is_outbound || !is_inbound(record, thread.waits) {
            return;
        }
        // Who he is may have come out on the way.
        self.came(record.conversation, record.customer, record.began_at);
        let classify = if thread.is_call { Automation::of_call } else { Automation::of };
        let automation = classify(record, thread.machine, thread.person, thread.waits);
        let mut kept = Kept {
            contact: record.contact,
            class: record.class,
            ended_at: self.now,
            exit: record.exit,
            automation,
            had: thread.had,
            asked: false,
            by_provider: record.exit == Exit::Served && self.provider_accounts.contains(&record.account),
            again_after: None,
            words: [None; Question::ALL.len()],
            before: [NOBODY; 2],
        };
        let number = self.first + self.kept.len() as u64;
        for (way, person) in [Person::Customer(record.customer), Person::Thread(record.conversation)].into_iter().enumerate() {
            if person != Person::Customer(CustomerId::NONE) {
                kept.before[way] = self.newest.insert(person, number).unwrap_or(NOBODY);
            }
        }
        self.kept.push_back(kept);
        self.settle();
    }

    /// Judges for good what is old enough, and the oldest where there are too many.
    fn settle(&mut self) {
        while let Some(oldest) = self.kept.front() {
            let is_over = self.now.since(oldest.ended_at) > WEEK;
            if !is_over && self.kept.len() <= self.kept_max {
                return;
            }
            let kept = *oldest;
            self.cut_short += u64::from(!is_over);
            let now = self.now;
            self.days.take(kept.ended_at, &kept.had, &kept.known(now), kept.automation == Automation::Contained);
            self.classes.entry(kept.class).or_insert_with(|| Sums::new(self.within)).judged.take(&kept, now);
            self.kept.pop_front();
            self.first += 1;
            if self.first.is_multiple_of(1 << 12) {
                // Who was not here for a week is nobody's return.
                let first = self.first;
                self.newest.retain(|_, number| *number >= first);
            }
        }
    }

    /// The figures as they stand at `now`, or at the newest moment that was heard of; `named` knows the names of classes. O(contacts that
    /// are remembered).
    pub fn report(&self, now: Timestamp, named: impl Fn(ClassName) -> String) -> Report {
        let now = now.max(self.now);
        let mut classes = self.classes.clone();
        for kept in &self.kept {
            if let Some(sums) = classes.get_mut(&kept.class) {
                sums.judged.take(kept, now);
            }
        }
        let mut all = Sums::new(self.within);
        for sums in classes.values() {
            all.tally.merge(&sums.tally);
            all.judged.add(&sums.judged);
        }
        // Ended contacts alone would flatter the containment. An open contact's class is not known yet.
        let handed_over = self.threads.values().filter(|thread| thread.is_handed_over && (thread.waits || thread.person));
        let handed_over = handed_over.count() as u64;
        all.judged.containment.had += handed_over;
        all.judged.containment.handed_over += handed_over;
        let classes = classes.into_iter().map(|(class, sums)| OfClass { class: named(class), figures: sums.figures() }).collect();
        Report {
            cut_short: self.cut_short,
            late_words: self.late_words,
            orders: self.orders,
            hand_overs: self.hand_overs,
            ..Report::new(now, all.figures(), classes)
        }
    }

    /// What machines did with contacts that ended since the day of a moment, by intent, as it stands at `now`. O(days × intents + contacts
    /// that are remembered).
    pub fn machines(&self, now: Timestamp, since: Timestamp) -> Machines {
        let now = now.max(self.now);
        let mut days = self.days.clone();
        self.kept
            .iter()
            .for_each(|kept| days.take(kept.ended_at, &kept.had, &kept.known(now), kept.automation == Automation::Contained));
        days.since(since)
    }
}

impl Kept {
    fn known(&self, now: Timestamp) -> Known {
        let solved = self.words[Question::Solved as usize].map(|word| word.value() == 1);
        Known { exit: self.exit, solved, again_after: self.again_after, age: now.since(self.ended_at) }
    }
}

impl Sums {
    fn new(within: Millis) -> Self {
        Self { tally: Tally::new(within.0), judged: Judged::default() }
    }

    fn figures(&self) -> Figures {
        Figures { summary: self.tally.summary(), judged: self.judged }
    }
}

impl Judged {
    fn take(&mut self, kept: &Kept, now: Timestamp) {
        self.record(&kept.known(now), kept.automation);
        if kept.asked {
            self.surveys.take(kept.words.iter().flatten().copied());
        } else if kept.by_provider {
            self.surveys.score(kept.words.iter().flatten().copied());
        }
    }
}
