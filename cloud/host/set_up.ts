/** The scripts that prepare a server: the command of a set-up container, or those in the server's own. */
import { mkdirSync } from "node:fs";
import { dirname } from "node:path";
import { replaceSharedContents } from "../../_internal/disk/replace_contents.ts";
import { messageOf } from "../../_internal/message_of.ts";
import { deadline, systemClock, timeoutSignal } from "../../_internal/time.ts";
import type { Endpoint, Guest } from "../programs/guest.ts";
import type { SetUpScript } from "../programs/set_up_script.ts";
import type { HookState, ServerScript } from "../image_settings/container.ts";
import type { ContainerLog } from "./container_log.ts";
import type { ContainerSpec } from "./container_spec.ts";
import type { Surroundings } from "./surroundings.ts";

/** A URL, since Deno reads all that a literal `import()` leads to before the program starts. */
const SET_UP_SCRIPT = new URL("../programs/set_up_script.ts", import.meta.url);
const DRY_RUN = new URL("../programs/dry_run.ts", import.meta.url);

/** How long a start waits for a set-up. */
export interface Patience {
  /** After this time it says what it waits for. */
  readonly quietMs: number;
  /** The limit for a set-up that cannot get any further. */
  readonly stuckMs: number;
  readonly maxMs: number;
}

export const PATIENCE: Patience = { quietMs: 1_000, stuckMs: 10_000, maxMs: 120_000 };
/** Our servers are ready at once, so a loop that has waited so long waits in vain. */
const FUTILE_WAIT_MS = 30_000;
const POLL_MS = 50;
/** The time that Docker gives a container to stop. */
const SHUTDOWN_MS = 10_000;
const MAX_REASON_LENGTH = 200;

/** The parts of a container that its scripts need. */
interface ScriptHome {
  readonly log: ContainerLog;
  guest(): Guest;
  surroundings(): Surroundings;
}

/** The latest run of a script. */
interface Attempt {
  readonly script: SetUpScript;
  exitCode?: number;
  isIdle?: boolean;
  lastError?: string;
  lastOutput?: string;
}

function stateOf(attempt: Attempt | undefined): HookState["state"] {
  if (attempt === undefined) return "UNKNOWN";
  if (attempt.exitCode === undefined && !attempt.isIdle) return "RUNNING";
  return attempt.exitCode ? "ERROR" : "SUCCESSFUL";
}

function shorten(message: string): string {
  return message.trim().split("\n")[0]!.slice(0, MAX_REASON_LENGTH).replace(/\.+$/, "");
}

/** Returns the end of a sentence about what a script has left undone, if anything. */
async function describeAttempt(attempt: Attempt): Promise<string | undefined> {
  const { script, exitCode, lastError, lastOutput } = attempt;
  const [failure] = script.failures.values();
  const leftOut = script.leftOut.size > 0 &&
    `ran without ${[...script.leftOut].join(", ")}, which groundwork lacks`;

  let problem: string;
  if (stateOf(attempt) === "RUNNING") {
    const reason = script.unreachable
      ? `nothing answers at ${script.unreachable}`
      : failure ?? lastError ?? lastOutput;
    problem = `has not finished${reason ? ` (${shorten(reason)})` : ""}`;
  } else if (exitCode || failure) {
    const reason = (exitCode ? lastError : undefined) ?? failure ?? `exit code ${exitCode}`;
    problem = `has failed (${shorten(reason)})`;
  } else {
    return leftOut ? `${leftOut}, so what that sets up is missing` : undefined;
  }
  const problems = leftOut ? `${leftOut}, and ${problem}` : problem;
  return `${problems}, so ${await script.describeCreations()} may be missing or incomplete`;
}

export function scriptsOf(
  { compose, command, server }: ContainerSpec,
): readonly ServerScript[] | undefined {
  return compose && command ? [{ command }] : server?.scripts;
}

