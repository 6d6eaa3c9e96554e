//! Metrics in Prometheus' text form, rendered on demand from where the figures are kept.
//!
//! There is no second set of counters and no process-wide recorder: each scrape walks the queues' registry, the cell, the
//! live halves and every tenant's ledger, and writes them through the exporter's own recorder, so that names, types and
//! escaping are the library's. Several nodes in one process therefore never mix. It refuses to know who scrapes.

use metrics::{
    Counter, Gauge, Histogram, Key, KeyName, Label, Metadata, Recorder, SharedString, Unit, counter, describe_counter,
    describe_gauge, gauge,
};
use metrics_exporter_prometheus::PrometheusBuilder;
use tidegate_cell::cell::Intake;
use tidegate_cluster::Cluster;
use tidegate_core::Ledger;
use tidegate_core::ledger::ExitTotals;
use tidegate_core::tenant::SeatView;
use tidegate_model::fair::FAIREST_PPM;
use tidegate_model::ids::TenantId;
use tidegate_model::name::{ClassName, QueueName};
use tidegate_model::output::Gravity;
use tidegate_model::port::{Ingress as _, PortError};
use tidegate_node::actors::Census;
use tidegate_node::admission::Admission;
use tidegate_node::node::{Cells, GLANCE, NodeHandle};
use tokio::time::Instant;

/// One tenant's figures, read from its machine.
struct TenantFigures {
    id: TenantId,
    ledger: Ledger,
    exits: ExitTotals,
    pending: u64,
    scheduled: u64,
    pressure: Vec<(&'static str, u64, u64)>,
    queues: Vec<(String, u32, u32)>,
    conversations: u32,
    seats: Vec<SeatView>,
    classes: Vec<String>,
}

/// Renders all figures of a node; where it has several cells, each series says of which one it is by the label `cell`.
pub async fn render(cells: &Cells) -> String {
    let (recorder, until) = (PrometheusBuilder::new().build_recorder(), Instant::now() + GLANCE);
    for (number, node) in (1_u32..).zip(cells.all()) {
        let tenants = tenants(node, until).await;
        let labels = (cells.all().len() > 1).then(|| Label::new("cell", number.to_string())).into_iter().collect();
        metrics::with_local_recorder(&Labelled(&recorder, labels), || record(cells, node, &tenants));
    }
    if let Some(control) = cells.first().admission() {
        metrics::with_local_recorder(&recorder, || admission(cells, control));
    }
    recorder.handle().render()
}

/// Counts outlive their tenant in memory, and a replay of the log makes them again.
fn is_deleted(cells: &Cells, tenant: TenantId) -> bool {
    cells.is_deleted(tenant) || cells.check_active(tenant) == Err(PortError::Deleted)
}

fn admission(cells: &Cells, admission: &Admission) {
    describe_counter!("tidegate_admission_admitted_total", "New customers who were admitted, on all channels");
    describe_counter!("tidegate_admission_refused_total", "Attempts of new customers that were refused because of overload");
    describe_gauge!("tidegate_admission_limit_per_second", "New customers that the tenant may bring each second; 0 for no limit");
    for (tenant, counts) in admission.counts().into_iter().filter(|(tenant, _)| !is_deleted(cells, *tenant)) {
        let labels = [("tenant", tenant.0.to_string())];
        counter!("tidegate_admission_admitted_total", &labels).absolute(counts.admitted);
        counter!("tidegate_admission_refused_total", &labels).absolute(counts.refused);
        gauge!("tidegate_admission_limit_per_second", &labels).set(counts.limit_per_second.unwrap_or(0.0));
    }
}

/// Adds labels to whatever is recorded.
struct Labelled<'a, R>(&'a R, Vec<Label>);

