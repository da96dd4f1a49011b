import { assertEquals, assertNotEquals, assertThrows } from "@std/assert";
import { Buffer } from "node:buffer";
import { App } from "../app.ts";
import { Signer } from "../_signer.ts";
import { MemorySessionStore, type Session, session, type SessionOptions } from "./session.ts";

const KEYS = ["a key of 16 characters"];

/** A browser with one cookie. */
function browse(options: SessionOptions) {
  const app = new App<{ session: Session }>({ logError: () => {} });
  app.use(session(options));
  app.get(
    "/read",
    (c) => c.json([c.get("session").get("user") ?? null, c.get("session").flash("notice") ?? null]),
  );
  app.post("/login", (c) => {
    const own = c.get("session");
    own.rotate();
    own.set("user", "ada");
    own.flash("notice", "hello");
    return c.text("");
  });
  app.post("/add", (c) => {
    const own = c.get("session");
    if (own.get("cart") === undefined) own.set("cart", []);
    return c.json((own.get("cart") as string[]).push("tea"));
  });
  app.post("/logout", (c) => {
    c.get("session").destroy();
    return c.text("");
  });
  app.post("/leave", (c) => {
    c.get("session").destroy();
    c.get("session").flash("notice", "bye");
    return c.text("");
  });
  app.get("/cached", (c) => {
    c.get("session").set("seen", true);
    return c.text("", 200, { "cache-control": "public, max-age=60" });
  });
  app.get("/fail", (c) => {
    c.get("session").set("user", "bob");
    throw new Error("boom");
  });
  let cookie = "";
  const ask = async (path: string, method = "GET") => {
    const response = await app.request(path, { method, headers: { cookie } });
    const set = response.headers.getSetCookie()[0];
    if (set !== undefined) cookie = set.includes("Max-Age=0") ? "" : set.split(";")[0]!;
    return response;
  };
  return { ask, cookie: () => cookie, steal: (value: string) => cookie = value };
}

for (const [name, options] of Object.entries({ store: {}, cookie: { keys: KEYS } })) {
  Deno.test(`\`session()\` with a ${name} keeps values, and messages for one page`, async () => {
    const { ask, cookie } = browse(options);
    assertEquals(await (await ask("/read")).json(), [null, null]);
    assertEquals(cookie(), "");
    await ask("/login", "POST");
    assertEquals(await (await ask("/read")).json(), ["ada", "hello"]);
    assertEquals(await (await ask("/read")).json(), ["ada", null]);
    assertEquals((await ask("/cached")).headers.get("cache-control"), "private, max-age=60");
    assertEquals((await ask("/fail")).status, 500);
    assertEquals(await (await ask("/read")).json(), ["ada", null]);
    await ask("/logout", "POST");
    assertEquals([cookie(), await (await ask("/read")).json()], ["", [null, null]]);
  });
}

Deno.test("`Session.rotate()` leaves outside who knew the id before", async () => {
  const store = new MemorySessionStore();
  const { ask, cookie, steal } = browse({ store });
  await ask("/cached");
  const before = cookie();
  await ask("/login", "POST");
  assertNotEquals(cookie(), before);
  steal(before);
  assertEquals(await (await ask("/read")).json(), [null, null]);
  // An id of the client's own making is never taken.
  steal(`session=${"a".repeat(32)}`);
  await ask("/cached");
  assertNotEquals(cookie(), `session=${"a".repeat(32)}`);
});

Deno.test("`session()` ends with its time, and lives on while it is used", async () => {
  const ttlMs = 3_600_000;
  const written: number[] = [];
  let age = 0;
  const data = new Map<string, string>();
  const store = {
    get: (id: string) => data.get(id)?.replace(/"at":\d+/, () => `"at":${Date.now() - age}`),
    set: (id: string, text: string, ms: number) => {
      written.push(ms);
      data.set(id, text);
    },
    delete: (id: string) => data.delete(id),
  };
  const { ask } = browse({ store, ttlMs });
  await ask("/cached");
  await ask("/read");
  assertEquals(written, [ttlMs]);
  age = ttlMs * 0.6;
  await ask("/read");
  assertEquals(written, [ttlMs, ttlMs]);
});

