/** The options of `docker compose` that its short forms have too. */
import { readNumber, UsageError } from "../../_internal/cli/command_line.ts";
import { aliasesOf, type Given, type Options, optionsOf } from "../../_internal/cli/commands.ts";
import { readCommand } from "../../_internal/cli/run_commands.ts";
import { defined } from "../../_internal/defined.ts";
import type { ComposeSelection } from "./selection.ts";
import { TREAT_AS_OPTION } from "./treat_as.ts";

/** The project that a command line names. */
export interface ProjectArguments
  extends Pick<ComposeSelection, "files" | "envFiles" | "profiles"> {
  readonly name?: string;
  /** The folder in which the file's paths start, if it is not the file's own. */
  readonly folder?: string;
}

export const PROJECT_OPTIONS = {
  "-f, --file <file>...":
    "A Compose file; each further one is laid over it. [default: the nearest, and its override]",
  "-p, --project-name <name>": "The project's name. [default: the file's, or its folder's]",
  "--profile <name>...": "Include the services of this profile.",
  "--env-file <file>...": "Read variables from this file in place of .env.",
  "--project-directory <folder>": null,
} as const;

export const TIMEOUT_OPTION = {
  "-t, --timeout <seconds>": "The time that a server gets to stop. [default: 5]",
} as const;

export const PURGE_OPTION = {
  "--purge": "Delete the data for good, and do not move it to the bin.",
} as const;

/** Those without help are about images or about Compose's own output, and change nothing here. */
export const UP_OPTIONS = {
  "-d, --detach": "Run in the background, and return when all services are ready.",
  "--wait": "The same, but a set-up container that fails is an error.",
  "--no-deps": "Do not start the services that the named ones depend on.",
  "--force-recreate": "Restart the services even if they have not changed.",
  "--always-recreate-deps": "Do that also for the services that the named ones depend on.",
  "--no-recreate": "Leave services as they are even if they have changed.",
  "-V, --renew-anon-volumes": "A recreated service starts without the data that is in no volume.",
  ...PURGE_OPTION,
  "--no-start": "Only create the services.",
  "--remove-orphans": "Remove the services that the file no longer has.",
  "--abort-on-container-exit": "Stop all services when one ends.",
  "--abort-on-container-failure": "Stop all services when one fails, and exit with its code.",
  "--exit-code-from <service>": "The same, and exit with the code of this set-up container.",
  "--scale <service=count>...": "0 leaves a service out. More than 1 is not supported.",
  ...TREAT_AS_OPTION,
  "--allow-shell": "Run init scripts that need other programs, in this machine's shell.",
  "--verbose": "List the settings that have no effect.",
  "--build": null,
  "--no-build": null,
  "--quiet-build": null,
  "--pull <policy>": null,
  "--quiet-pull": null,
  "--no-color": null,
  "--no-log-prefix": null,
  "--timestamps": null,
  "--menu": null,
  "--attach-dependencies": null,
  "--wait-timeout <seconds>": "Fail if the services are not ready in this time.",
  "-t, --timeout <seconds>": null,
  "-y, --yes": null,
} as const;

export const DOWN_OPTIONS = {
  "-v, --volumes": "Delete the data of their volumes too.",
  "-y, --yes": "Do not ask before deleting volumes that an unrelated project has used.",
  ...PURGE_OPTION,
  "--remove-orphans": "Also remove the services that the file no longer has.",
  ...TIMEOUT_OPTION,
  "--rmi <type>": null,
} as const;

export const EXEC_OPTIONS = {
  "-e, --env <name=value>...": "Set a variable.",
  "-u, --user <name>": "The user that the program runs as. [default: root]",
  "-w, --workdir <path>": "Its current folder in the container.",
  "-T, --no-tty": "Print as to a pipe, also on a terminal.",
  "-d, --detach": "Print nothing.",
  "--no-TTY": null,
  "-i, --interactive": null,
  "-t, --tty": null,
  "--privileged": null,
  "--index <number>": null,
} as const;

/** Returns the options that were given, and no others. */
export function readProjectOptions({ text, lists }: {
  text: Readonly<Partial<Record<"project-name" | "project-directory", string | undefined>>>;
  lists: Readonly<Partial<Record<"file" | "profile" | "env-file", string[]>>>;
}): ProjectArguments {
  const some = (list?: string[]) => list?.length ? list : undefined;
  return defined({
    files: some(lists.file),
    name: text["project-name"],
    folder: text["project-directory"],
    profiles: some(lists.profile),
    envFiles: some(lists["env-file"]),
  });
}

export function readTimeoutMs(
  { text }: { text: { timeout: string | undefined } },
): number | undefined {
  const seconds = readNumber("timeout", text.timeout);
  return seconds === undefined ? undefined : seconds * 1_000;
}

/** Reads `NAME=value`, or `NAME` for the value that this process has. */
export function readVariables(pairs: readonly string[]): Record<string, string> {
  const entries = pairs.map((pair) => {
    const [name = "", value = globalThis.process.env[name]] = pair.split(/=(.*)/s);
    return [name, value];
  });
  return Object.fromEntries(entries.filter(([, value]) => value !== undefined));
}

/** Reads the options up to the first word. That word and all after it are the `words`, whatever they look like. */
export function readLeadingOptions<Table extends Options>(
  options: Table,
  args: readonly string[],
): Given<Table> | "help" | "version" {
  const aliases = aliasesOf({ options });
  const takesValue = (name: string | undefined): boolean =>
    optionsOf({ options }).some((option) => option.name === name && option.kind !== "flags");

  const leading: string[] = [];
  let count = 0;
  while (/^-./.test(args[count] ?? "") && args[count] !== "--") {
    const arg = args[count++]!;
    const isLong = arg.startsWith("--");
    // Among short options, all that follows the first one with a value is that value: `-TeA=1`.
    const valueAt = isLong
      ? 0
      : arg.split("").findIndex((letter) => takesValue(aliases[letter])) + 1;
    if (valueAt > 0 && valueAt < arg.length) {
      leading.push(arg.slice(0, valueAt), arg.slice(valueAt).replace(/^=/, ""));
      continue;
    }

    leading.push(arg);
    const needsNext = isLong ? takesValue(arg.slice(2)) : valueAt > 0;
    if (needsNext && count < args.length) leading.push(args[count++]!);
  }

  const given = readCommand({ options }, leading);
  const words = args.slice(args[count] === "--" ? count + 1 : count);
  return typeof given === "string" ? given : { ...given, words, args } as Given<Table>;
}

/** Reads the arguments of `exec` or `run`: options, a service, and a command. */
export function readProgramArguments<Table extends Options>(
  options: Table,
  args: readonly string[],
): Given<Table> | "help" | "version" {
  const given = readLeadingOptions(options, args);
  if (typeof given === "string") return given;
  if (given.words.length === 0) throw new UsageError("The name of a service is missing.");
  if (given.words[1] === "--") given.words.splice(1, 1);
  return given;
}
