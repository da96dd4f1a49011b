// @ts-nocheck: tests need no type annotations
import { assertEquals, assertGreater, assertLess, assertThrows } from "@std/assert";
import { until } from "../_internal/testing/until.ts";
import { MemoryNetwork, RaftError } from "./mod.ts";

async function connect(network, id) {
  const [received, unreachable] = [[], []];
  const transport = network.transport(id);
  await transport.start({
    receive: (_from, frame) => received.push(frame[0]),
    unreachable: (to) => unreachable.push(to),
  });
  const send = (to, value) => transport.send(to, Uint8Array.of(value));
  return { received, unreachable, send, [Symbol.asyncDispose]: () => transport.close() };
}

Deno.test("MemoryNetwork.partition() connects only the members of one side, until heal()", async () => {
  const network = new MemoryNetwork();
  await using first = await connect(network, 1n);
  await using second = await connect(network, 2n);
  await using third = await connect(network, 3n);

  network.partition([[1n, 2n]]);
  first.send(2n, 10);
  first.send(3n, 11);
  third.send(2n, 12);
  network.heal();
  first.send(3n, 13);

  await until(() => third.received.length > 0);
  assertEquals([second.received, third.received], [[10], [13]]);
  assertEquals([first.unreachable, third.unreachable], [[3n], [2n]]);
});

Deno.test("MemoryNetwork.setFaults() delays frames without reordering them", async () => {
  const network = new MemoryNetwork();
  await using slow = await connect(network, 1n);
  await using fast = await connect(network, 2n);
  await using receiver = await connect(network, 3n);

  network.setFaults({ delayMs: 10 });
  slow.send(3n, 1);
  network.heal();
  slow.send(3n, 2);
  await until(() => receiver.received.length === 2);

  network.setFaults({ delayMs: 3_600_000 });
  slow.send(3n, 3);
  network.heal();
  fast.send(3n, 4);
  await until(() => receiver.received.length === 3);
  assertEquals(receiver.received, [1, 2, 4]);
});

Deno.test("MemoryNetwork.setFaults() loses a share of the frames, unnoticed", async () => {
  const network = new MemoryNetwork();
  await using sender = await connect(network, 1n);
  await using receiver = await connect(network, 2n);

  network.setFaults({ lossRate: 0.5 });
  for (let value = 0; value < 200; value++) sender.send(2n, value);
  network.heal();
  sender.send(2n, 255);

  await until(() => receiver.received.includes(255));
  assertGreater(receiver.received.length, 70);
  assertLess(receiver.received.length, 130);
  assertEquals(sender.unreachable, []);
  assertThrows(() => network.setFaults({ lossRate: 50 }), RaftError, "from 0 to 1");
  assertThrows(() => network.partition([1n, 2n]), RaftError, "arrays of member ids");
});
