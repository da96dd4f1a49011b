/** Statements that concern a few of many partitions. */
import { numbered, openDatabase, operationsOf } from "./_sql.ts";
import type { Suite } from "./_suite.ts";

const SET_UP = `
  CREATE TABLE r (id int PRIMARY KEY, n int) PARTITION BY RANGE (id);
  CREATE TABLE l (tenant text, pos int) PARTITION BY LIST (tenant);
  CREATE INDEX ON l (pos);
  CREATE TABLE child (id int REFERENCES r);
  CREATE FUNCTION dynamic(id int) RETURNS void LANGUAGE plpgsql AS
    $$ BEGIN EXECUTE 'SELECT 1 FROM r WHERE id = ' || id; END $$`;

function partitions(n: number): string {
  return `
    CREATE TABLE r${n} PARTITION OF r FOR VALUES FROM (${n * 10}) TO (${n * 10 + 10});
    CREATE TABLE l${n} PARTITION OF l FOR VALUES IN ('t${n}');
    INSERT INTO r${n} VALUES (${n * 10}, 0);
    INSERT INTO l${n} VALUES ('t${n}', ${n})`;
}

/** Each is planned anew, or runs a plan that has been made before the count starts. */
const OF_FEW = {
  // A statement gets a lasting plan only after some runs, which must be over before the count.
  "by key": "SELECT dynamic(20), dynamic(20), dynamic(20)",
  "by literal": "SELECT * FROM r WHERE id = 20; SELECT * FROM l WHERE tenant = 't2'",
  "by range": "EXPLAIN ANALYZE SELECT * FROM r WHERE id >= 10 AND id < 25",
  "by list": "EXPLAIN ANALYZE SELECT * FROM l WHERE tenant IN ('t1', 't2') OR tenant IS NULL",
  "through a join": "EXPLAIN ANALYZE SELECT * FROM child JOIN r USING (id) WHERE child.id = 20",
  "a page": "EXPLAIN ANALYZE SELECT * FROM l WHERE tenant = 't1' AND pos > 0 ORDER BY pos LIMIT 9",
  "by parameter": "EXECUTE by_key (20)",
  "by stable function": 'SELECT * FROM l WHERE tenant = current_user::text COLLATE "default"',
  INSERT: "INSERT INTO r VALUES (21, 0); DELETE FROM r WHERE id = 21",
  UPDATE: "UPDATE r SET n = 1 WHERE id = 20",
  "moving a row": "UPDATE r SET id = 31 WHERE id = 20; UPDATE r SET id = 20 WHERE id = 31",
  "ON CONFLICT": "INSERT INTO r VALUES (20, 0) ON CONFLICT (id) DO UPDATE SET n = 2",
  "a foreign key": "INSERT INTO child VALUES (30); DELETE FROM child",
  "one partition": "INSERT INTO r2 VALUES (22, 0); DELETE FROM r2 WHERE id = 22",
};

/** PostgreSQL, too, lists all partitions anew when one is added or removed. */
const OF_ALL = {
  "a scan": "EXPLAIN ANALYZE SELECT count(*) FROM r",
  "in order":
    "EXPLAIN ANALYZE SELECT * FROM l ORDER BY pos LIMIT 3; EXPLAIN ANALYZE SELECT max(id) FROM r",
  "a new partition":
    "CREATE TABLE x PARTITION OF r FOR VALUES FROM (-9) TO (0); ALTER TABLE r DETACH PARTITION x; DROP TABLE x",
  "a new column": "BEGIN; ALTER TABLE l ADD x int; ALTER TABLE l RENAME x TO y; ROLLBACK",
  "a new index": "CREATE INDEX x ON l (tenant); DROP INDEX x",
  TRUNCATE: "BEGIN; TRUNCATE l; ROLLBACK",
  DROP: "BEGIN; DROP TABLE r CASCADE; ROLLBACK",
  "the catalogs": `COMMENT ON TABLE r IS 'x';
    SELECT relname, pg_get_expr(relpartbound, oid) FROM pg_class, pg_partition_tree('r') WHERE oid = relid`,
};

export const PARTITION_SUITE: Suite = {
  name: "partitions",
  sizes: [30, 300],
  quickSizes: [4, 24],
  async open() {
    const subject = await openDatabase(SET_UP, numbered(partitions));
    await subject.run("PREPARE by_key AS SELECT * FROM r WHERE id = $1");
    return subject;
  },
  operations: () => [...operationsOf(OF_FEW), ...operationsOf(OF_ALL, true)],
};
