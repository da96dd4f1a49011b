/** Which package of JSR holds a file of the repository, and by which name it is imported there. */

export const SCOPE = "@groundwork";
/** The package of the floor. */
export const INTERNAL = "internal";
/** The package that re-exports all others under the paths of `deno.json`. */
export const STD = "std";

/** The package of the PostgreSQL server. With the other servers, it would be too large. */
const POSTGRES = "postgres";
const POSTGRES_FOLDER = "servers/postgres/";

/** The modules that libraries import, each after those that it imports itself. */
export const LIBRARIES: readonly string[] = [
  "parser",
  "web",
  "kv",
  "rpc",
  "raft",
  "cache",
  "orm",
  "git",
];
/** The packages that hold code. */
export const MODULES: readonly string[] = [INTERNAL, ...LIBRARIES, "servers", POSTGRES, "cloud"];
/** The page of `@groundwork/std` on JSR. The repository's own README is written for npm. */
export const STD_README = ".ci/build/jsr_readme.md";

/** Entry points whose path in `deno.json` is not their module's folder and their name there. */
const RENAMED: Readonly<Record<string, string>> = {
  "./cli": "./cloud/cli",
  "./profile": "./cloud/profile",
  "./profile/cli": "./cloud/profile/cli",
  "./testing": "./cloud/testing",
  "./testing/jest": "./cloud/testing/jest",
  "./testing/postgres": "./cloud/testing/postgres",
  "./testing/redis": "./cloud/testing/redis",
  "./testing/vitest": "./cloud/testing/vitest",
};

/**
 * Entry points that no module's package has. The command line of `cloud` is `groundwork`, which includes
 * the stack's, and the other two are files of `servers/`.
 */
const ONLY_IN_STD: ReadonlySet<string> = new Set(["./cloud/cli", "./cache/cli", "./raft/cli"]);

/**
 * For a library's file, the server that it imports only when a program asks for it. In the module's
 * package Deno downloads the server then; through `@groundwork/std`, together with `library`.
 * The linter allows a library no other `import()` of `servers/`.
 */
export const ON_DEMAND: Readonly<Record<string, { server: string; library: string }>> = {
  "kv/cli.ts": { server: "servers/kv_connect/mod.ts", library: "kv/cli.ts" },
  "orm/cli.ts": { server: "servers/postgres/cli.ts", library: "orm/cli.ts" },
  "git/commands/serve.ts": { server: "web/server/mod.ts", library: "git/cli.ts" },
};

/**
 * For a file, a module that it names by a URL, but that Deno downloads only when it is used. That
 * keeps `testing/postgres` and `orm` small. The linter lets such a URL point to a later module.
 */
export const ON_DEMAND_BY_URL: Readonly<Record<string, string>> = {
  "cloud/services/postgres/driver.ts": "cloud/services/postgres/init_scripts.ts",
  "cloud/testing/postgres.ts": "cloud/installed/postgres_driver.ts",
  "orm/postgres/engine_driver.ts": "servers/postgres/mod.ts",
};

/** The stack runs this example as its gRPC service, so `cloud` has a private copy. */
const CHAT = "rpc/examples/chat/";

/** Returns the package that exports a file. */
export function ownerOf(path: string): string {
  if (path.startsWith("docs/") || path === STD_README) return STD;
  if (!path.includes("/") || path.includes("/examples/")) return STD;
  if (path.startsWith(POSTGRES_FOLDER)) return POSTGRES;
  const folder = path.slice(0, path.indexOf("/"));
  return folder === "_internal" ? INTERNAL : folder;
}

/** Returns the folder of the repository that a module's package is made of. */
export function folderOfPackage(name: string): string {
  if (name === POSTGRES) return POSTGRES_FOLDER;
  return name === INTERNAL ? "_internal/" : `${name}/`;
}

/** Returns where a package has a file of the repository, if it has it. */
export function pathIn(name: string, path: string): string | undefined {
  if (name === "cloud" && path.startsWith(CHAT)) return path.replace(CHAT, "services/grpc/_chat/");
  if (ownerOf(path) !== name) return undefined;
  if (path === STD_README) return "README.md";
  return name === STD ? path : path.slice(folderOfPackage(name).length);
}

/**
 * Returns the public name in a module's package of an entry point of `deno.json`, if it has one.
 * `path` is its file.
 */
export function publicEntry(entry: string, path: string): string | undefined {
  if (ONLY_IN_STD.has(entry) || ownerOf(path) === STD) return undefined;

  const packageEntry = `./${folderOfPackage(ownerOf(path))}`.slice(0, -1);
  return `.${(RENAMED[entry] ?? entry).slice(packageEntry.length)}`.replaceAll("_", "-");
}

/** Returns the name under which a package offers a file to the other packages only. */
export function privateEntry(path: string): string {
  const name = ownerOf(path);
  const words = pathIn(name, path)!.replace(/\.ts$/, "").split("/")
    .map((word) => word.replace(/^_/, "").replaceAll("_", "-"));
  if (name === INTERNAL) return `./${words.join("/")}`;
  return [".", "internal", ...words.filter((word) => word !== "internal")].join("/");
}
