/** What `groundwork run` suggests when it finds no services, or when its command has failed. */
import { commandLine } from "../../_internal/cli/command_name.ts";
import type { Preparation } from "../compose/for_tests.ts";
import { listInvocations, readManifest } from "../compose/package_scripts.ts";
import { shellWord } from "../stack/program.ts";
import { listDriverServices } from "./_drivers.ts";
import { findPreparation } from "./_wanted.ts";
import { findDependent } from "./_workspace_packages.ts";

const SECRET_OPTION = /^--[\w-]*(?:password|secret)/;

/** The arguments of `run`, before and after `--`. */
export interface RunArguments {
  readonly own: readonly string[];
  readonly child: readonly string[];
}

/** Returns a line for a shell. */
export function lineOf(words: readonly string[]): string {
  return words.map(shellWord).join(" ");
}

/** Returns a command that can be pasted, or nothing if it has a password: a CI system keeps what is printed. */
export function runLineOf({ own, child }: RunArguments): string | undefined {
  if (own.some((arg) => SECRET_OPTION.test(arg))) return undefined;
  return `${commandLine("run")} ${lineOf([...own, "--", ...child])}`;
}

/** Returns the lines that give a command with further flags, and with a mask for each password. */
export function offer(
  purpose: string,
  { own, child }: RunArguments,
  flags: readonly string[] = [],
): string[] {
  const masked = own.map((word, at) => {
    const before = own[at - 1] ?? "";
    if (SECRET_OPTION.test(before) && !before.includes("=")) return "PASSWORD";
    return SECRET_OPTION.test(word) ? word.replace(/=.*/s, "=PASSWORD") : word;
  });

  const note = own.some((word) => SECRET_OPTION.test(word)) ? " (fill in your PASSWORD)" : "";
  const line = `${commandLine("run")} ${lineOf([...masked, ...flags, "--", ...child])}`;
  return [`${purpose}${note}:`, `  ${line}`];
}

/** Gives the command with the first of the jobs or matrix entries that an error lists. */
export function adviseChoice(error: Error, args: RunArguments): string[] {
  const { choice } = error as { choice?: readonly string[] };
  if (choice === undefined || choice.length === 0) return [];
  return offer("To use the first", withoutOption(args, choice[0]!), choice);
}

/** Returns the arguments without an option that takes a value. */
function withoutOption({ own, child }: RunArguments, name: string): RunArguments {
  return {
    own: own.filter((word, at) => word.split("=")[0] !== name && own[at - 1] !== name),
    child,
  };
}

/** Gives the command without `--real`, if it has that flag. */
export function adviseOwnServers(args: RunArguments): string[] {
  const own = args.own.filter((word) => !/^--real(?:=|$)/.test(word));
  if (own.length === args.own.length) return [];
  return offer("To use our own servers", withoutOption({ ...args, own }, "--real-path"));
}

/** Returns the lines that give the same command with `--real`. */
export function adviseReal({ own, child }: RunArguments): string[] {
  const line = runLineOf({ own: ["--real", ...own], child });
  const advice = "To run the same command on the real servers";
  return line === undefined ? [`${advice}, add --real.`] : [`${advice}:`, `  ${line}`];
}

/** Returns a command that runs others first. */
function precede(child: readonly string[], commands: readonly string[]): readonly string[] {
  if (commands.length === 0) return child;
  const isScript = child.length === 3 && child[0] === "sh" && child[1] === "-c";
  return ["sh", "-c", [...commands, isScript ? `{ ${child[2]}; }` : lineOf(child)].join(" && ")];
}

/** Gives the command that names the services of the project's drivers, with CI's earlier steps. */
async function adviseServices({ own, child }: RunArguments): Promise<string | undefined> {
  const services = child.length > 0 ? listDriverServices() : [];
  if (services.length === 0) return undefined;

  const { commands = [] } = await findPreparation(lineOf(child)) ?? {};
  const args = { own: [...services, ...own], child: precede(child, commands) };
  const advice = `The project has drivers for ${services.join(", ")}, so name the services`;
  return [...offer(advice, args), "Leave out any that the tests do not use."].join("\n");
}

/** Suggests naming the services, if those that the project declares are out of reach. */
export async function adviseNaming(error: Error, { own, child }: RunArguments): Promise<string[]> {
  const { code } = error as { code?: string };
  const isMissing = code === "not_found" || /\benv_file\b.*there is no file/.test(error.message);
  if (!isMissing && code !== "unsupported") return [];

  const advice = await adviseServices({ own, child });
  if (advice !== undefined) return [advice];
  const line = runLineOf({ own: ["postgres", "redis", ...own], child });
  return isMissing
    ? [`To run without that file, name the services${line ? `, as in: ${line}` : "."}`]
    : [];
}

/** Suggests `--docker` to a project whose tests start their own containers. */
export function adviseDocker({ own, child }: RunArguments): string[] {
  if (own.includes("--docker")) return [];

  const dependent = findDependent(/^@?testcontainers\b/);
  const callsDocker = listInvocations(lineOf(child), readManifest("."))
    .some(({ words }) => /^docker(?:-compose)?$/.test(words[0]!));
  if (dependent === undefined && !callsDocker) return [];

  const reason = dependent !== undefined
    ? `${dependent === "." ? "This project" : dependent} uses Testcontainers`
    : "The command calls docker";
  const line = runLineOf({ own: [...own, "--docker"], child });
  return [`${reason}. To stand in for Docker, ${line ? `run: ${line}` : "add --docker."}`];
}

/**
 * Names the steps that a job runs before its tests, with the command that includes them.
 *
 * @param lostPorts The ports at which the job expects services that are elsewhere now.
 */
export function advisePreparation(
  { jobOptions, commands, leftOut }: Preparation,
  { own, child }: RunArguments,
  lostPorts: readonly number[],
): string[] {
  // Such a command would go to whichever server has the old port. redis-cli has that built in.
  const isMisled = (command: string) =>
    lostPorts.some((port) => new RegExp(`\\b(?:${port}|redis-cli)\\b`).test(command));
  const safe = commands.filter((command) => !isMisled(command));
  const lines: string[] = [];

  if (safe.length > 0) {
    const hasJob = own.some((arg) => /^--job(?:=|$)/.test(arg));
    const whole = precede(child, safe);
    const line = runLineOf({ own: [...hasJob ? [] : jobOptions, ...own], child: whole });
    lines.push(
      "In CI, other commands run before this one. To include them:",
      `  ${line ?? lineOf(whole)}`,
    );
  }
  for (const command of commands.filter(isMisled)) {
    lines.push(`CI also runs this first, which needs the service's new port here: ${command}`);
  }
  if (leftOut.length > 0) {
    const names = leftOut.map((name) => `"${name}"`).join(", ");
    lines.push(`These earlier steps have commands that are meant for CI's machine: ${names}`);
  }
  return lines;
}
