// @ts-nocheck: tests need no type annotations
/** Subscribers that get nothing for longer than their feed's history lasts. */
import { assertEquals } from "@std/assert";
import { until } from "../../_internal/testing/until.ts";
import { EventFeed, RpcClient, RpcError, RpcServer, subscribe } from "../mod.ts";

async function* filter(events) {
  for await (const event of events) if (event.data === "mine") yield event;
}

async function* pairs(events) {
  let held = [];
  for await (const { id, data } of events) {
    if (data === "mine") held.push(id);
    if (held.length < 2) continue;
    yield { id, data: held };
    held = [];
  }
}

async function* renumber(events) {
  for await (const { id, data } of filter(events)) yield { id: id - 1, data };
}

// Events 1 to 100 are published, then the stream is interrupted, and then comes 101.
const CASES = [
  { name: "a filter", wrap: filter, mine: [1, 101], result: [1, 101] },
  { name: "a filter that has let nothing pass", wrap: filter, mine: [101], result: [101] },
  {
    name: "a filter in an epoch",
    wrap: filter,
    epoch: "a",
    mine: [1, 101],
    result: ["a:1", "a:101"],
  },
  { name: "a batch that is still held", wrap: pairs, mine: [1, 2, 99, 101], result: [2, 101] },
  { name: "a batch that is held for long", wrap: pairs, mine: [1, 70, 71, 101], result: [70, 101] },
  { name: "other ids", wrap: renumber, mine: [1, 101], result: [0, "not_found"] },
];

for (const { name, wrap, epoch, mine, result } of CASES) {
  Deno.test(`\`subscribe()\` skips no event of a quiet stream behind ${name}`, async () => {
    const feed = new EventFeed({ maxEvents: 40, lastId: 0 });
    const interruption = new AbortController();
    let readCount = 0;
    let opened = 0;
    async function* source(id) {
      const options = opened++ === 0 ? { signal: interruption.signal } : {};
      const events = epoch ? feed.afterInEpoch(epoch, id, options) : feed.after(id, options);
      for await (const event of events) {
        readCount++;
        yield event;
      }
    }
    const publish = (id) => feed.publish(id, mine.includes(id) ? "mine" : "other");
    await using server = new RpcServer({ services: { Feed: { after: (id) => wrap(source(id)) } } });
    await using client = await RpcClient.connect(server);

    const received = [];
    const receiving = (async () => {
      for await (const { id } of subscribe(client.service("Feed").after)) {
        if (received.push(id) === result.length) break;
      }
    })().catch((error) => received.push(error.code));
    await until(() => opened === 1);
    for (let id = 1; id <= 100; id++) {
      publish(id);
      await until(() => readCount === id);
    }
    interruption.abort(new RpcError("unavailable", "The server is restarting"));
    publish(101);

    await receiving;
    assertEquals(received, result);
  });
}
