/** Scripts, one statement a line, whose rows and SQLSTATEs must be PostgreSQL's. */
import { assertEquals } from "@std/assert";
import { cluster, postgresTest } from "../../../orm/postgres/_test_cluster.ts";
import { PostgresConnection } from "../../../orm/postgres/mod.ts";
import { openEngine } from "./targets.ts";

const SCRIPTS = {
  collations: `CREATE TABLE w (s varchar(9) COLLATE "de-x-icu" PRIMARY KEY, p text)
    INSERT INTO w SELECT s, s FROM unnest('{z,ä,B,a,Ö,b}'::text[]) s
    SELECT s FROM w ORDER BY s LIMIT 4
    SELECT s FROM w ORDER BY s COLLATE "C"
    SELECT p FROM w ORDER BY p COLLATE "sv-x-icu"
    SELECT min(s), max(s || ''), max(p), count(*) FILTER (WHERE 'c' > s) FROM w
    SELECT s FROM w WHERE s > 'b' ORDER BY coalesce(s, p)
    SELECT (SELECT count(*) FROM w v WHERE v.s = w.p) FROM w
    SELECT 'a' COLLATE "C" < 'b' COLLATE "de-x-icu"
    SELECT 'a' COLLATE "nowhere"`,
  partitions:
    `CREATE TABLE m (day date, k text, n int CHECK (n > 0), PRIMARY KEY (day, k)) PARTITION BY RANGE (day)
    CREATE TABLE m1 PARTITION OF m FOR VALUES FROM (MINVALUE) TO ('2024-01-01')
    CREATE TABLE m2 PARTITION OF m FOR VALUES FROM ('2024-01-01') TO ('2025-01-01') PARTITION BY LIST (k)
    CREATE TABLE m3 PARTITION OF m FOR VALUES FROM ('2024-06-01') TO (MAXVALUE)
    CREATE TABLE ma (n int CONSTRAINT m_n_check CHECK (n > 0), k text NOT NULL, day date NOT NULL)
    ALTER TABLE m2 ATTACH PARTITION ma FOR VALUES IN ('a')
    CREATE TABLE md PARTITION OF m2 DEFAULT
    INSERT INTO m VALUES ('2020-01-01', 'a', 1), ('2024-02-02', 'a', 2), ('2024-02-02', 'b', 3) RETURNING tableoid::regclass, *
    INSERT INTO m VALUES ('2030-01-01', 'a', 1)
    INSERT INTO md VALUES ('2024-03-03', 'a', 1)
    INSERT INTO m VALUES ('2024-02-02', 'a', 1)
    INSERT INTO m VALUES ('2020-02-02', 'a', 0)
    INSERT INTO m VALUES ('2024-02-02', 'a', 5) ON CONFLICT (day, k) DO UPDATE SET n = m.n + excluded.n RETURNING *
    UPDATE m SET day = '2024-05-05' WHERE n = 1 RETURNING tableoid::regclass, *
    UPDATE ma SET k = 'z'
    CREATE TABLE mb PARTITION OF m2 FOR VALUES IN ('b')
    CREATE UNIQUE INDEX ON m (n)
    ALTER TABLE m ADD x int DEFAULT 4
    ALTER TABLE m RENAME n TO o
    ALTER TABLE m DROP day
    SELECT * FROM m ORDER BY o FOR UPDATE
    SELECT pg_get_partkeydef(oid), pg_get_expr(relpartbound, oid), relkind FROM pg_class WHERE relname = 'm2'
    ALTER TABLE m2 DETACH PARTITION md
    DELETE FROM m WHERE o > 2 RETURNING *
    DROP TABLE m
    TABLE md
    TABLE ma`,
  "ties, snapshots and operator resolution":
    `SELECT n FROM generate_series(1, 200) n ORDER BY n * n % 7
    SELECT 1::int8 = 'a'::text
    CREATE TABLE t (a int PRIMARY KEY, up int REFERENCES t, b text GENERATED ALWAYS AS (a || 's') STORED)
    CREATE FUNCTION top() RETURNS int STABLE LANGUAGE sql AS 'SELECT max(a) FROM t'
    INSERT INTO t VALUES (1), (2); UPDATE t SET a = a + top() RETURNING *
    ALTER TABLE t DROP b, DROP a
    CREATE DOMAIN pair AS int[] CHECK (cardinality(VALUE) = 2); CREATE SCHEMA s CREATE TABLE d (p pair)
    INSERT INTO s.d (p[1], p[2]) VALUES (1, 2) RETURNING p::text
    CREATE SEQUENCE q; SELECT sum(nextval('q')) FROM t GROUP BY ROLLUP (a) ORDER BY 1
    SELECT nextval('q') FROM t ORDER BY -a LIMIT 1; SELECT currval('q')
    SELECT a FROM (SELECT a, 1 / (a - a) AS unread FROM t) s`,
  "constants in grouping sets, and inlined common tables":
    `SELECT 'x' k, a, count(*) FROM (VALUES (1), (2)) v(a) GROUP BY ROLLUP (1, 2) ORDER BY 1, 2
    SELECT 'x'::text, 7 n, GROUPING('x'::text, 7) FROM (VALUES (1), (2)) v(a) GROUP BY CUBE ('x'::text, n) ORDER BY 3
    CREATE TABLE m (k text, v text); INSERT INTO m VALUES ('n', '1'), ('s', 'abc')
    WITH q AS (SELECT k, v::int n FROM m) SELECT n FROM q WHERE k = 'n'
    WITH q AS (SELECT k, v::int n FROM m), r AS (SELECT *, 'c' c FROM q) SELECT n, c FROM r WHERE k = 'n'
    WITH q AS MATERIALIZED (SELECT k, v::int n FROM m) SELECT n FROM q WHERE k = 'n'
    WITH q AS (SELECT k, v::int n FROM m) SELECT a.n FROM q a, q b WHERE a.k = 'n'
    WITH q AS (SELECT k, 1 one FROM m WHERE k = 'n') SELECT m.k, one FROM m LEFT JOIN q USING (k) ORDER BY 1
    CREATE SEQUENCE s; WITH q AS (SELECT k, nextval('s') n FROM m) SELECT n FROM q WHERE k = 's'
    WITH q AS (SELECT k, max(v) v FROM m GROUP BY k) UPDATE m SET v = q.v || '!' FROM q WHERE q.k = m.k AND m.k = 's' RETURNING m.v`,
  "the context of errors in PL/pgSQL, and invalid routines":
    `CREATE FUNCTION g(n int, t text) RETURNS int LANGUAGE plpgsql AS E'BEGIN\\nIF n > 0 THEN\\nRAISE ''no''; END IF; END'
    CREATE FUNCTION f() RETURNS text LANGUAGE plpgsql AS E'DECLARE s text; BEGIN\\nPERFORM g(1, ''''); EXCEPTION WHEN others THEN GET STACKED DIAGNOSTICS s = PG_EXCEPTION_CONTEXT; RETURN s; END'
    SELECT f()
    CREATE FUNCTION v() RETURNS void LANGUAGE plpgsql AS 'BEGIN IF true THEN RETURN 1; END IF; END'
    CREATE FUNCTION o(OUT a int) LANGUAGE plpgsql AS 'BEGIN RETURN 1; END'
    CREATE PROCEDURE p() LANGUAGE plpgsql AS 'BEGIN RETURN 1; END'
    CREATE AGGREGATE a (anyelement) (sfunc = nowhere, stype = anyelement)`,
  "built-in functions and updatable columns in the catalogs":
    `CREATE TYPE e AS ENUM ('a'); CREATE DOMAIN d AS int; CREATE TABLE t (a int, b int)
    SELECT typname::text, typinput::text, typoutput::text, typreceive::text, typsend::text FROM pg_type WHERE typname ~ '^(e|d|t|_?int[248]|bool|bytea|text|varchar|bpchar|name|oid|float.|numeric|date|time(stamp)?(tz)?|interval|uuid|jsonb?|inet|int4range)$' ORDER BY 1
    SELECT typname::text, typinput::text, typoutput::text FROM pg_type WHERE typname ~ '^(money|polygon|point|char|xml|(var)?bit|tsvector|regclass|oidvector|int4multirange|void|record|macaddr|xid)$' ORDER BY 1
    SELECT typinput = 'array_in(cstring,oid,integer)'::regprocedure FROM pg_type WHERE typname = '_text'
    SELECT oid::regprocedure::text, pronamespace, prorettype, provolatile::text FROM pg_proc WHERE proname IN ('now', 'pg_backend_pid') ORDER BY 1
    SELECT count(*) FROM pg_proc WHERE proname = 'similarity'
    CREATE EXTENSION pg_trgm; SELECT count(*) FROM pg_proc WHERE proname = 'similarity'
    CREATE VIEW v AS SELECT a, b + 1 c FROM t; CREATE VIEW w AS SELECT DISTINCT a FROM t
    SELECT table_name::text, column_name::text, is_updatable::text FROM information_schema.columns WHERE table_name IN ('t', 'v', 'w') ORDER BY 1, 2`,
  inheritance: `CREATE TABLE p (id serial, a int, b int)
    CREATE TABLE c (b int, z text) INHERITS (p)
    INSERT INTO p (a, b) VALUES (1, 1); INSERT INTO c (a, b, z) VALUES (2, 2, 'z')
    UPDATE p SET a = a + 1 RETURNING *
    ALTER TABLE p ADD CHECK (a < 3)
    ALTER TABLE c DROP a
    ALTER TABLE p DROP a, DROP b
    DELETE FROM ONLY p RETURNING *
    TABLE c
    DROP TABLE p
    TRUNCATE p; TABLE c`,
  "updatable views": `CREATE TABLE t (id serial PRIMARY KEY, a int, hidden int DEFAULT 7)
    CREATE VIEW v AS SELECT a AS b, id, a * 2 AS twice FROM t x WHERE x.a > 0
    CREATE VIEW u AS SELECT * FROM v WHERE twice < 10
    INSERT INTO u VALUES (1), (-1), (8) RETURNING *
    UPDATE u SET b = twice + 1 RETURNING *
    INSERT INTO v VALUES (2, 1) ON CONFLICT (id) DO UPDATE SET b = excluded.twice RETURNING *
    UPDATE v SET twice = 1
    UPDATE v SET hidden = 1
    CREATE VIEW n AS SELECT count(*) FROM t; DELETE FROM n
    DELETE FROM v; TABLE t`,
  "aggregates and recursion":
    `CREATE AGGREGATE product(numeric) (sfunc = numeric_mul, stype = numeric)
    CREATE AGGREGATE gather(anycompatible) (sfunc = array_append, stype = anycompatiblearray, initcond = '{}')
    SELECT product(n), gather(n ORDER BY n DESC), dense_rank(4) WITHIN GROUP (ORDER BY n) FROM unnest('{2,3,NULL,3}'::int[]) n
    SELECT count(*) FROM (VALUES (1)) v(a) GROUP BY DISTINCT ROLLUP (a), ROLLUP (a)
    WITH RECURSIVE r(n) AS (SELECT 0 UNION ALL SELECT (n + 1) % 3 FROM r) SEARCH BREADTH FIRST BY n SET s CYCLE n SET c USING p TABLE r
    CREATE RECURSIVE VIEW r(n) AS SELECT 1 UNION SELECT 3 - n FROM r; SELECT n::bit(3) FROM r`,
};

for (const [subject, script] of Object.entries(SCRIPTS)) {
  postgresTest(`the engine agrees with PostgreSQL on ${subject}`, async () => {
    await using engine = await openEngine(import.meta.dirname!);
    await using ours = await PostgresConnection.connect(engine.url);
    await using reference = await PostgresConnection.connect(await cluster.createDatabase());
    for (const sql of script.split("\n")) {
      const [actual, expected] = await Promise.all(
        [ours, reference].map((connection) =>
          connection.script(sql, { asArray: true }).then(
            (results) => results.at(-1)!.rows,
            (error) => error.sqlState ?? error,
          )
        ),
      );
      assertEquals(actual, expected, sql);
    }
  });
}
