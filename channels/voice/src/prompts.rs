//! What callers hear: the built-in prompts, an operator's replacements, and announcements made of both.

use crate::settings::Language;
use std::collections::BTreeMap;
use std::path::Path;
use std::sync::LazyLock;
use tidegate_channels::channel::{Check, Contents};
use tidegate_media::{Clip, Play, sound, wav};
use tidegate_model::port::Standing;

/// Ten minutes of stereo at CD quality.
const FILE_BYTES_MAX: u64 = 110 << 20;
const LANGUAGES: [(Language, &str); 2] = [(Language::En, "en"), (Language::Zh, "zh")];

macro_rules! built_in {
    ($language:ident $directory:literal: $($name:literal)*) => {
        [$((Language::$language, $name, &include_bytes!(concat!("../prompts/", $directory, "/", $name, ".wav"))[..])),*].into_iter()
    };
    ($($name:literal)*) => {
        built_in!(En "en": $($name)*).chain(built_in!(Zh "zh": $($name)*))
    };
}

static BUILT_IN: LazyLock<BTreeMap<(Language, String), Clip>> = LazyLock::new(|| {
    let both = built_in!(
        "greeting" "consent" "closed" "busy" "hold" "position" "position-end" "position-far" "wait" "minute" "minutes" "callback-offer"
        "callback-done" "voicemail-offer" "voicemail-start" "voicemail-done" "invalid" "assistant" "goodbye" "star" "hash"
        "callback-exists" "accept" "0" "1" "2" "3" "4" "5" "6" "7" "8" "9" "10"
        "call-from" "ai-call" "no-agent" "call-us" "person-offer" "opt-out-offer" "opt-out-done" "thanks"
    );
    let english = built_in!(En "en": "11" "12" "13" "14" "15" "16" "17" "18" "19" "20" "30" "40" "50" "60" "70" "80" "90");
    let all = both.chain(english).chain(built_in!(Zh "zh": "two"));
    all.filter_map(|(language, name, file)| Some(((language, name.to_owned()), wav::read(file).ok()?.into()))).collect()
});
static MUSIC: LazyLock<Clip> = LazyLock::new(|| sound::music().into());
pub static RINGING: LazyLock<Clip> = LazyLock::new(|| sound::ringing().into());
static PAUSE: LazyLock<Clip> = LazyLock::new(|| sound::tone(&[], 300).into());
static BEEP: LazyLock<Clip> = LazyLock::new(|| sound::tone(&[880.0], 300).into());

/// A line's replacements.
#[derive(Clone, Default, PartialEq)]
pub struct Prompts {
    clips: BTreeMap<(Language, String), Clip>,
    music: Option<Clip>,
}

/// The audio of a file that `check` has found at `path`.
pub(crate) fn read(check: &Check<'_>, path: &Path, file: &Contents) -> Result<Clip, String> {
    let read = || -> Result<Clip, Box<dyn std::error::Error>> {
        if !check.is_confined() && std::fs::metadata(check.base.join(path))?.len() > FILE_BYTES_MAX {
            return Err(wav::Error::TooLong.into());
        }
        Ok(wav::read(&file.read()?)?.into())
    };
    read().map_err(|error| format!("{file}: {error}"))
}

impl Prompts {
    /// The replacements in a directory of the node, or for a confined line among its files.
    pub(crate) fn read(check: &mut Check<'_>, directory: &Path) -> Result<Self, String> {
        if !check.is_confined() {
            return Self::read_directory(check, directory);
        }
        let mut find = |name: &str| {
            let path = directory.join(name);
            check.optional_file("prompts", &path).map(|file| read(check, &path, &file)).transpose()
        };
        let mut prompts = Self { music: find("music.wav")?, ..Self::default() };
        for (language, place) in LANGUAGES {
            for key in BUILT_IN.keys().filter(|(own, _)| *own == language) {
                prompts.clips.extend(find(&format!("{place}/{}.wav", key.1))?.map(|clip| (key.clone(), clip)));
            }
        }
        if prompts == Self::default() {
            return Err(format!(
                "no entry of `files` is a prompt; expected one such as {}",
                directory.join("en/greeting.wav").display()
            ));
        }
        Ok(prompts)
    }

