// @ts-nocheck: tests need no type annotations
import { assertEquals } from "@std/assert";
import { App, session } from "../mod.ts";

const cookieOf = (response) => ({ cookie: response.headers.getSetCookie()[0].split(";")[0] });

/** Returns the value after two requests that have both begun with `initial`. `later` saves last. */
async function afterRace(options, initial, earlier, later) {
  const hasBegun = Promise.withResolvers();
  const mayEnd = Promise.withResolvers();
  const app = new App().use(session(options))
    .get("/start", (c) => {
      c.get("session").set("started", true);
      c.get("session").set("v", initial);
      return c.text("");
    })
    .get("/earlier", (c) => (earlier(c.get("session")), c.text("")))
    .get("/later", async (c) => {
      later(c.get("session"));
      hasBegun.resolve();
      await mayEnd.promise;
      return c.text("");
    })
    .get("/", (c) => c.json(c.get("session").get("v")));

  const headers = cookieOf(await app.request("/start"));
  const slow = app.request("/later", { headers });
  await hasBegun.promise;
  await app.request("/earlier", { headers });
  mayEnd.resolve();
  return await (await app.request("/", { headers: cookieOf(await slow) })).json();
}

const add = (fields) => (session) => session.set("v", { ...session.get("v"), ...fields });
const push = (item) => (session) => session.get("v").items.push(item);
const replace = (value) => (session) => session.set("v", value);
const remove = (name) => (session) => delete session.get("v")[name];

Deno.test("concurrent requests keep each other's changes inside a session's value", async () => {
  const cases = [
    [{ a: 1 }, add({ b: 2 }), add({ c: 3 }), { a: 1, b: 2, c: 3 }],
    [undefined, add({ b: 2 }), add({ constructor: 3 }), { b: 2, constructor: 3 }],
    [{ a: 1, b: 2 }, remove("a"), add({ b: 3 }), { b: 3 }],
    [{ a: 1, b: 2 }, add({ b: 3 }), remove("a"), { b: 3 }],
    [{ items: [1] }, push(2), push(3), { items: [1, 2, 3] }],
  ];
  for (const options of [{}, { keys: ["sixteen characters"] }]) {
    for (const [initial, earlier, later, expected] of cases) {
      assertEquals(await afterRace(options, initial, earlier, later), expected);
    }
  }
});

Deno.test("a session's value is never a mixture of changes that exclude each other", async () => {
  const logIn = (session) => (session.rotate(), add({ id: 2 })(session));
  const cases = [
    [{ total: 0 }, add({ a: 1, total: 1 }), add({ b: 2, total: 2 }), { b: 2, total: 2 }],
    [{ id: 1 }, add({ isAdmin: true }), replace({ id: 2 }), { id: 2 }],
    [{ id: 1 }, add({ isAdmin: true }), logIn, { id: 2 }],
    [{}, add({ at: [1, 2] }), add({ at: [3, 4] }), { at: [3, 4] }],
    [{ items: [1] }, push(2), add({ items: [3] }), { items: [3] }],
  ];
  for (const [initial, earlier, later, expected] of cases) {
    assertEquals(await afterRace({}, initial, earlier, later), expected);
  }
});
