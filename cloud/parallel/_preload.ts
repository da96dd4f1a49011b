import { writeFileSync } from "node:fs";
import { createRequire } from "node:module";
import { join } from "node:path";
import { isWindows } from "../../_internal/platform.ts";
import { nodeOptionsFor, withFolderAccess, withWrapper } from "./preload/node_wrapper.ts";
import type { PreloadSettings } from "./preload/main.ts";
import { inlineOptionOf, preloadScript } from "./_preload_script.ts";

type Env = Readonly<Record<string, string | undefined>>;

/** The preload's script in a private folder, and the ways to load it. */
export class Preload {
  /** The words of `NODE_OPTIONS` that load it. */
  readonly nodeOption: string;
  readonly #settings: PreloadSettings;
  readonly #script: string;

  constructor(folder: string, settings: Omit<PreloadSettings, "folder" | "nodeOption">) {
    this.#script = join(folder, "preload.cjs");

    // Some tools take the variable apart carelessly, so only a path that needs quotes has them.
    const path = isWindows() ? this.#script.replaceAll("\\", "/") : this.#script;
    this.nodeOption = `--require=${/^[\w./:~+-]+$/.test(path) ? path : JSON.stringify(path)}`;

    // The shell of Windows drops a variable of that length.
    const { detours, detoursCopy, pipes } = settings;
    const inlineOption = detours && detoursCopy?.length && !pipes && !isWindows()
      ? inlineOptionOf({ script: this.#script, detours, detoursCopy })
      : undefined;

    this.#settings = { ...settings, folder, nodeOption: this.nodeOption, inlineOption };
    writeFileSync(this.#script, preloadScript(this.#settings));
  }

  /** Returns the variables that bring it into a command, given those that the command has. */
  variablesFor(env: Env, command: readonly string[] = []): Record<string, string> {
    const options = { NODE_OPTIONS: nodeOptionsFor(command, env["NODE_OPTIONS"], this.#settings) };
    const path = isWindows() ? undefined : env["PATH"];
    return path === undefined ? options : { ...options, PATH: withWrapper(path, this.#settings) };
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
