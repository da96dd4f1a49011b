// @ts-nocheck: tests need no type annotations
/** Random programs give `pg`'s results on the adapter, unless it has warned of the difference. */
import "../../../_internal/testing/whole_file_if_allowed.ts";
import { assertEquals } from "@std/assert";
import pg from "npm:pg@8.16.3";
import { randomIntegers } from "../../../_internal/testing/random.ts";
import { drawSeeds, IS_SHORT_FORM } from "../../../_internal/testing/seeds.ts";
import { cluster, postgresTest } from "../_test_cluster.ts";
import { inZone, onAdapter, onPg, settled, withDefaults } from "./_test_beside_pg.ts";

const ZONES = ["UTC", "Europe/Berlin", "America/St_Johns", "Asia/Kathmandu"];
const TEXTS = ["", "a'b", 'a"b', "\\", "é😀", "NULL", "{1,2}", "a\nb"];
/** Values for the types of `pg.types.builtins`. Each other type is tried with NULL. */
const VALUES = {
  BOOL: (pick) => pick(2) === 0,
  BYTEA: (pick) => Uint8Array.of(pick(256), pick(256)),
  INT2: (pick) => pick(70_000) - 35_000,
  INT4: (pick) => pick(1_000_000),
  INT8: (pick) => BigInt(pick(1_000)) * 2n ** 53n,
  FLOAT8: (pick) => pick(1_000) / 7,
  NUMERIC: (pick) => `${pick(1_000)}.50`,
  TEXT: (pick) => TEXTS[pick(TEXTS.length)],
  VARCHAR: (pick) => TEXTS[pick(TEXTS.length)],
  JSON: (pick) => ({ a: [TEXTS[pick(TEXTS.length)]] }),
  JSONB: (pick) => ({ n: pick(9) }),
  DATE: (pick) => new Date(pick(2 ** 30) * 2_000),
  TIMESTAMP: (pick) => new Date(pick(2 ** 30) * 2_001),
  TIMESTAMPTZ: (pick) => new Date(pick(2 ** 30) * 2_001),
};

const choose = (pick, list) => list[pick(list.length)];
const shown = (result) =>
  [result].flat().map(({ command, rowCount, oid, rows }) => ({ command, rowCount, oid, rows }));
const send = (target, ...query) => settled(() => target.query(...query).then(shown));

/** Each makes a step that runs on a pool or a client. */
const STEPS = {
  value(pick) {
    const type = choose(pick, Object.keys(pick(4) === 0 ? pg.types.builtins : VALUES));
    const value = VALUES[type]?.(pick) ?? null;
    const isArray = pick(4) === 0;
    const query = {
      text: `SELECT $1::"${type.toLowerCase()}"${isArray ? "[]" : ""} AS value`,
      values: [isArray ? [value, null] : value],
      ...pick(3) === 0 && { rowMode: "array" },
      ...pick(3) === 0 && { name: `${type}_${isArray}` },
    };
    return (target) => send(target, { ...query });
  },
  setting: () => (target) => send(target, "SHOW search_path"),
  script(pick) {
    const query = {
      text: "SELECT 1 AS a; SELECT 2 AS b",
      queryMode: choose(pick, ["extended", undefined]),
    };
    return (target) => send(target, { ...query });
  },
  arguments(pick) {
    const values = choose(pick, ["a", 1, {}, [], [1, 2]]);
    return (target) => send(target, "SELECT $1::int", values);
  },
  transaction(pick) {
    const begin = choose(pick, ["/* app */ BEGIN", "-- app\nSTART TRANSACTION", "BEGIN; SELECT 1"]);
    const end = choose(pick, ["COMMIT", "ROLLBACK"]);
    return async (target) => [
      await send(target, begin),
      await send(target, "INSERT INTO public.log VALUES (1)"),
      await send(target, end),
      await send(target, "DELETE FROM public.log"),
    ];
  },
  escape(pick) {
    const text = choose(pick, TEXTS);
    return (target) => [target.escapeIdentifier?.(text), target.escapeLiteral?.(text)];
  },
};
const STEP_NAMES = [...Object.keys(STEPS), "value", "value", "value"];

/** A program, with the settings under which it runs. `holder` keeps a lock that it may wait for. */
function randomCase(pick, holder) {
  const [hasConnect, hasError, isOnClient] = [pick(3) === 0, pick(3) === 0, pick(2) === 0];
  const names = Array.from({ length: 1 + pick(4) }, () => choose(pick, STEP_NAMES));
  const steps = names.map((name) => STEPS[name](pick));
  const timesOut = pick(20) === 0;
  const module = pick(3) === 0 ? undefined : pg;

  async function program(pool) {
    if (hasConnect) pool.on("connect", (client) => send(client, "SET search_path = tenant"));
    if (hasError) pool.on("error", () => {});
    const target = isOnClient ? await pool.connect() : pool;
    const results = {};
    for (const [at, step] of steps.entries()) results[`${at} ${names[at]}`] = await step(target);
    if (timesOut) {
      await holder.query("SELECT pg_advisory_lock(126)");
      const text = "SET LOCAL lock_timeout = '2s'; SELECT pg_advisory_xact_lock(126)";
      results.timeout = await send(target, { text, query_timeout: 5 });
      await holder.query("SELECT pg_advisory_unlock(126)");
    }
    if (isOnClient) target.release();
    return results;
  }
  const defaults = { parseInputDatesAsUTC: module !== undefined && pick(2) === 0 };
  return { program, module, defaults, zone: choose(pick, ZONES), isOnClient };
}

/** Changes `pg`'s results to those of a pool that refuses to begin a transaction. */
function withoutTransactions(results) {
  return Object.fromEntries(
    Object.entries(results).map(([step, result]) => {
      if (!step.endsWith("transaction")) return [step, result];

      const [, inserted, ended] = result;
      const deleted = [{ command: "DELETE", rowCount: 1, oid: null, rows: [] }];
      return [step, [{ rejected: "other" }, inserted, ended, deleted]];
    }),
  );
}

postgresTest("Random programs give the results of `pg` on `asPgPool()` (seeded)", async () => {
  const url = new URL(await cluster.createDatabase());
  await onPg(
    pg,
    url.href,
    (pool) => pool.query("CREATE TABLE log (n int); GRANT ALL ON log TO PUBLIC"),
  );
  // A login with SCRAM costs more than a case does.
  url.username = "gw_trust";

  const reached = new Set();
  await onPg(pg, url.href, async (holder) => {
    for (const seed of drawSeeds(30)) {
      const { program, module, defaults, zone, isOnClient } = randomCase(
        randomIntegers(seed),
        holder,
      );
      const compare = async () => {
        const result = await onPg(pg, url.href, program);
        assertEquals(await onAdapter(url.href, program, module), {
          result: isOnClient ? result : withoutTransactions(result),
          warnings: [],
        });
        reached.add(zone).add(isOnClient ? "client" : "pool");
      };
      await inZone(zone, () => withDefaults(pg, defaults, compare));
    }
  });
  if (IS_SHORT_FORM) assertEquals(reached, new Set([...ZONES, "client", "pool"]));
}, { needsPrivate: true });
