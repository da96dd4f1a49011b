// @ts-nocheck: tests need no type annotations
/** Programs of `web` whose results differ between 0.4.0 and 0.5.0, on each release. */
// Needs Deno: it imports the source of earlier releases.
import { sleep } from "../../../_internal/time.ts";
import { collectWarnings } from "../../../_internal/testing/warnings.ts";
import { runOnNode } from "./_on_node.ts";
import { acrossReleases, corrected } from "./releases.ts";

const DENIED = "203.0.113.7";
const OTHER = "198.51.100.1";
const KEYS = ["sixteen characters"];

/** Options that only this commit has, for what 0.4.0 did by default. */
const onlyNow = ({ version }, options) => version === "now" ? options : {};

const HOSTS = {
  serve: ({ serve }, handler, options) => serve({ port: 0, ...options }, handler),
  deno(_web, handler) {
    const server = Deno.serve({ hostname: "127.0.0.1", port: 0, onListen() {} }, handler);
    return Object.assign(server, { url: `http://127.0.0.1:${server.addr.port}` });
  },
};

const WRAPPERS = {
  plain: (app) => (request) => app.fetch(request),
  copying: (app) => (request) => app.fetch(new Request(request)),
  late: (app) => (request) => sleep(1).then(() => app.fetch(new Request(request))),
};

/** Returns the body, or else the status, that each client gets through a proxy on this machine. */
async function visit({ url }, clients) {
  const seen = [];
  for (const client of clients) {
    const headers = { "x-forwarded-for": client, "x-forwarded-proto": "https" };
    const response = await fetch(url, { headers });
    const text = await response.text();
    seen.push(response.ok ? text : response.status);
  }
  return seen;
}

const describeClient = (c) => c.text(`${c.url.protocol} ${c.info.remoteAddr.hostname}`);

/** Sends a denied and another client through each pair of a host and a wrapper. */
async function throughWrappers(release, pairs, options = {}) {
  const web = await release.load("web");
  using _warnings = collectWarnings();
  const seen = [];
  for (const [host, wrapper] of pairs) {
    const app = new web.App({ trustedProxies: ["loopback"], ...options })
      .use(web.ipRules({ deny: ["203.0.113.0/24"] })).get("/", describeClient);
    await using server = HOSTS[host](web, WRAPPERS[wrapper](app));
    seen.push(await visit(server, [DENIED, OTHER]));
  }
  return seen;
}

const KNOWN = [403, `https: ${OTHER}`];
const UNKNOWN = "http: 0.0.0.0";
const RECOVERABLE = [["serve", "copying"], ["serve", "late"], ["deno", "plain"]];

corrected(
  "A wrapper around `app.fetch` turned `trustedProxies` off, and let denied clients in",
  {
    now: RECOVERABLE.map(() => KNOWN),
    "0.5.0": RECOVERABLE.map(() => [UNKNOWN, UNKNOWN]),
    "0.4.0": RECOVERABLE.map(() => KNOWN),
  },
  (release) => throughWrappers(release, RECOVERABLE),
);

acrossReleases(
  "A wrapper that passes the same request on keeps its client under `serve()`",
  { now: [KNOWN], "0.5.0": [KNOWN], "0.4.0": [KNOWN] },
  (release) => throughWrappers(release, [["serve", "plain"]]),
);

corrected(
  "A denied client got in through a proxy whose own address was unknown",
  { now: [[403, UNKNOWN]], "0.5.0": [[UNKNOWN, UNKNOWN]] },
  (release) => throughWrappers(release, [["deno", "copying"]]),
);

const LOCAL = { fallbackAddress: "127.0.0.1" };

acrossReleases(
  "`fallbackAddress` lets a proxy whose address is unknown be trusted",
  { now: [KNOWN], "0.4.0": [KNOWN] },
  (release) => throughWrappers(release, [["deno", "copying"]], onlyNow(release, LOCAL)),
);

corrected(
  "Behind a wrapper, all clients shared one rate limit",
  {
    now: RECOVERABLE.map(() => ["in", "in", 429]),
    "0.5.0": RECOVERABLE.map(() => ["in", 429, 429]),
    "0.4.0": RECOVERABLE.map(() => ["in", "in", 429]),
  },
  async (release) => {
    const web = await release.load("web");
    const seen = [];
    for (const [host, wrapper] of RECOVERABLE) {
      const app = new web.App({ trustedProxies: ["loopback"] })
        .use(web.rateLimit(new web.FixedWindow(1, 3_600_000))).get("/", (c) => c.text("in"));
      await using server = HOSTS[host](web, WRAPPERS[wrapper](app));
      seen.push(await visit(server, [DENIED, OTHER, OTHER]));
    }
    return seen;
  },
);

