-- Each kind of object that a dump writes. The roles `keeper` and `reader` must exist.
CREATE SCHEMA shop AUTHORIZATION keeper;
CREATE SCHEMA "Odd name";
COMMENT ON SCHEMA shop IS 'It''s a \ shop';
GRANT USAGE ON SCHEMA shop TO reader;
ALTER SCHEMA public OWNER TO keeper;
GRANT CREATE ON SCHEMA public TO reader;
CREATE EXTENSION citext;
CREATE EXTENSION btree_gist WITH SCHEMA shop;
CREATE COLLATION shop.plain (locale = 'C');
CREATE COLLATION shop.loose (provider = icu, locale = 'und-u-ks-level2', deterministic = false);

CREATE TYPE shop.mood AS ENUM ('sad', 'it''s fine');
ALTER TYPE shop.mood ADD VALUE 'awful' BEFORE 'sad';
CREATE TYPE shop.nothing AS ENUM ();
CREATE TYPE shop.pair AS (first int, second text COLLATE "C");
COMMENT ON COLUMN shop.pair.first IS 'left';
CREATE TYPE shop.span AS RANGE (subtype = float8, subtype_diff = float8mi);
CREATE TYPE shop.words AS RANGE (subtype = text, collation = "C", multirange_type_name = shop.lists);
CREATE TYPE shop.later;
CREATE DOMAIN shop.price AS numeric(8, 2) NOT NULL DEFAULT 0 CONSTRAINT positive CHECK (VALUE >= 0);
ALTER DOMAIN shop.price ADD CONSTRAINT small CHECK (VALUE < 1000) NOT VALID;
COMMENT ON CONSTRAINT positive ON DOMAIN shop.price IS 'no debts';
COMMENT ON DOMAIN shop.price IS 'money';
COMMENT ON TYPE shop.mood IS 'feelings';
REVOKE USAGE ON TYPE shop.mood FROM PUBLIC;

CREATE SEQUENCE shop.tickets AS smallint INCREMENT -2 MAXVALUE 100 START 50 CACHE 1 CYCLE;
SELECT nextval('shop.tickets');
GRANT USAGE ON SEQUENCE shop.tickets TO reader;
CREATE TABLE shop.customers (
  id serial PRIMARY KEY,
  email citext NOT NULL UNIQUE,
  "Name" text COLLATE shop.plain DEFAULT 'nobody' CHECK ("Name" <> ''),
  gone int,
  moods shop.mood[],
  photo bytea,
  score float8,
  flags bit(3),
  is_active boolean,
  since timestamptz
) WITH (fillfactor = 70);
ALTER TABLE shop.customers DROP COLUMN gone, ALTER photo SET STORAGE EXTERNAL,
  ALTER score SET STATISTICS 10, ALTER score SET (n_distinct = 5), ALTER "Name" SET COMPRESSION pglz,
  CLUSTER ON customers_pkey, OWNER TO keeper;
INSERT INTO shop.customers (email, "Name", moods, photo, score, flags, is_active, since) VALUES
  ('ada@example.com', E'tab\t, line\n\\.\n; and ''é''', '{sad}', '\x00ff', 0.1, '101', true, '2020-01-02 03:04+00'),
  ('bob@example.com', NULL, NULL, NULL, 'NaN', NULL, false, 'infinity');
COMMENT ON TABLE shop.customers IS 'people';
COMMENT ON COLUMN shop.customers."Name" IS 'in full';
COMMENT ON CONSTRAINT customers_pkey ON shop.customers IS 'key';
COMMENT ON INDEX shop.customers_email_key IS 'index of a key';
GRANT SELECT, INSERT ON shop.customers TO reader;
GRANT UPDATE ("Name") ON shop.customers TO reader WITH GRANT OPTION;
REVOKE TRUNCATE ON shop.customers FROM keeper;

CREATE TABLE shop.orders (
  id bigint GENERATED ALWAYS AS IDENTITY (START 10) PRIMARY KEY,
  customer int NOT NULL REFERENCES shop.customers ON DELETE CASCADE DEFERRABLE,
  total shop.price,
  doubled numeric GENERATED ALWAYS AS (total * 2) STORED,
  during shop.span,
  EXCLUDE USING gist (customer WITH =, during WITH &&)
);
INSERT INTO shop.orders (customer, total, during) VALUES (1, 9.5, '[1,2)'), (2, 0, NULL);
ALTER TABLE shop.orders ADD CONSTRAINT costly CHECK (total > 1) NOT VALID;
CREATE UNIQUE INDEX orders_once ON shop.orders (customer, id) WITH (fillfactor = 50);
CREATE INDEX orders_large ON shop.orders ((total + 1) DESC) INCLUDE (id) WHERE total > 5;
ALTER TABLE shop.orders REPLICA IDENTITY USING INDEX orders_once;
CREATE STATISTICS shop.related (dependencies) ON customer, total FROM shop.orders;
ALTER TABLE shop.orders ENABLE ROW LEVEL SECURITY, FORCE ROW LEVEL SECURITY;
CREATE POLICY mine ON shop.orders AS RESTRICTIVE FOR UPDATE TO reader, keeper USING (customer = 1) WITH CHECK (total > 0);
CREATE POLICY everyone ON shop.orders USING (true);
COMMENT ON POLICY mine ON shop.orders IS 'only mine';

