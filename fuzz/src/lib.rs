//! Fuzz targets as plain functions: one a decoder, plus operation sequences for the state machines.
//!
//! A target takes any bytes and returns; it panics only when a property of the product is broken. Plain `cargo test -p
//! tidegate-fuzz` runs every target over its corpus in `corpus/<target>/`, then mutates for `TIDEGATE_FUZZ_SECONDS`; nightly,
//! the same functions run under libFuzzer and AddressSanitizer (`cargo-fuzz/`). The crate refuses to know how bytes are
//! found: [`mutate`] knows no target, a target knows no mutation.
//!
//! A new target: a function in `targets/`, a line in [`TARGETS`], its seeds in [`seeds`], a wrapper in `cargo-fuzz/`. The
//! house rules fail if one of the four is missing.
#![forbid(unsafe_code)]

pub mod bytes;
pub mod mutate;
pub mod seeds;
pub mod targets;

/// One target: its name, which is its corpus directory's too, and its function.
#[derive(Clone, Copy, Debug)]
pub struct Target {
    /// The name.
    pub name: &'static str,
    /// Takes any bytes; panics only when a property is broken.
    pub run: fn(&[u8]),
    /// Inputs longer than this are not tried.
    pub bytes_max: usize,
}

const fn target(name: &'static str, run: fn(&[u8]), bytes_max: usize) -> Target {
    Target { name, run, bytes_max }
}

/// Every target.
pub const TARGETS: &[Target] = &[
    target("entry_codec", targets::model::entry_codec, 4_096),
    target("journal_frames", targets::journal::journal_frames, 16_384),
    target("journal_damage", targets::journal::journal_damage, 2_048),
    target("journal_life", targets::journal::journal_life, 512),
    target("replica_records", targets::replica::replica_records, 1_024),
    target("replica_messages", targets::replica::replica_messages, 2_048),
    target("policy_text", targets::core::policy_text, 4_096),
    target("payloads", targets::core::payloads, 2_048),
    target("tenant_inputs", targets::tenant::tenant_inputs, 3_072),
    target("bank_trace", targets::sim::bank_trace, 4_096),
    target("contact_csv", targets::sim::contact_csv, 4_096),
    target("interval_text", targets::exchange::interval_text, 4_096),
    target("parquet_files", targets::exchange::parquet_files, 16_384),
    target("workbook_parts", targets::exchange::workbook_parts, 16_384),
    target("scenario_text", targets::sim::scenario_text, 4_096),
    target("simulation_results", targets::sim::simulation_results, 32_768),
    target("report_pages", targets::sim::report_pages, 32_768),
    target("roster_csv", targets::plan::roster_csv, 4_096),
    target("faq_files", targets::answers::faq_files, 4_096),
    target("customer_text", targets::answers::customer_text, 1_024),
    target("review_rules", targets::answers::review_rules, 2_048),
    target("model_answers", targets::models::model_answers, 4_096),
    target("tool_schemas", targets::models::tool_schemas, 1_024),
    target("web_frames", targets::channels::web_frames, 4_096),
    target("desk_frames", targets::channels::desk_frames, 4_096),
    target("tokens", targets::channels::tokens, 256),
    target("uploads", targets::channels::uploads, 16_384),
    target("kit_callbacks", targets::channels::kit_callbacks, 4_096),
    target("kit_profiles", targets::channels::kit_profiles, 8_192),
    target("wechat_fields", targets::wechat::wechat_fields, 4_096),
    target("wechat_envelope", targets::wechat::wechat_envelope, 512),
    target("mail_message", targets::email::mail_message, 4_096),
    target("mail_post", targets::email::mail_post, 1_024),
    target("mail_html", targets::email::mail_html, 2_048),
    target("sip_message", targets::voice::sip_message, 2_048),
    target("sdp_offer", targets::voice::sdp_offer, 1_024),
    target("rtp_packet", targets::voice::rtp_packet, 256),
    target("wav_file", targets::voice::wav_file, 512),
    target("event_records", targets::router::event_records, 2_048),
    target("webhook_files", targets::router::webhook_files, 4_096),
    target("event_places", targets::router::event_places, 256),
    target("file_records", targets::router::file_records, 2_048),
    target("sealed_texts", targets::router::sealed_texts, 1_024),
    target("trace_headers", targets::router::trace_headers, 1_024),
    target("api_tokens", targets::security::api_tokens, 256),
    target("audit_records", targets::security::audit_records, 4_096),
    target("masking", targets::security::masking, 1_024),
    target("unit_text", targets::sim::unit_text, 96),
    target("wire_frames", targets::wire::wire_frames, 4_096),
    target("wire_links", targets::wire::wire_links, 4_096),
];
