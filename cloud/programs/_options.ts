/** The options of the programs. They are in one place so that a script can be checked without loading those. */
import { getopt, type OptionName, type Options } from "./_getopt.ts";
import { DUMP_OPTIONS } from "./dump/options.ts";

/** The options that all of PostgreSQL's programs have. */
const LOGIN_OPTIONS = {
  "host=": "h",
  "port=": "p",
  "username=": "U",
  "no-password": "w",
} as const;
const MAINTENANCE_OPTIONS = { ...LOGIN_OPTIONS, echo: "e", "maintenance-db=": "" } as const;
// deno-fmt-ignore
export const GZIP_LEVELS = {
  fast: "1", 2: "2", 3: "3", 4: "4", 5: "5", 6: "6", 7: "7", 8: "8", best: "9",
} as const;

const TABLES = {
  ...DUMP_OPTIONS,
  awk: { "field-separator=": "F" },
  base64: { decode: "d", "wrap=": "w" },
  cat: {},
  chmod: { recursive: "R" },
  chown: { recursive: "R", silent: "f", "no-dereference": "h" },
  cp: { force: "f", preserve: "p", recursive: "r", R: "R", archive: "a" },
  createdb: {
    ...MAINTENANCE_OPTIONS,
    "owner=": "O",
    "tablespace=": "D",
    "encoding=": "E",
    "template=": "T",
    "locale=": "l",
    "lc-collate=": "",
    "lc-ctype=": "",
  },
  createuser: {
    ...MAINTENANCE_OPTIONS,
    "connection-limit=": "c",
    "role=": "g",
    "member-of=": "",
    encrypted: "E",
    superuser: "s",
    "no-superuser": "S",
    createdb: "d",
    "no-createdb": "D",
    createrole: "r",
    "no-createrole": "R",
    inherit: "i",
    "no-inherit": "I",
    login: "l",
    "no-login": "L",
    replication: "",
    "no-replication": "",
    bypassrls: "",
    "no-bypassrls": "",
  },
  curl: {
    silent: "s",
    "show-error": "S",
    fail: "f",
    head: "I",
    include: "i",
    insecure: "k",
    "cacert=": "",
    "cert=": "E",
    "key=": "",
    location: "L",
    "output=": "o",
    "write-out=": "w",
    "user=": "u",
    "header=": "H",
    "request=": "X",
    "data=": "d",
    "data-binary=": "",
    "max-time=": "m",
    "connect-timeout=": "",
    "upload-file=": "T",
    verbose: "v",
    "retry=": "",
    "retry-delay=": "",
    "retry-connrefused": "",
    "retry-all-errors": "",
  },
  cut: { "delimiter=": "d", "fields=": "f", "characters=": "c", "only-delimited": "s" },
  date: { utc: "u", "iso-8601=": "I" },
  declare: {
    array: "a",
    associative: "A",
    export: "x",
    global: "g",
    integer: "i",
    fixed: "r",
  },
  dropdb: { ...MAINTENANCE_OPTIONS, "if-exists": "", force: "f" },
  dropuser: { ...MAINTENANCE_OPTIONS, "if-exists": "" },
  env: { "ignore-environment": "i", "unset=": "u" },
  grep: {
    "regexp=": "e",
    "extended-regexp": "E",
    "fixed-strings": "F",
    "ignore-case": "i",
    "invert-match": "v",
    "word-regexp": "w",
    "line-regexp": "x",
    "only-matching": "o",
    "line-number": "n",
    "no-filename": "h",
    "no-messages": "s",
    "max-count=": "m",
    count: "c",
    quiet: "q",
    silent: "",
  },
  gzip: {
    ...GZIP_LEVELS,
    stdout: "c",
    decompress: "d",
    force: "f",
    keep: "k",
    test: "t",
    "no-name": "n",
  },
  head: { "lines=": "n", follow: "f" },
  hostname: { "ip-address": "i", fqdn: "f" },
  jq: { "raw-output": "r", "compact-output": "c", "exit-status": "e" },
  ls: {
    single: "1",
    all: "a",
    "almost-all": "A",
    directory: "d",
    long: "l",
    "human-readable": "h",
  },
  mapfile: { trim: "t" },
  mkdir: { parents: "p", "mode=": "m" },
  mktemp: { directory: "d", t: "t", "suffix=": "" },
  mv: { force: "f" },
  nc: { zero: "z", verbose: "v", "wait=": "w", ipv4: "4", nodns: "n" },
  pg_isready: {
    ...LOGIN_OPTIONS,
    "dbname=": "d",
    quiet: "q",
    "timeout=": "t",
  },
  psql: {
    ...LOGIN_OPTIONS,
    "command=": "c",
    "dbname=": "d",
    "field-separator=": "F",
    "file=": "f",
    "output=": "o",
    "pset=": "P",
    "record-separator=": "R",
    "set=": "v",
    "variable=": "",
    csv: "",
    "echo-all": "a",
    "echo-errors": "b",
    "echo-queries": "e",
    expanded: "x",
    "field-separator-zero": "z",
    list: "l",
    "no-align": "A",
    "no-psqlrc": "X",
    "no-readline": "n",
    quiet: "q",
    "record-separator-zero": "0",
    "single-transaction": "1",
    "tuples-only": "t",
    version: "V",
  },
  read: { raw: "r", "array=": "a", "delimiter=": "d" },
  readlink: { canonicalize: "f" },
  realpath: {},
  rm: { force: "f", recursive: "r" },
  sed: {
    "expression=": "e",
    "regexp-extended": "E",
    r: "r",
    quiet: "n",
    "in-place": "i",
  },
  sort: { reverse: "r", unique: "u", "numeric-sort": "n", "version-sort": "V" },
  su: { "command=": "c", login: "l", "shell=": "s" },
  tee: { append: "a" },
  timeout: { "signal=": "s", "kill-after=": "k", foreground: "" },
  touch: {},
  tr: { delete: "d", "squeeze-repeats": "s", complement: "c" },
  unset: { function: "f", variable: "v" },
  wc: { lines: "l", words: "w", bytes: "c" },
  wget: {
    quiet: "q",
    spider: "",
    "no-check-certificate": "",
    "ca-certificate=": "",
    "no-verbose": "",
    "server-response": "S",
    "output-document=": "O",
    "tries=": "t",
    "timeout=": "T",
    "header=": "",
  },
  xargs: {
    "no-run-if-empty": "r",
    null: "0",
    "delimiter=": "d",
    "max-args=": "n",
    "max-lines=": "L",
    "replace=": "I",
  },
} as const;