CREATE UNLOGGED TABLE "Odd name"."select" ();
INSERT INTO "Odd name"."select" DEFAULT VALUES;
ALTER TABLE "Odd name"."select" REPLICA IDENTITY FULL;
CREATE TABLE shop.pairs OF shop.pair (first NOT NULL DEFAULT 1);
CREATE TABLE shop.animals (name text NOT NULL DEFAULT 'rex' CHECK (name <> ''), legs int DEFAULT 4, age int);
CREATE TABLE shop.birds (span int) INHERITS (shop.animals);
ALTER TABLE shop.birds ALTER legs DROP DEFAULT, ALTER name SET DEFAULT 'tweety', ALTER age SET NOT NULL;
INSERT INTO shop.birds VALUES ('owl', 2, 3, 90);

CREATE TABLE shop.events (id int, day date NOT NULL CHECK (day > '2000-01-01'), customer int REFERENCES shop.customers, PRIMARY KEY (id, day))
  PARTITION BY RANGE (day);
CREATE TABLE shop.events_2020 PARTITION OF shop.events FOR VALUES FROM ('2020-01-01') TO ('2021-01-01');
CREATE TABLE shop.events_rest PARTITION OF shop.events DEFAULT PARTITION BY HASH (id);
CREATE TABLE shop.events_rest_0 PARTITION OF shop.events_rest FOR VALUES WITH (MODULUS 1, REMAINDER 0);
CREATE INDEX ON shop.events (customer);
INSERT INTO shop.events VALUES (1, '2020-05-05', 1), (2, '2024-05-05', 2);

CREATE FUNCTION shop.touch() RETURNS trigger LANGUAGE plpgsql SECURITY DEFINER SET search_path = shop, "Odd name" AS
  $body$ BEGIN PERFORM $$;$$; RETURN NEW; END $body$;
CREATE TRIGGER touched BEFORE UPDATE OF email ON shop.customers FOR EACH ROW WHEN (NEW.id > 0) EXECUTE FUNCTION shop.touch('a');
CREATE CONSTRAINT TRIGGER checked AFTER INSERT ON shop.orders DEFERRABLE FOR EACH ROW EXECUTE FUNCTION shop.touch();
CREATE TRIGGER noted AFTER INSERT ON shop.events FOR EACH ROW EXECUTE FUNCTION shop.touch();
ALTER TABLE shop.orders DISABLE TRIGGER checked;
ALTER TABLE shop.events_2020 DISABLE TRIGGER noted;
COMMENT ON TRIGGER touched ON shop.customers IS 'on changes';
CREATE PROCEDURE shop.pay(amount int, INOUT rest int DEFAULT 0) LANGUAGE sql AS 'SELECT 1';
CREATE FUNCTION shop.add(a int, b int) RETURNS int IMMUTABLE STRICT PARALLEL SAFE COST 5 RETURN a + b;
CREATE FUNCTION shop.richest(OUT id int, VARIADIC skipped int[]) RETURNS SETOF int STABLE ROWS 3 LANGUAGE sql AS 'SELECT 1';
REVOKE EXECUTE ON FUNCTION shop.add FROM PUBLIC;
GRANT EXECUTE ON FUNCTION shop.add TO reader;
GRANT EXECUTE ON FUNCTION strpos(citext, citext) TO reader;
REVOKE EXECUTE ON FUNCTION pg_sleep(float8) FROM PUBLIC;
COMMENT ON FUNCTION shop.add IS 'sum';
CREATE AGGREGATE shop.total(int) (sfunc = shop.add, stype = int, initcond = '0', combinefunc = shop.add, parallel = safe);
GRANT EXECUTE ON FUNCTION shop.total TO reader;
CREATE OPERATOR shop.=+= (function = shop.add, leftarg = int, rightarg = int, commutator = OPERATOR(shop.=+=));
CREATE FUNCTION shop.size(shop.pair) RETURNS int IMMUTABLE LANGUAGE sql AS 'SELECT $1.first';
CREATE CAST (shop.pair AS int) WITH FUNCTION shop.size AS ASSIGNMENT;
CREATE CAST (shop.mood AS json) WITH INOUT;
CREATE FUNCTION shop.compare(text, text) RETURNS int IMMUTABLE LANGUAGE sql AS 'SELECT 0';
CREATE OPERATOR CLASS shop.text_order FOR TYPE text USING btree AS OPERATOR 1 <, FUNCTION 1 shop.compare(text, text);

