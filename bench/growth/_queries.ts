/** Queries whose work depends on the plan that they get. */
import { openDatabase, operationsOf } from "./_sql.ts";
import type { Suite } from "./_suite.ts";

const SET_UP = `
  CREATE TABLE a (id int PRIMARY KEY, x int, org int);
  CREATE TABLE b (x int, org int);
  CREATE FUNCTION one() RETURNS int LANGUAGE sql AS 'SELECT 1';
  CREATE FUNCTION same(p int, q int) RETURNS bool RETURN p = q`;

/** Half of the rows have a partner, and every tenth has a NULL. */
function rows(from: number, to: number): string {
  const numbers = `generate_series(${from}, ${to - 1}) n`;
  return `
    INSERT INTO a SELECT n, n, nullif(n % 10, 3) FROM ${numbers};
    INSERT INTO b SELECT 2 * n, nullif(2 * n % 10, 4) FROM ${numbers}`;
}

const OF_FEW = {
  "an SQL function in a key": "SELECT * FROM a WHERE id = 5 + one()",
  "an SQL function as the condition": "SELECT * FROM a WHERE same(id, 5)",
};

const OF_ALL = {
  "IN with two columns": "SELECT count(*) FROM a WHERE (x, org) IN (SELECT x, org FROM b)",
  "NOT IN with two columns": "SELECT count(*) FROM a WHERE (x, org) NOT IN (SELECT x, org FROM b)",
  "DELETE by IN": "BEGIN; DELETE FROM a WHERE (x, org) IN (SELECT x, org FROM b); ROLLBACK",
  "DELETE by NOT IN": "BEGIN; DELETE FROM a WHERE (x, org) NOT IN (SELECT x, org FROM b); ROLLBACK",
};

export const QUERY_SUITE: Suite = {
  name: "queries",
  sizes: [500, 5000],
  quickSizes: [40, 280],
  open: () => openDatabase(SET_UP, rows),
  operations: () => [...operationsOf(OF_FEW), ...operationsOf(OF_ALL, true)],
};
