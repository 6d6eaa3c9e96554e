-- Times are log time in milliseconds since the Unix epoch. Queues, classes and codes are symbols; `label` has their text.

-- How far each cell's log is in this database, and from when on nothing is missing.
CREATE TABLE log_cursor (cell BIGINT PRIMARY KEY, seq BIGINT NOT NULL, at_ms BIGINT NOT NULL, since_ms BIGINT NOT NULL);

-- How far a tenant's retention has come, and which cell writes the tenant's rows.
CREATE TABLE progress (
    tenant BIGINT, task TEXT, at_ms BIGINT NOT NULL, id BIGINT NOT NULL, PRIMARY KEY (tenant, task)
) @clustered@;

CREATE TABLE label (tenant BIGINT, kind TEXT, id BIGINT, name TEXT NOT NULL, PRIMARY KEY (tenant, kind, id)) @clustered@;

CREATE TABLE agent (
    tenant BIGINT, id BIGINT, name TEXT NOT NULL, is_ai BIGINT NOT NULL, presence TEXT NOT NULL,
    state TEXT NOT NULL, reason BIGINT NOT NULL, since_ms BIGINT NOT NULL, PRIMARY KEY (tenant, id)
) @clustered@;

-- Finished periods, cut at each full hour so that a range finds them by their start.
CREATE TABLE agent_state (
    tenant BIGINT, since_ms BIGINT, agent BIGINT, until_ms BIGINT NOT NULL, state TEXT NOT NULL, reason BIGINT NOT NULL,
    PRIMARY KEY (tenant, since_ms, agent)
) @clustered@;

CREATE TABLE contact (
    tenant BIGINT, id BIGINT, conversation TEXT NOT NULL, customer TEXT NOT NULL, account BIGINT NOT NULL, queue BIGINT NOT NULL,
    class BIGINT NOT NULL, began_ms BIGINT NOT NULL, requested_ms BIGINT, offered_ms BIGINT, assigned_ms BIGINT, ended_ms BIGINT,
    outcome TEXT NOT NULL, reason BIGINT NOT NULL, agent BIGINT NOT NULL, offers BIGINT NOT NULL, segments BIGINT NOT NULL,
    transfers BIGINT NOT NULL, talk_ms BIGINT NOT NULL, wrap_up_ms BIGINT NOT NULL, disposition BIGINT NOT NULL,
    by_ai BIGINT NOT NULL, by_human BIGINT NOT NULL, is_waiting BIGINT NOT NULL, last_segment BIGINT NOT NULL,
    automation TEXT NOT NULL, ticket_kind BIGINT NOT NULL, ticket_due_ms BIGINT, ticket_from TEXT NOT NULL,
    solved BIGINT, satisfied BIGINT, recommends BIGINT, returned_ms BIGINT,
    PRIMARY KEY (tenant, id)
) @clustered@;
CREATE INDEX contact_began ON contact (tenant, began_ms, id);
CREATE INDEX contact_ended ON contact (tenant, ended_ms, id);
CREATE INDEX contact_conversation ON contact (tenant, conversation, id);
CREATE INDEX contact_customer ON contact (tenant, customer, id) WHERE customer <> '';
CREATE INDEX contact_ticket ON contact (tenant, ticket_from) WHERE ticket_from <> '';

CREATE TABLE segment (
    tenant BIGINT, contact BIGINT, id BIGINT, agent BIGINT NOT NULL, queue BIGINT NOT NULL, account BIGINT NOT NULL,
    role TEXT NOT NULL, offered_ms BIGINT NOT NULL, accepted_ms BIGINT, active_ms BIGINT, ended_ms BIGINT, released_ms BIGINT,
    talk_ms BIGINT NOT NULL, outcome TEXT NOT NULL, disposition BIGINT NOT NULL,
    PRIMARY KEY (tenant, contact, id)
) @clustered@;
CREATE INDEX segment_offered ON segment (tenant, offered_ms);
CREATE INDEX segment_released ON segment (tenant, released_ms);

-- Transcript items. Only those of no contact (contact 0) name their conversation. The body is encrypted as it is in the log.
CREATE TABLE item (
    tenant BIGINT, contact BIGINT, conversation TEXT, at_ms BIGINT, n BIGINT, item TEXT NOT NULL, content TEXT NOT NULL,
    sender TEXT NOT NULL, body @bytes@ NOT NULL,
    PRIMARY KEY (tenant, contact, conversation, at_ms, n)
) @clustered@;
CREATE INDEX item_file ON item (tenant, contact) WHERE content IN ('file', 'recording');

CREATE TABLE finding (
    tenant BIGINT, contact BIGINT, n BIGINT, at_ms BIGINT NOT NULL, rule BIGINT NOT NULL, severity TEXT NOT NULL,
    PRIMARY KEY (tenant, contact, n)
) @clustered@;

