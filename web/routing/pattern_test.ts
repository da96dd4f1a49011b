import { assertEquals, assertThrows } from "@std/assert";
import { App } from "../app.ts";
import { client } from "../client.ts";
import { openApi } from "../openapi.ts";
import { coverageOf } from "../openapi/coverage.ts";
import { Router } from "../router.ts";
import { parsePattern } from "./pattern.ts";

const MATCHES: [pattern: string, path: string, params: Record<string, string> | undefined][] = [
  ["/jobs:purge", "/jobs:purge", {}],
  ["/jobs:purge", "/jobs%3Apurge", {}],
  ["/jobs:purge", "/jobs:list", undefined],
  ["/jobs/:id:cancel", "/jobs/7:cancel", { id: "7" }],
  ["/jobs/:n:cancel", "/jobs/7:start", undefined],
  ["/urn:a:b", "/urn:a:b", {}],
  ["/12:30", "/12:30", {}],
  ["/v:version", "/v2", { version: "2" }],
  ["/page:n{[0-9]+}", "/page2", { n: "2" }],
  ["/urn%3A:id", "/urn%3A7", { id: "7" }],
  ["/:user-id", "/7", { "user-id": "7" }],
  ["/:from-:to", "/a-b", { from: "a", to: "b" }],
  ["/:from-:to", "/a-b-c", { from: "a-b", to: "c" }],
  ["/:from-:to", "/a-b-", undefined],
  ["/:from-:to", "/-b", undefined],
  ["/:lat,:lng/:zoom", "/1.5,-2/3", { lat: "1.5", lng: "-2", zoom: "3" }],
  ["/:a-:b.json", "/1-2-3.4.json", { a: "1-2", b: "3.4" }],
  ["/:id.json", "/a.json.json", { id: "a.json" }],
  ["/:id.json", "/caf%C3%A9.json", { id: "café" }],
  ["/:id.json", "/.json", undefined],
  ["/:id.json", "/a/b.json", undefined],
  ["/@:user.json", "/@ada.json", { user: "ada" }],
  ["/v:major.:minor", "/v1.2", { major: "1", minor: "2" }],
];

for (const matcher of ["tree", "compiled"] as const) {
  Deno.test(`The ${matcher} matcher tells the text of a segment from its parameters`, () => {
    for (const [pattern, path, expected] of MATCHES) {
      const match = new Router({ matcher }).add("GET", pattern, 1).match("GET", path);
      assertEquals(match && { ...match.params }, expected, `${pattern} on ${path}`);
    }
  });

  Deno.test(`The ${matcher} matcher prefers the longest ending, and backtracks`, () => {
    const router = new Router({ matcher });
    for (
      const pattern of ["/f/:all", "/f/:name.:type", "/f/:id.json", "/f/:all/raw", "/f/a.json"]
    ) {
      router.add("GET", pattern, 1);
    }
    const long = "-.".repeat(50_000);
    const paths = {
      "/f/a.json": {},
      "/f/7.json": { id: "7" },
      "/f/a.tar.gz": { name: "a.tar", type: "gz" },
      "/f/7": { all: "7" },
      "/f/7.gz/raw": { all: "7.gz" },
      [`/f/${long}.json`]: { id: long },
    };
    for (const [path, params] of Object.entries(paths)) {
      assertEquals({ ...router.match("GET", path)!.params }, params);
    }
  });
}

Deno.test("`client()` reads a pattern as the router does", async () => {
  for (const [pattern, , params] of MATCHES.filter((row) => row[2] !== undefined)) {
    const app = new App().get(pattern, (c) => c.json(c.params));
    const api = client<never>("http://localhost", { fetch: app.request });
    const response = await Reflect.apply(api.get, api, [pattern, { params }]);
    assertEquals(await response.json(), params, pattern);
  }
});

Deno.test("`client()` refuses a value that the router would cut", () => {
  const app = new App().get("/:from-:to", (c) => c.json(c.params));
  const api = client<typeof app>("http://localhost", { fetch: app.request });
  const params = { from: "a", to: "b-c" };
  assertThrows(() => api.get("/:from-:to", { params }), TypeError, 'contains the separator "-"');
});

Deno.test("`openApi()` describes each parameter of a segment", () => {
  const app = new App();
  for (const pattern of ["/:id", "/:id.json", "/:from-:to", "/jobs:purge"]) {
    app.get(pattern, (c) => c.text(""));
  }

  const { paths } = openApi(app, { title: "Trains", version: "1" });
  assertEquals(Object.keys(paths), ["/{id}", "/{id}.json", "/{from}-{to}", "/jobs:purge"]);
  assertEquals(
    paths["/{from}-{to}"]!.get!.parameters,
    ["from", "to"].map((name) => ({
      name,
      in: "path",
      required: true,
      schema: { type: "string" },
    })),
  );
});

Deno.test("`coverageOf()` compares the text after parameters", () => {
  const rows = [
    ["/:id.json", "/:key.json", "all"],
    ["/:id.json", "/a.json", "all"],
    ["/:id.json", "/a.xml", "none"],
    ["/:id.json", "/:id", "some"],
    ["/:id", "/:id.json", "all"],
  ] as const;
  for (const [guard, route, coverage] of rows) {
    assertEquals(coverageOf(guard, parsePattern(route).forms[0]!), coverage, `${guard} ${route}`);
  }
});
