/**
 * The requests and logins that servers have refused in a test run, and which of our servers had clients. Servers are
 * on other threads and in other processes than the run's command, so each note is a line of JSON in a file that a
 * variable names.
 */
import { appendFileSync } from "node:fs";
import { getOrInsert } from "../../_internal/get_or_insert.ts";
import { optionalVariable } from "../../_internal/permissions.ts";

export const REFUSALS_VARIABLE = "GROUNDWORK_REFUSALS";

/** For each thread and type. A suite may repeat one statement in every test. */
const MAX_NOTES = 20;
const MAX_MESSAGE_LENGTH = 200;

/** A login to PostgreSQL. */
export interface Login {
  readonly user: string;
  readonly database: string;
}

/** A fact for the last lines of a failed run. A `title` is that of a server: `PostgreSQL`. */
export type ServerNote =
  /** An error that the original server may not have. */
  | { readonly type: "refusal"; readonly title: string; readonly message: string }
  /** One of our servers, which `--real` would replace, has had a client. */
  | { readonly type: "client"; readonly title: string }
  | { readonly type: "unknownDatabase" | "refusedRole" } & Login
  /** A login with a password has worked, or has been refused. `name` is that of its user. */
  | {
    readonly type: "rightPassword" | "wrongPassword";
    readonly kind: string;
    readonly name: string;
  }
  /** A server has died or a fork has failed. The user has been told, and needs no guesses. */
  | { readonly type: "knownCause" }
  /** A login has worked after it had failed. */
  | { readonly type: "admitted" } & Login;

const noted = new Map<ServerNote["type"], Set<string>>();

/** Tells whether this process belongs to a test run. */
export function isInTestRun(): boolean {
  return Boolean(optionalVariable(REFUSALS_VARIABLE));
}

/** Tells the test run, if there is one. */
export function tellRun(note: ServerNote): void {
  const known = getOrInsert(noted, note.type, () => new Set<string>());
  if (known.size >= MAX_NOTES) return;
  try {
    const path = optionalVariable(REFUSALS_VARIABLE);
    if (!path) return;

    const line = `${JSON.stringify(note)}\n`;
    if (known.has(path + line)) return;
    known.add(path + line);
    appendFileSync(path, line, { mode: 0o600 });
  } catch {
    // Without the permission or the disk space, the client still gets its response.
  }
}

/** Tells the test run that a request is not supported. */
export function noteRefusal({ title }: { readonly title: string }, message: string): void {
  tellRun({ type: "refusal", title, message: message.slice(0, MAX_MESSAGE_LENGTH) });
}

/** Tells the test run whether a server has taken a user's password. */
export function notePassword(
  { name: kind }: { readonly name: string },
  name: string,
  isRight: boolean,
): void {
  tellRun({ type: isRight ? "rightPassword" : "wrongPassword", kind, name });
}
