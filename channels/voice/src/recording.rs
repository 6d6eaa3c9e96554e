//! Recordings and voicemail as files of their conversation, which are encrypted and erased with it.

use crate::log::Log;
use std::time::Duration;
use tidegate_channels::channel::Host;
use tidegate_channels::provider::media::whole;
use tidegate_media::{Clip, RATE, wav};
use tidegate_model::TenantId;
use tidegate_model::call::CallEvent;
use tidegate_model::input::InboundAct;
use tidegate_model::output::Item;
use tidegate_model::port::{BlobError, FileOwner, TranscriptItem, Uploader};

/// A node that dies loses the part in progress.
const PART_BYTES: usize = 300 * RATE;
/// Of one recording in one response: four hours.
const PLAYED_BYTES_MAX: usize = 4 * 3_600 * RATE;
const ATTEMPTS: usize = 20;

/// The longest audio in one file.
pub fn file_bytes(host: &Host) -> usize {
    host.ports
        .blobs
        .as_ref()
        .map_or(0, |blobs| usize::try_from(blobs.largest()).unwrap_or(usize::MAX))
        .saturating_sub(wav::MU_LAW_HEAD)
}

pub fn part_bytes(host: &Host) -> usize {
    file_bytes(host).min(PART_BYTES)
}

/// Stores µ-law audio and logs it.
pub async fn store(log: &Log, audio: &[u8], is_voicemail: bool) -> Result<(), String> {
    let owner = FileOwner { tenant: log.tenant, conversation: log.conversation, by: Uploader::Customer };
    let write = async || {
        let (blobs, file) = (log.host.ports.blobs.as_ref().ok_or(BlobError::Closed)?, wav::mu_law(audio));
        let writer = blobs.begin(owner, Some(file.len() as u64)).await?.write(file).await?;
        writer.finish("audio/wav".into(), if is_voicemail { "voicemail.wav" } else { "recording.wav" }.into()).await
    };
    let mut written = write().await;
    for _ in 1..ATTEMPTS {
        let Err(BlobError::Busy { .. }) = written else { break };
        tokio::time::sleep(Duration::from_millis(500)).await;
        written = write().await;
    }
    let file = written.map_err(|error| format!("a recording could not be stored: {error:?}"))?;
    let logged = log.inbound(InboundAct::Recording { file: file.as_ref(), is_voicemail }).await;
    logged.map(drop).map_err(|error| format!("a recording could not be logged: {error:?}"))
}

/// Whether the tenant's and the conversation's quotas leave room for so much audio.
pub async fn has_room(log: &Log, seconds: u16) -> bool {
    let owner = FileOwner { tenant: log.tenant, conversation: log.conversation, by: Uploader::Customer };
    let bytes = file_bytes(&log.host).min(usize::from(seconds) * RATE) + wav::MU_LAW_HEAD;
    let Some(blobs) = &log.host.ports.blobs else { return false };
    matches!(blobs.begin(owner, Some(bytes as u64)).await, Ok(_) | Err(BlobError::Busy { .. }))
}

/// The audio of the conversation's last voicemail.
pub async fn last_voicemail(log: &Log) -> Option<Clip> {
    let items = log.host.transcript(log.tenant, log.conversation, 0).await.ok()?;
    let at = items.iter().rposition(|item| item.item == Item::Recording { is_voicemail: true })?;
    Some(wav::read(&play(&log.host, log.tenant, &items[at..]).await.ok()?).ok()?.into())
}

/// One WAV file: of the voicemail that `items` begin with, or of the recording that starts there.
pub async fn play(host: &Host, tenant: TenantId, items: &[TranscriptItem]) -> Result<Vec<u8>, BlobError> {
    let parts: Vec<_> = match items.first().map(|first| first.item) {
        Some(Item::Recording { is_voicemail: true }) => vec![&items[0]],
        Some(Item::Call { event: CallEvent::RecordingStarted, .. }) => {
            let call = items.iter().take_while(|item| !matches!(item.item, Item::Call { event, .. } if event.starts()));
            call.filter(|item| item.item == Item::Recording { is_voicemail: false }).collect()
        }
        _ => Vec::new(),
    };
    let (blobs, mut audio) = (host.ports.blobs.as_ref().ok_or(BlobError::Unknown)?, Vec::new());
    for file in parts.into_iter().filter_map(TranscriptItem::file) {
        if audio.len() < PLAYED_BYTES_MAX {
            audio.extend(whole(&**blobs, tenant, file.hash, u64::MAX).await?.into_iter().skip(wav::MU_LAW_HEAD));
        }
    }
    if audio.is_empty() { Err(BlobError::Unknown) } else { Ok(wav::mu_law(&audio)) }
}
