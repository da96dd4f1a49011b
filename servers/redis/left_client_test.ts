// @ts-nocheck: tests need no type annotations
/** The fate of the commands of a client that leaves while they wait. Redis 8.8 gives each of these results. */
import { assertEquals } from "@std/assert";
import { Buffer } from "node:buffer";
import { spawnSync } from "node:child_process";
import { temporaryFolder } from "../../_internal/testing/folders.ts";
import { ifAllowed } from "../../_internal/testing/permissions.ts";
import { findProgram } from "../../_internal/testing/programs.ts";
import { until } from "../../_internal/testing/until.ts";
import { ENGINES } from "./_engines.ts";
import { encodeRequest } from "./resp.ts";
import { RedisServer } from "./server.ts";
import { Wire } from "./_test_wire.ts";

const HOUR_MS = "3600000";
const POP = ["LPOP", "q"];

function send(wire: Wire, requests: string[][]): Promise<void> {
  return wire.raw(Buffer.concat(requests.map((request) => encodeRequest(request))));
}

const PAUSED_REQUESTS = [
  [POP],
  [POP, POP],
  [["PING"], POP],
  [["MULTI"], POP, ["EXEC"]],
  [["EVAL", "return redis.call('LPOP', 'q')", "0"]],
  [["BLPOP", "q", "0"]],
  [POP, ["SET", "large", "x".repeat(300_000)]],
];

ifAllowed.test("the commands of a paused client are dropped when it leaves", async () => {
  for (const mode of ["WRITE", "ALL"]) {
    for (const requests of PAUSED_REQUESTS) {
      await using server = await RedisServer.start({ port: 0 });
      using admin = await Wire.to(server);
      await admin.call("RPUSH", "q", "job");
      await admin.call("CLIENT", "PAUSE", HOUR_MS, mode);
      {
        using leaver = await Wire.to(server);
        await send(leaver, requests);
        await until("a held command", () => ENGINES.get(server).pause.clients.length === 1);
      }
      await until("the client's end", () => server.stats().connections === 1);

      await admin.call("CLIENT", "UNPAUSE");
      assertEquals(await admin.call("LLEN", "q"), 1, `${mode}: ${requests[0]}`);
    }
  }
});

ifAllowed.test("a paused client that stays has all its commands run in order", async () => {
  await using server = await RedisServer.start({ port: 0 });
  using admin = await Wire.to(server);
  using client = await Wire.to(server);
  await admin.call("CLIENT", "PAUSE", HOUR_MS, "WRITE");
  const values = ["a", "b".repeat(300_000), "c"];
  for (const value of values) await client.send("RPUSH", "q", value);
  await until("a held command", () => ENGINES.get(server).pause.clients.length === 1);

  await admin.call("CLIENT", "UNPAUSE");
  for (const length of [1, 2, 3]) assertEquals(await client.read(), length);
  assertEquals(await client.call("LRANGE", "q", "0", "-1"), values);
});

ifAllowed.test("the commands behind a blocking one are dropped when their client leaves", async () => {
  const blocking = [["BLPOP", "other", "0"], ["WAIT", "1", "0"], [
    "XREAD",
    "BLOCK",
    "0",
    "STREAMS",
    "s",
    "$",
  ]];
  for (const request of blocking) {
    await using server = await RedisServer.start({ port: 0 });
    using admin = await Wire.to(server);
    await admin.call("RPUSH", "q", "job");
    {
      using leaver = await Wire.to(server);
      await send(leaver, [request, POP]);
      await until("a blocked client", () => ENGINES.get(server).blocking.count === 1);
    }
    await until("the client's end", () => server.stats().connections === 1);

    await admin.call("RPUSH", "other", "x");
    await admin.call("XADD", "s", "*", "a", "b");
    assertEquals([await admin.call("LLEN", "q"), await admin.call("LLEN", "other")], [1, 1]);
  }
});

ifAllowed.test("a command that only waits for the end of a script runs, though its client has left", async () => {
  await using server = await RedisServer.start({
    port: 0,
    parameters: { "busy-reply-threshold": HOUR_MS },
  });
  const engine = ENGINES.get(server);
  using admin = await Wire.to(server);
  await admin.call("RPUSH", "q", "job");
  await admin.send("EVAL", "while true do end", "0");
  await until("a running script", () => engine.suspension.isActive);
  {
    using leaver = await Wire.to(server);
    await send(leaver, [POP]);
    await until(
      "a held command",
      () => [...engine.clients.values()].at(-1).paused && engine.clients.size === 2,
    );
  }

  engine.script.abort.abort();
  await admin.read();
  await until("the client's end", () => server.stats().connections === 1);
  assertEquals(await admin.call("LLEN", "q"), 0);
});

const BASH = findProgram("bash");

Deno.test(
  `the commands of clients that have come and left during the load are dropped${
    BASH ? "" : " (needs bash)"
  }`,
  { ignore: !BASH },
  async () => {
    using folder = temporaryFolder();
    const options = { port: 0, aof: `${folder.path}/t.aof` };
    {
      await using server = await RedisServer.start(options);
      using wire = await Wire.to(server);
      await wire.call("RPUSH", "q", "a", "b", "c");
      options.port = server.port;
    }

    // The load does not let this process run anything else.
    const script =
      `for i in 1 2 3; do printf 'LPOP q\\r\\n' > /dev/tcp/127.0.0.1/${options.port}; done`;
    let status;
    const onLoading = () => status = spawnSync(BASH, ["-c", script]).status;
    await using server = await RedisServer.start({ ...options, onLoading });
    assertEquals(status, 0);
    await until(
      "their end",
      () => server.stats().totalConnections === 3 && server.stats().connections === 0,
    );
    using wire = await Wire.to(server);
    assertEquals(await wire.call("LLEN", "q"), 3);
  },
);
