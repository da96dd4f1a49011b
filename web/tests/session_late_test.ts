// @ts-nocheck: tests need no type annotations
/** Sessions after their response, and while their store is down. */
import { assertEquals, assertRejects, assertThrows } from "@std/assert";
import { ifAllowed } from "../../_internal/testing/permissions.ts";
import { until } from "../../_internal/testing/until.ts";
import { App, connectWebSocket, MemorySessionStore, serve, session } from "../mod.ts";

const KEYS = ["sixteen characters"];

/** Returns a replica, and a visitor whose requests run any function on the session. */
function replica(options) {
  const errors = [];
  const visitor = { cookie: "", errors };
  let action;
  const app = new App({ logError: (error) => errors.push(error) }).use(session(options));
  app.get("/", async (c) => c.json(await action(visitor.session = c.get("session")) ?? null));

  return Object.assign(visitor, {
    app,
    async visit(run = () => {}) {
      action = run;
      const response = await app.request("/", { headers: { cookie: visitor.cookie } });
      visitor.cookie = response.headers.getSetCookie()[0]?.split(";")[0] ?? visitor.cookie;
      return response.ok ? await response.json() : response.status;
    },
    values: () => visitor.visit((session) => session.toJSON().values),
  });
}

async function loggedIn(options) {
  const visitor = replica(options);
  await visitor.visit((session) => session.set("user", "ada"));
  return visitor;
}

ifAllowed.test("a WebSocket saves and reads a session that another replica shares", async () => {
  const store = new MemorySessionStore();
  const http = await loggedIn({ store });
  const app = new App().use(session({ store })).ws("/", async (socket, c) => {
    const session = c.get("session");
    for await (const room of socket) {
      if (!await session.reload()) return socket.send("logged out");
      session.set("room", room);
      await session.save();
      socket.send(JSON.stringify(session.toJSON().values));
    }
  });
  await using server = serve({ port: 0 }, app);
  await using socket = await connectWebSocket(server.url, { headers: { cookie: http.cookie } });
  const enter = (room) => socket.send(room) && socket.receive();

  assertEquals(JSON.parse(await enter("red")), { user: "ada", room: "red" });
  assertEquals(await http.values(), { user: "ada", room: "red" });
  await http.visit((session) => session.set("theme", "dark"));
  assertEquals(JSON.parse(await enter("blue")), { user: "ada", room: "blue", theme: "dark" });
  await http.visit((session) => session.destroy());
  assertEquals(await enter("green"), "logged out");
});

Deno.test("a late `save()` writes only what has changed since the last one", async () => {
  const visitor = await loggedIn();
  const late = visitor.session;

  late.set("cart", []);
  await late.save();
  await visitor.visit((session) => session.set("user", "grace"));
  late.get("cart").push("tea");
  await Promise.all([late.save(), late.save()]);
  assertEquals(await visitor.values(), { user: "grace", cart: ["tea"] });
});

Deno.test("a late `destroy()` logs out, and a late `save()` does not undo a logout", async () => {
  const visitor = await loggedIn();
  const first = visitor.session;
  await visitor.visit();

  visitor.session.destroy();
  await until(async () => (await visitor.values()).user === undefined);
  first.set("user", "mallory");
  await assertRejects(() => first.save(), Error, "another request has ended it");
  assertEquals(await visitor.values(), {});
});

Deno.test("a late change is saved without `save()`", async () => {
  const visitor = await loggedIn();
  const late = visitor.session;
  late.delete("user");
  late.set("theme", "dark");
  await until(async () => (await visitor.values()).theme === "dark");
  assertEquals([await visitor.values(), visitor.errors], [{ theme: "dark" }, []]);
});

Deno.test("a stream's change is saved at whichever step of the response it comes", async () => {
  for (let steps = 0; steps < 60; steps++) {
    const visitor = await loggedIn();
    await visitor.visit((session) => {
      session.set("admin", true);
      void (async () => {
        for (let step = 0; step < steps; step++) await undefined;
        session.delete("admin");
      })();
    });
    await until(async () => (await visitor.values()).admin === undefined);
    assertEquals(visitor.errors, []);
  }
});

Deno.test("a late change that needs a new cookie throws at the call, and changes nothing", async () => {
  const anonymous = replica();
  await anonymous.visit();
  const cases = [
    [anonymous, (session) => session.set("user", "ada")],
    [await loggedIn(), (session) => session.rotate()],
    [await loggedIn({ keys: KEYS }), (session) => session.set("theme", "dark")],
    [await loggedIn({ keys: KEYS }), (session) => session.delete("user")],
    [await loggedIn({ keys: KEYS }), (session) => session.flash("notice", "Hello")],
    [await loggedIn({ keys: KEYS }), (session) => session.destroy()],
  ];
  for (const [{ session }, change] of cases) {
    const before = JSON.stringify(session);
    assertThrows(() => change(session), Error, "needs a new cookie");
    assertEquals(JSON.stringify(session), before);
  }
  await assertRejects(() => cases[2][0].session.reload(), TypeError, "use a store");
});

