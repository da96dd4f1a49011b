/**
 * A host's policy on hook programs: which of them it runs, and which refuse a push.
 *
 * @module
 */
import { systemClock } from "../../_internal/time.ts";
import { type ByteString, decodeText, encodeText, shellQuote, toByteString } from "../_bytes.ts";
import {
  baseName,
  directoriesAbove,
  exists,
  readStartIfAny,
  realPath,
  temporaryFile,
} from "../_files.ts";
import { holdsRepository } from "../repository/git_directory.ts";
import { childSettings, environmentWith, shellPath } from "../system/program.ts";
import { ensureSafe } from "../repository/discovery.ts";
import { GitError } from "../errors.ts";
import type { Environment } from "../ident.ts";
import { OTHER_REPOSITORY, type Repository } from "../repository.ts";
import { listWorktrees } from "../worktree/worktree_list.ts";
import {
  findHook,
  type HookCall,
  needsProcReceive,
  type ReceiveHooks,
  receiveHooks,
} from "./receive_hooks.ts";

const HOOKS = [
  "pre-receive",
  "update",
  "reference-transaction",
  "post-receive",
  "post-update",
  "pre-auto-gc",
];
const FOREIGN_OWNER = "another user owns the repository; list it in the host's safe.directory";
/** The most output of one hook that the client gets. */
const MAX_OUTPUT_BYTES = 1 << 20;

/** Runs a hook while the host goes on serving. Returns whether it has succeeded in time. */
async function runConcurrently(call: HookCall, timeoutMs: number): Promise<boolean> {
  // Unlike a pipe, a file does not make the push wait for the hook's background jobs.
  using input = temporaryFile(call.input);
  using output = temporaryFile("");
  const script = `exec "$@" <${shellQuote(input.path)} >${shellQuote(output.path)} 2>&1`;
  const child = new Deno.Command(shellPath(), {
    ...childSettings(call),
    args: ["-c", script, "git", ...call.command].map(decodeText),
    stdin: "null",
    stdout: "null",
    stderr: "null",
  }).spawn();

  const timer = systemClock.after(timeoutMs, () => {
    try {
      child.kill("SIGKILL");
    } catch { /* It has just ended. */ }
  });
  const { success } = await child.status.finally(() => timer.cancel());

  const printed = readStartIfAny(output.path, MAX_OUTPUT_BYTES);
  if (printed?.length) call.say(toByteString(printed));
  return success;
}

/** Whether a Git directory could consist of files that were pushed to a repository around it. */
function isEmbedded(root: ByteString, gitDir: ByteString): boolean {
  // No push can make a path with the part `.git`.
  if (baseName(gitDir) === ".git" || !gitDir.startsWith(`${root}/`)) return false;
  return directoriesAbove(gitDir.slice(root.length + 1))
    .some((above) => exists(`${root}/${above}/.git`) || holdsRepository(`${root}/${above}`));
}

function isInWorktree(repository: Repository, file: ByteString): boolean {
  const isBelow = (folder: ByteString) => realPath(file).startsWith(`${realPath(folder)}/`);
  return listWorktrees(repository).some(({ path }) =>
    exists(`${path}/.git`) && isBelow(path) && !isBelow(`${path}/.git`)
  );
}

function undecided(hook: ByteString): string {
  return `the repository has the hook ${hook}; remove it, or set "hooks" of createGitHost()`;
}

interface HostHooksOptions {
  readonly root: ByteString;
  /** The host's option `hooks`. */
  readonly isEnabled: boolean | undefined;
  readonly timeoutMs: number;
}

export class HostHooks {
  readonly #options: HostHooksOptions;
  readonly #variables: Record<string, string>;

  /** The environment in which repositories are opened. It leads to the user's settings. */
  readonly environment: Environment = {
    get: (name) => this.#variables[name] && encodeText(this.#variables[name]),
  };

  constructor(options: HostHooksOptions) {
    this.#options = options;
    this.#variables = options.isEnabled ? environmentWith(OTHER_REPOSITORY) : {};
  }

  /** The programs that a push to a repository runs. */
  programsOf(repository: Repository): ByteString[] {
    return HOOKS.flatMap((name) => findHook(repository, name) ?? []);
  }

  /** The callbacks for one push. They refuse it if the hooks cannot be trusted. */
  forPush(repository: Repository, user: string | undefined): ReceiveHooks {
    const { root, isEnabled, timeoutMs } = this.#options;
    if (isEnabled === false) return {};

    const programs = this.programsOf(repository);
    if (isEnabled === undefined) {
      return {
        preReceive: () => programs[0] && undecided(baseName(programs[0])),
        update: (command) =>
          needsProcReceive(repository, command) ? undecided("proc-receive") : undefined,
      };
    }

    // The settings of a repository with a worktree can name programs too, as filters.
    const updatesFiles = !repository.bare &&
      repository.config.entry("receive.denycurrentbranch")?.value?.toLowerCase() ===
        "updateinstead";
    const hasRules = updatesFiles || repository.config.has("receive.procreceiverefs");
    if (programs.length === 0 && !hasRules) return {};

    const { gitDir, workTree = gitDir } = repository.paths;
    if (
      isEmbedded(root, gitDir) || isEmbedded(realPath(root), realPath(gitDir)) ||
      programs.some((path) => isInWorktree(repository, path))
    ) return { preReceive: () => "the host does not run a hook that a push could have written" };

    try {
      ensureSafe(workTree, gitDir, this.environment);
    } catch (error) {
      if (!(error instanceof GitError && error.code === "unsafe")) throw error;
      return { preReceive: () => FOREIGN_OWNER };
    }

    const variables = { ...this.#variables, ...user && { REMOTE_USER: user } };
    return receiveHooks(repository, (call) => runConcurrently(call, timeoutMs), variables);
  }

  /** The run of `pre-auto-gc` after an accepted push. It returns whether the host may pack. */
  beforePacking(repository: Repository): (() => Promise<boolean>) | undefined {
    const { isEnabled, timeoutMs } = this.#options;
    const path = isEnabled ? findHook(repository, "pre-auto-gc") : undefined;
    if (path === undefined) return undefined;

    const env = { ...this.#variables, GIT_DIR: "." };
    const call = { command: [path], cwd: repository.paths.gitDir, env, input: "", say() {} };
    return () => runConcurrently(call, timeoutMs);
  }
}