impl<R: Recorder> Recorder for Labelled<'_, R> {
    fn describe_counter(&self, key: KeyName, unit: Option<Unit>, description: SharedString) {
        self.0.describe_counter(key, unit, description);
    }

    fn describe_gauge(&self, key: KeyName, unit: Option<Unit>, description: SharedString) {
        self.0.describe_gauge(key, unit, description);
    }

    fn describe_histogram(&self, key: KeyName, unit: Option<Unit>, description: SharedString) {
        self.0.describe_histogram(key, unit, description);
    }

    fn register_counter(&self, key: &Key, metadata: &Metadata<'_>) -> Counter {
        self.0.register_counter(&key.with_extra_labels(self.1.clone()), metadata)
    }

    fn register_gauge(&self, key: &Key, metadata: &Metadata<'_>) -> Gauge {
        self.0.register_gauge(&key.with_extra_labels(self.1.clone()), metadata)
    }

    fn register_histogram(&self, key: &Key, metadata: &Metadata<'_>) -> Histogram {
        self.0.register_histogram(&key.with_extra_labels(self.1.clone()), metadata)
    }
}

async fn tenants(node: &NodeHandle, until: Instant) -> Vec<TenantFigures> {
    let mut tenants = Vec::new();
    for id in node.cell().status().tenants {
        let figures = node.glance(id, until, move |machine| {
            let names = machine.policy().map(|policy| policy.queues.as_slice()).unwrap_or_default();
            let names: Vec<_> = names.iter().map(|queue| queue.name.clone()).collect();
            let figures = TenantFigures {
                id,
                ledger: machine.ledger(),
                exits: machine.ledger().exits,
                pending: machine.pending().into(),
                scheduled: machine.scheduled().into(),
                pressure: machine.pressure(),
                queues: Vec::new(),
                conversations: machine.conversations(),
                seats: machine.seats(),
                classes: machine.policy().into_iter().flat_map(|policy| &policy.classes).map(|class| class.name.clone()).collect(),
            };
            (figures, names, machine.queues())
        });
        // A tenant that cannot be asked now (a busy cell) is missing from this scrape, which its alert sees.
        let Some((mut figures, names, mut views)) = figures.await else { continue };
        node.live().add_set_aside(id, &figures.ledger, &mut views);
        // Queues stand in the order of the policy's.
        figures.queues = names.into_iter().zip(views).map(|(name, view)| (name, view.waiting, view.length_max)).collect();
        tenants.push(figures);
    }
    tenants
}

/// How this node sees the others.
fn members(cluster: &Cluster) {
    describe_gauge!("tidegate_cluster_leads", "1 while this node leads the cell");
    describe_gauge!("tidegate_cluster_silent_nodes", "Other nodes that have been silent for two seconds");
    describe_gauge!("tidegate_cluster_silent_voters", "Those of the silent nodes that vote");
    describe_gauge!("tidegate_cluster_has_leader", "1 while this node leads the cell or hears its leader");
    describe_gauge!("tidegate_cluster_unfit", "1 while this node is partitioned or degraded and clients should use another node");
    describe_gauge!("tidegate_cluster_repair", "1 while this node is being rebuilt from the other nodes");
    describe_gauge!("tidegate_cluster_clock_skew_milliseconds", "Largest wall clock offset from another node");
    let (status, standings) = (cluster.status(), cluster.standings());
    let silent = cluster.silent();
    let skew =
        standings.iter().filter(|node| !silent.contains(&node.node)).map(|node| node.skew_ms.unsigned_abs()).max().unwrap_or(0);
    gauge!("tidegate_cluster_leads").set(f64::from(u8::from(cluster.leads())));
    gauge!("tidegate_cluster_silent_nodes").set(silent.len() as f64);
    gauge!("tidegate_cluster_silent_voters").set(cluster.silent_voters() as f64);
    gauge!("tidegate_cluster_has_leader").set(f64::from(u8::from(cluster.working_leader().is_some())));
    gauge!("tidegate_cluster_unfit").set(f64::from(u8::from(cluster.why_unfit().is_some())));
    gauge!("tidegate_cluster_repair").set(f64::from(u8::from(status.repair.is_some())));
    gauge!("tidegate_cluster_clock_skew_milliseconds").set(skew as f64);
}

