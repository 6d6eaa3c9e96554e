//! The registry of stored data: every [`Kind`] of replicated document with what happens to it, and every [`File`] of a node.
//!
//! Moves and the exchange between shards follow a kind's scope, backups its layout, and the export of a configuration what it leaves
//! out. A tenant's deletion removes all its documents.

mod files;
mod table;

pub use files::{FILES, File, Loss, Owner};
pub use table::*;

/// A kind of replicated document.
#[derive(Clone, Copy, Debug)]
pub struct Kind {
    /// It is part of each document's name.
    pub number: u8,
    /// That of its constant.
    pub name: &'static str,
    /// Which shards have it.
    pub scope: Scope,
    /// How its records lie in documents.
    pub layout: Layout,
    /// Whom its records can be about.
    pub subjects: &'static [Subject],
    /// What a customer's erasure does to it.
    pub on_erase: OnErase,
    /// When it goes by itself.
    pub retention: Retention,
    /// What a restore from a backup does to it.
    pub on_restore: OnRestore,
    /// Which export has it.
    pub export: Export,
}

/// Which shards have a kind.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Scope {
    /// The tenant's. It moves with the tenant.
    Tenant,
    /// All have a copy.
    AllShards,
    /// Each has its own, which belongs to no tenant.
    Shard,
}

/// How records lie in documents.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Layout {
    /// Each is one document.
    Document,
    /// They have keys of text and may be large. Before the record store, a tenant has one root, which names pieces with the next number.
    Root,
}

/// Whom a record can be about.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Subject {
    /// A customer.
    Customer,
    /// Whoever takes part in a conversation.
    Conversation,
    /// A user or an agent.
    User,
}

/// What a customer's erasure does to a kind.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum OnErase {
    /// Their records go.
    Removed,
    /// A keyed hash of the customer stays, because a block or a limit depends on it.
    KeptAsHash,
    /// It holds only the ids of conversations and items, whose text goes with its key.
    KeptAsIds,
    /// It says nothing about a customer.
    NoCustomerData,
}

/// When a record goes by itself.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Retention {
    /// After its retention time.
    Expires,
    /// When newer ones need its place.
    Bounded,
    /// It stays until it or its tenant is deleted.
    UntilDeleted,
    /// It outlives tenants.
    Forever,
}

/// What a restore does to a kind.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum OnRestore {
    /// It is as the backup has it.
    AsBackedUp,
    /// So it is, but its work waits until a person starts it again.
    Paused,
    /// It gets a new value.
    Replaced,
    /// It also gets what a later copy has.
    Completed,
}

/// Which export has a kind.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Export {
    /// That of the tenant's data.
    Data,
    /// That of its configuration, without secrets.
    Configuration,
    /// Both of them.
    Both,
    /// No file can declare it, so the export of the configuration names it as left out. Each name comes with the start of its
    /// records' keys.
    LeftOut(&'static [(&'static str, &'static str)]),
    /// Neither. The export of the configuration may still name it as left out, as it does users and blocks.
    None,
}

impl Kind {
    /// The kind that a document with this number belongs to.
    pub fn of(number: u8) -> Option<&'static Self> {
        ALL.iter().find(|kind| kind.number == number || kind.layout == Layout::Root && kind.number + 1 == number)
    }
}

/// Whether every shard has a copy of the documents with this number.
pub fn is_shared_between_shards(number: u8) -> bool {
    Kind::of(number).is_some_and(|kind| kind.scope == Scope::AllShards)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn no_number_has_two_kinds() {
        for pair in ALL.windows(2) {
            assert!(pair[0].number + u8::from(pair[0].layout == Layout::Root) < pair[1].number, "{}", pair[1].name);
        }
    }

    #[test]
    fn a_kind_about_customers_says_what_their_erasure_does() {
        for kind in ALL {
            let is_about_customers = kind.subjects.iter().any(|subject| *subject != Subject::User);
            assert_eq!(is_about_customers, kind.on_erase != OnErase::NoCustomerData, "{}", kind.name);
        }
    }

    #[test]
    fn the_record_store_has_every_kind_that_is_a_tenants_own() {
        for number in 0..=u8::MAX {
            let is_merged = Kind::of(number).is_some_and(|kind| kind.scope != Scope::Tenant);
            assert_eq!(tidegate_store::documents::is_merged(number), is_merged, "{number}");
        }
    }

    #[test]
    fn shards_exchange_what_those_of_release_0_3_expect() {
        let shared: Vec<u8> = (0..=u8::MAX).filter(|number| is_shared_between_shards(*number)).collect();
        // Such a shard drops the documents of later kinds, so nothing may depend on its having them.
        let later = [RESTORE.number];
        assert_eq!(shared, [&[1, 6, 7, 45, 46, 47, 50, 51, 52][..], &later].concat());
    }
}
