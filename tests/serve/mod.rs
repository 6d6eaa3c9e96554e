//! `tidegate serve`, the real binary in a process of its own: what customers, agents and operators meet.
//!
//! | file | what it proves |
//! |---|---|
//! | `life.rs` | a contact from the first word to the wrap-up; a drain; what is told at the start |
//! | `kill.rs`, built by `smoke.rs` | `kill -9` in the middle of a conversation loses, repeats and reorders nothing |
//! | `cluster/` | three nodes: a killed leader is replaced within moments, and nothing acknowledged is lost or changed |
//! | `shards/` | several shards and edges: any node serves any tenant, and one shard's failure is not another's |
//! | `files.rs` | a file up, sent, read by both sides, over a `kill -9` at each step |
//! | `erased.rs` | no file holds what was said; who is erased cannot be read by anybody, and everybody else can |
//! | `backup.rs` | a node goes on from a backup that was made while it served; damage and small disks are refused |
//! | `golden.rs` | what version 1 left on its disk is read, decided again and gone on with |
//! | `admin.rs` | tokens, figures, a policy with faults and one without |
//! | `reload.rs` | a reload is taken whole or refused whole; a service manager is told |
//! | `configured.rs` | edits made while stopped are applied; a conflict with the API is reported |
//! | `access.rs` | leases end; removed and disabled agents lose access; allow-lists, identities and rates |
//! | `tuned.rs` | what `tidegate tune` writes is checked, loaded and active as the very text |
//! | `wechat.rs` | customers in WeChat, with the platform's stand-in in a process of its own, over kills at each step |
//! | `webhooks.rs` | the guide's own provider, connected by a profile: signed messages in, answers out, over a `kill -9` |
//! | `mail/` | e-mail in and out, with Postfix, Dovecot, swaks and dkimpy |
//! | `providers.rs` | a provider account's health is in status and metrics; its customers are surveyed |
//! | `peak_plans.rs` | peak plans are switched over the API, expire, and are read back from stored data |
//! | `look_ahead.rs` | a forecast starts from the live state, and bad requests are refused |
//! | `workforce/` | forecast, schedule and publish on a node; roles; schedules survive a restart and a change of leader |
//! | `traces.rs` | traces to somebody else's collector; its secret is in no log |
//! | `monitoring.rs` | dashboards, alerts, the unit and the packages fit the node |
//! | `answers.rs` | every message that was said is reviewed, and tried with a FAQ |
//! | `outcomes.rs` | the customer says whether it is solved, an order is made and done, and the log knows both |
//! | `ai.rs` | an AI agent answers, hands over with a summary, and keeps nobody from a person |
//! | `explained.rs` | whoever asks about his own contact is told, and the log has question and answer |
//! | `alerts.rs` | conversations are reviewed while they run, and the log's review finds the same |
//! | `trust.rs` | what an AI agent is trusted with follows from its outcomes, without a restart |
//! | `breaker.rs` | an AI agent whose provider is down: the seat pauses, and no offer comes after that input; silence is no success |
//! | `connections.rs` | a small open-file limit: surplus connections are refused and the log goes on; idle clients are closed |
//! | `overload/` | a late node refuses new customers on every channel, fairly, and keeps serving the others |
//! | `history/` | reports, search, erasure and retention on SQLite and PostgreSQL, through kills, outages and an expired log |
//! | `tenancy/` | grants end and sessions renew; one-time codes; conditional writes; customers' own ids; each tenant's limits |
//! | `life_cycle/` | every kind of stored data is exported, erased, expired, moved and deleted as the registry says |
//! | `lifetime.rs` | memory and restart time after five million customers (long tier) |
//! | `damage.rs` | each file of a data directory, deleted or damaged, is repaired or named; a backup never drops a key |
//! | `disk.rs` | a full disk and a failing fdatasync: nothing more is acknowledged, and it is said |
//!
//! `TIDEGATE_NIGHTLY=1` raises the number of kills.

mod access;
mod admin;
mod ai;
mod ai_cards;
mod ai_channels;
mod ai_dialogue;
mod ai_drafts;
mod ai_forms;
mod ai_knowledge;
mod ai_replay;
mod ai_tools;
mod ai_trainee;
mod alerts;
mod answers;
mod backup;
mod breaker;
pub(crate) mod campaigns;
mod clients;
pub(crate) mod clock;
mod cluster;
pub mod configured;
mod connections;
mod conversations;
mod customers;
mod damage;
mod disk;
mod erased;
mod expired_log;
mod explained;
mod files;
mod golden;
mod growing;
pub(crate) mod history;
mod identity;
mod inbox;
mod installation_backup;
mod jobs;
mod life;
mod life_cycle;
mod lifetime;
pub(crate) mod look_ahead;
pub mod mail;
mod models;
mod monitoring;
mod object_storage;
mod outbound_messages;
mod outcomes;
mod overload;
mod peak_plans;
mod providers;
mod proxy;
mod reload;
mod resources;
mod restored;
mod rotation;
mod shards;
mod shutdown;
pub mod talk;
mod tasks;
pub(crate) mod tenancy;
mod traces;
mod trust;
mod tuned;
mod unavailable;
mod video;
mod web_chat;
mod webhooks;
mod wechat;
mod workforce;
mod workplace;
