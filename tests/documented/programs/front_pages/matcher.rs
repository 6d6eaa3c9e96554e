//! The front page of `tidegate-matcher`.

#[test]
fn runs() {
    use tidegate_matcher::market::{Exclusions, LaneSpec, Market, MarketLimits, Skill, TicketSpec};
    use tidegate_model::{ContactId, Level, Millis, QueueName, SeatId, SkillName, Timestamp};

    let mut market = Market::new(MarketLimits { tickets: 100, seats: 10, lanes: 10, classes: 10 });
    let sales = |level| Skill { skill: SkillName::of("sales"), level: Level(level) };
    let now = Timestamp(0);

    // A beginner and an expert, each with capacity for one contact and no extra cost.
    for (id, level) in [(1, 2), (2, 8)] {
        let seat = market.seat_insert(SeatId(id), &[sales(level)], 1, 0);
        market.seat_open(seat, now);
    }
    let lane = market.lane(&LaneSpec::new(QueueName::of("orders"), vec![sales(5)])).expect("room for a lane");
    let ticket = market.ticket_insert(TicketSpec {
        contact: ContactId(1),
        lane,
        arrived: now,
        head_start: Millis(0),
        excluded: Exclusions::NONE,
        reserved: None,
    });

    // Selecting changes nothing. To assign the contact, call `ticket_remove` and `seat_take`.
    let choice = market.select_agent(ticket, now).choice.expect("an agent with the skill");
    assert_eq!(choice.seat_id, SeatId(2));
}
