//! Recordings and voicemail as files of their conversation, which are encrypted and erased with it.
//!
//! The log names a recording in parts of five minutes. The [`Part`] in progress is saved every few seconds as a [`Draft`], which is
//! replicated like any file but is not in the log. Drafts are discarded once their part is logged; if the node dies first,
//! [`recover`] makes the part from them.

use crate::Task;
use crate::line::Line;
use crate::log::{Log, number};
use crate::settings::Language;
use std::sync::Arc;
use std::time::Duration;
use tidegate_channels::channel::Host;
use tidegate_channels::provider::health::Operation;
use tidegate_channels::provider::media::whole;
use tidegate_media::{Clip, RATE, Room, wav};
use tidegate_model::call::{CallEvent, CallView};
use tidegate_model::file::{Blobs, FileFacts, FileHash};
use tidegate_model::input::{ContactRequest, FirstOwner, InboundAct};
use tidegate_model::output::Item;
use tidegate_model::port::{BlobError, FileOwner, PortError, TranscriptItem, Uploader};
use tidegate_model::{ConversationId, SeatId, TenantId};
use tokio::sync::{mpsc, oneshot};
use tokio::time::{Instant, sleep, timeout_at};

const PART_SECONDS: usize = 300;
/// A crash may lose ten seconds. This leaves half of them for the write.
const DRAFT_SECONDS: u16 = 5;
const DRAFT_EVERY: Duration = Duration::from_secs(DRAFT_SECONDS as u64);
/// A shorter voicemail is the sound of hanging up.
const VOICEMAIL_BYTES_LEAST: usize = RATE;
/// Of one recording in one response.
const PLAYED_SECONDS_MAX: usize = 4 * 3_600;
const ATTEMPTS: usize = 20;
const PAUSE: Duration = Duration::from_millis(500);
/// The pauses before the attempts to transcribe a voicemail.
const TRANSCRIBE_AFTER_S: [u64; 3] = [0, 5, 30];
/// The operation in a line's health that stands for storing audio. A line uses the others for registration and speech.
const STORING: Operation = Operation::Claim;

/// What is recorded. Drafts store the number.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Track {
    Mono = 0,
    Stereo = 1,
    Voicemail = 2,
}

/// A task that takes a room's recording and stores it, so that the call never waits for a disk.
pub(crate) struct Recorder {
    saves: mpsc::Sender<()>,
    rest: oneshot::Receiver<Part>,
    _task: Task,
}

/// The µ-law audio that the log does not name yet.
pub(crate) struct Part {
    pub track: Track,
    line: Arc<Line>,
    log: Log,
    audio: Vec<u8>,
    /// See [`Draft`].
    after: u32,
    offset: u64,
    drafted_bytes: usize,
    drafts: Vec<FileHash>,
    /// Whether a part could not be stored.
    has_gap: bool,
}

struct Draft {
    track: Track,
    /// An item of its call. The first part that is logged after this item has the draft's audio.
    after: u32,
    /// Where its audio begins in the whole recording.
    offset: u64,
    audio: Vec<u8>,
}

impl Track {
    const ALL: [Self; 3] = [Self::Mono, Self::Stereo, Self::Voicemail];

    fn item(self) -> Item {
        Item::Recording { is_voicemail: self == Self::Voicemail }
    }

    fn bytes(self, seconds: usize) -> usize {
        seconds * RATE * if self == Self::Stereo { 2 } else { 1 }
    }

    fn wav(self, audio: &[u8]) -> Vec<u8> {
        if self == Self::Stereo { wav::mu_law_stereo(audio) } else { wav::mu_law(audio) }
    }

    fn is_worth_keeping(self, audio: &[u8]) -> bool {
        audio.len() >= if self == Self::Voicemail { VOICEMAIL_BYTES_LEAST } else { 1 }
    }
}

impl Recorder {
    /// `after` is an item of the call.
    pub(crate) fn start(line: &Arc<Line>, log: &Log, room: Room, track: Track, after: u32) -> Self {
        let (line, log) = (Arc::clone(line), log.clone());
        let mut part =
            Part { track, line, log, audio: Vec::new(), after, offset: 0, drafted_bytes: 0, drafts: Vec::new(), has_gap: false };
        let ((saves, mut requests), (done, rest)) = (mpsc::channel(1), oneshot::channel());
        let run = async move {
            let mut due = Instant::now() + DRAFT_EVERY;
            while timeout_at(due, requests.recv()).await != Ok(None) {
                due = Instant::now() + DRAFT_EVERY;
                part.add(room.drain_recording().await).await;
                part.save_draft().await;
            }
            part.add(room.take_recording().await).await;
            drop(done.send(part));
        };
        Self { saves, rest, _task: Task::spawn(run) }
    }

