/** The closed list. It has only names, so that checking a command loads no program. */
import type { Files } from "./_files.ts";
import type { Filesystem } from "./guest.ts";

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
  "[", "awk", "base64", "basename", "cat", "chmod", "chown", "cp", "cut", "date", "dirname", "echo",
  "env", "envsubst", "expr", "false", "find", "gosu", "grep", "gunzip", "gzip", "head", "hostname",
  "jq", "ls", "mkdir", "mktemp", "mv", "nohup", "printenv", "printf", "pwd", "readlink", "realpath",
  "rm", "sed", "seq", "sleep", "sort", "su", "su-exec", "tail", "tee", "test", "timeout", "touch",
  "tr", "true", "wc", "whoami", "xargs", "zcat",
] as const;
// deno-fmt-ignore
const BUILTINS = [
  ":", ".", "break", "cd", "command", "continue", "declare", "eval", "exec", "exit", "export", "fg",
  "jobs", "kill", "let", "local", "mapfile", "read", "readonly", "return", "set", "shift", "shopt",
  "source", "trap", "type", "typeset", "unset", "wait", "which",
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

/** A set-up script goes on without the commands that these lack. */
export const S3_CLIENT = /^(?:mc|aws|awslocal)$/;
/** A set-up script needs none of these, since whatever it then runs must be in the list. */
export const INSTALLER = /^(?:apk|apt|apt-get|yum|dnf|microdnf|pip3?)$/;
/** A set-up script that downloads `mc` from here gets ours. */
export const MC_DOWNLOAD =
  /^https?:\/\/dl\.min(?:io)?\.io\/client\/mc\/.*\/mc(?:\.RELEASE\.[\w-]+)?$/;
/** These prepare a container, and leave no trace that a client sees. */
export const PREPARATION = /^(?:umask|ulimit|sysctl|sync|disown|kafka-storage(?:\.sh)?)$/;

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

/** Whether a program is `docker` with no engine to reach, so that it fails in a real container too. */
export function isDockerWithoutEngine(
  name: string,
  { env, mountPoints = [] }: Filesystem,
): boolean {
  return name === "docker" && !env["DOCKER_HOST"] &&
    !mountPoints.some((path) => /\.sock$|^(?:\/var)?\/run$/.test(path));
}
