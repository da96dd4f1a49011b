/**
 * The entry of the command line: options before the command, aliases, the table of commands.
 *
 * @module
 */
import { importOutsideContext } from "../../_internal/async_context.ts";
import { DENIAL, watchDenials } from "../../_internal/cli/denials.ts";
import { closestName } from "../../_internal/did_you_mean.ts";
import { messageOf } from "../../_internal/message_of.ts";
import { type ByteString, encodeText, joinLines, toByteString } from "../_bytes.ts";
import { nativePath } from "../_files.ts";
import { currentProcess, type ProcessOptions, withProcess } from "../_process.ts";
import { isExecutable, runChild, shellCommand, splitWords } from "../system/program.ts";
import { GitError } from "../errors.ts";
import type { Capture, Outcome } from "../verbs/nested.ts";
import { checkSettings } from "../verbs/settings.ts";
import { die, Exit, isBrokenPipe, printError } from "../verbs/context.ts";
import type { SwitchError } from "../worktree.ts";
import { Cli } from "./cli.ts";
import { Pager, pagerCommand } from "./_pager.ts";
import { ABSENT_COMMANDS, COMMANDS } from "./_table.ts";
import { applyLeadingOptions } from "./_leading_options.ts";

const HELP = "usage: git [options] COMMAND [ARGUMENT...]\n\n" +
  "    -C FOLDER                  Run in this folder\n" +
  "    -c KEY=VALUE               Override a setting\n" +
  "    --config-env KEY=VARIABLE  Override a setting from the environment\n" +
  "    --git-dir FOLDER           Use this repository\n" +
  "    --work-tree FOLDER         Use this working tree\n" +
  "    --bare                     Use no working tree\n" +
  "    --namespace NAME           Serve only the refs of this namespace\n" +
  "    --no-replace-objects       Ignore replacements\n" +
  "    -p, -P                     Use a pager, or none\n" +
  "    -v, --version              Print the version\n";

/**
 * Deno's message about the latest permission that it denied, once {@linkcode explainDenials} has
 * run.
 */
let denial: string | undefined;

/**
 * Makes a failure name the permission that the process lacked. Like Git, the commands take a file
 * that they cannot reach for an absent one in many places, and so lose Deno's message.
 */
export function explainDenials(): void {
  watchDenials((message) => denial = message);
}

/** Names of all commands. */
export function commandNames(): string[] {
  return Object.keys(COMMANDS).sort();
}

/** Runs the command line; returns the exit code. `onError` sees what made a command fail. */
export function main(args: ByteString[], onError?: (error: unknown) => void): Promise<number> {
  return runLine(args, [], onError);
}

/** The words in place of a command that only ask about this program, with their answers. */
const QUESTIONS: readonly { asks: RegExp; answer(cli: Cli, args: ByteString[]): ByteString }[] = [
  { asks: /^--exec-path$/, answer: ({ env }) => `${env.get("GIT_EXEC_PATH") ?? ""}\n` },
  { asks: /^(--help|-h)$/, answer: () => helpText() },
  { asks: /^--list-cmds=/, answer: () => joinLines(commandNames()) },
  { asks: /^(--version|-v|version)$/, answer: (_, args) => versionText(args) },
];

function versionText(args: readonly ByteString[]): string {
  const build = "cpu: x86_64\nsizeof-long: 8\nsizeof-size_t: 8\nshell-path: /bin/sh\n";
  return `git version 2.39.5\n${args.includes("--build-options") ? build : ""}`;
}

function standsForCommand(word: ByteString): boolean {
  return !word.startsWith("-") || QUESTIONS.some(({ asks }) => asks.test(word));
}

/** `aliases` are those whose expansion led to this line. */
async function runLine(
  args: ByteString[],
  aliases: readonly ByteString[],
  onError?: (error: unknown) => void,
): Promise<number> {
  let cli: Cli | undefined;
  try {
    const { global, words } = applyLeadingOptions(args, standsForCommand, HELP);
    cli = new Cli(global, runCommand);

    const code = await dispatch(cli, words[0] ?? "--help", words.slice(1), aliases);
    cli.flush();
    if (code !== 0 && cli.failureCause) onError?.(new Exit(code, "", cli.failureCause));
    return words.length === 0 ? 1 : code;
  } catch (error) {
    onError?.(error);
    return report(cli, error);
  } finally {
    cli?.close();
  }
}

const GROUPS: [title: string, names: string][] = [
  ["Get a repository", "clone init"],
  ["Prepare a commit", "add mv restore rm"],
  ["Look around", "bisect diff grep log show status"],
  ["Make and rearrange commits", "branch commit merge rebase reset switch tag"],
  ["Exchange commits with others", "fetch pull push remote"],
];

/** The usage, the commands by what people do with them, and what the program may do. */
function helpText(all = false): string {
  const known = new Set(commandNames());
  const grouped = GROUPS.map(([title, names]) =>
    `${title}\n${
      names.split(" ").filter((name) => known.has(name)).map((name) => `   ${name}\n`).join("")
    }`
  );
  const rest = all
    ? `All commands\n${commandNames().map((name) => `   ${name}\n`).join("")}\n`
    : "'git help -a' lists every command.\n";
  return `${HELP}\n${
    all ? "" : `${grouped.join("\n")}\n`
  }${rest}Permissions: --allow-read --allow-write --allow-env --allow-run --allow-net --allow-sys\n`;
}

