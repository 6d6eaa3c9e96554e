//! The wall's stream: a floor at a glance, pushed twice a second to large screens.
//!
//! One view serves every viewer: it is asked of the tenants' machines at most four times a second, whoever watches, in one short
//! question each between two batches (linear in seats and queues). What machines do not count (served, service level, codes of
//! wrap-ups, oldest waits) comes from the views beside the deciding thread. Shape: `docs/reference/protocol.md`, "Wall". It refuses to
//! know conversations.
//!
//! Drive it: `GET /v1/wall/events?token=…`, scope viewer; `EventSource` cannot set headers, hence the parameter.

mod merge;

use super::Api;
use super::held_grant::HeldGrant;
use super::request::Asked;
use super::shards::OwnRequest;
use axum::body::{Body, Bytes};
use axum::http::{HeaderValue, header};
use axum::response::{IntoResponse, Response};
use futures_util::future::join_all;
use futures_util::stream;
use serde_json::{Value, json};
use std::collections::{HashMap, VecDeque};
use std::convert::Infallible;
use std::sync::Arc;
use std::time::Duration;
use tidegate_cell::gauge::Gauges;
use tidegate_core::tenant::{QueueView, SeatView};
use tidegate_http::Problem;
use tidegate_model::ShardId;
use tidegate_model::fair::FAIREST_PPM;
use tidegate_model::ids::TenantId;
use tidegate_model::name::{ClassName, QueueName, ReasonName};
use tidegate_model::output::Presence;
use tidegate_model::policy::Code;
use tidegate_model::time::Timestamp;
use tidegate_node::shares::Shares;
use tidegate_node::statistics::{ClassWaits, Evenness, REFUSALS, Tally, WINDOW};
use tokio::sync::Mutex;
use tokio::time::{Instant, MissedTickBehavior, interval};

pub(super) const PATH: &str = "/v1/wall/events";
/// How long another shard may take to send its view.
const SHARD_WITHIN: Duration = Duration::from_secs(1);
/// Viewers at once with one tenant's tokens, and with node-wide ones.
pub const VIEWERS_MAX: usize = 64;
/// How often a view is pushed: twice a second, so that a change is on the screen within one.
pub const PUSH: Duration = Duration::from_millis(500);
/// How old a pushed view may be. Half a push: a viewer's own tick, a hair early, must not get its last view again.
const FRESH: Duration = Duration::from_millis(250);
/// How far back rates look, in views.
const RATE_VIEWS: usize = 240;
/// Codes of wrap-ups in a view, of one tenant.
const CODES_SHOWN: usize = 12;
/// Rules of the review that a wall shows.
const FINDINGS_SHOWN: usize = 8;

/// The view that all viewers share.
pub(super) struct Wall {
    seats: Arc<Shares>,
    views: Mutex<Views>,
    /// Apart from `views`, so that a slow shard delays no tenant's own wallboard.
    others: Mutex<Option<(Instant, OtherViews)>>,
}

/// The view of each other shard; none for one that did not answer.
type OtherViews = Arc<[(ShardId, Option<Value>)]>;

#[derive(Default)]
struct Views {
    /// By tenant (none: all), so that a grant of one sees one.
    kept: Vec<(Option<TenantId>, Kept)>,
}

struct Kept {
    made: Instant,
    frame: Bytes,
    /// When, log time, offered and left: the newest last.
    past: VecDeque<(Instant, u64, u64, u64)>,
    /// The shards that are missing from it.
    silent: Vec<ShardId>,
}

impl Wall {
    pub(super) fn new(gauges: &Gauges) -> Self {
        Self { seats: Shares::new(gauges, "wall_viewers", VIEWERS_MAX), views: Mutex::default(), others: Mutex::default() }
    }

    /// At most [`FRESH`] old.
    async fn other_views(&self, api: &Api) -> OtherViews {
        let mut kept = self.others.lock().await;
        if let Some((_, views)) = kept.as_ref().filter(|(made, _)| made.elapsed() < FRESH) {
            return Arc::clone(views);
        }
        let ask = |shard: ShardId| async move {
            (shard, api.people().ask_shard::<Value>(shard, json!(OwnRequest::Wallboard), SHARD_WITHIN).await.ok())
        };
        let asked: Vec<_> = api.people().other_shards().into_iter().map(|shard| ask(shard.id)).collect();
        let views: OtherViews = join_all(asked).await.into();
        *kept = Some((Instant::now(), Arc::clone(&views)));
        views
    }