-- Ended contacts by outcome and queue, and wrap-ups by code, so that the wall need not scan years at a start.
CREATE TABLE hourly (
    tenant BIGINT, hour_ms BIGINT, kind TEXT, id BIGINT, reason BIGINT, total BIGINT NOT NULL,
    PRIMARY KEY (tenant, hour_ms, kind, id, reason)
) @clustered@;

-- Keyed hashes of each ended contact's words. The row id is tenant * 2^32 + contact.
@search@;

CREATE VIEW contacts AS
SELECT c.tenant, c.id AS contact, c.conversation, NULLIF(c.customer, '') AS customer, c.account, a.name AS channel,
       q.name AS queue, k.name AS class, @time(c.began_ms)@ AS began_at, @time(c.ended_ms)@ AS ended_at,
       c.began_ms, c.requested_ms, c.assigned_ms, c.ended_ms, NULLIF(c.outcome, '') AS outcome,
       COALESCE(c.assigned_ms, c.ended_ms) - c.requested_ms AS wait_ms, c.talk_ms, c.wrap_up_ms, c.transfers,
       NULLIF(c.agent, 0) AS agent, g.name AS agent_name, d.name AS disposition, NULLIF(c.automation, '') AS automation, c.returned_ms
FROM contact c
LEFT JOIN label a ON a.tenant = c.tenant AND a.kind = 'account' AND a.id = c.account
LEFT JOIN label q ON q.tenant = c.tenant AND q.kind = 'symbol' AND q.id = c.queue
LEFT JOIN label k ON k.tenant = c.tenant AND k.kind = 'symbol' AND k.id = c.class
LEFT JOIN label d ON d.tenant = c.tenant AND d.kind = 'symbol' AND d.id = c.disposition
LEFT JOIN agent g ON g.tenant = c.tenant AND g.id = c.agent
WHERE c.ticket_due_ms IS NULL;

CREATE VIEW segments AS
SELECT s.tenant, s.contact, s.id AS segment, s.agent, g.name AS agent_name, g.is_ai, q.name AS queue, NULLIF(s.role, '') AS role,
       @time(s.offered_ms)@ AS offered_at, s.offered_ms, s.accepted_ms, s.ended_ms, s.released_ms, s.talk_ms,
       s.released_ms - s.ended_ms AS wrap_up_ms, NULLIF(s.outcome, '') AS outcome, d.name AS disposition
FROM segment s
LEFT JOIN label q ON q.tenant = s.tenant AND q.kind = 'symbol' AND q.id = s.queue
LEFT JOIN label d ON d.tenant = s.tenant AND d.kind = 'symbol' AND d.id = s.disposition
LEFT JOIN agent g ON g.tenant = s.tenant AND g.id = s.agent;

CREATE VIEW dispositions AS
SELECT tenant, contact, segment, agent, agent_name, queue, released_ms AS at_ms, disposition FROM segments WHERE disposition IS NOT NULL;

CREATE VIEW agent_states AS
SELECT s.tenant, s.agent, g.name AS agent_name, s.state, r.name AS reason, @time(s.since_ms)@ AS since_at, s.since_ms, s.until_ms
FROM (SELECT tenant, agent, state, reason, since_ms, until_ms FROM agent_state
      UNION ALL SELECT tenant, id, state, reason, since_ms, NULL FROM agent WHERE state <> '') s
LEFT JOIN label r ON r.tenant = s.tenant AND r.kind = 'symbol' AND r.id = s.reason
LEFT JOIN agent g ON g.tenant = s.tenant AND g.id = s.agent;

CREATE VIEW messages AS
SELECT tenant, contact, n, @time(at_ms)@ AS sent_at, at_ms, sender, content FROM item WHERE sender <> '';

CREATE VIEW surveys AS
SELECT tenant, id AS contact, NULLIF(agent, 0) AS agent, ended_ms, solved, satisfied, recommends FROM contact
WHERE COALESCE(solved, satisfied, recommends) IS NOT NULL;

CREATE VIEW tickets AS
SELECT c.tenant, c.id AS contact, c.conversation, c.ticket_from AS customer_conversation, k.name AS kind, q.name AS queue,
       @time(c.began_ms)@ AS began_at, c.began_ms, c.ticket_due_ms AS due_ms, c.ended_ms, NULLIF(c.outcome, '') AS outcome,
       NULLIF(c.agent, 0) AS agent
FROM contact c
LEFT JOIN label k ON k.tenant = c.tenant AND k.kind = 'symbol' AND k.id = c.ticket_kind
LEFT JOIN label q ON q.tenant = c.tenant AND q.kind = 'symbol' AND q.id = c.queue
WHERE c.ticket_due_ms IS NOT NULL;

CREATE VIEW findings AS
SELECT f.tenant, f.contact, f.n, @time(f.at_ms)@ AS found_at, f.at_ms, r.name AS rule, f.severity
FROM finding f LEFT JOIN label r ON r.tenant = f.tenant AND r.kind = 'symbol' AND r.id = f.rule;
