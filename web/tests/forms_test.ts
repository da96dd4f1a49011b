// @ts-nocheck: tests need no type annotations
/** A form is a body like any other, and its empty inputs can be left out. */
import { assertEquals, assertRejects, assertThrows } from "@std/assert";
import { ifAllowed } from "../../_internal/testing/permissions.ts";
import { collectWarnings } from "../../_internal/testing/warnings.ts";
import { JsonSchema } from "../../parser/json/mod.ts";
import { App, bodyLimit, proxy, readForm, serve, validate } from "../mod.ts";
import { openApi } from "../openapi.ts";
import { asLazyRequest } from "../server/http1_request.ts";

/** A multipart form as Chromium writes it. A value in a list is a file's name and content. */
function multipart(fields) {
  const parts = Object.entries(fields).map(([name, value]) => {
    const head = `--b\r\nContent-Disposition: form-data; name="${name}"`;
    if (typeof value === "string") return `${head}\r\n\r\n${value}\r\n`;
    return `${head}; filename="${value[0]}"\r\nContent-Type: application/octet-stream\r\n\r\n${
      value[1]
    }\r\n`;
  });
  const headers = { "content-type": "multipart/form-data; boundary=b" };
  return { method: "POST", headers, body: `${parts.join("")}--b--\r\n` };
}

const FORMS = [
  {
    method: "POST",
    headers: { "content-type": "application/x-www-form-urlencoded" },
    body: "a=%41+b",
  },
  multipart({ a: "A b", photo: ["a.png", "x".repeat(200_000)] }),
];

const FIRST_READS = [
  (c) => c.req.formData(),
  (c) => c.req.parseBody(),
  validate({ form: (form) => form }, (c) => c.text("")),
];

const echo = async (request) => new Response(await request.text());

ifAllowed.test("a body can be read in every way after its form", async () => {
  await using upstream = serve({ port: 0 }, echo);
  const laterReads = {
    text: (c) => echo(c.req),
    bytes: async (c) => c.body(await c.req.arrayBuffer()),
    stream: (c) => echo(new Response(c.req.body)),
    clone: (c) => echo(c.req.clone()),
    copy: (c) => echo(new Request(c.req)),
    proxy: (c) => proxy(c, upstream.url),
    form: async (c) => (await readForm(c.req)).get("a") === "A b" && await echo(c.req),
  };

  const app = new App();
  for (const [index, first] of FIRST_READS.entries()) {
    for (const [name, middleware] of [["plain", []], ["limited", [bodyLimit({ maxBytes: 1e6 })]]]) {
      const group = app.group(`/${index}/${name}`).use(...middleware);
      group.use((c, next) => first(c).then(next));
      for (const [way, read] of Object.entries(laterReads)) group.post(`/${way}`, read);
      group.mount("/mounted", echo);
    }
    const inner = new App().post("/", (c) => first(c).then(() => c.text("")));
    app.group(`/${index}/outer`).use((c, next) => next().then(() => echo(c.req))).mount("/", inner);
  }
  await using server = serve({ port: 0 }, app);

  for (const { pattern } of app.routes) {
    const path = pattern.replace("*", "");
    for (const init of FORMS) {
      for (
        const response of [await app.request(path, init), await fetch(server.url + path, init)]
      ) {
        assertEquals([response.status, await response.text() === init.body], [200, true], path);
      }
    }
  }
});

Deno.test("a form and its text can be read at once, but not beyond the limit", async () => {
  const app = new App().post("/", bodyLimit({ maxBytes: 100 }), async (c) => {
    const results = await Promise.allSettled([c.req.formData(), c.req.text()]);
    return c.json(results.map(({ value, reason }) => value?.get?.("a") ?? value ?? reason.status));
  });
  assertEquals(await (await app.request("/", FORMS[0])).json(), ["A b", "a=%41+b"]);
  assertEquals(await (await app.request("/", FORMS[1])).json(), [413, 413]);
});

