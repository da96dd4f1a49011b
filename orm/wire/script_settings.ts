/** Puts a statement that makes local settings into each transaction of a script. */
import { effectsOf, type Step, tokenize } from "./effects.ts";
import { changedSettings, type SettingValues, undoneSettings } from "./session_commands.ts";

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

function split(text: string, initial: SettingValues): string[] {
  const hasControl = effectsOf(text).steps.some(isControl);
  if (!hasControl && undoneSettings(text, initial).size === 0) return [text];

  const ends: number[] = [];
  const statements = [...tokenize(text, ends)];
  return statements.map((_words, at) => text.slice(ends[at - 1], ends[at]));
}

/** The settings before a script. */
interface Settings {
  /** Those of the login, to which a `RESET` returns. */
  readonly initial: SettingValues;
  /** Those with which a transaction starts. */
  readonly values: SettingValues;
  /** Those that the present transaction lacks. */
  readonly missing: SettingValues;
}

/** Returns the pieces to send, and the settings that the script's last transaction then lacks. */
export function addSettings(
  script: string,
  { initial, values, missing }: Settings,
  configure: (before: string, settings: SettingValues) => string[],
): { pieces: Piece[]; missing: SettingValues } {
  const names = [...initial.keys()];
  const pieces: Piece[] = [];
  // The script's own `SET` wins, unless it is rolled back.
  let committed = new Map<string, string>();
  let changes = committed;

  for (const text of split(script, initial)) {
    const { steps } = effectsOf(text);
    if (!steps.every(isControl)) {
      for (const added of configure(text, missing)) pieces.push({ text: added, isAdded: true });
      missing = undoneSettings(text, initial);
    }
    pieces.push({ text, isAdded: false });

    changes = new Map([...changes, ...changedSettings(text, names)]);
    if (steps.includes("commit")) committed = changes;
    if (steps.includes("rollback")) changes = committed;
    if (steps.some(isEnd)) {
      const needed = names.filter((name) => changes.get(name) !== "set");
      const valueOf = (name: string) => (changes.has(name) ? initial : values).get(name)!;
      missing = new Map(needed.map((name) => [name, valueOf(name)]));
    }
  }
  return { pieces, missing };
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
