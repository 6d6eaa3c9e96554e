//! A scripted agent at a desk: follows the roster, accepts offers, answers each message, and ends each contact when its work is done.
//!
//! Work slows down with the number of contacts at once, as in the simulator. A call is accepted by the agent's phone.

use crate::api::{ATTEMPT_MAX, PAUSE, RETRY_MAX};
use crate::customer::{Brief, FOLLOW_UPS};
use crate::run::{Run, Stage};
use crate::{Channel, Error};
use serde_json::{Value, json};
use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;
use tidegate_channels::client::{ClaimSeen, ClientError, DeskClient, DeskEvent, ItemSeen, OfferSeen};
use tokio::sync::watch;
use tokio::time::{Instant, sleep, sleep_until, timeout};

const REPLY: &str = "好的，我来帮您查一下。 Let me check that for you.";
/// How long a desk listens after the last contact, for notices that are still on their way.
const LINGER: Duration = Duration::from_millis(500);

struct Claim {
    conversation: String,
    contact: u64,
    /// Whether the items being read are those of another contact of a returning customer.
    is_reading_history: bool,
    assigned: Instant,
    brief: Option<Brief>,
    /// Work done so far, at the pace of an agent with one contact.
    done: Duration,
    /// The newest item that was read, and whether the customer has more to say.
    read: u32,
    awaits_customer: bool,
    /// When wrap-up ends, once it has begun.
    wrap_up: Option<Instant>,
}

pub struct Agent {
    run: Arc<Run>,
    number: usize,
    token: String,
    desk: DeskClient,
    claims: BTreeMap<String, Claim>,
    /// When `done` was last brought up to date.
    counted: Instant,
    /// Changes of the roster that were made, and what they ask for.
    changes: usize,
    is_on_duty: bool,
}

impl Agent {
    pub async fn sign_in(run: Arc<Run>, number: usize) -> Result<Self, Error> {
        let token = run.target.hire(&run.script, number).await?;
        let desk = DeskClient::among(&run.target.bases(number), &token).await;
        let desk = desk.map_err(|error| Error::Failed(format!("an agent cannot sign in: {error}")))?;
        Ok(Self { run, number, token, desk, claims: BTreeMap::new(), counted: Instant::now(), changes: 0, is_on_duty: false })
    }

    /// `is_running` is none before the start, and false after the last contact.
    pub async fn work(mut self, mut is_running: watch::Receiver<Option<bool>>) {
        let mut leaves = None;
        loop {
            let has_started = is_running.borrow().is_some();
            let change = self.run.script.shifts[self.number].changes.get(self.changes).filter(|_| has_started);
            let change = change.map(|(after, is_on_duty)| (self.run.start() + *after, *is_on_duty));
            let step = self.claims.iter().map(|(id, claim)| (self.due(claim), id.clone())).min();
            let at = |at: Option<Instant>| async move {
                match at {
                    Some(at) => sleep_until(at).await,
                    None => std::future::pending().await,
                }
            };
            tokio::select! {
                biased;
                () = at(step.as_ref().map(|step| step.0)) => self.step(&step.map(|step| step.1).unwrap_or_default()).await,
                () = at(change.map(|change| change.0)) => {
                    (self.changes, self.is_on_duty) = (self.changes + 1, change.is_some_and(|change| change.1));
                    self.show_presence().await;
                }
                event = self.desk.next_event() => match event {
                    Ok(event) => self.take(event).await,
                    Err(_) => self.reconnect().await,
                },
                Ok(()) = is_running.changed() => leaves = (*is_running.borrow() == Some(false)).then(|| Instant::now() + LINGER),
                () = at(leaves) => break,
            }
        }
        for id in std::mem::take(&mut self.claims).into_keys() {
            self.act(json!({ "type": "wrap_up", "claim": id, "code": "done" })).await;
        }
        drop(timeout(ATTEMPT_MAX, self.desk.sign_out()).await);
    }

    /// Starts afresh at any node. The snapshot and the conversations are then sent again.
    async fn reconnect(&mut self) {
        self.desk.cut();
        sleep(PAUSE).await;
        match DeskClient::among(&self.run.target.bases(self.number), &self.token).await {
            Ok(desk) => self.desk = desk,
            Err(error) => self.run.error("agent", error),
        }
    }

    /// Sends a command under one id until it is answered. False if it was rejected, as when the customer left first.
    async fn act(&mut self, frame: Value) -> bool {
        let (id, began) = (self.desk.fresh_id(), Instant::now());
        while began.elapsed() < RETRY_MAX {
            match timeout(ATTEMPT_MAX, self.desk.submit(frame.clone(), &id)).await {
                Ok(answer @ (Ok(_) | Err(ClientError::Refused { status: ..500, .. }))) => {
                    self.run.meter.lock().agents.record(began.elapsed());
                    return answer.is_ok();
                }
                _ => self.reconnect().await,
            }
        }
        self.run.meter.lock().agents.record(began.elapsed());
        self.run.error("agent", "no acknowledgement");
        false
    }

    async fn show_presence(&mut self) {
        let paused = json!({ "type": "presence", "state": "paused", "reason": "break" });
        self.act(if self.is_on_duty { json!({ "type": "presence", "state": "ready" }) } else { paused }).await;
    }