    /// A WAV file that replaces nothing is a mistake, and is reported.
    fn read_directory(check: &mut Check<'_>, directory: &Path) -> Result<Self, String> {
        let mut prompts = Self::default();
        for (language, place) in
            LANGUAGES.map(|(language, name)| (Some(language), directory.join(name))).into_iter().chain([(None, directory.into())])
        {
            let files = match std::fs::read_dir(check.base.join(&place)) {
                Err(_) if language.is_some() => continue,
                files => files.map_err(|error| format!("{}: {error}", check.base.join(&place).display()))?,
            };
            for entry in files.flatten() {
                let (file, path) = (entry.path(), place.join(entry.file_name()));
                let mut clip = || {
                    let found = check.optional_file("prompts", &path).unwrap_or_else(|| Contents::on_disk(&file));
                    read(check, &path, &found)
                };
                let name = file.file_name().unwrap_or_default().to_string_lossy().to_lowercase();
                match (language, name.strip_suffix(".wav").filter(|name| !name.starts_with('.'))) {
                    (_, None) => {}
                    (None, Some("music")) => prompts.music = Some(clip()?),
                    (Some(language), Some(name)) if BUILT_IN.contains_key(&(language, name.to_owned())) => {
                        prompts.clips.insert((language, name.to_owned()), clip()?);
                    }
                    _ => {
                        return Err(format!(
                            "{}: no prompt has this name; expected one such as en/greeting.wav or music.wav",
                            file.display()
                        ));
                    }
                }
            }
        }
        Ok(prompts)
    }

    /// Computes what the first call would otherwise wait for.
    pub fn prepare() {
        let _ready = (BUILT_IN.len(), MUSIC.len());
    }

    pub fn music(&self) -> Clip {
        Clip::clone(self.music.as_ref().unwrap_or(&MUSIC))
    }

    /// The clips of a script: names separated by spaces, `.` for a pause, and `beep`.
    pub fn play(&self, language: Language, script: &str) -> Vec<Play> {
        let clip = |name: &str| match name {
            "." => Some(&*PAUSE),
            "beep" => Some(&*BEEP),
            _ => self.clips.get(&(language, name.to_owned())).or_else(|| BUILT_IN.get(&(language, name.to_owned()))),
        };
        script.split_whitespace().filter_map(clip).cloned().map(Play::Clip).collect()
    }
}

/// The script of a number from 1 to 99.
fn number(language: Language, number: u64) -> String {
    let (tens, ones) = (number / 10, if number.is_multiple_of(10) { String::new() } else { format!(" {}", number % 10) });
    match (language, number) {
        (_, ..=10) | (Language::En, ..=20) => number.to_string(),
        (Language::En, _) => format!("{tens}0{ones}"),
        (Language::Zh, ..20) => format!("10{ones}"),
        (Language::Zh, _) => format!("{tens} 10{ones}"),
    }
}

/// The script that tells a caller's position and expected wait.
pub fn standing(language: Language, standing: &Standing) -> String {
    let position = match standing.position {
        ..100 => format!("position {} position-end .", number(language, standing.position.into())),
        _ => "position-far .".to_owned(),
    };
    match standing.wait.map(|wait| wait.p50.0.div_ceil(60_000).max(1)) {
        Some(1) => format!("{position} wait 1 minute ."),
        Some(2) if language == Language::Zh => format!("{position} wait two minutes ."),
        Some(minutes @ ..100) => format!("{position} wait {} minutes .", number(language, minutes)),
        _ => position,
    }
}

/// The script that offers a key.
pub fn offer(what: &str, key: char) -> String {
    match key {
        '*' => format!(" {what}-offer star ."),
        '#' => format!(" {what}-offer hash ."),
        digit => format!(" {what}-offer {digit} ."),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use tidegate_model::port::WaitInterval;
    use tidegate_model::{Millis, QueueName, Timestamp};

    fn script(language: Language, position: u32, wait_s: u64) -> String {
        let wait = Some(WaitInterval { p50: Millis(wait_s * 1_000), p90: Millis(0) });
        standing(language, &Standing { queue: QueueName::NONE, position, waiting: position, wait, at: Timestamp(0) })
    }

    #[test]
    fn every_announcement_has_its_clips_in_both_languages() {
        assert_eq!(script(Language::En, 23, 61), "position 20 3 position-end . wait 2 minutes .");
        assert_eq!(script(Language::Zh, 23, 61), "position 2 10 3 position-end . wait two minutes .");
        assert_eq!(script(Language::Zh, 12, 1_800), "position 10 2 position-end . wait 3 10 minutes .");
        assert_eq!(script(Language::En, 100, 6_000), "position-far .");
        for (language, _) in LANGUAGES {
            let keys = "0123456789*#".chars().map(|key| offer("callback", key) + &offer("voicemail", key));
            for script in (1..=101).map(|count| script(language, count, u64::from(count) * 60)).chain(keys) {
                assert_eq!(Prompts::default().play(language, &script).len(), script.split_whitespace().count(), "{script}");
            }
        }
    }
}
