//! Accounts at providers, from their configuration to what the floor runs.
//!
//! One variant a kind of provider: its settings, and how it is opened. Everything behind that is `tidegate_channels::provider`'s.

use std::sync::Arc;
use tidegate_channels::kit::{KitAccount, KitConfig};
use tidegate_channels::provider::{Account, Allowance, Ports, Provider};
use tidegate_channels::wechat::{Bells, Kefu, KefuConfig, Official, OfficialConfig};
use tidegate_model::{Millis, SeatId};

/// An account at a provider, as configured.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum ProviderConfig {
    /// A WeChat official account or mini-program.
    WeChat(OfficialConfig),
    /// An account of WeCom's customer service.
    WeCom(KefuConfig),
    /// An account that a profile describes.
    Kit(KitConfig),
}

impl ProviderConfig {
    /// The account.
    pub fn account(&self) -> &Account {
        match self {
            Self::WeChat(config) => &config.account,
            Self::WeCom(config) => &config.account,
            Self::Kit(config) => &config.account,
        }
    }

    fn allowance(&self) -> Allowance {
        match self {
            Self::WeChat(config) => config.answers,
            Self::WeCom(config) => config.answers,
            Self::Kit(config) => config.answers(),
        }
    }

    /// How many answers are taken after a customer's word; none for any number.
    pub fn answers(&self) -> Option<u16> {
        Some(self.allowance().messages).filter(|messages| *messages != Allowance::ANY)
    }

    /// How long after his last word a customer can be answered; none for always.
    pub fn answerable_for(&self) -> Option<Millis> {
        let answers = self.allowance();
        (answers.within_s != Allowance::ENDLESS.within_s).then_some(Millis(answers.within_s.saturating_mul(1_000)))
    }

    /// Opens it. Accounts of WeCom share a callback, so they share their bells.
    pub fn open(self, ports: Ports, bells: &Bells, ai_seats: Vec<SeatId>) -> Arc<dyn Provider> {
        match self {
            Self::WeChat(config) => Official::with_ai_seats(config, ports, ai_seats),
            Self::WeCom(config) => Kefu::new(config, ports, bells.clone()),
            Self::Kit(config) => KitAccount::new(config, ports),
        }
    }
}
