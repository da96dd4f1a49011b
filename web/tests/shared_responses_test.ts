// @ts-nocheck: tests need no type annotations
import { assertEquals } from "@std/assert";
import { ifAllowed } from "../../_internal/testing/permissions.ts";
import { App, HttpClient, HttpError, serve, session } from "../mod.ts";

/** Logs in whoever sends a name. */
function createApp() {
  return new App().use(session({ keys: ["sixteen characters"] }), (c, next) => {
    if (c.query("name")) c.get("session").set("user", c.query("name"));
    return next();
  });
}

async function cookiesOfAdaAndGuest(app) {
  const responses = [await app.request("/?name=ada"), await app.request("/")];
  return responses.map(({ headers }) => headers.getSetCookie().length);
}

Deno.test("a constant response is never changed, however it is given", async () => {
  const constant = new Response(null, { status: 204, headers: { "x-own": "1" } });
  const reject = () => Promise.reject(constant);
  const apps = [
    createApp().get("/", () => constant),
    createApp().get("/", reject),
    createApp().get("/", (c) => void (c.res = constant)),
    createApp().use(() => constant),
    createApp().notFound(() => constant),
    createApp().mount("/", () => constant),
    createApp().onError(() => constant).get("/", () => Promise.reject(new HttpError(404))),
  ];

  for (const app of apps) {
    assertEquals(await cookiesOfAdaAndGuest(app), [1, 0]);
    assertEquals([...constant.headers], [["x-own", "1"]]);
  }
});

Deno.test("a response that middleware keeps from `next()` passes on no cookie", async () => {
  let kept;
  const app = createApp().use((_c, next) => kept ??= next()).get("/", (c) => c.body(null, 204));

  assertEquals(await cookiesOfAdaAndGuest(app), [1, 0]);
  const outer = new App().use((_c, next) => next()).mount("/", app);
  assertEquals(await cookiesOfAdaAndGuest(outer), [1, 0]);
});

Deno.test("a clone that middleware keeps passes on no cookie", async () => {
  const setEarly = (c, next) => {
    if (c.query("name")) c.setCookie("user", c.query("name"));
    return next();
  };
  const appendLate = async (c, next) => {
    const response = await next();
    if (c.query("name")) response.headers.append("set-cookie", `user=${c.query("name")}`);
    return response;
  };

  for (const outer of [setEarly, appendLate]) {
    for (const keep of [(response) => response.clone(), (response) => response]) {
      let kept;
      const cache = async (_c, next) => {
        if (kept !== undefined) return kept.clone();
        const response = await next();
        kept = keep(response);
        return response;
      };
      const app = new App().use(outer, cache).get("/", (c) => c.body(null, 204));
      assertEquals(await cookiesOfAdaAndGuest(app), [1, 0], `${outer.name}, ${keep}`);
    }
  }
});

Deno.test("a header that is set after the response has left changes no constant", async () => {
  const constant = new Response(null);
  let context;
  const app = new App().get("/", (c) => {
    context = c;
    return constant;
  });

  await app.request("/");
  context.setCookie("late", "1");
  assertEquals([...constant.headers], []);
});

Deno.test("middleware sees a handler's notes, and may change a response it has assigned", async () => {
  const app = new App().use(async (c, next) => {
    const { note } = await next();
    const replacement = new Response("new");
    c.res = replacement;
    replacement.headers.set("x-note", note);
  }).get("/", (c) => Object.assign(c.text("old"), { note: "kept" }));

  assertEquals((await app.request("/")).headers.get("x-note"), "kept");
});

ifAllowed.test("a cached `c.json()` reaches a guest without the previous user's cookie", async () => {
  let cached;
  await using server = serve({ port: 0 }, createApp().get("/", (c) => cached ??= c.json([1])));
  await using client = new HttpClient();

  const seen = [];
  for (const [method, query] of [["GET", "?name=ada"], ["HEAD", ""], ["GET", ""]]) {
    const response = await client.request(`${server.url}/${query}`, { method });
    seen.push([response.headers.has("set-cookie"), await response.text()]);
  }
  assertEquals(seen, [[true, "[1]"], [false, ""], [false, "[1]"]]);
});

Deno.test("middleware sees the class of a handler's response", async () => {
  class Page extends Response {
    title = "Tea";
    heading() {
      return `# ${this.title}`;
    }
  }
  const app = new App().use(async (c, next) => {
    const response = await next();
    if (response instanceof Page) c.header("x-heading", response.heading());
  }).get("/", () => new Page("Green"));

  const response = await app.request("/");
  assertEquals([response.headers.get("x-heading"), await response.text()], ["# Tea", "Green"]);
});

for (
  const [name, handler, type] of [
    ["c.text()", (c) => c.text("a"), "text/plain;charset=UTF-8"],
    ["c.json()", (c) => c.json(1), "application/json"],
    ["new Response()", () => new Response("a"), "text/plain;charset=UTF-8"],
    ["Response.json()", () => Response.json(1), "application/json"],
  ]
) {
  Deno.test(`a middleware's clone of \`${name}\` keeps its content type`, async () => {
    const app = new App().use(async (_, next) => (await next()).clone()).get("/", handler);

    assertEquals((await app.request("/")).headers.get("content-type"), type);
  });
}

