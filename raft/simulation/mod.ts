/**
 * A simulated cluster, and a checker for what its clients saw.
 *
 * {@linkcode simulate} runs the members' real code through a seeded storm of faults.
 * {@linkcode checkLinearizability} judges any history of concurrent operations.
 * Not simulated: sockets, and the store of `servers/etcd`; the state machine is a set of registers.
 *
 * @example
 * ```ts
 * import { simulate } from "@groundwork/std/raft/simulation";
 * import { assertEquals } from "@std/assert";
 *
 * const { violation, hash } = simulate({ seed: 7 });
 * assertEquals(violation, undefined);
 * assertEquals(simulate({ seed: 7 }).hash, hash); // the same seed, the same run
 * ```
 *
 * @module
 */
export * from "./draw_history.ts";
export * from "./linearizability.ts";
export * from "./simulate.ts";
