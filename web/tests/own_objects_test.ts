// @ts-nocheck: tests need no type annotations
/** Objects of a program that are, or only resemble, a store or an element. */
import { assertEquals, assertThrows } from "@std/assert";
import {
  App,
  FixedWindow,
  RedisRateLimitStore,
  session,
  SharedRateLimiter,
  TokenBucket,
} from "../mod.ts";

/** Returns a store that has a method of every name, as the client of a remote service has. */
function proxyOf(map, traps) {
  const get = (_, name) => (...args) => Promise.resolve(map[name]?.(...args));
  return new Proxy({}, { get, ...traps });
}

Deno.test("`session()` takes a proxy as its store", async () => {
  const sizes = [];
  for (const traps of [{}, { has: (_, name) => name !== "getOrLoad" }]) {
    const map = new Map();
    const app = new App().use(session({ store: proxyOf(map, traps) })).get("/", (c) => {
      c.get("session").set("user", "ada");
      return c.text("In");
    });
    await app.request("/");
    sizes.push(map.size);
  }
  assertEquals(sizes, [1, 1]);
});

Deno.test("`SharedRateLimiter` takes a proxy as its store", async () => {
  const called = [];
  const store = new Proxy({}, {
    get: (_, name) => (_key, change) => {
      called.push(name);
      return Promise.resolve(change(undefined, 0)).then(() => {});
    },
  });
  await new SharedRateLimiter(new TokenBucket({ rate: 1, burst: 1 }), store).take("a");
  assertEquals(called, ["update"]);
});

Deno.test("`SharedRateLimiter` refuses a promise as its store", () => {
  const bucket = new TokenBucket({ rate: 1, burst: 1 });
  assertThrows(() => new SharedRateLimiter(bucket, Promise.resolve(new Map())), TypeError);
});

Deno.test("`RedisRateLimitStore` takes an adapter with its own `session`, or a field `call`", async () => {
  // An empty server without scripts.
  const replies = { GET: null, TIME: ["1000", "0"], EXEC: ["OK"] };
  const command = (name) =>
    name === "EVAL" ? Promise.reject(new Error("NOPERM")) : Promise.resolve(replies[name]);

  const results = [];
  for (const name of ["session", "call"]) {
    const store = new RedisRateLimitStore({ command, [name]: "the program's own" });
    const limiter = new SharedRateLimiter(new FixedWindow(1, 60_000), store);
    results.push(await limiter.allow(name));
  }
  assertEquals(results, [true, true]);
});

async function send(page) {
  const response = await new App({ logError() {} }).get("/", (c) => c.html(page)).request("/");
  return [response.status, await response.text()];
}

Deno.test("`c.html()` sends `toString()` of an object that has a `toHtml()`", async () => {
  assertEquals(await send({ toHtml: () => "part", toString: () => "whole" }), [200, "whole"]);
});

Deno.test("`c.html()` responds with 500 to an array of promises", async () => {
  assertEquals(await send([Promise.resolve("<li>")]), [500, "Internal Server Error"]);
});
