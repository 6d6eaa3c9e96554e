-- Earlier contacts count as inbound, because their direction was not recorded.
ALTER TABLE contact ADD COLUMN direction TEXT NOT NULL DEFAULT 'inbound';
ALTER TABLE contact ADD COLUMN reopens BIGINT NOT NULL DEFAULT 0;
ALTER TABLE contact ADD COLUMN is_call BIGINT NOT NULL DEFAULT 0;
ALTER TABLE contact ADD COLUMN closed_by_timer BIGINT NOT NULL DEFAULT 0;
ALTER TABLE contact ADD COLUMN no_reply_needed BIGINT NOT NULL DEFAULT 0;
ALTER TABLE contact ADD COLUMN starts_ms BIGINT;
CREATE INDEX contact_reopens ON contact (tenant, reopens) WHERE reopens <> 0;

-- One entry into a queue, up to the contact's next entry, pending time or end. `n` is the transcript item that began it.
CREATE TABLE stay (
    tenant BIGINT, contact BIGINT, n BIGINT, queue BIGINT NOT NULL, account BIGINT NOT NULL, cause TEXT NOT NULL,
    entered_ms BIGINT NOT NULL, accepted_ms BIGINT, ended_ms BIGINT, result TEXT NOT NULL, agent BIGINT NOT NULL,
    is_ai BIGINT NOT NULL, segment BIGINT NOT NULL,
    PRIMARY KEY (tenant, contact, n)
) @clustered@;
CREATE INDEX stay_entered ON stay (tenant, entered_ms);
CREATE INDEX stay_ended ON stay (tenant, ended_ms);

-- Of the earlier contacts, only those that still wait for their first agent have a known stay.
INSERT INTO stay
SELECT tenant, id, 0, queue, account, 'new', requested_ms, NULL, NULL, '', 0, 0, 0 FROM contact
WHERE ended_ms IS NULL AND is_waiting = 1 AND requested_ms IS NOT NULL AND assigned_ms IS NULL AND ticket_due_ms IS NULL;

CREATE VIEW stays AS
SELECT t.tenant, t.contact, t.n, q.name AS queue, t.account, a.name AS channel, t.cause, @time(t.entered_ms)@ AS entered_at,
       t.entered_ms, t.accepted_ms, t.ended_ms, COALESCE(t.accepted_ms, t.ended_ms) - t.entered_ms AS wait_ms,
       NULLIF(t.result, '') AS result, NULLIF(t.agent, 0) AS agent, g.name AS agent_name, t.is_ai,
       s.talk_ms, s.released_ms - s.ended_ms AS wrap_up_ms
FROM stay t
LEFT JOIN segment s ON s.tenant = t.tenant AND s.contact = t.contact AND s.id = t.segment
LEFT JOIN label a ON a.tenant = t.tenant AND a.kind = 'account' AND a.id = t.account
LEFT JOIN label q ON q.tenant = t.tenant AND q.kind = 'symbol' AND q.id = t.queue
LEFT JOIN tenure g ON g.tenant = t.tenant AND g.seat = t.agent AND t.accepted_ms > g.from_ms AND t.accepted_ms <= g.until_ms;

@sqlite@DROP VIEW contacts;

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
       d.name AS disposition, NULLIF(c.automation, '') AS automation, c.returned_ms,
       c.direction, NULLIF(c.reopens, 0) AS reopens, r.name AS reason, c.is_call, c.closed_by_timer
FROM contact c
LEFT JOIN label a ON a.tenant = c.tenant AND a.kind = 'account' AND a.id = c.account
LEFT JOIN label q ON q.tenant = c.tenant AND q.kind = 'symbol' AND q.id = c.queue
LEFT JOIN label k ON k.tenant = c.tenant AND k.kind = 'symbol' AND k.id = c.class
LEFT JOIN label d ON d.tenant = c.tenant AND d.kind = 'symbol' AND d.id = c.disposition
LEFT JOIN label r ON r.tenant = c.tenant AND r.kind = 'symbol' AND r.id = c.reason
LEFT JOIN agent g ON g.tenant = c.tenant AND g.id = c.agent
WHERE c.ticket_due_ms IS NULL;
