// @ts-nocheck: tests need no type annotations
/** What a replica with channels in Redis must survive. `share` is the part of the whole size to run. */
import { assert, assertEquals } from "@std/assert";
import { record } from "../../_internal/testing/channel_contract.ts";
import { until } from "../../_internal/testing/until.ts";
import { sleep } from "../../_internal/time.ts";
import { App, connectWebSocket, EventChannel, serve, WebSocketRooms } from "../../web/mod.ts";
import { RedisChannelBackend, RedisClient } from "../redis_client/mod.ts";

const times = (count, make) => Array.from({ length: count }, (_, index) => make(index));

export const CROWDS = {
  /** They come in waves, and stop reading after their first event. A few then read the rest. */
  async "1,000 returning clients of a 10 MB history"({ backend, share }) {
    const news = new EventChannel({ backend, name: "news" });
    const app = new App().get("/", (c) => c.sse((stream) => news.sendTo(stream)));
    const first = record(backend, "events:news");
    first.onEntry = ({ id }) => first.ids.push(id);
    for (let index = 0; index < 1_000; index++) news.publish({ data: `${index}`.padEnd(10_000) });
    await news.flush();

    const decoder = new TextDecoder();
    const next = async (reader) =>
      Number(decoder.decode((await reader.read()).value).split("data:")[1]);
    const comeBack = async (missed) => {
      const { body } = await app.request("/", { headers: { "last-event-id": first.ids[missed] } });
      const reader = body.getReader();
      assertEquals(await next(reader), missed);
      return { reader, missed };
    };
    const clients = [];
    while (clients.length < 1_000 * share) {
      clients.push(...await Promise.all(times(25, (at) => comeBack((clients.length + at) % 100))));
    }

    for (const { reader, missed } of clients.filter((_, index) => index % 100 === 0)) {
      for (let index = missed + 1; index < 1_000; index++) assertEquals(await next(reader), index);
    }
    for (const { reader } of clients) await reader.cancel();
  },

  async "10,000 waiting publishers"({ backend, share }) {
    const rooms = new WebSocketRooms({ backend });
    const recorder = record(backend, "rooms::0");
    await Promise.all(times(10_000 * share, async (index) => {
      rooms.broadcast(`${index % 100}`, "hi");
      await rooms.flush();
      await rooms.send(`${index % 100}`, "hi again");
    }));
    assertEquals(recorder.seen.length, 1 + 200 * share);
  },

  async "a member that never reads 400 MB"({ backend, share }) {
    const rooms = new WebSocketRooms({ backend });
    const app = new App().ws("/", async (socket) => {
      rooms.join("all", socket);
      await socket.closed;
    });
    await using server = serve({ port: 0 }, app);
    const [stuck, healthy] = await Promise.all(times(2, () => connectWebSocket(server.url)));
    await until(() => rooms.members("all").size === 2);

    for (let index = 0; index < 1_000 * share; index++) {
      rooms.broadcast("all", `${index}`.padEnd(400_000));
      assertEquals(Number(await healthy.receive()), index);
    }
    for (const socket of [stuck, healthy]) socket.terminate();
  },

  async "50,000 channels through an outage"({ backend, share, link }) {
    const names = times(50_000 * share, (index) => `user:${index}`);
    const recorders = names.map((name) => record(backend, `events:${name}`));
    const publishAll = (data) =>
      Promise.allSettled(names.map((name) => new EventChannel({ backend, name }).send({ data })));
    await until(() => recorders.every(({ seen }) => seen.length > 0));

    link.isDown = true;
    assert((await publishAll("lost")).every(({ status }) => status === "rejected"));
    const { appends } = link;
    await sleep(1_000);
    assert(link.appends - appends < names.length / 10, `${link.appends - appends} retries`);

    link.isDown = false;
    await until(() => recorders.every(({ seen }) => seen.at(-1) === "<gap>"));
  },
};

/** Runs a crowd on the Redis at a port. */
export async function runCrowd(name, port, share) {
  const patient = { connectTimeoutMs: 120_000, commandTimeoutMs: 120_000 };
  await using redis = await RedisClient.connect({ port, ...patient });
  const link = { isDown: false, appends: 0 };
  const client = {
    subscribe: (...args) => redis.subscribe(...args),
    command(...words) {
      if (!link.isDown) return redis.command(...words);
      if (String(words[1]).includes("XADD")) link.appends++;
      return Promise.reject(new Error("Redis is away"));
    },
  };

  const options = { prefix: `${name}:${share}:`, onError() {} };
  await using backend = await RedisChannelBackend.connect(client, options);
  await CROWDS[name]({ backend, share, link });
}