fn record(cells: &Cells, node: &NodeHandle, tenants: &[TenantFigures]) {
    describe_gauge!("tidegate_queue_length", "Entries in an internal queue of the node");
    describe_gauge!("tidegate_queue_limit", "Capacity of the internal queue");
    for queue in node.gauges().read() {
        gauge!("tidegate_queue_length", "queue" => queue.name.clone()).set(queue.length as f64);
        gauge!("tidegate_queue_limit", "queue" => queue.name).set(queue.limit as f64);
    }
    for (name, help, value) in node.gauges().exported() {
        if name.ends_with("_total") {
            describe_counter!(name, help);
            counter!(name).absolute(value);
        } else {
            describe_gauge!(name, help);
            gauge!(name).set(value as f64);
        }
    }
    cell(node);
    live(node);
    if let Some(counts) = node.file_counts() {
        describe_counter!("tidegate_files_total", "Files stored, read, refused and cleaned up since startup");
        for (what, value) in counts.all() {
            counter!("tidegate_files_total", "what" => what).absolute(value);
        }
    }
    events(node);
    webhooks(node);
    providers(node);
    traces(node);
    for tenant in tenants.iter().filter(|tenant| !is_deleted(cells, tenant.id)) {
        ledger(tenant);
        floor(node, tenant);
    }
    for (id, counts) in node.live().contacts().into_iter().filter(|(id, _)| !is_deleted(cells, *id)) {
        let tenant = id.0.to_string();
        counter!("tidegate_decisions_total", "tenant" => tenant.clone()).absolute(counts.decisions);
        counter!("tidegate_conversations_opened_total", "tenant" => tenant.clone()).absolute(counts.opened);
        counter!("tidegate_conversations_closed_total", "tenant" => tenant).absolute(counts.closed);
    }
}

fn cell(node: &NodeHandle) {
    let status = node.cell().status();
    describe_gauge!("tidegate_ready", "1 while the node is ready for traffic");
    gauge!("tidegate_ready").set(f64::from(u8::from(node.is_ready())));
    gauge!("tidegate_log_failed").set(f64::from(u8::from(status.intake == Intake::LogFailed)));
    gauge!("tidegate_acknowledged_on_disks").set(f64::from(status.acknowledged_on_disks));
    gauge!("tidegate_term").set(status.term.0 as f64);
    gauge!("tidegate_log_time_behind_milliseconds").set(status.log_time_behind.0 as f64);
    describe_gauge!(
        "tidegate_log_time_ahead_milliseconds",
        "How far log time is ahead of the real time, after a clock was set back"
    );
    let real = node.cluster().map_or_else(
        || node.cell().wall_time(),
        |cluster| node.cell().wall_time().and(cluster.agreed_time()).map(|agreed| *agreed.end()),
    );
    gauge!("tidegate_log_time_ahead_milliseconds").set(real.map_or(0, |real| status.log_time.since(real).0) as f64);
    gauge!("tidegate_apply_lag_entries").set(status.committed.0.saturating_sub(status.applied.0) as f64);
    if let Some(cluster) = node.cluster() {
        members(cluster);
    }
    counter!("tidegate_entries_committed_total").absolute(status.committed.0);
    counter!("tidegate_entries_emitted_total").absolute(status.emitted.0);
    counter!("tidegate_sink_panics_total").absolute(status.sink_panics);
    counter!("tidegate_snapshot_failures_total").absolute(status.snapshot_failures);
    describe_counter!(
        "tidegate_snapshot_differences_total",
        "Snapshots not written because the log replay differs from the live state"
    );
    counter!("tidegate_snapshot_differences_total").absolute(status.snapshot_differences);
    describe_counter!("tidegate_scrub_rounds_total", "Completed integrity scans of the log and snapshots");
    counter!("tidegate_scrub_rounds_total").absolute(status.scrubbed.rounds);
    describe_gauge!("tidegate_damaged_places", "Damaged locations found by the integrity scan; /v1/status lists them");
    gauge!("tidegate_damaged_places").set(status.scrubbed.damaged.len() as f64);
    describe_counter!("tidegate_inputs_refused_total", "Inputs refused as busy, by cause");
    counter!("tidegate_inputs_refused_total", "cause" => "tenant_share").absolute(status.refused.tenant_share);
    counter!("tidegate_inputs_refused_total", "cause" => "front_full").absolute(status.refused.front_full);
    counter!("tidegate_inputs_refused_total", "cause" => "apply_behind").absolute(status.refused.apply_behind);
    describe_gauge!("tidegate_stage_microseconds", "Time that an input spends in a pipeline stage, since startup");
    for stage in node.cell().stages().summaries() {
        let name = stage.stage.slug();
        for (quantile, value) in [("0.5", stage.p50_us), ("0.99", stage.p99_us), ("0.999", stage.p999_us), ("1", stage.max_us)] {
            gauge!("tidegate_stage_microseconds", "stage" => name, "quantile" => quantile).set(value);
        }
        counter!("tidegate_stage_inputs_total", "stage" => name).absolute(stage.count);
    }
}

