//! Sends an agent's file by the calls of its profile's `[[send.file]]`: any uploads, and then the message.

use super::{Address, Inner};
use crate::kit::machine::holds;
use crate::kit::profile::FileCall;
use crate::kit::receipts;
use crate::kit::template::{Scope, Source};
use crate::provider::file_link::FileLink;
use crate::provider::http::Answered;
use crate::provider::{BUSY_PAUSE, media};
use base64::Engine as _;
use tidegate_model::port::{BlobError, Delivery, FileRef, PushAnswer, Undelivered};

impl Inner {
    pub(super) async fn send_file(
        &self,
        delivery: &Delivery,
        address: &Address,
        file: FileRef<'_>,
        id: &str,
    ) -> Result<(), PushAnswer> {
        let (account, refused) = (self.machine.account(), || self.not_taken(Undelivered::Content));
        let (sending, blobs) = self.sending().zip(self.ports.blobs.as_ref()).ok_or_else(refused)?;
        let kept: Vec<_> = address.kept.iter().map(|(name, value)| (format!("kept.{name}"), value)).collect();
        let mut words: Vec<(&str, &str)> = kept.iter().map(|(name, value)| (name.as_str(), value.as_str())).collect();
        words.push(("customer", &address.customer));
        let fitting = sending.files.iter().find_map(|rule| {
            let kind = rule.kinds.iter().find(|kind| kind.takes(&file))?;
            holds(&rule.when, &Scope { words: &words, ..Scope::of(account) }).then_some((rule, kind))
        });
        let (rule, kind) = fitting.ok_or_else(refused)?;
        let bytes = media::whole(&**blobs, delivery.tenant, file.hash, file.bytes).await.map_err(|error| match error {
            BlobError::Busy { retry_after } => PushAnswer::Later { after: retry_after },
            _ => refused(),
        })?;
        let is_used = |word: &str| rule.calls.iter().any(|step| step.call.has(&Source::Word(word.to_owned())));
        let base64 = is_used("file_base64").then(|| base64::engine::general_purpose::STANDARD.encode(&bytes));
        let url = self.file_url(delivery, &file);
        if is_used("file_url") && url.is_none() {
            return Err(refused());
        }
        let (receipt, uploaded) = (receipts::receipt(delivery.n), format!("uploaded.{}", kind.name));
        let extension = file.name.rsplit_once('.').map(|(_, extension)| extension.to_lowercase()).unwrap_or_default();
        words.extend([("id", id), ("receipt", &receipt), ("file_name", file.name), ("file_type", file.media_type)]);
        words.extend([("file_kind", kind.name.as_str()), ("file_extension", &extension)]);
        words.extend(base64.as_deref().map(|text| ("file_base64", text)));
        words.extend(url.as_deref().map(|url| ("file_url", url)));
        let mut previous = String::new();
        for FileCall { call, attach, next, taken } in &rule.calls {
            let prepare = |token: &str| {
                let words = [&words[..], &[("token", token), ("next", &previous), (&uploaded, &previous)]].concat();
                let attached = attach.as_deref().map(|field| (field, file, &bytes[..]));
                let request = call.fill_with(&Scope { words: &words, ..Scope::of(account) }, attached)?;
                Some((request, taken.as_deref().unwrap_or(if next.is_some() { &[] } else { &sending.taken })))
            };
            let Some(next) = next else { return self.call(delivery, prepare).await.map(drop) };
            // The customer sees nothing of an upload, so it is safe to repeat.
            let again = |answer| if answer == PushAnswer::Unknown { PushAnswer::Later { after: BUSY_PAUSE } } else { answer };
            let Answered { status, headers, body } = self.call(delivery, prepare).await.map_err(again)?;
            let found = self.machine.answered(status.as_u16(), &headers, &body, |scope| next.text(scope));
            let error = "the provider did not accept an upload; check the account's permissions";
            previous =
                found.filter(|id| !id.is_empty()).ok_or_else(|| self.stumbled(error, self.not_taken(Undelivered::Refused)))?;
        }
        Err(refused())
    }

    fn file_url(&self, delivery: &Delivery, file: &FileRef<'_>) -> Option<String> {
        let link = FileLink { conversation: delivery.conversation, hash: file.hash };
        let query = link.query(self.link_key.as_ref()?, delivery.tenant, (self.ports.clock)())?;
        Some(self.machine.account().url_with(&query)).filter(|url| url.starts_with("http"))
    }
}
