/** Databases that grow. */
import { Engine, type EngineOptions } from "../../servers/postgres/mod.ts";
import type { Operation, Subject } from "./_suite.ts";

/** The statements of a script, each of which runs in a transaction of its own. */
export function stepsOf(script: string): string[] {
  return script.trim().split(/;\s+/);
}

export function operationsOf(scripts: Record<string, string>, isLinear = false): Operation[] {
  return Object.entries(scripts).map(([name, script]) => ({
    name,
    steps: stepsOf(script),
    isLinear,
  }));
}

/** `growth` returns the script that takes the database from one size to another. */
export async function openDatabase(
  setUp: string,
  growth: (from: number, to: number) => string,
  { folder, ...options }: EngineOptions & { folder?: string } = {},
): Promise<Subject> {
  const engine = await Engine.open(folder, options);
  const session = engine.session();
  await session.query(setUp);
  return {
    grow: async (from, to) => void await session.query(growth(from, to)),
    run: async (step) => (await session.query(step)).rows,
    async [Symbol.asyncDispose]() {
      await session.close();
      await engine.close();
      if (folder) await Deno.remove(folder, { recursive: true });
    },
  };
}

/** Makes the growth that adds a script for each number. */
export function numbered(script: (n: number) => string): (from: number, to: number) => string {
  return (from, to) => Array.from({ length: to - from }, (_, i) => script(from + i)).join(";");
}

const SCHEMA_SET_UP = `
  CREATE ROLE reader; CREATE SCHEMA other;
  CREATE FUNCTION fire() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN RETURN NEW; END';
  CREATE FUNCTION notice() RETURNS event_trigger LANGUAGE plpgsql AS 'BEGIN END';
  CREATE FOREIGN DATA WRAPPER wrapper; CREATE SERVER remote FOREIGN DATA WRAPPER wrapper`;

/** The objects of which applications have hundreds, one of each kind. */
function schemaPart(n: number): string {
  return `
    CREATE TYPE e${n} AS ENUM ('a', 'b');
    CREATE DOMAIN d${n} AS int CHECK (VALUE > 0);
    CREATE TYPE c${n} AS (x int, y int);
    CREATE TABLE t${n} (
      id serial PRIMARY KEY, a int CHECK (a > 0), e e${n} DEFAULT 'a', d d${n}, c c${n},
      up int REFERENCES t${Math.max(0, n - 1)}, note text COLLATE "C");
    CREATE INDEX i${n} ON t${n} (a);
    CREATE TRIGGER g${n} BEFORE UPDATE OF a ON t${n} FOR EACH ROW EXECUTE FUNCTION fire();
    CREATE POLICY y${n} ON t${n} USING (a > 0);
    GRANT SELECT ON t${n} TO reader;
    CREATE FUNCTION f${n}(x int) RETURNS int RETURN x + 1;
    CREATE VIEW v${n} AS SELECT id, f${n}(a) FROM t${n};
    CREATE MATERIALIZED VIEW m${n} AS SELECT id FROM t${n};
    CREATE TABLE p${n} (id int PRIMARY KEY) PARTITION BY RANGE (id);
    CREATE TABLE q${n} PARTITION OF p${n} FOR VALUES FROM (0) TO (10)`;
}

/** A database whose size is the number of objects of each kind. Those with the number 1 are worked on. */
export function openSchema(version: number): Promise<Subject> {
  return openDatabase(SCHEMA_SET_UP, numbered(schemaPart), { version });
}
