/** Runs every member of `Context` on the application, from each path that exports it. */
import { assertEquals, assertStrictEquals } from "@std/assert";
import { ifAllowed } from "../../_internal/testing/permissions.ts";
import * as root from "../../mod.ts";
import * as app from "../../web/app.ts";
import type { Context } from "../../web/context.ts";
import * as web from "../../web/mod.ts";

const ENTRIES = { "the root": root, "web": web, "web/app": app };

/** Members of Hono's context, which only throw an error that says what to write. */
const REFUSED = ["event", "render", "setRenderer", "setLayout", "getLayout"];

interface Case {
  /** Returns the response, or a value to send as JSON. */
  readonly run: (c: Context) => unknown;
  /** @default {200} */
  readonly status?: number;
  /** @default {""} */
  readonly body?: string;
  readonly header?: readonly [name: string, value: string];
}

/** A case that calls a method for its effect on an empty response. */
function effect(run: (c: Context) => void, expected: Omit<Case, "run">): Case {
  return {
    ...expected,
    run(c) {
      run(c);
      return c.body(null);
    },
  };
}

function setAndRead(read: (c: Context) => unknown): Case["run"] {
  return (c) => {
    c.set("user", "ada");
    return read(c);
  };
}

function assignAndRead(read: (c: Context) => unknown): Case["run"] {
  return (c) => {
    const before = read(c);
    c.res = new Response(null, { status: 201 });
    const after = read(c);
    c.res = undefined;
    return [before, after];
  };
}

/** The request is a POST of the form `a=1` to `/users/7?tag=a&tag=b`, with the cookie `theme=dark`. */
const CASES: Record<keyof Context & string, Case> = {
  attachment: effect((c) => c.attachment("a.csv"), {
    header: ["content-disposition", 'attachment; filename="a.csv"'],
  }),
  body: { run: (c) => c.body("bytes", 201), status: 201, body: "bytes" },
  cookie: { run: (c) => c.cookie("theme"), body: '"dark"' },
  deadline: {
    run(c) {
      const before = typeof c.deadline;
      c.setDeadline(60_000);
      return [before, typeof c.deadline];
    },
    body: '["undefined","number"]',
  },
  declaredJson: { run: (c) => typeof c.declaredJson, body: '"undefined"' },
  deleteCookie: effect((c) => c.deleteCookie("theme"), {
    header: ["set-cookie", "theme=; Max-Age=0; Path=/; HttpOnly; SameSite=Lax"],
  }),
  env: { run: (c) => c.env.NAME, body: '"shop"' },
  error: {
    async run(c) {
      await c.errorResponse(new web.HttpError(409));
      return (c.error as web.HttpError).status;
    },
    body: "409",
  },
  errorResponse: {
    run: (c) => c.errorResponse(new web.HttpError(409, "Taken")),
    status: 409,
    body: "Taken",
  },
  executionCtx: { run: (c) => typeof c.executionCtx.waitUntil, body: '"function"' },
  file: {
    async run(c) {
      const path = await Deno.makeTempFile({ suffix: ".txt" });
      try {
        await Deno.writeTextFile(path, "Terms");
        c.req = new Request(c.url);
        return await (await c.file(path)).text();
      } finally {
        await Deno.remove(path);
      }
    },
    body: '"Terms"',
  },
  finalized: { run: assignAndRead((c) => c.finalized), body: "[false,true]" },
  get: { run: setAndRead((c) => c.get("user")), body: '"ada"' },
  hasRes: { run: assignAndRead((c) => c.hasRes), body: "[false,true]" },
  header: effect((c) => c.header("x-version", "2"), { header: ["x-version", "2"] }),
  html: {
    run: (c) => c.html("<p>"),
    body: "<p>",
    header: ["content-type", "text/html; charset=utf-8"],
  },
  info: { run: (c) => c.info.env, body: '{"NAME":"shop"}' },
  json: { run: (c) => c.json({ id: 7n }, 201), status: 201, body: '{"id":"7"}' },
  lazyReq: { run: (c) => c.lazyReq.text(), body: '"a=1"' },
  method: { run: (c) => c.method, body: '"POST"' },
  newResponse: { run: (c) => c.newResponse("new", 202), status: 202, body: "new" },
  notFound: { run: (c) => c.notFound(), status: 404, body: "Not Found" },
  param: { run: (c) => c.param("id"), body: '"7"' },
  params: { run: (c) => c.params, body: '{"id":"7"}' },
  path: { run: (c) => c.path, body: '"/users/7"' },
  pattern: { run: (c) => c.pattern, body: '"/users/:id"' },
  queries: { run: (c) => c.queries("tag"), body: '["a","b"]' },
  query: { run: (c) => [c.query("tag"), c.query("page", "1")], body: '["a","1"]' },
  redirect: { run: (c) => c.redirect("/new", 303), status: 303, header: ["location", "/new"] },
  req: { run: (c) => c.req.parseBody(), body: '{"a":"1"}' },
  res: { run: assignAndRead((c) => c.hasRes && c.res.status), body: "[false,201]" },
  set: { run: setAndRead((c) => c.var.user), body: '"ada"' },
  setCookie: effect((c) => c.setCookie("theme", "light"), {
    header: ["set-cookie", "theme=light; Path=/; HttpOnly; SameSite=Lax"],
  }),
  setDeadline: {
    async run(c) {
      c.setDeadline(1);
      const { signal } = c;
      await new Promise((resolve) => signal.addEventListener("abort", resolve));
      return signal.reason.name;
    },
    body: '"TimeoutError"',
  },
  signal: { run: (c) => c.signal.aborted, body: "false" },
  sse: { run: (c) => c.sse((stream) => stream.send({ data: 1 })), body: "data: 1\n\n" },
  status: effect((c) => c.status(202), { status: 202 }),
  stream: { run: (c) => c.stream((writer) => writer.write("part")), body: "part" },
  text: { run: (c) => c.text("Queued", 202), status: 202, body: "Queued" },
  url: { run: (c) => c.url.search, body: '"?tag=a&tag=b"' },
  var: { run: setAndRead((c) => c.var), body: '{"user":"ada"}' },
  waitUntil: {
    run(c) {
      let calls = 0;
      c.executionCtx.waitUntil = () => calls++;
      c.waitUntil(Promise.resolve());
      return calls;
    },
    body: "1",
  },
};

