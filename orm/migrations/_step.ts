/** A migration in one direction, and what rebasing finds out about it. */
import { compareNames } from "./_order.ts";
import { NO_DOWN_FILE, recordsIn } from "./schema_diff.ts";
import { statementsIn } from "../sql_text/statements.ts";
import { DatabaseError } from "../errors.ts";

/** Marks a migration that joins branches: the names of their migrations, separated by commas. */
export const JOINS = "-- joins: ";

/** A migration that is applied or reverted. */
export interface Step {
  /** The migration's name. */
  readonly name: string;
  /** The statements to run. */
  readonly text: string;
  /** The statements that undo them. */
  readonly inverse: string;
  readonly isUp: boolean;
}

/** A change that a step and an earlier migration disagree on. */
export interface StepConflict {
  /** The name of the earlier migration. */
  readonly rival: string;
  readonly reason: string;
  /** Whether both only replace a definition, so that a later migration can set the right one. */
  readonly isMergeable: boolean;
}

/** A step whose text is adjusted to the steps before it. */
export interface RebasedStep extends Step {
  /** The earlier migrations that it evidently never saw. */
  readonly unseen: readonly string[];
  readonly conflicts: readonly StepConflict[];
}

/** Refuses a migration that has no statements to apply, as JavaScript may pass one. */
export function checkUp({ name, up }: { readonly name: string; readonly up: string }): string {
  if (typeof up === "string") return up;
  throw new DatabaseError("bad_query", `Migration ${name} needs the field "up", with its SQL`);
}

/** Makes the step that applies a migration, or reverts it. */
export function stepOf(
  { name, up, down }: {
    readonly name: string;
    readonly up: string;
    readonly down?: string | undefined;
  },
  isUp = true,
): Step {
  checkUp({ name, up });
  down ??= NO_DOWN_FILE;
  return isUp ? { name, text: up, inverse: down, isUp } : { name, text: down, inverse: up, isUp };
}

/**
 * Whether a rival's definition stays where both replaced it. The name decides, so that databases end
 * up alike in whichever order they got the branches.
 */
export function yieldsTo({ name, isUp }: Step, rival: string): boolean {
  return !isUp || compareNames(name, rival) < 0;
}

/** The lists of migrations that some texts join. */
export function joinsIn(texts: readonly string[]): string[][] {
  return texts.flatMap((text) => recordsIn(text, JOINS))
    .map((list) => list.split(",").map((name) => name.trim()));
}

/** The statements of a text, without the comments between them. */
export function statementsOf(text: string, dialect: string): string[] {
  return statementsIn(text, dialect).map((statement) => statement.text);
}

/** Replaces some statements of a text, given by their positions among `statements`. */
export function replaceStatements(
  text: string,
  statements: readonly string[],
  replacements: ReadonlyMap<number, string>,
): string {
  if (replacements.size === 0) return text;

  let result = "";
  let offset = 0;
  for (const [at, statement] of statements.entries()) {
    let start = text.indexOf(statement, offset);
    // A comment may hold a copy of the statement.
    while (/--[^\n]*$/.test(text.slice(offset, start))) start = text.indexOf(statement, start + 1);
    result += text.slice(offset, start) + (replacements.get(at) ?? statement);
    offset = start + statement.length;
  }
  return result + text.slice(offset);
}

/** Merges two edits of an enumeration's labels. New labels are sorted, so order does not matter. */
export function mergeLabels(
  base: readonly string[],
  ours: readonly string[],
  theirs: readonly string[],
): string[] {
  const kept = base.filter((label) => ours.includes(label) && theirs.includes(label));
  const added = new Set([...ours, ...theirs].filter((label) => !base.includes(label)));
  return [...kept, ...[...added].sort()];
}