    /// The view as it stands, at most [`FRESH`] old.
    async fn frame(&self, api: &Api, only: Option<TenantId>) -> Bytes {
        let is_of_all_shards = only.is_none() && api.people().sharded().is_some();
        let others = if is_of_all_shards { self.other_views(api).await } else { OtherViews::default() };
        let mut views = self.views.lock().await;
        let now = Instant::now();
        let at = views.kept.iter().position(|(tenant, _)| *tenant == only);
        if let Some(at) = at
            && now.duration_since(views.kept[at].1.made) < FRESH
        {
            return views.kept[at].1.frame.clone();
        }
        let mut past = at.map(|at| std::mem::take(&mut views.kept[at].1.past)).unwrap_or_default();
        let (mut view, mut silent) = (look(api, only).await, Vec::new());
        for (shard, theirs) in others.iter() {
            match theirs {
                Some(theirs) => merge::merge(&mut view, theirs),
                None => silent.push(*shard),
            }
        }
        if is_of_all_shards {
            view["silent_shards"] = json!(silent);
        }
        // The totals jump when a shard leaves the view or returns, and that is no traffic.
        if at.is_some_and(|at| views.kept[at].1.silent != silent) {
            past.clear();
        }
        let count = |name: &str| view["totals"][name].as_u64().unwrap_or(0);
        past.push_back((now, view["log_time"].as_u64().unwrap_or(0), count("offered"), count("left")));
        if past.len() > RATE_VIEWS {
            past.pop_front();
        }
        rates(&mut view, &past);
        let frame = Bytes::from(format!("event: wall\ndata: {view}\n\n"));
        let kept = Kept { made: now, frame: frame.clone(), past, silent };
        match at {
            Some(at) => views.kept[at].1 = kept,
            None => views.kept.push((only, kept)),
        }
        frame
    }
}

/// What came and went in a minute, and how fast log time runs, from the oldest view kept to the newest.
fn rates(view: &mut Value, past: &VecDeque<(Instant, u64, u64, u64)>) {
    let (Some(first), Some(last)) = (past.front(), past.back()) else { return };
    let seconds = last.0.duration_since(first.0).as_secs_f64();
    if seconds < 0.5 {
        return;
    }
    let a_minute = |from: u64, to: u64| (to.saturating_sub(from) as f64 * 60.0 / seconds).round();
    view["rates"] = json!({ "in_per_min": a_minute(first.2, last.2), "out_per_min": a_minute(first.3, last.3) });
    view["speed"] = json!((last.1.saturating_sub(first.1) as f64 / 1_000.0 / seconds).round().max(1.0));
}

