/** The objects that generated statements use. The first argument of a function numbers the call. */

export const SCHEMA = `
CREATE TABLE plain (a int, b int);
CREATE TABLE keyed (a int PRIMARY KEY, b int);
CREATE TABLE vacant (a int, b int);
INSERT INTO plain VALUES (2, 1), (2, 1), (1, NULL), (3, 2);
INSERT INTO keyed VALUES (1, 2), (2, 2), (4, 0);
CREATE SEQUENCE counter;
-- Each write to the log and each notification draws a number, which shows if one of them is lost.
CREATE SEQUENCE messages;
CREATE TABLE log (site int, message bigint DEFAULT nextval('messages'));

CREATE FUNCTION noisy(site int, n int) RETURNS int LANGUAGE plpgsql
  AS $$ BEGIN RAISE NOTICE 'call %', site; RETURN n; END $$;
CREATE FUNCTION noisy_strict(site int, n int) RETURNS int STRICT LANGUAGE plpgsql
  AS $$ BEGIN RAISE NOTICE 'call %', site; RETURN n; END $$;
CREATE FUNCTION noisy_sql(site int, n int) RETURNS int LANGUAGE sql AS 'SELECT noisy(site, n)';
CREATE FUNCTION steady(site int, n int) RETURNS int STABLE LANGUAGE plpgsql
  AS $$ BEGIN RAISE NOTICE 'stable %', site; RETURN n; END $$;
CREATE FUNCTION steady_sql(site int, n int) RETURNS int STABLE LANGUAGE sql
  AS 'SELECT steady(site, n)';
CREATE FUNCTION writes(site int, n int) RETURNS int LANGUAGE plpgsql
  AS $$ BEGIN INSERT INTO log VALUES (site); RETURN n; END $$;
CREATE FUNCTION writes_sql(site int, n int) RETURNS int LANGUAGE sql
  AS 'INSERT INTO log VALUES (site) RETURNING n';
CREATE FUNCTION notifies(site int, n int) RETURNS int LANGUAGE sql
  AS $$ SELECT pg_notify('calls', site || '#' || nextval('messages')); SELECT n $$;
CREATE FUNCTION pair(site int, n int, OUT a int, OUT b int) LANGUAGE plpgsql
  AS $$ BEGIN a := noisy(site, n); b := 1; END $$;

CREATE FUNCTION noisy_set(site int, n int) RETURNS SETOF int LANGUAGE plpgsql
  AS $$ BEGIN RETURN NEXT noisy(site, n); RETURN NEXT 2; END $$;
CREATE FUNCTION noisy_sql_set(site int, n int) RETURNS SETOF int LANGUAGE sql
  AS 'SELECT noisy(site, i) FROM generate_series(1, least(n, 3)) i';
CREATE FUNCTION steady_set(site int, n int) RETURNS SETOF int STABLE LANGUAGE plpgsql
  AS $$ BEGIN RETURN NEXT steady(site, n); RETURN NEXT 2; END $$;
CREATE FUNCTION writes_set(site int, n int) RETURNS SETOF int LANGUAGE sql
  AS 'INSERT INTO log VALUES (site), (site) RETURNING n';

CREATE VIEW computed AS SELECT a, noisy(101, b) AS b FROM plain;
CREATE VIEW filtered AS SELECT a, b FROM plain WHERE noisy(102, a) > 1;
CREATE VIEW barred WITH (security_barrier) AS SELECT a, b FROM plain WHERE noisy(103, a) > 1;
CREATE DOMAIN checked AS int CHECK (noisy(104, VALUE) > -100);

CREATE TABLE target (a int UNIQUE, b int);
CREATE TABLE defaulted (
  a int UNIQUE, b int DEFAULT noisy(105, 1) CHECK (noisy(106, b) > -100),
  c checked DEFAULT writes(107, 1), d bigint DEFAULT nextval('counter')
);
CREATE VIEW writable AS SELECT a, b FROM target WHERE noisy(108, a) IS DISTINCT FROM -100
  WITH CHECK OPTION;

CREATE TABLE secured (a int UNIQUE, b int);
ALTER TABLE secured ENABLE ROW LEVEL SECURITY;
CREATE POLICY reads ON secured FOR SELECT USING (noisy(109, a) IS DISTINCT FROM -100);
CREATE POLICY inserts ON secured FOR INSERT WITH CHECK (noisy(110, 1) = 1);
CREATE POLICY updates ON secured FOR UPDATE
  USING (noisy(111, 1) = 1) WITH CHECK ((SELECT noisy(112, 1)) = 1);
CREATE POLICY deletes ON secured FOR DELETE USING (noisy(113, a) > 0);

CREATE TABLE watched (a int UNIQUE, b int);
CREATE FUNCTION report() RETURNS trigger LANGUAGE plpgsql
  AS $$ BEGIN RAISE NOTICE '% %', TG_NAME, TG_OP; RETURN coalesce(NEW, OLD); END $$;
CREATE TRIGGER before_row BEFORE INSERT OR UPDATE OR DELETE ON watched
  FOR EACH ROW EXECUTE FUNCTION report();
CREATE TRIGGER after_row AFTER INSERT OR UPDATE ON watched
  FOR EACH ROW WHEN (noisy(114, NEW.a) > 1) EXECUTE FUNCTION report();
CREATE TRIGGER before_all BEFORE INSERT OR UPDATE OR DELETE ON watched EXECUTE FUNCTION report();
CREATE TRIGGER after_all AFTER INSERT OR UPDATE OR DELETE ON watched EXECUTE FUNCTION report();

CREATE FUNCTION uid() RETURNS int STABLE LANGUAGE sql AS 'SELECT 2';
CREATE FUNCTION uid_undeclared() RETURNS int LANGUAGE sql AS 'SELECT 2';
CREATE FUNCTION uid_fixed() RETURNS int IMMUTABLE LANGUAGE plpgsql AS 'BEGIN RETURN 2; END';
CREATE FUNCTION owns(n int) RETURNS bool STABLE RETURN n = uid();
CREATE FUNCTION owns_strictly(n int) RETURNS bool STABLE STRICT RETURN n = uid() OR n = 3;
CREATE FUNCTION is_number(s text) RETURNS bool STABLE LANGUAGE sql AS $$ SELECT s ~ '^[0-9]+$' $$;
CREATE FUNCTION is_number_undeclared(s text) RETURNS bool LANGUAGE sql AS 'SELECT is_number(s)';
CREATE FUNCTION is_number_plpgsql(s text) RETURNS bool STABLE LANGUAGE plpgsql
  AS 'BEGIN RETURN is_number(s); END';
CREATE FUNCTION as_number(s text) RETURNS int STABLE LANGUAGE plpgsql AS 'BEGIN RETURN s::int; END';
CREATE FUNCTION locks(n int) RETURNS bool LANGUAGE sql AS 'SELECT pg_try_advisory_lock(n)';
CREATE FUNCTION sends(site int, n int) RETURNS bool LANGUAGE plpgsql
  AS 'BEGIN RETURN writes(site, n) > 0; END';
CREATE FUNCTION sends_cheaply(site int, n int) RETURNS bool COST 1 LANGUAGE plpgsql
  AS 'BEGIN RETURN sends(site, n); END';

-- Each guard excludes the first row, for which the casts and the division fail.
CREATE TABLE mixed (a int, b int, big bigint, tag text, word text, flag bool);
CREATE TABLE mixed_secured (LIKE mixed);
CREATE VIEW mixed_owned AS SELECT * FROM mixed WHERE b = uid();
ALTER TABLE mixed_secured ENABLE ROW LEVEL SECURITY;
CREATE POLICY owned ON mixed_secured AS RESTRICTIVE USING (b = uid_fixed() AND as_number(word) > 0);
CREATE POLICY positive ON mixed_secured USING (word::int > 0);

DO $$ BEGIN CREATE ROLE effects_user; EXCEPTION WHEN duplicate_object THEN END $$;
GRANT ALL ON ALL TABLES IN SCHEMA public TO effects_user;
GRANT ALL ON ALL SEQUENCES IN SCHEMA public TO effects_user;
SET ROLE effects_user;
LISTEN calls;
`;

