// @ts-nocheck: tests need no type annotations
// Needs Deno: it runs `Deno.serve()`.
import { assert } from "@std/assert";
import { ifAllowed } from "../../_internal/testing/permissions.ts";
import { until } from "../../_internal/testing/until.ts";
import { callContext } from "../mod.ts";
import { HttpRpcClient, RpcHandler } from "./mod.ts";

ifAllowed.test("A method that reads its signal late sees that its client has left", async () => {
  const left = Promise.withResolvers();
  const seen = Promise.withResolvers();
  const late = async () => {
    const context = callContext();
    await left.promise;
    seen.resolve(context.signal.aborted);
  };
  const rpc = new RpcHandler({ services: { S: { late } } });

  // Reading the signal here would hide the fault, so the test only notes who else does.
  let signal;
  const options = { hostname: "127.0.0.1", port: 0, onListen() {} };
  await using server = Deno.serve(options, (request) => {
    const get = () => signal = Reflect.get(Request.prototype, "signal", request);
    return rpc.fetch(Object.defineProperty(request, "signal", { get }));
  });
  await using client = new HttpRpcClient(`http://127.0.0.1:${server.addr.port}/`);

  const call = client.call("S.late");
  call.catch(() => {});
  try {
    await until(() => signal !== undefined);
    call.cancel();
    await until(() => signal.aborted);
  } finally {
    left.resolve();
  }
  assert(await seen.promise);
});
