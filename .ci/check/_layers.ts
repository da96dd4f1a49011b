/** The order of the modules and of the folders of `cloud/`, and which of their files others may import. */
import { dirname, join } from "node:path/posix";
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
  "cloud",
];

/** The top-level folders with code that is not published. They may import any module, and npm. */
const TOOL_FOLDERS = [".ci", "bench"];

/** A folder of `cloud/` may import the folders before it. The files in `cloud/` itself may import all. */
const CLOUD_ORDER = [
  "stack",
  "console",
  "profile",
  "container",
  "runtime",
  "exec",
  "compose_file",
  "images",
  "platform",
  "services",
  "host",
  "real",
  "compose",
  "parallel",
  "clients",
  "docker",
  "testing",
  "commands",
  "examples",
];
/** The package's executable. Its URL is for starting a process, and not for an import. */
const EXECUTABLE = "cloud/_bin.ts";

/** The systems that share a module's folder. Each is a unit, as is the rest of each module. */
const SYSTEMS = [
  ...["parser/go_template", "parser/json", "parser/lua", "parser/monkey", "parser/regexp"],
  ...["web/api", "web/crawler", "web/proxy"],
  ...["kv/alerts", "kv/connect", "kv/logs", "kv/mail", "kv/ml"],
  ...["kv/s3", "kv/search", "kv/series", "kv/tsdb"],
  ...["rpc/broker", "rpc/concurrency", "rpc/grpc", "rpc/protobuf"],
  ...["raft/broker", "raft/etcd", "raft/sharded"],
  ...["cache/redis", "cache/redis_client"],
  "orm/engine",
  ...["cloud/container", "cloud/platform", "cloud/profile"],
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
  return folderOf(target) === FLOOR || EXPORTED.has(target) || ENTRANCE.test(target) ||
    (TEST_CODE.test(importer) && TEST_CODE.test(target));
}

/** Returns the folder of `cloud/` that a file is in, or "" for `cloud/` itself. */
function cloudFolderOf(path: string): string {
  return folderOf(path.slice("cloud/".length));
}

/** Tests are exempt: those of a low folder run the commands that are built on it. */
function problemOfCloudOrder(path: string, target: string): string | undefined {
  if (folderOf(path) !== "cloud" || folderOf(target) !== "cloud" || TEST_CODE.test(path)) return;
  const [from, to] = [cloudFolderOf(path), cloudFolderOf(target)];
  if (from === "" || from === to) return undefined;

  const unknown = [from, to].find((folder) => folder !== "" && !CLOUD_ORDER.includes(folder));
  if (unknown !== undefined) return `cloud/${unknown} needs a place in .ci/check/_layers.ts`;
  if (to !== "" && CLOUD_ORDER.indexOf(to) < CLOUD_ORDER.indexOf(from)) return undefined;
  return `cloud/${from} may not import ${target} (order: ${CLOUD_ORDER.join(", ")})`;
}

/** Returns what is wrong with the place of a file, if anything. */
export function problemOfPlace(path: string): string | undefined {
  const folder = folderOf(path);
  if (folder === "" || MODULE_ORDER.includes(folder) || TOOL_FOLDERS.includes(folder)) return;
  return `${folder} needs a place in .ci/check/_layers.ts`;
}

/** Returns what is wrong with a `new URL("….ts")`, by which a module is loaded late or on a thread. */
export function problemOfModuleUrl(path: string, specifier: string): string | undefined {
  if (!/^\..*\.ts$/.test(specifier)) return undefined;
  const target = join(dirname(path), specifier);
  return target === EXECUTABLE ? undefined : problemOfCloudOrder(path, target);
}

/** Returns what is wrong with an import in the file at `path`, if anything. */
export function problemOfImport(path: string, specifier: string): string | undefined {
  const folder = folderOf(path);
  if (folder === "") {
    return specifier.startsWith("./") ? undefined : `the root imports ${specifier}`;
  }
  const layer = MODULE_ORDER.indexOf(folder);
  if (layer < 0) return undefined;

  if (!specifier.startsWith(".")) {
    const isAllowed = /^(?:@std\/|node:)/.test(specifier) || path.endsWith("_test.ts");
    return isAllowed ? undefined : `published code imports ${specifier}`;
  }

  const target = join(dirname(path), specifier);
  if (FOLDER_PRIVATE.test(target) && !path.startsWith(`${dirname(target)}/`)) {
    return `${target} is private to its folder, as its underscore says`;
  }
  const cloudProblem = problemOfCloudOrder(path, target);
  if (cloudProblem !== undefined || unitOf(target) === unitOf(path)) return cloudProblem;

  const targetLayer = MODULE_ORDER.indexOf(folderOf(target));
  if (targetLayer < 0 || (targetLayer > layer && !APPLICATION.test(path))) {
    return `${folder} may not import ${target} (order: ${MODULE_ORDER.join(", ")})`;
  }
  if (isOffered(path, target)) return undefined;
  return `${target} is private to ${unitOf(target)}; use its mod.ts or internal.ts`;
}
