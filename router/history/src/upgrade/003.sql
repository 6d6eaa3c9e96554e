-- How far a tenant's log time is from the real time, in which all other tables are written.
CREATE TABLE clock (tenant BIGINT PRIMARY KEY, ahead_ms BIGINT NOT NULL, behind_ms BIGINT NOT NULL);
