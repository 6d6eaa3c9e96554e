-- A seat has one agent at a time. These are the agents who were removed from one: what it did up to `removed_ms` is theirs.
-- `removals` counts those before them.
CREATE TABLE former_agent (
    tenant BIGINT, seat BIGINT, removals BIGINT, name TEXT NOT NULL, is_ai BIGINT NOT NULL, removed_ms BIGINT NOT NULL,
    PRIMARY KEY (tenant, seat, removals)
) @clustered@;

-- Removals before this time are not in that table.
INSERT INTO progress SELECT 0, 'former_agent', COALESCE(max(at_ms), 0), 0 FROM log_cursor;

-- An agent who was only offered a contact is not its agent.
UPDATE contact SET agent = 0 WHERE segments = 0 AND agent <> 0 AND ended_ms IS NOT NULL;

-- Who had each seat after `from_ms` and up to `until_ms`.
CREATE VIEW tenure AS
SELECT a.tenant, a.seat, a.name, a.is_ai, a.until_ms,
       COALESCE((SELECT max(f.removed_ms) FROM former_agent f
                 WHERE f.tenant = a.tenant AND f.seat = a.seat AND f.removals < a.removals), -1) AS from_ms
FROM (SELECT tenant, seat, removals, name, is_ai, removed_ms AS until_ms FROM former_agent
      UNION ALL SELECT tenant, id, 9223372036854775807, name, is_ai, 9223372036854775807 FROM agent) a;

@sqlite@DROP VIEW contacts; DROP VIEW segments; DROP VIEW agent_states;

CREATE @replace@ VIEW contacts AS
SELECT c.tenant, c.id AS contact, c.conversation, NULLIF(c.customer, '') AS customer, c.account, a.name AS channel,
       q.name AS queue, k.name AS class, @time(c.began_ms)@ AS began_at, @time(c.ended_ms)@ AS ended_at,
       c.began_ms, c.requested_ms, c.assigned_ms, c.ended_ms, NULLIF(c.outcome, '') AS outcome,
       COALESCE(c.assigned_ms, c.ended_ms) - c.requested_ms AS wait_ms, c.talk_ms, c.wrap_up_ms, c.transfers,
       NULLIF(c.agent, 0) AS agent,
       COALESCE((SELECT f.name FROM former_agent f WHERE f.tenant = c.tenant AND f.seat = c.agent AND f.removed_ms >= COALESCE(
                    (SELECT max(s.accepted_ms) FROM segment s WHERE s.tenant = c.tenant AND s.contact = c.id AND s.agent = c.agent),
                    c.began_ms)
                 ORDER BY f.removals LIMIT 1), g.name) AS agent_name,
       d.name AS disposition, NULLIF(c.automation, '') AS automation, c.returned_ms
FROM contact c
LEFT JOIN label a ON a.tenant = c.tenant AND a.kind = 'account' AND a.id = c.account
LEFT JOIN label q ON q.tenant = c.tenant AND q.kind = 'symbol' AND q.id = c.queue
LEFT JOIN label k ON k.tenant = c.tenant AND k.kind = 'symbol' AND k.id = c.class
LEFT JOIN label d ON d.tenant = c.tenant AND d.kind = 'symbol' AND d.id = c.disposition
LEFT JOIN agent g ON g.tenant = c.tenant AND g.id = c.agent
WHERE c.ticket_due_ms IS NULL;

CREATE @replace@ VIEW segments AS
SELECT s.tenant, s.contact, s.id AS segment, s.agent, g.name AS agent_name, g.is_ai, q.name AS queue, NULLIF(s.role, '') AS role,
       @time(s.offered_ms)@ AS offered_at, s.offered_ms, s.accepted_ms, s.ended_ms, s.released_ms, s.talk_ms,
       s.released_ms - s.ended_ms AS wrap_up_ms, NULLIF(s.outcome, '') AS outcome, d.name AS disposition
FROM segment s
LEFT JOIN label q ON q.tenant = s.tenant AND q.kind = 'symbol' AND q.id = s.queue
LEFT JOIN label d ON d.tenant = s.tenant AND d.kind = 'symbol' AND d.id = s.disposition
LEFT JOIN tenure g ON g.tenant = s.tenant AND g.seat = s.agent AND s.offered_ms > g.from_ms AND s.offered_ms <= g.until_ms;

CREATE @replace@ VIEW agent_states AS
SELECT s.tenant, s.agent, g.name AS agent_name, s.state, r.name AS reason, @time(s.since_ms)@ AS since_at, s.since_ms, s.until_ms
FROM (SELECT tenant, agent, state, reason, since_ms, until_ms FROM agent_state
      UNION ALL SELECT tenant, id, state, reason, since_ms, NULL FROM agent WHERE state <> '') s
LEFT JOIN label r ON r.tenant = s.tenant AND r.kind = 'symbol' AND r.id = s.reason
LEFT JOIN tenure g ON g.tenant = s.tenant AND g.seat = s.agent AND s.since_ms > g.from_ms AND s.since_ms <= g.until_ms;