Deno.test("`session()` refuses a store or keys that are missing", () => {
  const unset = undefined as never;
  for (const options of [{ keys: unset }, { store: unset }, { keys: [] }, { keys: ["short"] }]) {
    assertThrows(() => session(options), TypeError);
  }
  assertThrows(() => session({ keys: KEYS, store: new MemorySessionStore() }), TypeError);
});

Deno.test("`MemorySessionStore` forgets what is over, and the oldest beyond its size", () => {
  const store = new MemorySessionStore(2);
  store.set("a", "1", 60_000);
  store.set("b", "2", -1);
  assertEquals([store.get("a"), store.get("b")], ["1", undefined]);
  store.set("c", "3", 60_000);
  store.set("d", "4", 60_000);
  assertEquals([store.get("a"), store.get("c"), store.get("d")], [undefined, "3", "4"]);
});

Deno.test("`Session.flash()` after `destroy()` starts a new session", async () => {
  const { ask, cookie, steal } = browse({});
  await ask("/login", "POST");
  const old = cookie();
  await ask("/leave", "POST");
  assertEquals(await (await ask("/read")).json(), [null, "bye"]);
  steal(old);
  assertEquals(await (await ask("/read")).json(), [null, null]);
});

for (const [name, options] of Object.entries({ store: {}, cookie: { keys: KEYS } })) {
  Deno.test(`\`session()\` with a ${name} saves changes in place, and unread messages`, async () => {
    const { ask } = browse(options);
    await ask("/login", "POST");
    for (const length of [1, 2, 3]) assertEquals(await (await ask("/add", "POST")).json(), length);
    assertEquals((await ask("/favicon.ico")).headers.getSetCookie(), []);
    assertEquals(await (await ask("/read")).json(), ["ada", "hello"]);
    assertEquals(await (await ask("/read")).json(), ["ada", null]);
  });
}

/** An application whose handler does what the test says, which may be to make another request. */
function overlapping(options: SessionOptions) {
  const app = new App<{ session: Session }>();
  let action: (session: Session) => unknown;
  app.use(session(options));
  app.get("/", async (c) => c.json(await action(c.get("session")) ?? null));

  const ask = async (cookie: string, run: typeof action) => {
    action = run;
    const response = await app.request("/", { headers: { cookie } });
    return {
      cookie: response.headers.getSetCookie()[0]?.split(";")[0],
      status: response.status,
      body: response.ok ? await response.json() : await response.text(),
    };
  };
  const logIn = async () => (await ask("", (session) => session.set("user", "ada"))).cookie!;
  const read = async (cookie: string) =>
    (await ask(cookie, (session) => [session.get("user"), session.get("seen")])).body;
  return { ask, logIn, read };
}

const LATE: Record<string, (session: Session) => void> = {
  "a write": (session) => session.set("seen", 1),
  "a rotation": (session) => session.rotate(),
};

