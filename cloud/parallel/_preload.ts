import { accessSync, constants, mkdirSync, writeFileSync } from "node:fs";
import { createRequire } from "node:module";
import { delimiter, join } from "node:path";
import { isWindows } from "../../_internal/platform.ts";
import { shellWord } from "../stack/program.ts";
import { withPreload } from "./preload/variables.ts";
import type { PreloadSettings } from "./preload/main.ts";
import { preloadScript } from "./_preload_script.ts";

type Env = Readonly<Record<string, string | undefined>>;

function isExecutable(path: string): boolean {
  try {
    accessSync(path, constants.X_OK);
    return true;
  } catch {
    return false;
  }
}

/** The preload's script in a private folder, and the ways to load it. */
export class Preload {
  /** The words of `NODE_OPTIONS` that load it. */
  readonly nodeOption: string;
  readonly #folder: string;
  readonly #script: string;

  constructor(folder: string, settings: Omit<PreloadSettings, "nodeOption">) {
    this.#folder = folder;
    this.#script = join(folder, "preload.cjs");

    // Some tools take the variable apart carelessly, so only a path that needs quotes has them.
    const path = isWindows() ? this.#script.replaceAll("\\", "/") : this.#script;
    this.nodeOption = `--require=${/^[\w./:~+-]+$/.test(path) ? path : JSON.stringify(path)}`;
    writeFileSync(this.#script, preloadScript({ ...settings, nodeOption: this.nodeOption }));
  }

  /** Returns the variables that bring it into a command, given those that the command has. */
  variablesFor(env: Env): Record<string, string> {
    const nodeOptions = { NODE_OPTIONS: withPreload(env["NODE_OPTIONS"], this.nodeOption) };
    const path = isWindows() ? undefined : env["PATH"];
    const node = path?.split(delimiter).map((folder) => join(folder, "node")).find(isExecutable);
    if (node === undefined) return nodeOptions;
    return { ...nodeOptions, PATH: `${this.#writeNodeWrapper(node)}${delimiter}${path}` };
  }

  /** Loads it into this thread. */
  loadHere(): void {
    createRequire(this.#script)(this.#script);
  }

  /** Many scripts set `NODE_OPTIONS` themselves. A `node` of ours adds the preload again. */
  #writeNodeWrapper(node: string): string {
    const folder = join(this.#folder, "bin");
    const option = shellWord(this.nodeOption);
    const script = [
      "#!/bin/sh",
      `case "$NODE_OPTIONS" in *${option}*) ;;`,
      `*) export NODE_OPTIONS=${option}" $NODE_OPTIONS" ;; esac`,
      `exec ${shellWord(node)} "$@"`,
    ];
    mkdirSync(folder);
    writeFileSync(join(folder, "node"), `${script.join("\n")}\n`, { mode: 0o700 });
    return folder;
  }
}
