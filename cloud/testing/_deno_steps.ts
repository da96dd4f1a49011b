/** Asks each Deno that a command starts whether our preload works on it. */
import { spawnSync } from "node:child_process";
import { existsSync, realpathSync } from "node:fs";
import { basename, delimiter, resolve } from "node:path";
import { isOlder, LOWEST_DENO_VERSION } from "../../_internal/runtime.ts";
import { TestServiceError } from "../drivers/test_service_error.ts";
import { loadsPreload } from "../parallel/deno_check.ts";
import { shellWord } from "../stack/program.ts";
import { findProgram, listPackageFolders } from "./_find_program.ts";
import { type Launch, PRELOAD_MARK, type Step } from "./_steps.ts";

/** These modules run before our preload, and these subcommands load none. */
const UNLED_DENO = /^(?:--(?:preload|import)(?:=|$)|repl$|jupyter$)/;
/** The subcommands that run none of the project's code. */
const MAINTENANCE = /^(?:upgrade|install|add|remove|cache|outdated|info|doc)$/;

function runsDeno({ program, kind, words }: Step): boolean {
  return program === "deno" && kind === "runtime" && !MAINTENANCE.test(words[1] ?? "");
}

/** Returns the path of the Deno that a step starts, if it exists. */
function findDeno({ words, env, folder, source, taskRunner }: Launch): string | undefined {
  if (words[0] === "deno" && taskRunner !== undefined) return findDeno(taskRunner);

  const word = words.find((word) => basename(word) === "deno") ?? "deno";
  if (word !== "deno") return [resolve(folder, word)].find((path) => existsSync(path));

  const isOfPackage = basename(source) === "package.json" ||
    /^(?:p?npx|pnpm|yarn)$/.test(words[0]!);
  const first = isOfPackage ? listPackageFolders(folder) : [];
  return findProgram(word, [...first, ...env["PATH"]?.split(delimiter) ?? []]);
}

function readVersion(path: string): string | undefined {
  // The command has checked its own runtime.
  if (realpathSync(path) === globalThis.process.execPath) return undefined;
  const { stdout } = spawnSync(path, ["--version"], { encoding: "utf8" });
  return /^deno (?<version>\d\S*)/.exec(stdout ?? "")?.[1];
}

/** @throws {TestServiceError} If a step starts a Deno that is too old for the preload. */
export function checkDenoVersions(steps: readonly Step[]): void {
  for (const path of new Set(steps.filter(runsDeno).flatMap((step) => findDeno(step) ?? []))) {
    const version = readVersion(path);
    if (version === undefined || !isOlder(version, LOWEST_DENO_VERSION)) continue;

    const upgrade = path.includes("node_modules")
      ? "npm install --save-dev deno@latest"
      : `${shellWord(path)} upgrade`;
    throw new TestServiceError(
      "failed",
      `Cannot run the tests: they use Deno ${version}, and groundwork needs ` +
        `${LOWEST_DENO_VERSION} or newer. To get it:\n  ${upgrade}`,
    );
  }
}

/** Counts the steps of Deno as led that keep the preload, if their Deno loads it. */
export function withLedDeno(steps: readonly Step[]): Promise<Step[]> {
  const probes = new Map<string, Promise<boolean>>();

  return Promise.all(steps.map(async (step): Promise<Step> => {
    const { program, kind, words, env } = step;
    if (program !== "deno" || kind !== "runtime") return step;
    if (!runsDeno(step)) return { ...step, kind: "utility" };

    const keepsPreload = env["NODE_OPTIONS"]?.includes(PRELOAD_MARK) &&
      !words.some((word) => UNLED_DENO.test(word));
    const path = keepsPreload ? findDeno(step) : undefined;
    if (path === undefined) return step;

    if (!probes.has(path)) probes.set(path, loadsPreload(path, env));
    return await probes.get(path) ? { ...step, kind: "led" } : step;
  }));
}
