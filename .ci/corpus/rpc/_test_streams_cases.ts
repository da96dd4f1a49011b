// @ts-nocheck: tests need no type annotations
/** Streams, cancellation and subscriptions. */
import { tracked } from "npm:@trpc/server@11.25.2";
import { z } from "npm:zod@4.6.7";
import { BrowserRpcClient } from "../../../rpc/browser.ts";
import { callContext, EventFeed, RpcServer, subscribe } from "../../../rpc/mod.ts";
import { serve } from "../../../web/mod.ts";
import type { Case } from "../case.ts";
import {
  catchError,
  connect,
  connectTrpc,
  connectTrpcStream,
  createTrpcFetch,
  ENDPOINT,
  t,
} from "./_test_clients.ts";

const peer = "tRPC";

/** Calls `run(api, restart)` with a page's client. `restart(service)` replaces the server. */
async function withBrowserClient(service, run) {
  let server = new RpcServer({ services: { Api: service } });
  await using web = serve(
    { port: 0, hostname: "127.0.0.1" },
    (request, info) => server.fetch(request, info),
  );
  await using client = await BrowserRpcClient.connect(web.url);
  const restart = async (next) => {
    const old = server;
    server = new RpcServer({ services: { Api: next } });
    await old.close();
  };

  try {
    return await run(client.service("Api"), restart);
  } finally {
    await server.close();
  }
}

async function* countToThree() {
  yield* [1, 2, 3];
}

/** Returns a method's body that waits for its signal, and the promises of its start and its end. */
function createWaiter() {
  const started = Promise.withResolvers();
  const aborted = Promise.withResolvers();
  const wait = (signal) => {
    signal.addEventListener("abort", () => aborted.resolve("aborted"));
    started.resolve();
    return aborted.promise;
  };
  return { wait, started: started.promise, aborted: aborted.promise };
}

const EVENTS = [{ id: 1, data: "first" }, { id: 2, data: "second" }];

/**
 * Returns the events that tRPC sends to an `EventSource` which reconnects with `Last-Event-ID`, or
 * without it if it has had no event. The program keeps its own history, as in tRPC's manual.
 */
async function resumeInTrpc(lastEventId) {
  const Input = z.object({ lastEventId: z.coerce.number().optional() }).optional();
  const messages = t.procedure.input(Input).subscription(async function* ({ input }) {
    for (const { id, data } of EVENTS) {
      if (id > (input?.lastEventId ?? 0)) yield tracked(String(id), data);
    }
  });

  const headers = lastEventId === undefined ? {} : { "last-event-id": lastEventId };
  const response = await createTrpcFetch({ messages })(`${ENDPOINT}/messages`, { headers });
  const lines = (await response.text()).matchAll(/^data: (".*")$/gm);
  return Array.from(lines, ([, json]) => JSON.parse(json));
}

/**
 * Subscribes, and restarts the server before the first event. That is published before the subscriber
 * is back, and the second after it. `createMethod(after)` gets a stand-in for `feed.after()`.
 */
function subscribeAcrossRestart(createMethod) {
  const feed = new EventFeed({ lastId: 0 });
  const subscribed = Promise.withResolvers();
  const before = {
    messages: createMethod((lastId) => {
      subscribed.resolve();
      return feed.after(lastId);
    }),
    ping() {},
  };
  const after = {
    messages: createMethod((lastId) => {
      feed.publish(1, "first");
      const stream = feed.after(lastId);
      feed.publish(2, "second");
      return stream;
    }),
  };

  return withBrowserClient(before, async (api, restart) => {
    const receive = async () => {
      const received = [];
      for await (const { id, data } of subscribe((lastId) => api.messages(lastId))) {
        received.push(data);
        if (id === 2) return received;
      }
    };
    const receiving = receive();
    await subscribed.promise;
    // The answer follows whatever the subscription has sent so far.
    await api.ping();
    await restart(after);
    return await receiving;
  });
}

export const cases: Case[] = [
  {
    task: "Stream results from a generator",
    peer,
    async theirs() {
      const client = connectTrpcStream({ count: t.procedure.query(countToThree) });
      return await Array.fromAsync(await client.count.query());
    },
    ours: () => withBrowserClient({ count: countToThree }, (api) => Array.fromAsync(api.count())),
    result: [1, 2, 3],
  },
  {
    task: "Return a promise inside a result, to be sent later",
    peer,
    async theirs() {
      const page = t.procedure.query(() => ({ title: "Tea", reviews: Promise.resolve(["Good"]) }));
      return await (await connectTrpcStream({ page }).page.query()).reviews;
    },
    result: ["Good"],
    difference: {
      kind: "missing",
      reason: "A result is sent whole. Make a second call for the slow part, or return a stream.",
    },
  },
  {
    task: "Cancel a call, and stop its work on the server",
    peer,
    async theirs() {
      const { wait, started, aborted } = createWaiter();
      const controller = new AbortController();
      const client = connectTrpc({ wait: t.procedure.query(({ signal }) => wait(signal)) });
      const call = client.wait.query(undefined, { signal: controller.signal });
      await started;
      controller.abort();
      await Promise.allSettled([call]);
      return await aborted;
    },
    async ours() {
      const { wait, started, aborted } = createWaiter();
      const call = connect({ wait: () => wait(callContext().signal) }).wait();
      await started;
      call.cancel();
      await catchError(call);
      return await aborted;
    },
    result: "aborted",
  },
  {
    task: "Resume a subscription from the last event's id",
    peer,
    theirs: () => resumeInTrpc("1"),
    ours() {
      const service = {
        *messages(lastId = 0) {
          yield* EVENTS.filter(({ id }) => id > lastId);
        },
      };
      return withBrowserClient(
        service,
        (api) => Array.fromAsync(subscribe(api.messages, { lastId: 1 }), ({ data }) => data),
      );
    },
    result: ["second"],
  },
  {
    task: "Resume a subscription that has had no event yet",
    peer,
    theirs: () => resumeInTrpc(undefined),
    ours: () => subscribeAcrossRestart((after) => (lastId) => after(lastId)),
    result: ["first", "second"],
  },
  {
    task: "Resume a filtered subscription that has had no event yet",
    peer,
    theirs: () => resumeInTrpc(undefined),
    ours: () =>
      subscribeAcrossRestart((after) =>
        async function* (lastId) {
          for await (const event of after(lastId)) if (event.data !== "private") yield event;
        }
      ),
    result: ["first", "second"],
  },
];
