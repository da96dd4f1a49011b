// @ts-nocheck: tests need no type annotations
import { assertEquals } from "@std/assert";
import { App, MemorySessionStore, session } from "../mod.ts";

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
    .get("/", (c) => c.json(c.get("session").get("v") ?? null));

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
    [{ a: 1 }, remove("a"), add({ b: 3 }), { b: 3 }],
    [{ a: 1 }, add({ b: 3 }), remove("a"), { b: 3 }],
    [{ a: 1, b: 2 }, remove("a"), remove("b"), {}],
    [{ a: 1 }, add({ b: 2 }), add({ b: 2, c: 3 }), { a: 1, b: 2, c: 3 }],
    [{ items: [1] }, push(2), push(3), { items: [1, 2, 3] }],
    [{ items: [1] }, push(2), push(2), { items: [1, 2, 2] }],
    [{ items: [1] }, push(1), push(1), { items: [1, 1, 1] }],
    [{ items: [1, 2] }, add({ items: [2] }), push(3), { items: [2, 3] }],
    [{ items: [1, 2] }, push(3), add({ items: [2] }), { items: [2, 3] }],
    [{ items: [1, 2] }, add({ items: [2] }), add({ items: [2] }), { items: [2] }],
    [{ items: [1] }, add({ items: [0, 1] }), push(2), { items: [0, 1, 2] }],
    [{ items: [1] }, remove("items"), push(2), {}],
    [{ items: [1] }, push(2), remove("items"), {}],
  ];
  for (const options of [{}, { keys: ["sixteen characters"] }]) {
    for (const [initial, earlier, later, expected] of cases) {
      assertEquals(await afterRace(options, initial, earlier, later), expected);
    }
  }
});

Deno.test("a session's value is never a mixture of changes that exclude each other", async () => {
  const member = { id: 1, role: "member" };
  const logIn = (session) => (session.rotate(), add({ id: 2 })(session));
  const cases = [
    [{ total: 0 }, add({ a: 1, total: 1 }), add({ b: 2, total: 2 }), { b: 2, total: 2 }],
    [{ id: 1 }, add({ isAdmin: true }), replace({ id: 2 }), { id: 2 }],
    [{ id: 1 }, add({ isAdmin: true }), logIn, { id: 2 }],
    [{}, add({ at: [1, 2] }), add({ at: [3, 4] }), { at: [3, 4] }],
    [{ items: [1] }, push(2), add({ items: [3] }), { items: [3] }],
    [member, add({ id: 2 }), add({ role: "admin" }), { id: 1, role: "admin" }],
    [member, add({ role: "admin" }), add({ id: 2 }), { id: 2, role: "member" }],
    [{ id: 1 }, add({ isAdmin: true }), add({ id: 2 }), { id: 2 }],
    [{ id: 1 }, add({ id: 2 }), add({ isAdmin: true }), { id: 1, isAdmin: true }],
    [{ id: 1, items: [] }, add({ id: 2 }), push("admin"), { id: 1, items: ["admin"] }],
    [{ a: { id: 1 } }, add({ a: { id: 2 } }), add({ b: 1 }), { a: { id: 1 }, b: 1 }],
    [{ a: [{ id: 1 }] }, add({ a: [{ id: 2 }] }), add({ b: 1 }), { a: [{ id: 1 }], b: 1 }],
    [{ a: null }, add({ a: { id: 2 } }), add({ a: { b: 1 } }), { a: { b: 1 } }],
    [{}, add({ a: { id: 2 } }), add({ a: { b: 1 } }), { a: { b: 1 } }],
    [{ total: 0 }, add({ a: 1, total: 1 }), add({ b: 1, total: 1 }), { b: 1, total: 1 }],
  ];
  for (const [initial, earlier, later, expected] of cases) {
    assertEquals(await afterRace({}, initial, earlier, later), expected);
  }
});

Deno.test("a deleted session value is not brought back by a change to it", async () => {
  const drop = (session) => session.delete("v");
  const count = (session) => session.set("v", session.get("v") + 1);
  const cases = [
    [{ seen: 0 }, drop, add({ seen: 1 }), null],
    [{ seen: 0 }, add({ seen: 1 }), drop, null],
    [{ items: [] }, drop, push(1), null],
    [1, drop, count, null],
    [{ id: 1 }, drop, replace({ id: 2 }), { id: 2 }],
  ];
  for (const options of [{}, { keys: ["sixteen characters"] }]) {
    for (const [initial, earlier, later, expected] of cases) {
      assertEquals(await afterRace(options, initial, earlier, later), expected);
    }
  }
});

Deno.test("a save that is repeated after its reply was lost adds an item once", async () => {
  const lostReplies = [() => false, () => Promise.reject(new Error("Connection reset"))];
  for (let lostReply of lostReplies) {
    const store = new MemorySessionStore();
    store.compareAndSet = (id, expected, data, ttlMs) => {
      if (store.get(id) !== expected) return false;
      store.set(id, data, ttlMs);
      const reply = lostReply?.() ?? true;
      lostReply = undefined;
      return reply;
    };
    const app = new App().use(session({ store }))
      .get("/start", (c) => (c.get("session").set("v", { items: [1] }), c.text("")))
      .get("/add", async (c) => {
        push(2)(c.get("session"));
        await c.get("session").save().catch(() => {});
        push(3)(c.get("session"));
        return c.text("");
      })
      .get("/", (c) => c.json(c.get("session").get("v")));

    const headers = cookieOf(await app.request("/start"));
    await app.request("/add", { headers });
    assertEquals(await (await app.request("/", { headers })).json(), { items: [1, 2, 3] });
  }
});
