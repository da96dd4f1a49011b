/** What `groundwork run` suggests when it finds no services, or when its command has failed. */
import { commandLine } from "../../_internal/cli/command_name.ts";
import type { Preparation } from "../compose/for_tests.ts";
import { listInvocations, readManifest } from "../compose/package_scripts.ts";
import { shellWord } from "../stack/program.ts";
import { findDependent } from "./_workspace_packages.ts";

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
  if (own.some((arg) => /^--[\w-]*(?:password|secret)/.test(arg))) return undefined;
  return `${commandLine("run")} ${lineOf([...own, "--", ...child])}`;
}

/** Returns the lines that give the same command with `--real`. */
export function adviseReal({ own, child }: RunArguments): string[] {
  const line = runLineOf({ own: ["--real", ...own], child });
  const advice = "To run the same command on the real servers";
  return line === undefined ? [`${advice}, add --real.`] : [`${advice}:`, `  ${line}`];
}

/** Suggests naming the services, if the Compose file that was found needs a file that is missing. */
export function adviseNaming(error: Error, { own, child }: RunArguments): string[] {
  if (!/\benv_file\b.*there is no file/.test(error.message)) return [];

  const line = runLineOf({ own: ["postgres", "redis", ...own], child });
  return [`To run without that Compose file, name the services${line ? `, as in: ${line}` : "."}`];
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
    const isScript = child.length === 3 && child[0] === "sh" && child[1] === "-c";
    const script = [...safe, isScript ? `{ ${child[2]}; }` : lineOf(child)].join(" && ");
    const line = runLineOf({
      own: [...hasJob ? [] : jobOptions, ...own],
      child: ["sh", "-c", script],
    });
    lines.push(
      "In CI, other commands run before this one. To include them:",
      `  ${line ?? `sh -c ${shellWord(script)}`}`,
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