for (const [name, options] of Object.entries({ store: {}, cookie: { keys: KEYS } })) {
  for (const [late, change] of Object.entries(LATE)) {
    Deno.test(`\`session()\` with a ${name} drops ${late} after the session's end`, async () => {
      for (const end of ["destroy", "rotate"] as const) {
        if (end === "rotate" && late === "a rotation") continue;
        const { ask, logIn, read } = overlapping(options);
        const cookie = await logIn();
        const slow = await ask(cookie, async (session) => {
          await ask(cookie, (other) => other[end]());
          change(session);
        });

        assertEquals(slow.cookie, undefined);
        if (name === "store") assertEquals(await read(cookie), [null, null]);
      }
    });
  }

  Deno.test(`\`session()\` with a ${name} responds with 409 if a rotation loses a value`, async () => {
    const cases: [(session: Session) => unknown, number][] = [
      [(session) => session.set("seen", 1), 409],
      [(session) => session.delete("user"), 409],
      [(session) => (session.get("cart") as number[]).push(1), 409],
      [(session) => session.set("user", "ada"), 200],
      [(session) => session.flash("notice"), 200],
      [(session) => {
        session.set("seen", 1);
        return session.save().catch(() => "handled");
      }, 200],
    ];
    for (const [change, status] of cases) {
      const { ask, logIn, read } = overlapping(options);
      const { cookie } = await ask(await logIn(), (session) => {
        session.set("cart", []);
        session.flash("notice", "hello");
      });
      let rotated = "";
      const slow = await ask(cookie!, async (session) => {
        rotated = (await ask(cookie!, (other) => other.rotate())).cookie!;
        await change(session);
      });

      assertEquals([slow.status, slow.cookie], [status, undefined], String(change));
      assertEquals(await read(rotated), ["ada", null]);
    }
  });

  Deno.test(`\`session()\` with a ${name} saves an object whole, and mixes no two`, async () => {
    const { ask, logIn, read } = overlapping(options);
    const { cookie } = await ask(await logIn(), (session) => session.set("user", {}));
    const slow = await ask(cookie!, async (session) => {
      await ask(cookie!, (other) => other.set("user", { name: "ada", isAdmin: true }));
      session.set("user", { name: "bob" });
    });

    assertEquals(await read(slow.cookie!), [{ name: "bob" }, null]);
  });

  Deno.test(`\`session()\` with a ${name} does not undo another request's change`, async () => {
    const { ask, logIn, read } = overlapping(options);
    const cookie = await logIn();
    const slow = await ask(cookie, async (session) => {
      await ask(cookie, (other) => other.delete("user"));
      session.set("seen", 1);
    });

    assertEquals(await read(slow.cookie!), [null, 1]);
  });
}

Deno.test("`session()` does not renew a session that ended while it was read", async () => {
  const data = new Map<string, string>();
  const store = {
    get: (id: string) => data.get(id)?.replace(/"at":\d+/, '"at":0'),
    set: (id: string, text: string) => data.set(id, text),
    delete: (id: string) => data.delete(id),
  };
  const { ask, logIn, read } = overlapping({ store });
  const cookie = await logIn();
  const slow = await ask(cookie, () => ask(cookie, (other) => other.destroy()));

  assertEquals([slow.cookie, await read(cookie)], [undefined, [null, null]]);
});

Deno.test("`session()` takes back a save that overtook the logout of another process", async () => {
  const data = new Map<string, string>();
  let beforeWrite = () => {};
  const store = {
    get: (id: string) => data.get(id),
    set(id: string, text: string) {
      beforeWrite();
      data.set(id, text);
    },
    delete: (id: string) => data.delete(id),
  };
  const { ask, logIn, read } = overlapping({ store });
  const cookie = await logIn();
  const loggedIn = [...data];
  await ask(cookie, (session) => session.destroy());
  const loggedOut = [...data];

  // The store is put back, and the logout's effect arrives just before the write.
  const restore = (entries: [string, string][]) => {
    data.clear();
    for (const [id, text] of entries) data.set(id, text);
  };
  restore(loggedIn);
  beforeWrite = () => restore(loggedOut);
  const slow = await ask(cookie, (session) => session.set("seen", 1));

  assertEquals([slow.cookie, await read(cookie)], [undefined, [null, null]]);
});

Deno.test("`session()` reads a cookie that has no id", async () => {
  const text = JSON.stringify({
    at: Date.now(),
    content: { values: { user: "ada" }, flashes: {} },
  });
  const signer = new Signer("session()", KEYS);
  const value = signer.sign("session session", Buffer.from(text).toString("base64url"));
  const { ask, read } = overlapping({ keys: KEYS });
  const { cookie } = await ask(`session=${value}`, (session) => session.set("seen", 1));

  assertEquals(await read(cookie!), ["ada", 1]);
});

Deno.test("`Session.set()` and `flash()` refuse what would not come back", async () => {
  const { ask } = overlapping({});
  const { body } = await ask("", (session) => {
    for (const value of [new Set([1]), new Date(0), { bytes: new Uint8Array(1) }, [NaN], 1n]) {
      assertThrows(() => session.set("seen", value), TypeError);
      assertThrows(() => session.flash("seen", value), TypeError);
    }
    const message = 'Cannot keep "user" in the session: "id" is a bigint. Store String(value)';
    assertThrows(() => session.set("user", { id: 2n ** 60n }), TypeError, message);
    return session.state;
  });

  assertEquals(body, "same");
});