/** Returns a sentence for each file that keeps a container's scripts from preparing an empty server. */
export async function describeMarkers(spec: ContainerSpec, guest: Guest): Promise<string[]> {
  const sentences: string[] = [];
  for (const { command } of scriptsOf(spec) ?? []) {
    const { findMarkers }: typeof import("../programs/dry_run.ts") = await import(DRY_RUN.href);
    for (const { path, creations } of await findMarkers(command, guest)) {
      sentences.push(
        `The set-up in ${spec.service} skips steps while ${path} exists, so ${creations} may be missing. ` +
          `Delete ${guest.pathOf(path)}, and restart ${spec.service}.`,
      );
    }
  }
  return sentences;
}

/** The set-up of a container, from one start to its end. */
export class SetUp {
  /** The names of the containers that its scripts have dialled, in lower case. */
  readonly reached: Set<string> = new Set();
  readonly #container: ScriptHome;
  readonly #name: string;
  readonly #scripts: readonly ServerScript[];
  readonly #stateFile: string | undefined;
  readonly #attempts = new Map<ServerScript, Attempt>();
  readonly #settled = Promise.withResolvers<void>();
  readonly #stopped = new AbortController();
  readonly #runs: Promise<number>[] = [];
  #isSettled = false;
  #hasFailed = false;

  /** @param stateFile Gets the {@linkcode HookState} of each hook, as JSON, for the server to report. */
  constructor(
    container: ScriptHome,
    name: string,
    scripts: readonly ServerScript[],
    stateFile?: string,
  ) {
    this.#container = container;
    this.#name = name;
    this.#scripts = scripts;
    this.#stateFile = stateFile;
    this.#writeStates();
  }

  /** Whether its scripts have ended, or only keep the container alive. */
  get isSettled(): boolean {
    return this.#isSettled;
  }

  /** Whether the container's own command has failed at least once. A hook may fail. */
  get hasFailed(): boolean {
    return this.#hasFailed;
  }

  /** Runs the command of a set-up container once, and returns its exit code. */
  runCommand(signal: AbortSignal): Promise<number> {
    return this.#run(this.#scripts[0]!, signal, () => this.settle());
  }

