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
const drop = (session) => session.delete("v");
const count = (session) => session.set("v", session.get("v") + 1);
const rotating = (change) => (session) => {
  session.rotate();
  change(session);
};
const keep = () => {};

const KEEPERS = {
  "memory": () => ({}),
  "a cookie": () => ({ keys: ["sixteen characters"] }),
  "a shared store": () => ({ store: new Map() }),
  "a store with compareAndSet()": () => {
    const store = new Map();
    store.compareAndSet = (id, expected, data) =>
      store.get(id) === expected && !!store.set(id, data);
    return { store };
  },
};

/** A name, the first value, the earlier and the later change, and the later request's result. */
const RACES = [
  ["a coupon is added twice", { items: [] }, push("TEN"), push("TEN"), { items: ["TEN"] }],
  ["two items are added", { items: [1] }, push(2), push(3), { items: [1, 3] }],
  ["two members are added", { a: 1 }, add({ b: 2 }), add({ c: 3 }), { a: 1, c: 3 }],
  ["two items are removed", [1, 2], replace([1]), replace([2]), [2]],
  ["another name is set", 1, count, (session) => session.set("other", 1), 2],
  ["a change follows a delete", 1, drop, count, null],
  ["a replacement follows a delete", 1, drop, replace(5), null],
  ["a delete follows a change", 1, count, drop, null],
  ["a rotation follows a change", 1, count, rotating(keep), 2],
  [
    "a login is clicked twice",
    undefined,
    rotating(replace("ada")),
    rotating(replace("ada")),
    "ada",
  ],
  ["two users log in", undefined, rotating(replace("ada")), rotating(replace("bob")), "bob"],
  ["a rotation follows a login", undefined, rotating(replace("ada")), rotating(keep), null],
  ["a second rotation keeps what it loaded", 1, rotating(count), rotating(keep), 1],
  ["a second rotation follows a delete", 1, rotating(drop), rotating(keep), null],
];

for (const [keeper, makeOptions] of Object.entries(KEEPERS)) {
  Deno.test(`a session in ${keeper} holds only what some request wrote`, async () => {
    for (const [name, initial, earlier, later, expected] of RACES) {
      assertEquals(await afterRace(makeOptions(), initial, earlier, later), expected, name);
    }
  });
}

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
