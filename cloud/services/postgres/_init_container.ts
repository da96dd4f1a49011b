/** The container in which init scripts seem to run: the image's paths and variables, and a way to the server. */
import { statSync } from "node:fs";
import { basename, dirname, posix } from "node:path";
import process from "node:process";
import { findUnsupported } from "../../programs/find_unsupported.ts";
import type { Endpoint, Guest } from "../../programs/guest.ts";
import { Files, Input, Output, spawn, type Surroundings } from "../../programs/internal.ts";
import type { InitTarget, ServerFiles } from "./_init_target.ts";
import { inheritedVariables, RUN_FILE, runBash, ShellOutput, type ShellResult } from "./_shell.ts";
import { loginOf, type PostgresSettings } from "./definition.ts";
import { throughMounts } from "./_mounts.ts";

const INIT_FOLDER = "/docker-entrypoint-initdb.d";
const DATA_FOLDER = "/var/lib/postgresql/data";
const PORT = 5_432;
const LOCAL_HOST = /^(?:localhost|127\.0\.0\.1|::1|0\.0\.0\.0)$/;
const FUNCTIONS = ["docker_process_sql"];
const NEEDS_SHELL = "so it would run on this machine's shell, not in a container. " +
  "If you trust it, allow that with --allow-shell, or the setting allowShell";

export function needsShell(problem: string): Error {
  return new Error(`${problem}, ${NEEDS_SHELL}`);
}

/**
 * With `allowShell`, a script sees this machine's files and variables, whichever shell runs it. Without,
 * it sees only the mounts, and what it writes stays in memory.
 */
export class InitContainer {
  readonly #target: InitTarget;
  readonly #settings: PostgresSettings;
  readonly #endpoint: Endpoint;
  /** The variables that the image gives to scripts. */
  readonly #env: Readonly<Record<string, string>>;

  constructor(target: InitTarget, settings: PostgresSettings) {
    const { user, password, database } = loginOf(settings);
    const { secret } = target;
    const open = () => target.connect();
    const given = Object.entries(settings.initEnv ?? {}).map((
      [name, value],
    ) => [name, String(value)]);
    this.#target = target;
    this.#settings = settings;
    this.#endpoint = { hostname: "127.0.0.1", port: PORT, secret, open };
    this.#env = {
      ...Object.fromEntries(given),
      POSTGRES_USER: user,
      POSTGRES_PASSWORD: password,
      POSTGRES_DB: database,
    };
  }

  /** Returns what a script, given by this machine's path, and its programs see. */
  surroundingsOf(script: string, stdout: Output, stderr: Output): Surroundings {
    const { guest } = this.#viewOf(script);
    const files = this.#settings.allowShell ? new Files(guest) : Files.copyOnWrite(guest);
    const { signal } = new AbortController();
    const { env } = guest;
    return {
      guest,
      env,
      user: "postgres",
      files,
      stdin: Input.of(""),
      stdout,
      stderr,
      signal,
      depth: 0,
    };
  }

  /** Says why our own shell cannot run a script. */
  findUnsupported(script: string, command?: string): string | undefined {
    const { guest, path } = this.#viewOf(script);
    const isExecutable = command === undefined && (statSync(script).mode & 0o111) !== 0;
    const argv = isExecutable
      ? [path]
      : ["bash", ...command === undefined ? [path] : ["-c", command]];
    return findUnsupported(argv, guest, {
      functions: FUNCTIONS,
      isStrict: this.#settings.allowShell ?? false,
    });
  }

  /**
   * Runs a command of a script in this machine's shell, and returns its output.
   *
   * @throws {Error} If that is not allowed, or if it fails.
   */
  runOnMachine(problem: string, command: string): Promise<string> {
    if (!this.#settings.allowShell) throw needsShell(problem);
    return runBash(this.#target, this.#env, [command]).then(({ output }) => output);
  }

  /**
   * Runs a `.sh` file, applies its changes to the server's configuration, and returns its output.
   *
   * @throws {Error} If it fails.
   */
  async runShellScript(script: string, warn: (line: string) => void): Promise<string> {
    const problem = this.findUnsupported(script);
    if (problem !== undefined && !this.#settings.allowShell) throw needsShell(problem);

    const before = await this.#target.readFiles();
    const { output, files } = problem === undefined
      ? await this.#runInOwnShell(script, before)
      : await runBash(this.#target, this.#env, [RUN_FILE, script], before);
    await this.#target.applyFiles(before, files, (line) => warn(`${script}: ${line}`));
    return output;
  }

  async #runInOwnShell(script: string, serverFiles: ServerFiles): Promise<ShellResult> {
    const output = new ShellOutput();
    const [stdout, stderr] = (["stdout", "stderr"] as const).map((name) =>
      new Output((bytes) => output.add(name, bytes))
    );
    const surroundings = this.surroundingsOf(script, stdout!, stderr!);
    const { files, env } = surroundings;
    const pathOf = (name: string) => posix.resolve("/", env["PGDATA"]!, name);
    for (const [name, text] of Object.entries(serverFiles)) files.hold(pathOf(name), text);

    const argv = ["bash", "-c", RUN_FILE, "bash", this.#viewOf(script).path];
    const code = await spawn(argv, surroundings);

    const held = files.inMemory();
    const texts = Object.keys(serverFiles).map((name) => [name, held.get(pathOf(name)) ?? ""]);
    return { output: output.result(code), files: Object.fromEntries(texts) };
  }

  /** Returns the container, and the script's path in it. */
  #viewOf(script: string): { guest: Guest; path: string } {
    const { allowShell, initMounts = { [INIT_FOLDER]: dirname(script) } } = this.#settings;
    const { POSTGRES_USER, POSTGRES_PASSWORD, POSTGRES_DB } = this.#env;
    const alone = Object.keys(initMounts).find((target) => initMounts[target] === script);
    const path = alone ?? posix.join(INIT_FOLDER, basename(script));
    const isOnMachine = allowShell && process.platform !== "win32";
    const mounts = { ...isOnMachine && { "/": "/" }, ...initMounts, [path]: script };
    const guest: Guest = {
      env: {
        ...allowShell && { ...inheritedVariables(), PGDATABASE: POSTGRES_DB! },
        PGDATA: DATA_FOLDER,
        PGUSER: POSTGRES_USER!,
        PGPASSWORD: POSTGRES_PASSWORD!,
        ...this.#env,
      },
      workingDir: isOnMachine ? process.cwd() : "/",
      ports: [],
      mountPoints: Object.keys(mounts),
      pathOf: (inside) => throughMounts(mounts, inside),
      resolve: (host) => host === undefined || LOCAL_HOST.test(host) ? this.#endpoint : undefined,
    };
    return { guest, path };
  }
}
