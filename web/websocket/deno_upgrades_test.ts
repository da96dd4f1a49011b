// @ts-nocheck: tests need no type annotations
// Needs Deno: it tests `Deno.serve()` and `Deno.upgradeWebSocket()`.
import { assertEquals } from "@std/assert";
import { ifAllowed } from "../../_internal/testing/permissions.ts";
import { App } from "../app.ts";
import { CREDENTIALS, MIDDLEWARE } from "../middleware/_test_catalog.ts";
import { connectWebSocket, upgradeWebSocket } from "./websocket.ts";

const QUIET = { logError() {} };

/** Each accepts a WebSocket, and calls `greet(socket)` once it is open. */
const UPGRADES = {
  "Deno.upgradeWebSocket()": (request, _info, greet) => {
    const { socket, response } = Deno.upgradeWebSocket(request);
    socket.onopen = () => greet(socket);
    return response;
  },
  "upgradeWebSocket()": (request, info, greet) =>
    upgradeWebSocket(request, info, (socket) => {
      greet(socket);
      return socket.closed;
    }),
};

const routed = (app, upgrade) => app.get("/in/ws", (c) => upgrade(c.req, c.info));
const outer = (layer) => new App(QUIET).use(layer);
const inner = (upgrade) => new App(QUIET).get("/ws", (c) => upgrade(c.req, c.info));

/** Each makes a fetch handler that upgrades `/in/ws` behind a middleware. */
const PLACES = {
  "App": (layer, upgrade) => routed(outer(layer), upgrade).fetch,
  "App without the connection": (layer, upgrade) => {
    const app = routed(outer(layer), upgrade);
    return (request) => app.fetch(request);
  },
  "App with a replaced request": (layer, upgrade) =>
    routed(
      outer(layer).use((c, next) => {
        c.req = new Request(c.req.url, { headers: c.req.headers });
        return next();
      }),
      upgrade,
    ).fetch,
  "a handler in App": (layer, upgrade) => outer(layer).mount("/in", upgrade).fetch,
  "App in App": (layer, upgrade) => outer(layer).mount("/in", inner(upgrade)).fetch,
  "App with the middleware, in App": (layer, upgrade) =>
    new App(QUIET).mount("/in", outer(layer).get("/ws", (c) => upgrade(c.req, c.info))).fetch,
};
PLACES["App behind a proxy"] = (layer, upgrade) =>
  routed(new App({ ...QUIET, trustedProxies: ["loopback"] }).use(layer), upgrade).fetch;

const after = (action) => async (c, next) => {
  await next();
  return await action(c);
};

/** Reads every property that the platform's classes have. */
function readAll(c) {
  for (const name of Object.keys(Request.prototype)) void c.req[name];
  assertEquals(c.req.headers.get("upgrade"), "websocket");
  assertEquals(c.req.clone().headers.get("upgrade"), "websocket");
  assertEquals(c.info.remoteAddr.transport, "tcp");
  void [c.url, c.query("a"), c.signal, c.req.header()];
}

const ADMITTING = {
  "reads the request": after(readAll),
  "sets a header": after((c) => c.header("x-late", "yes")),
  "copies the response": after((c) => new Response(c.res.body, c.res)),
};

const REFUSING = {
  "throws": after(() => Promise.reject(new Error("Too late"))),
  "returns another response": after((c) => c.text("No", 403)),
  "assigns another response": after((c) => void (c.res = new Response("No", { status: 403 }))),
  "returns something else": after(() => "No"),
};

