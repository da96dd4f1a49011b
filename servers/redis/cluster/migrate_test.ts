import { assert, assertEquals, assertMatch } from "@std/assert";
import { ifAllowed } from "../../../_internal/testing/permissions.ts";
import { until } from "../../../_internal/testing/until.ts";
import { Wire } from "../_test_wire.ts";
import { assertInSync, call, field, replicaOf, startNode } from "../replication/_test_nodes.ts";
import { ask, session, tell } from "./_test_cluster.ts";

ifAllowed.test("`MIGRATE` moves keys with their TTLs, and the source's replica drops them too", async () => {
  await using source = await startNode();
  await using replica = await startNode(replicaOf(source));
  await using target = await startNode();
  await assertInSync(source, replica);
  const large = "\xff".repeat(1_000_000);
  await call(source, "set", "a", large, "ex", "1000");
  await session(source, "rpush b 1 2", "set c 3");
  const migrate = `migrate 127.0.0.1 ${target.port}`;
  assertEquals(
    await session(
      source,
      `${migrate} "" 2 30000 keys a b a none`,
      `${migrate} a 2 30000`,
      "keys *",
    ),
    ["OK", "NOKEY", ["c"]],
  );
  const [, a, ttl, b] = await session(target, "select 2", "get a", "ttl a", "lrange b 0 -1");
  assert(a === large && Number(ttl) > 0);
  assertEquals(b, ["1", "2"]);
  assertEquals(
    (await session(source, "multi", `${migrate} c 0 30000 copy`, "get c", "exec")).at(-1),
    ["OK", "3"],
  );
  assertEquals(await field(source, "migrate_cached_sockets"), "1");
  await assertInSync(source, replica);
});

ifAllowed.test("`MIGRATE` keeps each key that the target has not taken", async () => {
  await using source = await startNode({ "slowlog-log-slower-than": "0" });
  await using target = await startNode({}, { password: "secret" });
  using monitor = await Wire.to(source);
  await tell(source, "mset a 1 b 2");
  await session(target, "auth secret", "set a old");
  const migrate = (db: number, options: string) =>
    ask(source, `migrate 127.0.0.1 ${target.port} "" ${db} 30000 ${options} keys a b`);
  await monitor.call("monitor");
  assertMatch(
    String(await migrate(99, "auth secret")),
    /Target instance replied with error: ERR DB index/,
  );
  assert(!`${await monitor.read()} ${await ask(source, "slowlog get")}`.includes("secret"));
  assertMatch(String(await migrate(0, "")), /NOAUTH/);
  assertMatch(String(await migrate(0, "auth2 default secret")), /BUSYKEY/);
  assertEquals(await ask(source, "keys *"), ["a"]);
  await session(target, "auth secret", "config set requirepass other");
  assertMatch(String(await migrate(0, "replace auth2 default secret")), /WRONGPASS/);
  await session(target, "auth other", "config set requirepass secret");
  assertMatch(String(await migrate(0, "auth2 default secret")), /BUSYKEY/);
  // The connection that was kept is gone by the next time.
  await session(target, "auth secret", "client kill type normal");
  assertEquals(await migrate(0, "replace auth2 default secret"), "OK");
  assertEquals(await session(target, "auth secret", "mget a b"), ["OK", ["1", "2"]]);
});

ifAllowed.test("`MIGRATE` to a target that does not answer times out, and does not hold up `close()`", async () => {
  await using source = await startNode();
  await using target = await startNode();
  await tell(source, "set a 1");
  await tell(target, "client pause 600000 write");
  const [timedOut, kept] = await session(
    source,
    `migrate 127.0.0.1 ${target.port} a 0 20`,
    "get a",
  );
  assertMatch(String(timedOut), /^-IOERR/);
  assertEquals(kept, "1");
  using wire = await Wire.to(source);
  await wire.send("migrate", "127.0.0.1", String(target.port), "a", "7", "600000");
  await until(
    "it has connected",
    async () => String(await ask(target, "client list")).includes(" db=7 "),
  );
  await source.close();
});

ifAllowed.test("`MIGRATE` to a closed port fails as it does in Redis", async () => {
  await using source = await startNode();
  const target = await startNode();
  await target.close();
  assertEquals(await session(source, "set a 1", `migrate 127.0.0.1 ${target.port} a 0 60000`), [
    "OK",
    "-IOERR error or timeout writing to target instance",
  ]);
});
