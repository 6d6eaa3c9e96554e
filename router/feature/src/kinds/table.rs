//! The table of kinds. A number is stored, so it never changes and is never used again.

use super::{Export, Kind, Layout, OnErase, OnRestore, Retention, Scope, Subject};

/// Defines a constant for each kind, and [`ALL`]. There are no defaults: the author of a kind answers each question.
macro_rules! kinds {
    ($($(#[$doc:meta])+ $name:ident = $number:literal, $scope:ident, $layout:ident, [$($subject:ident),*], $on_erase:ident,
        $retention:ident, $on_restore:ident, $export:expr;)+) => {
        $(
            $(#[$doc])+
            pub const $name: Kind = Kind {
                number: $number,
                name: stringify!($name),
                scope: Scope::$scope,
                layout: Layout::$layout,
                subjects: &[$(Subject::$subject),*],
                on_erase: OnErase::$on_erase,
                retention: Retention::$retention,
                on_restore: OnRestore::$on_restore,
                export: $export,
            };
        )+

        /// Every kind, by number.
        pub const ALL: &[Kind] = &[$($name),+];
    };
}

kinds! {
    // Number, scope, layout, subjects, erasure, retention, restore, export.
    /// A login's first membership, with its password hash and sessions.
    USER = 1, AllShards, Document, [User], NoCustomerData, UntilDeleted, AsBackedUp, Export::None;
    /// A text that agents insert.
    CANNED_REPLY = 2, Tenant, Document, [], NoCustomerData, UntilDeleted, AsBackedUp, Export::Configuration;
    /// A FAQ entry that was added over the API.
    FAQ_ENTRY = 3, Tenant, Document, [], NoCustomerData, UntilDeleted, AsBackedUp, Export::Configuration;
    /// The policies that were active, and who activated them.
    POLICY_VERSIONS = 4, Tenant, Document, [User], NoCustomerData, Bounded, AsBackedUp, Export::None;
    /// An agent's attributes.
    AGENT_ATTRIBUTES = 5, Tenant, Document, [User], NoCustomerData, UntilDeleted, AsBackedUp, Export::Configuration;
    /// A tenant's name.
    TENANT_NAME = 6, AllShards, Document, [], NoCustomerData, UntilDeleted, AsBackedUp, Export::Both;
    /// The number that desk tokens carry.
    DESK_EPOCH = 7, AllShards, Document, [], NoCustomerData, Forever, Replaced, Export::None;
    /// A saved customer, encrypted.
    CUSTOMER = 20, Tenant, Document, [Customer], Removed, UntilDeleted, AsBackedUp, Export::Data;
    /// Leads from the hash of an address or an id to a saved customer.
    CUSTOMER_HANDLE = 21, Tenant, Document, [Customer], Removed, UntilDeleted, AsBackedUp, Export::None;
    /// The hash of a blocked address or id.
    CUSTOMER_BLOCK = 22, Tenant, Document, [Customer], KeptAsHash, UntilDeleted, Completed, Export::None;
    /// Leads from the hash of an address or an id to the saved customers who have had it.
    CUSTOMER_FORMER_HANDLE = 23, Tenant, Document, [Customer], Removed, UntilDeleted, AsBackedUp, Export::None;
    /// An inbox, an account, an AI agent or another resource that was made over the API.
    RESOURCE = 40, Tenant, Document, [], NoCustomerData, UntilDeleted, AsBackedUp, Export::Configuration;
    /// A part of a resource's file.
    RESOURCE_PIECE = 41, Tenant, Document, [], NoCustomerData, UntilDeleted, AsBackedUp, Export::Configuration;
    /// The account numbers and seats that a tenant's resources have used.
    RESOURCE_NUMBERS = 42, Tenant, Document, [], NoCustomerData, UntilDeleted, AsBackedUp, Export::None;
    /// Whether a tenant is suspended.
    SUSPENSION = 45, AllShards, Document, [], NoCustomerData, UntilDeleted, AsBackedUp, Export::None;
    /// That a tenant is deleted.
    DELETION = 46, AllShards, Document, [], NoCustomerData, Forever, AsBackedUp, Export::None;
    /// That a node has removed a deleted tenant's data.
    DELETION_RECEIPT = 47, AllShards, Document, [], NoCustomerData, Forever, AsBackedUp, Export::None;
    /// A membership that was not its login's first.
    MEMBERSHIP = 50, AllShards, Document, [User], NoCustomerData, UntilDeleted, AsBackedUp, Export::None;
    /// The codes by which somebody has become the first administrator.
    SPENT_CODES = 51, AllShards, Document, [], NoCustomerData, Forever, AsBackedUp, Export::None;
    /// Retired: nothing reads or writes it. Stored documents keep their scope.
    TOKEN_VOCABULARY = 52, AllShards, Document, [], NoCustomerData, Forever, AsBackedUp, Export::None;
    /// The notes that mention an agent, by number. Those older than 30 days are hidden, and go at the next write.
    MENTIONS = 60, Tenant, Document, [Conversation, User], KeptAsIds, Bounded, AsBackedUp, Export::None;
    /// What a signed-out agent has been told by e-mail.
    AGENT_NOTICES = 61, Tenant, Document, [User], NoCustomerData, Bounded, AsBackedUp, Export::None;
    /// A tenant's row in the directory of shards, which has an exchange of its own.
    DIRECTORY_ROW = 70, Shard, Document, [], NoCustomerData, Forever, AsBackedUp, Export::None;
    /// The shard whose data a directory holds.
    OWN_SHARD = 71, Shard, Document, [], NoCustomerData, Forever, AsBackedUp, Export::None;
    /// A restore: where each log ended, and how far ids jump there.
    RESTORE = 72, AllShards, Document, [], NoCustomerData, Forever, Completed, Export::None;
    /// Forecasts, schedules and agents' requests.
    WORKFORCE = 80, Tenant, Root, [User], NoCustomerData, UntilDeleted, AsBackedUp, Export::LeftOut(&[("workforce", "")]);
    /// Campaigns with their rows, encrypted. Erasure and retention apply to the rows, and a row expires only once it has a final result.
    CAMPAIGNS = 82, Tenant, Root, [Customer, Conversation, User], Removed, Expires, Paused, Export::LeftOut(&[("campaigns", "campaign/"), ("do_not_call", "list/")]);
    /// The keyed hash of an address on the do-not-call list. Before the record store, the list is a part of the campaigns.
    DO_NOT_CALL = 84, Tenant, Document, [Customer], KeptAsHash, UntilDeleted, Completed, Export::LeftOut(&[("do_not_call", "")]);
    /// A tool's write. Its arguments are in the transcript.
    TOOL_CALL = 110, Tenant, Document, [Customer, Conversation, User], KeptAsHash, Bounded, AsBackedUp, Export::None;
    /// The cards that were shown in a sample of contacts.
    CARD_SAMPLE = 116, Tenant, Document, [Conversation, User], KeptAsIds, Bounded, AsBackedUp, Export::None;
    /// A tenant's own exercise for trainees.
    EXERCISE = 118, Tenant, Document, [], NoCustomerData, UntilDeleted, AsBackedUp, Export::Configuration;
    /// A trainee's latest attempt at an exercise.
    PRACTICE_RESULT = 119, Tenant, Document, [User], NoCustomerData, Bounded, AsBackedUp, Export::None;
    /// The response to a write with an `Idempotency-Key`. Only the caller's key opens it.
    RESPONSE = 120, Tenant, Document, [], NoCustomerData, Expires, AsBackedUp, Export::None;
    /// An erasure, or the removal of a user, an agent, a token or a record, so that it can be repeated after a restore. It has ids, and is encrypted.
    REMOVAL = 121, Tenant, Document, [Customer, Conversation, User], KeptAsIds, UntilDeleted, Completed, Export::None;
    /// One that a restored node has yet to repeat.
    PENDING_REMOVAL = 122, Tenant, Document, [], NoCustomerData, Bounded, AsBackedUp, Export::None;
    /// Who has made an API token. It goes after its token.
    TOKEN_CREATOR = 123, Tenant, Document, [User], NoCustomerData, Bounded, AsBackedUp, Export::None;
    /// The users who have drawn a desk token for a seat, and until when it is valid.
    DESK_TOKEN_DRAWERS = 124, Tenant, Document, [User], NoCustomerData, Bounded, AsBackedUp, Export::None;
}
