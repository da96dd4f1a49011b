/** The closed list. It has only names, so that checking a command loads no program. */
import type { Files } from "./_files.ts";

export const POSTGRES = [
  "psql",
  "pg_isready",
  "createdb",
  "dropdb",
  "createuser",
  "dropuser",
  "pg_dump",
  "pg_dumpall",
  "pg_restore",
] as const;
export const SHELLS = ["sh", "bash", "ash", "dash"] as const;
// deno-fmt-ignore
const UTILITIES = [
  "[", "awk", "basename", "cat", "chmod", "cp", "cut", "date", "dirname", "echo", "env", "envsubst",
  "false", "find", "gosu", "grep", "gunzip", "gzip", "head", "hostname", "ls", "mkdir", "printenv",
  "printf", "pwd", "rm", "sed", "seq", "sleep", "sort", "su", "su-exec", "tail", "tee", "test",
  "timeout", "touch", "tr", "true", "wc", "whoami", "xargs", "zcat",
] as const;
// deno-fmt-ignore
const BUILTINS = [
  ":", ".", "break", "cd", "command", "continue", "declare", "eval", "exec", "exit", "export", "let",
  "local", "mapfile", "read", "readonly", "return", "set", "shift", "shopt", "source", "trap",
  "typeset", "unset", "wait", "which",
] as const;

/** The programs that `groundwork run` also offers on this machine. */
export const DATABASE_CLIENTS = [...POSTGRES, "redis-cli", "valkey-cli"] as const;
// deno-fmt-ignore
export const BROKER_CLIENTS = [
  "rabbitmqctl", "rabbitmq-diagnostics", "rabbitmq-plugins", "rabbitmqadmin", "kafka-topics",
  "kafka-broker-api-versions", "cub", "ub", "rpk",
] as const;
/** The programs that talk to a server. */
export const CLIENTS = [
  ...DATABASE_CLIENTS,
  ...BROKER_CLIENTS,
  "aws",
  "awslocal",
  "mc",
  "nc",
  "curl",
  "wget",
] as const;
const PROGRAMS = [...CLIENTS, ...SHELLS, ...UTILITIES];
/** The folders in which the images have these programs. */
const FOLDER =
  /^(?:(?:\/usr(?:\/local)?)?\/s?bin|\/usr\/lib\/postgresql\/\d+\/bin|(?:\/opt(?:\/bitnami)?)?\/(?:kafka|rabbitmq|redpanda)\/s?bin|\/opt\/bitnami\/[\w-]+\/bin)\//;

export type ProgramName = typeof PROGRAMS[number];
export type BuiltinName = typeof BUILTINS[number];

export const SUPPORTED = `Supported are ${CLIENTS.join(", ")}, and sh or bash with ${
  UTILITIES.slice(1).join(", ")
}`;

/** Returns the program that a name or a path stands for. */
export function programOf(path: string): ProgramName | undefined {
  const name = path.replace(FOLDER, "").replace(/^(kafka-[\w-]+)\.sh$/, "$1");
  return PROGRAMS.find((program) => program === name);
}

/** Also finds a program by a relative path, such as `./kafka-topics.sh`, unless a file is mounted there. */
export function findProgram(path: string, files: Files): ProgramName | undefined {
  const isRelative = /^[^/]+\//.test(path) && files.stat(path) === undefined;
  return programOf(isRelative ? files.absolute(path) : path);
}

export function isBuiltin(name: string): name is BuiltinName {
  return (BUILTINS as readonly string[]).includes(name);
}

/** Returns the command that runs a script file, after its first line. */
export function interpreterOf(script: string): string[] {
  const words = /^#!(.*)/.exec(script)?.[1]?.trim().split(/\s+/) ?? ["sh"];
  return programOf(words[0]!) === "env" ? words.slice(1) : words;
}
