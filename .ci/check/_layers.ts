/** The order of the modules, the servers, the folders of `cloud/` and the layers of `orm/`, and which of their files others may import. */
import { basename, dirname, join } from "node:path/posix";
import { ON_DEMAND, ON_DEMAND_BY_URL } from "../build/jsr_packages.ts";
import { EXPORTED, TEST_CODE } from "../_project.ts";

/** The shared floor: it has no exports, and every module may import any of its files. */
const FLOOR = "_internal";
/** A module may import the modules before it. */
export const MODULE_ORDER: readonly string[] = [
  FLOOR,
  "parser",
  "web",
  "kv",
  "rpc",
  "raft",
  "cache",
  "orm",
  "git",
  "servers",
  "cloud",
];

/** The project's tools may import any module, and npm. */
const TOOLS = ".ci";
/** So may the benchmarks, which also measure private parts. */
const BENCHMARKS = "bench";

/** A folder of `cloud/` may import the folders before it. The files in `cloud/` itself may import all. */
const CLOUD_ORDER = [
  "stack",
  "console",
  "profile",
  "ml",
  "container",
  "drivers",
  "programs",
  "compose_file",
  "image_settings",
  "platform",
  "services",
  "host",
  "installed",
  "compose",
  "parallel",
  "path_programs",
  "docker",
  "testing",
  "commands",
  "examples",
  "tests",
];
/** The package's executable. Its URL is for starting a process, and not for an import. */
const EXECUTABLE = "cloud/_bin.ts";

/**
 * The layers of `orm/`, each with its folders and top files. A layer may import those before it, so
 * the PostgreSQL client in `wire/` sees only the base.
 */
const ORM_LAYERS: Readonly<Record<string, readonly string[]>> = {
  base: ["base/", "sql_text/", "errors.ts", "_bundled.ts"],
  wire: ["wire/"],
  values: [
    ...["values/", "columns/", "expressions/", "sql.ts", "column.ts", "table.ts", "model.ts"],
    ...["expressions.ts", "current_setting.ts", "dialect.ts", "driver.ts", "_options.ts"],
  ],
  statements: [
    ...["statements/", "select/", "paging/", "plans/", "ddl/", "execution/", "validation/"],
    ...["query.ts", "change.ts", "insert.ts", "update.ts", "delete.ts", "view.ts", "policy.ts"],
    ...["schema.ts", "relations.ts", "relation_types.ts", "validators.ts"],
    ...["session.ts", "transaction.ts", "database.ts"],
  ],
  drivers: ["sqlite/", "postgres/", "open.ts"],
  migrations: ["migrations/", "adoption/"],
  jobs: ["jobs/"],
  entries: ["mod.ts", "jobs.ts", "migrations.ts", "models/", "lint.ts"],
  commands: ["cli.ts", "shell.ts", "shell/", "internal.ts", "examples/", "query_bench.ts"],
};

/** The floor of the servers. They and `cloud/` may import any of its files. */
const COMMON = "servers/common";

/** The folders of `servers/`, each with the others that it may import. Each is a unit. */
const SERVERS: Readonly<Record<string, readonly string[]>> = {
  alerts: ["series"],
  broker: [],
  broker_cluster: ["broker", "multi_raft"],
  common: [],
  denokv: ["kv_connect", "multi_raft"],
  elasticsearch: [],
  etcd: [],
  kv_connect: [],
  loki: ["alerts", "series"],
  mail: [],
  multi_raft: [],
  postgres: [],
  prometheus: ["alerts", "series"],
  redis: [],
  s3: [],
  series: [],
};

/** The systems that share a module's folder. Each is a unit, as is the rest of each module. */
const SYSTEMS = [
  ...["parser/go_template", "parser/json", "parser/lua", "parser/monkey", "parser/regexp"],
  ...["web/api", "web/crawler", "web/proxy"],
  ...["rpc/concurrency", "rpc/grpc", "rpc/protobuf"],
  "cache/redis_client",
  ...Object.keys(SERVERS).map((name) => `servers/${name}`),
  ...["cloud/container", "cloud/ml", "cloud/platform", "cloud/profile"],
];

