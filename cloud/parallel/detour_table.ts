import { existsSync, mkdtempSync, readFileSync, renameSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { removeAfterKill } from "../drivers/remove_after_kill.ts";
import { Preload } from "./_preload.ts";
import type { Detour } from "./preload/detour.ts";
import { markOf, PIPES_VARIABLE, programMarkOf, VARIABLES_FILE } from "./preload/variables.ts";

/** The facts about a command that decide the form of its preload. */
export interface PreloadNeeds {
  /** Whether a shell script may start Node.js under its permission model. */
  readonly hasRestrictedScript?: boolean;
  /** Whether a detour has to keep Deno from another program. */
  readonly guardsDeno?: boolean;
}

/** The file from which preloads read their detours, in a private folder. */
export class DetourTable implements Disposable {
  readonly path: string;
  readonly #folder = mkdtempSync(join(tmpdir(), "groundwork-detours-"));
  readonly #detours = new Map<object, readonly Detour[]>();
  readonly #hasRestrictedScript: boolean;
  readonly #guardsDeno: boolean;
  #guard: Disposable | undefined;
  #preload: Preload | undefined;

  constructor({ hasRestrictedScript = false, guardsDeno = false }: PreloadNeeds = {}) {
    this.#guardsDeno = guardsDeno;
    this.#hasRestrictedScript = hasRestrictedScript;
    this.path = join(this.#folder, "detours.json");
    this.#write();
  }

  /** A preload that does nothing else. That of a parallel run can read the file too. */
  get preload(): Preload {
    const pipes = globalThis.process.env[PIPES_VARIABLE];
    const detoursCopy = [...this.#detours.values()].flat();
    return this.#preload ??= new Preload(this.#folder, {
      detours: this.path,
      detoursCopy,
      pipes,
      hasRestrictedScript: this.#hasRestrictedScript,
    }, !this.#guardsDeno);
  }

  /** Has the folder deleted after a kill too. That takes a child process, which `Deno.test()` calls a leak. */
  guard(): this {
    this.#guard ??= removeAfterKill(this.#folder);
    return this;
  }

  /** Replaces the detours of one owner, such as the set-up of one project. */
  set(owner: object, detours: readonly Detour[]): void {
    if (detours.length > 0) this.#detours.set(owner, detours);
    else this.#detours.delete(owner);
    this.#write();
  }

  /** Lists the ports that no program had, and at which a client has reached one of our servers. */
  followedFreePorts(): number[] {
    const free = [...this.#detours.values()].flat().filter(({ isFree, key }) => isFree && key);
    return [...new Set(free.map(({ from }) => from))].filter((port) => this.wasDialled(port));
  }

  /** Tells whether a client has come to a port that is free or refused. One that may not write leaves no sign. */
  wasDialled(port: number): boolean {
    return existsSync(markOf(this.path, port));
  }

  /** Lists the programs that tests were not allowed to start, each with the port that it could reach. */
  listRefusedPrograms(): { name: string; port: number }[] {
    return [...this.#detours.values()].flat().flatMap(({ from: port }) => {
      const mark = programMarkOf(this.path, port);
      return existsSync(mark) ? { name: readFileSync(mark, "utf8"), port } : [];
    });
  }

  /** Saves the command's variables, for the preload to restore where a task runner drops them. */
  keepVariables(variables: Readonly<Record<string, string>>): void {
    writeFileSync(join(this.#folder, VARIABLES_FILE), JSON.stringify(variables));
  }

  #write(): void {
    const draft = `${this.path}.draft`;
    writeFileSync(draft, JSON.stringify([...this.#detours.values()].flat()));
    renameSync(draft, this.path);
  }

  [Symbol.dispose](): void {
    rmSync(this.#folder, { recursive: true, force: true, maxRetries: 3 });
    this.#guard?.[Symbol.dispose]();
  }
}
