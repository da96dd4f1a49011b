// @ts-nocheck: tests need no type annotations
// Needs Deno: it opens Deno KV.
/** The sessions that releases have left in Deno KV, each with its browser's cookie. */
import { assertEquals } from "@std/assert";
import { stub } from "@std/testing/mock";
import { Buffer } from "node:buffer";
import { ifAllowed } from "../../_internal/testing/permissions.ts";
import {
  checkFixtures,
  factsOf,
  newFixture,
  recordFixtures,
  saveFixture,
} from "../../_internal/testing/store/fixtures.ts";
import { App } from "../mod.ts";
import { session } from "./mod.ts";

const FIXTURES = { folder: new URL("../testdata/folders/sessions/", import.meta.url), format: 1 };
const START_MS = Date.parse("2025-03-01T00:00Z");
const YEAR_MS = 365 * 86_400_000;
/** The draft needs more than one entry of Deno KV. */
const VALUES = { user: { name: "Ada", roles: ["admin"] }, draft: "é".repeat(40_000) };

function createApp(kv) {
  return new App().use(session({ store: kv }))
    .get("/:name", (c) => c.json(c.get("session").get(c.param("name")) ?? null))
    .post("/", async (c) => {
      const values = await c.req.json();
      for (const [name, value] of Object.entries(values)) c.get("session").set(name, value);
      return c.text("Saved");
    });
}

/** Returns the cookie that the browser has afterwards. */
async function save(app, values, headers) {
  headers = { ...headers, "content-type": "application/json" };
  const response = await app.request("/", {
    method: "POST",
    headers,
    body: JSON.stringify(values),
  });
  return response.headers.getSetCookie()[0]?.split(";")[0] ?? headers.cookie;
}

recordFixtures("sessions", async () => {
  using _now = stub(Date, "now", () => START_MS);
  using kv = await Deno.openKv(":memory:");
  const cookie = await save(createApp(kv), VALUES);

  const entries = await Array.fromAsync(
    kv.list({ prefix: [] }),
    ({ key, value }) => ({ key, base64: Buffer.from(value).toString("base64") }),
  );
  saveFixture(newFixture(FIXTURES), {}, { cookie, entries });
});

ifAllowed.test("a stored session in Deno KV keeps its values until it expires (Deno)", () =>
  checkFixtures(FIXTURES, async (fixture) => {
    const { cookie, entries } = factsOf(fixture);
    let nowMs = START_MS;
    using _now = stub(Date, "now", () => nowMs);
    using kv = await Deno.openKv(":memory:");

    // The entries of one record count only if one write has made them all.
    const write = kv.atomic();
    for (const { key, base64 } of entries) {
      write.set(key, new Uint8Array(Buffer.from(base64, "base64")));
    }
    await write.commit();

    const app = createApp(kv);
    const checkValues = async (cookie, values) => {
      for (const [name, value] of Object.entries(values)) {
        const response = await app.request(`/${name}`, { headers: { cookie } });
        assertEquals(await response.json(), value, name);
      }
    };

    await checkValues(cookie, VALUES);
    const nextCookie = await save(app, { theme: "dark" }, { cookie });
    await checkValues(nextCookie, { ...VALUES, theme: "dark" });

    nowMs += YEAR_MS;
    await checkValues(nextCookie, { user: null });
  }));
