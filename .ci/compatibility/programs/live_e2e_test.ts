// @ts-nocheck: tests need no type annotations
/** Programs with event streams whose results differ between 0.5.0 and this commit. */
// Needs Deno: it imports the source of earlier releases.
import { FakeTime } from "@std/testing/time";
import { corrected } from "./releases.ts";

const LEAVES_BEFORE_SHUTDOWN = `
  import { App, serve } from "@groundwork/std/web";

  const left = Promise.withResolvers();
  const mayReturn = Promise.withResolvers();
  const app = new App().get("/", (c) => c.sse(async (stream) => {
    stream.signal.onabort = left.resolve;
    await stream.send({ data: "tick" });
    await mayReturn.promise;
  }));
  const server = serve({ port: 0 }, app);

  const reader = (await fetch(server.url)).body.getReader();
  await reader.read();
  await reader.cancel();
  await left.promise;
  await new Promise((resolve) => setTimeout(resolve));
  const closed = server.close();
  mayReturn.resolve();
  await closed;
`;

corrected(
  "A shutdown crashed the process if an event stream's client had just left",
  { now: 0, "0.5.0": 1 },
  async ({ flags }) => {
    const args = ["eval", ...flags, LEAVES_BEFORE_SHUTDOWN];
    return (await new Deno.Command(Deno.execPath(), { args }).output()).code;
  },
);

corrected(
  "An event stream could be silent for twice `keepAliveMs`",
  { now: 16, "0.5.0": 30 },
  async (release) => {
    const { App } = await release.load("web");
    using time = new FakeTime();
    const opened = Promise.withResolvers();
    const done = Promise.withResolvers();
    const app = new App().get("/", (c) =>
      c.sse((stream) => {
        opened.resolve(stream);
        return done.promise;
      }));
    const chunks = [];
    const sink = new WritableStream({ write: (chunk) => void chunks.push(chunk) });
    const reading = (await app.request("/")).body.pipeTo(sink);
    const stream = await opened.promise;

    let seconds = 0;
    while (chunks.length < 2 && seconds < 60) {
      time.tick(1_000);
      if (++seconds === 1) await stream.send({ data: "event" });
      await time.runMicrotasks();
    }
    done.resolve();
    await reading;
    return seconds;
  },
);

/** Returns the first event of a replay from the start, or the name of its error. */
async function replay(release, publish) {
  const { App, EventChannel } = await release.load("web");
  const news = new EventChannel();
  publish(news);

  const app = new App({ log() {} }).get("/", (c) => c.sse((stream) => news.sendTo(stream)));
  const { body } = await app.request("/", { headers: { "last-event-id": "0" } });
  try {
    for await (const chunk of body) return new TextDecoder().decode(chunk);
  } catch (error) {
    return error.name;
  }
}

corrected(
  "`EventChannel.publish()` sent what an object held later",
  { now: 'id: 1\ndata: {"status":"open"}\n\n', "0.5.0": 'id: 1\ndata: {"status":"closed"}\n\n' },
  (release) =>
    replay(release, (news) => {
      const ticket = { status: "open" };
      news.publish({ data: ticket });
      ticket.status = "closed";
    }),
);

corrected(
  "An event that cannot be written broke every stream of its `EventChannel`",
  { now: "id: 1\ndata: next\n\n", "0.5.0": "TypeError" },
  (release) =>
    replay(release, (news) => {
      const circular = [];
      circular.push(circular);
      try {
        news.publish({ data: circular });
      } catch {
        // Only this call fails now.
      }
      news.publish({ data: "next" });
    }),
);
