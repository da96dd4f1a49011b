/** Locales that this machine has not generated, compiled from glibc's sources for one server and its forks. */
import { chmodSync, existsSync } from "node:fs";
import { delimiter, join } from "node:path";
import { Child } from "./_child.ts";
import type { Variables } from "./_environment.ts";
import type { Workspace } from "./_workspace.ts";

/** Their place in a data folder, with which they are copied. */
export const LOCALES_FOLDER = "locales";

const UTF8_LOCALE = /^(?<source>[a-z]{2,3}_[A-Z]{2})\.(?:utf|UTF)-?8$/;

/** Returns a folder with the UTF-8 locales among these, or nothing without `localedef` or its sources. */
export async function compileLocales(
  workspace: Workspace,
  names: readonly string[],
): Promise<string | undefined> {
  const sources = [
    ...new Set(names.flatMap((name) => UTF8_LOCALE.exec(name)?.groups?.["source"] ?? [])),
  ];
  if (globalThis.process.platform !== "linux" || sources.length === 0) return undefined;

  const folder = workspace.makeFolder();
  for (const source of sources) {
    const argv = ["localedef", "-i", source, "-f", "UTF-8", join(folder, `${source}.utf8`)];
    if (await new Child(workspace, argv, { abortSignal: "KILL" }).ended !== 0) return undefined;
  }

  // PostgreSQL makes its collations from the output of `locale -a`, which ignores LOCPATH.
  const listed = ["C", ...sources].map((source) => `echo ${source}.utf8\n`);
  workspace.writeFile(join(folder, "locale"), `#!/bin/sh\n${listed.join("")}`);
  chmodSync(join(folder, "locale"), 0o700);
  return folder;
}

/** Returns the variables that lead a program to such a folder, if it exists. */
export function localeVariables(folder: string | undefined): Variables {
  if (folder === undefined || !existsSync(folder)) return {};
  return { LOCPATH: folder, PATH: folder + delimiter + globalThis.process.env["PATH"] };
}
