// @ts-nocheck: tests need no type annotations
import { assertEquals } from "@std/assert";
import { dirname, join } from "@std/path";
import { temporaryFolder } from "../../_internal/testing/folders.ts";
import { ifAllowed } from "../../_internal/testing/permissions.ts";
import { collectWarnings } from "../../_internal/testing/warnings.ts";
import { App, basicAuth, cors, every, redirectToHttps, staticFiles } from "../mod.ts";

const textOrStatus = (response) => response.ok ? response.text() : response.status;

const withRoute = (app) => app.get("/api", (c) => c.text("route"));

/** Ways to put a middleware below `/red`, and whether they remove that prefix from a file's path. */
const BELOW_RED = [
  [false, (files) => new App().route("/red", withRoute(new App().use(files)))],
  [false, (files) => new App().route("/:team", withRoute(new App().use(files)))],
  [false, (files, app = new App()) => withRoute(app.group("/red").use(files)) && app],
  [false, (files, app = new App()) => app.group("/red").use(files) && app],
  [false, (files, app = new App()) => app.group("/:team").use(files) && app],
  [true, (files, app = new App()) => app.group("/red").use("/*", files) && app],
  [true, (files, app = new App()) => app.group("/red").get("/*", files) && app],
  [true, (files) => new App().route("/red", new App().use(files))],
  [true, (files) => new App().mount("/red", withRoute(new App().use(files)))],
];

for (const files of [["blue/a.txt"], ["blue/a.txt", "red/b.txt"]]) {
  ifAllowed.test(`Below a prefix, a path names the same file whatever the root holds: ${files.join(", ")}`, async () => {
    using _warnings = collectWarnings();
    using folder = temporaryFolder();
    for (const file of files) {
      Deno.mkdirSync(dirname(join(folder.path, file)), { recursive: true });
      Deno.writeTextFileSync(join(folder.path, file), file);
    }

    const actual = await Promise.all(BELOW_RED.map(([, build]) => {
      const app = build(staticFiles({ root: folder.path }));
      const paths = ["/red/blue/a.txt", "/red/b.txt"];
      return Promise.all(paths.map((path) => app.request(path).then(textOrStatus)));
    }));
    assertEquals(
      actual,
      BELOW_RED.map(([removes]) => removes ? ["blue/a.txt", 404] : [404, files[1] ?? 404]),
    );
  });
}

Deno.test("A redirect of a mounted application stays in its mount", async () => {
  const inner = new App({ trailingSlash: "redirect" }).get("/about", (c) => c.text("About"));
  const app = new App().mount("/m", inner.fetch).mount("/s", redirectToHttps());
  const responses = await Promise.all(["/m/about/", "/s/a"].map((path) => app.request(path)));
  assertEquals(responses.map(({ headers }) => headers.get("location")), [
    "/m/about",
    "https://localhost/s/a",
  ]);
});

Deno.test("The redirect of a trailing slash has the headers of its group's `cors()`", async () => {
  const app = new App({ trailingSlash: "redirect" });
  const api = app.group("/api").use(cors({ origin: "*" })).get("/items", (c) => c.json([]));
  api.use(basicAuth({ users: { ada: "secret" } })).get("/orders", (c) => c.json([]));

  const { headers, status } = await app.request("/api/items/", {
    headers: { origin: "https://a.test" },
  });
  assertEquals([headers.get("access-control-allow-origin"), status], ["*", 308]);
});

Deno.test("A group's middleware runs once for a redirected slash, and the root's sees no route at first", async () => {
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
  assertEquals(seen, [[undefined, {}], ["/a/:id", { id: "7" }], "group"]);
});

Deno.test("A slash is redirected although the origin function of `cors()` needs its group's middleware", async () => {
  const app = new App({ trailingSlash: "redirect" });
  app.group("/a")
    .use((c, next) => {
      c.set("origins", ["https://a.test"]);
      return next();
    })
    .use(cors({ origin: (origin, c) => c.get("origins").includes(origin) }))
    .get("/items", (c) => c.text(""));
  const actual = (await app.request("/a/items/", { headers: { origin: "https://a.test" } })).status;
  assertEquals(actual, 308);
});

Deno.test("A group's guard that goes by the route lets the redirect of a trailing slash pass", async () => {
  const app = new App({ trailingSlash: "redirect" });
  const isAllowed = (c) => c.pattern === "/api/items/:id" && c.params.id === "7";
  app.group("/api")
    .use((c, next) => isAllowed(c) ? next() : c.text("", 403))
    .get("/items/:id", (c) => c.text(""));

  const { status, headers } = await app.request("/api/items/7/");
  assertEquals([status, headers.get("location")], [308, "/api/items/7"]);
});
