// @ts-nocheck: tests need no type annotations
import { assertEquals, assertNotEquals, assertRejects, assertStringIncludes } from "@std/assert";
import cluster from "node:cluster";
import { once } from "node:events";
import { get } from "node:http";
import { text } from "node:stream/consumers";
import { fileURLToPath } from "node:url";
import { isDeno } from "../../_internal/runtime.ts";
import { serve } from "../mod.ts";

const WORKER = new URL("../testdata/cluster_worker.ts", import.meta.url);

function testOnNode(name, fn) {
  const reason = isDeno() ? " (left out: only Node.js has a cluster, and test-node runs this)" : "";
  Deno.test({ name: name + reason, ignore: isDeno(), fn });
}

function fork(options) {
  const args = [JSON.stringify(options)];
  cluster.setupPrimary({ exec: fileURLToPath(WORKER), execArgv: [], args, silent: true });
  const worker = cluster.fork();
  const exitCode = once(worker, "exit").then(([code]) => code);
  const listening = once(worker, "message").then(([address]) => address.port);
  return {
    worker,
    exitCode,
    errors: text(worker.process.stderr),
    port: Promise.race([listening, exitCode.then(() => undefined)]),
    async [Symbol.asyncDispose]() {
      worker.process.kill("SIGKILL");
      await exitCode;
    },
  };
}

/** Tries again if another process takes the port first. */
async function forkOnFreePort() {
  while (true) {
    const trial = serve({ port: 0 }, () => new Response());
    await trial.close();
    const forked = fork({ port: trial.port });
    if (await forked.port !== undefined) return forked;
    assertStringIncludes(await forked.errors, "it is in use");
  }
}

/** Uses a new connection each time. */
async function read(port, path = "/") {
  const [response] = await once(get({ host: "127.0.0.1", port, path, agent: false }), "response");
  return await text(response);
}

const STOPS = {
  "SIGINT": (worker) => worker.process.kill("SIGINT"),
  "`disconnect()`": (worker) => worker.disconnect(),
};

for (const [name, stop] of Object.entries(STOPS)) {
  testOnNode(`workers share a port, and ${name} ends one after its requests`, async () => {
    await using old = await forkOnFreePort();
    const port = await old.port;
    const running = read(port, "/until-shutdown");
    await once(old.worker, "message");

    await using fresh = fork({ port });
    assertEquals(await fresh.port, port);
    const served = new Set();
    while (served.size < 2) served.add(await read(port));

    stop(old.worker);
    assertEquals([await running, await old.exitCode], ["finished", 0]);
    assertEquals(await read(port), String(fresh.worker.process.pid));
  });
}

testOnNode("a worker fails on a port that another program has", async () => {
  await using other = serve({ port: 0 }, () => new Response());
  await using forked = fork({ port: other.port });
  assertEquals(await forked.exitCode, 1);
  assertStringIncludes(await forked.errors, `${other.port}: it is in use`);
  assertEquals((await forked.errors).includes("The call itself failed"), false);
});

testOnNode("workers share neither port 0 nor an exclusive port", async () => {
  await using first = fork({ port: 0 });
  await using second = fork({ port: 0 });
  assertNotEquals(await first.port, await second.port);

  await using sharing = await forkOnFreePort();
  await using exclusive = fork({ port: await sharing.port, exclusive: true });
  assertStringIncludes(await exclusive.errors, "it is in use");
  assertStringIncludes(await exclusive.errors, "The call itself failed");
});

testOnNode("a worker that exits at once still logs its last request", async () => {
  await using forked = fork({ port: 0 });
  const log = text(forked.worker.process.stdout);
  await assertRejects(async () => await read(await forked.port, "/exit"));
  assertStringIncludes(await log, "GET /exit - 200");
});
