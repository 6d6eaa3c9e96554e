//! SQL that finds the contacts of a conversation or a customer. In all of it, `?1` is the tenant.
//!
//! These ids are random, so an index on them has a page written for each new contact. SQLite therefore has the table `contact_key`
//! instead, with a small part for new keys, which triggers merge into the large part in key order. A look-up reads both parts.

use crate::sql::Dialect;

#[derive(Clone, Copy)]
pub(crate) enum Key {
    Conversation,
    Customer,
}

/// Besides `id`.
const COLUMNS: &str = "conversation, account, began_ms, ended_ms, ticket_due_ms, direction";

impl Key {
    /// A subquery of the contacts that have one of these SQL values, with `id` and [`COLUMNS`]. It needs an alias.
    pub(crate) fn contacts(self, dialect: Dialect, values: &[impl AsRef<str>]) -> String {
        if dialect == Dialect::Postgres {
            return format!("(SELECT id, {COLUMNS} FROM contact WHERE tenant = ?1 AND {})", self.condition(dialect, values));
        }
        let keys: Vec<_> = values.iter().map(|value| format!("unhex({})", value.as_ref())).collect();
        // `is_new IN (0, 1)` would build a temporary table for each look-up.
        let [merged, new] = [0, 1].map(|is_new| {
            format!(
                "SELECT k.id, {COLUMNS} FROM contact_key k CROSS JOIN contact o
                 WHERE k.tenant = ?1 AND k.is_new = {is_new} AND k.key IN ({}) AND o.tenant = ?1 AND o.id = k.id",
                keys.join(", ")
            )
        });
        format!("({merged} UNION ALL {new})")
    }

    /// The same as a condition on `contact`. It is slower.
    pub(crate) fn condition(self, dialect: Dialect, values: &[impl AsRef<str>]) -> String {
        let list = values.iter().map(AsRef::as_ref).collect::<Vec<_>>().join(", ");
        match (dialect, self) {
            (Dialect::Sqlite, _) => format!("id IN (SELECT id FROM {})", self.contacts(dialect, values)),
            (Dialect::Postgres, Self::Conversation) => format!("conversation IN ({list})"),
            (Dialect::Postgres, Self::Customer) => format!("customer IN ({list}) AND customer <> ''"),
        }
    }
}

/// [`Key::contacts`] of the conversation `?2`.
pub(crate) fn of_conversation(dialect: Dialect) -> String {
    Key::Conversation.contacts(dialect, &["?2"])
}

/// A query that has at least the first `?3` conversations after `?2`.
pub(crate) fn next_conversations(dialect: Dialect) -> String {
    if dialect == Dialect::Postgres {
        return "SELECT DISTINCT conversation FROM contact WHERE tenant = ?1 AND conversation > ?2 ORDER BY conversation LIMIT ?3"
            .into();
    }
    let part = |is_new| {
        format!(
            "SELECT lower(hex(key)) FROM (SELECT DISTINCT key FROM contact_key
             WHERE tenant = ?1 AND is_new = {is_new} AND key > unhex(?2) AND length(key) = 16 ORDER BY key LIMIT ?3)"
        )
    };
    [0, 1].map(part).join(" UNION ")
}
