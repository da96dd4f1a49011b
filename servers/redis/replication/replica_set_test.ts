import { assertEquals, assertRejects, assertStrictEquals } from "@std/assert";
import { ifAllowed } from "../../../_internal/testing/permissions.ts";
import { until } from "../../../_internal/testing/until.ts";
import { message } from "../_test_wire.ts";
import { RedisServer } from "../server.ts";
import { call, replicaOf, startNode } from "./_test_nodes.ts";

ifAllowed.test("`failover()` of a replica set promotes the replica that it is given", async () => {
  await using set = await RedisServer.startReplicaSet();
  await using other = await startNode();
  const chosen = set.replicas[1]!;
  await call(set.primary, "set", "a", "1");
  assertStrictEquals(await set.failover(chosen), chosen);
  assertEquals(await call(chosen, "incr", "a"), 2);
  await assertRejects(() => set.failover(other), TypeError, "not in this set");
  await assertRejects(() => set.failover(set.sentinel), Error, "is not a running replica");
});

ifAllowed.test("a replica set goes on without servers that were closed directly", async () => {
  await using set = await RedisServer.startReplicaSet({ replicas: 3 });
  await call(set.primary, "set", "a", "1");
  await set.replicas[0]!.close();
  await set.failover();
  assertEquals(set.replicas.length, 2);
  await set.primary.close();
  assertEquals(await call(await set.failover(), "incr", "a"), 2);
  assertEquals(set.replicas.length, 1);
});

ifAllowed.test("`startReplicaSet()` refuses the parameters that it sets itself", async () => {
  await using other = await startNode();
  for (const parameters of [replicaOf(other), { "cluster-enabled": "yes" }]) {
    await assertRejects(() => RedisServer.startReplicaSet({ parameters }), TypeError, "itself");
  }
});

ifAllowed.test("each way to start servers refuses a `Map` of parameters, and names a bad parameter", async () => {
  for (
    const start of [
      (options: object) => RedisServer.start({ port: 0, ...options }),
      (options: object) => RedisServer.startReplicaSet(options),
      (options: object) => RedisServer.startCluster(options),
    ]
  ) {
    const parameters = new Map([["requirepass", "secret"]]);
    await assertRejects(() => start({ parameters }), Error, "must be a plain object");
    await assertRejects(() => start({ parameters: { hz: "x" } }), Error, "hz: argument");
  }
});

ifAllowed.test("the Sentinel of a replica set describes its servers, and fails over on request", async () => {
  await using set = await RedisServer.startReplicaSet({ replicas: 1 });
  const { name, primary, sentinel, replicas: [replica] } = set;
  const ask = (...args: string[]) => call(sentinel, "sentinel", ...args);
  const pick = (reply: unknown, ...names: string[]) => {
    const fields = [reply].flat(2) as string[];
    return names.map((each) => fields[fields.indexOf(each) + 1]);
  };
  for (const reply of [await ask("masters"), await ask("master", name)]) {
    const fields = pick(reply, "name", "port", "flags", "num-slaves");
    assertEquals(fields, [name, `${primary.port}`, "master", "1"]);
  }
  assertEquals(
    pick(await ask("slaves", name), "name", "flags", "master-link-status", "master-port"),
    [`127.0.0.1:${replica!.port}`, "slave", "ok", `${primary.port}`],
  );
  assertEquals(await call(sentinel, "role"), ["sentinel", [name]]);
  assertEquals(String(await ask("myid")).length, 40);
  assertEquals(await ask("sentinels", name), []);
  assertEquals(await ask("get-master-addr-by-name", "other"), null);
  assertEquals(message(await ask("master", "other")), "ERR No such master with that name");
  assertEquals(message(await ask("master")), "ERR syntax error");
  assertEquals(message(await ask("other", name)), "ERR unknown subcommand 'other' of SENTINEL");
  assertEquals(await ask("failover", name), "OK");
  await until(() => set.primary === replica);
  assertEquals(await ask("get-master-addr-by-name", name), ["127.0.0.1", `${replica!.port}`]);
});
