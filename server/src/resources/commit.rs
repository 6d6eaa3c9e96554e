//! Decides on changes of resources, one at a time for the whole cluster: on the leader of the first cell.
//!
//! Only there are numbers assigned and claims granted, so two nodes cannot give one name to two tenants. An account or seat enters
//! the tenant's roster before its resource is stored, and leaves it after the resource is deleted.

use super::Resources;
use super::catalogue::in_force;
use super::kinds::{Config, ResourceKind, Surroundings};
use super::pools::seat_count;
use super::stored::{Numbers, Piece, Place, Retired, Stored};
use super::write::pointer;
use crate::channels::web::Web;
use serde::{Deserialize, Serialize};
use serde_json::Value;
use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;
use tidegate_channels::channel::{Channel, Confinement};
use tidegate_core::Tenant;
use tidegate_core::tenant::AccessChange;
use tidegate_feature::{Leader, NoReply, Resend};
use tidegate_http::Problem;
use tidegate_model::policy::AccountProfile;
use tidegate_model::port::PortError;
use tidegate_model::{AccountId, Millis, SeatId, TenantId};
use tidegate_router::http::AccessError;
use tidegate_router::http::workplace::resources::store_document;
use tidegate_router::node::{BootstrapError, TenantConfig};
use tokio::time::{Instant, sleep, timeout_at};

/// The topic of a forwarded change.
pub(super) const TOPIC: &str = "COMMIT RESOURCE";
/// How long a leader is looked for.
const PATIENCE: Duration = Duration::from_secs(10);
const PAUSE: Duration = Duration::from_millis(20);
/// Assigned numbers start above those that people choose.
const ACCOUNTS_FROM: u64 = 1_000;
const SEATS_FROM: u64 = 1_000_000;
/// A tenant's quotas unless it has others.
const RESOURCES_MAX: u32 = 200;
/// The most that any quota allows, if an AI agent counts once for all its seats.
const SEPARATE_RESOURCES_MAX: usize = 1_000;
pub(super) const FILES_MIB: u32 = 32;
/// How long a deleted AI agent has to hand over its contacts.
const HAND_OVER_MS: u64 = 10_000;
/// A piece that nothing names after this long was left by a change that broke off.
const ORPHAN_MS: u64 = 600_000;

/// One resource to store or delete.
#[derive(Serialize, Deserialize)]
pub(super) struct Change {
    pub(super) tenant: TenantId,
    pub(super) key: String,
    /// The revision that it was prepared from.
    pub(super) expected: Option<[u8; 32]>,
    pub(super) next: Option<Stored>,
    /// In place of all that: an account that the configuration file has taken away.
    #[serde(default)]
    pub(super) dropped: Option<Dropped>,
}

/// An account that the configuration file has taken away.
#[derive(Clone, Serialize, Deserialize)]
pub(super) struct Dropped {
    pub(super) place: Place,
    /// The inbox that has the number now, once the account was closed for it.
    pub(super) successor: Option<String>,
}

/// Why a change was not made. Problems are JSON, because they pass between nodes.
#[derive(Serialize, Deserialize)]
pub(super) enum Refusal {
    /// Another change came first.
    Changed,
    Refused(Value),
    /// It may have been stored.
    Unknown(Value),
}

impl From<Problem> for Refusal {
    fn from(problem: Problem) -> Self {
        Self::Refused(problem.body())
    }
}

fn unknown(problem: Problem) -> Refusal {
    Refusal::Unknown(problem.body())
}

impl Resources {
    pub(super) async fn commit(&self, change: Change) -> Result<(), Refusal> {
        let body = serde_json::to_vec(&change).map_err(|_| Problem::internal("the change cannot be forwarded"))?;
        let message = Leader::message(TOPIC, body);
        let until = Instant::now() + PATIENCE;
        let no_leader = || unknown(Problem::of_port(&PortError::AskAgain { leader: None }));
        let mut was_sent = false;
        while let Ok(sent) = timeout_at(until, self.leader.send(&message, Resend::Never)).await {
            let answer = match sent {
                Ok(Some(reply)) => serde_json::from_slice(&reply.body).ok(),
                Ok(None) => Some(self.decide(&change).await),
                Err(NoReply::Lost) => None,
                Err(NoReply::NoLeader) => continue,
            };
            match answer {
                // The change that came first may be this one, whose answer was lost.
                Some(Err(Refusal::Changed)) if was_sent => break,
                Some(answer) => return answer,
                None => was_sent = true,
            }
            if Instant::now() + PAUSE >= until {
                break;
            }
            sleep(PAUSE).await;
        }
        Err(no_leader())
    }

