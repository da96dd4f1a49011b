/** Starts our `psql`, `redis-cli` and their kin in place of installed ones that would reach another program. */
import { basename, join } from "node:path";
import { isPermitted } from "../permissions.ts";
import { listLocalPorts, type Variables } from "./client_targets.ts";

const SHELL = /^(?:ba|da|a|z|k)?sh$/;
const LINE_FLAG = /^-[a-z]*c[a-z]*$/;
const VARIABLE = /\$(?:(?<plain>\w+)|\{(?<braced>\w+)\})/g;
const WORD = /(?:"[^"]*"|'[^']*'|[^\s"'])+/g;
const COMMAND_START = /(?:^|[;&|({\n`]|\b(?:exec|then|else|do|if|while|until)\s)\s*(?:\w+=\S*\s+)*/;
const FOLDER = /(?:(?<quote>["'])[^"'\n]*|[\w./~${}-]*)\//;
/** A line with one of these sets a client's server in a way that its arguments do not show. */
const HIDDEN_SERVER = /\bPG(?:PORT|HOST)=|\b(?:env|unset|xargs|source)\s|(?:^|[\s;])\.\s/;

/** The scripts of our clients. */
export interface ClientScripts {
  readonly names: readonly string[];
  /** The folders that have them. It is empty if they could not be written. */
  readonly folders: readonly string[];
}

/** A program with its arguments. */
export type Command = readonly [program: string, ...args: string[]];

/** Returns the name of a program, given its name or its path. */
export function nameOf(program: string): string {
  return basename(program).replace(/\.exe$/i, "");
}

function quote(word: string): string {
  return `'${word.replaceAll("'", "'\\''")}'`;
}

export class Clients {
  readonly #scripts: ClientScripts;
  readonly #takenPorts: readonly number[];

  /** @param takenPorts The ports with a detour that another program has. */
  constructor(scripts: ClientScripts, takenPorts: readonly number[]) {
    this.#scripts = scripts;
    this.#takenPorts = takenPorts;
  }

  get names(): readonly string[] {
    return this.#scripts.names;
  }

  /**
   * Returns the command to start in place of one, or else the same array.
   *
   * @throws {Error} If it would reach another program, and our client cannot be started.
   */
  lead(command: Command, variables: Variables): Command {
    const [program, ...args] = command;
    const name = nameOf(program);
    if (SHELL.test(name)) {
      const at = args.findIndex((arg) => LINE_FLAG.test(arg)) + 1;
      const line = at > 0 ? args[at] : undefined;
      const led = line && this.leadLine(line, variables);
      return led === line ? command : [program, ...args.with(at, led!)];
    }

    if (!this.#scripts.names.includes(name)) return command;
    const port = this.#findTakenPort(name, args, variables);
    return port === undefined ? command : [this.#scriptFor(name, port), ...args];
  }

  /** Returns a shell's line that runs our clients, if one of its clients may reach another program. */
  leadLine(line: string, variables: Variables): string {
    const { names, folders: [folder] } = this.#scripts;
    const client = `(?<name>${names.join("|")})(?![\\w./-])`;
    const calls = new RegExp(
      `(?<![\\w.-])${client}["']?(?=(?<rest>(?:"[^"]*"|'[^']*'|[^;&|\\n])*))`,
      "g",
    );

    const call = [...line.matchAll(calls)].map(({ groups }) => groups!).find(({ name, rest }) =>
      HIDDEN_SERVER.test(line) || this.#mayStray(name!, rest!, line, variables)
    );
    if (call === undefined || Deno.build.os === "windows") return line;
    if (folder === undefined) throw this.#refusal(call["name"]!, this.#takenPorts.join(" or "));

    // A client that is named by its path is then found in `PATH` too.
    const byPath = new RegExp(`(?<=${COMMAND_START.source})${FOLDER.source}${client}`, "g");
    return `export PATH=${quote(folder)}:"$PATH"; ${line.replace(byPath, "$<quote>$<name>")}`;
  }

  /** Tells whether the arguments of a client in a line lead to another program, or only the shell knows them. */
  #mayStray(name: string, text: string, line: string, variables: Variables): boolean {
    const expanded = text.replace(VARIABLE, (written, plain, braced) => {
      const variable = plain ?? braced;
      return line.includes(`${variable}=`) ? written : variables(variable) ?? written;
    });
    if (/[$`]/.test(expanded)) return true;

    const args = (expanded.match(WORD) ?? []).map((word) => word.replace(/["']|\)+$/g, ""));
    return this.#findTakenPort(name, args, variables) !== undefined;
  }

  #findTakenPort(name: string, args: readonly string[], variables: Variables): number | undefined {
    return listLocalPorts(name, args, variables).find((port) => this.#takenPorts.includes(port));
  }

  #scriptFor(name: string, port: number): string {
    // With `--allow-run=psql`, Deno allows only the first one in `PATH`.
    const script = this.#scripts.folders.map((folder) => join(folder, name))
      .find((command) => isPermitted({ name: "run", command }));
    if (script === undefined || Deno.build.os === "windows") throw this.#refusal(name, port);
    return script;
  }

  #refusal(name: string, port: number | string): Error {
    const variable = name.endsWith("-cli") ? "REDIS_URL" : "DATABASE_URL";
    return new Error(
      `Cannot start ${name}: it would connect to port ${port}, which another program has, and we ` +
        `cannot start our own ${name} in its place. Give it the address in ${variable}. If --allow-run ` +
        "has a list, name the client without a path, and add groundwork's --own-clients.",
    );
  }
}
