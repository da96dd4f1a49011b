/**
 * The callbacks of a host. They take and return text, where the protocol has bytes.
 *
 * @module
 */
import { decodeText, encodeText } from "../_bytes.ts";
import { GitError } from "../errors.ts";
import type { Repository } from "../repository.ts";
import { verifiedUserOf } from "./access_rules.ts";
import { quarantineVariables, type ReceiveHooks } from "./receive_hooks.ts";
import type * as wire from "./receive_pack.ts";
import type { PushVerdict } from "./receive_pack.ts";

/**
 * One ref that a push wants to change.
 *
 * @category Hosting
 */
export interface PushCommand {
  /** The full name of the ref, such as `refs/heads/main`. */
  readonly name: string;
  /** The id that the client expects it to have; zeros for "does not exist". */
  readonly oldId: string;
  /** Its new id; zeros to delete it. */
  readonly newId: string;
}

/**
 * The client behind a request.
 *
 * @category Hosting
 */
export interface HostClient {
  /** The user whom {@linkcode accessRules} has recognised; otherwise `undefined`. */
  readonly user: string | undefined;
  /** The request that `authorize` has seen, for its headers. */
  readonly request: Request;
}

/**
 * The information that a push passes to its callbacks.
 *
 * @category Hosting
 */
export interface PushContext extends HostClient {
  /** The values of `git push -o`, which need the setting `receive.advertisePushOptions`. */
  readonly options: readonly string[];
  /** The folder of the repository. */
  readonly directory: string;
  /**
   * The variables with which `Git.open(directory, { env })`, or a child `git`, can read the pushed
   * commits. They hold until the callback returns.
   */
  readonly env: Readonly<Record<string, string>>;
  /** The folder that has the objects of the push until `preReceive` accepts it. */
  readonly quarantine: string;
  /** Shows text to the client. End each line with a line feed. */
  say(text: string): void;
}

/**
 * The callbacks that judge a push, or act on it.
 *
 * @category Hosting
 */
export interface PushCallbacks {
  /**
   * Called before a push changes refs, with the commands that the host has not refused already. A
   * text refuses the whole push.
   *
   * @default {none}
   */
  readonly preReceive?: (
    repository: string,
    commands: readonly PushCommand[],
    context: PushContext,
  ) => PushVerdict | Promise<PushVerdict>;
  /** Called for each ref before it changes. A text refuses that ref. @default {none} */
  readonly update?: (
    repository: string,
    command: PushCommand,
    context: PushContext,
  ) => PushVerdict | Promise<PushVerdict>;
  /** Called after a push. Its failure is printed, and the push succeeds. @default {none} */
  readonly postReceive?: (
    repository: string,
    commands: readonly PushCommand[],
    context: PushContext,
  ) => void | Promise<void>;
}

/** Runs a callback. The message of a `GitError` would go to the client, so such an error is wrapped. */
export async function runCallback<Result>(run: () => Result | Promise<Result>): Promise<Result> {
  try {
    return await run();
  } catch (error) {
    if (!(error instanceof GitError)) throw error;
    throw new Error("A callback of the Git host failed", { cause: error });
  }
}

/** Describes the client of a request that `authorize` has let in. */
export function clientOf(request: Request): HostClient {
  return { user: verifiedUserOf(request), request };
}

function asText(command: wire.PushCommand): PushCommand {
  return { ...command, name: decodeText(command.name) };
}

async function verdictOf(run: () => PushVerdict | Promise<PushVerdict>): Promise<PushVerdict> {
  const verdict = await runCallback(run);
  return verdict === undefined ? undefined : encodeText(String(verdict));
}

/** Binds a host's callbacks to one push. */
export function bindCallbacks(
  { preReceive, update, postReceive }: PushCallbacks,
  name: string,
  repository: Repository,
  client: HostClient,
): Required<Omit<ReceiveHooks, "updateWorktree">> {
  const contextOf = (push: wire.PushContext, env: PushContext["env"] = {}): PushContext => ({
    ...client,
    options: push.options.map(decodeText),
    directory: decodeText(repository.paths.workTree ?? repository.paths.gitDir),
    env,
    quarantine: decodeText(push.quarantine),
    say: (text) => push.say(encodeText(text)),
  });

  return {
    preReceive: (commands, push) =>
      verdictOf(() =>
        preReceive?.(
          name,
          commands.map(asText),
          contextOf(push, quarantineVariables(repository, push)),
        )
      ),
    update: (command, push) => verdictOf(() => update?.(name, asText(command), contextOf(push))),
    postReceive: (commands, push) =>
      runCallback(() => postReceive?.(name, commands.map(asText), contextOf(push))),
  };
}
