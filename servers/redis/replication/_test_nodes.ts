/** Helpers for the tests of replication. */
import { assertEquals } from "@std/assert";
import { until } from "../../../_internal/testing/until.ts";
import { Wire } from "../_test_wire.ts";
import type { RedisServerOptions } from "../options.ts";
import type { RespValue } from "../resp.ts";
import { RedisServer } from "../server.ts";

/** A server that listens on 127.0.0.1. */
export interface Node {
  readonly port: number;
}

/** Starts a quiet server that allows DEBUG. */
export function startNode(
  parameters: Record<string, string> = {},
  options: RedisServerOptions = {},
): Promise<RedisServer> {
  parameters = { "enable-debug-command": "yes", ...parameters };
  return RedisServer.start({ port: 0, parameters, log: () => {}, ...options });
}

/** Returns the parameter that makes a server a replica. */
export function replicaOf({ port }: Node): { replicaof: string } {
  return { replicaof: `127.0.0.1 ${port}` };
}

/** Runs one command on a new connection. */
export async function call(node: Node, ...args: string[]): Promise<RespValue> {
  using wire = await Wire.to(node);
  return await wire.call(...args);
}

/** Returns a field of INFO. */
export async function field(node: Node, name: string): Promise<string | undefined> {
  return new RegExp(`^${name}:(.*)\r$`, "m").exec(String(await call(node, "info")))?.[1];
}

/** Waits until replicas have all of a primary's stream, and asserts that their data is equal. */
export async function assertInSync(primary: Node, ...replicas: Node[]): Promise<void> {
  for (const replica of replicas) {
    await until("the replica has caught up", async () => {
      if (await field(replica, "master_link_status") !== "up") return false;
      for (const name of ["master_replid", "master_repl_offset"]) {
        if (await field(replica, name) !== await field(primary, name)) return false;
      }
      return true;
    });
    assertEquals(await call(replica, "debug", "digest"), await call(primary, "debug", "digest"));
  }
}
