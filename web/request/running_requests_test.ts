// @ts-nocheck: tests need no type annotations
import { assertEquals } from "@std/assert";
import { App, ipRules } from "../mod.ts";

const PROXY = "127.0.0.1";
const DENIED = "203.0.113.7";
const OTHER = "198.51.100.1";

const showAddress = (c) => c.text(c.info.remoteAddr.hostname);

function createApp(rules, app = new App({ trustedProxies: ["loopback"], logError() {} })) {
  return app.use(ipRules(rules)).get("/", showAddress);
}

/** Sends all requests at once through a wrapper. Returns the address, or else the status, of each. */
async function visit(wrapper, clients) {
  const outer = new App().mount("/", wrapper);
  return await Promise.all(clients.map(async ([hostname, headers]) => {
    const remoteAddr = { transport: "tcp", hostname, port: 1 };
    const request = new Request("http://localhost/", { headers });
    const response = await outer.fetch(request, { remoteAddr });
    return response.ok ? await response.text() : response.status;
  }));
}

const proxied = (client) => [PROXY, { "x-forwarded-for": client }];

/** A wrapper that runs all jobs in the async context of the request that completes the batch. */
function batching(app, size) {
  const jobs = [];
  return (request) =>
    new Promise((resolve) => {
      jobs.push(() => resolve(app.fetch(new Request(request))));
      if (jobs.length === size) jobs.forEach((job) => job());
    });
}

Deno.test("a wrapper's copy of a request keeps its client", async () => {
  const app = createApp({ deny: [DENIED] }, new App());
  const copies = [
    (request) => new Request(request),
    (request) => request.clone(),
    (request) => new Request(request.url),
    (request) => new Request(request, { headers: { "user-agent": "a wrapper" } }),
  ];
  for (const copy of copies) {
    const wrapper = (request) => app.fetch(copy(request));
    assertEquals(await visit(wrapper, [[DENIED]]), [403]);
    assertEquals(await visit(wrapper, [[OTHER]]), [OTHER]);
  }
});

Deno.test("a queued request does not get the address of the one that runs the queue", async () => {
  const wrapper = () => batching(createApp({ allow: ["loopback"] }), 2);
  const clients = [[OTHER, { "user-agent": "a" }], [PROXY, { "user-agent": "b" }]];
  assertEquals(await visit(wrapper(), clients), [403, PROXY]);
  assertEquals(await visit(wrapper(), [[OTHER], [PROXY]]), [403, 403]);
});

Deno.test("queued requests keep their clients behind a proxy", async () => {
  const wrapper = batching(createApp({ deny: [DENIED] }), 3);
  assertEquals(await visit(wrapper, [DENIED, OTHER, OTHER].map(proxied)), [403, OTHER, OTHER]);
});

Deno.test("a queued request's forwarding header is not believed for the proxy's sake", async () => {
  const headers = { "x-forwarded-for": "10.0.0.1" };
  const wrapper = batching(createApp({ allow: ["10.0.0.0/8"] }), 2);
  assertEquals(await visit(wrapper, [[OTHER, headers], [PROXY, headers]]), [500, 500]);
});

Deno.test("a request that has lost its forwarding headers is not the proxy's own", async () => {
  const stripping = (app) => (request) => app.fetch(new Request(request.url));
  assertEquals(await visit(stripping(createApp({ allow: ["loopback"] })), [proxied(OTHER)]), [500]);

  const denying = stripping(createApp({ deny: [DENIED] }));
  assertEquals(await visit(denying, [[DENIED, { "x-forwarded-for": OTHER }]]), [500]);
});

Deno.test("work that outlasts its request has no address", async () => {
  const app = createApp({ allow: ["loopback"] });
  const responded = Promise.withResolvers();
  let later;
  await visit(() => {
    later = responded.promise.then(() => app.fetch(new Request("http://localhost/")));
    return new Response();
  }, [[PROXY]]);

  responded.resolve();
  assertEquals((await later).status, 500);
});

Deno.test("an unknown peer's forwarding header is not believed", async () => {
  const statusOf = async (rules, client) => {
    const request = new Request("http://localhost/", { headers: { "x-forwarded-for": client } });
    return (await createApp(rules).fetch(request)).status;
  };

  assertEquals(await statusOf({ deny: [DENIED] }, DENIED), 500);
  assertEquals(await statusOf({ deny: [DENIED] }, OTHER), 500);
  assertEquals(await statusOf({ allow: [OTHER] }, OTHER), 500);
});

Deno.test("a job whose request has been answered does not get the next peer's address", async () => {
  const copies = [(request) => new Request(request), () => new Request("http://rewritten/")];
  for (const copy of copies) {
    const app = createApp({ allow: ["loopback"] });
    let job;
    const wrapper = (request) => {
      const earlier = job;
      job = copy(request);
      return earlier ? app.fetch(earlier) : new Response("queued");
    };
    assertEquals(await visit(wrapper, [[OTHER]]), ["queued"]);
    assertEquals(await visit(wrapper, [[PROXY]]), [500]);
  }
});

Deno.test("a wrapper that answers other paths by itself keeps its clients", async () => {
  const app = createApp({ allow: ["loopback"] });
  const wrapper = (request) =>
    request.url.endsWith("/health") ? new Response() : app.fetch(new Request(request));
  const remoteAddr = { transport: "tcp", hostname: OTHER, port: 1 };
  await new App().mount("/", wrapper).fetch(new Request("http://localhost/health"), { remoteAddr });

  assertEquals(await visit(wrapper, [[OTHER]]), [403]);
  assertEquals(await visit(wrapper, [[PROXY]]), [PROXY]);
});
