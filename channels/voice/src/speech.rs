//! An OpenAI-compatible speech service: `/audio/transcriptions` and `/audio/speech`.

use crate::config::Config;
use crate::settings::{self, Language};
use axum::http::{Request, header};
use bytes::Bytes;
use http_body_util::Full;
use parking_lot::Mutex;
use serde_json::{Value, json};
use std::collections::HashMap;
use std::sync::Arc;
use std::time::Duration;
use tidegate_channels::provider::Secret;
use tidegate_http::client::Client;
use tidegate_media::{Clip, RATE, sound, wav};
use tidegate_model::limits::BODY_BYTES_MAX;
use tidegate_model::port::BoxFuture;

const RESPONSE_BYTES_MAX: usize = 16 << 20;
/// What recognisers are trained on. Some take nothing else.
const UPLOAD_RATE: usize = 16_000;
/// A long voicemail gets more time.
const SAMPLES_PER_TIMEOUT: usize = 30 * RATE;
/// Edited campaigns bring ever new texts, so the kept audio starts anew at an hour.
const KEPT_SAMPLES_MAX: usize = 3_600 * RATE;

type SpeechToText = Box<dyn Fn(&str, Vec<u8>) -> BoxFuture<Result<String, String>> + Send + Sync>;

pub struct Speech {
    pub settings: settings::Speech,
    key: Option<Secret>,
    client: Client,
    /// The texts of menus and campaigns.
    kept: Mutex<HashMap<String, Clip>>,
}

impl Speech {
    /// A line's service, if it has one.
    pub(crate) fn of(config: &Config) -> Option<Self> {
        let (settings, key) = (config.settings.speech.clone()?, config.speech_key.clone());
        Some(Self { settings, key, client: Client::within(Duration::from_secs(5), config.egress.clone()), kept: Mutex::default() })
    }

    fn timeout(&self) -> Duration {
        Duration::from_secs(self.settings.timeout_s.into())
    }

    async fn post(&self, base: &str, path: &str, kind: &str, body: Vec<u8>, timeout: Duration) -> Result<Bytes, String> {
        let request = Request::post(format!("{}/audio/{path}", base.trim_end_matches('/'))).header(header::CONTENT_TYPE, kind);
        let request =
            self.key.iter().fold(request, |request, key| request.header(header::AUTHORIZATION, format!("Bearer {}", key.expose())));
        let request = request.body(Full::from(body)).map_err(|error| error.to_string())?;
        match self.client.fetch(request, RESPONSE_BYTES_MAX, timeout).await {
            Ok(response) if response.status().is_success() => Ok(response.into_body()),
            // Its body may quote what was said.
            Ok(response) => {
                let cause = match response.status().as_u16() {
                    401 | 403 => "; the API key is wrong or missing",
                    400 | 404 | 422 => "; check the URL, the model and the voice",
                    _ => "",
                };
                Err(format!("the speech service answered /audio/{path} with {}{cause}", response.status()))
            }
            Err(error) => Err(format!("the speech service did not answer /audio/{path}: {error}")),
        }
    }

    /// Empty if nothing was said.
    pub async fn transcribe(&self, samples: Vec<i16>, language: Language) -> Result<String, String> {
        let timeout = self.timeout() * samples.len().div_ceil(SAMPLES_PER_TIMEOUT).max(1) as u32;
        let file = tokio::task::spawn_blocking(move || wav::pcm(&sound::resample(&samples, RATE, UPLOAD_RATE), UPLOAD_RATE)).await;
        let language = if language == Language::Zh { "zh" } else { "en" };
        self.transcribe_file("wav", file.unwrap_or_default(), Some(language), timeout).await
    }