/** The files through which other units reach a folder. */
export const ENTRANCE = /(?:^|\/)(?:mod|internal)\.ts$/;
/** A file that only its folder and the folders below may import. `_test_` marks a test's helper. */
const FOLDER_PRIVATE = /\/_(?!test_)[^/]*$/;
/** A whole application and its test. Nothing imports it, so it may use every module, as users do. */
const APPLICATION = /^web\/examples\/realworld(?:_test)?\.ts$/;

function folderOf(path: string): string {
  return path.includes("/") ? path.slice(0, path.indexOf("/")) : "";
}

/** Returns the folder of the unit that a file belongs to. */
export function unitOf(path: string): string {
  return SYSTEMS.find((system) => path.startsWith(`${system}/`)) ?? folderOf(path);
}

/** Whether a file may import one of another unit: an entry point, or, for a test, a test's helper. */
function isOffered(importer: string, target: string): boolean {
  return [FLOOR, COMMON].includes(unitOf(target)) || EXPORTED.has(target) ||
    ENTRANCE.test(target) ||
    (TEST_CODE.test(importer) && TEST_CODE.test(target));
}

/** Returns the folder below the top-level one that a file is in, or "" if there is none. */
function innerFolderOf(path: string): string {
  return folderOf(path.slice(path.indexOf("/") + 1));
}

function problemOfCloudOrder(path: string, target: string): string | undefined {
  const [from, to] = [innerFolderOf(path), innerFolderOf(target)];
  if (from === "" || from === to) return undefined;
  if (CLOUD_ORDER.includes(to) && CLOUD_ORDER.indexOf(to) < CLOUD_ORDER.indexOf(from)) return;
  return `cloud/${from} may not import ${target} (order: ${CLOUD_ORDER.join(", ")})`;
}

function problemOfServerOrder(path: string, target: string): string | undefined {
  const [from, to] = [innerFolderOf(path), innerFolderOf(target)];
  if (from === to || unitOf(target) === COMMON || SERVERS[from]?.includes(to)) return undefined;
  return `servers/${from} may not import ${target}`;
}

/** Returns the folder or the top file of `orm/` by which its layers list a file. */
function ormPartOf(path: string): string {
  const folder = innerFolderOf(path);
  return folder === "" ? basename(path) : `${folder}/`;
}

/** Returns the position of a file's layer in `orm/`, or -1. */
function ormLayerOf(path: string): number {
  return Object.values(ORM_LAYERS).findIndex((parts) => parts.includes(ormPartOf(path)));
}

function problemOfOrmOrder(path: string, target: string): string | undefined {
  const [from, to] = [ormLayerOf(path), ormLayerOf(target)];
  if (to >= 0 && to <= from) return undefined;

  const order = Object.keys(ORM_LAYERS);
  return `the layer "${order[from]}" of orm may not import ${target} (order: ${order.join(", ")})`;
}

/** Tests may import any server, and those of `orm/` and `cloud/` use what is built on their folder. */
function problemOfOrder(path: string, target: string): string | undefined {
  const [from, to] = [folderOf(path), folderOf(target)];
  const isTest = TEST_CODE.test(path);
  if (from === TOOLS || (isTest && to === "servers")) return undefined;
  if (from === to) {
    if (from === "servers") return problemOfServerOrder(path, target);
    if (isTest) return undefined;
    if (from === "orm") return problemOfOrmOrder(path, target);
    return from === "cloud" ? problemOfCloudOrder(path, target) : undefined;
  }

  const isEarlier = MODULE_ORDER.slice(0, MODULE_ORDER.indexOf(from)).includes(to);
  if (isEarlier || (APPLICATION.test(path) && MODULE_ORDER.includes(to))) return undefined;
  return `${from} may not import ${target} (order: ${MODULE_ORDER.join(", ")})`;
}

