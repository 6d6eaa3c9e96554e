//! Connects the API to the cluster's shards: it reads and changes the directory, and passes its requests between data nodes.

use crate::config::{Node, Shard};
use crate::shards::{Change, ChangeError, Entry, Shards, State};
use futures_util::future::BoxFuture;
use serde_json::{Value, json};
use std::sync::Arc;
use std::time::Duration;
use tidegate_model::wire::{Refused, Request, Service, ServiceId};
use tidegate_model::{Millis, NodeId, ShardId, TenantId};
use tidegate_people::{DirectoryError, ListedShard, Placement};
use tidegate_router::http::{Api, shards as port};
use tokio::sync::Semaphore;

/// Requests of other shards that a node works on at once.
const REQUESTS_MAX: usize = 256;
/// A node that has said nothing of itself for so long is down. A round of reports takes half of this while another node is.
pub(crate) const SILENCE: Duration = Duration::from_secs(3);

struct OtherShards {
    shards: Arc<Shards>,
    own: ShardId,
}

struct Answers<F> {
    answer: F,
    places: Arc<Semaphore>,
}

/// Has a data node's API work with the other shards.
pub(crate) fn attach(api: &Api, shards: &Arc<Shards>, gauges: &tidegate_router::gauge::Gauges) {
    let Some(own) = shards.own() else { return };
    let answer = port::attach(api, Arc::new(OtherShards { shards: Arc::clone(shards), own }));
    let places = Arc::new(Semaphore::new(REQUESTS_MAX));
    let watched = Arc::downgrade(&places);
    gauges.register("shard_api_requests", REQUESTS_MAX as u64, move || {
        Some((REQUESTS_MAX - watched.upgrade()?.available_permits()) as u64)
    });
    shards.serve(ServiceId::Administration, Arc::new(Answers { answer, places }));
}

impl<F: Fn(Vec<u8>) -> BoxFuture<'static, Option<Vec<u8>>> + Send + Sync + 'static> Service for Answers<F> {
    fn serve(&self, _: NodeId, request: Request) -> BoxFuture<'static, Result<Vec<u8>, Refused>> {
        let (place, answer) = (Arc::clone(&self.places).try_acquire_owned(), (self.answer)(request.body));
        Box::pin(async move {
            let place = place.map_err(|_| Refused::Busy)?;
            // A task of its own, so that a lost connection does not stop a change half-way.
            let answered = tokio::spawn(async move { (answer.await, place).0 }).await;
            // After a panic something may have been done, which a refusal would deny.
            answered.unwrap_or_else(|_| Some(Vec::new())).ok_or(Refused::Closing)
        })
    }
}

fn placement(entry: Entry) -> Placement {
    let moving_to = if let State::Moving { to, .. } = entry.state { Some(to) } else { None };
    Placement {
        shard: entry.shard,
        has_moved: entry.move_number > 0,
        moving_to,
        is_paused: moving_to.is_some() && entry.is_committed,
        is_deleted: entry.state == State::Deleted,
        region: entry.region,
    }
}

impl OtherShards {
    fn is_reachable(&self, shard: &Shard) -> bool {
        // A connection outlives its node for a while.
        let is_heard = |node: NodeId| self.shards.report(node).is_none_or(|(_, age)| age < SILENCE);
        shard.id == self.own || shard.nodes.iter().any(|node| self.shards.is_connected(*node) && is_heard(*node))
    }

    fn node_status(&self, node: &Node) -> Value {
        let report = self.shards.report(node.id);
        let fresh = report.as_ref().filter(|(_, age)| *age < SILENCE).map(|(report, _)| report);
        json!({
            "node": format!("{:016x}", node.id.0),
            "name": node.name,
            "role": if node.is_gateway { "gateway" } else { "voter" },
            "ready": fresh.is_some_and(|report| report.ready),
            "release": report.as_ref().map(|(report, _)| &report.release),
            "leads": fresh.iter().flat_map(|report| &report.leads).map(|cell| cell.0).collect::<Vec<_>>(),
            "list_differs": self.shards.lists_differ(node.id),
            "silent_ms": report.as_ref().map(|(_, age)| age.as_millis() as u64),
        })
    }

