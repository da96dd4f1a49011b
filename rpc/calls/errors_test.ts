// @ts-nocheck: tests need no type annotations
import { inspect } from "node:util";
import { runInNewContext } from "node:vm";
import { assertEquals, assertFalse } from "@std/assert";
import { parse } from "../../parser/json/mod.ts";
import { HttpError } from "../../web/internal.ts";
import { RpcClient, RpcServer } from "../mod.ts";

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

Deno.test("a thrown object keeps its message, its code and the listed fields", async () => {
  for (const error of await received({ code: "denied", message: "No", status: 403, query: "x" })) {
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
  thrown.token = "SECRET";

  for (
    const { name, message, cause, token } of await received(thrown, { errorFields: ["cause"] })
  ) {
    assertEquals([name, message, cause.name, token], ["TypeError", "No", "RangeError", undefined]);
  }
});

function thrownBy(run) {
  try {
    run();
  } catch (error) {
    return error;
  }
}

Deno.test("the text of an error of the system, a driver or a bug stays on the server", async () => {
  const errors = [
    new Deno.errors.NotFound("No such file or directory (os error 2): readfile '/SECRET'"),
    Object.assign(new Error("Cannot open"), { errno: -2, path: "/SECRET" }),
    Object.assign(new Error("no such table: SECRET"), { code: "ERR_SQLITE_ERROR" }),
    Object.assign(new Error('relation "SECRET" does not exist'), { name: "PostgresError" }),
    new Error("Cannot reach postgres://app:SECRET@db"),
    thrownBy(() => undefined.SECRET),
    thrownBy(() => ({}).SECRET()),
    thrownBy(() => SECRET),
    thrownBy(() => JSON.parse("SECRET")),
    thrownBy(() => parse('{"SECRET",}')),
    thrownBy(() => new Headers({ authorization: "SECRET\nline" })),
    thrownBy(() => BigInt("SECRET")),
    thrownBy(() => new URL("SECRET")),
    new TypeError("fetch failed: the certificate is for SECRET"),
    new HttpError(500, "The password SECRET was refused"),
    Object.assign(new Error("Command failed: git SECRET"), { code: 1, signal: null, stderr: "" }),
    Object.assign(new Error("Cannot find module '/SECRET'"), { code: "ERR_MODULE_NOT_FOUND" }),
    Object.assign(new Error("Command failed: ls SECRET"), { code: 2, killed: false, cmd: "ls" }),
    thrownBy(() => structuredClone(() => "SECRET")),
  ];
  for (const thrown of errors) {
    const logged = [];
    const log = ({ error }) => error && logged.push(error);
    for (const error of await received(thrown, { log, errorFields: true })) {
      assertEquals(error.message, "The call failed");
      assertFalse(inspect(error).includes("SECRET"), inspect(error));
    }
    assertEquals(logged, [thrown, thrown]);
  }
});

Deno.test("an error that a method throws on purpose arrives, without its cause", async () => {
  class ConnectionLimitError extends Error {}
  const cause = new Error("Cannot reach postgres://app:SECRET@db");
  const errors = [
    new Error("Sync failed", { cause }),
    new TypeError("The name is not a string"),
    new RangeError("negative"),
    new Error("This bank connection is closed. Link your account again"),
    new Error("Authentication failed for ada@example.com"),
    new Error("Prefetch failed: no such feed"),
    new Error("The database is locked for maintenance until 14:00"),
    new TypeError("Invalid URL: use https"),
    new HttpError(404, "No such order"),
    new Deno.errors.NotFound("No such user"),
    new ConnectionLimitError("Too many devices"),
    Object.assign(new Error("The coupon has expired"), { code: "EXPIRED" }),
  ];
  for (const thrown of errors) {
    for (const { message, code, cause } of await received(thrown)) {
      assertEquals([message, code, cause], [thrown.message, thrown.code, undefined]);
    }
  }

  const mapError = ({ message }) => new Error(message);
  assertEquals((await received(cause, { mapError }))[0].message, cause.message);
});
