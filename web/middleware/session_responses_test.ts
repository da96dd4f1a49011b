// @ts-nocheck: tests need no type annotations
import { assertEquals } from "@std/assert";
import { App } from "../app.ts";
import { HttpError } from "../http_error.ts";
import { compress } from "./compress.ts";
import { recovery } from "./recovery.ts";
import { MemorySessionStore, session } from "./session.ts";
import { timeout } from "./timeout.ts";

const cookieOf = (response) => response.headers.getSetCookie()[0]?.split(";")[0];

for (const options of [{}, { keys: ["a secret of at least thirty-two bytes"] }]) {
  const place = options.keys ? "a cookie" : "a store";

  Deno.test(`A handler that fails saves none of the values that it has set, in ${place}`, async () => {
    async function valuesAfter(change, error = new Error("Failed")) {
      const app = new App({ logError() {} }).use(session(options));
      app.get("/start", (c) => {
        c.get("session").set("cart", [1]);
        return c.text("");
      });
      app.get("/fail", async (c) => {
        await change(c.get("session"));
        throw error;
      });
      app.get("/", (c) => c.json(c.get("session").toJSON().values));

      let cookie = cookieOf(await app.request("/start"));
      cookie = cookieOf(await app.request("/fail", { headers: { cookie } })) ?? cookie;
      return await (await app.request("/", { headers: { cookie } })).json();
    }
    const logIn = (session) => {
      session.rotate();
      session.set("user", "ada");
    };

    assertEquals(await valuesAfter(logIn), { cart: [1] });
    assertEquals(await valuesAfter((session) => session.get("cart").push(2)), { cart: [1] });
    assertEquals(await valuesAfter((session) => session.delete("cart")), {});
    assertEquals(await valuesAfter((session) => session.destroy()), {});
    const replace = (session) => (session.delete("cart"), session.set("cart", [2]));
    assertEquals(await valuesAfter(replace), {});
    assertEquals(await valuesAfter(logIn, new HttpError(401)), { cart: [1], user: "ada" });
    const saved = await valuesAfter(async (session) => {
      session.set("tries", 1);
      await session.save();
      session.set("user", "ada");
    });
    assertEquals(saved, { cart: [1], tries: 1 });
    const redirect = new Response(null, { status: 303 });
    assertEquals(await valuesAfter(logIn, redirect), { cart: [1], user: "ada" });
  });

  const shared = session(options);
  /** Returns a request's status, and the session after it. It begins with `cart` and `code`. */
  const outcomeOf = async ({ outer = [], inner = [], handler, onError, after }) => {
    const app = new App({ logError() {} })
      .get("/start", shared, (c) => {
        c.get("session").set("cart", [1]);
        c.get("session").set("code", 7);
        return c.text("");
      })
      .get("/try", ...outer, shared, ...inner, handler)
      .get("/", shared, (c) => c.json(c.get("session")));
    if (onError) app.onError(onError);

    const first = cookieOf(await app.request("/start"));
    const response = await app.request("/try", { headers: { cookie: first } });
    await after?.();
    const headers = { cookie: cookieOf(response) ?? first };
    return { status: response.status, ...await (await app.request("/", { headers })).json() };
  };
  const logInAnd = (respond) => (c) => {
    c.get("session").rotate();
    c.get("session").set("user", "ada");
    c.get("session").get("cart").push(2);
    c.get("session").delete("code");
    return respond(c);
  };
  const succeed = (c) => c.text("");
  const fail = () => Promise.reject(new Error("Failed"));
  const afterNext = (respond) => async (c, next) => (await next(), respond(c));
  const flashAndRedirect = (_, c) => {
    c.get("session").flash("error", "Failed");
    return c.redirect("/", 303);
  };

  Deno.test(`A response of 500 or more saves nothing new, whoever made it, in ${place}`, async () => {
    const sorry = (c) => c.text("Sorry", 500);
    const catcher = (c, next) => next().catch(() => sorry(c));
    const cases = {
      "the handler": { handler: logInAnd(sorry) },
      "an inner catch": { inner: [catcher], handler: logInAnd(fail) },
      "an outer catch": { outer: [catcher], handler: logInAnd(fail) },
      "an outer response": { outer: [afterNext(sorry)], handler: logInAnd(succeed) },
      "an outer error": { outer: [afterNext(fail)], handler: logInAnd(succeed) },
      "onError": {
        handler: logInAnd(() => Promise.reject(new HttpError(403))),
        onError: (_, c) => (c.get("session").set("seen", 1), sorry(c)),
      },
    };
    for (const [name, parts] of Object.entries(cases)) {
      const expected = { status: 500, values: { cart: [1] }, flashes: {} };
      assertEquals(await outcomeOf(parts), expected, name);
    }
  });

  Deno.test(`An error that inner middleware catches saves nothing new, in ${place}`, async () => {
    const catcher = (c, next) => next().catch((error) => flashAndRedirect(error, c));
    assertEquals(await outcomeOf({ inner: [catcher], handler: logInAnd(fail) }), {
      status: 303,
      values: { cart: [1] },
      flashes: { error: "Failed" },
    });
  });

  /** Middleware that takes an object before `next()`, and adds to it after an error. */
  const holding = (take, then = () => {}) => async (c, next) => {
    const held = take(c.get("session"));
    return await next().catch(() => {
      held.push(9);
      then(c.get("session"), held);
      return c.redirect("/", 303);
    });
  };
  const takeCart = (session) => session.get("cart");
  const failAfter = (change) => (c) => (change(c.get("session")), fail());

  Deno.test(`A change to an object that is held across an error is saved, in ${place}`, async () => {
    const changes = [
      () => {},
      (session) => session.set("user", "ada"),
      (session) => session.set("cart", [2]),
    ];
    const expected = { status: 303, values: { cart: [1, 9], code: 7 }, flashes: {} };
    for (const change of changes) {
      const parts = { inner: [holding(takeCart)], handler: failAfter(change) };
      assertEquals(await outcomeOf(parts), expected, `${change}`);
    }
  });

  Deno.test(`A change to an object that an error has taken back fails, in ${place}`, async () => {
    const takes = [
      ["cart", takeCart],
      ["log", (session) => (session.set("log", []), session.get("log"))],
      ["notes", (session, notes = []) => (session.flash("notes", notes), notes)],
    ];
    for (const [name, take] of takes) {
      let message;
      const outcome = await outcomeOf({
        inner: [holding(take, (session) => session.set("seen", 1))],
        handler: logInAnd(fail),
        onError: (error, c) => ({ message } = error, c.text("Sorry", 500)),
      });
      assertEquals(outcome, { status: 500, values: { cart: [1] }, flashes: {} }, name);
      assertEquals(message.includes(`"${name}"`) && message.includes("set()"), true, message);
    }

    const setting = holding(takeCart, (session, cart) => session.set("cart", cart));
    const { status, values } = await outcomeOf({ inner: [setting], handler: logInAnd(fail) });
    assertEquals([status, values], [303, { cart: [1, 2, 9] }]);
  });

  Deno.test(`A handler that has timed out saves nothing new, in ${place}`, async () => {
    for (const side of ["outer", "inner"]) {
      const mayGoOn = Promise.withResolvers();
      const outcome = await outcomeOf({
        [side]: [timeout({ timeoutMs: 1 })],
        async handler(c) {
          c.get("session").set("early", 1);
          await mayGoOn.promise;
          c.get("session").set("user", "ada");
          return c.text("");
        },
        after: () => new Promise((resolve) => (mayGoOn.resolve(), setTimeout(resolve, 5))),
      });
      assertEquals(outcome, { status: 503, values: { cart: [1], code: 7 }, flashes: {} }, side);
    }
  });

  Deno.test(`\`onError\` can leave a flash message for a handler that failed, in ${place}`, async () => {
    const cases = {
      "a plain error": { handler: logInAnd(fail) },
      "an inner recovery": { inner: [recovery()], handler: logInAnd(fail) },
      "an outer recovery": { outer: [recovery()], handler: logInAnd(fail) },
      "an outer error": { outer: [afterNext(fail)], handler: logInAnd(succeed) },
    };
    const expected = { status: 303, values: { cart: [1] }, flashes: { error: "Failed" } };
    for (const [name, parts] of Object.entries(cases)) {
      assertEquals(await outcomeOf({ ...parts, onError: flashAndRedirect }), expected, name);
    }

    const handler = logInAnd(() => Promise.reject(new HttpError(403)));
    assertEquals(await outcomeOf({ handler, onError: flashAndRedirect }), {
      ...expected,
      values: { cart: [1, 2], user: "ada" },
    });
  });

  Deno.test(`\`onError\` can start a guest's session, in ${place}`, async () => {
    const app = new App().use(shared).onError(flashAndRedirect)
      .get("/fail", fail)
      .get("/", (c) => c.text(c.get("session").flash("error")));

    const headers = { cookie: cookieOf(await app.request("/fail")) };
    assertEquals(await (await app.request("/", { headers })).text(), "Failed");
  });
}

