/**
 * Asserts what only a bug can make false, before that bug reaches stored data. Bad input and damaged
 * files have errors of their own.
 *
 * @param rule What must hold, as a sentence without its full stop.
 */
export function invariant(holds: boolean, rule: string): asserts holds {
  if (!holds) throw new Error(`Cannot go on: a bug has broken the rule that ${rule}`);
}
