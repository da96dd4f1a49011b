import { writeFileSync } from "node:fs";
import { createRequire } from "node:module";
import { join } from "node:path";
import { isWindows } from "../../_internal/platform.ts";
import { withFolderAccess, withWrapper } from "./preload/node_wrapper.ts";
import { withPreload } from "./preload/variables.ts";
import type { PreloadSettings } from "./preload/main.ts";
import { preloadScript } from "./_preload_script.ts";

type Env = Readonly<Record<string, string | undefined>>;

/** The preload's script in a private folder, and the ways to load it. */
export class Preload {
  /** The words of `NODE_OPTIONS` that load it. */
  readonly nodeOption: string;
  readonly #folder: string;
  readonly #script: string;

  constructor(folder: string, settings: Omit<PreloadSettings, "folder" | "nodeOption">) {
    this.#folder = folder;
    this.#script = join(folder, "preload.cjs");

    // Some tools take the variable apart carelessly, so only a path that needs quotes has them.
    const path = isWindows() ? this.#script.replaceAll("\\", "/") : this.#script;
    this.nodeOption = `--require=${/^[\w./:~+-]+$/.test(path) ? path : JSON.stringify(path)}`;
    writeFileSync(
      this.#script,
      preloadScript({ ...settings, folder, nodeOption: this.nodeOption }),
    );
  }

  /** Returns the variables that bring it into a command, given those that the command has. */
  variablesFor(env: Env): Record<string, string> {
    const nodeOptions = { NODE_OPTIONS: withPreload(env["NODE_OPTIONS"], this.nodeOption) };
    const path = isWindows() ? undefined : env["PATH"];
    if (path === undefined) return nodeOptions;
    const settings = { folder: this.#folder, nodeOption: this.nodeOption };
    return { ...nodeOptions, PATH: withWrapper(path, settings) };
  }

  /** Returns a command that may read it, even if that is Node.js under its permission model. */
  commandFor([program = "", ...args]: readonly string[], env: Env): string[] {
    return [program, ...withFolderAccess(program, args, env["NODE_OPTIONS"], this.#folder)];
  }

  /** Loads it into this thread. */
  loadHere(): void {
    createRequire(this.#script)(this.#script);
  }
}
