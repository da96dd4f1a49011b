/**
 * Runs a program's subjects with all permissions, and then with one path or variable denied to each.
 * Deno's audit of the first run says which there are.
 */
import { assert, assertEquals, equal } from "@std/assert";
import { fromFileUrl, join, resolve, SEPARATOR } from "@std/path";
import { hash } from "node:crypto";
import { cpSync, rmSync } from "node:fs";
import { DENIAL } from "../../_internal/cli/denials.ts";
import { temporaryFolder } from "../../_internal/testing/folders.ts";
import { ROOT } from "../_project.ts";
import { type Action, type Outcome, REPORT, type State } from "./_subjects.ts";

const TIMEOUT_MS = 300_000;

/** A program that calls `serveSubjects()`. */
export interface Program {
  readonly url: string;
  readonly denoFlags: readonly string[];
  /** The arguments after the action and the folder. */
  readonly args?: readonly string[];
  /** The variables that the program is meant to obey. */
  readonly env?: Readonly<Record<string, string>>;
}

/** The flag that denies something to each subject, by its name. */
export type Denials = Readonly<Record<string, string>>;

interface Run {
  readonly outcomes: Readonly<Record<string, Outcome>>;
  readonly stderr: string;
}

/** Returns a flag for each path and variable in an audit. */
function readAudit(path: string): string[] {
  const lines = Deno.readTextFileSync(path).split("\n").filter((line) => line !== "");
  const flags = lines.map((line) => JSON.parse(line)).flatMap(({ permission, value }) => {
    if (typeof value !== "string" || value.startsWith("<") || value.includes(",")) return [];
    if (permission === "env") return `--deny-env=${value}`;
    if (permission !== "read" && permission !== "write") return [];
    return `--deny-${permission}=${
      value.startsWith("file:") ? fromFileUrl(value) : resolve(value)
    }`;
  });
  // Deno itself reads the modules, and says so if it may not.
  const isModule = (flag: string) => flag.includes(`=${ROOT}`) || flag.endsWith(".js");
  return [...new Set(flags)].filter((flag) => !isModule(flag)).sort();
}

/** The rounds of one program, which all start from the same folders. */
export class Rounds implements Disposable {
  readonly #program: Program;
  readonly #folder = temporaryFolder();
  readonly #work = join(Deno.realPathSync(this.#folder.path), "work");
  readonly #template = join(this.#folder.path, "template");
  #before!: Run;
  #unrestricted!: Run;
  #after!: Run;
  #flags!: readonly string[];

  private constructor(program: Program) {
    this.#program = program;
  }

  static async start(program: Program): Promise<Rounds> {
    const rounds = new Rounds(program);
    try {
      await rounds.#record();
      return rounds;
    } catch (error) {
      rounds[Symbol.dispose]();
      throw error;
    }
  }

