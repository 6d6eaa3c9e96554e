//! The administration and platform HTTP API, with single sign-on and Prometheus metrics.
//!
//! This crate is internal: embedders use `tidegate-router` or `tidegate-server`.

#![forbid(unsafe_code)]

#[cfg(test)]
#[path = "../../cluster/src/golden_check_tests.rs"]
mod golden_check_tests;
pub mod http;

pub use tidegate_diagnostics::{explain, metrics};
pub use tidegate_people::oidc;

/// Shared with Tidegate's other crates, and not part of the interface.
#[doc(hidden)]
pub mod internal {
    pub use crate::http::erase::{Erasure, Subject, erase_customer};
    pub use crate::http::jobs::{carry_out_deletions, notify_absent_agents, server_api};
    pub use crate::http::mail_sign_in::{MAIL_CALLBACK, MailAuthorization, MailSignIn, attach_mail_sign_in};
    pub use crate::http::mounted::mount;
    pub use crate::http::removals::{FeatureRecords, attach_feature_records, note_removal, repeat_removals};
    pub use crate::http::workplace::tool_and_form;
    pub use tidegate_people::internal::{Identity, Removal, announce};
    pub use tidegate_people::internal::{Lifecycle, enforce_lifecycle, is_file_of_deleted_tenant, lifecycle_of};
    pub use tidegate_people::internal::{Mail, Mailbox, Mailer};
    pub use tidegate_people::internal::{enforce_blocks, first_administrator_code};

    /// What a configuration file sets, beside policies, rosters and resources.
    pub mod declared {
        pub use crate::http::declared::{Item, follow_secrets, left_out, read_all, replace_sign_in};
    }

    /// What the server implements and calls in a cluster with shards.
    pub mod shards {
        pub use crate::http::shards::{attach, resume_deletion, vacate_seat};
        pub use tidegate_people::internal::{DirectoryError, ListedShard, Placement, Shards};
    }

    /// What the server implements for backups of the whole installation.
    pub mod backups {
        pub use crate::http::backups::{BackupContent, BackupPart, BackupPartStatus, Backups, BegunBackup, attach};
    }

    /// What the server implements and calls for moves between shards.
    pub mod moves {
        pub use crate::http::moves::{
            MoveDelay, MovePhase, PlannedMove, RebalancePlan, ShardLoad, TenantMove, TenantMoves, TenantRestore, attach,
            policy_versions,
        };
    }

    /// What the server implements for trainee mode.
    pub mod training {
        pub use crate::http::training::attempt::{
            Attempt, PracticeCheck, PracticeCheckKind, PracticeLine, PracticeScore, PracticeState, TURNS_MAX,
        };
        pub use crate::http::training::exercise::{Exercise, ExerciseFact, ExerciseReaction, PASS_MARK};
        pub use crate::http::training::{Coach, attach};
    }

    /// What the server implements for the routes that try questions and search documents.
    pub mod knowledge {
        pub use crate::http::knowledge::{KnowledgeAnswer, KnowledgePassage, KnowledgeQuestion, KnowledgeSearch};
        pub use crate::http::knowledge::{KnowledgeService, attach};
    }

    /// The jobs and results of replaying past messages on an AI agent.
    pub mod ai_replay {
        pub use crate::http::ai_replay::{
            ReplayAnswer, ReplayChange, ReplayJob, ReplayOutcome, ReplayProgress, ReplayRow, ReplayTotals,
        };
    }

    /// What the server implements for the routes of resources.
    pub mod resources {
        /// The same for the routes of guided forms.
        pub mod forms {
            pub use crate::http::forms::{FormDefinition, FormEvent, FormFinding, FormOutcome, FormPreview};
            pub use crate::http::forms::{FormService, FormStep, FormToolCall, PreviewRequest};
        }

        pub use crate::http::resources::{
            Draft, Export, Kind, Resource, ResourceService, StoredFile, Target, TestResult, attach, store_document,
        };
    }

    /// Sends invitations and password resets with `mailer`. Only the first call counts.
    pub fn attach_mailer(api: &crate::http::Api, mailer: std::sync::Arc<dyn Mailer>) {
        api.attach_mailer(mailer);
    }

    /// Where a tenant's people reach the node, if that is known.
    pub fn base_url(api: &crate::http::Api, tenant: tidegate_model::TenantId) -> Option<String> {
        api.base_url(tenant)
    }

    /// Shows a tenant as marked for drills, or no longer.
    pub fn allow_drills(api: &crate::http::Api, tenant: tidegate_model::TenantId, is_allowed: bool) {
        api.allow_drills(tenant, is_allowed);
    }
}
