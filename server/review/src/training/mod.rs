//! Trainee mode: the [`Trainer`] that plays and scores exercises for the API.
//!
//! It has the built-in exercises and each tenant's quality rules. It has no port to a tenant, so practice cannot enter a log.

mod customer;
mod play;
mod settings;
#[cfg(test)]
mod tests;

pub use play::check;
pub use settings::ExerciseSettings;

use parking_lot::Mutex;
use std::collections::BTreeMap;
use std::sync::{Arc, OnceLock};
use tidegate_answers::review::Reviewer;
use tidegate_http::Problem;
use tidegate_model::TenantId;
use tidegate_router::http::Api;
use tidegate_router::http::workplace::training::{Attempt, Coach, Exercise, PracticeState, attach};

const BUILT_IN: [&str; 2] = [include_str!("exercises.en.toml"), include_str!("exercises.zh.toml")];

pub(crate) struct Trainer {
    built_in: BTreeMap<String, Exercise>,
    rules: Mutex<BTreeMap<TenantId, Arc<Rules>>>,
}

/// A tenant's quality rules, compiled when somebody first practises.
struct Rules {
    text: String,
    compiled: OnceLock<Option<Reviewer>>,
}

fn built_in() -> Result<BTreeMap<String, Exercise>, toml::de::Error> {
    let file: BTreeMap<String, Vec<ExerciseSettings>> = toml::from_str(&BUILT_IN.concat())?;
    Ok(file.into_values().flatten().map(|one| (one.id.clone(), one.into_exercise())).collect())
}

impl Trainer {
    /// Serves trainee mode in `api`. The result must follow the tenants' resources.
    pub(crate) fn start(api: &Api) -> anyhow::Result<Arc<Self>> {
        let trainer = Arc::new(Self { built_in: built_in()?, rules: Mutex::default() });
        attach(api, trainer.clone());
        Ok(trainer)
    }

    /// Replaces a tenant's quality rules.
    pub(crate) fn set_rules(&self, tenant: TenantId, text: Option<&str>) {
        let mut all = self.rules.lock();
        if all.get(&tenant).map(|rules| rules.text.as_str()) != text {
            all.remove(&tenant);
            all.extend(text.map(str::to_owned).map(|text| (tenant, Arc::new(Rules { text, compiled: OnceLock::new() }))));
        }
    }
}

impl Coach for Trainer {
    fn built_in(&self) -> &BTreeMap<String, Exercise> {
        &self.built_in
    }

    fn check(&self, exercise: &Exercise) -> Result<(), Problem> {
        check(exercise)
    }

    fn play(&self, tenant: TenantId, exercise: &Exercise, attempt: &Attempt) -> Result<PracticeState, Problem> {
        let rules = self.rules.lock().get(&tenant).cloned();
        // Rules are in force only if they compile.
        let reviewer = rules.as_ref().and_then(|rules| rules.compiled.get_or_init(|| Reviewer::read(&rules.text).ok()).as_ref());
        play::play(exercise, reviewer, attempt)
    }
}
