/** Puts a statement that makes local settings into each transaction of a script. */
import { effectsOf, type Step, tokenize } from "./_effects.ts";
import { changedSettings } from "./_session_commands.ts";

/** Whether a step ends its transaction. */
export const isEnd = (step: Step): boolean => step === "commit" || step === "rollback";

/** An isolation level must be chosen before any query, so these go ahead of the settings. */
export const isControl = (step: Step): boolean =>
  step === "begin" || step === "mode" || isEnd(step);

/** One or more statements of the text that is sent. */
export interface Piece {
  readonly text: string;
  readonly isAdded: boolean;
}

function split(text: string): string[] {
  if (!effectsOf(text).steps.some(isControl)) return [text];

  const ends: number[] = [];
  const statements = [...tokenize(text, ends)];
  return statements.map((_words, at) => text.slice(ends[at - 1], ends[at]));
}

/** Returns the pieces to send, and whether the script's last transaction then has the settings. */
export function addSettings(
  script: string,
  isApplied: boolean,
  names: readonly string[],
  configure: (names: string[]) => string,
): { pieces: Piece[]; isApplied: boolean } {
  const pieces: Piece[] = [];
  // The script's own `SET` wins, unless it is rolled back.
  let committed = new Map<string, string>();
  let changes = committed;

  for (const text of split(script)) {
    const { steps } = effectsOf(text);
    if (!isApplied && !steps.every(isControl)) {
      const needed = names.filter((name) => changes.get(name) !== "set");
      pieces.push({ text: configure(needed), isAdded: true });
      isApplied = true;
    }
    pieces.push({ text, isAdded: false });

    changes = new Map([...changes, ...changedSettings(text, names)]);
    if (steps.includes("commit")) committed = changes;
    if (steps.includes("rollback")) changes = committed;
    if (steps.some(isEnd)) isApplied = false;
  }
  return { pieces, isApplied };
}

/** Turns the position of an error in the text that was sent into one in the caller's script. */
export function originalPosition(pieces: readonly Piece[], position: number): number {
  let start = 0;
  let added = 0;
  for (const { text, isAdded } of pieces) {
    if (start >= position) break;

    const { length } = [...text];
    start += length;
    if (isAdded) added += length;
  }
  return position - added;
}