function report(cli: Cli | undefined, error: unknown): number {
  const say = (text: ByteString): void => {
    try {
      cli?.flush();
    } catch { /* The pipe is gone. */ }
    const isExplained = denial === undefined || DENIAL.test(text);
    printError(isExplained ? text : `${text.trimEnd()} (${encodeText(denial!)})\n`);
  };
  if (isBrokenPipe(error)) return 141;
  if (error instanceof Exit) {
    try {
      cli?.flush();
    } catch (inner) {
      if (isBrokenPipe(inner)) return 141;
      throw inner;
    }
    if (error.text !== "") say(error.text);
    return error.code;
  }
  if (error instanceof GitError) {
    const { conflicts } = error as Partial<SwitchError>;
    if (conflicts) {
      say(
        joinLines(
          [...conflicts.changed, ...conflicts.untracked].map((path) =>
            `error: '${path}' is in the way`
          ),
        ),
      );
    }
    say(`fatal: ${error.message}\n`);
    return 128;
  }
  const known = messageOf(error);
  if (
    error instanceof Deno.errors.PermissionDenied || error instanceof Deno.errors.NotFound ||
    error instanceof Deno.errors.AlreadyExists || DENIAL.test(known)
  ) {
    say(`fatal: ${known}\n`);
    return 128;
  }
  say(`fatal: unexpected failure: ${error instanceof Error ? error.stack ?? known : known}\n`);
  return 128;
}

async function dispatch(
  cli: Cli,
  name: ByteString,
  args: ByteString[],
  aliases: readonly ByteString[] = [],
): Promise<number> {
  const question = QUESTIONS.find(({ asks }) => asks.test(name));
  if (question !== undefined) {
    cli.out(question.answer(cli, args));
    return 0;
  }
  if (name === "help") {
    const topic = args.find((one) => !one.startsWith("-"));
    if (topic !== undefined) {
      if (Object.hasOwn(COMMANDS, topic)) return await dispatch(cli, topic, ["-h"]);
      cli.err(`There is no command '${topic}'; 'git help -a' lists them all.\n`);
      return 1;
    }
    cli.out(helpText(args.includes("-a") || args.includes("--all")));
    return 0;
  }
  const found = Object.hasOwn(COMMANDS, name) ? COMMANDS[name] : undefined;
  // Git opens the manual here. `serve` is not one of its commands, and has a help of its own.
  if (found !== undefined && args[0] === "--help" && name !== "serve") {
    const { helpOf } = await importOutsideContext(() => import("./help.ts"));
    cli.out(encodeText(await helpOf(name, runCommand)));
    return 0;
  }
  if (found !== undefined) {
    cli.worksAnywhere = found.needsRepository === false;
    if (found.checksSettings !== false) checkSettings(cli, name);
    const { run } = await importOutsideContext(found.load);
    const command = pagerCommand(cli, name, args);
    const pager = command === undefined ? undefined : Pager.start(command);

    try {
      const code = await run(cli, args, name);
      cli.flush();
      return code;
    } finally {
      await pager?.finish();
      if (cli.missingLfsBlobs.length > 0) {
        const { completeCheckout } = await importOutsideContext(() => import("../verbs/lfs.ts"));
        await completeCheckout(cli);
      }
    }
  }
  const external = currentProcess().env.get("GIT_EXEC_PATH");
  const alias = cli.config.entry(`alias.${name.toLowerCase()}`)?.value ??
    cli.config.entry(`alias.${name}.command`)?.value;
  if (alias !== undefined) {
    if (aliases.at(-1) === name) die(`The alias '${name}' stands for itself`);
    if (aliases.includes(name)) {
      die(`The alias '${aliases[0]}' leads into a circle of aliases`);
    }
    if (alias.startsWith("!")) {
      cli.flush();
      return runChild(shellCommand(alias.slice(1), ...args), {
        inherit: true,
        env: cli.findRepository() === undefined ? {} : cli.childVariables(),
      });
    }
    const words = splitWords(alias);
    if (words.length === 0) {
      throw new Exit(1, `The alias '${name}' is empty\n`);
    }
    // Options in front of the aliased command are taken as if typed.
    if (words[0]?.startsWith("-")) return await runLine([...words, ...args], [...aliases, name]);
    // The lookup may have moved to the top of the worktree; the command starts where it was typed.
    currentProcess().chdir(nativePath(cli.startDirectory));
    const inner = new Cli(cli.global, runCommand);
    try {
      return await dispatch(inner, words[0]!, [...words.slice(1), ...args], [...aliases, name]);
    } finally {
      inner.flush();
      inner.close();
    }
  }
  for (
    const directory of [
      ...(external === undefined ? [] : [external]),
      ...(currentProcess().env.get("PATH") ?? "").split(":"),
    ]
  ) {
    const path = `${encodeText(directory)}/git-${name}`;
    if (directory !== "" && isExecutable(path)) {
      return runChild([path, ...args], { inherit: true, cwd: cli.startDirectory });
    }
  }
  if (Object.hasOwn(ABSENT_COMMANDS, name)) {
    throw new Exit(
      1,
      `The command '${name}' is not available in this Git; use ${ABSENT_COMMANDS[name]}.\n`,
    );
  }
  const similar = closestName(name, commandNames());
  const hint = similar === undefined ? "" : `Perhaps you meant:\n\t${similar}\n`;
  throw new Exit(1, `There is no command '${name}'; 'git help -a' lists them all.\n${hint}`);
}

/** Runs a command line inside this process, and collects the streams that `capture` names. */
export async function runCommand(
  args: ByteString[],
  options: ProcessOptions,
  capture: Capture = "both",
): Promise<Outcome> {
  const outcome: Outcome = { code: 0, out: "", err: "" };
  const collect = (stream: "out" | "err") => (data: Uint8Array): void => {
    outcome[stream] += toByteString(data);
  };
  const streams = {
    out: capture === "none" ? undefined : collect("out"),
    err: capture === "both" ? collect("err") : undefined,
  };
  outcome.code = await withProcess(
    { ...streams, ...options },
    () => main(args, (error) => outcome.error = error),
  );
  return outcome;
}