fn live(node: &NodeHandle) {
    let live = node.live().status();
    describe_gauge!("tidegate_live", "Actor slots, running actors, watchers and wake-ups");
    for (family, census) in [("conversations", live.conversations), ("seats", live.seats), ("outboxes", live.outboxes)] {
        let Census { slots, live, watchers, rung } = census;
        for (what, value) in [("slots", slots), ("actors", live), ("watchers", watchers), ("rung", rung)] {
            gauge!("tidegate_live", "family" => family, "what" => what).set(value as f64);
        }
    }
    for (name, value) in [
        ("tidegate_live_restarts_total", live.restarts),
        ("tidegate_live_nursery_restarts_total", live.nursery_restarts),
        ("tidegate_live_root_restarts_total", live.root_restarts),
        ("tidegate_live_rested_total", live.rested),
        ("tidegate_live_wakes_total", live.wakes),
        ("tidegate_live_notices_total", live.notices),
        ("tidegate_live_resyncs_total", live.resyncs),
        ("tidegate_live_watches_refused_total", live.watches_refused),
        ("tidegate_live_watchers_dropped_total", live.watchers_dropped),
        ("tidegate_outbox_attempts_total", live.attempts),
        ("tidegate_outbox_results_total", live.results_logged),
        ("tidegate_outbox_rows_without_channel_total", live.rows_without_channel),
    ] {
        counter!(name).absolute(value);
    }
}

fn events(node: &NodeHandle) {
    let Some(status) = node.events().map(tidegate_store::events::Events::status) else { return };
    describe_gauge!("tidegate_events_lag_entries", "Entries passed to the event journal that are not yet durable");
    gauge!("tidegate_events_lag_entries").set(status.taken.0.saturating_sub(status.durable.0) as f64);
    gauge!("tidegate_events_failed").set(f64::from(u8::from(status.failure.is_some())));
    gauge!("tidegate_events_oldest_entry").set(status.floor.seq.0 as f64);
    gauge!("tidegate_events_engagements").set(status.open_engagements as f64);
    for (name, value) in [
        ("tidegate_events_written_total", status.written),
        ("tidegate_events_bytes_total", status.written_bytes),
        ("tidegate_events_dropped_total", status.dropped),
        ("tidegate_events_syncs_total", status.syncs),
        ("tidegate_events_gaps_total", status.gaps),
    ] {
        counter!(name).absolute(value);
    }
}

