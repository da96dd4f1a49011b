/** The defaults that an image gives its containers. */
import { copyFileSync, mkdirSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { type ImageFile, ownVariablesOf } from "../compose/images.ts";
import type { RunConfig } from "../container/images/internal.ts";
import type { Contents } from "./_images.ts";
import { ZOOKEEPER_PORT } from "./_zookeeper.ts";

/** Returns the configuration that `image inspect` shows. */
export function configOf(contents: Contents): RunConfig {
  if (contents === "reaper") return {};
  if (contents === "zookeeper") return { ExposedPorts: { [`${ZOOKEEPER_PORT}/tcp`]: {} } };

  const env = { ...contents.defaults, ...ownVariablesOf(contents) };
  return { ...contents.config, Env: Object.entries(env).map((pair) => pair.join("=")) };
}

/** Copies an image's files below a folder, and returns the copies. */
export function copyFiles(files: readonly ImageFile[], folder: string): ImageFile[] {
  return files.map(({ target, path, text }) => {
    const copy = join(folder, target);
    mkdirSync(dirname(copy), { recursive: true, mode: 0o700 });
    if (path === undefined) writeFileSync(copy, text!);
    else copyFileSync(path, copy);
    return { target, path: copy };
  });
}
