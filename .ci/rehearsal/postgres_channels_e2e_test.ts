// @ts-nocheck: tests need no type annotations
// Needs Deno: it starts PostgreSQL and PgBouncer as the rehearsal does.
import { assertEquals, assertRejects } from "@std/assert";
import { checkChannelContract, keep, record } from "../../_internal/testing/channel_contract.ts";
import { temporaryFolder } from "../../_internal/testing/folders.ts";
import { findProgram } from "../../_internal/testing/programs.ts";
import { until } from "../../_internal/testing/until.ts";
import { DatabaseError, PostgresChannelBackend } from "../../orm/postgres/mod.ts";
import { psql, startPgBouncer, startPostgres } from "./_test_servers.ts";

const missing = ["postgres", "pgbouncer"].find((program) => findProgram(program) === undefined);
const urlOf = ({ port }, user = "app") =>
  `postgres://${user}@127.0.0.1:${port}/postgres?connect_timeout=120`;

Deno.test(`\`PostgresChannelBackend\`${missing ? ` (needs ${missing})` : ""}`, {
  ignore: missing !== undefined,
}, async (t) => {
  using folder = temporaryFolder();
  Deno.chmodSync(folder.path, 0o755);
  await using postgres = await startPostgres(folder.path);
  await using pooler = await startPgBouncer(folder.path, postgres);
  const count = async (rows) => Number(await psql(postgres, `SELECT count(*) FROM ${rows}`));
  const connect = (...args) => PostgresChannelBackend.connect(...args);

  await t.step("keeps the contract, when two processes create the tables at once", async () => {
    const backends = await Promise.all([connect(urlOf(postgres)), connect(urlOf(postgres))]);
    await using _a = backends[0];
    await using _b = backends[1];
    await checkChannelContract({
      backends,
      count: (channel) => count(`groundwork_channels.entries WHERE channel = '${channel}'`),
      connections: () => count("pg_stat_activity WHERE backend_type = 'client backend'"),
    });
  });

  await t.step("says that a pooler swallows LISTEN, and works with `listenOn`", async () => {
    await assertRejects(() => connect(urlOf(pooler)), DatabaseError, 'Set "listenOn"');

    const options = { listenOn: urlOf(postgres), schema: "Other Schema" };
    await using a = await connect(urlOf(pooler), options);
    await using b = await connect(urlOf(pooler), options);
    await checkChannelContract({ backends: [a, b] });
  });

  for (const isolation of ["repeatable read", "serializable"]) {
    await t.step(`loses nothing if the database's default is ${isolation}`, async () => {
      const database = isolation.replace(" ", "_");
      await psql(postgres, `CREATE DATABASE ${database}`);
      await psql(
        postgres,
        `ALTER DATABASE ${database} SET default_transaction_isolation = '${isolation}'`,
      );

      const url = urlOf(postgres).replace("/postgres?", `/${database}?`);
      const backends = await Promise.all([connect(url), connect(url)]);
      await using a = backends[0];
      await using _b = backends[1];
      const recorder = record(a, "strict");
      await recorder.upTo("<ready>");
      await Promise.all(backends.map(async (backend) => {
        for (let count = 0; count < 100; count++) await backend.publish("strict", "x", keep(1_000));
      }));
      await a.publish("strict", "end", keep(1_000));
      assertEquals(recorder.seen, ["<ready>", ...Array(200).fill("x"), "end"]);
    });
  }

  await t.step("needs no right to create once the tables exist", async () => {
    await psql(
      postgres,
      `CREATE ROLE plain LOGIN; GRANT USAGE ON SCHEMA groundwork_channels TO plain;
      GRANT SELECT, INSERT, UPDATE, DELETE ON ALL TABLES IN SCHEMA groundwork_channels TO plain`,
    );
    await using backend = await connect(urlOf(postgres, "plain"));
    const recorder = record(backend, "plain");
    await backend.publish("plain", "works", keep(10));
    assertEquals(await recorder.upTo("works"), ["<ready>", "works"]);
  });

  await t.step("deletes the channels that have expired", async () => {
    await using backend = await connect(urlOf(postgres), { ttlMs: 1 });
    await backend.publish("brief", "x", keep(10));
    await until(() => count("groundwork_channels.heads WHERE expires_at < now()"));

    await (await connect(urlOf(postgres))).close();
    assertEquals(await count("groundwork_channels.entries WHERE channel = 'brief'"), 0);
    assertEquals(await count("groundwork_channels.entries WHERE channel = 'plain'"), 2);
  });
});
