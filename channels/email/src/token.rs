//! The signed reply token. It stands in our `Message-ID`, in `References`, and if the operator wishes in the reply address.
//!
//! Whoever has a token received a message of that thread, so their mail joins it. Nobody can make one from a guessed id.

use data_encoding::BASE32_DNSSEC;
use tidegate_channels::provider::Account;
use tidegate_model::ConversationId;

const PREFIX: &str = "tg";
/// Characters of a token.
pub const LENGTH: usize = PREFIX.len() + 48;
const CONTENT_BYTES: usize = 20;

/// What a token says.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Token {
    pub conversation: ConversationId,
    /// Which message: its item number, or [`Token::number_of`] its key if it was composed before it had one.
    pub message: u32,
}

impl Token {
    /// The number of a campaign's message, which comes before its thread's first item.
    pub(crate) const CAMPAIGN: u32 = 0;

    /// The top bit is set for a message to the customer, and only the next one for a message to third parties alone.
    pub const fn number_of(key: u128, is_to_others: bool) -> u32 {
        if is_to_others { key as u32 >> 2 | 1 << 30 } else { key as u32 | 1 << 31 }
    }

    /// Whether its message went to third parties only. This is still known when the message has expired.
    pub(crate) const fn is_to_others(self) -> bool {
        self.message >> 30 == 1
    }
}

/// Signs and checks the tokens of one mailbox.
pub struct Signer([u8; 32]);

impl Signer {
    pub fn new(key: &[u8; 32], account: &Account) -> Self {
        Self(blake3::keyed_hash(key, format!("mail token {} {}", account.tenant.0, account.account.0).as_bytes()).into())
    }

    pub fn sign(&self, token: Token) -> String {
        let content = [&token.conversation.0.to_be_bytes()[..], &token.message.to_be_bytes()].concat();
        let signature = blake3::keyed_hash(&self.0, &content);
        format!("{PREFIX}{}", BASE32_DNSSEC.encode(&[&content, &signature.as_bytes()[..10]].concat()))
    }

    /// The first valid token in an id, an address or a line.
    pub fn find(&self, text: &str) -> Option<Token> {
        text.split(|c: char| !c.is_ascii_alphanumeric()).filter(|word| word.len() == LENGTH).find_map(|word| {
            let word = word.to_ascii_lowercase();
            let bytes = BASE32_DNSSEC.decode(word.strip_prefix(PREFIX)?.as_bytes()).ok()?;
            let (conversation, message) = bytes.get(..CONTENT_BYTES)?.split_first_chunk::<16>()?;
            let conversation = ConversationId(u128::from_be_bytes(*conversation));
            let token = Token { conversation, message: u32::from_be_bytes(message.try_into().ok()?) };
            // Hashes compare in constant time.
            (blake3::hash(self.sign(token).as_bytes()) == blake3::hash(word.as_bytes())).then_some(token)
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use tidegate_model::{AccountId, TenantId};

    #[test]
    fn a_token_holds_only_unchanged_and_in_its_own_mailbox() {
        let signer =
            |account| Signer::new(&[7; 32], &Account { tenant: TenantId(1), account: AccountId(account), name: "a".into() });
        let token = Token { conversation: ConversationId(99), message: 4 };
        let text = signer(1).sign(token);
        assert_eq!(signer(1).find(&format!("Support+{}@shop.example", text.to_uppercase())), Some(token));
        assert_eq!(signer(2).find(&text), None);
        for at in 0..LENGTH {
            let changed = format!("{}{}{}", &text[..at], if &text[at..=at] == "1" { "2" } else { "1" }, &text[at + 1..]);
            assert_eq!(signer(1).find(&changed), None, "{changed}");
        }
    }
}
