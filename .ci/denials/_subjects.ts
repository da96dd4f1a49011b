/** The part of a program that `_rounds.ts` drives. Each subject works in a folder of its own. */
import { join } from "@std/path";

/** Something that uses a folder. */
export interface Subject {
  readonly name: string;
  /** Fills the folder, with all permissions. */
  prepare(folder: string): Promise<void>;
  /** Makes its calls under the denial, and returns their results. It may add what it logs to `said`. */
  use(folder: string, said: string[]): Promise<unknown>;
  /** Describes the folder afterwards, with all permissions. */
  inspect(folder: string): Promise<State>;
}

/** The contents of a folder. */
export interface State {
  readonly whole: unknown;
  /** The part that a failed call must leave as it was. */
  readonly precious: unknown;
}

/** The end of an action in one folder. */
export interface Outcome {
  readonly result?: unknown;
  /** The messages of the error and its causes, and then the subject's log. */
  readonly failure?: string;
}

export type Action = "prepare" | "use" | "inspect";

/** Begins the line of standard output that has the outcomes, by the subjects' names. */
export const REPORT = "outcomes: ";

function describe(error: unknown): string {
  if (!(error instanceof Error)) return String(error);
  return error.cause === undefined ? error.message : `${error.message}\n${describe(error.cause)}`;
}

/** Carries out the program's arguments: an action, and the folder of the subjects' folders. */
export async function serveSubjects(subjects: readonly Subject[]): Promise<never> {
  const [action, root] = Deno.args as [Action, string];
  const outcomes: Record<string, Outcome> = {};

  for (const subject of subjects) {
    const name = subject.name.replaceAll(/\W/g, "");
    const said: string[] = [];
    try {
      outcomes[name] = { result: await subject[action](join(root, name), said) };
    } catch (error) {
      outcomes[name] = { failure: [describe(error), ...said].join("\n") };
    }
  }
  console.log(REPORT + JSON.stringify(outcomes));
  // A store that has failed may have left a timer or a socket.
  Deno.exit();
}
