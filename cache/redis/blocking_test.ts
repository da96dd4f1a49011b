import { assertEquals } from "@std/assert";
import { Buffer } from "node:buffer";
import { once } from "node:events";
import { connect, type Socket } from "node:net";
import { sleep } from "../../_internal/time.ts";
import { RedisClient } from "../redis_client/mod.ts";
import { RedisServer } from "./mod.ts";

async function greeted(port: number): Promise<Socket> {
  const socket = connect({ host: "127.0.0.1", port, noDelay: true });
  socket.write("PING\r\n");
  await once(socket, "data");
  return socket;
}

Deno.test("a job does not go to a client that has left right after it blocked", async () => {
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

Deno.test("nobody sees an element that is owed to a client that has only just blocked", async () => {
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
