import { RaftError } from "../errors.ts";

/**
 * Asserts a rule of the protocol. The error has the code `invariant`, on which a member stops: one
 * that went on with a broken rule could spread the damage to the others.
 */
export function assertRule(holds: boolean, rule: string): asserts holds {
  if (!holds) throw new RaftError("invariant", `A rule of Raft is broken: ${rule}`);
}
