// @ts-nocheck: tests need no type annotations
/** Programs with prefixes, forms, cookies and shutdowns, on this commit and on 0.5.0. */
// Needs Deno: it imports the source of earlier releases.
import { dirname, join } from "@std/path";
import { gzipSync } from "node:zlib";
import { z } from "npm:zod@4.6.7";
import { temporaryFolder } from "../../../_internal/testing/folders.ts";
import { until } from "../../../_internal/testing/until.ts";
import { collectWarnings } from "../../../_internal/testing/warnings.ts";
import { acrossReleases, corrected } from "./releases.ts";

const PATIENT = { port: 0, shutdownTimeoutMs: 120_000, log() {} };
const both = (result) => ({ now: result, "0.5.0": result });
const textOrStatus = (response) => response.ok ? response.text() : response.status;

/**
 * Shuts a server down, and returns whether it waited for a handler that is held up by `gate`. This
 * commit is given a moment to end too early. An earlier release is given all the time that it needs.
 */
async function waitsFor({ version }, server, gate) {
  let isClosed = false;
  const closed = server.close().then(() => isClosed = true);
  await until(() => version === "now" ? server.stats().connections === 0 : isClosed);
  await new Promise((resolve) => setTimeout(resolve, 50));

  const hasWaited = !isClosed;
  gate.resolve();
  await closed;
  return hasWaited;
}

const patientOn = ({ version }) => ({
  ...PATIENT,
  ...version === "now" && { handlerGraceMs: 120_000 },
});

corrected(
  "A shutdown did not wait for WebSocket handlers, so received messages were lost",
  { now: true, "0.5.0": false },
  async (release) => {
    const { App, connectWebSocket, serve } = await release.load("web");
    const gate = Promise.withResolvers();
    const app = new App().ws("/", (socket) => socket.onMessage(() => gate.promise));
    const server = serve(patientOn(release), app);

    await using socket = await connectWebSocket(server.url);
    socket.send("a");
    await socket.ping();
    return await waitsFor(release, server, gate);
  },
);

corrected(
  "A shutdown did not wait for an HTTP/2 request whose client had left",
  { now: true, "0.5.0": false },
  async (release) => {
    const { HttpClient, serve } = await release.load("web");
    const { http2 } = await release.load("web/http2");
    const gate = Promise.withResolvers();
    const left = new AbortController();
    const server = serve({ ...patientOn(release), http2: http2() }, () => {
      left.abort();
      return gate.promise.then(() => new Response("Saved"));
    });

    const client = new HttpClient({ http2: true });
    await client.request(server.url, { signal: left.signal }).catch(() => {});
    await client.close();
    return await waitsFor(release, server, gate);
  },
);

acrossReleases(
  "Behind a wrapper, a finite event stream is sent whole during a shutdown",
  both("data: 1\n\ndata: 2\n\n"),
  async (release) => {
    const { App, serve } = await release.load("web");
    let closing;
    const app = new App().get("/", (c) =>
      c.sse(async (stream) => {
        await stream.send({ data: 1 });
        await until(() => closing.aborted);
        await stream.send({ data: 2 });
      }));
    const server = serve(PATIENT, (request, info) => {
      closing = info.closing;
      return app.fetch(request);
    });

    const response = await fetch(server.url);
    const [text] = await Promise.all([response.text(), server.close()]);
    return text;
  },
);

acrossReleases("A shutdown ends although a handler never does", both("closed"), async (release) => {
  const { App, connectWebSocket, serve } = await release.load("web");
  const app = new App().ws("/", () => new Promise(() => {}));
  const server = serve({ ...PATIENT, shutdownTimeoutMs: Infinity }, app);

  await using socket = await connectWebSocket(server.url);
  await socket.ping();
  return await server.close().then(() => "closed");
});

acrossReleases(
  "A shutdown ends although a WebSocket's handler awaits it",
  both("closed"),
  async (release) => {
    const { App, connectWebSocket, serve } = await release.load("web");
    const outcome = Promise.withResolvers();
    const app = new App().ws("/", async (socket) => {
      await socket.receive();
      await server.close();
      outcome.resolve("closed");
    });
    const server = serve({ ...PATIENT, log() {} }, app);

    await using socket = await connectWebSocket(server.url);
    socket.send("stop");
    return await outcome.promise;
  },
);

