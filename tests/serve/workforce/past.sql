-- Adds contacts to tenant 1's SQLite history: from @days@ days ago until ten minutes ago, between 08:00 and 20:00 at @offset_ms@ from UTC.
-- Every weekday is alike. In a half hour, sales has 10 to 16 contacts and support 6 to 9, and a contact takes 240 s on average.
BEGIN IMMEDIATE;
CREATE TEMP TABLE came AS
WITH RECURSIVE n(i) AS (SELECT 0 UNION ALL SELECT i + 1 FROM n WHERE i < 99),
clock(now, first) AS (SELECT unixepoch() * 1000, (SELECT max(1000000000, COALESCE(max(contact), 0) + 1) FROM stay)),
queue(id, place, size) AS (
    SELECT id, name = 'support', CASE name WHEN 'sales' THEN 10 ELSE 6 END FROM label
    WHERE tenant = 1 AND kind = 'symbol' AND name IN ('sales', 'support')),
slot(queue, number, start, contacts) AS (
    SELECT queue.id, (day.i * 24 + half.i) * 2 + place,
           ((now + @offset_ms@) / 86400000 - day.i) * 86400000 - @offset_ms@ + (16 + half.i) * 1800000,
           size * (100 + 3 * min(half.i, 23 - half.i) + (day.i * 7919 + half.i * 104729 + place * 31) % 29) / 100
    FROM clock, queue, n day, n half WHERE day.i <= @days@ AND half.i < 24)
SELECT first + number * 100 + i AS id, queue, start + (2 * i + 1) * 900000 / contacts AS entered,
       120000 + (number * 37 + i * 101) % 211 * 1000 AS talk, (number + i) % 25 = 0 AS abandons
FROM clock, slot, n WHERE i < contacts AND start + (2 * i + 1) * 900000 / contacts < now - 600000;

INSERT INTO stay (tenant, contact, n, queue, account, cause, entered_ms, accepted_ms, ended_ms, result, agent, is_ai, segment)
SELECT 1, id, 1, queue, 1, 'new', entered, iif(abandons, NULL, entered + 8000), entered + iif(abandons, 45000, 8000 + talk),
       iif(abandons, 'abandoned_waiting', 'served'), iif(abandons, 0, 1), 0, iif(abandons, 0, 1) FROM came;
INSERT INTO segment (tenant, contact, id, agent, queue, account, role, offered_ms, accepted_ms, ended_ms, released_ms, talk_ms, outcome, disposition)
SELECT 1, id, 1, 1, queue, 1, '', entered + 5000, entered + 8000, entered + 8000 + talk, entered + 23000 + talk, talk, 'completed', 0
FROM came WHERE NOT abandons;
DROP TABLE came;
COMMIT;