Deno.test("A response that depends on the session is kept from shared caches", async () => {
  const user = (c) => c.get("session").get("user") ?? "";
  const app = new App().use(session())
    .get("/plain", (c) => c.text(""))
    .get("/me", (c) => c.text(user(c)))
    .get("/flash", (c) => c.text(c.get("session").flash("notice") ?? ""))
    .get("/moved", (c) => Response.redirect(`http://localhost/${user(c)}`))
    .get("/aged", (c) => c.text(user(c), 200, { "cache-control": "max-age=9", vary: "Accept" }))
    .get("/public", (c) => c.text(user(c), 200, { "cache-control": "public" }));
  const expected = {
    "/plain": [null, null],
    "/me": ["private", "Cookie"],
    "/flash": ["private", "Cookie"],
    "/moved": ["private", "Cookie"],
    "/aged": ["private, max-age=9", "Accept, Cookie"],
    "/public": ["public", "Cookie"],
  };
  for (const [path, fields] of Object.entries(expected)) {
    const { headers } = await app.request(path);
    assertEquals([headers.get("cache-control"), headers.get("vary")], fields, path);
  }
});

Deno.test("Streams and error pages that may show the session are kept from shared caches", async () => {
  const user = (c) => c.get("session").get("user") ?? "";
  const pulled = (c) =>
    new ReadableStream({ pull: (out) => (user(c), out.close()) }, { highWaterMark: 0 });
  const aged = (c, next) => next().then(() => c.header("cache-control", "max-age=9"));
  const app = new App({ logError() {} }).use(compress()).use("/outer", aged).use(session())
    .onError((error, c) => c.path === "/page" ? c.text(user(c), 404) : Promise.reject(error))
    .get("/stream", (c) => c.stream((out) => out.write(user(c))))
    .get("/events", (c) => c.sse(() => void user(c)))
    .get("/pulled", (c) => new Response(pulled(c)))
    .get("/thrown", (c) => Promise.reject(new HttpError(404, user(c))))
    .get("/page", () => Promise.reject(new HttpError(404)))
    .get("/outer", (c) => c.text(user(c)))
    .get("/whole", (c) => c.json(c.get("session")))
    .get("/public", (c) => c.stream((out) => out.write(""), 200, { "cache-control": "public" }))
    .get("/unread", () => Promise.reject(new HttpError(404)))
    .get("/long", (c) => c.text("a".repeat(2_000_000)))
    .get("/bytes", () => new Response(new Uint8Array(9)))
    .get("/file", (c) => new Response(pulled(c), { headers: { "content-length": "0" } }));
  const expected = {
    "/stream": ["private", true],
    "/events": ["private, no-cache, no-transform", true],
    // On Bun, a program's stream looks like a whole body.
    ..."Bun" in globalThis ? {} : { "/pulled": ["private", true] },
    "/thrown": ["private", true],
    "/page": ["private", true],
    "/outer": ["private, max-age=9", true],
    "/whole": ["private", true],
    "/public": ["public", true],
    "/unread": [null, false],
    "/long": [null, false],
    "/bytes": [null, false],
    "/file": [null, false],
  };
  for (const [path, fields] of Object.entries(expected)) {
    const { headers, body } = await app.request(path, { headers: { "accept-encoding": "gzip" } });
    await body.cancel();
    const varies = headers.get("vary")?.includes("Cookie") ?? false;
    assertEquals([headers.get("cache-control"), varies], fields, path);
  }
});

