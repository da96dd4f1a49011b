// @ts-nocheck: tests need no type annotations
import { assertEquals, assertRejects, assertThrows } from "@std/assert";
import { Random } from "../../_internal/random.ts";
import { ifAllowed } from "../../_internal/testing/permissions.ts";
import { drawSeeds } from "../../_internal/testing/seeds.ts";
import { until } from "../../_internal/testing/until.ts";
import {
  BalancedClient,
  callContext,
  EventFeed,
  HttpRpcClient,
  RemoteError,
  RpcClient,
  RpcError,
  RpcServer,
  shutdownSignal,
  subscribe,
} from "../mod.ts";

/** A shutdown that waits for a stream would outlast the test. */
const limits = { shutdownTimeoutMs: 3_600_000 };
const serving = (feed) => ({ limits, services: { S: { after: (lastId) => feed.after(lastId) } } });
const aborted = (signal) => new Promise((resolve) => signal.addEventListener("abort", resolve));
const next = async (stream) => (await stream.next()).value;

ifAllowed.test("subscribe() gets each event once through shutdowns and lost connections (seeded)", async () => {
  for (const seed of drawSeeds(2, { first: 0 })) {
    const random = new Random(seed);
    const feed = new EventFeed();
    const servers = await Promise.all([0, 1].map(() => RpcServer.start(serving(feed))));
    await using client = await BalancedClient.connect(servers.map(({ url }) => url));
    const events = subscribe(client.service("S").after, { lastId: 0, maxBackoffMs: 1 });

    for (let id = 1; id <= 60; id += 3) {
      feed.publish(id, "before");
      const at = random.below(2);
      await servers[at].close(random.chance(0.5) ? { timeoutMs: 0 } : {});
      feed.publish(id + 1, "between");
      servers[at] = await RpcServer.start({ ...serving(feed), port: servers[at].port });

      const expected = [{ id, data: "before" }, { id: id + 1, data: "between" }];
      assertEquals([await next(events), await next(events)], expected, `seed ${seed}`);
    }
    await events.return();
    await Promise.all(servers.map((server) => server.close()));
  }
});

ifAllowed.test("subscribe() ends with its signal or its client, and frees the server's call", async () => {
  await using server = await RpcServer.start(serving(new EventFeed()));
  for (
    const connect of [
      () => RpcClient.connect(server.url),
      () => BalancedClient.connect([server.url]),
    ]
  ) {
    await using client = await connect();
    const controller = new AbortController();
    const left = subscribe(client.service("S").after, { signal: controller.signal }).next();
    await until(() => server.stats().active === 1);
    controller.abort(new Error("Left the page"));
    await assertRejects(() => left, Error, "Left the page");
    await until(() => server.stats().active === 0);

    const closed = assertRejects(() => subscribe(client.service("S").after).next(), RpcError);
    await until(() => server.stats().active === 1);
    await client.close();
    assertEquals((await closed).code, "canceled");
    await assertRejects(() => subscribe(client.service("S").after).next(), RpcError);
    await until(() => server.stats().active === 0);
  }
});

Deno.test("subscribe() gives up after its retries, at a method's own error, and without ids", async () => {
  const S = {
    down: () => Promise.reject(new RpcError("unavailable", "Down")),
    denied: () => Promise.reject(Object.assign(new Error("Please log in"), { expose: true })),
    *plain() {
      yield "text";
    },
  };
  await using server = new RpcServer({ services: { S } });
  await using client = await RpcClient.connect(server);
  const service = client.service("S");
  const retried = [];
  const options = { retries: 2, maxBackoffMs: 1, onRetry: ({ message }) => retried.push(message) };

  await assertRejects(() => subscribe(service.down, options).next(), RpcError, "Down");
  await assertRejects(() => subscribe(service.denied, options).next(), RemoteError, "log in");
  await assertRejects(() => subscribe(service.plain, options).next(), TypeError, "has no id");
  assertEquals(retried, ["Down", "Down"]);
});

