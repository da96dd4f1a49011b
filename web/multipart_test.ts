import { assertEquals, assertRejects } from "@std/assert";
import { join } from "@std/path";
import { brotliCompressSync, gzipSync } from "node:zlib";
import { ifAllowed } from "../_internal/testing/permissions.ts";
import { randomIntegers } from "../_internal/testing/random.ts";
import { drawSeeds, IS_SHORT_FORM } from "../_internal/testing/seeds.ts";
import { App } from "./app.ts";
import { serve } from "./server/http1.ts";
import { HttpError } from "./http_error.ts";
import { type MultipartLimits, readForm, readMultipart } from "./multipart.ts";

/** A body in chunks of a size, so that everything is cut everywhere. */
function cut(text: string, size: number): ReadableStream<Uint8Array> {
  const bytes = new TextEncoder().encode(text);
  let at = 0;
  return new ReadableStream({
    pull(controller) {
      if (at >= bytes.length) return controller.close();
      controller.enqueue(bytes.subarray(at, at += size));
    },
  });
}

const HEADERS = new Headers({ "content-type": 'multipart/form-data; boundary="x-y"' });
const FORM = [
  "preamble\r\n--x-y\r\n",
  'Content-Disposition: form-data; name="text"\r\n\r\nä\r\n--x-\r\n\r\n--x-y  \r\n',
  'content-disposition: form-data; name="a\\"b%22"; filename="C:\\dir\\cat%0D.png"\r\n',
  "Content-Type: image/png\r\nX-Extra: é\r\n\r\n\r\n\r\n--x-y\r\n",
  "Content-Disposition: form-data; name=empty; filename*=UTF-8''%e2%82%ac.txt\r\n\r\n\r\n--x-y--\r\nepilogue",
].join("");

async function parse(
  text: string,
  size = 1_000,
  limits: Partial<MultipartLimits> = {},
): Promise<unknown[]> {
  const parts: unknown[] = [];
  for await (const part of readMultipart({ headers: HEADERS, body: cut(text, size) }, limits)) {
    parts.push([part.name, part.filename, part.type, await part.text()]);
  }
  return parts;
}

Deno.test("`readMultipart()` reads every part, however the body is cut", async () => {
  for (const size of [1, 2, 3, 5, 7, 16, 61, 1_000]) {
    assertEquals(await parse(FORM, size), [
      ["text", undefined, "text/plain", "ä\r\n--x-\r\n"],
      ['a"b"', "cat\r.png", "image/png", "\r\n"],
      ["empty", "€.txt", "application/octet-stream", ""],
    ], String(size));
  }
});

Deno.test("`readMultipart()` skips what is left of a part", async () => {
  const names: string[] = [];
  for await (const part of readMultipart({ headers: HEADERS, body: cut(FORM, 3) })) {
    names.push(part.name);
  }
  assertEquals(names, ["text", 'a"b"', "empty"]);
});

Deno.test("`readMultipart()` refuses what is no form, ends early or exceeds a limit", async () => {
  const status = async (work: Promise<unknown>) =>
    (await assertRejects(() => work, HttpError)).status;
  assertEquals(await status(parse(FORM.slice(0, -20))), 400);
  assertEquals(await status(parse("no boundary")), 400);
  assertEquals(await status(parse("--x-y\r\nX: y\r\n\r\nz\r\n--x-y--")), 400);
  assertEquals(await status(parse("--x-yz\r\n\r\n")), 400);
  assertEquals(await status(parse(FORM, 9, { parts: 2 })), 413);
  assertEquals(await status(parse(FORM, 9, { fieldBytes: 3 })), 413);
  assertEquals(await status(parse(FORM, 9, { partBytes: 3 })), 413);
  assertEquals(await status(parse(FORM, 9, { headerBytes: 20 })), 431);
  assertEquals(await status(parse(FORM, 9, { nameLength: 3 })), 400);
  for (const type of ["text/plain", "multipart/form-data"]) {
    const headers = new Headers({ "content-type": type });
    const reading = Array.fromAsync(readMultipart({ headers, body: cut(FORM, 9) }));
    assertEquals(await status(reading), type === "text/plain" ? 415 : 400);
  }
});

