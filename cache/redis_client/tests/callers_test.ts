// @ts-nocheck: tests need no type annotations
import { assertEquals, assertRejects } from "@std/assert";
import { AsyncLocalStorage } from "node:async_hooks";
import { ifAllowed } from "../../../_internal/testing/permissions.ts";
import { RedisServer } from "../../../servers/redis/mod.ts";
import { RedisClient, RedisConnectionError, RedisUsageError } from "../mod.ts";
import { Proxy } from "../servers_test.ts";

ifAllowed.test("A closed session cannot use the next session's connection", async () => {
  await using server = await RedisServer.start({ port: 0 });
  await using redis = await RedisClient.connect(server.url);
  const closed = await redis.session();
  const late = closed.multi().incr("z");
  await closed.close();

  await using next = await redis.session();
  await next.watch("w");
  await redis.incr("w");
  for (const call of [() => late.exec(), () => closed.unwatch(), () => closed.incr("z")]) {
    await assertRejects(call, RedisUsageError, "the session is closed");
  }
  assertEquals(await next.multi().set("w", 0).exec(), null);
  assertEquals(await redis.mget("w", "z"), ["1", null]);
});

ifAllowed.test("Subscribers and callbacks keep their own async context", async () => {
  const storage = new AsyncLocalStorage();
  const seen = new Set();
  const note = (what) => seen.add(`${what} ${storage.getStore()}`) && "secret";
  await using server = await RedisServer.start({ port: 0, password: "secret" });
  const options = { onState: () => note("state"), password: () => note("password") };
  const redis = await storage.run(
    "owner",
    () => RedisClient.connect({ port: server.port }, options),
  );

  const readers = [];
  const read = async (name, subscription) => {
    for await (const _ of subscription) return note(name);
  };
  for (const name of ["A", "B"]) {
    await storage.run(name, async () => readers.push(read(name, await redis.subscribe("news"))));
  }
  await storage.run("C", () => redis.publish("news", "hello"));
  await Promise.all(readers);
  await storage.run("C", () => redis.close());

  assertEquals([...seen].sort(), ["A A", "B B", "password owner", "state owner"]);
});

ifAllowed.test("A `password` function is asked again for each connection", async () => {
  for (const protocol of [2, 3]) {
    let token = "first";
    await using server = await RedisServer.start({ port: 0, password: token });
    await using proxy = new Proxy(server.port);
    const connect = (password) => RedisClient.connect({ port: proxy.port, protocol, password });
    await using redis = await connect(() => Promise.resolve(token));

    token = "second";
    await redis.command("CONFIG", "SET", "requirepass", token);
    proxy.cut();
    assertEquals(await redis.ping(), "PONG");

    await assertRejects(() => connect(() => undefined), RedisUsageError, "password function");
    const failing = () => Promise.reject(new Error("no token"));
    await assertRejects(() => connect(failing), RedisConnectionError, "no token");
  }
});
