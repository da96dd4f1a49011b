// @ts-nocheck: tests need no type annotations
import { assertEquals } from "@std/assert";
import { JsonSchema } from "../../parser/json/mod.ts";
import { App } from "../app.ts";
import { validate } from "../validation/validate.ts";

const inner = new App().post("/clone-on", async (c) => c.text(await c.req.text()));
const app = new App()
  .post("/text", async (c) => c.text(await c.req.text()))
  .post("/clone", async (c) => c.text(await c.req.clone().text()))
  .post("/clone-after", async (c) => await c.req.bytes() && c.text(await c.req.clone().text()))
  .post("/clone-twice", async (c) => {
    await c.req.clone().bytes();
    await c.req.bytes();
    return c.text(await c.req.clone().text());
  })
  .post("/clone-on", (c) => inner.fetch(c.req.clone()))
  .post("/json", async (c) => c.text(await c.req.json()))
  .post("/valid", validate({ json: (json) => json }, (c, { json }) => c.text(json)))
  .post("/form", async (c) => c.text((await c.req.parseBody()).a));

/** Sends one byte for each character. */
async function send(path, text, type) {
  const body = Uint8Array.from(text, (character) => character.charCodeAt(0));
  const response = await app.request(path, {
    method: "POST",
    body,
    headers: { "content-type": type },
  });
  return response.ok ? await response.text() : response.status;
}

const part = (text, head = "") =>
  `--b\r\nContent-Disposition: form-data; name="a"${head}\r\n\r\n${text}\r\n--b--\r\n`;

Deno.test("A body is read in its declared charset, or refused", async () => {
  const ways = [
    ["/text", (text) => text, "text/csv"],
    ["/json", (text) => `"${text}"`, "application/json"],
    ["/valid", (text) => `"${text}"`, "application/json"],
    ["/form", (text) => `a=${escape(text)}`, "application/x-www-form-urlencoded"],
    ["/form", part, "multipart/form-data; boundary=b"],
  ];
  const cases = [
    ["M\xfcller", "; charset=iso-8859-1", "Müller"],
    ["M\xc3\xbcller", "; charset=ISO-8859-1", "Müller"],
    ["\xe4\xe0", '; charset="windows-1251"', "да"],
    ["\xef\xbf\xbd", "", "\ufffd"],
    ["M\xc3\xbcller", "; charset=utf8mb4", "Müller"],
    ["M\xfcller", "", 400],
    ["M\xfcller", "; charset=UTF-8", 400],
    ["M\xfcller", "; charset=unknown", 415],
  ];
  for (const [path, wrap, type] of ways) {
    for (const [text, charset, expected] of cases) {
      assertEquals(await send(path, wrap(text), type + charset), expected, path + type + charset);
    }
  }

  const declared = part("M\xfcller", "\r\nContent-Type: text/plain; charset=latin1");
  assertEquals(await send("/form", declared, "multipart/form-data; boundary=b"), "Müller");
});

Deno.test("A clone of a request reads its charset too", async () => {
  for (const path of ["/clone", "/clone-after", "/clone-twice", "/clone-on"]) {
    assertEquals(await send(path, "caf\xe9", "text/plain; charset=iso-8859-1"), "café", path);
    assertEquals(await send(path, "caf\xe9", "text/plain"), 400, path);
  }
});

Deno.test("A byte order mark decides the order of UTF-16", async () => {
  for (const charset of ["UTF-16", "utf-16le", "utf-16be"]) {
    for (const text of ["\xfe\xff\0h\0i", "\xff\xfeh\0i\0"]) {
      assertEquals(await send("/text", text, `text/plain; charset=${charset}`), "hi", charset);
    }
  }
});

Deno.test("A query parameter that is not UTF-8 gets a 400 where it is read", async () => {
  const query = JsonSchema.strict({ type: "object", properties: { a: { type: "string" } } });
  const app = new App()
    .get("/one", (c) => c.text(c.query("a")))
    .get("/list", (c) => c.text(c.queries("a")[0]))
    .get("/req", (c) => c.text(c.req.queries("a")[0]))
    .get("/valid", validate({ query }, (c, { query }) => c.text(query.a)))
    .get("/all", (c) => c.text(c.req.query().a))
    .get("/lists", (c) => c.text(c.req.queries().a[0]))
    .get("/function", validate({ query: (query) => query }, (c, { query }) => c.text(query.a)));
  const get = async (url) => {
    const response = await app.request(url);
    return response.ok ? await response.text() : response.status;
  };

  const byName = ["/one", "/list", "/req", "/valid"];
  for (const path of [...byName, "/all", "/lists", "/function"]) {
    assertEquals(await get(`${path}?a=caf%E9`), 400, path);
    assertEquals(await get(`${path}?a=%EF%BF%BD+100%+%C3%A9`), "\ufffd 100% é", path);
  }
  for (const path of byName) assertEquals(await get(`${path}?a=1&utm_term=caf%E9`), "1", path);
});
