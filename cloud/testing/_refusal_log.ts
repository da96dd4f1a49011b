/** The command's side of `cloud/drivers/refusals.ts`, which answers "is it my code or groundwork?". */
import { readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { tryParseJson } from "../../_internal/is_json.ts";
import { REFUSALS_VARIABLE, type ServerNote } from "../drivers/refusals.ts";
import { removeAfterKill } from "../drivers/remove_after_kill.ts";
import { advisePasswords, hasFailedLogin } from "./_login_advice.ts";
import { override } from "./projects.ts";
import type { Wanted } from "./_wanted.ts";

// Importing `node:process` would open the standard streams, which takes 5 ms.
const { process } = globalThis;

const MAX_QUOTED = 3;

/** Collects the refusals of the servers that start from now on, until it is disposed of. */
export class RefusalLog implements Disposable {
  /** A server makes the file. */
  readonly #path = join(tmpdir(), `groundwork-refusals-${crypto.randomUUID()}`);
  readonly #guard = removeAfterKill(this.#path);
  readonly #restore = override(process.env, { [REFUSALS_VARIABLE]: this.#path });

  /** Returns the lines that quote the refusals and end with the advice, or none if nothing was refused. */
  explain(advice: readonly string[]): string[] {
    const refusals = this.notes().filter((note) => note.type === "refusal");
    if (refusals.length === 0) return [];

    const quoted = refusals.slice(0, MAX_QUOTED).map(({ title, message }) =>
      `  ${title}: ${message}`
    );
    const more = refusals.length > MAX_QUOTED ? [`  and ${refusals.length - MAX_QUOTED} more`] : [];
    const heading =
      "groundwork: our own servers refused something as not supported, which may be the cause:";
    return [heading, ...quoted, ...more, ...advice];
  }

  /** Returns one line that offers the real servers, if ours have had a client and no other cause is known. */
  offerReal(remedy: string): string[] {
    const notes = this.notes();
    const titles = notes.flatMap((note) => note.type === "client" ? note.title : []).sort();
    const isExplained = notes.some(({ type }) => type === "refusal") || hasFailedLogin(notes);
    if (titles.length === 0 || isExplained) return [];
    return [`groundwork: To rule out our own ${titles.join(" and ")} as the cause, ${remedy}.`];
  }

  hasKnownCause(): boolean {
    return this.notes().some(({ type }) => type === "knownCause");
  }

  notes(): ServerNote[] {
    try {
      const lines = new Set(readFileSync(this.#path, "utf8").split("\n"));
      return [...lines].flatMap((line) => tryParseJson<ServerNote>(line) ?? []);
    } catch {
      // Nothing was noted.
      return [];
    }
  }

  [Symbol.dispose](): void {
    this.#restore();
    rmSync(this.#path, { force: true });
    this.#guard[Symbol.dispose]();
  }
}

/** That of the latest global set-up. Watch mode sets up again for each run. */
let latest: { readonly onExit: (code: number) => void; hasKnownCause: boolean } | undefined;

/** Once a global set-up has ended, tells whether one of its servers has died, or a fork or a login has failed. */
export function hadKnownCause(): boolean {
  return latest?.hasKnownCause ?? false;
}

/** Explains a failure of this process as it exits, unless an enclosing `run` does. Returns the teardown. */
export function explainAtExit(wanted: readonly Wanted[]): () => void {
  if (process.env[REFUSALS_VARIABLE]) return () => {};

  const log = new RefusalLog();
  let lines: string[] | undefined;
  const end = (): void => {
    if (lines !== undefined) return;
    setUp.hasKnownCause = log.hasKnownCause() || hasFailedLogin(log.notes());
    lines = log.hasKnownCause() ? [] : [
      ...advisePasswords(log.notes(), wanted, false),
      ...log.explain(["To run the tests on the real servers, set GROUNDWORK_REAL=1."]),
      ...log.offerReal("set GROUNDWORK_REAL=1"),
    ];
    log[Symbol.dispose]();
  };
  const onExit = (code: number): void => {
    end();
    if (code !== 0) lines!.forEach((line) => console.error(line));
  };

  const setUp = { onExit, hasKnownCause: false };
  if (latest !== undefined) process.off("exit", latest.onExit);
  latest = setUp;

  // After a listener of Vitest 3, no other one runs. Jest ignores the teardown.
  process.prependOnceListener("exit", onExit);
  return () => {
    end();
    if (lines!.length === 0) process.off("exit", onExit);
  };
}
