//! Integration tests of `tidegate-matcher`, built as one binary.

#[cfg(all(feature = "std", not(shuttle)))]
#[path = "edges_support/block_on.rs"]
mod block_on;
mod edges_guard;
mod edges_ring;
mod edges_signals;
#[cfg(loom)]
mod edges_support;
mod loom_credits;
mod loom_fence;
mod loom_replicated;
mod loom_reply;
mod loom_ring;
mod loom_spsc;
mod loom_view;
mod loom_view_crossbeam;
mod loom_watermark;
#[cfg(not(any(loom, shuttle)))]
mod market_bounds;
#[cfg(not(any(loom, shuttle)))]
mod market_explain;
#[cfg(not(any(loom, shuttle)))]
mod market_kit;
#[cfg(not(any(loom, shuttle)))]
mod market_oracle;
#[cfg(not(any(loom, shuttle)))]
mod market_snapshot;
#[cfg(not(any(loom, shuttle)))]
mod market_starvation;
mod shuttle_pipeline;
