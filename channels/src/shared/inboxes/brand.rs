//! An inbox's [`Brand`]: its colour, its logo and the widget's place, and what else it offers its visitors.

use crate::attachment::media::{MediaType, Proof};
use crate::ids::derive;
use axum::body::Bytes;
use percent_encoding::{NON_ALPHANUMERIC, utf8_percent_encode};

const LOGO_BYTES_MAX: usize = 256 << 10;
/// Not SVG, which can hold scripts.
const LOGO_TYPES: [MediaType; 4] = [MediaType::Png, MediaType::Jpeg, MediaType::Gif, MediaType::Webp];

/// Checked settings.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Brand {
    /// `#rrggbb`.
    pub color: Option<String>,
    /// `auto`, `light` or `dark`.
    pub theme: Option<String>,
    /// `left` or `right`.
    pub position: Option<String>,
    /// Shown in the chat's header.
    pub logo: Option<Logo>,
    /// Whether visitors are told no agent's name.
    pub hides_agents: bool,
    /// The mailbox that sends visitors their transcripts.
    pub transcript_mailbox: Option<String>,
}

/// A picture that the node serves to anyone.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Logo {
    pub(crate) media_type: MediaType,
    pub(crate) bytes: Bytes,
    /// Changes with the picture, so that browsers may keep it.
    pub(crate) version: String,
}

impl Logo {
    /// # Errors
    /// What is wrong with the picture.
    pub fn new(bytes: &[u8]) -> Result<Self, String> {
        if bytes.len() > LOGO_BYTES_MAX {
            return Err(format!("must be at most {} KiB, found {}", LOGO_BYTES_MAX >> 10, bytes.len().div_ceil(1_024)));
        }
        let media_type = LOGO_TYPES.into_iter().find(|kind| Proof::of(*kind).look(bytes).is_ok());
        let media_type = media_type.ok_or("must be a PNG, JPEG, GIF or WebP picture")?;
        let version = format!("{:016x}", derive("tidegate/logo/1", &[bytes]) as u64);
        Ok(Self { media_type, bytes: Bytes::copy_from_slice(bytes), version })
    }

    /// Relative to the node's address, which may have a prefix.
    pub(crate) fn path(&self, inbox: &str) -> String {
        format!("v1/web/logo?inbox={}&v={}", utf8_percent_encode(inbox, NON_ALPHANUMERIC), self.version)
    }
}