    /// Nothing unless this node leads.
    pub(super) async fn answer_commit(self: Arc<Self>, request: Vec<u8>) -> Option<Vec<u8>> {
        self.cells.first().cluster()?.reign()?;
        let change: Change = serde_json::from_slice(&request).ok()?;
        // A task of its own, so that a lost connection does not stop it half-way.
        serde_json::to_vec(&tokio::spawn(async move { self.decide(&change).await }).await.ok()?).ok()
    }

    async fn decide(&self, change: &Change) -> Result<(), Refusal> {
        let _turn = self.committing.lock().await;
        self.up_to_date().await?;
        let (tenant, documents) = (change.tenant, &self.catalogue.documents);
        if !self.catalogue.is_local(tenant) || self.catalogue.is_foreign(tenant) {
            return Err(Problem::of("busy", "the tenant is moving to another shard; try again").after(Millis(250)).into());
        }
        let before = documents.get::<Stored>(tenant, &change.key);
        if before.as_ref().map(Stored::revision) != change.expected {
            return Err(Refusal::Changed);
        }
        let old_numbers = documents.get::<Numbers>(tenant, "").unwrap_or_default();
        let (mut numbers, mut next) = (old_numbers.clone(), change.next.clone());
        match (&mut next, &before) {
            (Some(next), _) => self.admit(tenant, next, before.is_none(), &mut numbers).await?,
            (None, Some(before)) => self.retire(tenant, before, &mut numbers).await?,
            (None, None) => return self.note_dropped(tenant, change.dropped.clone(), numbers).await,
        }
        if numbers != old_numbers {
            store_document(&self.api, tenant, "", Some(numbers)).await?;
        }
        let kept = next.as_ref().map(Stored::piece_keys).unwrap_or_default();
        store_document(&self.api, tenant, &change.key, next).await.map_err(unknown)?;
        let replaced = before.iter().flat_map(Stored::piece_keys).filter(|key| !kept.contains(key)).collect();
        self.remove_pieces(tenant, replaced).await;
        self.free_names(tenant).await;
        Ok(())
    }

    /// Keeps the account's number from the API. Any account but an inbox's leaves the roster when its contacts have ended.
    async fn note_dropped(&self, tenant: TenantId, dropped: Option<Dropped>, mut numbers: Numbers) -> Result<(), Refusal> {
        let Some(Dropped { place: place @ (Place::Account(account) | Place::Inbox(account)), successor }) = dropped else {
            return Ok(());
        };
        numbers.reopened_for.remove(&account);
        numbers.reopened_for.extend(successor.map(|name| (account, name)));
        numbers.dropped_accounts.insert(account.into());
        if matches!(place, Place::Account(_)) && numbers.retired.iter().all(|one| one.place != place) {
            numbers.retired.push(Retired { place, at_ms: self.catalogue.documents.now_ms() });
        }
        store_document(&self.api, tenant, "", Some(numbers)).await?;
        Ok(())
    }

    /// The numbers of deleted resources that `next` has and `current` has not, one line each.
    pub(crate) async fn reused_numbers(&self, current: &[TenantConfig], next: &[TenantConfig]) -> Vec<String> {
        let numbers_of = |tenant: &TenantConfig| -> BTreeSet<(&'static str, u64)> {
            let accounts = tenant.accounts.iter().map(|(account, _)| ("account", u64::from(account.0)));
            accounts.chain(tenant.agents.iter().map(|(seat, _)| ("seat", seat.0))).collect()
        };
        let (documents, mut found) = (&self.catalogue.documents, Vec::new());
        for tenant in next {
            let Some(numbers) = documents.get::<Numbers>(tenant.id, "") else { continue };
            let before = current.iter().find(|old| old.id == tenant.id).map(numbers_of).unwrap_or_default();
            let added: Vec<_> = numbers_of(tenant).difference(&before).copied().collect();
            for (key, number) in added {
                let was_given = if key == "seat" {
                    numbers.chosen_seats.contains(&number) || (SEATS_FROM + 1..=numbers.last_seat).contains(&number)
                } else {
                    (numbers.chosen_accounts.contains(&number) || (ACCOUNTS_FROM + 1..=numbers.last_account).contains(&number))
                        && !numbers.dropped_accounts.contains(&number)
                };
                if !was_given || documents.list::<Stored>(tenant.id).iter().any(|one| one.settings[key] == number) {
                    continue;
                }
                // The assignment skips the numbers of agents and accounts that are no resources.
                let is_on_roster = move |machine: &Tenant| match key {
                    "seat" => machine.agent_name(SeatId(number)).is_some(),
                    _ => machine.accounts().iter().any(|one| u64::from(one.account.0) == number),
                };
                let is_leaving = numbers.retired.iter().any(|one| one.place.number() == (key, number));
                if is_leaving || !self.query(tenant.id, is_on_roster).await.unwrap_or(true) {
                    let id = tenant.id.0;
                    found.push(format!("tenant {id}: the {key} {number} belonged to a resource that was deleted; choose another"));
                }
            }
        }
        found
    }