async function check(Class: typeof web.App, expected: Case): Promise<void> {
  const application = new Class().post("/users/:id", async (c) => {
    const result = await expected.run(c);
    return result instanceof Response ? result : c.json(result);
  });
  const response = await application.request(
    "/users/7?tag=a&tag=b",
    { method: "POST", body: new URLSearchParams("a=1"), headers: { cookie: "theme=dark" } },
    { NAME: "shop" },
    { waitUntil() {} },
  );

  const { status = 200, body = "", header } = expected;
  assertEquals([response.status, await response.text()], [status, body]);
  if (header !== undefined) assertEquals(response.headers.get(header[0]), header[1]);
}

for (const [member, expected] of Object.entries(CASES)) {
  const test = member === "file" ? ifAllowed.test : Deno.test;
  test(`\`c.${member}\` works on the application from every path`, async (t) => {
    for (const [path, { App }] of Object.entries(ENTRIES)) {
      await t.step(path, () => check(App, expected));
    }
  });
}

Deno.test("`App` is one class at every path", () => {
  for (const [path, { App }] of Object.entries(ENTRIES)) {
    assertStrictEquals(App, web.App, path);
  }
});

Deno.test("every public member of `Context` has a case", async () => {
  const response = await new web.App().get("/", (c) => {
    const members = [c, Object.getPrototypeOf(c)].flatMap(Object.getOwnPropertyNames);
    return c.json(members.filter((name) => name !== "constructor" && !REFUSED.includes(name)));
  }).request("/");

  assertEquals((await response.json()).sort(), Object.keys(CASES).sort());
});