    /// How many times longer a contact's work takes beside the others.
    fn slow_down(&self, claim: &Claim) -> f64 {
        let scenario = self.run.script.scenario();
        let channel = claim.brief.and_then(|brief| scenario.demand.get(brief.demand)?.channel.as_ref());
        let curve = scenario.channel.iter().find(|one| Some(&one.name) == channel).map_or(&[][..], |one| &one.slow_down);
        let active = self.claims.values().filter(|claim| claim.wrap_up.is_none()).count();
        let factors = &scenario.group[self.run.script.shifts[self.number].group].handle_factor;
        let own = claim.brief.and_then(|brief| factors.get(&scenario.demand.get(brief.demand)?.name));
        curve.get(active.saturating_sub(1)).or(curve.last()).unwrap_or(&1.0) * own.unwrap_or(&1.0)
    }

    /// Credits the work since the last change. It must come before any change of the number of contacts.
    fn count_work(&mut self) {
        let passed = std::mem::replace(&mut self.counted, Instant::now()).elapsed();
        let shares: Vec<_> = self.claims.values().map(|claim| passed.div_f64(self.slow_down(claim))).collect();
        self.claims.values_mut().zip(shares).for_each(|(claim, share)| claim.done += share);
    }

    fn due(&self, claim: &Claim) -> Instant {
        let work = claim.brief.unwrap_or_default().work;
        claim.wrap_up.unwrap_or_else(|| match claim.awaits_customer {
            true => claim.assigned + work + RETRY_MAX,
            false => self.counted + work.saturating_sub(claim.done).mul_f64(self.slow_down(claim)),
        })
    }

    async fn step(&mut self, id: &str) {
        if self.claims.get(id).is_some_and(|claim| claim.wrap_up.is_none()) {
            self.act(json!({ "type": "end", "claim": id })).await;
            self.wrap_up(id);
        } else {
            self.act(json!({ "type": "wrap_up", "claim": id, "code": "done" })).await;
            self.release(id);
        }
    }

    fn assign(&mut self, seen: &ClaimSeen) {
        self.count_work();
        self.run.note(&seen.conversation, |entry| entry.assigned.extend([seen.contact]));
        self.run.advance(&seen.conversation, Stage::Assigned);
        self.claims.entry(seen.claim.clone()).or_insert_with(|| Claim {
            conversation: seen.conversation.clone(),
            contact: seen.contact,
            is_reading_history: false,
            assigned: Instant::now(),
            brief: None,
            done: Duration::ZERO,
            read: 0,
            awaits_customer: true,
            wrap_up: None,
        });
        if seen.wrap_up_until.is_some() {
            self.wrap_up(&seen.claim);
        }
    }

    fn wrap_up(&mut self, id: &str) {
        self.count_work();
        if let Some(claim) = self.claims.get_mut(id) {
            claim.wrap_up.get_or_insert(Instant::now() + claim.brief.unwrap_or_default().wrap_up);
            self.run.advance(&claim.conversation, Stage::Ended);
        }
    }

    fn release(&mut self, id: &str) {
        self.wrap_up(id);
        self.claims.remove(id);
    }

    async fn offered(&mut self, offer: OfferSeen) {
        if !offer.channel.contains(Channel::Voice.name()) && self.act(json!({ "type": "accept", "offer": offer.offer })).await {
            self.run.note(&offer.conversation, |entry| entry.assigned.extend([offer.contact]));
            self.run.advance(&offer.conversation, Stage::Assigned);
        }
    }

    async fn read(&mut self, item: ItemSeen) {
        let is_its = |claim: &Claim| claim.conversation == item.conversation && claim.wrap_up.is_none() && claim.read < item.n;
        let Some((id, claim)) = self.claims.iter_mut().find(|(_, claim)| is_its(claim)) else { return };
        claim.read = item.n;
        if item.kind == "began" {
            claim.is_reading_history = item.contact != claim.contact;
        }
        if claim.is_reading_history {
            return;
        }
        if let Some(brief) = Brief::find(&item.text) {
            claim.brief = Some(brief);
            claim.awaits_customer = [Channel::Web as usize, Channel::Wechat as usize].contains(&brief.channel);
        }
        claim.awaits_customer &= item.text != FOLLOW_UPS[FOLLOW_UPS.len() - 1];
        if item.kind == "customer" {
            let reply = json!({ "type": "send", "claim": id, "text": REPLY });
            self.act(reply).await;
        }
    }

    async fn take(&mut self, event: DeskEvent) {
        let presence = match event {
            DeskEvent::Snapshot(seat) => {
                let gone = self.claims.keys().filter(|id| seat.claims.iter().all(|claim| claim.claim != **id));
                gone.cloned().collect::<Vec<_>>().iter().for_each(|id| self.release(id));
                seat.claims.iter().for_each(|claim| self.assign(claim));
                for offer in seat.offers {
                    self.offered(offer).await;
                }
                seat.presence
            }
            // The node takes an agent off duty who missed an offer or a call. Other changes echo the agent's own.
            DeskEvent::Presence(presence) if presence != "ready" => presence,
            DeskEvent::Offered(offer) => return self.offered(offer).await,
            DeskEvent::Assigned(claim) => return self.assign(&claim),
            DeskEvent::Item(item) => return self.read(item).await,
            DeskEvent::WrapUp { claim, .. } => return self.wrap_up(&claim),
            DeskEvent::Released { claim } => return self.release(&claim),
            _ => return,
        };
        if (presence == "ready") != self.is_on_duty {
            self.show_presence().await;
        }
    }
}