Deno.test("a body that is not a form stays whole, and a malformed one never reads as cut short", async () => {
  const app = new App({ logError() {} }).post("/", async (c) => {
    await assertRejects(() => c.req.formData());
    return c.text(await c.req.text().catch((error) => error.name));
  });
  assertEquals(await (await app.request("/", { method: "POST", body: "{}" })).text(), "{}");

  const chunks = ["--b\r\nno colon\r\n\r\n", "more"].map((text) => new TextEncoder().encode(text));
  const body = ReadableStream.from(chunks);
  const response = await app.request("/", { ...multipart({}), body, duplex: "half" });
  const sample = new Request("http://localhost/");
  // Where the platform takes no stand-in for a request, a form is parsed only once it is whole.
  const isReadWhole = asLazyRequest(sample) === sample;
  assertEquals(await response.text(), isReadWhole ? "--b\r\nno colon\r\n\r\nmore" : "TypeError");
});

const FILE = { type: "string", format: "binary" };
const NO_FILE = ["", ""];
const PROPERTIES = {
  name: { type: "string", minLength: 1 },
  note: { type: "string" },
  age: { type: "integer" },
  photo: FILE,
  scans: { type: "array", items: FILE },
};

const profile = (...required) =>
  JsonSchema.strict({ type: "object", properties: PROPERTIES, required });
const describe = (_key, value) => value instanceof File ? `${value.name}:${value.size}` : value;

async function submit(description, fields) {
  const handler = validate(description, (c, { form }) => c.text(JSON.stringify(form, describe)));
  const response = await new App().post("/", handler).request("/", multipart(fields));
  const body = await response.json();
  return response.ok ? body : body.errors.map(({ path, message }) => `${path} ${message}`);
}

Deno.test("an empty number or file input is absent, and an empty string stays", async () => {
  using warnings = collectWarnings();
  const fields = { note: "", age: "", photo: NO_FILE, scans: NO_FILE };
  assertEquals(await submit({ form: profile() }, fields), { note: "" });
  assertEquals(await submit({ form: profile("photo") }, fields), ["photo is required"]);
  assertEquals(warnings.messages, []);
});

Deno.test("`omitEmpty` keeps a chosen file that has no content", async () => {
  const chosen = { age: "36", photo: ["empty.png", ""], scans: ["a.pdf", "abc"] };
  assertEquals(await submit({ form: profile(), omitEmpty: true }, chosen), {
    age: 36,
    photo: "empty.png:0",
    scans: ["a.pdf:3"],
  });
});

Deno.test("`omitEmpty` leaves out every empty input", async () => {
  const fields = { name: "Ada", note: "", photo: NO_FILE };
  const form = (value) => value;
  assertEquals(await submit({ form, omitEmpty: false }, fields), {
    name: "Ada",
    note: "",
    photo: ":0",
  });
  assertEquals(await submit({ form, omitEmpty: true }, fields), { name: "Ada" });
  assertEquals(await submit({ form: profile("photo"), omitEmpty: true }, fields), [
    "photo is required",
  ]);

  const app = new App()
    .post("/", async (c) => c.json(await c.req.parseBody({ omitEmpty: true })))
    .get("/", validate({ query: profile(), omitEmpty: true }, (c, { query }) => c.json(query)));
  assertEquals(await (await app.request("/", multipart(fields))).json(), { name: "Ada" });
  assertEquals(await (await app.request("/?age=&note=&name=Ada")).json(), { name: "Ada" });
});

Deno.test("a strict `JsonSchema` describes an upload, and takes no text for it", async () => {
  assertEquals(await submit({ form: profile() }, { photo: "a.png" }), [
    'photo must be a file, not "a.png"',
  ]);
  assertThrows(
    () => JsonSchema.strict({ ...FILE, maxLength: 9 }),
    Error,
    '"maxLength" is not checked',
  );
  assertEquals(new JsonSchema(FILE, { checkFormats: true }).isValid("text"), true);

  // Often enough for the schema to be compiled.
  const schema = profile();
  for (let round = 0; round < 2_000; round++) {
    assertEquals([new File([], "a"), "a", 1].map((photo) => schema.isValid({ photo })), [
      true,
      false,
      false,
    ]);
  }

  const typesFor = (form) => {
    const app = new App().post("/", validate({ form }, (c) => c.text("")));
    const { paths } = openApi(app, { title: "Profiles", version: "1" });
    return Object.keys(paths["/"].post.requestBody.content);
  };
  assertEquals(
    [profile("photo"), profile("scans")].flatMap(typesFor),
    Array(2).fill("multipart/form-data"),
  );
  assertEquals(typesFor(profile("name")).length, 2);
});
