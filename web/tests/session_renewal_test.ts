// @ts-nocheck: tests need no type annotations
import { assertEquals } from "@std/assert";
import { collectWarnings } from "../../_internal/testing/warnings.ts";
import { App, session } from "../mod.ts";

const KEYS = ["sixteen characters"];

/** Runs `work` with a function that moves `Date.now()` on. */
async function withClock(work) {
  const { now } = Date;
  let timeMs = now();
  Date.now = () => timeMs;
  try {
    return await work((stepMs) => timeMs += stepMs);
  } finally {
    Date.now = now;
  }
}

const cookieOf = (response) => response.headers.get("set-cookie")?.split(";")[0];

function withLogin(app) {
  return app
    .get("/me", (c) => c.text(c.get("session").get("user") ?? "nobody"))
    .get("/login", (c) => {
      c.get("session").set("user", "ada");
      return c.text("In");
    })
    .get("/logout", (c) => {
      c.get("session").destroy();
      return c.text("Out");
    });
}

Deno.test("A session that cannot be renewed fails only a request that changes it", () =>
  withClock(async (advance) => {
    const store = new Map();
    const app = withLogin(new App({ logError() {} }).use(session({ store, ttlMs: 60_000 })))
      .post("/tickets", (c) => c.text("made", 201))
      .post("/theme", (c) => {
        c.get("session").set("theme", "dark");
        return c.text("saved");
      });
    const init = { method: "POST", headers: { cookie: cookieOf(await app.request("/login")) } };

    advance(1_000);
    store.set = () => Promise.reject(new Error("The store is full"));
    assertEquals((await app.request("/tickets", init)).status, 201);
    assertEquals((await app.request("/theme", init)).status, 500);
  }));

/** Returns who the browser is after a logout at one replica during a request to another. */
function afterLogoutElsewhere(options) {
  return withClock(async (advance) => {
    const [first, second] = [1, 2]
      .map(() => withLogin(new App().use(session({ keys: KEYS, ttlMs: 20_000, ...options }))));
    const loggedOut = Promise.withResolvers();
    first.get("/slow", (c) => loggedOut.promise.then(() => c.text("Done")));
    const headers = { cookie: cookieOf(await first.request("/login")) };

    advance(400);
    const slow = first.request("/slow", { headers });
    const emptied = cookieOf(await second.request("/logout", { headers }));
    advance(200);
    loggedOut.resolve();

    const cookie = cookieOf(await slow) ?? emptied;
    return await (await second.request("/me", { headers: { cookie } })).text();
  });
}

Deno.test("By default, a cookie is renewed after 1% of `ttlMs`", async () => {
  assertEquals(await afterLogoutElsewhere({}), "ada");
});

Deno.test("With `renewAfterMs` at half of `ttlMs`, a young session's logout holds on another replica", async () => {
  assertEquals(await afterLogoutElsewhere({ renewAfterMs: 10_000 }), "nobody");
});

/** Changes a session after its response, and returns the user that the cookie then stands for. */
async function afterLateChange(change) {
  using _warnings = collectWarnings();
  const background = [];
  let late;
  const app = new App().use(session())
    .get("/login", (c) => {
      (late = c.get("session")).set("user", "ada");
      return c.text("In");
    })
    .get("/me", (c) => c.text(c.get("session").get("user") ?? "nobody"));
  const host = { waitUntil: (work) => background.push(work) };
  const login = await app.request("/login", {}, undefined, host);

  await change(late);
  await Promise.all(background);
  const headers = { cookie: login.headers.get("set-cookie").split(";")[0] };
  return await (await app.request("/me", { headers })).text();
}

Deno.test("A logout after the response is saved", async () => {
  assertEquals(await afterLateChange((session) => session.destroy()), "nobody");
});

Deno.test("Any other change of a session after the response is saved too", async () => {
  assertEquals(await afterLateChange((session) => session.set("user", "grace")), "grace");
});
