/** Helpers for the tests of cluster mode. */
import { assertEquals } from "@std/assert";
import { until } from "../../../_internal/testing/until.ts";
import { words } from "../_test_beside.ts";
import { Wire } from "../_test_wire.ts";
import type { Node } from "../replication/_test_nodes.ts";
import { RespErrorReply, type RespValue } from "../resp.ts";

/** Runs commands, written as they are typed, on one new connection. Errors come as `-CODE text`. */
export async function session(node: Node, ...lines: string[]): Promise<RespValue[]> {
  using wire = await Wire.to(node);
  const replies: RespValue[] = [];
  for (const line of lines) replies.push(plain(await wire.call(...words(line))));
  return replies;
}

/** Returns an error reply as `-CODE text`, and any other as it is. */
export function plain(reply: RespValue): RespValue {
  return reply instanceof RespErrorReply ? `-${reply.message}` : reply;
}

/** Runs one command. */
export async function ask(node: Node, line: string): Promise<RespValue> {
  return (await session(node, line))[0]!;
}

/** Runs a command that must reply OK. */
export async function tell(node: Node, line: string): Promise<void> {
  assertEquals(await ask(node, line), "OK", line);
}

/** Returns the ID of a node. */
export async function idOf(node: Node): Promise<string> {
  return String(await ask(node, "cluster myid"));
}

/** Returns the fields of the line in which one node describes another; none if it does not know that. */
export async function viewOf(node: Node, id: string): Promise<string[]> {
  const lines = String(await ask(node, "cluster nodes")).split("\n");
  return lines.find((line) => line.startsWith(id))?.split(" ") ?? [];
}

/** Asks one node to meet another. */
export async function meet(node: Node, other: Node): Promise<void> {
  const busPort = /@(\d+)/.exec((await viewOf(other, await idOf(other)))[1]!)![1];
  await tell(node, `cluster meet 127.0.0.1 ${other.port} ${busPort}`);
}

/** Waits until the `CLUSTER INFO` of all nodes has a line, such as `cluster_state:ok`. */
export async function untilInfo(nodes: readonly Node[], line: string): Promise<void> {
  for (const node of nodes) {
    await until(line, async () => String(await ask(node, "cluster info")).includes(`${line}\r\n`));
  }
}
