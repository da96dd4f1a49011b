import { assertEquals, assertMatch, assertRejects, assertStringIncludes } from "@std/assert";
import { ifAllowed } from "../../../_internal/testing/permissions.ts";
import { PostgresConnection } from "../../../orm/postgres/mod.ts";
import { projectWith, urlsIn } from "../../compose/_test_project.ts";

const SERVICE = `
    image: postgres:17
    environment: { POSTGRES_PASSWORD: secret, POSTGRES_DB: shop }
    ports: ["127.0.0.1::5432"]`;

async function query(url: string, sql: string): Promise<unknown[]> {
  await using connection = await PostgresConnection.connect(url);
  return (await connection.query(sql)).rows.flatMap(Object.values);
}

ifAllowed.test("`snapshot` saves a server of `up`, and returns to it after `down --volumes`", async () => {
  await using project = projectWith({
    "compose.yaml": `services:\n  db:${SERVICE}\n  other:${SERVICE}\n`,
  });
  assertStringIncludes((await project.gw("snapshot save main")).stderr, "up --detach");
  let url = urlsIn(await project.ok("up -d"))["db"]!;
  await query(url, "CREATE TABLE orders AS SELECT generate_series(1, 1500) AS id");
  assertStringIncludes((await project.gw("snapshot save main")).stderr, "--service: db, other");
  await project.ok("snapshot save main --service db");
  assertEquals(await project.ok("snapshot list --service other"), "There are no snapshots.\n");

  await using client = await PostgresConnection.connect(url);
  await client.query("DELETE FROM orders WHERE id > 100");
  assertMatch(await project.ok("snapshot diff main --service db"), /shop +orders +0 +0 +1,400/);
  await client.query("BEGIN");
  await client.query("LOCK orders");
  await project.ok("snapshot restore main --service db");
  await assertRejects(() => client.query("SELECT 1"));
  assertEquals(await query(url, "SELECT count(*)::int FROM orders"), [1500]);

  await project.ok("stop db");
  assertMatch(await project.ok("snapshot list --service db"), /^main /m);
  await project.ok("down --volumes");
  assertMatch(await project.ok("snapshot list"), /^main /m);
  url = urlsIn(await project.ok("up -d db"))["db"]!;
  const listed = JSON.parse(await project.ok("snapshot list --json"));
  assertEquals(listed.map(({ name }: { name: string }) => name), ["before-restore", "main"]);
  await project.ok("snapshot restore before-restore");
  assertEquals(await query(url, "SELECT count(*)::int FROM orders"), [100]);
});

ifAllowed.test("`snapshot` returns a server of `start` to its state before `reset`", async () => {
  await using project = projectWith({});
  const printed = await project.ok("start -d postgres redis --postgres-port 0 --redis-port 0");
  const urlIn = (text: string) => /postgres:\/\/\S+@[^\s']+/.exec(text)![0];
  await query(urlIn(printed), "CREATE TABLE t AS SELECT 7 AS n");
  await project.ok("snapshot save seven");
  await project.ok("reset postgres --yes");

  assertMatch(await project.ok("snapshot diff seven"), /postgres +t +0 +0 +1 +dropped/);
  await project.ok("snapshot restore seven");
  assertEquals(await query(urlIn(await project.ok("status")), "TABLE t"), [7]);
  await project.ok("stop");
  assertMatch(await project.ok("snapshot list"), /^seven /m);
});
