// @ts-nocheck: tests need no type annotations
import { inspect } from "node:util";
import { runInNewContext } from "node:vm";
import { assertEquals, assertFalse } from "@std/assert";
import { RpcClient, RpcServer } from "../mod.ts";

/** Returns the client's errors for a value that a method and a stream throw. */
async function received(thrown) {
  const fail = () => Promise.reject(thrown);
  async function* feed() {
    yield await fail();
  }
  await using server = new RpcServer({ services: { S: { fail, feed } }, errorFields: ["status"] });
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

  for (const { name, message, cause, token } of await received(thrown)) {
    assertEquals([name, message, cause.name, token], ["TypeError", "No", "RangeError", undefined]);
  }
});