/** Changes a session after its response, and returns the user that the cookie then stands for. */
async function afterLateChange(release, change) {
  const { App, session } = await release.load("web");
  using _warnings = collectWarnings();
  const background = [];
  let late;
  const app = new App().use(session())
    .get("/login", (c) => {
      (late = c.get("session")).set("user", "ada");
      return c.text("In");
    })
    .get("/me", (c) => c.text(c.get("session").get("user") ?? "nobody"));
  const host = { waitUntil: (work) => background.push(work) };
  const login = await app.request("/login", {}, undefined, host);

  await change(late);
  await Promise.all(background);
  const headers = { cookie: login.headers.get("set-cookie").split(";")[0] };
  return await (await app.request("/me", { headers })).text();
}

corrected(
  "A logout inside a WebSocket or a stream was never saved",
  { now: "nobody", "0.5.0": "ada" },
  (release) => afterLateChange(release, (session) => session.destroy()),
);

acrossReleases(
  "Another late change of a session neither throws nor is saved",
  both("ada"),
  (release) => afterLateChange(release, (session) => session.set("user", "grace")),
);

async function cookiesOf(release, handle) {
  const { App } = await release.load("web");
  const app = new App({ logError() {} }).get("/", (c) => handle(c) ?? c.text(""));
  const response = await app.request("/");
  return response.ok ? response.headers.getSetCookie() : response.status;
}

corrected(
  "A cookie was lost if another of its name had a different path or domain",
  { now: 2, "0.5.0": 1 },
  async (release) =>
    (await cookiesOf(release, (c) => {
      c.deleteCookie("sid", { path: "/" });
      c.deleteCookie("sid", { path: "/admin" });
    })).length,
);

corrected(
  "A cookie named `__Host-…` or `__Secure-…` was sent in a form that browsers drop",
  {
    now: [["__Host-id=1; Path=/; HttpOnly; Secure; SameSite=Lax"], 500],
    "0.5.0": [
      ["__Host-id=1; Path=/; HttpOnly; SameSite=Lax"],
      ["__Host-id=1; Path=/app; HttpOnly; Secure; SameSite=Lax"],
    ],
  },
  async (release) => [
    await cookiesOf(release, (c) => c.setCookie("__Host-id", "1")),
    await cookiesOf(release, (c) => c.setCookie("__Host-id", "1", { secure: true, path: "/app" })),
  ],
);

async function policyOf(release, url, names) {
  const web = await release.load("web");
  const app = new web.App().use(...names.map((name) => web[name]())).get(
    "/",
    (c) => c.html("<form>"),
  );
  return (await app.request(url)).headers.get("referrer-policy");
}

corrected(
  "`secureHeaders()` with `csrf()` refused the application's own forms on plain HTTP",
  { now: "same-origin", "0.5.0": "no-referrer" },
  (release) => policyOf(release, "http://desk.test/", ["secureHeaders", "csrf"]),
);

acrossReleases(
  "Everywhere else, the referrer policy stays",
  both(["no-referrer", "no-referrer", "no-referrer", null]),
  async (release) => [
    await policyOf(release, "https://desk.test/", ["secureHeaders", "csrf"]),
    await policyOf(release, "http://localhost/", ["secureHeaders", "csrf"]),
    await policyOf(release, "http://desk.test/", ["secureHeaders"]),
    await policyOf(release, "http://desk.test/", ["csrf"]),
  ],
);

const withRoute = (app) => app.get("/api", (c) => c.text("route"));

/** Ways to put a middleware below `/red`, and whether they remove that prefix from a file's path. */
const BELOW_RED = [
  [false, (App, files) => new App().route("/red", withRoute(new App().use(files)))],
  [false, (App, files) => new App().route("/:team", withRoute(new App().use(files)))],
  [false, (App, files, app = new App()) => withRoute(app.group("/red").use(files)) && app],
  [false, (App, files, app = new App()) => app.group("/red").use(files) && app],
  [false, (App, files, app = new App()) => app.group("/:team").use(files) && app],
  [true, (App, files, app = new App()) => app.group("/red").use("/*", files) && app],
  [true, (App, files, app = new App()) => app.group("/red").get("/*", files) && app],
  [true, (App, files) => new App().route("/red", new App().use(files))],
  [true, (App, files) => new App().mount("/red", withRoute(new App().use(files)))],
];

