/** Changes of many rows that foreign keys refer to. The size is the number of rows that refer. */
import { openDatabase, operationsOf } from "./_sql.ts";
import type { Suite } from "./_suite.ts";

/** Without their indexes, each change of a parent would read these tables whole, in PostgreSQL too. */
const SET_UP = `
  CREATE TABLE parent (id int PRIMARY KEY);
  CREATE TABLE indexed (id int PRIMARY KEY, parent int REFERENCES parent ON DELETE CASCADE ON UPDATE CASCADE, n int);
  CREATE INDEX ON indexed (parent);
  CREATE TABLE cleared (id int, parent int REFERENCES parent ON DELETE SET NULL ON UPDATE CASCADE);
  CREATE INDEX ON cleared (parent)`;

/** Each parent has four rows in each table, far from each other. */
function rows(from: number, to: number): string {
  const scattered = `FROM generate_series(${from}, ${to - 1}) n`;
  const parent = `${from / 4} + n::bigint * 7919 % ${(to - from) / 4}`;
  return `
    INSERT INTO parent SELECT generate_series(${from / 4}, ${to / 4 - 1});
    INSERT INTO indexed SELECT n, ${parent}, 0 ${scattered};
    INSERT INTO cleared SELECT n, ${parent} ${scattered}`;
}

const CHANGES = {
  "a cascading DELETE": "BEGIN; DELETE FROM parent WHERE id % 2 = 0; ROLLBACK",
  "a cascading UPDATE": "BEGIN; UPDATE parent SET id = -id - 1 WHERE id % 2 = 0; ROLLBACK",
  "UPDATE of other columns": "UPDATE indexed SET n = n + 1",
  "UPDATE of the key": "BEGIN; UPDATE indexed SET parent = 0; ROLLBACK",
  INSERT: "BEGIN; INSERT INTO indexed SELECT -id - 1, parent FROM indexed; ROLLBACK",
  "a new key": "BEGIN; ALTER TABLE cleared ADD FOREIGN KEY (id) REFERENCES indexed; ROLLBACK",
};

/** The rows at the smaller size already exceed it. */
const CACHE_BYTES = 2 ** 20;

export const FOREIGN_KEY_SUITES: Suite[] = [
  {
    name: "foreign keys",
    sizes: [2000, 20_000],
    quickSizes: [40, 240],
    open: () => openDatabase(SET_UP, rows),
    operations: () => operationsOf(CHANGES, true),
  },
  {
    name: "foreign keys in a folder",
    sizes: [5000, 40_000],
    // The trees' inner pages outgrow the cache between these sizes. That is a single step: at 80,000, 160,000 and
    // 320,000 rows, the statement reads 3.5, 3.4 and 3.5 pages for each row.
    knownFactors: {
      "a cascading UPDATE": { "servers/postgres/storage/value_codec.ts fixed32": 31 },
    },
    open: async () =>
      await openDatabase(SET_UP, rows, {
        folder: await Deno.makeTempDir(),
        cacheBytes: CACHE_BYTES,
      }),
    operations: () => operationsOf(CHANGES, true),
  },
];
