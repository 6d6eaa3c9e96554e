-- What reports count of each 256 contact numbers. `sums` is empty from a change to one of those contacts until they are summed again.
CREATE TABLE contact_sum (tenant BIGINT, block BIGINT, sums @bytes@ NOT NULL, PRIMARY KEY (tenant, block));
CREATE INDEX contact_sum_due ON contact_sum (tenant, block) WHERE length(sums) = 0;

@sqlite@CREATE TRIGGER contact_sum_insert AFTER INSERT ON contact BEGIN
@sqlite@    INSERT INTO contact_sum VALUES (new.tenant, new.id / 256, x'') ON CONFLICT DO UPDATE SET sums = x'' WHERE length(sums) > 0;
@sqlite@END;
@sqlite@CREATE TRIGGER contact_sum_delete AFTER DELETE ON contact BEGIN
@sqlite@    INSERT INTO contact_sum VALUES (old.tenant, old.id / 256, x'') ON CONFLICT DO UPDATE SET sums = x'' WHERE length(sums) > 0;
@sqlite@END;
@sqlite@CREATE TRIGGER contact_sum_update AFTER UPDATE OF
@sqlite@    queue, account, began_ms, requested_ms, assigned_ms, ended_ms, outcome, reason, transfers, talk_ms, wrap_up_ms,
@sqlite@    disposition, by_ai, by_human, is_waiting, automation, ticket_due_ms, solved, satisfied, recommends, returned_ms, direction,
@sqlite@    is_call, closed_by_timer ON contact BEGIN
@sqlite@    INSERT INTO contact_sum VALUES (new.tenant, new.id / 256, x'') ON CONFLICT DO UPDATE SET sums = x'' WHERE length(sums) > 0;
@sqlite@END;

-- This also covers the writes of a node that still runs an earlier release. It locks the row even if the sums are empty already.
@postgres@CREATE OR REPLACE FUNCTION empty_contact_sum() RETURNS trigger LANGUAGE plpgsql SET search_path FROM CURRENT AS $$ BEGIN
@postgres@    INSERT INTO contact_sum VALUES (COALESCE(NEW.tenant, OLD.tenant), COALESCE(NEW.id, OLD.id) / 256, '')
@postgres@    ON CONFLICT (tenant, block) DO UPDATE SET sums = '' WHERE length(contact_sum.sums) > 0;
@postgres@    RETURN NULL;
@postgres@END $$;
@postgres@CREATE TRIGGER contact_sum_change AFTER INSERT OR DELETE OR UPDATE OF
@postgres@    queue, account, began_ms, requested_ms, assigned_ms, ended_ms, outcome, reason, transfers, talk_ms, wrap_up_ms,
@postgres@    disposition, by_ai, by_human, is_waiting, automation, ticket_due_ms, solved, satisfied, recommends, returned_ms, direction,
@postgres@    is_call, closed_by_timer ON contact FOR EACH ROW EXECUTE FUNCTION empty_contact_sum();

-- One look-up for each block, so that no contact is read.
INSERT INTO contact_sum
WITH RECURSIVE found (tenant, block) AS (
    SELECT tenant, CAST(-1 AS BIGINT) FROM progress WHERE task = 'writer'
    UNION ALL SELECT tenant, (SELECT min(c.id) FROM contact c WHERE c.tenant = found.tenant AND c.id >= (found.block + 1) * 256) / 256
    FROM found WHERE block IS NOT NULL
)
SELECT tenant, block, CAST('' AS @bytes@) FROM found WHERE block >= 0;

-- Finds contacts by conversation, whose keys have 16 bytes, and by customer, whose keys have 8.
@sqlite@CREATE TABLE contact_key (tenant BIGINT, is_new BIGINT, key BLOB, id BIGINT, PRIMARY KEY (tenant, is_new, key, id)) WITHOUT ROWID;
@sqlite@INSERT INTO contact_key SELECT tenant, 0, unhex(conversation), id FROM contact INDEXED BY contact_conversation WHERE unhex(conversation) <> x'';
@sqlite@DROP INDEX contact_conversation;
@sqlite@INSERT INTO contact_key SELECT tenant, 0, unhex(customer), id FROM contact INDEXED BY contact_customer WHERE customer <> '' AND unhex(customer) <> x'';
@sqlite@DROP INDEX contact_customer;
@sqlite@CREATE TRIGGER contact_key_insert AFTER INSERT ON contact BEGIN
@sqlite@    INSERT INTO contact_key SELECT new.tenant, 1, unhex(new.conversation), new.id WHERE unhex(new.conversation) <> x'';
@sqlite@    INSERT INTO contact_key SELECT new.tenant, 1, unhex(new.customer), new.id WHERE unhex(new.customer) <> x'';
@sqlite@END;
@sqlite@CREATE TRIGGER contact_key_delete AFTER DELETE ON contact BEGIN
@sqlite@    DELETE FROM contact_key WHERE tenant = old.tenant AND is_new = 0 AND key = unhex(old.conversation) AND id = old.id;
@sqlite@    DELETE FROM contact_key WHERE tenant = old.tenant AND is_new = 1 AND key = unhex(old.conversation) AND id = old.id;
@sqlite@    DELETE FROM contact_key WHERE tenant = old.tenant AND is_new = 0 AND key = unhex(old.customer) AND id = old.id;
@sqlite@    DELETE FROM contact_key WHERE tenant = old.tenant AND is_new = 1 AND key = unhex(old.customer) AND id = old.id;
@sqlite@END;
@sqlite@CREATE TRIGGER contact_key_conversation AFTER UPDATE OF conversation ON contact WHEN new.conversation <> old.conversation BEGIN
@sqlite@    DELETE FROM contact_key WHERE tenant = old.tenant AND is_new = 0 AND key = unhex(old.conversation) AND id = old.id;
@sqlite@    DELETE FROM contact_key WHERE tenant = old.tenant AND is_new = 1 AND key = unhex(old.conversation) AND id = old.id;
@sqlite@    INSERT INTO contact_key SELECT new.tenant, 1, unhex(new.conversation), new.id WHERE unhex(new.conversation) <> x'';
@sqlite@END;
@sqlite@CREATE TRIGGER contact_key_customer AFTER UPDATE OF customer ON contact WHEN new.customer <> old.customer BEGIN
@sqlite@    DELETE FROM contact_key WHERE tenant = old.tenant AND is_new = 0 AND key = unhex(old.customer) AND id = old.id;
@sqlite@    DELETE FROM contact_key WHERE tenant = old.tenant AND is_new = 1 AND key = unhex(old.customer) AND id = old.id;
@sqlite@    INSERT INTO contact_key SELECT new.tenant, 1, unhex(new.customer), new.id WHERE unhex(new.customer) <> x'';
@sqlite@END;

-- Every 1,024th contact merges the new keys that begin with one byte, and the bytes take turns.
@sqlite@CREATE TRIGGER contact_key_merge AFTER INSERT ON contact WHEN new.id % 1024 = 0 BEGIN
@sqlite@    INSERT INTO contact_key SELECT tenant, 0, key, id FROM contact_key WHERE tenant = new.tenant AND is_new = 1
@sqlite@    AND key BETWEEN unhex(printf('%02x', new.id / 1024 % 256)) AND unhex(printf('%02x%.32c', new.id / 1024 % 256, 'f'));
@sqlite@    DELETE FROM contact_key WHERE tenant = new.tenant AND is_new = 1
@sqlite@    AND key BETWEEN unhex(printf('%02x', new.id / 1024 % 256)) AND unhex(printf('%02x%.32c', new.id / 1024 % 256, 'f'));
@sqlite@END;
