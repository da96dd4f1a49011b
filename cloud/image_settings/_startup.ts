/** Follows a container's command to its server, through wrappers and shell scripts. Nothing is run or changed. */
import { posix } from "node:path";
import type { Call } from "../programs/dry_run.ts";
import { enablesKnownPlugins } from "../programs/broker/plugins.ts";
import { INSTALLER, PREPARATION, programOf } from "../programs/names.ts";
import {
  callNameOf,
  isDetaching,
  isIdleEntryPoint,
  isProbe,
  isQuestion,
  stopsServer,
} from "../programs/server_calls.ts";
import type { Container, Image, ServerScript } from "./container.ts";
import type { Place } from "./container_input.ts";

type Env = Readonly<Record<string, string>>;

/** How a container starts its server. */
export interface Startup {
  /** The program's name, unless the image supplies it. */
  readonly program?: string;
  readonly args: readonly string[];
  /** The variables that it gets. */
  readonly env: Env;
  /** The script that starts it, if that has further steps. */
  readonly script?: ServerScript;
}

/** A URL, since Deno reads all that a literal `import()` leads to before the program starts. */
const DRY_RUN = new URL("../programs/dry_run.ts", import.meta.url);

const SHELL = /^(?:ba|da|a)?sh$/;
const ENTRY_POINT = /^(?:[\w-]+-)?entrypoint\.sh$/;
/** The programs that run their arguments, each with the number of words before those. */
const WRAPPERS: ReadonlyMap<string, number> = new Map([
  ["env", 1],
  ["tini", 1],
  ["dumb-init", 1],
  ["gosu", 2],
  ["su-exec", 2],
]);
const MAX_DEPTH = 8;
/** Makes the folders that Docker would, and lets the server's variables tell where a script has moved to. */
const PROLOGUE = 'IFS=:; mkdir -p $0; export PWD; exec "$@"';

/** Whether a step prepares the container or waits for another, and leaves no trace that a client sees. */
function isHarmless({ argv, isInWait }: Call): boolean {
  return PREPARATION.test(posix.basename(argv[0]!)) || isProbe(argv) || enablesKnownPlugins(argv) ||
    isIdleEntryPoint(argv) || isInWait && isQuestion(argv);
}

function isBeside({ argv, isInBackground }: Call): boolean {
  return isInBackground || isDetaching(argv);
}

/** Returns the command that a wrapper runs, with the variables that it adds. */
function unwrap(words: readonly string[], env: Env): { words: string[]; env: Env } | undefined {
  const [first = "", ...rest] = words;
  const name = posix.basename(first);
  if (name === "rpk" && rest[1] === "start") return { words: rest, env };
  if (!WRAPPERS.has(name)) return undefined;

  const inner = words.slice(WRAPPERS.get(name));
  const start = inner.findIndex((word) => !/^(?:-[sg-]$|\w+=)/.test(word));
  const assigned = inner.slice(0, start).filter((word) => word.includes("=")).map((word) =>
    word.split(/=(.*)/s)
  );
  return start < 0
    ? undefined
    : { words: inner.slice(start), env: { ...env, ...Object.fromEntries(assigned) } };
}

class StartupReader {
  readonly #container: Container;
  readonly #image: Image;
  readonly #field: Place;

  constructor(container: Container, image: Image, field: Place) {
    this.#container = container;
    this.#image = image;
    this.#field = field;
  }

  /** @param isForEntryPoint Whether the image's entry point gets the words, which takes flags for the server's. */
  async follow(
    words: readonly string[],
    env: Env,
    isForEntryPoint: boolean,
    depth = 0,
  ): Promise<Startup | undefined> {
    if (depth > MAX_DEPTH) this.#refuse("it has too many wrappers");
    const [first, ...rest] = words;
    if (first === undefined || first.startsWith("-") || this.#image.firstArgument?.test(first)) {
      return isForEntryPoint ? { args: words, env } : undefined;
    }

    const name = posix.basename(first);
    // A script that is not mounted is one of the image's own.
    const runsOwnFile = SHELL.test(name) && /^[^-]/.test(rest[0] ?? "-") &&
      !this.#isMounted(rest[0]!);
    if (runsOwnFile) return await this.follow(rest, env, false, depth + 1);
    if (SHELL.test(name) || first.includes("/") && this.#isMounted(first)) {
      return await this.#followScript(words, env, depth);
    }
    if (this.#image.programs.test(name)) return { program: name, args: rest, env };
    if (ENTRY_POINT.test(name)) return await this.follow(rest, env, true, depth + 1);

    const inner = unwrap(words, env);
    return inner && await this.follow(inner.words, inner.env, false, depth + 1);
  }

  #isMounted(path: string): boolean {
    return this.#container.mounted(this.#container.resolve(path)) !== undefined;
  }

