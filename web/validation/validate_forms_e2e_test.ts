// @ts-nocheck: tests need no type annotations
import { assertEquals } from "@std/assert";
import { z } from "npm:zod@4.6.7";
import { App, validate } from "../mod.ts";
import { openApi } from "../openapi.ts";

const textOrStatus = (response) => response.ok ? response.text() : response.status;

Deno.test("The body can be read after `validate()` has read its form", async () => {
  const handler = validate({ form: (form) => form }, async (c) => c.text(await c.req.text()));
  const init = { method: "POST", body: new URLSearchParams({ a: "1" }) };
  const actual = await textOrStatus(
    await new App({ logError() {} }).post("/", handler).request("/", init),
  );
  assertEquals(actual, "a=1");
});

/** Sends a form whose one input is empty, and returns the kind of value that the handler gets. */
async function emptyInput(isFile, schema) {
  const handler = validate(
    { form: z.object({ a: schema }) },
    (c, { form }) => c.text(typeof form.a),
  );
  const head = `Content-Disposition: form-data; name="a"${isFile ? '; filename=""' : ""}`;
  const response = await new App().post("/", handler).request("/", {
    method: "POST",
    headers: { "content-type": "multipart/form-data; boundary=b" },
    body: `--b\r\n${head}\r\n\r\n\r\n--b--\r\n`,
  });
  return await textOrStatus(response);
}

Deno.test("A schema runs once, and gets an empty input only if it takes text or any value", async () => {
  let runs = 0;
  const counted = z.any().refine(() => ++runs).optional();
  const ifChosen = z.preprocess((file) => file.size ? file : undefined, z.file().optional());
  const actual = [
    await emptyInput(true, z.file().mime(["image/png"]).optional()),
    await emptyInput(true, z.file().optional()),
    await emptyInput(false, z.email().optional()),
    await emptyInput(false, z.string().min(1).optional()),
    await emptyInput(true, ifChosen),
    [await emptyInput(true, counted), runs],
  ];
  assertEquals(actual, ["undefined", "undefined", "undefined", 400, "undefined", ["object", 1]]);
});

Deno.test("An empty input passes for neither a number nor a file", async () => {
  assertEquals([
    await emptyInput(false, z.string().optional()),
    await emptyInput(false, z.coerce.number().optional()),
    await emptyInput(true, z.file()),
    await emptyInput(false, z.email()),
  ], ["string", "undefined", 400, 400]);
});

Deno.test("OpenAPI describes an upload as binary, and only in a multipart form", () => {
  const form = z.object({ photo: z.instanceof(File) });
  const app = new App().post("/", validate({ form }, (c) => c.text("")));

  const { content } = openApi(app, { title: "Photos", version: "1" }).paths["/"].post.requestBody;
  const actual = Object.fromEntries(
    Object.entries(content).map(([type, { schema }]) => [type, schema.properties.photo.format]),
  );
  assertEquals(actual, { "multipart/form-data": "binary" });
});

Deno.test("An empty input is absent if it is piped into an optional format", async () => {
  const piped = (schema) => emptyInput(false, z.string().trim().pipe(schema).optional());
  const filled = z.string().transform((text) => text || "a@example.com").pipe(z.email());
  assertEquals([
    await piped(z.email()),
    await piped(z.enum(["a"])),
    await piped(z.email().or(z.literal(""))),
    await piped(z.string()),
    await emptyInput(false, filled.optional()),
  ], ["undefined", "undefined", "string", "string", "string"]);
});