    pub(super) async fn query<R: Send + 'static>(
        &self,
        tenant: TenantId,
        read: impl FnOnce(&Tenant) -> R + Send + 'static,
    ) -> Result<R, Problem> {
        self.cells.of(tenant).query(tenant, read).await.map_err(|error| Problem::of_port(&error))
    }

    /// Gives `next` its number, and checks it against quotas and claims. It writes nothing. A test passes the secrets and files
    /// that it has not stored.
    pub(super) async fn approve(
        &self,
        tenant: TenantId,
        next: &mut Stored,
        is_new: bool,
        numbers: &mut Numbers,
        unstored: Option<Confinement>,
    ) -> Result<(Config, Option<AccountProfile>), Problem> {
        let other_release = || Problem::of("contradictory", "the leader does not know this kind of resource");
        let kind = self.catalogue.kind(&next.kind).cloned().ok_or_else(other_release)?;
        self.check_quotas(tenant, next)?;
        // A test reserves nothing, so a PUT may take the number that it was assigned.
        let has_number = unstored.is_none() || kind.number_key().is_none_or(|key| next.settings.get(key).is_some());
        if is_new {
            self.number(tenant, &kind, next, numbers).await?;
        }
        let (catalogue, stored) = (Arc::clone(&self.catalogue), next.clone());
        let check = move || {
            let confinement = unstored.map_or_else(|| catalogue.contents(tenant, &stored), Ok)?;
            Ok(kind.check(&stored.settings, Surroundings { tenant, confinement: &confinement, tenant_now: None }))
        };
        let found = tokio::task::spawn_blocking(check).await.map_err(|_| Problem::internal("the check panicked"))?;
        let found =
            found.map_err(|error: super::stored::Unreadable| Problem::of("busy", error.to_string()).after(Millis(1_000)))?;
        let differs =
            || Problem::of("contradictory", "the leader refuses these settings; [resources] must be the same on every node");
        let config = found.config.ok_or_else(differs)?;
        self.check_claims(tenant, &next.key(), &config, has_number)?;
        self.check_knowledge(tenant, &config)?;
        self.check_names(&config)?;
        Ok((config, found.profile))
    }

    /// Approves `next`, and writes it into the roster.
    async fn admit(&self, tenant: TenantId, next: &mut Stored, is_new: bool, numbers: &mut Numbers) -> Result<(), Problem> {
        let node = self.cells.of(tenant);
        let (config, profile) = self.approve(tenant, next, is_new, numbers, None).await?;
        self.reserve_names(tenant, &config).await?;
        let written = match (config, profile) {
            (Config::Account(one), Some(profile)) => node.write_roster(tenant, &[(one.account.account, profile)], &[]).await,
            (Config::Ai(ai), _) => {
                self.resize_pool(&ai, next, numbers).await?;
                let profiles: Vec<_> = ai.profiles().collect();
                node.write_roster(tenant, &[], &profiles).await
            }
            _ => Ok(()),
        };
        written.map_err(|error| match error {
            BootstrapError::Port { cause, .. } => Problem::of_port(&cause),
            other => Problem::of("limit-reached", format!("the tenant's roster did not take it: {other}")),
        })
    }

    /// A number may be chosen only if the tenant never had it, so that nothing of an earlier holder passes to the new one.
    async fn number(&self, tenant: TenantId, kind: &ResourceKind, next: &mut Stored, numbers: &mut Numbers) -> Result<(), Problem> {
        let Some(key) = kind.number_key() else { return Ok(()) };
        let (given, is_seat) = (next.settings[key].as_u64(), matches!(kind, ResourceKind::Ai));
        let roster = self.query(tenant, move |machine| -> BTreeSet<u64> {
            let (seats, accounts) = (machine.agents().into_iter(), machine.accounts().into_iter());
            if is_seat { seats.map(|one| one.seat.0).collect() } else { accounts.map(|one| one.account.0.into()).collect() }
        });
        let mut roster = roster.await?;
        roster.extend(numbers.dropped_accounts.iter().filter(|_| !is_seat));
        let (from, last, chosen) = if is_seat {
            (SEATS_FROM, &mut numbers.last_seat, &mut numbers.chosen_seats)
        } else {
            (ACCOUNTS_FROM, &mut numbers.last_account, &mut numbers.chosen_accounts)
        };
        let is_free = |number: &u64| !(roster.contains(number) || chosen.contains(number) || (from + 1..=*last).contains(number));
        match given {
            Some(number) if !is_free(&number) => {
                let detail = format!("the tenant has or had the {key} {number}; leave it out, and a new one is assigned");
                return Err(Problem::of("already-taken", detail).at(pointer(key)));
            }
            Some(number) => _ = chosen.insert(number),
            None => {
                *last = ((*last).max(from) + 1..).find(is_free).unwrap_or_default();
                next.settings[key] = (*last).into();
            }
        }
        Ok(())
    }

    /// `has_number` is false while the number is only a placeholder.
    fn check_claims(&self, tenant: TenantId, key: &str, config: &Config, has_number: bool) -> Result<(), Problem> {
        match self.catalogue.taken(tenant, key, config) {
            Some((claim, taken)) if has_number || !["account", "seat"].contains(&claim.key.as_str()) => {
                Err(Problem::of("already-taken", taken).at(pointer(&claim.key)))
            }
            _ => Ok(()),
        }
    }

    /// A tenant that is over a quota can still change what it has, unless that takes more.
    pub(super) fn check_quotas(&self, tenant: TenantId, next: &Stored) -> Result<(), Problem> {
        let entries = self.catalogue.entries(tenant);
        let quotas = in_force(&entries).quotas;
        let stored: Vec<_> = entries.iter().filter_map(|entry| entry.stored.as_deref()).collect();
        let is_counted = |one: &Stored| self.catalogue.kind(&one.kind).is_none_or(|kind| !kind.is_single());
        let before = stored.iter().find(|one| one.key() == next.key());
        let most = quotas.as_ref().and_then(|quotas| quotas.resources_max).unwrap_or(RESOURCES_MAX);
        // By its kind, because a new AI agent has no seat number yet.
        let has_seats = |one: &Stored| self.catalogue.kind(&one.kind).is_some_and(|kind| kind.number_key() == Some("seat"));
        let weight = |one: &Stored| if has_seats(one) { u64::from(seat_count(&one.settings)) } else { u64::from(is_counted(one)) };
        let (count, old, new) =
            (stored.iter().map(|one| weight(one)).sum::<u64>(), before.map_or(0, |one| weight(one)), weight(next));
        if new > old && count - old + new > u64::from(most) {
            let seats = format!("; each seat of an AI agent counts as one, so this needs {}", count - old + new);
            let seats = if new > 1 { &seats } else { "" };
            let detail = format!("the tenant has {count} resources, and its quota resources_max allows {most}{seats}");
            return Err(Problem::of("limit-reached", detail));
        }
        if before.is_none() && is_counted(next) && stored.iter().filter(|one| is_counted(one)).count() >= SEPARATE_RESOURCES_MAX {
            let detail = format!("a tenant can have {SEPARATE_RESOURCES_MAX} resources, whatever its quota");
            return Err(Problem::of("limit-reached", detail));
        }
        let bytes = |one: &Stored| one.file_sizes.values().sum::<usize>();
        let (old, new) = (before.map_or(0, |one| bytes(one)), bytes(next));
        let most = quotas.and_then(|quotas| quotas.resource_files_mib).unwrap_or(FILES_MIB);
        if new > old && stored.iter().map(|one| bytes(one)).sum::<usize>() - old + new > (most as usize) << 20 {
            let detail = format!("the tenant's files would take more than {most} MiB, which is its quota resource_files_mib");
            return Err(Problem::of("limit-reached", detail).at("/files"));
        }
        Ok(())
    }

    /// Refuses to delete what another resource names, and notes the row of the roster that must go.
    async fn retire(&self, tenant: TenantId, before: &Stored, numbers: &mut Numbers) -> Result<(), Problem> {
        let mut accounts = in_force(&self.catalogue.entries(tenant)).accounts;
        accounts.0.retain(|one| (one.section, &one.account.name) != (before.kind.as_str(), &before.name));
        let is_mailbox = before.kind == tidegate_email::Email::SECTION;
        let mut inboxes = accounts.0.iter().filter(|one| is_mailbox && one.section == Web::SECTION);
        if let Some(inbox) = inboxes.find(|inbox| inbox.settings["email"]["mailbox"] == before.name) {
            let detail = format!("the inbox \"{}\" sends its e-mails through this mailbox", inbox.account.name);
            return Err(Problem::of("resource-in-use", detail));
        }
        let place = match self.catalogue.kind(&before.kind).map_or(Some("account"), ResourceKind::number_key) {
            Some("seat") => {
                let seat = before.settings["seat"].as_u64().unwrap_or_default();
                Place::Seat(seat, self.query(tenant, move |machine| machine.seat_access(SeatId(seat)).removals).await?)
            }
            Some(key) => {
                let account = before.settings[key].as_u64().and_then(|number| number.try_into().ok()).unwrap_or_default();
                if before.kind == Web::SECTION { Place::Inbox(account) } else { Place::Account(account) }
            }
            None => return Ok(()),
        };
        numbers.retired.push(Retired { place, at_ms: self.catalogue.documents.now_ms() });
        Ok(())
    }

    /// On the leader: takes the rows of deleted resources out of the roster. An account stays until its contacts have ended.
    pub(super) async fn clear_retired(&self, tenant: TenantId) {
        let documents = &self.catalogue.documents;
        let is_leader = self.cells.first().cluster().is_none_or(|cluster| cluster.reign().is_some());
        if !is_leader
            || !self.catalogue.is_local(tenant)
            || documents.get::<Numbers>(tenant, "").is_none_or(|numbers| numbers.retired.is_empty())
        {
            return;
        }
        let _turn = self.committing.lock().await;
        let Some(mut numbers) = self.up_to_date().await.ok().and_then(|()| documents.get::<Numbers>(tenant, "")) else { return };
        let (count, mut left) = (numbers.retired.len(), Vec::new());
        for retired in numbers.retired {
            if !self.is_cleared(tenant, retired).await {
                left.push(retired);
            }
        }
        numbers.retired = left;
        if numbers.retired.len() < count {
            let _tried_again = store_document(&self.api, tenant, "", Some(numbers)).await;
        }
    }

    async fn is_cleared(&self, tenant: TenantId, Retired { place, at_ms }: Retired) -> bool {
        let (key, number) = place.number();
        let may_wait = self.catalogue.documents.now_ms() < at_ms + HAND_OVER_MS;
        if matches!(place, Place::Seat(..)) && !self.clear_pool(tenant, SeatId(number), may_wait).await {
            return false;
        }
        // The deletion broke off, or the file has the number now.
        if self.catalogue.entries(tenant).iter().any(|entry| entry.settings[key] == number) {
            return true;
        }
        match place {
            Place::Account(account) | Place::Inbox(account) => {
                // Nothing would tell an agent that replies no longer reach the visitors of an inbox.
                let ends_contacts = matches!(place, Place::Inbox(_));
                self.cells.of(tenant).remove_account(tenant, AccountId(account), ends_contacts).await.unwrap_or(false)
            }
            Place::Seat(seat, removals) => {
                let is_busy = move |machine: &Tenant| machine.seats().iter().any(|one| one.seat.0 == seat && one.used > 0);
                if may_wait && self.query(tenant, is_busy).await.unwrap_or(true) {
                    return false;
                }
                let removed = self.api.change_access(tenant, SeatId(seat), removals, AccessChange::Remove).await;
                matches!(removed, Ok(()) | Err(AccessError::UnknownAgent))
            }
        }
    }

    /// Removes these pieces, and those that changes which broke off have left.
    async fn remove_pieces(&self, tenant: TenantId, mut keys: Vec<String>) {
        let documents = &self.catalogue.documents;
        let named: BTreeSet<_> = documents.list::<Stored>(tenant).iter().flat_map(Stored::piece_keys).collect();
        if documents.count::<Piece>(tenant) > named.len() + keys.len() {
            let is_orphan = |piece: &Piece| !named.contains(&piece.key) && piece.written_ms + ORPHAN_MS < documents.now_ms();
            keys.extend(documents.list::<Piece>(tenant).into_iter().filter(is_orphan).map(|piece| piece.key));
        }
        for key in keys {
            if store_document::<Piece>(&self.api, tenant, &key, None).await.is_err() {
                return;
            }
        }
    }
}
