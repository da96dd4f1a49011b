/** Starts the programs of the closed list. None of them is a process of this machine. */
import {
  BrokenPipe,
  EXIT_CODE,
  Failure,
  Interrupted,
  MissingProgram,
  Unsupported,
} from "./errors.ts";
import { findProgram, interpreterOf, type ProgramName } from "./names.ts";
import type { Process, Program, Surroundings } from "./_process.ts";
import { decode } from "./_text.ts";
import { awk } from "./utilities/awk.ts";
import * as files from "./utilities/files.ts";
import * as filters from "./utilities/filters.ts";
import { find } from "./utilities/find.ts";
import { jq } from "./utilities/jq.ts";
import * as launchers from "./utilities/launchers.ts";
import * as printing from "./utilities/printing.ts";
import * as probes from "./utilities/probes.ts";
import { sed } from "./utilities/sed.ts";
import { test } from "./shell/conditions.ts";
import { sh } from "./shell/sh.ts";

const MAX_DEPTH = 32;

/** Takes a URL, since Deno reads all that a literal `import()` leads to before the program starts. */
function lazy(url: URL, name: string): Program {
  return async (process) => await (await import(url.href))[name](process);
}

const aws = lazy(new URL("./s3/aws.ts", import.meta.url), "aws");
const gzip = lazy(new URL("./utilities/gzip.ts", import.meta.url), "gzip");
const redisCli = lazy(new URL("./redis/redis_cli.ts", import.meta.url), "redisCli");
const rabbitmqctl = lazy(new URL("./broker/rabbitmqctl.ts", import.meta.url), "rabbitmqctl");
const KAFKA_TOOLS = new URL("./broker/kafka_tools.ts", import.meta.url);
const POSTGRES_TOOLS = new URL("./postgres/tools.ts", import.meta.url);

const PROGRAMS: Readonly<Record<ProgramName, Program>> = {
  ...files,
  ...filters,
  ...launchers,
  ...printing,
  ...probes,
  "[": test,
  "kafka-broker-api-versions": lazy(KAFKA_TOOLS, "brokerApiVersions"),
  "kafka-topics": lazy(KAFKA_TOOLS, "kafkaTopics"),
  "rabbitmq-diagnostics": rabbitmqctl,
  "rabbitmq-plugins": lazy(new URL("./broker/rabbitmq_plugins.ts", import.meta.url), "plugins"),
  "redis-cli": redisCli,
  "su-exec": launchers.gosu,
  "valkey-cli": redisCli,
  ash: sh,
  awk,
  aws,
  awslocal: aws,
  bash: sh,
  createdb: lazy(POSTGRES_TOOLS, "createdb"),
  createuser: lazy(POSTGRES_TOOLS, "createuser"),
  cub: lazy(KAFKA_TOOLS, "cub"),
  dash: sh,
  dropdb: lazy(POSTGRES_TOOLS, "dropdb"),
  dropuser: lazy(POSTGRES_TOOLS, "dropuser"),
  false: () => 1,
  find,
  gunzip: gzip,
  gzip,
  jq,
  mc: lazy(new URL("./s3/mc.ts", import.meta.url), "mc"),
  pg_dump: lazy(new URL("./dump/pg_dump.ts", import.meta.url), "pgDump"),
  pg_dumpall: lazy(new URL("./dump/pg_dumpall.ts", import.meta.url), "pgDumpall"),
  pg_isready: lazy(POSTGRES_TOOLS, "pgIsready"),
  pg_restore: lazy(new URL("./dump/pg_restore.ts", import.meta.url), "pgRestore"),
  psql: lazy(new URL("./postgres/psql.ts", import.meta.url), "psql"),
  rabbitmqadmin: lazy(new URL("./broker/rabbitmqadmin.ts", import.meta.url), "rabbitmqadmin"),
  rabbitmqctl,
  rpk: lazy(new URL("./broker/rpk.ts", import.meta.url), "rpk"),
  sed,
  sh,
  test,
  true: () => 0,
  ub: lazy(KAFKA_TOOLS, "cub"),
  zcat: gzip,
};

/** Returns a program to run in place of the one of that name. `listed` is missing if the list lacks that. */
export type Substitute = (
  name: string,
  args: readonly string[],
  listed: Program | undefined,
) => Program | undefined;

/**
 * Runs a program or a script file, and returns its exit code.
 *
 * @throws {Unsupported}
 */
export async function spawn(
  argv: readonly string[],
  surroundings: Surroundings,
  substitute?: Substitute,
): Promise<number> {
  const [path = "", ...args] = argv;
  const { files, stdin, stderr, terminal, depth } = surroundings;
  if (depth > MAX_DEPTH) throw new Unsupported("a script that calls scripts so deeply");

  using interrupts = new DisposableStack();
  let { signal } = surroundings;
  if (terminal !== undefined) {
    const controller = new AbortController();
    interrupts.use(terminal.onInterrupt(() => controller.abort(new Interrupted())));
    signal = AbortSignal.any([signal, controller.signal]);
  }

  const known = findProgram(path, files);
  const process: Process = {
    ...surroundings,
    name: known ?? path,
    args,
    signal,
    stdin: stdin.until(signal),
    spawn: (next, changes) =>
      spawn(next, { ...surroundings, ...changes, depth: depth + 1 }, substitute),
  };

  try {
    if (known === undefined && path.includes("/") && files.stat(path)?.isDirectory === false) {
      return await process.spawn([...interpreterOf(decode(files.read(path))), ...argv]);
    }
    const listed = known && PROGRAMS[known];
    const program = substitute?.(process.name, args, listed) ?? listed;
    if (program === undefined) throw new MissingProgram(path || "an empty command");
    return await program(process) ?? 0;
  } catch (error) {
    if (error instanceof BrokenPipe) return EXIT_CODE.brokenPipe;
    if (!(error instanceof Failure)) throw error;
    await stderr.write(`${process.name}: ${error.message}\n`);
    return error.exitCode;
  }
}
