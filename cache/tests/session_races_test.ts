// @ts-nocheck: tests need no type annotations
/** Another process changes a session between this one's read and its write, in each shared store. */
import { assertEquals } from "@std/assert";
import { DenoKvTable } from "../../_internal/deno_kv/table.ts";
import { ifAllowed } from "../../_internal/testing/permissions.ts";
import { RedisServer } from "../../servers/redis/mod.ts";
import { App, session } from "../../web/mod.ts";
import { RedisClient } from "../redis_client/mod.ts";
import { onEachDenoKv } from "./_test_deno_kv.ts";

const ACTIONS = {
  change: (session) => session.set("cart", 1),
  rotation: (session) => session.rotate(),
  renewal() {},
};

/** Returns a connection that runs `race()` once, after the read that a save or a renewal makes. */
function racing(connection, race) {
  let reads = 0;
  return new Proxy(connection, {
    get(target, name) {
      const member = target[name];
      if (typeof member !== "function") return member;
      if (name !== "getMany" && name !== "command") return member.bind(target);
      return async (...args) => {
        const result = await member.apply(target, args);
        if ((name === "getMany" || args[0] === "GET") && ++reads === 2) await race();
        return result;
      };
    },
  });
}

async function visit(store, id, action, options) {
  const app = new App().use(session({ store, ...options }))
    .get("/", (c) => c.json(action(c.get("session")) ?? null));
  const response = await app.request("/", { headers: { cookie: `session=${id}` } });
  const newId = /=(?<id>[^;]*)/.exec(response.headers.get("set-cookie"))?.groups.id;
  if (response.status === 409) return { id, value: await response.text() };
  return { id: newId ?? id, value: await response.json() };
}

function recordsIn(connection) {
  if (connection instanceof RedisClient) {
    return {
      get: (id) => connection.command("GET", `session:${id}`),
      set: (id, text) => connection.command("SET", `session:${id}`, text),
      delete: (id) => connection.command("DEL", `session:${id}`),
    };
  }
  const table = new DenoKvTable(connection, "session");
  return {
    get: async (id) => new TextDecoder().decode((await table.read(id)).bytes),
    set: (id, text) => table.write(id, new TextEncoder().encode(text)),
    delete: (id) => table.write(id, undefined),
  };
}

/** The other process writes to the store directly, since requests of this one take turns. */
async function checkRaces(here, there) {
  const other = recordsIn(there);
  const setTheme = async (id) => {
    const kept = JSON.parse(await other.get(id));
    kept.content.values.theme = "dark";
    await other.set(id, JSON.stringify(kept));
  };
  const valuesOf = async (id) => (await visit(here, id, (it) => it.toJSON().values)).value;

  for (const [name, action] of Object.entries(ACTIONS)) {
    const race = async (rival) => {
      const { id } = await visit(here, "", (session) => session.set("user", "ada"));
      // Half of the TTL has passed, so a renewal is due and waits for any store.
      const kept = JSON.parse(await other.get(id));
      await other.set(id, JSON.stringify({ ...kept, at: kept.at - 40_000_000 }));

      const store = racing(here, () => rival(id));
      return await valuesOf((await visit(store, id, action, { ttlMs: 60_000_000 })).id);
    };
    const own = name === "change" ? { cart: 1 } : {};
    assertEquals(await race(setTheme), { user: "ada", theme: "dark", ...own }, name);
    assertEquals(await race((id) => other.delete(id)), {}, name);
  }
}

ifAllowed.test("In Redis, a save keeps another process's change or logout", async () => {
  await using server = await RedisServer.start({ port: 0 });
  await using here = await RedisClient.connect(server.url);
  await using there = await RedisClient.connect(server.url);
  await checkRaces(here, there);

  await there.command("ACL", "SETUSER", "default", "-eval");
  await checkRaces(here, there);
});

ifAllowed.test("In Deno KV, a save keeps another process's change or logout (Deno)", async (test) => {
  await onEachDenoKv(test, async (connect) => checkRaces(await connect(), await connect()));
});