Deno.test("`save()` at any step of a request leaves what the request would leave without it", async () => {
  const steps = [
    (session) => session.set("a", 1),
    (session) => session.delete("user"),
    (session) => session.rotate(),
    (session) => session.destroy(),
  ];
  const outcome = async (options, first, second, saves) => {
    const visitor = await loggedIn(options);
    const before = visitor.cookie;
    await visitor.visit(async (session) => {
      for (const step of [first, second]) {
        step(session);
        if (saves.includes(step)) await session.save();
      }
    });
    const values = await visitor.values();
    visitor.cookie = before;
    return [values, (await visitor.values()).user, visitor.errors];
  };

  for (const options of [{}, { keys: KEYS }]) {
    for (const first of steps) {
      for (const second of steps) {
        const [expected] = await outcome(options, first, second, []);
        for (const saves of [[first], [second], steps]) {
          const [values, oldUser, errors] = await outcome(options, first, second, saves);
          assertEquals([values, errors], [expected, []], `${first} ${second}`);
          const endsOld = [first, second].some((step) => steps.indexOf(step) >= 2);
          if (endsOld && !options.keys) assertEquals(oldUser, undefined);
        }
      }
    }
  }
});

/** A store whose calls go to `outage` while that is set. */
function unreliableStore() {
  const memory = new MemorySessionStore();
  const call = (name) => (...args) => store.outage ? store.outage() : memory[name](...args);
  const store = { get: call("get"), set: call("set"), delete: call("delete") };
  return store;
}

const hang = () => new Promise(() => {});

Deno.test("`timeoutMs` fails a request with 503 while the store does not respond", async () => {
  const store = unreliableStore();
  const visitor = await loggedIn({ store, timeoutMs: 5 });

  store.outage = hang;
  assertEquals(await visitor.values(), 503);
  assertEquals(visitor.errors[0].cause.message, "The session store did not respond within 5 ms");
  store.outage = undefined;
  assertEquals(await visitor.values(), { user: "ada" });
});

Deno.test("`failOpen` goes on without the session, but never fakes a change or a logout", async () => {
  for (const [outage, status] of [[hang, 503], [() => Promise.reject(new Error("Down")), 500]]) {
    const store = unreliableStore();
    const visitor = await loggedIn({ store, timeoutMs: 5, failOpen: true });

    store.outage = outage;
    assertEquals(await visitor.values(), {});
    assertEquals(visitor.errors.length, 1);
    assertEquals(await visitor.visit((session) => session.set("theme", "dark")), 503);
    assertEquals(await visitor.visit((session) => session.destroy()), status);
    store.outage = undefined;
    assertEquals(await visitor.values(), { user: "ada" });
  }
});

const LATE_USES = {
  "reload()": (session) => session.reload(),
  "save() without a change": (session) => session.save(),
  "save() of a change": (session) => {
    session.set("seenAt", Date.now());
    return session.save();
  },
};

for (const [name, use] of Object.entries(LATE_USES)) {
  Deno.test(`a late ${name} renews the session, and the next request its cookie`, async () => {
    const { now } = Date;
    let timeMs = now();
    Date.now = () => timeMs;
    try {
      const visitor = await loggedIn({ ttlMs: 600_000 });
      await visitor.visit();
      for (let count = 0; count < 5; count++) {
        timeMs += 400_000;
        await use(visitor.session);
      }

      const request = () => visitor.app.request("/", { headers: { cookie: visitor.cookie } });
      assertEquals((await request()).headers.get("set-cookie")?.split(";")[0], visitor.cookie);
      assertEquals((await request()).headers.get("set-cookie"), null);
      assertEquals((await visitor.values()).user, "ada");

      timeMs += 600_001;
      assertEquals(await visitor.session.reload(), false);
    } finally {
      Date.now = now;
    }
  });
}

Deno.test("`delete()` holds if another value cannot be saved", async () => {
  for (const options of [{}, { keys: KEYS }]) {
    const visitor = await loggedIn(options);
    await visitor.visit((session) => session.set("log", []));
    const status = await visitor.visit((session) => {
      session.delete("user");
      session.get("log").push(new Date(0));
    });
    assertEquals([status, visitor.errors.length, await visitor.values()], [500, 1, { log: [] }]);
  }
});