Deno.test("an EventFeed replaces missed events with a snapshot, or fails", async () => {
  const plain = new EventFeed({ maxEvents: 3 });
  const whole = new EventFeed({ maxEvents: 3, snapshot: () => "all" });
  const fresh = plain.after();
  for (const feed of [plain, whole]) for (const id of [2, 4, 6, 8, 10]) feed.publish(id, id);

  assertEquals([await next(plain.after(4)), await next(plain.after(9))].map(({ id }) => id), [
    6,
    10,
  ]);
  await assertRejects(() => plain.after(3).next(), RpcError, "after 3 are no longer kept");
  await assertRejects(() => fresh.next(), RpcError, "after 0 are no longer kept");
  assertEquals(await next(whole.after(3)), { id: 10, data: "all" });
  assertEquals(await next(whole.after()), { id: 10, data: "all" });

  const waiting = next(whole.after(10));
  whole.reset(20);
  assertEquals(await waiting, { id: 20, data: "all" });
});

Deno.test("an EventFeed that is behind a subscriber repeats nothing, and checks its ids", async () => {
  const feed = new EventFeed({ lastId: 5 });
  const stream = feed.after(7);
  const first = next(stream);
  for (const id of [6, 7, 8]) feed.publish(id, id);
  assertEquals(await first, { id: 8, data: 8 });

  assertThrows(() => feed.publish(8, "again"), RangeError);
  assertThrows(() => feed.reset(7), RangeError);
  assertThrows(() => feed.after("7"), RpcError);
  const last = stream.next();
  feed.close();
  assertEquals((await assertRejects(() => last, RpcError)).code, "unavailable");
});

Deno.test("shutdownSignal() aborts when a shutdown begins, on a connection and over HTTP", async () => {
  const S = {
    async poll() {
      const [context, signal] = [callContext(), shutdownSignal()];
      await aborted(signal);
      return [signal.reason.code, context.signal.aborted];
    },
  };
  const server = new RpcServer({ services: { S }, limits });
  await using connected = await RpcClient.connect(server);
  await using http = new HttpRpcClient("http://localhost/_rpc_", { fetch: server.post });
  const polls = [connected.call("S.poll"), http.call("S.poll")];
  await until(() => server.stats().active === 2);

  await server.close();
  assertEquals(await Promise.all(polls), [["unavailable", false], ["unavailable", false]]);
});

Deno.test("a stream runs on through a graceful shutdown, unless endStreamsOnClose is set", async () => {
  for (const endStreamsOnClose of [false, true]) {
    const resume = Promise.withResolvers();
    let signal;
    const S = {
      async *rows() {
        signal = callContext().signal;
        yield 1;
        await resume.promise;
        yield 2;
      },
      late: () => resume.promise.then(() => S.rows()),
    };
    const options = endStreamsOnClose ? { endStreamsOnClose } : {};
    const server = new RpcServer({ services: { S }, limits, ...options });
    await using client = await RpcClient.connect(server);
    const rows = await client.call("S.rows");
    await rows.next();
    const rest = [rows, client.call("S.late")].map((stream) =>
      Array.fromAsync(stream).catch((error) => error.code)
    );
    await until(() => server.stats().active === 2);

    const closed = server.close();
    await assertRejects(() => client.call("S.rows"), RpcError);
    assertEquals(signal.aborted, endStreamsOnClose);
    resume.resolve();
    await closed;
    const expected = endStreamsOnClose ? ["unavailable", "unavailable"] : [[2], [1, 2]];
    assertEquals(await Promise.all(rest), expected);
  }
});

Deno.test("`EventFeed.afterInEpoch()` resumes in one epoch, and takes another for a gap", async () => {
  const feed = new EventFeed({ snapshot: () => "all" });
  for (const id of [1, 2, 3]) feed.publish(id, `event ${id}`);
  const firstAfter = async (lastId?: string) => (await feed.afterInEpoch("b", lastId).next()).value;

  assertEquals(await firstAfter("b:1"), { id: "b:2", data: "event 2" });
  for (const lastId of [undefined, "a:1", "a:3", "a:9"]) {
    assertEquals(await firstAfter(lastId), { id: "b:3", data: "all" });
  }
  await assertRejects(() => firstAfter("3"), RpcError, "an epoch, a colon and an integer");

  const resume = async () => await new EventFeed().afterInEpoch("b", "a:1").next();
  assertEquals((await assertRejects(resume, RpcError)).code, "not_found");
});