    fn shard_status(&self, shard: &Shard, nodes: &[Node], tenants: &[(TenantId, ShardId)]) -> Value {
        let fresh = |node: &NodeId| self.shards.report(*node).filter(|(_, age)| *age < SILENCE).map(|(report, _)| report);
        let reports: Vec<_> = shard.nodes.iter().filter_map(fresh).collect();
        let is_led = |cell: u32| reports.iter().any(|report| report.leads.iter().any(|led| led.0 == cell));
        let state = match reports.iter().any(|report| report.ready) && (1..=shard.cells).all(is_led) {
            true => "ready",
            false if reports.is_empty() => "silent",
            false => "not_ready",
        };
        json!({
            "id": shard.id,
            "region": shard.region,
            "public_url": shard.public_url,
            "cells": shard.cells,
            "state": state,
            "tenants": tenants.iter().filter(|(_, home)| *home == shard.id).count(),
            "entries_per_second": reports.iter().map(|report| report.load.iter().sum::<u64>()).max(),
            "nodes": nodes.iter().filter(|node| node.shard == Some(shard.id)).map(|node| self.node_status(node)).collect::<Vec<_>>(),
        })
    }
}

impl tidegate_people::Shards for OtherShards {
    fn own(&self) -> ShardId {
        self.own
    }

    fn is_sharded(&self) -> bool {
        self.shards.is_sharded()
    }

    fn list(&self) -> Vec<ListedShard> {
        let named = |node: &NodeId| Some((*node, self.shards.node(*node)?.name));
        let listed = |shard: Shard| ListedShard {
            id: shard.id,
            cells: shard.cells,
            nodes: shard.nodes.iter().filter_map(named).collect(),
            is_reachable: self.is_reachable(&shard),
            region: shard.region,
        };
        self.shards.list().into_iter().map(listed).collect()
    }

    fn placement(&self, tenant: TenantId) -> Option<Placement> {
        self.shards.find(tenant).map(placement)
    }

    fn tenants(&self) -> Vec<(TenantId, ShardId)> {
        let rows = self.shards.tenants().into_iter();
        rows.filter(|(_, entry)| entry.state != State::Deleted).map(|(tenant, entry)| (tenant, entry.shard)).collect()
    }

    fn refresh(&self) -> BoxFuture<'_, ()> {
        Box::pin(self.shards.refresh())
    }

    fn place(&self, tenant: TenantId, shard: ShardId, region: Option<String>) -> BoxFuture<'_, Result<Placement, DirectoryError>> {
        Box::pin(async move {
            let is_in_file = self.shards.layout().tenants.contains_key(&tenant);
            match self.shards.change(tenant, Change::Create { shard, region }).await {
                Ok(entry) if is_in_file && entry.shard == self.own => Err(DirectoryError::Configured),
                Ok(entry) | Err(ChangeError::Exists(entry) | ChangeError::Conflict(entry)) => Ok(placement(entry)),
                Err(error) => Err(refusal(tenant, &error)),
            }
        })
    }

    fn delete(&self, tenant: TenantId) -> BoxFuture<'_, Result<(), DirectoryError>> {
        Box::pin(async move { self.shards.change(tenant, Change::Delete).await.map(drop).map_err(|error| refusal(tenant, &error)) })
    }

    fn ask(&self, shard: ShardId, request: Vec<u8>, within: Duration) -> BoxFuture<'_, Option<Vec<u8>>> {
        let deadline = Millis(within.as_millis() as u64);
        Box::pin(async move { self.shards.ask(shard, ServiceId::Administration, request, deadline).await.ok() })
    }

    fn status(&self) -> Value {
        let (nodes, tenants) = (self.shards.nodes(), self.tenants());
        let edge = |node: &Node| {
            let id = format!("{:016x}", node.id.0);
            let (is_connected, differs) = (self.shards.is_connected(node.id), self.shards.lists_differ(node.id));
            json!({ "node": id, "name": node.name, "region": node.region, "connected": is_connected, "list_differs": differs })
        };
        let moving = |(tenant, entry): (TenantId, Entry)| {
            let row = placement(entry);
            row.moving_to.map(|to| json!({ "tenant": tenant.0, "from": row.shard, "to": to }))
        };
        json!({
            "shard": self.own,
            "moves": self.shards.tenants().into_iter().filter_map(moving).collect::<Vec<_>>(),
            "shards": self.shards.list().iter().map(|shard| self.shard_status(shard, &nodes, &tenants)).collect::<Vec<_>>(),
            "edges": nodes.iter().filter(|node| node.shard.is_none()).map(edge).collect::<Vec<_>>(),
        })
    }
}

fn refusal(tenant: TenantId, error: &ChangeError) -> DirectoryError {
    match error {
        ChangeError::Conflict(_) => DirectoryError::Moving,
        ChangeError::Unavailable => DirectoryError::Unavailable,
        _ => {
            tracing::warn!("tenant {}: the directory was not changed: {error}; does every node list the same shards?", tenant.0);
            DirectoryError::Unavailable
        }
    }
}