/// The view of this shard's tenants, or of one.
pub(super) async fn look(api: &Api, only: Option<TenantId>) -> Value {
    let cells = api.cells();
    let log_time = only.map_or(cells.first(), |tenant| cells.of(tenant)).cell().log_time();
    let tenants: Vec<TenantId> =
        cells.all().iter().flat_map(|node| node.residents()).filter(|id| !api.people().is_elsewhere(*id)).collect();
    let (mut queues, mut agents, mut codes, mut since) = (Vec::new(), [0_u64; 6], Vec::new(), None);
    let (mut offered, mut waiting, mut in_service, mut pending) = (0, 0, 0, 0);
    let (mut served, mut abandoned, mut missed, mut left) = (0, 0, 0, 0);
    let (mut evenness, mut classes, mut findings) = (Evenness::default(), Vec::new(), Vec::new());
    let mut refused = [0_u64; REFUSALS.len()];
    for tenant in tenants.iter().filter(|id| only.is_none_or(|only| only == **id)) {
        let node = cells.of(*tenant);
        let question = node.query(*tenant, |machine| {
            let named = machine.policy().into_iter().flat_map(|policy| &policy.classes);
            let named: HashMap<_, _> = named.map(|class| (ClassName::of(&class.name), class.name.clone())).collect();
            let names = super::roster::names(machine);
            (
                machine.seats(),
                (names, machine.queues()),
                machine.ledger(),
                machine.ledger().exits,
                (u64::from(machine.pending()), u64::from(machine.scheduled())),
                named,
            )
        });
        let Ok((seats, (names, mut views), ledger, exits, (own_pending, scheduled), named)) = question.await else { continue };
        node.live().add_set_aside(*tenant, &ledger, &mut views);
        // Not the tenant's own time, which stands still between inputs.
        let now = node.cell().log_time();
        seats.iter().for_each(|seat| agents[state_of(seat)] += 1);
        let (oldest, entered) = (node.live().oldest(*tenant), node.live().earliest_entries(*tenant));
        let name = |view: &QueueView| names.get(&view.queue).map_or("", String::as_str);
        let mut rows: Vec<Value> = views.iter().map(|view| row(*tenant, name(view), view, [&oldest, &entered], now)).collect();
        if let Some(name) = only.is_none().then(|| api.people().tenant_name(*tenant)).flatten() {
            rows.iter_mut().for_each(|row| row["tenant_name"] = json!(name));
        }
        let counted = node.live().tallies().read(*tenant, |tally| {
            rows.iter_mut().for_each(|row| count(row, tally, now));
            codes.extend(coded(*tenant, tally));
            for counts in [tally.refused(), tally.earlier().refused] {
                refused.iter_mut().zip(counts).for_each(|(sum, one)| *sum += one);
            }
            evenness = evenness.with(&tally.evenness(&seats, now));
            classes.extend(tally.waits(now).map(|(class, waits)| waited(*tenant, named.get(&class), &waits)));
            findings.extend(tally.all_findings().map(|(rule, found)| (found, json!({
                "tenant": tenant.0, "rule": rule, "severity": found.gravity.slug(), "count": found.count, "last_ms": found.last.0,
            }))));
            tally.earlier().since.or(tally.since())
        });
        since = [since, counted.flatten()].into_iter().flatten().min();
        queues.append(&mut rows);
        offered += ledger.offered;
        waiting += ledger.waiting - scheduled + ledger.in_offer;
        in_service += ledger.in_service - own_pending;
        pending += own_pending;
        // As a queue's: who had an agent, and who left waiting for one.
        served += exits.get("served") + exits.get("customer_left");
        abandoned += exits.get("abandoned_waiting");
        missed += exits.get("missed");
        left += ledger.exited();
    }
    // The worst first, and of those the newest.
    findings.sort_by_key(|(found, _)| std::cmp::Reverse((found.gravity, found.last)));
    let findings: Vec<Value> = findings.into_iter().take(FINDINGS_SHOWN).map(|(_, row)| row).collect();
    json!({
        "at": log_time.0,
        "log_time": log_time.0,
        "queues": queues,
        "agents": {
            "ready": agents[0], "busy": agents[1], "wrap_up": agents[2], "paused": agents[3], "not_responding": agents[4],
            "signed_out": agents[5],
        },
        "wrap_ups": codes,
        "refused": REFUSALS.into_iter().zip(refused).collect::<Value>(),
        "counted_since": since.map(|since| since.0),
        "missed": cells.all().iter().map(|node| node.live().tallies().missed()).sum::<u64>(),
        "evenness": {
            "agents": evenness.agents, "jain": evenness.jain_ppm.map(|ppm| ppm as f64 / FAIREST_PPM as f64),
            "idle_gap_ms": evenness.idle_gap.0, "window_ms": WINDOW.0,
        },
        "classes": classes,
        "findings": findings,
        "totals": {
            "offered": offered, "waiting": waiting, "in_service": in_service, "pending": pending,
            "served": served, "abandoned": abandoned, "missed": missed, "left": left,
        },
    })
}

/// The waits of one customer class.
fn waited(tenant: TenantId, name: Option<&String>, waits: &ClassWaits) -> Value {
    let [p50, p95, p99] = [waits.p50.0, waits.p95.0, waits.p99.0];
    json!({ "tenant": tenant.0, "name": name, "n": waits.n, "p50_ms": p50, "p95_ms": p95, "p99_ms": p99 })
}

/// Which of the six states a seat counts as.
pub(super) fn state_of(seat: &SeatView) -> usize {
    match seat.presence {
        Presence::Ready if seat.serving > 0 => 1,
        Presence::Ready if seat.wrapping > 0 => 2,
        Presence::Ready => 0,
        Presence::Paused { .. } => 3,
        Presence::NotResponding => 4,
        Presence::SignedOut => 5,
    }
}

/// A queue as it stands. `since` has each queue's earliest request for an agent, and the earliest start of a current wait.
pub(super) fn row(tenant: TenantId, name: &str, view: &QueueView, since: [&[(QueueName, Timestamp)]; 2], now: Timestamp) -> Value {
    let mut row = json!({ "name": name, "tenant": tenant.0, "waiting": view.waiting, "length_max": view.length_max });
    for (key, since) in ["oldest_wait_ms", "longest_wait_ms"].into_iter().zip(since) {
        if let Some((_, from)) = since.iter().find(|(queue, _)| *queue == view.queue) {
            row[key] = json!(now.since(*from).0);
        }
    }
    row
}