  async #record(): Promise<void> {
    Deno.mkdirSync(this.#work);
    const prepared = await this.#run("prepare");
    cpSync(this.#work, this.#template, { recursive: true, verbatimSymlinks: true });
    this.#before = await this.#run("inspect");

    const audit = join(this.#folder.path, "audit.jsonl");
    this.#reset();
    this.#unrestricted = await this.#run("use", [], { DENO_AUDIT_PERMISSIONS: audit });
    this.#after = await this.#run("inspect");
    const variables = Object.keys(this.#program.env ?? {}).map((name) => `--deny-env=${name}`);
    this.#flags = [...new Set([...readAudit(audit), ...variables])];

    for (const { outcomes } of [prepared, this.#before, this.#unrestricted, this.#after]) {
      assertEquals(Object.entries(outcomes).filter(([, { failure }]) => failure !== undefined), []);
    }
  }

  #reset(): void {
    rmSync(this.#work, { recursive: true });
    cpSync(this.#template, this.#work, { recursive: true, verbatimSymlinks: true });
  }

  async #run(action: Action, flags: readonly string[] = [], env = {}): Promise<Run> {
    const { url, denoFlags, args = [] } = this.#program;
    const output = await new Deno.Command(Deno.execPath(), {
      args: ["run", "-A", "--no-check", ...denoFlags, ...flags, url, action, this.#work, ...args],
      env: { NO_COLOR: "1", ...this.#program.env, ...env },
      stdin: "null",
      signal: AbortSignal.timeout(TIMEOUT_MS),
    }).output();

    const stderr = new TextDecoder().decode(output.stderr);
    const lines = new TextDecoder().decode(output.stdout).split("\n");
    const report = lines.find((line) => line.startsWith(REPORT));
    if (report !== undefined) return { outcomes: JSON.parse(report.slice(REPORT.length)), stderr };

    // A program may end for a permission that it needs as a whole, but not for one subject's.
    const isShared = flags.length === 1 && DENIAL.test(stderr);
    assert(isShared, `${action} with ${flags.join(" ")} has ended: ${stderr}`);
    return {
      outcomes: Object.fromEntries(this.names.map((name) => [name, { failure: stderr }])),
      stderr,
    };
  }

  /** The names of the subjects. */
  get names(): string[] {
    return Object.keys(this.#unrestricted.outcomes);
  }

  /** Lists the flags that deny a subject a path in its folder. */
  ownFlags(name: string): string[] {
    const folder = `=${join(this.#work, name)}${SEPARATOR}`;
    return this.#flags.filter((flag) => `${flag}${SEPARATOR}`.includes(folder));
  }

  /** Lists the flags that deny all subjects a variable, or a path outside their folders. */
  sharedFlags(): string[] {
    const own = new Set(this.names.flatMap((name) => this.ownFlags(name)));
    return this.#flags.filter((flag) => !own.has(flag));
  }

  /** Draws a path for each subject, or for every fourth seed one variable or path for all. */
  draw(seed: number): Denials {
    const shared = seed % 4 === 0 ? this.#pick(this.sharedFlags(), seed) : undefined;
    return Object.fromEntries(
      this.names.map((name) => [name, shared ?? this.#pick(this.ownFlags(name), seed)]),
    );
  }

  /** Picks by a hash, so that a seed keeps its flag when background work has touched one more file. */
  #pick(flags: readonly string[], seed: number): string {
    const hashes = flags.map((flag) => hash("sha256", seed + flag.replace(this.#work, "")));
    return flags[hashes.indexOf(hashes.toSorted()[0]!)]!;
  }

  /** Returns a line for each subject that neither gives the unrestricted result nor names the flag. */
  async findFaults(denials: Denials): Promise<string[]> {
    this.#reset();
    const used = await this.#run("use", [...new Set(Object.values(denials))]);
    const inspected = await this.#run("inspect");

    return Object.entries(denials).flatMap(([name, flag]) => {
      const fault = this.#judge(name, flag, used, inspected.outcomes[name]!);
      return fault === undefined ? [] : `${name} with ${flag.replace(this.#work, "")} ${fault}`;
    });
  }

  #judge(name: string, flag: string, used: Run, inspected: Outcome): string | undefined {
    const { result, failure } = used.outcomes[name]!;
    const before = this.#before.outcomes[name]!.result as State;
    const after = this.#after.outcomes[name]!.result as State;
    const state = inspected.result as State;
    if (inspected.failure !== undefined) return `leaves a folder that fails: ${inspected.failure}`;

    const [, variable] = flag.split("--deny-env=");
    const namesVariable = (text: string) =>
      variable !== undefined && text.includes(`--allow-env=${variable}`);

    if (failure !== undefined) {
      const namesFlag = DENIAL.test(failure) || namesVariable(failure);
      if (!namesFlag) return `does not name the flag: ${failure}`;
      const isLost = equal(before.precious, after.precious) &&
        !equal(state.precious, after.precious);
      return isLost ? `fails, and leaves ${JSON.stringify(state.precious)}` : undefined;
    }

    // An optional variable counts as unset, after a warning.
    if (namesVariable(used.stderr)) return undefined;

    if (!equal(result, this.#unrestricted.outcomes[name]!.result)) {
      return `returns ${JSON.stringify(result)}`;
    }
    return equal(state.whole, after.whole) ? undefined : `leaves ${JSON.stringify(state.whole)}`;
  }

  [Symbol.dispose](): void {
    this.#folder[Symbol.dispose]();
  }
}
