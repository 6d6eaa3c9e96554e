//! The first version of the deciding code that has each behaviour.
//!
//! A released version never changes: 6 and below are in `bff9ba36`, 7 and 8 in `101e0dad`, 9 and 10 in `d714a788`. A new behaviour
//! gets a row here, and the code asks `version >= since::ROW`.

/// A conversation stays in memory for the whole idle time after its contact has left.
pub const IDLE_AFTER_EXIT: u32 = 2;
/// A message that did not reach the customer, or may not have, is a transcript item.
pub const DELIVERY_ITEMS: u32 = 2;
/// A supervisor's assignment and an invitation may also take the units of parked contacts.
pub const PARKED_UNITS: u32 = 3;
/// A contact walks ranks among more than 256 supply classes instead of 2,048, which changes its counted work.
pub const EARLY_RANK_WALK: u32 = 3;
/// A contact whose provider takes no more answers is not offered until the customer writes again.
pub const ANSWER_LIMITS: u32 = 4;
/// The digest of outputs is a chain of their own digests.
pub const OUTPUT_DIGESTS: u32 = 4;
/// A file that was overtaken on its way says by how much, as a text does.
pub const LATE_FILES: u32 = 5;
/// A tenant can be exported, and imported into another log.
pub const MOVES: u32 = 6;
/// No contact waits for ever beside a ready agent: exclusions lapse, a transfer reaches the colleague that it names, capacity
/// is held for overdue contacts that need several units, and inactivity does not end a waiting contact.
pub const LIVENESS: u32 = 7;
/// Policies may set `exclude_for`, deadlines in opening hours and a random selection.
pub const POLICY_OPTIONS: u32 = 7;
/// Policies may have peak plans.
pub const PEAK_PLANS: u32 = 7;
/// Unused lanes are freed.
pub const FREED_LANES: u32 = 7;
/// An idle conversation is evicted before a new one is refused.
pub const EVICTION: u32 = 7;
/// Agents can be disabled and removed.
pub const ACCESS: u32 = 7;
/// A tenant remembers the names behind its symbols.
pub const NAMES: u32 = 7;
/// E-mail is an input.
pub const MAIL: u32 = 7;
/// Events and recordings of calls are inputs.
pub const CALLS: u32 = 7;
/// Annotations are inputs.
pub const ANNOTATIONS: u32 = 7;
/// Contacts can be tasks, with preferred agents, and can be changed or cancelled. Steps, dispositions and decline reasons are
/// outputs. A message just after the end of a contact returns to its queue, class and agent.
pub const TASKS: u32 = 8;
/// Queues may have their own selection, simultaneous offers, overflow by expected wait and skipped steps.
pub const QUEUE_ROUTING: u32 = 8;
/// Accounts can be removed.
pub const ACCOUNT_REMOVAL: u32 = 9;
/// A full tenant evicts a conversation that has been idle for only seconds.
pub const EARLY_EVICTION: u32 = 9;
/// An agent who declines a contact gets other waiting contacts first.
pub const LAST_RESORT: u32 = 9;
/// Expected waits take into account whether an agent is ready.
pub const STAFFED_WAITS: u32 = 9;
/// Transfers obey opening hours and queue limits.
pub const TRANSFER_RULES: u32 = 9;
/// A call or a callback takes the whole agent.
pub const WHOLE_AGENT: u32 = 9;
/// A missed offer ends no pause.
pub const PAUSE_STAYS: u32 = 9;
/// Opening hours follow a corrected clock.
pub const CLOCK_OFFSET: u32 = 9;
/// An offer to a disconnected agent goes to a free colleague.
pub const PASSED_ON_OFFERS: u32 = 9;
/// Policy payloads and snapshots are made of tagged sections.
pub const SECTIONS: u32 = 9;
/// Cancelled contacts are counted apart from refused ones.
pub const CANCELLED_TOTAL: u32 = 9;
/// An output says that an offer was lost to a colleague.
pub const TAKEN_OFFERS: u32 = 9;
/// Queues may be asynchronous: an agent keeps a conversation without using capacity. Contacts can be snoozed, resumed and reopened.
pub const ASYNC_QUEUES: u32 = 10;
/// A routing rule in a policy's text may have a name.
pub const NAMED_ROUTES: u32 = 10;
/// Contacts have a direction, and may end as missed, not connected or abandoned in a menu. A bounced reply reopens its conversation.
/// E-mail may come from and go to third parties. There are more kinds of annotation than profiles and tags.
pub const OUTCOMES: u32 = 10;
/// A tenant can be deleted, and an account can be closed while it is in use.
pub const DELETION: u32 = 10;
/// An agent can sign in without a desk, and then stays over restarts. An output says why a contact returned to its queue.
pub const DESKLESS_AGENTS: u32 = 10;
/// Tasks may have a start time and their own timeout. A change may be conditional, and may come during wrap-up.
pub const TASK_TIMES: u32 = 10;
/// An AI agent's exclusion after a transfer lapses if nobody else on the roster could serve the contact.
pub const SOLE_AI: u32 = 10;
/// The tenant remembers when a seat passed between a person and an AI agent.
pub const AI_CHANGES: u32 = 10;
/// A contact whose call a node cuts ends as failed, not as abandoned.
pub const FAILED_CALLS: u32 = 10;
/// Every table of a running tenant can grow.
pub const GROWTH: u32 = 10;
/// While the table of conversations is full, their timers are armed in stages, so that an evicted one soon leaves nothing behind.
pub const STAGED_TIMERS: u32 = 10;
/// Tool calls, forms, pictures, choices and verified ids are annotations. A hand-over may set a class, and a customer's message may
/// name the one that it answers.
pub const AI_STEPS: u32 = 10;
/// Calls have records, outside parties and collected digits, and can be forwarded. An agent may be unreachable during an offer.
/// A caller has one callback at a time. Chats can have video.
pub const CALL_DETAILS: u32 = 10;
/// Outbound campaigns: their attempts are inputs, and queues may keep agents free for inbound contacts.
pub const CAMPAIGNS: u32 = 10;
/// A conversation that leaves memory while an input for it waits in the log continues with its item numbers.
pub const RECENTLY_CLOSED: u32 = 10;
/// A task that its agent ends is served, even if its customer wrote and got no reply.
pub const COMPLETED_TASKS: u32 = 11;
/// A task, a ticket or an e-mail may be transferred to a queue that refuses new contacts.
pub const DEFERRED_TRANSFERS: u32 = 11;
/// In an asynchronous queue, a customer's End chat, silence or a refused delivery ends no contact that is owed an answer. Queues may
/// set how they close answered contacts, assign e-mail and share conversations. An e-mail may be transferred to an agent who is signed out.
pub const OWED_WORK: u32 = 11;
/// A reply in a ticket goes to its customer, and their answer to the ticket. Tickets may have an assignee.
pub const TICKET_REPLIES: u32 = 11;
/// A platform can cancel a contact that an agent is serving.
pub const FORCED_CANCEL: u32 = 11;
/// A tenant keeps the progress and timers of its conversations' behaviours.
pub const BEHAVIOURS: u32 = 11;
/// The nodes keep tenants' records in the record store. It changes no decision.
pub const RECORD_STORE: u32 = 11;
/// Changes of customers, and erasures of former agents, are logged. They change no decision.
pub const CUSTOMER_EVENTS: u32 = 11;
/// An AI agent logs each turn, and only one that answers counts as a reply.
pub const AI_TURNS: u32 = 11;
/// A hand-over may carry a message that is sent only if it succeeds. A written contact that is handed over to a closed asynchronous
/// queue waits there.
pub const HAND_OVER_PROMISES: u32 = 11;
/// A channel may say what the customer's next message is: a card, a click, a recall or a transcript.
pub const FACTS: u32 = 11;
/// Customers' voice messages are transcribed. It changes no decision.
pub const VOICE_TRANSCRIPTS: u32 = 11;
/// Agents' phones are connected before a campaign dials for them, and a progressive call that is answered as its agent pauses still
/// reaches that agent.
pub const STANDBY: u32 = 11;
/// A call's transcript says when its recording could not be stored. It changes no decision.
pub const LOST_RECORDINGS: u32 = 11;
/// A callback that the carrier did not place costs none of its attempts.
pub const UNPLACED_CALLBACKS: u32 = 11;
/// A policy's `agent_levels`.
pub const AGENT_LEVELS: u32 = 11;
