// @ts-nocheck: tests need no type annotations
import { assertEquals } from "@std/assert";
import { App } from "../app.ts";
import { validate } from "../middleware/validate.ts";

const app = new App()
  .post("/text", async (c) => c.text(await c.req.text()))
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