    /// Saves what there is at once, for an agent who leaves the call and plays it.
    pub(crate) fn save(&self) {
        let _asked_already = self.saves.try_send(());
    }

    /// Gives the last part, which is still to be stored.
    pub(crate) async fn stop(self) -> Option<Part> {
        drop(self.saves);
        self.rest.await.ok()
    }
}

impl Part {
    pub(crate) fn is_empty(&self) -> bool {
        !self.track.is_worth_keeping(&self.audio)
    }

    /// An erasure takes the drafts, and their audio must not come back from memory. The rest of the call is not kept either.
    async fn is_erased(&self) -> bool {
        let Some((blobs, draft)) = self.log.host.ports.blobs.as_ref().zip(self.drafts.first()) else {
            return self.log.is_erased().await;
        };
        blobs.granted(FileOwner::of_drafts(self.log.tenant, self.log.conversation), *draft).await == Err(BlobError::Unknown)
    }

    async fn add(&mut self, audio: Vec<u8>) {
        if self.is_erased().await {
            return self.clear();
        }
        let voicemail = self.line.config.settings.voicemail.as_ref().filter(|_| self.track == Track::Voicemail);
        let seconds = voicemail.map_or(PART_SECONDS, |voicemail| voicemail.length_s.into());
        let most = file_bytes(&self.log.host).min(self.track.bytes(seconds));
        if self.track != Track::Voicemail && self.audio.len() + audio.len() > most {
            self.store_part().await;
        }
        self.audio.extend(audio);
        self.audio.truncate(most);
    }

    /// What cannot be saved now is in the next draft.
    async fn save_draft(&mut self) {
        if self.drafted_bytes == self.audio.len() {
            return;
        }
        let (offset, audio) = (self.offset + self.drafted_bytes as u64, self.audio[self.drafted_bytes..].to_vec());
        let draft = Draft { track: self.track, after: self.after, offset, audio }.encode();
        match write_draft(&self.log, draft).await {
            Ok(hash) => {
                self.drafts.push(hash);
                self.drafted_bytes = self.audio.len();
            }
            Err(error) => self.line.health.note(not_stored(&error)),
        }
    }

    /// Logs the last part, and gives the number of its item. Marks the call if any part was lost.
    pub(crate) async fn store(&mut self) -> Option<u32> {
        let n = self.store_part().await;
        if std::mem::take(&mut self.has_gap) {
            self.line.count("recordings_lost");
            mark_lost(&self.log).await;
        }
        n
    }

    async fn store_part(&mut self) -> Option<u32> {
        let mut n = None;
        if !self.is_empty() {
            match store(&self.log, self.track, &self.audio).await {
                Ok(stored) => {
                    self.line.health.worked(STORING);
                    n = Some(stored);
                }
                Err(error) => {
                    self.line.health.broken(STORING, error);
                    self.has_gap = true;
                }
            }
        }
        self.after = n.unwrap_or(self.after);
        self.clear();
        n
    }

    pub(crate) fn clear(&mut self) {
        (self.offset, self.drafted_bytes) = (self.offset + self.audio.len() as u64, 0);
        self.audio.clear();
        discard(&self.log, std::mem::take(&mut self.drafts));
    }
}

impl Draft {
    fn encode(&self) -> Vec<u8> {
        [&[self.track as u8][..], &self.after.to_le_bytes(), &self.offset.to_le_bytes(), &self.audio].concat()
    }

    fn decode(bytes: &[u8]) -> Option<Self> {
        let (track, rest) = bytes.split_first()?;
        let (after, rest) = rest.split_first_chunk()?;
        let (offset, audio) = rest.split_first_chunk()?;
        let track = *Track::ALL.get(usize::from(*track))?;
        Some(Self { track, after: u32::from_le_bytes(*after), offset: u64::from_le_bytes(*offset), audio: audio.to_vec() })
    }
}

fn not_stored(error: &BlobError) -> String {
    match error {
        BlobError::TenantFull { limit } => {
            format!("a recording could not be stored: the tenant's file quota of {} MiB is full", limit >> 20)
        }
        BlobError::DiskFull => "a recording could not be stored: the disk is full".to_owned(),
        _ => format!("a recording could not be stored: {error:?}"),
    }
}

/// Notes in the transcript that audio is missing.
async fn mark_lost(log: &Log) {
    if let Err(error) = log.event(CallEvent::RecordingLost, SeatId::NONE, "").await {
        tracing::warn!(tenant = %log.tenant, ?error, "a lost recording could not be marked");
    }
}

fn blobs(host: &Host) -> Result<&dyn Blobs, BlobError> {
    host.ports.blobs.as_deref().ok_or(BlobError::Unknown)
}

pub(crate) async fn write_draft(log: &Log, draft: Vec<u8>) -> Result<FileHash, BlobError> {
    Ok(write(&log.host, FileOwner::of_drafts(log.tenant, log.conversation), draft, "application/octet-stream", "draft").await?.hash)
}