function problemOfUnderscore(path: string, target: string): string | undefined {
  if (!FOLDER_PRIVATE.test(target) || path.startsWith(`${dirname(target)}/`)) return undefined;
  return `${target} is private to its folder, as its underscore says`;
}

/** Returns the folder of a file, or a top file of `orm/`, if the lists above lack it. */
function unlistedFolderOf(path: string): string | undefined {
  const [folder, inner] = [folderOf(path), innerFolderOf(path)];
  if (!["", TOOLS, BENCHMARKS, ...MODULE_ORDER].includes(folder)) return folder;
  if (folder === "servers" && !Object.hasOwn(SERVERS, inner)) return join(folder, inner);
  if (folder === "cloud" && inner !== "" && !CLOUD_ORDER.includes(inner)) {
    return join(folder, inner);
  }
  if (folder === "orm" && !TEST_CODE.test(path) && ormLayerOf(path) < 0) {
    return inner === "" ? path : join(folder, inner);
  }
  return undefined;
}

/** Returns what is wrong with the place of a file, if anything. */
export function problemOfPlace(path: string): string | undefined {
  const folder = unlistedFolderOf(path);
  return folder && `${folder} needs a place in .ci/check/_layers.ts`;
}

function isChecked(path: string): boolean {
  return folderOf(path) !== BENCHMARKS && unlistedFolderOf(path) === undefined;
}

/**
 * Returns what is wrong with a `new URL("….ts")` or an `import.meta.resolve()`, by which a module is
 * loaded late, on a thread or as a program. Tests may start any file.
 */
export function problemOfModuleUrl(path: string, specifier: string): string | undefined {
  if (!/^\..*\.ts$/.test(specifier) || !isChecked(path) || TEST_CODE.test(path)) return undefined;
  const target = join(dirname(path), specifier);
  if (target === EXECUTABLE || target === ON_DEMAND_BY_URL[path]) return undefined;
  return problemOfUnderscore(path, target) ?? problemOfOrder(path, target);
}

/** Returns what is wrong with an `import()`, which may load a listed server for a library. */
export function problemOfLateImport(path: string, specifier: string): string | undefined {
  const isOnDemand = ON_DEMAND[path]?.server === join(dirname(path), specifier);
  return isOnDemand ? undefined : problemOfImport(path, specifier);
}

/**
 * Returns what is wrong with an `import type`. In published code it may name the file that declares
 * a type, since Deno would download all that an entrance leads to.
 */
export function problemOfTypeImport(path: string, specifier: string): string | undefined {
  return (TEST_CODE.test(path) ? problemOfImport : problemOfDirection)(path, specifier);
}

/** Returns what is wrong with an import, whether or not it passes through an entrance. */
function problemOfDirection(path: string, specifier: string): string | undefined {
  const folder = folderOf(path);
  if (folder === "") {
    return specifier.startsWith("./") ? undefined : `the root imports ${specifier}`;
  }
  if (!isChecked(path)) return undefined;

  if (!specifier.startsWith(".")) {
    const isAllowed = /^(?:@std\/|node:)/.test(specifier) || path.endsWith("_test.ts");
    return isAllowed || folder === TOOLS ? undefined : `published code imports ${specifier}`;
  }

  const target = join(dirname(path), specifier);
  return problemOfUnderscore(path, target) ?? problemOfOrder(path, target);
}

/** Returns what is wrong with an import in the file at `path`, if anything. */
export function problemOfImport(path: string, specifier: string): string | undefined {
  const problem = problemOfDirection(path, specifier);
  if (problem !== undefined) return problem;
  if (["", TOOLS].includes(folderOf(path)) || !isChecked(path)) return undefined;
  if (!specifier.startsWith(".")) return undefined;

  const target = join(dirname(path), specifier);
  if (unitOf(target) === unitOf(path) || isOffered(path, target)) return undefined;
  return `${target} is private to ${unitOf(target)}; use its mod.ts or internal.ts`;
}