fn providers(node: &NodeHandle) {
    describe_gauge!("tidegate_provider_accounts_failing", "Provider accounts that cannot send replies or fetch messages");
    describe_gauge!("tidegate_provider_up", "1 while the account can send replies and fetch messages");
    describe_gauge!(
        "tidegate_provider_last_error_timestamp_seconds",
        "When the account last had an error; /v1/status has the text"
    );
    describe_counter!("tidegate_provider_inbound_total", "Callbacks, stored events and file downloads of the account");
    describe_counter!("tidegate_provider_replies_total", "Attempts to send a reply, by result");
    let accounts = node.accounts();
    gauge!("tidegate_provider_accounts_failing").set(accounts.iter().filter(|account| account.is_failing).count() as f64);
    for account in accounts {
        let labels = vec![("tenant", account.tenant.0.to_string()), ("account", account.name)];
        let with = |label, value: &str| [labels.as_slice(), &[(label, value.to_owned())]].concat();
        gauge!("tidegate_provider_up", &labels).set(f64::from(u8::from(!account.is_failing)));
        gauge!("tidegate_provider_last_error_timestamp_seconds", &labels)
            .set(account.last_error.map_or(0, |(_, at_s)| at_s) as f64);
        if let Some(age_s) = account.fetch_age_s {
            describe_gauge!("tidegate_mail_fetch_age_seconds", "Time since the mailbox was last read to its end");
            gauge!("tidegate_mail_fetch_age_seconds", &labels).set(age_s as f64);
        }
        for (_, trunk, is_up) in account.peers.iter().filter(|(kind, ..)| *kind == "trunk") {
            describe_gauge!("tidegate_voice_trunk_up", "1 while the trunk answers OPTIONS and calls");
            gauge!("tidegate_voice_trunk_up", &with("trunk", trunk)).set(f64::from(u8::from(*is_up)));
        }
        if account.peers.iter().any(|(kind, ..)| *kind == "phone") {
            let registered = account.peers.iter().filter(|(kind, _, is_up)| *kind == "phone" && *is_up).count();
            describe_gauge!("tidegate_voice_phones_registered", "Phones of the line that are registered at this node");
            gauge!("tidegate_voice_phones_registered", &labels).set(registered as f64);
        }
        for (what, value) in account.inbound {
            counter!("tidegate_provider_inbound_total", &with("what", what)).absolute(value);
        }
        for (result, value) in account.replies {
            counter!("tidegate_provider_replies_total", &with("result", result)).absolute(value);
        }
    }
}

fn webhooks(node: &NodeHandle) {
    let now = node.cell().status().log_time;
    for view in node.webhooks().map(|webhooks| webhooks.all()).unwrap_or_default() {
        let labels = [("tenant", view.subscription.tenant.0.to_string()), ("webhook", view.subscription.id.to_string())];
        describe_gauge!("tidegate_webhook_lag_entries", "Log entries that a webhook has not read yet");
        describe_gauge!("tidegate_webhook_lag_seconds", "Age of the oldest undelivered event, in log time");
        let age = view.oldest.map_or(0, |oldest| now.0.saturating_sub(oldest.0));
        for (name, value) in [
            ("tidegate_webhook_lag_entries", view.lag_entries as f64),
            ("tidegate_webhook_lag_seconds", age as f64 / 1_000.0),
            ("tidegate_webhook_pending", view.pending as f64),
            ("tidegate_webhook_in_flight", view.in_flight as f64),
            ("tidegate_webhook_dead_letters", view.letters as f64),
            ("tidegate_webhook_paused", f64::from(u8::from(view.subscription.pause.is_some()))),
            ("tidegate_webhook_receiver_rests", f64::from(u8::from(view.is_broken))),
        ] {
            gauge!(name, &labels).set(value);
        }
        for (name, value) in [
            ("tidegate_webhook_delivered_total", view.counts.delivered),
            ("tidegate_webhook_attempts_total", view.counts.attempts),
            ("tidegate_webhook_failures_total", view.counts.failures),
            ("tidegate_webhook_dead_total", view.counts.dead),
            ("tidegate_webhook_breaks_total", view.counts.breaks),
            ("tidegate_webhook_gaps_total", view.gaps),
        ] {
            counter!(name, &labels).absolute(value);
        }
    }
}

