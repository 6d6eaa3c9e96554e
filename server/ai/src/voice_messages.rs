//! [`VoiceMessages`]: has a tenant's speech service transcribe each voice message, whoever serves the contact.
//!
//! A behaviour logs the result once, also over a restart. A failure is logged as an empty transcript, so nobody waits for it.

use parking_lot::RwLock;
use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;
use tidegate_channels::provider::media::whole;
use tidegate_feature::Job;
use tidegate_model::annotation::Annotation;
use tidegate_model::file::{BlobError, Blobs};
use tidegate_model::input::InboundAct;
use tidegate_model::output::Item;
use tidegate_model::port::{BoxFuture, Ingress as _, TranscriptItem};
use tidegate_model::{EventId, TenantId, VoiceTranscript, is_voice_message};
use tidegate_router::behaviour::{Behaviour, Step, StepError};
use tidegate_router::node::NodeHandle;
use tidegate_services::{Context, Feature};
use tokio::sync::Semaphore;
use tokio::time::timeout;

const FILE_BYTES_MAX: u64 = 10 << 20;
/// Less than a behaviour has for a step.
const TRANSCRIBE_WITHIN: Duration = Duration::from_secs(25);
/// For each tenant, so that a slow service holds up no other tenant's messages.
const AT_ONCE_MAX: usize = 16;

/// Gives the words in an audio file of a media type, or why it cannot.
type SpeechToText = Box<dyn Fn(&str, Vec<u8>) -> BoxFuture<Result<String, String>> + Send + Sync>;

struct Service {
    transcribe: SpeechToText,
    permits: Semaphore,
}

/// The feature, which has each tenant's speech service.
#[derive(Default)]
pub struct VoiceMessages {
    services: RwLock<BTreeMap<TenantId, Arc<Service>>>,
}

#[derive(Clone)]
struct Transcriber {
    node: NodeHandle,
    blobs: Arc<dyn Blobs>,
    messages: Arc<VoiceMessages>,
}

impl VoiceMessages {
    /// Replaces a tenant's speech service.
    pub fn set_service(&self, tenant: TenantId, transcribe: Option<SpeechToText>) {
        let mut services = self.services.write();
        match transcribe {
            Some(transcribe) => services.insert(tenant, Arc::new(Service { transcribe, permits: Semaphore::new(AT_ONCE_MAX) })),
            None => services.remove(&tenant),
        };
    }

    pub(crate) fn has_service(&self, tenant: TenantId) -> bool {
        self.services.read().contains_key(&tenant)
    }
}

impl Feature for VoiceMessages {
    fn jobs(self: Arc<Self>, context: &Context) -> Vec<Job> {
        let job = |node: &NodeHandle| {
            let transcriber = Transcriber { node: node.clone(), blobs: Arc::clone(&context.blobs), messages: Arc::clone(&self) };
            let job = Job::new("voice-messages", transcriber, |transcriber| async move {
                transcriber.node.clone().run_behaviour(transcriber).await;
            });
            job.instance(node.cluster().map_or(1, |cluster| cluster.cell().0)).on_leader(node.cluster())
        };
        context.cells.all().iter().map(job).collect()
    }
}

impl Behaviour for Transcriber {
    const NAME: &str = "voice-transcripts";
    const MAX_ITEM_AGE: Duration = Duration::from_secs(3_600);

    fn wants(&self, tenant: TenantId, item: &Item) -> bool {
        *item == Item::FileFromCustomer && self.messages.has_service(tenant)
    }

    async fn on_item(&mut self, step: &mut Step, item: &TranscriptItem) -> Result<(), StepError> {
        let kind = Annotation::VoiceTranscript;
        let tenant = step.tenant();
        let Some(file) = item.file().filter(is_voice_message) else { return Ok(()) };
        let Some(service) = self.messages.services.read().get(&tenant).cloned() else { return Ok(()) };
        let _permit = service.permits.try_acquire().map_err(|_| "the speech service is busy with other voice messages")?;
        let heard = match whole(&*self.blobs, tenant, file.hash, FILE_BYTES_MAX).await {
            Ok(audio) => timeout(TRANSCRIBE_WITHIN, (service.transcribe)(file.media_type, audio))
                .await
                .unwrap_or_else(|_| Err("the speech service is too slow".to_owned())),
            Err(BlobError::Busy { .. }) => return Err("the file store is busy".into()),
            Err(BlobError::TooBig { limit }) => Err(format!("its file has more than {limit} bytes")),
            Err(error) => Err(format!("its file cannot be read: {error:?}")),
        };
        let text = heard.inspect_err(|error| tracing::warn!(tenant = tenant.0, %error, "a voice message was not transcribed"));
        // The words must not outlive a message that was erased meanwhile.
        let now = self.node.transcript(tenant, step.conversation(), item.n - 1, 1).await?;
        if now.first().is_none_or(|now| now.body != item.body) {
            return Ok(());
        }
        let key = [&step.conversation().0.to_le_bytes()[..], &item.n.to_le_bytes(), &item.at.0.to_le_bytes()].concat();
        let hash = blake3::derive_key("tidegate voice transcripts 1", &key);
        let event = EventId(u128::from_le_bytes(std::array::from_fn(|at| hash[at])));
        let body = VoiceTranscript::body(item.n, &text.unwrap_or_default());
        step.submit(event, InboundAct::Annotate { kind, body: body.as_bytes() })
    }
}
