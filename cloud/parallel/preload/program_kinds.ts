/** The programs that test commands run, by the way in which they connect to servers. */
import { sep } from "node:path";

/** A `led` program follows detours, and a `utility` changes no server's data. */
export type ProgramKind = "led" | "utility" | "client" | "runtime" | "unknown";

// deno-fmt-ignore
const NODE_PROGRAMS = [
  "node", "tsx", "ts-node", "jiti", "vite-node", "babel-node", "npm", "pnpm", "yarn", "vitest",
  "jest", "mocha", "_mocha", "ts-mocha", "ava", "tap", "tape", "borp", "jasmine", "lab", "uvu",
  "cucumber-js", "playwright", "knex", "sequelize", "sequelize-cli", "typeorm", "mikro-orm",
  "typeorm-ts-node-commonjs", "typeorm-ts-node-esm", "drizzle-kit", "kysely", "node-pg-migrate",
  "db-migrate", "postgrator", "next", "nest", "vite",
];
// deno-fmt-ignore
const UTILITIES = [
  "", ":", "[", "[[", "basename", "cat", "cd", "chmod", "cp", "cut", "date", "dirname", "echo",
  "exit", "false", "for", "grep", "head", "ln", "ls", "mkdir", "mv", "popd", "printf", "pushd",
  "pwd", "rm", "sed", "seq", "set", "sleep", "sort", "tail", "tee", "test", "touch", "tr", "true",
  "wait", "wc", "which", "pg_isready", "wait-on", "rimraf", "tsc", "tsd", "tstyche", "tsup",
  "tsdown", "esbuild", "swc", "babel", "rollup", "webpack", "eslint", "oxlint", "prettier", "biome",
  "standard", "xo", "depcheck", "knip", "type", "hash", "unset", "awk", "base64", "break", "case",
  "clear", "cmp", "column", "comm", "continue", "df", "diff", "du", "egrep", "expr", "fgrep",
  "fold", "git", "gunzip", "gzip", "hostname", "id", "jq", "join", "kill", "less", "local",
  "md5sum", "mktemp", "more", "nl", "nproc", "od", "paste", "printenv", "read", "readlink",
  "readonly", "realpath", "return", "rev", "rg", "rmdir", "sha1sum", "sha256sum", "shift", "shuf",
  "stat", "tac", "tar", "tput", "ulimit", "umask", "uname", "uniq", "unzip", "whoami", "yes", "zip",
  "actionlint", "attw", "cspell", "dprint", "hadolint", "markdownlint", "markdownlint-cli2",
  "oxfmt", "publint", "ruff", "shellcheck", "shfmt", "stylelint", "tsgo", "typos",
  "vue-tsc", "yamllint", "ffmpeg", "ffprobe", "convert", "magick", "gm", "identify", "pdftotext",
  "pdftoppm", "pandoc", "dot", "xz", "zstd", "bzip2", "hg", "sl", "watchman", "ps", "pgrep", "lsof",
  "getconf", "ldd", "lscpu", "sysctl", "sw_vers", "stty", "mkfifo", "taskkill", "tasklist", "where",
  "chrome", "chromium", "chrome-headless-shell", "headless_shell", "google-chrome", "Chromium",
  "Google Chrome", "Google Chrome for Testing", "msedge", "firefox", "pw_run.sh",
];
/** The subcommands of other runtimes that only work on files. */
const OFFLINE_COMMAND =
  /^(?:prisma (?:generate|format|validate)|deno (?:fmt|lint|check)|go (?:build|fmt|vet))$/;

/** A command-line client of a server. */
export interface Client {
  readonly names: RegExp;
  /** The port to which it connects without an address, if any. */
  readonly defaultPort?: number;
  /** The variable that replaces its default. */
  readonly variable?: string;
  /** The arguments that lead it to our server. */
  readonly advice: string;
}

const CLIENTS: readonly Client[] = [
  {
    names: /^(?:psql|pg(?:cli|bench|_dump|_dumpall|_restore|_prove)|(?:create|drop)(?:db|user))$/,
    defaultPort: 5_432,
    variable: "PGPORT",
    advice: '-p "$PGPORT"',
  },
  {
    names: /^(?:redis|valkey|keydb)-(?:cli|benchmark)$/,
    defaultPort: 6_379,
    advice: '-u "$REDIS_URL"',
  },
  {
    names: /^etcdctl$/,
    defaultPort: 2_379,
    variable: "ETCDCTL_ENDPOINTS",
    advice: '"$ETCD_ENDPOINTS"',
  },
  { names: /^(?:kafka-[\w.-]+|kcat|rpk)$/, defaultPort: 9_092, advice: '"$KAFKA_BROKERS"' },
  { names: /^rabbitmqadmin$/, defaultPort: 15_672, advice: '"$RABBITMQ_MANAGEMENT_URL"' },
  { names: /^(?:curl|wget)$/, advice: "the address in the service's variable" },
];

/** Other runtimes and native tools, which connect wherever their code or their settings say. */
// deno-fmt-ignore
const RUNTIMES = [
  "deno", "bun", "bunx", "python", "pytest", "uv", "poetry", "tox", "alembic", "go", "cargo",
  "ruby", "bundle", "rspec", "rails", "rake", "php", "phpunit", "composer", "java", "mvn", "mvnw",
  "gradle", "gradlew", "dotnet", "mix", "perl", "make", "just", "task", "prisma", "dbmate", "goose",
  "atlas", "flyway", "liquibase", "sqitch", "sqlx", "diesel",
];

const NODE_SHEBANG = /^#!.*\bnode\b/;
/** pnpm's shims are shell scripts. */
const NODE_SHIM = /^\s*exec node /m;

export function clientNamed(program: string): Client | undefined {
  return CLIENTS.find(({ names }) => names.test(program));
}

/** Tells whether a file is a script of Node.js, or a package manager's shim for one. */
export function startsNode(path: string, text: string): boolean {
  return NODE_SHEBANG.test(text) || path.includes("node_modules") && NODE_SHIM.test(text);
}

/** Tells whether a file is the project's own. Its name then says nothing about what it does. */
export function isProjectFile(path: string, root: string): boolean {
  return path.startsWith(root + sep) && !path.includes("node_modules", root.length);
}

/** Returns a line in the form in which it is compared, since each launcher quotes in its own way. */
export function withoutQuotes(line: string): string {
  return line.replace(/["'\\]/g, "").trim();
}

/** Tells whether a program's arguments show that it connects to nothing. */
export function isOffline(program: string, args: readonly string[]): boolean {
  if (args.length === 1 && /^--(?:version|help)$/.test(args[0]!)) return true;
  if (program === "find") return !args.some((arg) => /^-(?:exec|ok)/.test(arg));
  if (program === "flock") return args.every((arg) => /^(?:-\w+|\d+)$/.test(arg));
  if (program === "openssl") return !args.some((arg) => /^s_(?:client|time)$/.test(arg));
  // Prisma asks the database for the types of SQL files.
  return OFFLINE_COMMAND.test(`${program} ${args[0]}`) && !args.includes("--sql");
}

export function kindOf(program: string): ProgramKind {
  if (NODE_PROGRAMS.includes(program)) return "led";
  if (UTILITIES.includes(program)) return "utility";
  if (clientNamed(program) !== undefined) return "client";
  return RUNTIMES.includes(program.replace(/[\d.]+$/, "")) ? "runtime" : "unknown";
}
