/**
 * The hook programs of a repository that is pushed to (githooks).
 *
 * @module
 */
import { type ByteString, decodeText, joinLines, toByteString } from "../_bytes.ts";
import { isDirectory, joinPath } from "../_files.ts";
import { isExecutable, runProgram, type Variables } from "../system/program.ts";
import { expandHome } from "../config.ts";
import { GitError } from "../errors.ts";
import { LOCAL_VARIABLES, type Repository } from "../repository.ts";
import { updateWorktree } from "./_update_worktree.ts";
import type { PushCommand, PushContext, ReceivePackOptions } from "./receive_pack.ts";

/** One run of a hook. */
export interface HookCall {
  command: ByteString[];
  cwd: ByteString;
  env: Variables;
  input: ByteString;
  /** Shows the hook's output to the client. */
  say(text: ByteString): void;
}

/** The callbacks through which a push reaches the hooks. */
export type ReceiveHooks = Pick<
  ReceivePackOptions,
  "preReceive" | "update" | "postReceive" | "updateWorktree"
>;

/** The path at which a hook is looked for. */
function hookPath(repository: Repository, name: string): ByteString {
  const { config, environment, paths } = repository;
  const folder = config.get("core.hookspath") ?? `${paths.commonDir}/hooks`;
  return joinPath(paths.gitDir, `${expandHome(folder, environment.get("HOME"))}/${name}`);
}

/** The path of a hook, or `undefined` if there is none that can run. */
export function findHook(repository: Repository, name: string): ByteString | undefined {
  const path = hookPath(repository, name);
  return isExecutable(path) ? path : undefined;
}

function runBlocking({ command, say, ...options }: HookCall): boolean {
  const { code, stdout } = runProgram(command, { ...options, stdout: "capture", stderr: "stdout" });
  if (stdout.length > 0) say(toByteString(stdout));
  return code === 0;
}

function pushVariables({ options }: PushContext): Variables {
  return {
    ...Object.fromEntries(LOCAL_VARIABLES.map((name) => [name, undefined])),
    ...Object.fromEntries(options.map((text, at) => [`GIT_PUSH_OPTION_${at}`, decodeText(text)])),
    GIT_PUSH_OPTION_COUNT: options.length > 0 ? String(options.length) : undefined,
    GIT_DIR: ".",
  };
}

/** The variables with which a program sees the objects of a push that is not accepted yet. */
export function quarantineVariables(
  { objects }: Repository,
  { quarantine }: PushContext,
): Record<string, string> {
  // A push that only deletes refs has no quarantine.
  if (!isDirectory(quarantine)) return {};
  return {
    GIT_OBJECT_DIRECTORY: decodeText(quarantine),
    GIT_ALTERNATE_OBJECT_DIRECTORIES: objects.directories().map(decodeText).join(":"),
    GIT_QUARANTINE_PATH: decodeText(quarantine),
  };
}

/** A value of `receive.procReceiveRefs` (git-config). */
const PROC_RECEIVE_RULE = /^(?:(?<modifiers>[^:]*):)?(?<prefix>.*?)\/*$/s;

/** Whether the settings leave a command to the hook `proc-receive`. */
export function needsProcReceive(
  { config, algorithm: { zero } }: Repository,
  { name, oldId, newId }: PushCommand,
): boolean {
  const action = oldId === zero ? "a" : newId === zero ? "d" : "m";
  return config.all("receive.procreceiverefs").some((value) => {
    const { modifiers = "adm", prefix } = PROC_RECEIVE_RULE.exec(value)!.groups!;
    const coversAction = modifiers.includes(action) || !/[adm]/.test(modifiers);
    return coversAction && `${name}/`.startsWith(`${prefix}/`) !== modifiers.includes("!");
  });
}

function commandLines(commands: readonly PushCommand[]): ByteString {
  return joinLines(commands.map(({ oldId, newId, name }) => `${oldId} ${newId} ${name}`));
}

/** Makes the callbacks for a repository. `run` returns whether a hook has succeeded. */
export function receiveHooks(
  repository: Repository,
  run: (call: HookCall) => boolean | Promise<boolean> = runBlocking,
  variables: Variables = {},
): ReceiveHooks {
  function prepare(
    push: PushContext,
    [name, ...args]: [string, ...ByteString[]],
    input: ByteString = "",
  ): HookCall | undefined {
    const path = findHook(repository, name);
    if (path === undefined) return undefined;

    const env = {
      ...variables,
      ...pushVariables(push),
      ...name === "pre-receive" && quarantineVariables(repository, push),
    };
    return { command: [path, ...args], cwd: repository.paths.gitDir, env, input, say: push.say };
  }

  /** Refs change synchronously, so this hook always blocks. */
  function watchTransactions(push: PushContext): void {
    repository.refs.options.hook = (state, lines) => {
      const call = prepare(push, ["reference-transaction", state], lines);
      if (call !== undefined && !runBlocking(call) && state === "prepared") {
        throw new GitError("refused", "The hook reference-transaction refused the change");
      }
    };
  }

  const passes = (call: HookCall | undefined) => call === undefined || run(call);
  return {
    async preReceive(_commands, push) {
      watchTransactions(push);
      const call = prepare(push, ["pre-receive"], commandLines(push.requested));
      return await passes(call) ? undefined : "pre-receive hook declined";
    },
    async update(command, push) {
      if (needsProcReceive(repository, command)) return "the hook proc-receive is not supported";

      const { name, oldId, newId } = command;
      const call = prepare(push, ["update", name, oldId, newId]);
      return await passes(call) ? undefined : "hook declined";
    },
    async postReceive(commands, push) {
      await passes(prepare(push, ["post-receive"], commandLines(commands)));
      await passes(prepare(push, ["post-update", ...commands.map(({ name }) => name)]));
    },
    updateWorktree: (command) =>
      findHook(repository, "push-to-checkout") === undefined
        ? updateWorktree(repository, command)
        : "the hook push-to-checkout is not supported",
  };
}