export const REFILL_MIXED = `
TRUNCATE mixed, mixed_secured;
RESET ROLE;
INSERT INTO mixed VALUES
  (1, 1, 1, 'text', 'x', false), (2, 2, 2, 'number', '2', true), (3, 2, 3, 'number', '3', true);
INSERT INTO mixed_secured TABLE mixed;
SET ROLE effects_user;
`;

/** The relations that statements change, each with the table that holds its rows. */
export const TARGETS: Record<string, string> = {
  target: "target",
  defaulted: "defaulted",
  writable: "target",
  secured: "secured",
  watched: "watched",
};

/** The calls that each stored row needs once: its defaults, and the condition of its trigger. */
export const ROW_SITES: readonly number[] = [105, 107, 114];
/** The calls by which a constraint, a policy or a view with a security barrier admits a row. */
export const TEST_SITES: readonly number[] = [103, 104, 106, 109, 110, 111, 112, 113];
export const CHECK_OPTION_SITE = 108;
/** The relations with rows that the statement's own functions must never see. */
export const HIDING_RELATIONS: readonly string[] = ["barred", "mixed_secured"];

/** Removes the row for which conditions fail. */
export const REMOVE_FAILING_ROW = "DELETE FROM mixed WHERE a = 1;";
/** Makes PostgreSQL test the conditions that can fail after the others. It needs a superuser. */
export const POSTPONE_FAILURES = ["int4in", "int4div", "as_number"]
  .map((name) => `ALTER FUNCTION ${name} COST 100000;`).join("");