    /// Without a language, the service detects it.
    async fn transcribe_file(
        &self,
        extension: &str,
        file: Vec<u8>,
        language: Option<&str>,
        timeout: Duration,
    ) -> Result<String, String> {
        let boundary = format!("{:032x}", crate::log::fresh());
        let part = |name: &str| format!("--{boundary}\r\nContent-Disposition: form-data; name=\"{name}\"");
        let fields = [("model", Some(self.settings.transcription_model.as_str())), ("language", language)];
        let mut body: String =
            fields.iter().filter_map(|(name, value)| Some(format!("{}\r\n\r\n{}\r\n", part(name), (*value)?))).collect();
        body += &format!("{}; filename=\"speech.{extension}\"\r\nContent-Type: audio/{extension}\r\n\r\n", part("file"));
        let body = [body.into_bytes(), file, format!("\r\n--{boundary}--\r\n").into_bytes()].concat();
        let answer = self
            .post(&self.settings.url, "transcriptions", &format!("multipart/form-data; boundary={boundary}"), body, timeout)
            .await?;
        let answer: Value = serde_json::from_slice(&answer).unwrap_or_default();
        let text = answer["text"].as_str().ok_or("the speech service's transcription has no text")?.trim();
        // Recognisers describe noise in brackets.
        let is_noise = text.starts_with(['[', '(']) && text.ends_with([']', ')']) || !text.contains(char::is_alphanumeric);
        Ok(if is_noise { String::new() } else { text[..text.floor_char_boundary(BODY_BYTES_MAX)].to_owned() })
    }

    pub async fn synthesise(&self, text: &str) -> Result<Clip, String> {
        let settings::Speech { url, speech_url, speech_model, voice, .. } = &self.settings;
        let body = json!({ "model": speech_model, "voice": voice, "input": text, "response_format": "wav" });
        let file = self
            .post(speech_url.as_ref().unwrap_or(url), "speech", "application/json", body.to_string().into_bytes(), self.timeout())
            .await?;
        let samples = tokio::task::spawn_blocking(move || wav::read(&file)).await.map_err(|error| error.to_string())?;
        samples.map(Clip::from).map_err(|error| format!("the speech service's audio cannot be played: {error}"))
    }

    /// As [`Self::synthesise`], once for each text.
    pub async fn prompt(&self, text: &str) -> Result<Clip, String> {
        if let Some(clip) = self.kept.lock().get(text) {
            return Ok(Clip::clone(clip));
        }
        let clip = self.synthesise(text).await?;
        let mut kept = self.kept.lock();
        if kept.values().map(|clip| clip.len()).sum::<usize>() > KEPT_SAMPLES_MAX {
            kept.clear();
        }
        kept.insert(text.to_owned(), Clip::clone(&clip));
        Ok(clip)
    }
}

/// Transcribes audio files of a media type with a line's service. None unless it has one that is meant for voice messages.
pub fn speech_to_text(line: &Config) -> Option<SpeechToText> {
    let speech = Arc::new(Speech::of(line).filter(|speech| speech.settings.transcribe_messages)?);
    Some(Box::new(move |media_type, file| {
        let speech = Arc::clone(&speech);
        let extension = extension(media_type);
        Box::pin(async move { speech.transcribe_file(&extension, file, None, speech.timeout()).await })
    }))
}

/// Services tell a file's format by its name. The customer's own name for it is not sent.
fn extension(media_type: &str) -> String {
    match media_type.strip_prefix("audio/").map_or("amr", |subtype| subtype.trim_start_matches("x-")) {
        "mpeg" => "mp3".to_owned(),
        "opus" => "ogg".to_owned(),
        other => other.chars().take_while(char::is_ascii_alphanumeric).collect(),
    }
}

/// A message as it is spoken: without its label, in sentences, so that the first plays while the next is made.
pub fn sentences(message: &str) -> Vec<&str> {
    let text = tidegate_answers::dialogue::LABELS.iter().find_map(|label| message.strip_prefix(label)).unwrap_or(message);
    let parts = text.split_inclusive(['\n', '。', '！', '？']).flat_map(|line| line.split_inclusive(". ")).map(str::trim);
    parts.filter(|sentence| sentence.contains(char::is_alphanumeric)).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_file_is_named_as_services_expect_it() {
        let types = ["audio/amr", "audio/opus", "audio/ogg; codecs=opus", "audio/mpeg", "audio/x-wav", "audio/m4a"];
        assert_eq!(types.map(extension), ["amr", "ogg", "ogg", "mp3", "wav", "m4a"]);
    }
}
