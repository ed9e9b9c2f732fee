-- The ledger of the PostgreSQL peers. It has only the constraints and indexes that the functions
-- below need, because any trigger, foreign key or additional index would slow it down.
CREATE TABLE accounts (
    id        text COLLATE "C" PRIMARY KEY,
    balance   bigint NOT NULL,
    overdraft boolean NOT NULL
) WITH (fillfactor = 50); -- leaves space for an updated row on the same page

CREATE TABLE transfers (
    id     bigint PRIMARY KEY,
    payer  text NOT NULL,
    payee  text NOT NULL,
    amount bigint NOT NULL,
    made   timestamptz NOT NULL DEFAULT now()
);

CREATE TABLE entries (
    transfer bigint NOT NULL,
    account  text NOT NULL,
    amount   bigint NOT NULL
);

CREATE TABLE keys (
    key      text COLLATE "C" PRIMARY KEY,
    payer    text NOT NULL,
    payee    text NOT NULL,
    amount   bigint NOT NULL,
    status   smallint NOT NULL, -- 1: posted, 2: insufficient funds, 3: unknown account
    transfer bigint -- NULL unless the transfer was posted
);

CREATE SEQUENCE transfer_ids CACHE 100;

-- pay makes one transfer, or returns the stored result if the idempotency key was used before.
-- Status 4 means that the key was used for a different transfer. To avoid deadlocks, the function
-- updates the two accounts in the order of their IDs.
--
-- The parameters are the key (k), the payer (paying), the payee (paid) and the amount (sum). Their
-- names must differ from the columns' names, or the statements would be ambiguous.
CREATE FUNCTION pay(k text, paying text, paid text, sum bigint, OUT status smallint, OUT transfer bigint, OUT replayed boolean)
LANGUAGE plpgsql AS $$
DECLARE
    known keys;
    debited boolean := false;
    credited boolean := false;
BEGIN
    status := 1;
    transfer := nextval('transfer_ids');
    replayed := false;
    -- This waits while another transaction holds the same key.
    INSERT INTO keys VALUES (k, paying, paid, sum, 1, transfer) ON CONFLICT DO NOTHING;
    IF NOT FOUND THEN
        SELECT * INTO known FROM keys WHERE key = k;
        status := known.status;
        transfer := known.transfer;
        replayed := true;
        IF (known.payer, known.payee, known.amount) IS DISTINCT FROM (paying, paid, sum) THEN
            status := 4;
        END IF;
        RETURN;
    END IF;

    IF paying < paid COLLATE "C" THEN
        UPDATE accounts SET balance = balance - sum WHERE id = paying AND (overdraft OR balance >= sum);
        debited := FOUND;
        IF debited THEN
            UPDATE accounts SET balance = balance + sum WHERE id = paid;
            credited := FOUND;
        END IF;
    ELSE
        UPDATE accounts SET balance = balance + sum WHERE id = paid;
        credited := FOUND;
        IF credited THEN
            UPDATE accounts SET balance = balance - sum WHERE id = paying AND (overdraft OR balance >= sum);
            debited := FOUND;
        END IF;
    END IF;
    IF debited AND credited THEN
        INSERT INTO transfers (id, payer, payee, amount) VALUES (transfer, paying, paid, sum);
        INSERT INTO entries VALUES (transfer, paying, -sum), (transfer, paid, sum);
        RETURN;
    END IF;

    -- The transfer is rejected. Undo any update, and store the rejection under its key.
    IF debited THEN
        UPDATE accounts SET balance = balance + sum WHERE id = paying;
    END IF;
    IF credited THEN
        UPDATE accounts SET balance = balance - sum WHERE id = paid;
    END IF;
    status := CASE WHEN (SELECT count(*) FROM accounts WHERE id IN (paying, paid)) = 2 THEN 2 ELSE 3 END;
    transfer := NULL;
    UPDATE keys SET status = pay.status, transfer = NULL WHERE key = k;
END
$$;

-- pay_many has the same effect as calling pay for each transfer in order. It uses set-based
-- statements if every key is new and every payer's initial balance covers all of its transfers.
-- Otherwise it falls back to calling pay. It must not be called concurrently.
CREATE FUNCTION pay_many(ks text[], paying text[], paid text[], sums bigint[])
RETURNS TABLE (status smallint, transfer bigint, replayed boolean)
LANGUAGE plpgsql AS $$
DECLARE
    ids bigint[];
    touched bigint;
    updated bigint;
BEGIN
    BEGIN
        ids := ARRAY(SELECT nextval('transfer_ids') FROM generate_series(1, cardinality(ks)));
        WITH moves AS (
            SELECT u.id, -u.amount AS amount FROM unnest(paying, sums) AS u (id, amount)
            UNION ALL
            SELECT u.id, u.amount FROM unnest(paid, sums) AS u (id, amount)
        ), nets AS (
            SELECT id, sum(amount) AS net, sum(least(amount, 0)) AS debits FROM moves GROUP BY id
        ), changed AS (
            UPDATE accounts a SET balance = a.balance + n.net FROM nets n
            WHERE a.id = n.id AND (a.overdraft OR n.debits = 0 OR a.balance + n.debits >= 0)
            RETURNING 1
        )
        SELECT (SELECT count(*) FROM nets), (SELECT count(*) FROM changed) INTO touched, updated;
        -- If an account is unknown or cannot cover its transfers, roll back and fall back to pay.
        IF touched <> updated THEN
            RAISE EXCEPTION USING ERRCODE = 'DN001';
        END IF;
        INSERT INTO keys
            SELECT u.key, u.payer, u.payee, u.amount, 1, u.id
            FROM unnest(ks, paying, paid, sums, ids) AS u (key, payer, payee, amount, id);
        INSERT INTO transfers (id, payer, payee, amount)
            SELECT u.id, u.payer, u.payee, u.amount FROM unnest(ids, paying, paid, sums) AS u (id, payer, payee, amount);
        INSERT INTO entries
            SELECT u.id, u.payer, -u.amount FROM unnest(ids, paying, sums) AS u (id, payer, amount)
            UNION ALL
            SELECT u.id, u.payee, u.amount FROM unnest(ids, paid, sums) AS u (id, payee, amount);
        RETURN QUERY SELECT 1::smallint, u.id, false FROM unnest(ids) AS u (id);
        RETURN;
    EXCEPTION WHEN SQLSTATE 'DN001' OR unique_violation THEN
        NULL; -- the exception has rolled back this block
    END;
    FOR i IN 1 .. cardinality(ks) LOOP
        SELECT * INTO status, transfer, replayed FROM pay(ks[i], paying[i], paid[i], sums[i]);
        RETURN NEXT;
    END LOOP;
END
$$;