for (const files of [["blue/a.txt"], ["blue/a.txt", "red/b.txt"]]) {
  acrossReleases(
    `Below a prefix, a path names the same file whatever the root holds: ${files.join(", ")}`,
    both(BELOW_RED.map(([removes]) => removes ? ["blue/a.txt", 404] : [404, files[1] ?? 404])),
    async (release) => {
      const { App, staticFiles } = await release.load("web");
      using _warnings = collectWarnings();
      using folder = temporaryFolder();
      for (const file of files) {
        Deno.mkdirSync(dirname(join(folder.path, file)), { recursive: true });
        Deno.writeTextFileSync(join(folder.path, file), file);
      }

      return await Promise.all(BELOW_RED.map(([, build]) => {
        const app = build(App, staticFiles({ root: folder.path }));
        const paths = ["/red/blue/a.txt", "/red/b.txt"];
        return Promise.all(paths.map((path) => app.request(path).then(textOrStatus)));
      }));
    },
  );
}

corrected(
  "A redirect of a mounted application left its mount",
  { now: ["/m/about", "https://localhost/s/a"], "0.5.0": ["/about", "https://localhost/a"] },
  async (release) => {
    const { App, redirectToHttps } = await release.load("web");
    const inner = new App({ trailingSlash: "redirect" }).get("/about", (c) => c.text("About"));
    const app = new App().mount("/m", inner.fetch).mount("/s", redirectToHttps());
    const responses = await Promise.all(["/m/about/", "/s/a"].map((path) => app.request(path)));
    return responses.map(({ headers }) => headers.get("location"));
  },
);

corrected(
  "The redirect of a trailing slash lacked the headers of its group's `cors()`",
  { now: ["*", 308], "0.5.0": [null, 308] },
  async (release) => {
    const { App, basicAuth, cors } = await release.load("web");
    const app = new App({ trailingSlash: "redirect" });
    const api = app.group("/api").use(cors({ origin: "*" })).get("/items", (c) => c.json([]));
    api.use(basicAuth({ users: { ada: "secret" } })).get("/orders", (c) => c.json([]));

    const { headers, status } = await app.request("/api/items/", {
      headers: { origin: "https://a.test" },
    });
    return [headers.get("access-control-allow-origin"), status];
  },
);

acrossReleases(
  "A group's middleware runs once for a redirected slash, and the root's sees no route at first",
  both([[undefined, {}], ["/a/:id", { id: "7" }], "group"]),
  async (release) => {
    const { App, cors, every } = await release.load("web");
    const seen = [];
    const noting = (describe) => (c, next) => {
      seen.push(describe(c));
      return next();
    };
    const app = new App({ trailingSlash: "redirect" });
    app.use(noting((c) => [c.pattern, { ...c.params }]));
    app.group("/a").use(every(cors(), noting(() => "group"))).get("/:id", (c) => c.text(""));

    const { headers } = await app.request("/a/7/");
    await app.request(headers.get("location"));
    return seen;
  },
);

acrossReleases(
  "A slash is redirected although the origin function of `cors()` needs its group's middleware",
  both(308),
  async (release) => {
    const { App, cors } = await release.load("web");
    const app = new App({ trailingSlash: "redirect" });
    app.group("/a")
      .use((c, next) => {
        c.set("origins", ["https://a.test"]);
        return next();
      })
      .use(cors({ origin: (origin, c) => c.get("origins").includes(origin) }))
      .get("/items", (c) => c.text(""));
    return (await app.request("/a/items/", { headers: { origin: "https://a.test" } })).status;
  },
);

