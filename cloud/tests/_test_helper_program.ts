/** Calls the helpers that its argument names, and keeps their servers until its input ends. */
import { Handle } from "../testing/_test_internal.ts";
import * as testing from "../testing/mod.ts";
import type { HelperCall } from "./_test_table.ts";

const calls: Record<string, HelperCall> = JSON.parse(Deno.args[0]!);
await using servers = new AsyncDisposableStack();

const descriptors = await Promise.all(
  Object.entries(calls).map(async ([name, { start, options }]) => {
    const server = servers.use(await testing[start](options as object));
    return [name, Handle.descriptorOf(server as Handle)];
  }),
);
console.log(JSON.stringify(Object.fromEntries(descriptors)));

await new Response(Deno.stdin.readable).text();
