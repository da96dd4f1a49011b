/** The refusal to lose data, or to weaken a guard. */
import { DatabaseError } from "../errors.ts";

const GUARD = "guard ";
const RULE = "rule ";

/** Names the loss of a table's or a view's protection. */
export function guardLoss(relation: string, what: string): string {
  return `${GUARD}${relation}: ${what}`;
}

/** Names the loss of an index, a constraint or a default that may have been written by hand. */
export function ruleLoss(table: string, what: string): string {
  return `${RULE}${table}: ${what}`;
}

/** Says what some losses do, to follow "Refused to". */
export function harmOf(losses: readonly string[]): string {
  if (losses.every((loss) => loss.startsWith(RULE))) return "drop a rule that the models lack";
  const isOfGuards = losses.every((loss) => loss.startsWith(GUARD) || loss.startsWith(RULE));
  return isOfGuards ? "weaken a guard" : "lose data";
}

/** A refusal to lose data, with the fields that the command line needs to word its own advice. */
export class LossError extends DatabaseError {
  readonly losses: readonly string[];
  /** The migrations that would lose it; none for a push. */
  readonly migration: string | undefined;
  /** A way to avoid the losses. */
  remedy: string | undefined;

  constructor(losses: readonly string[], migration: string | undefined, remedy?: string) {
    const refusal = `Refused to ${harmOf(losses)} without allowLoss: ${losses.join("; ")}`;
    super("bad_query", remedy === undefined ? refusal : `${refusal}. ${remedy}`);
    this.remedy = remedy;
    this.losses = losses;
    this.migration = migration;
  }
}

/** The losses that a caller allows. */
export interface Consent {
  readonly allowLoss?: boolean | readonly string[];
}

/** The losses that are not allowed. */
export function refusedLosses(losses: readonly string[], { allowLoss }: Consent): string[] {
  if (allowLoss === true) return [];
  return losses.filter((loss) => !(Array.isArray(allowLoss) && allowLoss.includes(loss)));
}

/** Throws a {@linkcode LossError} for the losses that are not allowed. */
export function refuseLosses(
  losses: readonly string[],
  consent: Consent,
  migration?: string,
): void {
  const refused = refusedLosses(losses, consent);
  if (refused.length > 0) throw new LossError(refused, migration);
}
