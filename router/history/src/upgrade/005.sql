-- Finished calls. Their numbers and Call-IDs stay encrypted in the item `n`, whose time is `ended_ms`.
CREATE TABLE call_record (
    tenant BIGINT, ended_ms BIGINT, conversation TEXT, n BIGINT, contact BIGINT NOT NULL, account BIGINT NOT NULL,
    direction TEXT NOT NULL, trunk TEXT NOT NULL, cause TEXT NOT NULL, sip_status BIGINT, duration_ms BIGINT,
    ring_ms BIGINT, talk_ms BIGINT, hold_ms BIGINT, codec TEXT NOT NULL, packets_received BIGINT, packets_lost BIGINT,
    jitter_us BIGINT,
    PRIMARY KEY (tenant, ended_ms, conversation, n)
) @clustered@;

CREATE VIEW calls AS
SELECT r.tenant, NULLIF(r.contact, 0) AS contact, r.conversation, r.n, NULLIF(r.account, 0) AS account, a.name AS channel,
       NULLIF(r.direction, '') AS direction, NULLIF(r.trunk, '') AS trunk, @time(r.ended_ms)@ AS ended_at,
       r.ended_ms - r.duration_ms AS began_ms, r.ended_ms, NULLIF(r.cause, '') AS cause,
       r.sip_status, r.duration_ms, r.ring_ms, r.talk_ms, r.hold_ms, NULLIF(r.codec, '') AS codec, r.packets_received,
       r.packets_lost, 100.0 * r.packets_lost / NULLIF(r.packets_received + r.packets_lost, 0) AS loss_percent,
       r.jitter_us / 1000.0 AS jitter_ms
FROM call_record r
LEFT JOIN label a ON a.tenant = r.tenant AND a.kind = 'account' AND a.id = r.account;
