// @ts-nocheck: tests need no type annotations
import { assertEquals, assertRejects } from "@std/assert";
import { until } from "../_internal/testing/until.ts";
import { EventFeed, RpcClient, RpcError, RpcServer, subscribe } from "./mod.ts";

const next = async (stream) => (await stream.next()).value;

class Show {
  #title = "Cats";
  seats = 3;
  get title() {
    return this.#title;
  }
}

Deno.test("`EventFeed.publish()` sends what the object held at the call", async () => {
  for (const show of [{ seats: 3 }, new Show()]) {
    const feed = new EventFeed();
    const S = { after: () => feed.after(0), inEpoch: () => feed.afterInEpoch("a", "a:0") };
    await using server = new RpcServer({ services: { S } });
    await using client = await RpcClient.connect(server);
    for (const id of [1, 2, 3]) {
      show.seats--;
      feed.publish(id, show);
    }

    for (const method of ["after", "inEpoch"]) {
      const events = await client.service("S")[method]();
      for (const seats of [2, 1, 0]) assertEquals((await next(events)).data, { seats });
      await events.return();
    }
    assertEquals((await next(feed.after(0))).data.title, show.title);
  }
});

Deno.test("`EventFeed` fixes a snapshot when it takes it", async () => {
  const online = ["Ada"];
  const event = await next(new EventFeed({ snapshot: () => online }).after());
  online.push("Bob");
  assertEquals(event, { id: 0, data: ["Ada"] });
});

Deno.test("`EventFeed` keeps `maxBytes` of events, and always the latest", async () => {
  const text = "x".repeat(1_000);
  const values = [text, new Uint8Array(1_000), new Map([[1, { text }]]), new URL(`a:${text}`)];
  for (const data of values) {
    const feed = new EventFeed({ maxBytes: 5_000 });
    for (let id = 1; id <= 10; id++) feed.publish(id, data);
    assertEquals((await next(feed.after(8))).id, 9);
    await assertRejects(() => next(feed.after(5)), RpcError, "no longer kept");

    feed.publish(11, text.repeat(9));
    assertEquals((await next(feed.after(10))).id, 11);
    await assertRejects(() => next(feed.after(9)), RpcError, "no longer kept");
  }
});

Deno.test("`subscribe()` misses nothing if it reconnects before its first event", async () => {
  const ways = [
    [(feed, lastId) => feed.after(lastId), 1],
    [(feed, lastId) => feed.afterInEpoch("a", lastId), "a:1"],
  ];
  for (const [follow, id] of ways) {
    const feeds = [new EventFeed(), new EventFeed()];
    feeds[1].publish(1, "between");
    feeds[1].publish(2, "later");
    const given = [];
    const S = { after: (lastId) => follow(feeds[given.push(lastId) - 1], lastId) };
    await using server = new RpcServer({ services: { S } });
    await using client = await RpcClient.connect(server);

    const events = subscribe(client.service("S").after, { maxBackoffMs: 1 });
    const event = next(events);
    await until(() => given.length === 1);
    feeds[0].close();
    await until(() => given.length === 2);
    feeds[1].publish(3, "live");
    assertEquals(await event, { id, data: "between" });
    await events.return();
  }
});

Deno.test("the position of an `EventFeed` is not an item of its stream", async () => {
  const feed = new EventFeed({ lastId: 7 });
  await using server = new RpcServer({ services: { S: { after: () => feed.after() } } });
  await using client = await RpcClient.connect(server);
  const events = await client.service("S").after();
  feed.publish(8, "first");
  assertEquals(await next(events), { id: 8, data: "first" });
  await events.return();
});

Deno.test("an `EventFeed` without `lastId` does not vouch for ids from before a restart", async () => {
  const snapshot = () => "whole state";
  assertEquals(await next(new EventFeed({ snapshot }).after(5)), { id: 0, data: "whole state" });

  // The events 6 and 7 are lost, or the ids have started again.
  for (const id of [8, 1]) {
    const [plain, whole] = [new EventFeed(), new EventFeed({ snapshot })];
    const waiting = next(plain.after(5));
    for (const feed of [plain, whole]) feed.publish(id, "event");
    await assertRejects(() => waiting, RpcError, "no longer kept");
    assertEquals(await next(whole.after(5)), { id, data: "whole state" });
  }
});

Deno.test("an `EventFeed` resumes where it can vouch for the id", async () => {
  for (const [options, ids] of [[{}, [6]], [{ lastId: 5 }, [8]], [{ lastId: 0 }, [1, 5, 8]]]) {
    const feed = new EventFeed(options);
    const waiting = next(feed.after(5));
    for (const id of ids) await feed.publish(id, "event");
    assertEquals((await waiting).id, ids.at(-1));
  }
});
