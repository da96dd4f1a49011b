import { mkdirSync, writeFileSync } from "node:fs";
import { createRequire } from "node:module";
import { dirname, join } from "node:path";
import { isWindows } from "../../_internal/platform.ts";
import { nodeOptionsFor, withFolderAccess, withWrapper } from "./preload/node_wrapper.ts";
import type { PreloadSettings } from "./preload/main.ts";
import type { DenoSettings } from "./preload/deno/main.ts";
import { requireOptionOf } from "./preload/variables.ts";
import { inlineOptionOf, preloadScript } from "./_preload_script.ts";

type Env = Readonly<Record<string, string | undefined>>;
type DenoFacts = Pick<DenoSettings, "detoursCopy" | "relay" | "clients" | "isParallel">;

/** The preload's script in a private folder, and the ways to load it. */
export class Preload {
  /** The words of `NODE_OPTIONS` that load it. */
  readonly nodeOption: string;
  readonly #settings: PreloadSettings;
  readonly #script: string;
  #denoFacts: DenoFacts = {};

  /** @param mayInline Whether `NODE_OPTIONS` may carry the code itself, which Deno ignores. */
  constructor(
    folder: string,
    settings: Omit<PreloadSettings, "folder" | "nodeOption">,
    mayInline = true,
  ) {
    // Deno's coverage reports leave out a file with the name of a test, and no runner searches that folder.
    this.#script = join(folder, "node_modules", "preload_test.cjs");
    mkdirSync(dirname(this.#script));
    this.nodeOption = requireOptionOf(this.#script);

    // The shell of Windows drops a variable of that length.
    const { detours, detoursCopy, pipes } = settings;
    const inlineOption = mayInline && detours && detoursCopy?.length && !pipes && !isWindows()
      ? inlineOptionOf({ script: this.#script, detours, detoursCopy })
      : undefined;

    this.#settings = { ...settings, folder, nodeOption: this.nodeOption, inlineOption };
    this.tellDeno({ detoursCopy });
  }

  /** Writes the script, with further facts that Deno may lack the permission to read from other files. */
  tellDeno(facts: DenoFacts): void {
    const { nodeOption, detours } = this.#settings;
    this.#denoFacts = { ...this.#denoFacts, ...facts };
    writeFileSync(
      this.#script,
      preloadScript(this.#settings, { nodeOption, detours, ...this.#denoFacts }),
    );
  }

  /** Returns the variables that bring it into a command, given those that the command has. */
  variablesFor(env: Env, command: readonly string[] = []): Record<string, string> {
    const options = { NODE_OPTIONS: nodeOptionsFor(command, env["NODE_OPTIONS"], this.#settings) };
    const path = isWindows() ? undefined : env["PATH"];
    return path === undefined ? options : { ...options, PATH: withWrapper(path, this.#settings) };
  }

  /** Returns those variables in a form that only Node.js obeys. */
  hideFromDeno(variables: Record<string, string>): Record<string, string> {
    const hidden = this.nodeOption.replace(" ", "=");
    const NODE_OPTIONS = variables["NODE_OPTIONS"]!.replace(this.nodeOption, () => hidden);
    return { ...variables, NODE_OPTIONS };
  }

  /** Returns a command that may read it, even if that is Node.js under its permission model. */
  commandFor([program = "", ...args]: readonly string[], env: Env): string[] {
    const { folder } = this.#settings;
    return [program, ...withFolderAccess(program, args, env["NODE_OPTIONS"], folder)];
  }

  /** Loads it into this thread. */
  loadHere(): void {
    createRequire(this.#script)(this.#script);
  }
}
