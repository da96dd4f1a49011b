// @ts-nocheck: tests need no type annotations
/** Each member and option that `@types/pg` declares behaves as in `pg`, or says that it does not. */
import "../../../_internal/testing/whole_file_if_allowed.ts";
import { assert, assertEquals } from "@std/assert";
import pg from "npm:pg@8.16.3";
import { cluster, postgresTest } from "../_test_cluster.ts";
import { inZone, onAdapter, onPg, settled, withDefaults } from "./_test_beside_pg.ts";

const TYPES = "@types/pg@8.15.5";
const DECLARATIONS = [
  ...["Pool", "ClientBase", "PoolClient", "QueryConfig", "QueryArrayConfig", "QueryResultBase"],
  ...["QueryResult", "FieldDef", "Notification", "ClientConfig", "PoolConfig", "Defaults"],
];

/** The declared members as `Pool.query`, and the events as `Pool.on(connect)`. */
async function declaredMembers() {
  const args = ["info", "--json", "--no-config", "--no-lock", `npm:${TYPES}`];
  const { stdout } = await new Deno.Command(Deno.execPath(), { args }).output();
  const { localPath } = JSON.parse(new TextDecoder().decode(stdout)).npmPackages[TYPES];
  const source = await Deno.readTextFile(`${localPath}/index.d.ts`);

  const members = DECLARATIONS.flatMap((name) => {
    const [body] = new RegExp(`^export (?:class|interface) ${name}\\b[^]*?^}`, "m").exec(source);
    const plain = Array.from(body.matchAll(/^ {4}(?:readonly )?(\w+)/gm), ([, member]) => member);
    const events = [...body.matchAll(/^ {4}on\(event: ([^,]+)/gm)]
      .flatMap(([, list]) => list.match(/\w+/g)).map((event) => `on(${event})`);
    return [...plain.filter((member) => !["constructor", "on"].includes(member)), ...events]
      .map((member) => `${name}.${member}`);
  });
  return [...new Set(members)];
}

const rows = async (target, ...query) => (await target.query(...query)).rows;
const next = (emitter, event) =>
  new Promise((resolve) => emitter.on(event, (...args) => resolve(args)));

const onClient = (program) => async (pool) => {
  const client = await pool.connect();
  try {
    return await program(client, pool);
  } finally {
    client.release();
  }
};

async function terminate(pid) {
  await onPg(pg, cluster.url, (other) => other.query("SELECT pg_terminate_backend($1)", [pid]));
}
const pidOf = async (target) => (await rows(target, "SELECT pg_backend_pid() AS id"))[0].id;

const counts = onClient((_client, pool) => {
  const { totalCount, idleCount, waitingCount, expiredCount } = pool;
  return [totalCount, idleCount, waitingCount, expiredCount];
});

async function ending(pool) {
  const states = [[pool.ending, pool.ended]];
  await pool.end();
  return [...states, [pool.ending, pool.ended], await settled(() => pool.query("SELECT 1"))];
}

async function events(pool) {
  const seen = [];
  for (const event of ["connect", "acquire", "release"]) pool.on(event, () => seen.push(event));
  await pool.query("SELECT 1");
  const removed = next(pool, "remove");
  (await pool.connect()).release(true);
  await removed;
  return seen;
}

const result = onClient(async (client) => {
  const results = await client.query(`CREATE TEMP TABLE t (a varchar(3));
    INSERT INTO t VALUES ('x'); SELECT 'y'::varchar(3) AS a; UPDATE t SET a = 'z'`);
  return results.map(({ command, rowCount, oid, rows, fields }) => ({
    ...{ command, rowCount, oid, rows },
    fields: fields.map((field) => ({ ...field, dataTypeSize: undefined })),
  }));
});

const notification = onClient(async (client) => {
  const arrival = next(client, "notification");
  await client.query("LISTEN news; NOTIFY news, 'hello'");
  const [{ channel, payload, processId }] = await arrival;
  return [channel, payload, processId === await pidOf(client)];
});

const loss = onClient(async (client) => {
  const [error, end] = [next(client, "error"), next(client, "end")];
  await terminate(await pidOf(client));
  return [(await error)[0] instanceof Error, await end];
});

const parsers = onClient(async (client) => {
  client.setTypeParser(20, Number);
  return [await rows(client, "SELECT 1::int8 AS n"), client.getTypeParser(16)("t")];
});

const config = (pool) =>
  rows(pool, {
    name: "pair",
    text: "SELECT $1::int, 2",
    values: [1],
    rowMode: "array",
    types: { getTypeParser: (oid) => (text) => [oid, text] },
  });

/** A query that cannot end before its timeout, since another session holds its lock. */
const blocked = (query) => (pool) =>
  onPg(pg, cluster.url, async (other) => {
    await other.query({ text: "SELECT pg_advisory_lock(125)", query_timeout: 60_000 });
    const text = "SET LOCAL lock_timeout = '5s'; SELECT pg_advisory_xact_lock(125)";
    return await settled(() => pool.query({ text, ...query }));
  });

/** Programs that give the same result on both. */
const SAME = {
  "Pool.totalCount Pool.idleCount Pool.waitingCount Pool.expiredCount Pool.connect": counts,
  "Pool.ending Pool.ended Pool.end": ending,
  "Pool.on(acquire) Pool.on(release) Pool.on(remove) PoolClient.release": events,
  "Pool.on(connect)": async (pool) => {
    pool.on("connect", (client) => client.query("SET search_path = tenant"));
    const show = (target) => rows(target, "SHOW search_path");
    return [await show(pool), await show(pool), await onClient(show)(pool)];
  },
  "Pool.on(error)": async (pool) => {
    const error = next(pool, "error");
    await terminate(await pidOf(pool));
    return [(await error)[0] instanceof Error, await rows(pool, "SELECT 1 AS n")];
  },
  "Pool.query": (pool) => settled(() => pool.query("SELECT $1", "not a list")),
  "ClientBase.query": onClient((client) => settled(() => client.query("SELECT $1", "not a list"))),
  "ClientBase.connect": onClient((client) => settled(() => client.connect())),
  // `pg` itself has dropped these.
  "ClientBase.copyFrom ClientBase.copyTo ClientBase.pauseDrain ClientBase.resumeDrain": onClient((
    client,
  ) => [client.copyFrom, client.copyTo, client.pauseDrain, client.resumeDrain]),
  "ClientBase.escapeIdentifier": onClient((client) => client.escapeIdentifier('a"b')),
  "ClientBase.escapeLiteral": onClient((client) => ["a'b", "\\", null].map(client.escapeLiteral)),
  "ClientBase.setTypeParser ClientBase.getTypeParser": parsers,
  "ClientBase.on(error) ClientBase.on(end)": loss,
  "ClientBase.on(notification) Notification.processId Notification.channel Notification.payload":
    notification,
  "QueryConfig.name QueryConfig.text QueryConfig.values QueryConfig.types QueryArrayConfig.rowMode":
    config,
  "QueryConfig.query_timeout": blocked({ query_timeout: 20 }),
  "QueryConfig.queryMode": (pool) =>
    settled(() => pool.query({ text: "SELECT 1; SELECT 2", queryMode: "extended" })),
  [
    "QueryResultBase.command QueryResultBase.rowCount QueryResultBase.oid QueryResultBase.fields " +
    "QueryResult.rows FieldDef.name FieldDef.tableID FieldDef.columnID FieldDef.dataTypeID " +
    "FieldDef.dataTypeModifier FieldDef.format"
  ]: result,
};

/** Values of `pg.defaults` that give the same result on both. */
const SAME_DEFAULTS = {
  parseInputDatesAsUTC: [
    true,
    (pool) =>
      inZone(
        "Europe/Berlin",
        () => rows(pool, "SELECT $1::timestamp::text", [new Date(43_200_000)]),
      ),
  ],
  parseInt8: [true, (pool) => rows(pool, "SELECT 1::int8 AS n")],
  query_timeout: [20, blocked({})],
};

/** Programs that the adapter warns of, each with a part of the warning. */
const WARNED = {
  "Pool.options": ["options.max", (pool) => pool.options.max = 3],
  "PoolClient.release": ["second release", onClient((client) => client.release())],
  "ClientBase.on(drain)": ["drain", onClient((client) => client.on("drain", () => {}))],
  "ClientBase.on(notice)": ["notice", onClient((client) => client.on("notice", () => {}))],
  "QueryConfig.binary": ["binary", (pool) => pool.query({ text: "SELECT 1", binary: true })],
  "FieldDef.dataTypeSize": [
    "dataTypeSize",
    async (pool) => (await pool.query("SELECT 1")).fields[0].dataTypeSize,
  ],
};

async function assertWarns(part, program, module) {
  const { warnings } = await onAdapter(cluster.url, program, module);
  assertEquals(warnings.map((warning) => warning.includes(part)), [true], `${part}: ${warnings}`);
}

postgresTest("`asPgPool()` does what `pg` declares, or warns (Deno)", async (test) => {
  const covered = new Set([...Object.keys(SAME), ...Object.keys(WARNED)].join(" ").split(" "));
  const declared = await declaredMembers();
  const isOption = (member) => /^(?:ClientConfig|PoolConfig|Defaults)\./.test(member);
  assert(declared.length > 70, `Only ${declared} were read`);
  assertEquals(declared.filter((member) => !covered.has(member) && !isOption(member)), []);

  for (const [members, program] of Object.entries(SAME)) {
    await test.step(members, async () => {
      const result = await onPg(pg, cluster.url, program);
      for (const module of [pg, undefined]) {
        assertEquals(await onAdapter(cluster.url, program, module), { result, warnings: [] });
      }
    });
  }
  for (const [member, [part, program]] of Object.entries(WARNED)) {
    await test.step(`${member} warns`, () => assertWarns(part, program, pg));
  }

  for (const name of declared.filter(isOption).map((member) => member.split(".")[1])) {
    await test.step(`the option ${name}`, async () => {
      await assertWarns(`options.${name}`, (pool) => pool.options[name] = 7, pg);
      // `pg` sets `user` from the environment, which cannot be told from a program's choice.
      if (name === "user") return;

      const [value = 7, program] = SAME_DEFAULTS[name] ?? [];
      await withDefaults(pg, { [name]: value }, async () => {
        // The refusal comes after the defaults are checked, and saves a login.
        const use = (pool) => pool.end().then(() => settled(() => pool.connect()));
        if (program === undefined) return await assertWarns(`pg.defaults.${name}`, use, pg);
        const result = await onPg(pg, cluster.url, program);
        assertEquals(await onAdapter(cluster.url, program, pg), { result, warnings: [] });
      });
    });
  }
});

postgresTest(
  "`asPgPool()` sends bytes as text, and knows its session, as `pg` does (Deno)",
  async () => {
    const bytes = new TextEncoder().encode("aß");
    const program = onClient(async (client) => [
      await rows(client, "SELECT $1::text AS a, $2::bytea::text AS b", [bytes, bytes]),
      [client.processID === await pidOf(client), client.user],
    ]);
    const result = await onPg(pg, cluster.url, program);
    assertEquals(await onAdapter(cluster.url, program, pg), { result, warnings: [] });

    await assertWarns("client.database", onClient((client) => client.database), pg);
  },
);
