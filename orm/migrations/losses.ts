/** The refusal to lose data, or to weaken a guard. */
import { DatabaseError } from "../errors.ts";

const GUARD = "guard ";

/** Names the loss of a table's or a view's protection. */
export function guardLoss(relation: string, what: string): string {
  return `${GUARD}${relation}: ${what}`;
}

/** Says what some losses do, to follow "Refused to". */
export function harmOf(losses: readonly string[]): string {
  return losses.every((loss) => loss.startsWith(GUARD)) ? "weaken a guard" : "lose data";
}

/** A refusal to lose data, with the fields that the command line needs to word its own advice. */
export class LossError extends DatabaseError {
  readonly losses: readonly string[];
  /** The migration that would lose it; none for a push. */
  readonly migration: string | undefined;

  constructor(losses: readonly string[], migration: string | undefined) {
    super("bad_query", `Refused to ${harmOf(losses)} without allowLoss: ${losses.join("; ")}`);
    this.losses = losses;
    this.migration = migration;
  }
}

/** Throws a {@linkcode LossError} for the losses that are not allowed. */
export function refuseLosses(
  losses: readonly string[],
  { allowLoss = false }: { readonly allowLoss?: boolean | readonly string[] },
  migration?: string,
): void {
  if (allowLoss === true) return;
  const refused = losses.filter((loss) => !(Array.isArray(allowLoss) && allowLoss.includes(loss)));
  if (refused.length > 0) throw new LossError(refused, migration);
}