ifAllowed.test("a handler's clone of its response keeps the content type", async () => {
  const types = {
    json: "application/json",
    text: "text/plain;charset=UTF-8",
    html: "text/html; charset=utf-8",
  };
  for (const [helper, type] of Object.entries(types)) {
    for (const init of [undefined, 201, {}, { status: 200 }, { headers: { "x-a": "b" } }]) {
      const app = new App().get("/", (c) => c[helper]("a", init).clone());
      await using server = serve({ port: 0 }, app);

      for (const response of [await app.request("/"), await fetch(server.url)]) {
        await response.text();
        assertEquals(response.headers.get("content-type"), type);
      }
    }
  }
});

/** A handler keeps its response, and `middleware` gets that and the result of `next()`. */
function appThatKeeps(makeBody, middleware) {
  return new App()
    .use(async (c, next) => {
      c.header("set-cookie", "user=ada");
      const response = await next();
      return await middleware(c.get("kept"), response);
    })
    .get("/", (c) => {
      c.set("kept", new Response(makeBody(), { status: 201, headers: { "x-own": "1" } }));
      return c.get("kept");
    });
}

for (
  const [name, makeBody] of [
    ["a text", () => "a"],
    ["a blob", () => new Blob(["a"])],
    ["a stream", () => new Blob(["a"]).stream().pipeThrough(new TransformStream())],
  ]
) {
  ifAllowed.test(`middleware may clone the response with ${name} that a handler kept`, async () => {
    const middlewares = [
      async (kept, response) => {
        const clone = kept.clone();
        const { status, headers } = clone;
        assertEquals([status, headers.get("x-own"), headers.getSetCookie()], [201, "1", []]);
        assertEquals([await clone.text(), await kept.clone().text()], ["a", "a"]);
        return response;
      },
      async (kept, response) => {
        assertEquals([await response.clone().text(), await kept.clone().text()], ["a", "a"]);
        return kept;
      },
      async (kept) => {
        const clone = kept.clone();
        assertEquals([await kept.text(), kept.bodyUsed], ["a", true]);
        return clone;
      },
    ];

    for (const middleware of middlewares) {
      const app = appThatKeeps(makeBody, middleware);
      await using server = serve({ port: 0 }, app);

      for (const response of [await app.request("/"), await fetch(server.url)]) {
        const seen = [response.status, response.headers.get("set-cookie"), await response.text()];
        assertEquals(seen, [201, "user=ada", "a"]);
      }
    }
  });
}

Deno.test("a response that middleware rebuilds from kept headers passes on no cookie", async () => {
  const set = (c) => c.query("name") && c.setCookie("user", c.query("name"));
  const setEarly = (c, next) => (set(c), next());
  const append = async (c, next) => {
    const response = await next();
    if (c.query("name")) response.headers.append("set-cookie", "user=ada");
    return response;
  };
  const keepers = [
    (response) => {
      const kept = new Response(response.body, response);
      return () => kept.clone();
    },
    ({ headers }) => {
      const stored = JSON.stringify([...headers]);
      return () => new Response("page", { headers: JSON.parse(stored) });
    },
  ];

  for (const keep of keepers) {
    for (const order of [(cache) => [setEarly, cache], (c) => [c, setEarly], (c) => [c, append]]) {
      let read;
      const cache = async (_c, next) => (read ??= keep(await next()))();
      const app = new App().use(...order(cache)).get("/", (c) => c.text("page"));

      const responses = [await app.request("/?name=ada"), await app.request("/")];
      const names = responses.map(({ headers }) => [...headers.keys()]);
      assertEquals(names, [["content-type", "set-cookie"], ["content-type"]], `${keep}, ${order}`);
    }
  }
});

ifAllowed.test("a response keeps its `Content-Length` after middleware has read a clone", async () => {
  const handlers = [
    (c) => c.text("page"),
    (c) => c.text("page", 201, { "x-a": "b" }),
    (c) => (c.setCookie("a", "b"), c.text("page")),
    () => new Response("page"),
    () => new Response(new TextEncoder().encode("page")),
  ];
  const peek = async (_c, next) => {
    const response = await next();
    assertEquals(response.body && await response.clone().text(), "page");
    return response;
  };

  await using client = new HttpClient();
  for (const handler of handlers) {
    const app = new App().use(peek).get("/", handler);
    await using ours = serve({ port: 0 }, app);
    await using denos = Deno.serve({ port: 0, hostname: "127.0.0.1", onListen() {} }, app.fetch);

    for (const port of [ours.port, denos.addr.port]) {
      const response = await client.request(`http://127.0.0.1:${port}`);
      const seen = [response.headers.get("content-length"), await response.text()];
      assertEquals(seen, ["4", "page"], `${handler}`);
    }
  }
});