type Name = keyof typeof TABLES;
type Call = { readonly name: string; readonly args: readonly string[] };

/** The programs that have the options of another. */
const ALIASES: Readonly<Record<string, Name>> = {
  export: "declare",
  local: "declare",
  readonly: "declare",
  typeset: "declare",
  tail: "head",
  gunzip: "gzip",
  zcat: "gzip",
};
/** The programs whose operands may begin with a dash. */
const STOPS_AT_OPERAND: readonly Name[] = ["awk", "env", "timeout", "tr", "xargs"];

/** Returns an argument in the form that `getopt()` takes. */
function respell(table: Name, arg: string, at: number): string {
  if (table === "head" && at === 0) return arg.replace(/^-(?=\d)/, "-n");
  return table === "wget" && arg === "-nv" ? "--no-verbose" : arg;
}

/** @throws {Unsupported} For an option that we lack. */
export function readOptions<Table extends Name>(
  table: Table,
  { name, args }: Call,
): Options<OptionName<keyof typeof TABLES[Table]>> {
  const spelled = args.map((arg, at) => respell(table, arg, at));
  return getopt({ name, args: spelled }, TABLES[table], STOPS_AT_OPERAND.includes(table));
}

/** @throws {Unsupported} For an option that we lack. */
export function refuseUnknownOptions(call: Call): void {
  const table = Object.hasOwn(TABLES, call.name) ? call.name as Name : ALIASES[call.name];
  if (table !== undefined) readOptions(table, call);
}
