/**
 * The environment in which tests run. It is made from a list of what is kept, so that nothing of the
 * developer's (`GIT_DIR` in a hook, `PGHOST`, `DOCKER_HOST`, `~/.gitconfig`) reaches a test.
 */
import {
  copyFileSync,
  existsSync,
  readFileSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from "node:fs";
import { homedir } from "node:os";
import { join } from "node:path";
import { rootCertificates } from "node:tls";
import { isInstalled } from "./programs.ts";

type Variables = Record<string, string>;

/** Names the home folder of a process whose environment is already fixed. */
const FIXED_HOME = "GROUNDWORK_FIXED_HOME";

/** The names of the variables that are kept. Windows and npm ignore the case of theirs. */
const KEPT: readonly RegExp[] = [
  // Finding and starting programs
  /^(?:PATH|TMPDIR|TMP|TEMP|USER|LOGNAME|USERNAME|NO_COLOR|(?:DY)?LD_LIBRARY_PATH)$/i,
  /^(?:SystemRoot|SystemDrive|windir|ComSpec|PATHEXT|ProgramFiles.*|ProgramData|(?:LOCAL)?APPDATA)$/i,
  /^(?:PYENV|ASDF|MISE|VOLTA|NVM|NIX)_/,
  // Downloading the packages that tests import
  /^(?:(?:HTTPS?|ALL)_PROXY|NPM_CONFIG_(?:REGISTRY|CAFILE)|JSR_URL)$/i,
  /^(?:SSL_CERT_(?:FILE|DIR)|DENO_(?:CERT|TLS_CA_STORE|AUTH_TOKENS))$/,
  // The settings of the tests themselves
  /^FAULT$/,
  /^GROUNDWORK_(?:SOAK|BRIEF|SEEDS|MUTANT|SHARDED_BYTES|CONTAINER_FILTER)$/,
  /^GROUNDWORK_(?:SECONDS|TRACE|LIFE_SOURCE|CLIENTS_OF|PORT_TURNS)$/,
  /^GROUNDWORK_(?:SUITES|V\d\w+|PACKAGES|KERNEL|LIBC|JOURNAL_REMOTE|ETCD_DUMP_LOGS)$/,
  /^GROUNDWORK_(?:POSTGRES(?:(?:_17)?_BIN|_URL)?|REDIS_SERVER|REAL_PATH|REFTABLE_GIT|GIT_HISTORIES|RECORD_\w+)$/,
];

/** Deno's cache, which by default lies in the home folder. */
function denoFolder(outer: Variables): string {
  if (outer["DENO_DIR"]) return outer["DENO_DIR"];
  if (Deno.build.os === "windows") return join(outer["LOCALAPPDATA"] ?? homedir(), "deno");

  const caches = Deno.build.os === "darwin" ? "Library/Caches" : ".cache";
  return join(outer["XDG_CACHE_HOME"] || join(homedir(), caches), "deno");
}

/** Deno and npm find their registry in `~/.npmrc`, the one file that the tests' home shares. */
function shareNpmSettings(home: string): void {
  const path = join(homedir(), ".npmrc");
  if (!existsSync(path)) return;

  // On Windows a link needs a privilege.
  const share = Deno.build.os === "windows" ? copyFileSync : symlinkSync;
  share(path, join(home, ".npmrc"));
}

/**
 * Gives the authorities in `NODE_EXTRA_CA_CERTS` only to the programs that download. With that
 * variable, Node.js parses every root certificate as it starts, which triples the cost of a start.
 */
function trustForDownloads(outer: Variables, home: string): Variables {
  const extra = outer["NODE_EXTRA_CA_CERTS"];
  if (!extra || !existsSync(extra)) return {};

  const all = join(home, ".authorities.pem");
  writeFileSync(all, [...rootCertificates, readFileSync(extra, "utf8")].join("\n"));
  return { DENO_CERT: extra, NPM_CONFIG_CAFILE: all };
}

/**
 * Returns the whole environment for a process that runs tests.
 *
 * @param home An empty folder, which the caller removes.
 */
export function fixedEnvironment(home: string): Variables {
  const outer = Deno.env.toObject();
  const kept = Object.entries(outer).filter(([name]) => KEPT.some((pattern) => pattern.test(name)));
  const unproxied = [outer["NO_PROXY"] ?? outer["no_proxy"], "localhost,127.0.0.0/8,127.0.0.1,::1"];
  shareNpmSettings(home);

  return {
    ...trustForDownloads(outer, home),
    ...Object.fromEntries(kept),
    [FIXED_HOME]: home,
    HOME: home,
    GROUNDWORK_HOME: join(home, "groundwork"),
    ...Deno.build.os === "windows" && { USERPROFILE: home },
    DENO_DIR: denoFolder(outer),
    DENO_NO_UPDATE_CHECK: "1",
    NO_PROXY: unproxied.filter(Boolean).join(),
    LANG: Deno.build.os === "darwin" ? "en_US.UTF-8" : "C.UTF-8",
    TZ: "UTC",
    // Installing git-lfs adds its filter to the system's settings.
    GIT_CONFIG_NOSYSTEM: "1",
    GIT_ATTR_NOSYSTEM: "1",
  };
}

/**
 * Gives this process the fixed environment, unless the runner has done so. A file that runs Git calls
 * it when it loads, since plain `deno test FILE` would otherwise write to the repository in `GIT_DIR`.
 */
export function fixEnvironment(): void {
  // Under `deno test` without flags, nothing can run Git or write a file.
  const isDenied = (name: "run" | "write") =>
    Deno.permissions?.querySync({ name }).state === "prompt";
  if (isDenied("run") && isDenied("write")) return;

  const fixedHome = Deno.env.get(FIXED_HOME);
  if (fixedHome !== undefined && existsSync(fixedHome)) return;

  const home = Deno.makeTempDirSync({ prefix: "groundwork-home-" });
  globalThis.addEventListener("unload", () => rmSync(home, { recursive: true, force: true }));

  const fixed = fixedEnvironment(home);
  for (const name of Object.keys(Deno.env.toObject())) {
    // Windows lists the working folder of each drive under a name such as `=C:`.
    if (!Object.hasOwn(fixed, name) && /^[^=]+$/.test(name)) Deno.env.delete(name);
  }
  for (const [name, value] of Object.entries(fixed)) Deno.env.set(name, value);
}

/**
 * Removes the variables with which a hook names its repository. This is for programs that run Git in
 * folders of their own and need the rest of the environment, such as benchmarks.
 */
export function forgetGitRepository(): void {
  if (!isInstalled("git")) return;

  const { stdout } = new Deno.Command("git", { args: ["rev-parse", "--local-env-vars"] })
    .outputSync();
  for (const name of new TextDecoder().decode(stdout).match(/\w+/g) ?? []) Deno.env.delete(name);
}