/// A conversation's drafts: their addresses, and those that can be read.
pub(crate) async fn draft_files(
    host: &Host,
    tenant: TenantId,
    conversation: ConversationId,
) -> Result<(Vec<FileHash>, Vec<Vec<u8>>), BlobError> {
    let hashes = blobs(host)?.drafts(tenant, conversation).await?;
    let mut drafts = Vec::new();
    for hash in &hashes {
        match whole(blobs(host)?, tenant, *hash, u64::MAX).await {
            Err(BlobError::Unknown | BlobError::Damaged) => {}
            bytes => drafts.push(bytes?),
        }
    }
    Ok((hashes, drafts))
}

/// The addresses of all drafts, and those with audio, in order.
async fn drafts(host: &Host, tenant: TenantId, conversation: ConversationId) -> Result<(Vec<FileHash>, Vec<Draft>), BlobError> {
    let (hashes, files) = draft_files(host, tenant, conversation).await?;
    let mut drafts: Vec<_> = files.into_iter().filter_map(|file| Draft::decode(&file)).collect();
    drafts.sort_by_key(|draft| draft.offset);
    Ok((hashes, drafts))
}

/// The audio of the drafts that belong to a call with these items, and to none of its logged parts.
fn unlogged(drafts: &[Draft], track: Track, items: &[TranscriptItem]) -> Vec<u8> {
    let from = items.iter().rfind(|item| item.item == track.item()).or(items.first()).map_or(u32::MAX, |item| item.n);
    let (to, mut audio, mut end) = (items.last().map_or(0, |item| item.n), Vec::new(), 0_u64);
    for draft in drafts.iter().filter(|draft| draft.track == track && (from..=to).contains(&draft.after)) {
        // A draft that seemed to have failed is repeated in the next.
        audio.extend(draft.audio.iter().skip(end.saturating_sub(draft.offset) as usize));
        end = end.max(draft.offset + draft.audio.len() as u64);
    }
    audio
}

pub(crate) fn discard(log: &Log, drafts: Vec<FileHash>) {
    if let Some(blobs) = log.host.ports.blobs.as_ref().filter(|_| !drafts.is_empty()) {
        tokio::spawn(blobs.discard_drafts(log.tenant, log.conversation, drafts));
    }
}

/// Logs what a call's dead node had saved, given the call's items. True if that is a voicemail.
pub(crate) async fn recover(log: &Log, view: &CallView, items: &[TranscriptItem]) -> Result<bool, PortError> {
    let (hashes, drafts) = match drafts(&log.host, log.tenant, log.conversation).await {
        Err(BlobError::Busy { .. } | BlobError::Closed) => return Err(PortError::AskAgain { leader: None }),
        found => found.unwrap_or_default(),
    };
    let is_event = |item: &TranscriptItem, wanted| matches!(item.item, Item::Call { event, .. } if event == wanted);
    let is_marked = items.iter().any(|item| is_event(item, CallEvent::RecordingLost));
    // Without room, the dead node could not save drafts.
    let mut has_gap = items.iter().any(|item| is_event(item, CallEvent::RecordingStarted)) && !has_room(log, DRAFT_SECONDS).await;
    let mut has_message = false;
    let mut is_recovered = true;
    for track in Track::ALL {
        let audio = unlogged(&drafts, track, items);
        if !track.is_worth_keeping(&audio) {
            continue;
        }
        if track == Track::Voicemail && view.contact.is_none() {
            match log.inbound(InboundAct::Begin { with: FirstOwner::Bot, request: ContactRequest::default() }).await {
                Ok(_) | Err(PortError::Suspended) => {}
                Err(error) => return Err(error),
            }
        }
        match store(log, track, &audio).await {
            Ok(n) => {
                // The contact is settled by what this node's transcript has.
                log.view(n).await?;
                has_message = track == Track::Voicemail;
            }
            Err(error) => {
                tracing::warn!(tenant = %log.tenant, error, "the end of a cut call's recording could not be recovered");
                has_gap = true;
                is_recovered = false;
                break;
            }
        }
    }
    if has_gap && !is_marked {
        mark_lost(log).await;
    }
    if is_recovered {
        discard(log, hashes);
    }
    Ok(has_message)
}

/// The longest audio in one file.
fn file_bytes(host: &Host) -> usize {
    host.ports
        .blobs
        .as_ref()
        .map_or(0, |blobs| usize::try_from(blobs.largest()).unwrap_or(usize::MAX))
        .saturating_sub(wav::MU_LAW_HEAD)
}

async fn write(host: &Host, owner: FileOwner, file: Vec<u8>, media_type: &str, name: &str) -> Result<FileFacts, BlobError> {
    blobs(host)?.begin(owner, Some(file.len() as u64)).await?.write(file).await?.finish(media_type.into(), name.into()).await
}