corrected(
  "A `CoreApp` behind a wrapper let denied clients in",
  { now: KNOWN, "0.5.0": [`https: 0.0.0.0`, `https: 0.0.0.0`] },
  async (release) => {
    const web = await release.load("web");
    using _warnings = collectWarnings();
    const app = new web.CoreApp().use(web.ipRules({ deny: [DENIED] })).get("/", describeClient);
    await using server = HOSTS.serve(web, WRAPPERS.copying(app), { trustedProxies: ["loopback"] });
    return await visit(server, [DENIED, OTHER]);
  },
);

/** Returns the statuses that a unit test gets from an `App` and a `CoreApp` for local clients. */
async function unitTest(release, options) {
  const { App, CoreApp, ipRules } = await release.load("web");
  using _warnings = collectWarnings();
  const statuses = [];
  for (const Class of [App, CoreApp]) {
    const app = new Class(options).use(ipRules({ allow: ["127.0.0.1"] }))
      .get("/", (c) => c.text("in"));
    statuses.push((await app.fetch(new Request("http://localhost/"))).status);
  }
  return statuses;
}

acrossReleases(
  "A bare `app.fetch()` is not a local client",
  { now: [403, 403], "0.5.0": [403, 403] },
  (release) => unitTest(release, {}),
);

acrossReleases(
  "`fallbackAddress` makes a bare `app.fetch()` a local client",
  { now: [200, 200], "0.4.0": [200, 200] },
  (release) => unitTest(release, onlyNow(release, LOCAL)),
);

/** Runs `work` with a function that moves `Date.now()` on. */
async function withClock(work) {
  const { now } = Date;
  let timeMs = now();
  Date.now = () => timeMs;
  try {
    return await work((stepMs) => timeMs += stepMs);
  } finally {
    Date.now = now;
  }
}

const cookieOf = (response) => response.headers.get("set-cookie")?.split(";")[0];

function withLogin(app) {
  return app
    .get("/me", (c) => c.text(c.get("session").get("user") ?? "nobody"))
    .get("/login", (c) => {
      c.get("session").set("user", "ada");
      return c.text("In");
    })
    .get("/logout", (c) => {
      c.get("session").destroy();
      return c.text("Out");
    });
}

corrected(
  "A session that could not be renewed turned a committed write into a 500",
  { now: [201, 500], "0.5.0": [500, 500], "0.4.0": [201, 500] },
  (release) =>
    withClock(async (advance) => {
      const { App, session } = await release.load("web");
      const store = new Map();
      const app = withLogin(new App({ logError() {} }).use(session({ store, ttlMs: 60_000 })))
        .post("/tickets", (c) => c.text("made", 201))
        .post("/theme", (c) => {
          c.get("session").set("theme", "dark");
          return c.text("saved");
        });
      const init = { method: "POST", headers: { cookie: cookieOf(await app.request("/login")) } };

      advance(1_000);
      store.set = () => Promise.reject(new Error("The store is full"));
      return [
        (await app.request("/tickets", init)).status,
        (await app.request("/theme", init)).status,
      ];
    }),
);

/** Returns who the browser is after a logout at one replica during a request to another. */
function afterLogoutElsewhere(release, options) {
  return withClock(async (advance) => {
    const { App, session } = await release.load("web");
    const [first, second] = [1, 2]
      .map(() => withLogin(new App().use(session({ keys: KEYS, ttlMs: 20_000, ...options }))));
    const loggedOut = Promise.withResolvers();
    first.get("/slow", (c) => loggedOut.promise.then(() => c.text("Done")));
    const headers = { cookie: cookieOf(await first.request("/login")) };

    advance(400);
    const slow = first.request("/slow", { headers });
    const emptied = cookieOf(await second.request("/logout", { headers }));
    advance(200);
    loggedOut.resolve();

    const cookie = cookieOf(await slow) ?? emptied;
    return await (await second.request("/me", { headers: { cookie } })).text();
  });
}

acrossReleases(
  "By default, a cookie is renewed after 1% of `ttlMs`",
  { now: "ada", "0.5.0": "ada" },
  (release) => afterLogoutElsewhere(release, {}),
);

acrossReleases(
  "With `renewAfterMs` at half of `ttlMs`, a young session's logout holds on another replica",
  { now: "nobody", "0.4.0": "nobody" },
  (release) => afterLogoutElsewhere(release, onlyNow(release, { renewAfterMs: 10_000 })),
);

