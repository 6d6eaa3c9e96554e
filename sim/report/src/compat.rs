//! The released pages, which hold a `Scenario`, as conversions to those of a `WholeScenario`.

use crate::simulation::simulation_page;
use crate::{PlanPage, SimulationPage};
use tidegate_plan::solve::Solution;

impl SimulationPage<'_> {
    /// The file.
    ///
    /// # Panics
    /// When the outcome is of another scenario: their demands or groups differ in number.
    pub fn to_html(&self) -> String {
        simulation_page(&self.outcome.clone().into(), &self.scenario.clone().into(), self.file, self.language)
    }
}

impl PlanPage<'_> {
    /// The file.
    ///
    /// # Panics
    /// When plan or outcome are of another scenario: their groups or demands differ in number.
    pub fn to_html(&self) -> String {
        self.page(&self.staffed.clone().into(), None, &[])
    }

    /// As [`Self::to_html`], with the FTE, occupancy and people of the solution that the plan belongs to.
    pub fn to_html_with(&self, solution: &Solution) -> String {
        self.page(&self.staffed.clone().into(), Some(solution), &[])
    }
}