fn traces(node: &NodeHandle) {
    let Some(status) = node.traces().map(tidegate_node::traces::Traces::status) else { return };
    describe_counter!("tidegate_trace_spans_total", "Trace spans created, and their export outcomes");
    for (what, value) in [
        ("made", status.made),
        ("exported", status.exported),
        ("dropped_queue_full", status.dropped_full),
        ("dropped_not_taken", status.dropped_refused),
    ] {
        counter!("tidegate_trace_spans_total", "what" => what).absolute(value);
    }
    describe_counter!("tidegate_trace_contacts_unfollowed_total", "Sampled contacts whose trace was dropped");
    counter!("tidegate_trace_contacts_unfollowed_total").absolute(status.unfollowed);
    counter!("tidegate_trace_facts_dropped_total").absolute(status.facts_dropped);
    gauge!("tidegate_trace_export_failing").set(f64::from(u8::from(status.is_failing)));
}

/// Queues as the wall has them, from the same counts.
fn floor(node: &NodeHandle, figures: &TenantFigures) {
    let tenant = figures.id.0.to_string();
    let now = node.cell().status().log_time;
    describe_gauge!("tidegate_queue_oldest_wait_seconds", "Wait of the oldest contact in a queue, in log time");
    describe_gauge!("tidegate_queue_level", "Service level counts over the last hour of log time, at the queue's own threshold");
    describe_counter!("tidegate_tally_missed_total", "Records missed by the queue and wrap-up statistics");
    counter!("tidegate_tally_missed_total").absolute(node.live().tallies().missed());
    describe_gauge!(
        "tidegate_fairness_jain",
        "Jain's index of occupancy among agents with the same skills over the last hour, for the least even group"
    );
    describe_gauge!(
        "tidegate_fairness_idle_gap_seconds",
        "Longest time that an agent of that group was available without a contact"
    );
    describe_gauge!("tidegate_class_wait_seconds", "Waits by customer class over the last hour of log time");
    let fair =
        node.live().tallies().read(figures.id, |tally| (tally.evenness(&figures.seats, now), tally.waits(now).collect::<Vec<_>>()));
    if let Some((evenness, waits)) = fair {
        if let Some(jain) = evenness.jain_ppm {
            gauge!("tidegate_fairness_jain", "tenant" => tenant.clone()).set(jain as f64 / FAIREST_PPM as f64);
            gauge!("tidegate_fairness_idle_gap_seconds", "tenant" => tenant.clone()).set(evenness.idle_gap.0 as f64 / 1_000.0);
        }
        for (class, waits) in waits {
            let Some(name) = figures.classes.iter().find(|name| ClassName::of(name) == class) else { continue };
            let labels = [("tenant", tenant.clone()), ("class", name.clone())];
            gauge!("tidegate_class_waited", &labels).set(waits.n as f64);
            for (quantile, wait) in [("0.5", waits.p50), ("0.95", waits.p95), ("0.99", waits.p99)] {
                let labels = [("tenant", tenant.clone()), ("class", name.clone()), ("quantile", quantile.to_owned())];
                gauge!("tidegate_class_wait_seconds", &labels).set(wait.0 as f64 / 1_000.0);
            }
        }
    }
    describe_counter!("tidegate_findings_total", "Findings of the live quality review, by severity");
    let found = node.live().tallies().read(figures.id, |tally| tally.findings().map(|(_, found)| found).collect::<Vec<_>>());
    for gravity in Gravity::ALL {
        let of = found.iter().flatten().filter(|found| found.gravity == gravity).map(|found| found.count).sum();
        counter!("tidegate_findings_total", "tenant" => tenant.clone(), "severity" => gravity.slug()).absolute(of);
    }
    describe_counter!("tidegate_contacts_refused_total", "Contacts refused outside opening hours, by a full queue or by a rule");
    let refused = node.live().tallies().read(figures.id, |tally| tally.refused()).unwrap_or_default();
    for (reason, count) in tidegate_node::statistics::REFUSALS.into_iter().zip(refused) {
        counter!("tidegate_contacts_refused_total", "tenant" => tenant.clone(), "reason" => reason).absolute(count);
    }
    let oldest = node.live().oldest(figures.id);
    for (name, ..) in &figures.queues {
        let (queue, labels) = (QueueName::of(name), [("tenant", tenant.clone()), ("queue", name.clone())]);
        let from = oldest.iter().find(|(other, _)| *other == queue).map_or(now, |(_, from)| *from);
        gauge!("tidegate_queue_oldest_wait_seconds", &labels).set(now.since(from).0 as f64 / 1_000.0);
        let counted = node.live().tallies().read(figures.id, |tally| {
            let queue = tally.queue(queue)?;
            Some((queue.served, queue.abandoned, queue.level(now)))
        });
        let Some(Some((served, abandoned, level))) = counted else { continue };
        counter!("tidegate_queue_served_total", &labels).absolute(served);
        counter!("tidegate_queue_abandoned_total", &labels).absolute(abandoned);
        for (count, value) in [
            ("offered", level.offered),
            ("served", level.served),
            ("served_within", level.served_within),
            ("left_within", level.left_within),
        ] {
            gauge!("tidegate_queue_level", "tenant" => tenant.clone(), "queue" => name.clone(), "count" => count).set(value as f64);
        }
    }
}