/** Returns what middleware finds under the result of `next()`, with and without an earlier header. */
async function notesFound(release, options) {
  const { App, CoreApp } = await release.load("web");
  const found = [];
  for (const [Class, isHeaderSet] of [[App, false], [App, true], [CoreApp, true]]) {
    const notes = new WeakMap();
    const app = new Class(options).use(async (c, next) => {
      if (isHeaderSet) c.header("x-early", "1");
      found.push(notes.get(await next()) ?? "none");
    }).get("/", (c) => {
      const response = c.text("Hello");
      notes.set(response, "noted");
      return response;
    });
    await app.request("/");
  }
  return found;
}

acrossReleases(
  "By default, `next()` resolves to a copy of the handler's response",
  { now: ["none", "none", "none"], "0.5.0": ["none", "none", "none"] },
  (release) => notesFound(release, {}),
);

acrossReleases(
  'With `copyResponses: "reused"`, `next()` resolves to the handler\'s response',
  { now: ["noted", "noted", "noted"], "0.4.0": ["noted", "noted", "noted"] },
  (release) => notesFound(release, onlyNow(release, { copyResponses: "reused" })),
);

corrected(
  "`c.waitUntil(server.close())` waited for itself until `shutdownTimeoutMs`",
  { now: [0, 0], "0.5.0": [1, 1], "0.4.0": [0, 0] },
  async (release) => {
    const { App, serve } = await release.load("web");
    const timeouts = [];
    for (const stop of [(server) => server.close(), (server) => server.close().then(() => {})]) {
      const entries = [];
      const app = new App().get("/", (c) => {
        c.waitUntil(stop(server));
        return c.text("Stopping");
      });
      const log = (entry) => entries.push(entry);
      const server = serve({ port: 0, shutdownTimeoutMs: 500, log }, app);

      await (await fetch(server.url)).text();
      await server.finished;
      timeouts.push(entries.filter(({ tasks }) => tasks !== undefined).length);
    }
    return timeouts;
  },
);

/** Returns whether a stream gets a tag that ends after `ending()`, or once it has been responded with. */
async function isTagged(release, options, ending) {
  const { App, etag } = await release.load("web");
  const responded = Promise.withResolvers();
  const body = new ReadableStream({
    async start(controller) {
      await (ending?.() ?? responded.promise);
      controller.enqueue(new TextEncoder().encode("A report"));
      controller.close();
    },
  });

  const response = await new App().use(etag(options)).get("/", (c) => c.body(body)).request("/");
  responded.resolve();
  await response.text();
  return response.headers.has("etag");
}

acrossReleases(
  "By default, `etag()` does not hold back a slow stream",
  { now: false, "0.5.0": false },
  (release) => isTagged(release, {}),
);

acrossReleases(
  "With `waitMs: Infinity`, `etag()` tags a slow stream",
  { now: true, "0.4.0": true },
  (release) => isTagged(release, onlyNow(release, { waitMs: Infinity }), () => sleep(400)),
);

/** A worker of a cluster that serves on a port which its primary process has taken. */
const CLUSTER = `
  import cluster from "node:cluster";
  import { once } from "node:events";
  import { createServer } from "node:net";

  const respond = () => new Response("Hello");
  const options = JSON.parse(process.argv[2]);

  if (cluster.isPrimary) {
    const taken = createServer().listen(0, "127.0.0.1");
    await once(taken, "listening");
    await once(cluster.fork({ TAKEN: taken.address().port }), "exit");
    taken.close();
  } else {
    const report = (outcome) => process.stdout.write(outcome, () => process.exit());
    process.on("uncaughtException", (error) => report("uncaught " + error.code));
    try {
      groundwork.serve({ port: Number(process.env.TAKEN), ...options }, respond);
    } catch (error) {
      report("caught " + error.code);
    }
  }
`;

const inCluster = (release, options) => runOnNode(release, "web", CLUSTER, JSON.stringify(options));

acrossReleases(
  "By default, a cluster's worker binds its port after `serve()` has returned",
  { now: "uncaught in_use", "0.5.0": "uncaught in_use" },
  (release) => inCluster(release, {}),
);

acrossReleases(
  "With `exclusive: true`, a cluster's worker binds its port in `serve()`",
  { now: "caught in_use", "0.5.0": "caught in_use", "0.4.0": "caught in_use" },
  (release) => inCluster(release, release.version === "0.4.0" ? {} : { exclusive: true }),
);
