// @ts-nocheck: tests need no type annotations
import { inspect } from "node:util";
import { runInNewContext } from "node:vm";
import { assertEquals, assertFalse } from "@std/assert";
import { KindError } from "../../_internal/coded_error.ts";
import { HttpError } from "../../web/internal.ts";
import { RpcClient, RpcError, RpcServer } from "../mod.ts";

/** Returns the client's errors for a value that a method and a stream throw. */
async function received(thrown, options = {}) {
  const fail = () => Promise.reject(thrown);
  async function* feed() {
    yield await fail();
  }
  await using server = new RpcServer({
    services: { S: { fail, feed } },
    errorFields: ["status"],
    log() {},
    ...options,
  });
  await using client = await RpcClient.connect(server);

  const calls = [client.call("S.fail"), client.call("S.feed").then((items) => items.next())];
  return (await Promise.allSettled(calls)).map(({ reason }) => reason);
}

Deno.test("an error carries no unlisted field, whatever was thrown", async () => {
  const values = [
    { token: "SECRET", name: "SECRET" },
    { message: { token: "SECRET" }, toString: () => "SECRET" },
    ["SECRET"],
    new Map([["token", "SECRET"]]),
    new Response(null, { headers: { "set-cookie": "SECRET" } }),
    new URL("postgres://user:SECRET@localhost/"),
    Object.assign(() => {}, { token: "SECRET" }),
    new AggregateError([{ token: "SECRET" }]),
  ];
  for (const thrown of values.flatMap((cause) => [cause, new Error("Failed", { cause })])) {
    for (const error of await received(thrown)) {
      assertEquals(error instanceof Error, true);
      assertFalse(inspect(error, { depth: 9 }).includes("SECRET"), inspect(thrown));
    }
  }
});

Deno.test("a public object keeps its message, its code and the listed fields", async () => {
  const thrown = { code: "denied", message: "No", status: 403, query: "x", expose: true };
  for (const error of await received(thrown)) {
    assertEquals([error.message, error.code, error.status, error.query], [
      "No",
      "denied",
      403,
      undefined,
    ]);
  }
});

Deno.test("an error of another realm keeps its name, also as a cause", async () => {
  const thrown = runInNewContext(`new TypeError("No", { cause: new RangeError("Too far") })`);
  Object.assign(thrown, { token: "SECRET", expose: true });

  for (
    const { name, message, cause, token } of await received(thrown, { errorFields: ["cause"] })
  ) {
    assertEquals([name, message, cause.name, token], ["TypeError", "No", "RangeError", undefined]);
  }
});

const SECRET = "sk_live_123";
const failure = (fields) => Object.assign(new Error(`Payment refused key ${SECRET}`), fields);

Deno.test("a message that is not public stays on the server, and the rest arrives", async () => {
  const cases = [
    { name: "an SDK's error", thrown: failure(), result: { name: "Error" } },
    { name: "a text", thrown: SECRET, result: { name: "Error" } },
    { name: "an object", thrown: { message: SECRET, code: 7 }, result: { code: 7 } },
    { name: "a server's HttpError", thrown: new HttpError(500, SECRET), result: { status: 500 } },
    { name: "a field", thrown: failure({ status: 402 }), result: { status: 402 } },
    {
      name: "a missing row",
      thrown: new KindError("not_found", SECRET),
      result: { name: "KindError", code: "not_found", kind: "not_found" },
    },
    {
      name: "a checkpoint's folder that is taken",
      thrown: Object.assign(new KindError("conflict", SECRET), { code: "KV_EXISTS" }),
      result: { code: "KV_EXISTS", kind: "conflict" },
    },
  ];
  for (const { name, thrown, result } of cases) {
    const logged = [];
    const log = ({ error }) => error && logged.push(error);
    for (const error of await received(thrown, { log })) {
      assertEquals(error.message, "The call failed", name);
      for (const key of Object.keys(result)) assertEquals(error[key], result[key], name);
      assertFalse(inspect(error).includes(SECRET), name);
    }
    assertEquals(logged, [thrown, thrown], name);
  }
});

Deno.test("`errorFields: true` sends the properties of public errors only", async () => {
  const fields = { code: "ENOENT", path: "/etc/app.key" };
  const cases = [
    { name: "the system's error", thrown: failure(fields), path: undefined },
    { name: "a public error", thrown: failure({ ...fields, expose: true }), path: fields.path },
    { name: "a new error", thrown: failure(), mapError: () => failure(fields), path: fields.path },
  ];
  for (const { name, thrown, mapError, path } of cases) {
    for (const error of await received(thrown, { errorFields: true, mapError })) {
      assertEquals({ code: error.code, path: error.path }, { code: "ENOENT", path }, name);
    }
  }
});

Deno.test("a public message arrives, without its cause", async () => {
  class KafkaTopicTakenError extends Error {
    expose = true;
  }
  const errors = [
    new RpcError("unavailable", "Sync failed: ECONNREFUSED", { cause: failure() }),
    new KafkaTopicTakenError("That topic exists"),
    Object.assign(new Error("No such command"), { cmd: "deploy", expose: true }),
    new HttpError(404, "No such order"),
  ];
  for (const thrown of errors) {
    for (const { message, cause } of await received(thrown)) {
      assertEquals({ message, cause }, { message: thrown.message, cause: undefined });
    }
  }

  const mapError = () => new Error("Declined");
  assertEquals((await received(failure(), { mapError }))[0].message, "Declined");
});

Deno.test("what a schema or an interceptor throws follows the same rule", async () => {
  const throwing = (fields) => () => Promise.reject(failure(fields));
  const broken = { "~standard": { version: 1, vendor: "test", validate: throwing() } };
  const cases = [
    { name: "an interceptor", interceptors: [throwing()], code: undefined },
    { name: "a function", schema: throwing(), code: "invalid_argument" },
    { name: "a Standard Schema that fails", schema: broken, code: undefined },
    { name: "public", schema: throwing({ expose: true }), code: "invalid_argument", isShown: true },
  ];
  for (const { name, interceptors, schema, code, isShown = false } of cases) {
    const logged = [];
    const log = ({ error }) => error && logged.push(error);
    await using server = new RpcServer({ interceptors, log });
    server.register("S", { run() {} }, { schemas: { run: schema } });
    await using client = await RpcClient.connect(server);

    const error = await client.call("S.run", [1]).catch((error) => error);
    assertEquals(error.code, code, name);
    assertEquals(inspect(error).includes(SECRET), isShown, name);
    assertEquals(inspect(logged).includes(SECRET), !isShown, name);
  }
});
