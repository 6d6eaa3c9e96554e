//! Scaling a scenario's peak.

use tidegate_sim::scenario::{PeakError, parse};

#[test]
fn the_highest_phase_is_so_many_times_the_usual_rate() {
    let text = "name = \"p\"\npolicy = \"p\"\nlength = \"4h\"\n[[demand]]\nname = \"a\"\nhandle = { kind = \"constant\", value = \"1min\" }\n\
                arrivals = { rate = \"1/min\", phase = [{ name = \"rush\", from = \"1h\", lasts = \"1h\", factor = 8, contacts = 70 }, \
                { name = \"late\", from = \"2h\", lasts = \"1h\", factor = 4.5 }, { name = \"dead\", from = \"3h\", lasts = \"1h\", factor = 0.5 }] }\n";
    let scenario = parse("p", text).expect("a scenario");
    let phases = |peak| -> Vec<(f64, f64)> {
        let scaled = scenario.clone().with_peak(peak).expect("a peak");
        let arrivals = scaled.demand[0].arrivals.as_ref().expect("they come");
        arrivals.phase.iter().map(|phase| (phase.factor, phase.contacts)).collect()
    };
    assert_eq!(phases(8.0), [(8.0, 70.0), (4.5, 0.0), (0.5, 0.0)]);
    assert_eq!(phases(3.0), [(3.0, 20.0), (2.0, 0.0), (0.5, 0.0)]);
    for wrong in [1.0, 0.0, f64::NAN, 1_001.0, 10_000.0] {
        assert!(matches!(scenario.clone().with_peak(wrong), Err(PeakError::NoPeak(_))), "{wrong}");
    }
    let plain =
        parse("p", &text[..text.find(", phase").expect("phases")].replace("\"1/min\"", "\"1/min\" }\n")).expect("without phases");
    assert_eq!(plain.with_peak(3.0).map(drop), Err(PeakError::NoPhase));
}
