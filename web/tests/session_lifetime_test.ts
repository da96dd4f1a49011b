// @ts-nocheck: tests need no type annotations
import { assertEquals } from "@std/assert";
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