/// What was counted of a queue.
pub(super) fn count(row: &mut Value, tally: &Tally, now: Timestamp) {
    let queue = QueueName::of(row["name"].as_str().unwrap_or_default());
    let (counted, target) = (tally.queue(queue), tally.target(queue));
    let level = counted.map(|counted| counted.level(now)).unwrap_or_default();
    let (served, abandoned) = tally.earlier().queues.get(&queue).copied().unwrap_or_default();
    row["served"] = json!(served + counted.map_or(0, |counted| counted.served));
    row["abandoned"] = json!(abandoned + counted.map_or(0, |counted| counted.abandoned));
    row["service_level"] = json!({
        "within_ms": target.within.0, "target_percent": target.percent, "window_ms": WINDOW.0,
        "offered": level.offered, "served": level.served, "served_within": level.served_within, "left_within": level.left_within,
    });
    if let Some(said) = tally.desk().queues.iter().find(|said| QueueName::of(&said.name) == queue) {
        (row["en"], row["zh"]) = (json!(said.en), json!(said.zh));
    }
}

/// The codes of wrap-ups that were chosen most, with their words; those without words are summed up under none.
fn coded(tenant: TenantId, tally: &Tally) -> Vec<Value> {
    let desk = tally.desk();
    let known = desk.queues.iter().filter_map(|queue| queue.wrap_up.as_ref()).flatten().chain(&desk.wrap_up);
    let words: HashMap<ReasonName, &Code> = known.map(|code| (ReasonName::of(&code.code), code)).collect();
    let mut counts: Vec<(&Code, u64)> = Vec::new();
    let mut rest = 0;
    let mut chosen = tally.earlier().codes.clone();
    tally.codes().for_each(|(code, count)| *chosen.entry(code).or_default() += count);
    for (code, count) in chosen {
        match words.get(&code) {
            Some(code) => counts.push((code, count)),
            None => rest += count,
        }
    }
    counts.sort_by(|(a, more), (b, less)| less.cmp(more).then_with(|| a.code.cmp(&b.code)));
    rest += counts.iter().skip(CODES_SHOWN).map(|(_, count)| count).sum::<u64>();
    let mut shown: Vec<Value> = counts
        .iter()
        .take(CODES_SHOWN)
        .map(|(code, count)| json!({ "tenant": tenant.0, "code": code.code, "en": code.en, "zh": code.zh, "count": count }))
        .collect();
    if rest > 0 {
        shown.push(json!({ "tenant": tenant.0, "code": null, "count": rest }));
    }
    shown
}

/// GET /v1/wall/events.
pub(super) async fn events(mut asked: Asked) -> Result<Response, Problem> {
    let query = asked.query(&["token", "tenant"])?;
    let named = query.value("tenant").map(str::to_owned);
    let bearer = query.value("token").map(|token| HeaderValue::from_str(&format!("Bearer {token}")));
    if let Some(value) = bearer {
        asked.headers.insert(header::AUTHORIZATION, value.map_err(|_| Problem::parameter("token", "malformed token"))?);
    }
    let named = named.map(|tenant| asked.api.allow_at(&asked.headers, asked.need, &tenant)).transpose()?.map(|(_, tenant)| tenant);
    let mut grant = HeldGrant::of(asked)?;
    if let Some(tenant) = named {
        grant = grant.at(tenant);
    }
    let tenant = named.or(grant.tenant());
    let full = || Problem::of("busy", format!("at most {VIEWERS_MAX} viewers at once")).after(tidegate_model::time::Millis(1_000));
    let place = grant.api.wall().seats.of(grant.tenant()).try_acquire_owned().map_err(|_| full())?;
    let mut tick = interval(PUSH);
    tick.set_missed_tick_behavior(MissedTickBehavior::Delay);
    let body = stream::unfold((grant, tick, place), move |(mut grant, mut tick, place)| async move {
        tick.tick().await;
        grant.check().ok()?;
        let api = &grant.api;
        // A node that goes down closes its streams; the page comes back by itself.
        if api.cells().first().is_draining() {
            return None;
        }
        let frame = api.wall().frame(api, tenant).await;
        Some((Ok::<_, Infallible>(frame), (grant, tick, place)))
    });
    let kind = [(header::CONTENT_TYPE, "text/event-stream"), (header::CACHE_CONTROL, "no-store")];
    Ok((kind, Body::from_stream(body)).into_response())
}
