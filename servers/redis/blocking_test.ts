import { assertEquals } from "@std/assert";
import { stub } from "@std/testing/mock";
import { Buffer } from "node:buffer";
import { once } from "node:events";
import { connect, type Socket } from "node:net";
import { ifAllowed } from "../../_internal/testing/permissions.ts";
import { turn } from "../../_internal/event_loop.ts";
import { immediate, sleep, systemClock } from "../../_internal/time.ts";
import { RedisClient } from "../../cache/redis_client/mod.ts";
import { RedisServer } from "./mod.ts";

async function greeted(port: number): Promise<Socket> {
  const socket = connect({ host: "127.0.0.1", port, noDelay: true });
  socket.write("PING\r\n");
  await once(socket, "data");
  return socket;
}

ifAllowed.test("a job does not go to a client that has left right after it blocked", async () => {
  await using server = await RedisServer.start({ port: 0 });
  await using observer = await RedisClient.connect(server.url);
  const producer = (await greeted(server.port)).resume();

  const waits = ["BLPOP q 0", "BRPOP q 0", "BLMOVE q taken LEFT LEFT 0", "BLMPOP 0 1 q LEFT"];
  const lengths: number[] = [];
  for (let round = 0; round < 20; round++) {
    // The worker's signal releases the job, so that it arrives just after the worker has blocked.
    producer.write("BLPOP signal 0\r\nRPUSH q job\r\nRPUSH done yes\r\n");
    const worker = await Deno.connect({ hostname: "127.0.0.1", port: server.port });
    await sleep(5);
    await worker.write(Buffer.from(`RPUSH signal go\r\n${waits[round % waits.length]}\r\n`));
    worker.close();
    await observer.command("BLPOP", "done", 0);

    lengths.push(await observer.llen("q"));
    await observer.del("q");
  }

  producer.destroy();
  await once(producer, "close");
  assertEquals(lengths, lengths.map(() => 1));
});

ifAllowed.test("a job does not go to a client that has left after using up its turn", async () => {
  await using server = await RedisServer.start({ port: 0 });
  await using producer = await RedisClient.connect(server.url);
  const worker = await greeted(server.port);
  await turn();

  // A busy machine: each batch of requests takes long, and so does each round of the event loop.
  let nowMs = systemClock.monotonic();
  using _slow = stub(systemClock, "monotonic", () => nowMs += 5);
  worker.end("PING\r\nBLPOP q 0\r\n");
  const closed = once(worker, "close");
  await once(worker, "data");
  for (let round = 0; round < 5; round++) {
    Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 2);
    await new Promise<void>(immediate);
  }

  await producer.rpush("q", "job");
  await closed;
  assertEquals(await producer.llen("q"), 1);
  await turn();
});

ifAllowed.test("nobody sees an element that is owed to a client that has only just blocked", async () => {
  await using server = await RedisServer.start({ port: 0 });
  await using worker = await RedisClient.connect(server.url);
  await using producer = await RedisClient.connect(server.url);

  for (let round = 0; round < 20; round++) {
    const taken = worker.command("BLPOP", "q", 0);
    while (!String(await producer.command("INFO", "clients")).includes("blocked_clients:1"));
    const [, left] = await Promise.all([producer.rpush("q", "job"), producer.llen("q")]);
    assertEquals([left, await taken], [0, ["q", "job"]]);
  }
});
