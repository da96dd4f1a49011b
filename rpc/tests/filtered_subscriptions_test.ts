// @ts-nocheck: tests need no type annotations
import { assertEquals } from "@std/assert";
import { delay } from "@std/async";
import { ifAllowed } from "../../_internal/testing/permissions.ts";
import { until } from "../../_internal/testing/until.ts";
import { EventFeed, RpcClient, RpcServer, subscribe } from "../mod.ts";

const plain = (feed, lastId) => feed.after(lastId);
const CASES = [
  { name: "a filter", open: plain },
  { name: "a filter that first awaits a permission", open: plain, before: () => delay(0) },
  { name: "a filter of an epoch", open: (feed, lastId) => feed.afterInEpoch("a", lastId) },
];

for (const { name, open, before } of CASES) {
  ifAllowed.test(`subscribe() misses nothing before its first event, through ${name}`, async () => {
    const feed = new EventFeed({ lastId: 0 });
    let opened = 0;
    async function* messages(lastId) {
      if (before !== undefined) await before();
      opened++;
      for await (const event of open(feed, lastId)) if (event.data !== "private") yield event;
    }
    const options = { services: { S: { messages, ping() {} } } };
    await using first = await RpcServer.start({ ...options, port: 0 });
    await using client = await RpcClient.connect(first.url);
    const { port } = first;
    const events = subscribe(client.service("S").messages, { maxBackoffMs: 1 });
    const next = events.next();
    await until(() => opened === 1);
    await client.call("S.ping");

    await first.close({ timeoutMs: 0 });
    feed.publish(1, "private");
    feed.publish(2, "while down");
    await using _second = await RpcServer.start({ ...options, port });
    await until(() => opened === 2);
    feed.publish(3, "afterwards");

    const { value } = await next;
    await events.return();
    feed.close();
    assertEquals(value.data, "while down");
  });
}
