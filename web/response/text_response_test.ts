import { assert, assertEquals, assertStrictEquals } from "@std/assert";
import { App } from "../app.ts";
import { readResponse } from "../server/http1_response.ts";
import { TextResponse } from "./text_response.ts";

const TEXT = '{"tea":"grün"}';
const TYPE = "application/json";

/** Makes a result comparable. */
async function viewOf(value: unknown): Promise<unknown> {
  if (value instanceof Headers || value instanceof FormData) return [...value];
  if (value instanceof Response) return [value.status, [...value.headers], await value.text()];
  if (value instanceof Blob) return [value.type, await value.text()];
  if (value instanceof ReadableStream) return { locked: value.locked };
  return value instanceof ArrayBuffer ? new Uint8Array(value) : value;
}

function keysOf(response: Response): string[] {
  const keys: string[] = [];
  for (const key in response) keys.push(key);
  return keys.toSorted();
}

type Step = (response: Response) => unknown;

/** Each member that this runtime's `Response` has, and what middleware does to one. */
function stepsByName(): Map<string, Step> {
  const steps = new Map<string, Step>([
    ["add a cookie", (response) => response.headers.append("set-cookie", "a=1")],
    ["drop the type", (response) => response.headers.delete("content-type")],
    ["change the type", ({ headers }) => headers.set("content-type", "text/css")],
    ["copy", (response) => new Response(response.body, response)],
    ["lock", (response) => void response.body!.getReader()],
    ["class", (response) => [response instanceof Response, response.constructor === Response]],
    ["keys", keysOf],
    ["tag", (response) => Object.prototype.toString.call(response)],
  ]);
  for (const name of Object.getOwnPropertyNames(Response.prototype)) {
    if (name === "constructor") continue;
    steps.set(name, (response) => {
      const member = Reflect.get(response, name);
      return typeof member === "function" ? member.call(response) : member;
    });
  }
  return steps;
}

async function outcomesOf(response: Response, steps: Step[]): Promise<unknown[]> {
  const outcomes: unknown[] = [];
  for (const step of steps) {
    try {
      outcomes.push(await viewOf(await step(response)));
    } catch (error) {
      outcomes.push(String(error));
    }
  }
  return [...outcomes, [...response.headers], response.bodyUsed];
}

Deno.test("a text's stand-in does what a Response does, for any two steps and a copy", async () => {
  const all = stepsByName();
  for (const [firstName, first] of all) {
    for (const [secondName, second] of all) {
      const steps = [first, second, all.get("clone")!];
      const real = new Response(TEXT, { status: 201, headers: { "content-type": TYPE } });
      assertEquals(
        await outcomesOf(TextResponse.of(TEXT, 201, TYPE)!, steps),
        await outcomesOf(real, steps),
        `${firstName}, ${secondName}`,
      );
    }
  }
});

Deno.test("a text has a stand-in for each status that the constructor takes with a body", () => {
  for (let status = 99; status <= 601; status++) {
    let real: Response | undefined;
    try {
      real = new Response(TEXT, { status });
    } catch {
      // The stand-in must be missing too.
    }
    const standIn = TextResponse.of(TEXT, status, TYPE);
    assertEquals([standIn?.status, standIn?.ok], [real?.status, real?.ok], `${status}`);
  }
});

Deno.test("the server takes a stand-in's text and latest headers, or else its stream", async () => {
  const response = TextResponse.of(TEXT, 200, TYPE)!;
  assertStrictEquals(readResponse(response).body, TEXT);

  response.headers.set("etag", "1");
  assertEquals(readResponse(response).fields, [["content-type", TYPE], ["etag", "1"]]);
  assertStrictEquals(readResponse(response).body, TEXT);

  assert(response.body instanceof ReadableStream);
  response.headers.set("etag", "2");
  const { fields, body } = readResponse(response);
  assertEquals(fields, [["content-type", TYPE], ["etag", "2"]]);
  assertEquals(await new Response(body as BodyInit).text(), TEXT);
});

Deno.test("a text has no stand-in while a subclass replaces the global Response", () => {
  const original = Response;
  globalThis.Response = class extends original {};
  try {
    assertStrictEquals(TextResponse.of(TEXT, 200, TYPE), undefined);
  } finally {
    globalThis.Response = original;
  }
  assert(TextResponse.of(TEXT, 200, TYPE) instanceof Response);
});

Deno.test("`App.fetch()` gives the platform's own response from behind middleware", async () => {
  const kept: Response[] = [];
  const app = new App()
    .use(async (c, next) => {
      const response = await next();
      if (c.query("clone") !== undefined) kept.push(response.clone());
      c.header("x-layer", "outer");
    })
    .get("/", (c) => Object.assign(c.json({ tea: 1 }, 201), { note: "kept" }));

  for (const path of ["/", "/?clone"]) {
    const response = await app.request(path);
    assertEquals(Object.getPrototypeOf(response), Response.prototype);
    assertEquals([response.status, Reflect.get(response, "note")], [201, "kept"]);
    assertEquals([...response.headers], [["content-type", "application/json"], [
      "x-layer",
      "outer",
    ]]);
    assertEquals(await response.json(), { tea: 1 });
  }
  assertEquals(await kept[0]!.json(), { tea: 1 });
});