  /** Runs the scripts of a server that has started, each when the one before it has done its work. */
  async runBesideServer(): Promise<void> {
    for (const script of this.#scripts.filter(({ hook }) => hook?.stage !== "SHUTDOWN")) {
      if (this.#stopped.signal.aborted) break;
      const idle = Promise.withResolvers<void>();
      this.#runs.push(this.#run(script, this.#stopped.signal, idle.resolve));
      await Promise.race([idle.promise, this.#runs.at(-1)]);
    }
    this.settle();
  }

  /** Ends all waits for it. */
  settle(): void {
    this.#isSettled = true;
    this.#settled.resolve();
  }

  /** Ends the scripts beside a server, and runs its shutdown hooks for at most this time. */
  async stop(timeoutMs: number = SHUTDOWN_MS): Promise<void> {
    this.#stopped.abort();
    await Promise.all(this.#runs);
    if (timeoutMs === 0) return;

    using timeout = timeoutSignal(timeoutMs);
    for (const script of this.#scripts.filter(({ hook }) => hook?.stage === "SHUTDOWN")) {
      await this.#run(script, timeout.signal, () => {});
    }
  }

  /** Waits until it has settled or the patience is used up. `say` hears of a wait that lasts. */
  async wait(
    say: (line: string) => void,
    patience = PATIENCE,
    signal?: AbortSignal,
  ): Promise<void> {
    const { quietMs, stuckMs, maxMs } = patience;
    const startMs = systemClock.monotonic();
    const notice = systemClock.after(quietMs, () => say(this.#describeWait(maxMs)));

    while (!this.#isSettled && !signal?.aborted) {
      const { unreachable, sleepMs = 0, polledMs = 0 } = this.#current ?? {};
      const isStuck = this.#hasFailed || unreachable !== undefined || sleepMs >= maxMs ||
        polledMs > FUTILE_WAIT_MS;
      if (systemClock.monotonic() - startMs >= (isStuck ? stuckMs : maxMs)) break;
      await deadline(this.#settled.promise, POLL_MS, () => {});
    }
    notice.cancel();
  }

  /** Returns a sentence for each script that has left something undone. */
  async describeMissing(): Promise<string[]> {
    const sentences: string[] = [];
    for (const [{ hook }, attempt] of [...this.#attempts]) {
      const subject = hook
        ? `The hook ${hook.name} of ${this.#name}`
        : `The set-up in ${this.#name}`;
      const problem = await describeAttempt(attempt);
      if (problem !== undefined) sentences.push(`${subject} ${problem}.`);
    }
    return sentences;
  }

  get #current(): SetUpScript | undefined {
    return [...this.#attempts.values()].at(-1)?.script;
  }

  #describeWait(maxMs: number): string {
    const { unreachable, sleepMs } = this.#current ?? {};
    const line = `Waiting up to ${maxMs / 1_000} s for the set-up in ${this.#name}`;
    if (unreachable) return `${line}, which waits for ${unreachable}`;
    return sleepMs ? `${line}, which sleeps for ${sleepMs / 1_000} s` : line;
  }

  async #run(source: ServerScript, signal: AbortSignal, onIdle: () => void): Promise<number> {
    const { SetUpScript }: typeof import("../programs/set_up_script.ts") = await import(
      SET_UP_SCRIPT.href
    );
    const { log } = this.#container;
    const script = new SetUpScript(source.command, this.#guest(), source.serverCalls);
    const attempt: Attempt = { script };
    this.#attempts.set(source, attempt);
    this.#writeStates();
    script.idle.then(() => {
      attempt.isIdle = true;
      this.#writeStates();
      onIdle();
    });

    const stdout = (bytes: Uint8Array): void => {
      attempt.lastOutput = new TextDecoder().decode(bytes.subarray(0, MAX_REASON_LENGTH));
      log.write("stdout", bytes);
    };
    const stderr = (bytes: Uint8Array): void => {
      const text = new TextDecoder().decode(bytes);
      // `set -x` writes there too.
      if (!text.startsWith("+ ") && text.trim() !== "") attempt.lastError = text;
      log.write("stderr", bytes);
    };
    attempt.exitCode = await script.run({ stdout, stderr, signal }).catch((error) => {
      stderr(new TextEncoder().encode(`${messageOf(error)}\n`));
      return 1;
    });
    this.#hasFailed ||= attempt.exitCode !== 0 && source.hook === undefined;
    this.#writeStates();
    return attempt.exitCode;
  }

  #guest(): Guest {
    const guest = this.#container.guest();
    const note = (endpoint: Endpoint | undefined): Endpoint | undefined => {
      const peer = this.#container.surroundings().peers
        .find(({ ports }) => ports.some(({ port }) => port === endpoint?.port));
      if (peer !== undefined) this.reached.add(peer.hostnames[0]!);
      return endpoint;
    };
    return {
      ...guest,
      resolve: (host, port) => note(guest.resolve(host, port)),
      resolveNode: (host) => note(guest.resolveNode?.(host)),
    };
  }

  #writeStates(): void {
    if (this.#stateFile === undefined || this.#stopped.signal.aborted) return;
    const states = this.#scripts.flatMap((script): HookState[] =>
      script.hook ? [{ ...script.hook, state: stateOf(this.#attempts.get(script)) }] : []
    );
    try {
      mkdirSync(dirname(this.#stateFile), { recursive: true, mode: 0o700 });
      replaceSharedContents(this.#stateFile, JSON.stringify(states));
    } catch (error) {
      this.#container.log.writeLine(messageOf(error), "stderr");
    }
  }
}
