//! The front page of `tidegate-sim`.

#[test]
fn runs() -> Result<(), Box<dyn std::error::Error>> {
    use tidegate_sim::floor::Setup;
    use tidegate_sim::run::{Alone, Outcome, RunConfig, simulate};

    let policy = "
        name = 'shop'
        default_queue = 'help'
        default_class = 'all'
        queue = [{ name = 'help' }]
        class = [{ name = 'all' }]";
    let text = "
        name = 'one day'
        length = '8h'
        policy = 'policy.toml'
        [[demand]]
        name = 'help'
        arrivals = { rate = '4/min' }
        handle = { kind = 'exponential', mean = '2min' }
        [[group]]
        name = 'agents'
        staffing = { agents = 10 }";
    // The file names only label error messages.
    let scenario = tidegate_sim::scenario::parse("day.toml", text)?;
    let setup = Setup::new(scenario, "day.toml", text, "policy.toml", policy)?;

    let config = RunConfig { seed: 1, replications: 20, antithetic: false, precision: None, shard: (1, 1) };
    let totals = simulate(&setup, &config, &Alone);
    let report = Outcome::new(&setup, String::new(), config.seed, config.antithetic, totals).report;

    // Eight agents' worth of work is shared by ten.
    let occupancy = report.groups[0].occupancy.mean.expect("agents were signed in");
    assert!((occupancy - 0.8).abs() < 0.03);
    Ok::<(), Box<dyn std::error::Error>>(())
}
