// @ts-nocheck: tests need no type annotations
import { assertEquals } from "@std/assert";
import { temporaryFolder } from "../../../_internal/testing/folders.ts";
import { ifAllowed } from "../../../_internal/testing/permissions.ts";
import { Database } from "../../../kv/mod.ts";
import { Engine } from "../../../servers/postgres/mod.ts";
import { type ShardedClient, ShardedCluster } from "../../../servers/denokv/mod.ts";
import { runProgram } from "./kv_query.ts";

const ORDERS = { keyEncoding: "tuple", valueEncoding: "json" } as const;

async function fill(db: Database | ShardedClient): Promise<void> {
  await db.namespace("users", { keyEncoding: "utf8", valueEncoding: "json" }).put("ada", {
    born: 1815,
  });
  for (const id of [1, 2, 3]) {
    await db.namespace("orders", ORDERS).put([id < 3 ? "ada" : "zoe", id], { total: id * 10 });
  }
}

async function query(...args: string[]): Promise<string> {
  const { log, error } = console;
  const lines: string[] = [];
  console.log = console.error = (line) => void lines.push(line);
  try {
    return [await runProgram(["query", ...args]), ...lines].join("\n");
  } finally {
    Object.assign(console, { log, error });
  }
}

ifAllowed.test("`kv query` joins namespaces of a folder and of a cluster, and writes nothing", async () => {
  using folder = temporaryFolder();
  await using local = await Database.open(folder.path);
  await using cluster = await ShardedCluster.start({ stores: 1 });
  await using remote = await cluster.connect();
  await Promise.all([fill(local), fill(remote)]);
  const sql = "SELECT key, born, sum(total) FROM users JOIN orders ON customer = key GROUP BY 1, 2";
  const before = Deno.env.get("DENO_KV_ACCESS_TOKEN");
  Deno.env.set("DENO_KV_ACCESS_TOKEN", cluster.token);
  try {
    for (const place of [["--data", folder.path], ["--url", cluster.urls[0]!]]) {
      assertEquals(
        await query(...place, "--table", "orders:tuple:json:customer,id", sql),
        "0\nkey\tborn\tsum\nada\t1815\t30",
      );
      assertEquals(
        await query(...place, "--format", "json", "TABLE users"),
        '0\n{"key":"ada","born":1815}',
      );
      assertEquals(await query(...place, "TABLE user_"), '1\nThe namespace "user_" has no entries');
      assertEquals((await query(...place, "DELETE FROM users"))[0], "1");
    }
  } finally {
    if (before === undefined) Deno.env.delete("DENO_KV_ACCESS_TOKEN");
    else Deno.env.set("DENO_KV_ACCESS_TOKEN", before);
  }
});

ifAllowed.test("the engine reads only the range of a cluster's namespace that a query needs", async () => {
  await using cluster = await ShardedCluster.start({ stores: 1 });
  await using db = await cluster.connect();
  await fill(db);
  await using engine = await Engine.open();
  await engine.attach("orders", db.namespace("orders", ORDERS), { key: ["customer", "id"] });
  // A scan that reached this entry would fail.
  const raw = db.namespace("orders", { ...ORDERS, valueEncoding: "bytes" });
  await raw.put(["bob", 4], new TextEncoder().encode("not JSON"));
  assertEquals((await engine.query("SELECT total FROM orders WHERE customer = 'zoe'")).rows, [{
    total: 30,
  }]);
});

ifAllowed.test("`kv query` keeps the digits of long integers", async () => {
  using folder = temporaryFolder();
  await using db = await Database.open(folder.path);
  const users = db.namespace("users", { keyEncoding: "utf8", valueEncoding: "utf8" });
  await users.put("ada", '{"id": 1234567890123456789}');
  assertEquals(
    await query("--data", folder.path, "SELECT id FROM users"),
    "0\nid\n1234567890123456789",
  );
});