acrossReleases(
  "A group's guard that goes by the route lets the redirect of a trailing slash pass",
  both([308, "/api/items/7"]),
  async (release) => {
    const { App } = await release.load("web");
    const app = new App({ trailingSlash: "redirect" });
    const isAllowed = (c) => c.pattern === "/api/items/:id" && c.params.id === "7";
    app.group("/api")
      .use((c, next) => isAllowed(c) ? next() : c.text("", 403))
      .get("/items/:id", (c) => c.text(""));

    const { status, headers } = await app.request("/api/items/7/");
    return [status, headers.get("location")];
  },
);

corrected(
  "After a form had been read, its body was gone",
  { now: "a=1", "0.5.0": 500 },
  async (release) => {
    const { App, validate } = await release.load("web");
    const handler = validate({ form: (form) => form }, async (c) => c.text(await c.req.text()));
    const init = { method: "POST", body: new URLSearchParams({ a: "1" }) };
    return await textOrStatus(
      await new App({ logError() {} }).post("/", handler).request("/", init),
    );
  },
);

/** Sends a form whose one input is empty, and returns the kind of value that the handler gets. */
async function emptyInput(release, isFile, schema) {
  const { App, validate } = await release.load("web");
  using _warnings = collectWarnings();
  const handler = validate(
    { form: z.object({ a: schema }) },
    (c, { form }) => c.text(typeof form.a),
  );
  const head = `Content-Disposition: form-data; name="a"${isFile ? '; filename=""' : ""}`;
  const response = await new App().post("/", handler).request("/", {
    method: "POST",
    headers: { "content-type": "multipart/form-data; boundary=b" },
    body: `--b\r\n${head}\r\n\r\n\r\n--b--\r\n`,
  });
  return await textOrStatus(response);
}

acrossReleases(
  "A schema runs once, and gets the empty inputs of its form",
  both([400, "object", 400, 400, "undefined", ["object", 1]]),
  async (release) => {
    let runs = 0;
    const counted = z.any().refine(() => ++runs).optional();
    const ifChosen = z.preprocess((file) => file.size ? file : undefined, z.file().optional());
    return [
      await emptyInput(release, true, z.file().mime(["image/png"]).optional()),
      await emptyInput(release, true, z.file().optional()),
      await emptyInput(release, false, z.email().optional()),
      await emptyInput(release, false, z.string().min(1).optional()),
      await emptyInput(release, true, ifChosen),
      [await emptyInput(release, true, counted), runs],
    ];
  },
);

acrossReleases(
  "An empty input that its schema takes or needs stays as it is",
  both(["string", "number", "object", 400]),
  async (release) => [
    await emptyInput(release, false, z.string().optional()),
    await emptyInput(release, false, z.coerce.number().optional()),
    await emptyInput(release, true, z.file()),
    await emptyInput(release, false, z.email()),
  ],
);

corrected(
  "OpenAPI described an upload as any value, and offered it in a URL-encoded form",
  {
    now: { "multipart/form-data": "binary" },
    "0.5.0": { "multipart/form-data": undefined, "application/x-www-form-urlencoded": undefined },
  },
  async (release) => {
    const { App, validate } = await release.load("web");
    const { openApi } = await release.load("web/openapi");
    const form = z.object({ photo: z.instanceof(File) });
    const app = new App().post("/", validate({ form }, (c) => c.text("")));

    const { content } = openApi(app, { title: "Photos", version: "1" }).paths["/"].post.requestBody;
    return Object.fromEntries(
      Object.entries(content).map(([type, { schema }]) => [type, schema.properties.photo.format]),
    );
  },
);

acrossReleases(
  "A fetched, compressed response is passed on as the manual says",
  both(["Hello", "Hello"]),
  async (release) => {
    const { App, serve } = await release.load("web");
    const headers = { "content-encoding": "gzip" };
    await using upstream = serve(PATIENT, () => new Response(gzipSync("Hello"), { headers }));
    const app = new App()
      .get("/same", (c) => {
        c.header("x-from", "upstream");
        return fetch(upstream.url);
      })
      .get("/copy", async () => {
        const response = await fetch(upstream.url);
        const copy = new Response(response.body, response);
        for (const name of ["content-encoding", "content-length"]) copy.headers.delete(name);
        return copy;
      });

    await using server = serve(PATIENT, app);
    return await Promise.all(
      ["/same", "/copy"].map((path) => fetch(server.url + path).then(textOrStatus)),
    );
  },
);
