//! The section on outbound campaigns, with a column for each.

use crate::blocks::{Table, cell, paragraph, section};
use crate::html::Html;
use crate::number::Unit;
use crate::words::Words;
use tidegate_sim::run::{CampaignReport, Figure};

type Row = (&'static str, Unit, fn(&CampaignReport) -> &Figure);

const ROWS: [Row; 8] = [
    ("campaign-attempts", Unit::Number, |of| &of.attempts),
    ("campaign-answered", Unit::Number, |of| &of.answered),
    ("campaign-connected", Unit::Number, |of| &of.connected),
    ("campaign-abandonment", Unit::Share, |of| &of.abandonment),
    ("campaign-occupancy", Unit::Share, |of| &of.occupancy),
    ("campaign-rows", Unit::Number, |of| &of.rows_done),
    ("campaign-finished", Unit::Share, |of| &of.finished),
    ("campaign-finish", Unit::Seconds, |of| &of.finish_s),
];

/// Empty without campaigns.
pub(crate) fn campaigns_section(campaigns: &[CampaignReport], words: &Words) -> Html {
    if campaigns.is_empty() {
        return Html::new();
    }
    let heads = [words.say("measure", &[])].into_iter().chain(campaigns.iter().map(|of| Html::name(&of.name))).collect();
    let rows =
        ROWS.map(|(key, unit, figure)| (words.say(key, &[]), campaigns.iter().map(|of| cell(figure(of), unit, words)).collect()));
    let title = words.text("campaigns", &[]);
    let mut html = Table { heads, rows: rows.into(), ..Table::default() }.html(&title);
    html.push(paragraph(Html::tag("small", &[], words.say("campaigns-reading", &[]))));
    section("campaigns", &title, html)
}
