// @ts-nocheck: tests need no type annotations
/** A program's object may have any names beside those of its interface. */
import { assertEquals } from "@std/assert";
import { MemoryNetwork, RaftNode, RpcTransport } from "../mod.ts";

const PATIENT = { timeoutMs: 120_000 };

function refuse() {
  throw new Error("The program's own member was called");
}

const COUNTER = {
  apply: (entries) => entries.map(() => 0),
  snapshot: () => new Uint8Array(1),
  restore() {},
};
const learner = (address) => [{ type: "ConfChangeAddLearnerNode", nodeId: 2n, address }];

Deno.test("a Raft transport may have its own `checkAddress()`, or its own kind of address", async () => {
  class ByName extends RpcTransport {
    checkAddress = refuse;
    // It has not found that name yet.
    setAddress() {}
  }
  const transports = [
    Object.assign(new MemoryNetwork().transport(1n), { checkAddress: refuse }),
    new ByName({ id: 1n, clusterId: 1n }),
  ];

  const results = [];
  for (const transport of transports) {
    const members = new Map([[1n, ""]]);
    await using node = await RaftNode.start({
      id: 1n,
      members,
      stateMachine: COUNTER,
      transport,
    });
    const added = node.changeMembership(learner("the second"), PATIENT);
    results.push(await added.then(() => "added", (error) => error.message));
  }
  assertEquals(results, ["added", "added"]);
});