fn ledger(figures: &TenantFigures) {
    let tenant = figures.id.0.to_string();
    let ledger = &figures.ledger;
    describe_counter!("tidegate_contacts_offered_total", "Contacts offered, including refused ones");
    counter!("tidegate_contacts_offered_total", "tenant" => tenant.clone()).absolute(ledger.offered);
    for (exit, count) in figures.exits.iter() {
        counter!("tidegate_contacts_exited_total", "tenant" => tenant.clone(), "exit" => exit).absolute(count);
    }
    for (owner, count) in [
        ("bot", ledger.with_bot),
        ("lane", ledger.waiting - figures.scheduled),
        ("scheduled", figures.scheduled),
        ("offer", ledger.in_offer),
        ("seat", ledger.in_service - figures.pending),
        ("pending", figures.pending),
        ("manual", ledger.manual),
    ] {
        gauge!("tidegate_contacts_open", "tenant" => tenant.clone(), "owner" => owner).set(count as f64);
    }
    gauge!("tidegate_ledger_balanced", "tenant" => tenant.clone()).set(f64::from(u8::from(ledger.balanced())));
    gauge!("tidegate_conversations", "tenant" => tenant.clone()).set(f64::from(figures.conversations));
    counter!("tidegate_inputs_refused_by_name_total", "tenant" => tenant.clone()).absolute(ledger.refused_inputs);
    counter!("tidegate_duplicates_total", "tenant" => tenant.clone()).absolute(ledger.duplicates);
    counter!("tidegate_poisoned_total", "tenant" => tenant.clone()).absolute(ledger.poisoned);
    for (name, used, limit) in &figures.pressure {
        gauge!("tidegate_tenant_used", "tenant" => tenant.clone(), "what" => *name).set(*used as f64);
        gauge!("tidegate_tenant_limit", "tenant" => tenant.clone(), "what" => *name).set(*limit as f64);
    }
    for (queue, waiting, length_max) in &figures.queues {
        gauge!("tidegate_queue_waiting", "tenant" => tenant.clone(), "queue" => queue.clone()).set(f64::from(*waiting));
        gauge!("tidegate_queue_waiting_limit", "tenant" => tenant.clone(), "queue" => queue.clone()).set(f64::from(*length_max));
    }
}
