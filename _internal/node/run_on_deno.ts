/** Finds or fetches Deno, for the few commands of npm's `groundwork` that need it. */
import { spawn, spawnSync } from "node:child_process";
import { once } from "node:events";
import { mkdirSync, readFileSync, statSync, writeFileSync } from "node:fs";
import { constants } from "node:os";
import { dirname, join } from "node:path";
import process from "node:process";
import { fileURLToPath, pathToFileURL } from "node:url";
import { programName } from "../cli/command_name.ts";
import { DENO_VERSION, isDeno, isOlder } from "../runtime.ts";

const IS_WINDOWS = process.platform === "win32";
const ROOT = join(fileURLToPath(import.meta.url), "..", "..", "..");
/** Names the executable that was found last, since a search takes 20 ms, or a second through npx. */
const FOUND = join(ROOT, "node_modules", ".cache", `deno-${DENO_VERSION}.json`);
const FLAGS = ["-A", "--no-config", "--unstable-net", "--unstable-lazy-dynamic-imports"];
/** A project's models import its packages from `node_modules`, and may write `./a.js` or `./a` for `./a.ts`. */
const MODELS_FLAGS = ["--node-modules-dir=manual", "--sloppy-imports"];

/** Returns the path of the executable behind a command that runs Deno, if it is new enough. */
function probe(command: string, ...args: string[]): string | undefined {
  const script = "console.log(Deno.version.deno,Deno.execPath())";
  const { status, stdout } = spawnSync(command, [
    ...args,
    "eval",
    "--no-config",
    "--unstable-net",
    script,
  ], {
    encoding: "utf8",
    // npm's commands are batch files there.
    shell: IS_WINDOWS,
    stdio: ["ignore", "pipe", args.length > 0 ? "inherit" : "ignore"],
  });
  const [, version, path] = status === 0 && /^(\S+) (.+)$/m.exec(stdout) || [];
  return version === undefined || isOlder(version, DENO_VERSION) ? undefined : path;
}

function fetchDeno(reason: string): string | undefined {
  console.error(`${reason}. Getting Deno ${DENO_VERSION} from npm: about 100 MB, once.`);
  return probe("npx", "--yes", "--prefer-offline", `deno@${DENO_VERSION}`);
}

function findDeno(reason: string): string | undefined {
  try {
    const { path, mtimeMs } = JSON.parse(readFileSync(FOUND, "utf8"));
    if (statSync(path).mtimeMs === mtimeMs) return path;
  } catch {
    // This is the first run, or that executable is gone.
  }
  const path = probe("deno") ?? fetchDeno(reason);
  if (path === undefined) return undefined;
  try {
    mkdirSync(dirname(FOUND), { recursive: true });
    writeFileSync(FOUND, JSON.stringify({ path, mtimeMs: statSync(path).mtimeMs }));
  } catch {
    // A package that cannot be written searches every time.
  }
  return path;
}

/** Deno takes 30 ms to load the `node:` modules of the stand-in for itself, and has no use for them. */
function importMapFlag(): string {
  const standIn = pathToFileURL(join(ROOT, "_internal", "node", "deno.js")).href;
  const imports = { [standIn]: "data:text/javascript,export const { Deno } = globalThis;" };
  return `--import-map=data:application/json,${encodeURIComponent(JSON.stringify({ imports }))}`;
}

/** Runs `groundwork` with the arguments of this process on Deno, and returns the exit code. */
export async function runOnDeno(reason: string): Promise<number> {
  // The executable itself is started, not npx, which would keep signals from it.
  const deno = isDeno() ? process.execPath : findDeno(reason);
  if (deno === undefined) {
    console.error(
      `Cannot run this command: it needs Deno ${DENO_VERSION} or newer, and npx could not fetch it. ` +
        "Install it with: npm install --save-dev deno",
    );
    return 1;
  }

  const entry = join(ROOT, "cloud", "groundwork.js");
  const args = process.argv.slice(2);
  const hasModels = args.some((word) => /^--models(?:=|$)/.test(word));
  const flags = [...FLAGS, ...hasModels ? MODELS_FLAGS : [], importMapFlag()];
  const child = spawn(deno, ["run", ...flags, entry, ...args], {
    stdio: "inherit",
    env: { ...process.env, GROUNDWORK_COMMAND: programName() },
  });
  for (const signal of ["SIGINT", "SIGTERM", "SIGHUP"] as const) {
    // On Windows the console tells the child itself, and `kill()` would end it at once.
    process.on(signal, () => IS_WINDOWS || child.kill(signal));
  }
  const [code, signal] = await once(child, "exit") as [number | null, NodeJS.Signals];
  return code ?? 128 + constants.signals[signal];
}