/** Connects to each place in each way. Returns the cases that did not end as `isAdmitted` says. */
async function failuresOf(layerOf, isAdmitted, headers = {}, places = PLACES) {
  const failures = [];
  for (const [place, handlerOf] of Object.entries(places)) {
    for (const [way, upgrade] of Object.entries(UPGRADES)) {
      let greetings = 0;
      const greet = (socket) => socket.send(`Hello ${++greetings}`);
      const handler = handlerOf(layerOf(), (request, info) => upgrade(request, info, greet));
      await using server = Deno.serve(
        { port: 0, hostname: "127.0.0.1", onListen() {} },
        (request, info) => request.method === "PUT" ? new Response("up") : handler(request, info),
      );

      const url = `http://127.0.0.1:${server.addr.port}/in/ws`;
      const message = await firstMessage(url, { ...headers, "x-forwarded-for": "192.0.2.7" });
      const state = await fetch(url, { method: "PUT" }).then((up) => up.text(), () => "down");
      const expected = isAdmitted ? "Hello 1, 1, up" : "undefined, 0, up";
      const outcome = `${message}, ${greetings}, ${state}`;
      if (outcome !== expected) failures.push(`${way} in ${place}: ${outcome}`);
    }
  }
  return failures;
}

async function firstMessage(url, headers) {
  try {
    await using socket = await connectWebSocket(url, { headers });
    return await socket.receive() ?? undefined;
  } catch (error) {
    if (error.name !== "WebSocketError") throw error;
  }
}

for (const [name, layer] of Object.entries(ADMITTING)) {
  ifAllowed.test(`A WebSocket of \`Deno.serve\` opens if middleware then ${name}`, async () => {
    assertEquals(await failuresOf(() => layer, true), []);
  });
}

for (const [name, layer] of Object.entries(REFUSING)) {
  ifAllowed.test(`\`Deno.serve\` ends only the WebSocket if middleware then ${name}`, async () => {
    assertEquals(await failuresOf(() => layer, false), []);
  });
}

ifAllowed.test("A WebSocket of `Deno.serve` opens behind every built-in middleware", async () => {
  const places = { App: PLACES.App, mounted: PLACES["a handler in App"] };
  for (const [name, layerOf] of Object.entries(MIDDLEWARE)) {
    const authorization = name === "basicAuth" ? CREDENTIALS.basic : CREDENTIALS.bearer;
    assertEquals(await failuresOf(layerOf, true, { authorization }, places), [], name);
  }
});

ifAllowed.test("`Deno.serve` goes on if a handler upgrades and then fails", async () => {
  const app = new App(QUIET).get("/up", (c) => c.text("up")).get("/", (c) => {
    Deno.upgradeWebSocket(c.req);
    throw new Error("Too late");
  });
  await using server = Deno.serve({ port: 0, hostname: "127.0.0.1", onListen() {} }, app.fetch);
  const url = `http://127.0.0.1:${server.addr.port}`;

  assertEquals(await firstMessage(url, {}), undefined);
  assertEquals(await (await fetch(`${url}/up`)).text(), "up");
});

ifAllowed.test("A client that ignores a late refusal cannot send on the WebSocket", async () => {
  const events = [];
  const closed = Promise.withResolvers();
  const app = new App(QUIET).use(REFUSING["returns another response"]).get("/", (c) => {
    const { socket, response } = Deno.upgradeWebSocket(c.req);
    socket.onopen = socket.onmessage = ({ type }) => events.push(type);
    socket.onclose = closed.resolve;
    return response;
  });
  await using server = Deno.serve({ port: 0, hostname: "127.0.0.1", onListen() {} }, app.fetch);
  using conn = await Deno.connect({ hostname: "127.0.0.1", port: server.addr.port });
  const head = [
    ...["GET / HTTP/1.1", "Host: localhost", "Upgrade: websocket", "Connection: Upgrade"],
    ...["Sec-WebSocket-Version: 13", `Sec-WebSocket-Key: ${btoa("sixteen bytes...")}`],
  ];
  await conn.write(new TextEncoder().encode(`${head.join("\r\n")}\r\n\r\n`));
  await conn.read(new Uint8Array(1_024));

  // The text "a", with a mask of zeros.
  await conn.write(Uint8Array.of(0x81, 0x81, 0, 0, 0, 0, 0x61));
  await closed.promise;
  assertEquals(events, []);
});