Deno.test("`readForm()` reads what the platform writes, and decodes as it does", async () => {
  const form = new FormData();
  form.append("a", "ä");
  form.append('q"\r\n', "1");
  form.append("file", new File(["content"], 'n"ame.txt', { type: "text/x" }));
  const response = new Response(form);
  const read = await readForm(response);
  assertEquals([read.get("a"), read.get('q"\r\n')], ["ä", "1"]);
  const file = read.get("file") as File;
  assertEquals([file.name, file.type, await file.text()], ['n"ame.txt', "text/x", "content"]);
  const headers = new Headers({
    "content-type": "application/x-www-form-urlencoded;charset=UTF-8",
  });
  for (
    const text of [
      "",
      "a=1&b=2&a=3",
      "a",
      "=x",
      "a=&&b",
      "a=b=c&%zz=%4&é=%C3%A9+x",
      "a=%",
      "%=1&%2=1",
    ]
  ) {
    for (const size of [1, 2, 100]) {
      assertEquals(
        [...await readForm({ headers, body: cut(text, size) })],
        [...new URLSearchParams(text)],
        text,
      );
    }
  }
});

ifAllowed.test("A large upload goes to disk while others are served", async () => {
  const folder = await Deno.makeTempDir();
  const app = new App();
  const state = { isUploading: false };
  app.post("/", async (c) => {
    state.isUploading = true;
    let size = 0;
    for await (const part of readMultipart(c.req)) size += await part.save(join(folder, "file"));
    state.isUploading = false;
    return c.json(size);
  });
  app.get("/", (c) => c.json(state.isUploading));
  await using server = serve({ port: 0 }, app);
  const size = 20_000_000;
  const body = new FormData();
  body.append("file", new Blob([new Uint8Array(size)]));
  const uploading = fetch(server.url, { method: "POST", body }).then((response) => response.json());
  let seen = 0;
  let done = false;
  uploading.finally(() => done = true);
  while (!done) if (await (await fetch(server.url)).json()) seen++;
  assertEquals(await uploading, size);
  assertEquals((await Deno.stat(join(folder, "file"))).size, size);
  assertEquals(seen > 0, true, "no request was served during the upload");
  await Deno.remove(folder, { recursive: true });
});

Deno.test("`App` reads compressed bodies, within its limit", async () => {
  const app = new App({ maxInflatedBytes: 10_000 });
  app.post("/", async (c) => c.json([await c.req.json(), c.req.headers.get("content-encoding")]));
  const send = (body: Uint8Array, coding: string) =>
    app.request("/", {
      method: "POST",
      body: new Uint8Array(body),
      headers: { "content-encoding": coding },
    });
  const json = JSON.stringify({ a: "x".repeat(1_000) });
  for (
    const [coding, body] of [["gzip", gzipSync(json)], ["br", brotliCompressSync(json)]] as const
  ) {
    assertEquals(await (await send(body, coding)).json(), [JSON.parse(json), null]);
  }
  const twice = await send(gzipSync(gzipSync(json)), "gzip, x-gzip");
  assertEquals(await twice.json(), [JSON.parse(json), null]);
  assertEquals((await send(gzipSync("x".repeat(1_000_000)), "gzip")).status, 413);
  assertEquals((await send(new Uint8Array([1, 2, 3]), "gzip")).status, 400);
});