Deno.test("An error page that carries the session's cookie is never public", async () => {
  const app = new App().use(session())
    .onError((_, c) => c.text("", 404, { "cache-control": "public, max-age=9" }))
    .get("/", (c) => (c.get("session").set("seen", 1), Promise.reject(new HttpError(404))));

  assertEquals((await app.request("/")).headers.get("cache-control"), "private, max-age=9");
});

Deno.test("A timeout around `session()` does not wait for a save, and takes it back", async () => {
  const store = new MemorySessionStore();
  const app = new App({ logError() {} }).use("/slow", timeout({ timeoutMs: 20 }))
    .use(session({ store }))
    .get("/start", (c) => (c.get("session").set("user", "ada"), c.text("")))
    .get("/slow", (c) => (c.get("session").set("user", "bob"), c.text("")))
    .get("/", (c) => c.text(c.get("session").get("user")));
  const headers = { cookie: cookieOf(await app.request("/start")) };

  const mayWrite = Promise.withResolvers();
  const set = store.set.bind(store);
  store.set = (...parameters) => mayWrite.promise.then(() => set(...parameters));
  assertEquals((await app.request("/slow", { headers })).status, 503);
  mayWrite.resolve();
  await new Promise((resolve) => setTimeout(resolve, 5));
  assertEquals(await (await app.request("/", { headers })).text(), "ada");
});

Deno.test("A renewal after a failure does not keep what was changed in place", async () => {
  const app = new App().use(session({ keys: ["sixteen characters"], renewAfterMs: 0 }))
    .get("/start", (c) => (c.get("session").set("cart", [1]), c.text("")))
    .get("/fail", (c) => (c.get("session").get("cart").push(2), c.text("", 500)))
    .get("/", (c) => c.json(c.get("session").get("cart")));

  const first = { cookie: cookieOf(await app.request("/start")) };
  await new Promise((resolve) => setTimeout(resolve, 5));
  const headers = { cookie: cookieOf(await app.request("/fail", { headers: first })) };
  assertEquals(await (await app.request("/", { headers })).json(), [1]);
});

Deno.test("A message from `onError` that does not fit in the cookie is logged as that", async () => {
  const errors = [];
  const app = new App({ logError: (error) => errors.push(error.message) })
    .use(session({ keys: ["sixteen characters"] }))
    .onError((error, c) => {
      c.get("session").flash("error", "a".repeat(5_000));
      return error instanceof HttpError ? c.redirect("/") : Promise.reject(error);
    })
    .get("/", () => Promise.reject(new HttpError(403)));

  const response = await app.request("/");
  assertEquals([response.status, cookieOf(response)], [500, undefined]);
  assertEquals(errors.map((message) => message.includes("4096")), [true], errors.join());
});