/// Stores µ-law audio, logs it, and gives the number of its item.
async fn store(log: &Log, track: Track, audio: &[u8]) -> Result<u32, String> {
    let owner = FileOwner { tenant: log.tenant, conversation: log.conversation, by: Uploader::Customer };
    let is_voicemail = track == Track::Voicemail;
    let attempt =
        || write(&log.host, owner, track.wav(audio), "audio/wav", if is_voicemail { "voicemail.wav" } else { "recording.wav" });
    let mut written = attempt().await;
    for _ in 1..ATTEMPTS {
        let Err(BlobError::Busy { .. }) = written else { break };
        sleep(PAUSE).await;
        written = attempt().await;
    }
    let file = written.map_err(|error| not_stored(&error))?;
    let logged = log.inbound(InboundAct::Recording { file: file.as_ref(), is_voicemail }).await;
    logged.as_ref().ok().copied().and_then(number).ok_or_else(|| format!("a recording could not be logged: {logged:?}"))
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
    let hash = items.iter().rfind(|item| item.item == Track::Voicemail.item())?.file()?.hash;
    let file = whole(blobs(&log.host).ok()?, log.tenant, hash, u64::MAX).await.ok()?;
    Some(tidegate_media::g711::Law::Mu.samples(file.get(wav::MU_LAW_HEAD..)?).into())
}

/// Adds the text of the conversation's last voicemail to its transcript, in the background, if the line asks for that.
pub(crate) fn transcribe_voicemail(line: &Arc<Line>, log: &Log, language: Language) {
    let (line, log) = (Arc::clone(line), log.clone());
    tokio::spawn(async move {
        let transcribes = line.config.settings.voicemail.as_ref()?.transcribe;
        let speech = line.speech.as_ref().filter(|speech| transcribes.unwrap_or(speech.settings.transcribe_calls))?;
        for seconds in TRANSCRIBE_AFTER_S {
            sleep(Duration::from_secs(seconds)).await;
            let Some(audio) = last_voicemail(&log).await else { continue };
            match speech.transcribe(audio.to_vec(), language).await {
                // The customer may have been erased meanwhile.
                Ok(text) if text.is_empty() || last_voicemail(&log).await.is_none() => break,
                Ok(text) => return log.event(CallEvent::Speech, SeatId::NONE, &text).await.ok(),
                Err(error) => line.health.note(format!("a voicemail was not transcribed: {error}")),
            }
        }
        None
    });
}

/// One WAV file: of the voicemail that follows item `after`, or of the recording that starts there, as far as it is saved.
pub async fn play(host: &Host, tenant: TenantId, conversation: ConversationId, after: u32) -> Result<Vec<u8>, BlobError> {
    let is_start = |item: &TranscriptItem| matches!(item.item, Item::Call { event, .. } if event.starts());
    for _ in 0..ATTEMPTS {
        // Before the items, which then name any part whose drafts are gone.
        let (_, drafts) = drafts(host, tenant, conversation).await.unwrap_or_default();
        let items = host.transcript(tenant, conversation, 0).await.map_err(|_| BlobError::Closed)?;
        let mut calls = items.chunk_by(|_, next| !is_start(next));
        let found = calls.find_map(|call| Some((call, &call[call.iter().position(|item| item.n > after)?..])));
        let (call, rest) = found.ok_or(BlobError::Unknown)?;
        let (mut track, rest) = match rest[0].item {
            Item::Recording { is_voicemail: true } => (Track::Voicemail, &rest[..1]),
            Item::Call { event: CallEvent::RecordingStarted, .. } => (Track::Mono, rest),
            _ => break,
        };
        let parts: Vec<_> =
            rest.iter().filter(|item| item.item == track.item()).filter_map(|item| Some(item.file()?.hash)).collect();
        let mut audio = Vec::new();
        for hash in parts {
            if audio.len() < track.bytes(PLAYED_SECONDS_MAX) {
                let file = whole(blobs(host)?, tenant, hash, u64::MAX).await?;
                track = if wav::channels(&file) == 2 { Track::Stereo } else { track };
                audio.extend(file.into_iter().skip(wav::MU_LAW_HEAD));
            }
        }
        let goes_on =
            track != Track::Voicemail && !call.iter().any(|item| matches!(item.item, Item::Call { event: CallEvent::Ended, .. }));
        for own in [Track::Mono, Track::Stereo].into_iter().filter(|_| goes_on) {
            let newest = unlogged(&drafts, own, call);
            track = if newest.is_empty() { track } else { own };
            audio.extend(newest);
        }
        if !audio.is_empty() {
            return Ok(track.wav(&audio));
        } else if !goes_on {
            break;
        }
        sleep(PAUSE).await;
    }
    Err(BlobError::Unknown)
}