-- Cycles: a default and a check that use a function of their table, and views that need a key or themselves.
CREATE TABLE shop.counters (n int);
CREATE FUNCTION shop.next_number() RETURNS int BEGIN ATOMIC SELECT coalesce(max(n), 0) + 1 FROM shop.counters; END;
CREATE FUNCTION shop.is_fine(shop.counters) RETURNS boolean LANGUAGE sql AS 'SELECT true';
ALTER TABLE shop.counters ALTER n SET DEFAULT shop.next_number(), ADD CHECK (shop.is_fine(counters));
CREATE VIEW shop.spending AS SELECT c.id, c.email, sum(o.total) FROM shop.customers c JOIN shop.orders o ON o.customer = c.id GROUP BY c.id;
CREATE VIEW shop.loop AS SELECT 1 AS n;
CREATE FUNCTION shop.of_loop(shop.loop) RETURNS int LANGUAGE sql AS 'SELECT 1';
CREATE OR REPLACE VIEW shop.loop AS SELECT shop.of_loop(NULL) AS n;

CREATE VIEW shop.active WITH (security_barrier) AS SELECT id, email FROM shop.customers WHERE is_active WITH LOCAL CHECK OPTION;
ALTER VIEW shop.active ALTER email SET DEFAULT 'x';
CREATE MATERIALIZED VIEW shop.totals AS SELECT id, sum FROM shop.spending;
CREATE MATERIALIZED VIEW shop.a_count AS SELECT count(*) FROM shop.totals;
CREATE MATERIALIZED VIEW shop.unfilled AS SELECT 1 AS n WITH NO DATA;
CREATE UNIQUE INDEX ON shop.totals (id);
CREATE RULE kept AS ON DELETE TO shop.animals DO INSTEAD NOTHING;
ALTER TABLE shop.animals ENABLE ALWAYS RULE kept;

CREATE TEXT SEARCH DICTIONARY shop.lower (template = simple, accept = false);
CREATE TEXT SEARCH CONFIGURATION shop.search (parser = default);
ALTER TEXT SEARCH CONFIGURATION shop.search ADD MAPPING FOR asciiword, word WITH shop.lower, english_stem;
CREATE FOREIGN DATA WRAPPER nowhere OPTIONS (b 'c', a 'it''s');
CREATE SERVER remote TYPE 'x' VERSION '1' FOREIGN DATA WRAPPER nowhere OPTIONS (region 'north');
CREATE USER MAPPING FOR reader SERVER remote OPTIONS ("user" 'me');
GRANT USAGE ON FOREIGN SERVER remote TO reader;
CREATE FOREIGN TABLE shop.far (id int OPTIONS (name 'n') NOT NULL) SERVER remote OPTIONS (name 'far');
SET client_min_messages = error;
CREATE PUBLICATION everything FOR ALL TABLES WITH (publish = 'insert');
CREATE PUBLICATION some_rows FOR TABLE shop.customers (id, email) WHERE (id > 1);
CREATE PUBLICATION one_schema FOR TABLES IN SCHEMA "Odd name" WITH (publish_via_partition_root);
CREATE FUNCTION shop.on_ddl() RETURNS event_trigger LANGUAGE plpgsql AS 'BEGIN END';
CREATE EVENT TRIGGER watch ON ddl_command_end WHEN TAG IN ('DROP TABLE', 'DROP VIEW') EXECUTE FUNCTION shop.on_ddl();
ALTER EVENT TRIGGER watch DISABLE;
ALTER DEFAULT PRIVILEGES FOR ROLE keeper IN SCHEMA shop GRANT SELECT ON TABLES TO reader;
ALTER DEFAULT PRIVILEGES FOR ROLE keeper REVOKE EXECUTE ON FUNCTIONS FROM PUBLIC;
SELECT lo_from_bytea(5000, '\x0102ff'), lo_create(5001);
COMMENT ON LARGE OBJECT 5000 IS 'three bytes';
GRANT SELECT ON LARGE OBJECT 5000 TO reader;