  async #followScript(
    words: readonly string[],
    env: Env,
    depth: number,
  ): Promise<Startup | undefined> {
    const { dryRun }: typeof import("../programs/dry_run.ts") = await import(DRY_RUN.href);
    const mounted = ["."].concat(this.#container.mounts.folders()).join(":");
    const argv = ["sh", "-c", PROLOGUE, mounted, ...words];
    const { calls, written, folders, lateFile, problem } = await dryRun(argv, {
      ...this.#container.filesystem(),
      env,
    });
    for (const [path, text] of written) this.#container.mounts.add(path, text);
    this.#container.madeFolders.push(...folders);

    const startups = new Map<Call, Startup>();
    for (const call of calls) {
      const startup = await this.follow(call.argv, call.env, false, depth + 1);
      const hasReturned = isIdleEntryPoint(call.argv) && !call.isInBackground &&
        call !== calls.at(-1);
      if (startup !== undefined && !hasReturned) startups.set(call, startup);
    }
    const starts = [...startups.keys()];
    // The steps beside a server may fail only for want of its answers.
    const goesOn = starts.some(isBeside);
    if (problem !== undefined && !goesOn && (starts.length > 0 || this.#mentionsServer(words))) {
      this.#refuse(problem);
    }
    if (starts.length === 0) return undefined;
    if (lateFile !== undefined && !goesOn) this.#refuse(`it waits for the contents of ${lateFile}`);
    this.#checkSteps(calls, starts);

    // A password must not be empty because the file's variable for it is not set.
    for (const [, name] of words.join(" ").matchAll(/\$\{?(\w+)(?!\w|:?[-=+])/g)) {
      this.#container.needed(name!);
    }

    const startup = startups.get(starts.at(-1)!)!;
    const mayActLater = problem !== undefined || written.size > 0 || calls.at(-1) !== starts[0];
    const hasSteps = goesOn && mayActLater ||
      calls.some((call) => !startups.has(call) && (call.isInBackground || !isHarmless(call)));
    if (!hasSteps) return startup;

    if (written.size > 0) await this.#removeMarkers(argv, env, written);
    const serverCalls = starts.map(({ argv }) => callNameOf(argv));
    return { ...startup, script: { command: words, serverCalls } };
  }

  /** The script will run again, and must not find the files by which it knows that its work is done. */
  async #removeMarkers(
    argv: readonly string[],
    env: Env,
    written: ReadonlyMap<string, string>,
  ): Promise<void> {
    const { findMarkers }: typeof import("../programs/dry_run.ts") = await import(DRY_RUN.href);
    for (const { path } of await findMarkers(argv, { ...this.#container.filesystem(), env })) {
      if (written.has(path)) this.#container.mounts.remove(path);
    }
  }

  /** Refuses the steps that cannot run after our server has started. */
  #checkSteps(calls: readonly Call[], starts: readonly Call[]): void {
    let running: Call | undefined;
    for (const call of calls) {
      const [program = ""] = call.argv;
      if (starts.includes(call)) {
        if (running !== undefined) this.#refuse("it starts more than one");
        running = call;
      } else if (stopsServer(call.argv)) {
        running = undefined;
      } else if (!isHarmless(call)) {
        const isBefore = running === undefined && !call.isInBackground && !call.isInWait;
        // What is installed or fetched before the start may change the server.
        const mayConfigure = isBefore && program !== "mc" &&
          (call.isCaptured || /^(?:curl|wget)$/.test(program));
        const canRun = programOf(program) !== undefined || INSTALLER.test(program) && !isBefore;
        if (!canRun || mayConfigure || program === "rabbitmq-plugins") {
          this.#refuse(`it also runs ${posix.basename(program)}`);
        }
      }
    }
  }

  /** Takes a rough look at a script that has failed. In a client's, `postgres` is as likely a user or a host. */
  #mentionsServer(words: readonly string[]): boolean {
    const files = words.filter((word) =>
      /^\S+$/.test(word) && word.includes("/") && this.#isMounted(word)
    )
      .map((path) => this.#container.read(this.#container.resolve(path)));
    const commands = [...words, ...files].join("\n").matchAll(
      /(?<=^|[;&|(]|\b(?:if|then|else|do|exec)\s)\s*([\w./-]+)/gm,
    );
    return [...commands].map(([, program]) => posix.basename(program!))
      .some((name) => this.#image.programs.test(name) || name === "docker-entrypoint.sh");
  }

  #refuse(reason: string): never {
    this.#field.fail(
      `cannot tell how this starts the server: ${reason}; give the server's own command, or run this service with Docker`,
      "unsupported",
    );
  }
}

/**
 * Returns how a container starts its image's server, or undefined if it runs something else. Files that a script
 * writes are added to its mounts.
 *
 * @param field The key that errors name.
 * @throws {ComposeError} For a script that starts the server and has other steps that cannot be left out.
 */
export function readStartup(
  container: Container,
  image: Image,
  field: Place,
): Promise<Startup | undefined> {
  const { command } = container;
  if (command.some((word) => /\u00a0-/.test(word))) {
    field.fail("a no-break space before a flag, which needs a plain one");
  }
  return new StartupReader(container, image, field).follow(
    command,
    container.environment(false),
    true,
  );
}