ifAllowed.test("What the client got wrong in a body is answered with 400, and `onError` can tell", async () => {
  const app = new App();
  app.post("/json", async (c) => c.json(await c.req.json()));
  app.post("/form", async (c) => c.json([...await c.req.formData()]));
  app.post("/both", async (c) => c.json([await c.req.text(), await c.req.json()]));
  const form = "application/x-www-form-urlencoded";
  const cases: [string, string | undefined, string | undefined, number][] = [
    ["/json", '{"a":', undefined, 400],
    ["/json", undefined, undefined, 400],
    ["/form", "a=1", "text/plain", 415],
    ["/form", "a=1", "multipart/form-data", 400],
    ["/form", "a=1", "multipart/form-data; boundary=x", 400],
    ["/form", "a=1", form, 200],
    ["/both", "[1]", undefined, 200],
  ];
  await using server = serve({ port: 0 }, app);
  for (const [path, body, type, status] of cases) {
    const headers: HeadersInit = type === undefined ? {} : { "content-type": type };
    const init: RequestInit = { method: "POST", headers, ...(body === undefined ? {} : { body }) };
    for (const response of [await app.request(path, init), await fetch(server.url + path, init)]) {
      assertEquals(response.status, status, `${path} ${body}`);
      await response.body?.cancel();
    }
  }
  // A handler without an application gets the same.
  await using bare = serve({ port: 0 }, async (request) => Response.json(await request.json()));
  const response = await fetch(bare.url, { method: "POST", body: "{" });
  assertEquals(response.status, 400);
  await response.body?.cancel();
  let seen: unknown;
  app.onError((error, c) => {
    seen = error;
    return c.text("", 400);
  });
  await app.request("/json", { method: "POST", body: "{" });
  assertEquals(seen instanceof HttpError && seen.cause instanceof SyntaxError, true);
});

Deno.test("A handler may cancel a compressed body at any point", async () => {
  const app = new App().post("/:bytes", async (c) => {
    let left = Number(c.param("bytes"));
    for await (const chunk of c.req.body!) if ((left -= chunk.length) < 0) break;
    return c.text("enough");
  });
  const body = new Uint8Array(gzipSync(" ".repeat(5_000_000)));
  for (const bytes of [1, 100_000, 4_000_000]) {
    const init = { method: "POST", body, headers: { "content-encoding": "gzip" } };
    assertEquals(await (await app.request(`/${bytes}`, init)).text(), "enough");
  }
});

Deno.test("`readForm()` limits URL-encoded fields, and refuses a misspelt limit", async () => {
  const form = () => new Response(new URLSearchParams("a=1&b=2&c=3"));
  assertEquals((await readForm(form(), { urlencodedFields: 3 })).get("c"), "3");
  await assertRejects(() => readForm(form(), { urlencodedFields: 2 }), HttpError, "too many");
  await assertRejects(() => readForm(form(), { fileSize: 1 } as never), TypeError, "fileSize");
});

ifAllowed.test("`MultipartPart.save()` leaves the folder as it was when an upload fails", async () => {
  const folder = await Deno.makeTempDir();
  const save = async (name: string, overwrite: boolean, content: string) => {
    const form = new FormData();
    form.append("file", new Blob([content]));
    for await (const part of readMultipart(new Response(form), { partBytes: 5 })) {
      await part.save(join(folder, name), { overwrite });
    }
  };
  await save("a", true, "old");
  await assertRejects(() => save("a", true, "too large"), HttpError);
  await assertRejects(() => save("b", false, "too large"), HttpError);
  await assertRejects(() => save("a", false, "new"), Deno.errors.AlreadyExists);
  assertEquals([...Deno.readDirSync(folder)].map(({ name }) => name), ["a"]);
  assertEquals(await Deno.readTextFile(join(folder, "a")), "old");
  await Deno.remove(folder, { recursive: true });
});

Deno.test("`formData()` reads a small upload whole as it does in any chunks (seeded)", async () => {
  const app = new App().post("/", async (c) => {
    const fields = [...await c.req.formData()].map(async ([name, value]) =>
      typeof value === "string" ? [name, value] : [name, value.name, value.type, await value.text()]
    );
    return c.json(await Promise.all(fields));
  });
  const post = async (body: BodyInit, more = {}) => {
    const headers = { ...Object.fromEntries(HEADERS), ...more };
    const init = { method: "POST", body, headers, duplex: "half" };
    const response = await app.request("/", init);
    return [response.status, await response.text()];
  };

  const statuses = new Set();
  for (const seed of drawSeeds(60)) {
    const random = randomIntegers(seed);
    const gap = random(FORM.length);
    const text = FORM.slice(0, gap) + FORM.slice(gap + random(3));
    const bytes = new TextEncoder().encode(text);
    const whole = await post(bytes, { "content-length": String(bytes.length) });
    assertEquals(whole, await post(cut(text, 1 + random(40))), `seed ${seed}`);
    statuses.add(whole[0]);
  }
  if (IS_SHORT_FORM) assertEquals(statuses, new Set([200, 400]));
});
