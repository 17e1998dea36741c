/**
 * The PostgreSQL ledger that `bench peers` measures. `book_row` and `book_set` are idempotent by
 * id, and return the number of new transfers. Each locks as late as possible and in a fixed order,
 * so that its calls cannot deadlock. The updates prove that the accounts exist; foreign keys would
 * look them up and lock them a second time.
 */
export const SCHEMA = `
CREATE TABLE accounts (
  id bigint PRIMARY KEY,
  debits bigint NOT NULL DEFAULT 0,
  credits bigint NOT NULL DEFAULT 0,
  ledger integer NOT NULL,
  has_limit boolean NOT NULL,
  CHECK (NOT has_limit OR debits <= credits)
) WITH (fillfactor = 25); -- New versions of a row fit into its page, and leave the index alone.

CREATE TABLE transfers (
  id uuid PRIMARY KEY,
  debit_id bigint NOT NULL,
  credit_id bigint NOT NULL CHECK (credit_id <> debit_id),
  amount bigint NOT NULL CHECK (amount > 0),
  reference bigint NOT NULL,
  booked_at timestamptz NOT NULL DEFAULT now()
);
CREATE INDEX ON transfers (debit_id);
CREATE INDEX ON transfers (credit_id);
CREATE INDEX ON transfers (reference) WHERE reference <> 0;

CREATE FUNCTION book_row(
  in_ledger integer, new_id uuid, debit bigint, credit bigint, amount bigint, reference bigint
) RETURNS integer LANGUAGE plpgsql AS $$
DECLARE account bigint;
BEGIN
  INSERT INTO transfers VALUES (new_id, debit, credit, amount, reference) ON CONFLICT DO NOTHING;
  IF NOT FOUND THEN RETURN 0; END IF;
  FOREACH account IN ARRAY ARRAY[greatest(debit, credit), least(debit, credit)] LOOP
    UPDATE accounts
    SET debits = debits + CASE id WHEN debit THEN amount ELSE 0 END,
        credits = credits + CASE id WHEN credit THEN amount ELSE 0 END
    WHERE id = account AND ledger = in_ledger;
    IF NOT FOUND THEN RAISE foreign_key_violation; END IF;
  END LOOP;
  RETURN 1;
END $$;

CREATE FUNCTION book_set(
  in_ledger integer, ids uuid[], debit_ids bigint[], credit_ids bigint[], amounts bigint[],
  refs bigint[]
) RETURNS integer LANGUAGE plpgsql AS $$
DECLARE booked integer; missing integer;
BEGIN
  WITH fresh AS (
    INSERT INTO transfers SELECT * FROM unnest(ids, debit_ids, credit_ids, amounts, refs)
    ON CONFLICT DO NOTHING RETURNING debit_id, credit_id, amount
  )
  SELECT count(*), array_agg(debit_id), array_agg(credit_id), array_agg(amount)
  INTO booked, debit_ids, credit_ids, amounts FROM fresh;

  -- Any two large sets share accounts, so one lock does for less what a lock on each would do.
  PERFORM pg_advisory_xact_lock(in_ledger);
  WITH sums AS (
    SELECT id, sum(debit)::bigint AS debits, sum(credit)::bigint AS credits FROM (
      SELECT unnest(debit_ids), unnest(amounts), 0
      UNION ALL SELECT unnest(credit_ids), 0, unnest(amounts)
    ) AS entries (id, debit, credit) GROUP BY id
  ), changed AS (
    UPDATE accounts a SET debits = a.debits + s.debits, credits = a.credits + s.credits
    FROM sums s WHERE a.id = s.id AND a.ledger = in_ledger RETURNING 1
  )
  SELECT (SELECT count(*) FROM sums) - (SELECT count(*) FROM changed) INTO missing;
  IF missing > 0 THEN RAISE foreign_key_violation; END IF;
  RETURN booked;
END $$;`;
