// @ts-nocheck: tests need no type annotations
import { assertEquals } from "@std/assert";
import { until } from "../../_internal/testing/until.ts";
import { App, session } from "../mod.ts";

/** Logs in at time 0, and returns who the session's user is at each later time. */
async function usersAt(options, timesMs) {
  const app = new App().use(session({ ...options, ttlMs: 6_000 })).get("/", (c) => {
    if (!c.req.header("cookie")) c.get("session").set("user", "ada");
    return c.text(c.get("session").get("user") ?? "nobody");
  });

  const { now } = Date;
  const users = [];
  let cookie = "";
  try {
    for (const timeMs of [0, ...timesMs]) {
      Date.now = () => timeMs;
      const response = await app.request("/", { headers: { cookie } });
      cookie = response.headers.get("set-cookie")?.split(";")[0] ?? cookie;
      users.push(await response.text());
    }
  } finally {
    Date.now = now;
  }
  return users.slice(1);
}

const PLACES = {
  "a cookie": { keys: ["sixteen characters"] },
  memory: {},
  "a Map": { store: new Map() },
};

for (const [place, options] of Object.entries(PLACES)) {
  Deno.test(`a session in ${place} ends \`ttlMs\` after its last use`, async () => {
    assertEquals(await usersAt(options, [2_500, 6_500, 12_501]), ["ada", "ada", "nobody"]);
    assertEquals(await usersAt(options, [61, 6_060]), ["ada", "ada"]);
  });
}

Deno.test("a slow request sends its old cookie back only after half of `ttlMs`", async () => {
  let timeMs = 0;
  const app = new App().use(session({ ...PLACES["a cookie"], ttlMs: 60_000 }));
  app.get("/login", (c) => {
    c.get("session").set("user", "ada");
    return c.text("In");
  });
  app.get("/slow", (c) => {
    timeMs += 20_000;
    return c.text("Done");
  });

  const { now } = Date;
  Date.now = () => timeMs;
  try {
    const cookie = (await app.request("/login")).headers.get("set-cookie").split(";")[0];
    const renews = async () =>
      (await app.request("/slow", { headers: { cookie } })).headers.has("set-cookie");
    assertEquals([await renews(), await renews()], [false, true]);
  } finally {
    Date.now = now;
  }
});

Deno.test("an unchanged session is renewed only after `renewAfterMs`", async () => {
  for (const place of Object.values(PLACES)) {
    const options = { ...place, renewAfterMs: 3_000 };
    assertEquals(await usersAt(options, [2_500, 6_001]), ["ada", "nobody"]);
    assertEquals(await usersAt(options, [3_001, 9_000]), ["ada", "ada"]);
  }
});

/** Logs in, and a second later sends a request whose handler replaces a method of the store. */
async function renewWith(method, replacement) {
  const store = new Map();
  const logged = [];
  const app = new App({ logError: (error) => logged.push(error.message) })
    .use(session({ store, ttlMs: 60_000 }))
    .get("/login", (c) => {
      c.get("session").set("user", "ada");
      return c.text("In");
    })
    .post("/tickets", (c) => {
      store[method] = replacement;
      return c.text("Made", 201);
    });

  const { now } = Date;
  Date.now = () => 0;
  try {
    const cookie = (await app.request("/login")).headers.get("set-cookie").split(";")[0];
    Date.now = () => 1_000;
    const response = await app.request("/tickets", { method: "POST", headers: { cookie } });
    return { response, logged };
  } finally {
    Date.now = now;
  }
}

Deno.test("a failed renewal is logged, and the response is sent without a cookie", async () => {
  for (const method of ["get", "set"]) {
    const { response, logged } = await renewWith(method, () => Promise.reject(new Error("full")));
    assertEquals([response.status, response.headers.has("set-cookie")], [201, false]);
    assertEquals(logged, ["Cannot renew the session: full"]);
  }
});

Deno.test("a response does not wait for a renewal whose read stalls", async () => {
  const stalled = Promise.withResolvers();
  const { response, logged } = await renewWith("get", () => stalled.promise);
  assertEquals(response.status, 201);

  stalled.reject(new Error("down"));
  await until(() => logged.length > 0);
  assertEquals(logged, ["Cannot renew the session: down"]);
});

Deno.test("a renewal's slow write ends before the response is sent", async () => {
  let isWritten = false;
  const { response } = await renewWith("set", async () => {
    await new Promise((resolve) => setTimeout(resolve, 700));
    isWritten = true;
  });
  assertEquals([response.status, isWritten], [201, true]);
});
