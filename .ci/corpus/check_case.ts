/** Runs a case on the peer and on our library, and compares the outcomes. */
import { assert, assertEquals, assertMatch, assertNotEquals } from "@std/assert";
import { messageOf } from "../../_internal/message_of.ts";
import type { Case, Difference } from "./case.ts";

type Outcome = { isRefused: false; result: unknown } | { isRefused: true; error: unknown };

async function runProgram(program: () => unknown): Promise<Outcome> {
  try {
    return { isRefused: false, result: await program() };
  } catch (error) {
    return { isRefused: true, error };
  }
}

function checkRefusal(error: unknown, difference: Difference | undefined): void {
  const isListed = difference?.kind === "protective" || difference?.kind === "open";
  if (!isListed || difference.error === undefined) {
    throw new Error(`A correct program was refused: ${messageOf(error)}`, { cause: error });
  }
  assertMatch(messageOf(error), difference.error);
}

/** Throws unless our program achieves what the peer's does, or differs exactly as the case says. */
export async function checkCase({ theirs, ours, result, difference }: Case): Promise<void> {
  assert(result !== undefined, "A case states the peer's result");
  assertEquals(await theirs(), result, "The peer's result is not the stated one");

  const isMissing = difference?.kind === "missing";
  assertEquals(ours === undefined, isMissing, "Exactly the missing features have no program");
  if (ours === undefined) return;

  const outcome = await runProgram(ours);
  if (outcome.isRefused) return checkRefusal(outcome.error, difference);
  if (difference === undefined) return assertEquals(outcome.result, result);

  assertNotEquals(outcome.result, result, "The difference is gone, so delete it from the case");
  assert(difference.error === undefined, "The program is no longer refused");
  assertEquals(outcome.result, difference.result, "Our result is not the listed one");
}
