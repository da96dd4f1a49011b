/** The refusal to lose data, or to weaken a guard. */
import { recordsIn } from "../schema_diff.ts";
import { DatabaseError } from "../../errors.ts";

const GUARD = "guard ";
const RULE = "rule ";
/** Begins a line with which a file consents to a loss. */
const ALLOWS = "-- allows loss v1: ";
/** Ends the loss of a unique rule on `lower()` or `upper()` that would accept `é` beside `É`. */
export const ONLY_ASCII = "ignores only the case of A to Z";

/** Names the loss of a table's or a view's protection. */
export function guardLoss(relation: string, what: string): string {
  return `${GUARD}${relation}: ${what}`;
}

/** Names the loss of an index, a constraint or a default that may have been written by hand. */
export function ruleLoss(table: string, what: string): string {
  return `${RULE}${table}: ${what}`;
}

/** Whether a loss is of data, rather than of a guard or a rule. */
export function isDataLoss(loss: string): boolean {
  return !loss.startsWith(GUARD) && !loss.startsWith(RULE);
}

/** Says how to avoid some losses, where their names do not. */
export function suggestRemedy(losses: readonly string[]): string | undefined {
  if (!losses.some((loss) => loss.endsWith(ONLY_ASCII))) return undefined;
  return "To keep a unique rule for all letters, write the builder lower() or upper() in the model";
}

/** Says what some losses do, to follow "Refused to". */
export function harmOf(losses: readonly string[]): string {
  if (losses.every((loss) => loss.startsWith(RULE))) return "drop a rule that the models lack";
  return losses.some(isDataLoss) ? "lose data" : "weaken a guard";
}

/** A refusal to lose data, with the fields that the command line needs to word its own advice. */
export class LossError extends DatabaseError {
  readonly losses: readonly string[];
  /** The migrations that would lose it; none for a push. */
  readonly migration: string | undefined;
  /** A way to avoid the losses. */
  remedy: string | undefined;

  constructor(
    losses: readonly string[],
    migration: string | undefined,
    remedy = suggestRemedy(losses),
  ) {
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

/** Writes the line with which a file consents to a loss. */
export function writeConsent(loss: string): string {
  return `${ALLOWS}${loss}\n`;
}

/** Removes the lines with which a file consents. */
export function withoutConsent(text: string): string {
  return text.split(/(?<=\n)/).filter((line) => !line.startsWith(ALLOWS)).join("");
}

/** Adds the losses to which some files consent. */
export function withFileConsent({ allowLoss }: Consent, texts: readonly string[]): Consent {
  const given = texts.flatMap((text) => recordsIn(text, ALLOWS));
  return { allowLoss: allowLoss === true || [...allowLoss || [], ...given] };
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
